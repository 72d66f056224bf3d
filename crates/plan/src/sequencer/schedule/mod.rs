//! The schedule of the checks that are not steps: what happens between two stops.
//!
//! ```text
//! BeforeChange ─▶ BeforeStop ─▶ stop ─▶ BeforeChange ─▶ BeforeStart ─▶ start
//!      ▲                                                                 │
//!      └─ BetweenRestarts ◀─ restore ◀─ InSync ◀─ catch up ◀─ Serving ◀──┘
//! ```
//!
//! The stop, the start and the restoration are actions, which are journaled before they run. A check changes no node.
//! The other moments are outside of a restart. The gates in `rolling.rs` precede the checks: a stop waits until the other
//! brokers are live, and until it takes no partition below `min.insync.replicas` that waiting could save.
//!
//! At each [`Moment`], the sequencer runs the first row whose condition holds, unless its check has passed and is still
//! valid. It then observes the cluster and decides again, until no row is due. The results are not journaled, so a
//! resumed run repeats the checks.
//!
//! A row with `check` declares a [`Check`], and one with `again` repeats it and shares its results. The argument and the
//! condition are methods in `conditions.rs`. `src/apply/checks.rs` has the function that runs each check. The guard
//! `clients` runs with `Settings`, and `addresses` runs once, in the first step with a task.
//!
//! `docs/reference/checks.md` is generated from the table.

#[macro_use]
mod declare;
mod conditions;
mod moment;
#[cfg(test)]
mod page;
mod passed;

use kraft_bridge_protocol::NodeId;

pub use self::conditions::Extent;
pub(super) use self::conditions::{Point, RunFacts};
use self::declare::Argument;
pub(super) use self::moment::{Moment, Validity};
pub(super) use self::passed::Passed;
use super::{Launch, Programs, Restart};
use crate::restart::RestartPoint;

schedule! {
    // moment        check                                               per      valid until   condition
    /// The plan's files were not edited, or still pass `preflight`. Only in a migration.
    AfterPause:      check Edits,                                        Cluster, NextQuestion, is_migration;
    /// A rollback or an undo is still possible, because no broker has run in the other mode.
    Beginning:       check Unstarted,                                    Cluster, NextAction,   reverses_start;
    /// The programs of the remaining steps can start. On hosts with systemd and in containers, Kafka accepts the generated files. Before the first step that changes anything.
    BeforeStep:      check Programs(programs: Programs),                 Cluster, NextReplan,   is_changing_step;
    /// The same, before each step that cannot be reversed.
    BeforeStep:      again Programs(programs),                           Cluster, NextStep,     is_irreversible_step;
    /// Offline, after a pause: ZooKeeper still has the metadata of the capture.
    BeforeCheckStep: check Capture,                                      Cluster, NextAction,   relies_on_capture;

    /// Online, before the first restart, and before each stop of a rollback: the activity of the clients is recorded.
    BeforeChange:    check RecordActivity,                               Cluster, NextAction,   needs_recording;
    /// No transaction has become exposed, if the action relies on that.
    BeforeChange:    check Transactions(restart_point: RestartPoint),    Cluster, NextPause,    exposes_transactions;
    /// All nodes will restart with the settings that they run with. In a migration, no client is known to fail.
    BeforeChange:    check Settings(all_restarts: Vec<Restart>),         Cluster, NextQuestion, always;
    /// While all brokers run: the clocks of their hosts agree.
    BeforeChange:    check Clocks(all_brokers: Vec<NodeId>),             Cluster, NextQuestion, are_brokers_up;
    /// Offline, before a rollback reverts the directories: no broker has run in KRaft mode.
    BeforeChange:    again Unstarted,                                    Cluster, NextAction,   reverts_directories;

    /// The nodes that stop will restart with the settings that they run with.
    BeforeStop:      again Settings(stopping_restarts),                  Node,    NextAction,   is_real_run;
    /// With Apache Kafka's controllers, in dual write: ZooKeeper matches the metadata log.
    BeforeStop:      check Parity,                                       Cluster, NextAction,   relies_on_parity;
    /// Before the restart of an Apache Kafka controller that is stuck, or that finalizes: no change of a tool is lost without consent.
    BeforeStop:      check DirectWrites,                                 Cluster, NextAction,   discards_direct_writes;
    /// Before the last restart in migration mode: the controllers are ready to take over.
    BeforeStop:      check Takeover,                                     Cluster, NextAction,   precedes_takeover;
    /// The handshakes on the brokers' listeners are recorded.
    BeforeStop:      check RecordListeners(ready_to_stop: Vec<NodeId>),  Node,    NextStart,    always;
    /// The replicas of the brokers are recorded. No follower that takes over has lost its oldest records.
    BeforeStop:      check RecordReplicas(ready_to_stop: Vec<NodeId>),   Node,    NextStart,    always;

    /// In a revert: the brokers' files still fit the data that it has written.
    BeforeStart:     check RevertConfigs,                                Cluster, NextAction,   is_revert;
    /// Before the first start of the target release in dual write: it accepts the topic configs.
    BeforeStart:     check TopicConfigs { with_batches: bool },          Cluster, NextAction,   is_first_upgrade;
    /// In a resumed outage: the brokers' directories are still prepared.
    BeforeStart:     check Prepared(final_brokers: Vec<NodeId>),         Node,    NextAction,   relies_on_preparation;
    /// Offline, in a rollback: no replica that a crash in the stop has shortened would be elected. A migration checks that before its confirmation.
    BeforeStart:     check Crash(stopped_brokers: Vec<NodeId>),          Cluster, NextAction,   rolls_back_outage;
    /// The clocks of the brokers' hosts still agree with the others.
    BeforeStart:     again Clocks(launching_brokers),                    Node,    NextAction,   is_real_run;

    /// The brokers retain as much as before their stops.
    Serving:         check Retention(serving_brokers: Vec<Launch>),      Node,    NextStart,    always;
    /// In a rolling restart: no election of the brokers would spread a loss.
    Serving:         check LogStarts(starting_brokers: Vec<NodeId>),     Node,    NextStart,    is_batch_serving;
    /// In a rolling restart: their settings, log directories and processes have only the planned changes.
    Serving:         check Started(batch_launches: Vec<Launch>),         Node,    NextStart,    is_batch_serving;
    /// In a rolling restart, if the brokers are slow to catch up: Kafka would elect no damaged replica. It also runs if `Started` or `Listeners` fails.
    Serving:         check Damage(starting_brokers: Vec<NodeId>),        Node,    NextStart,    is_slow_to_catch_up;

    /// `Started`, for controllers and in an outage.
    InSync:          again Started(ready_launches),                      Node,    NextStart,    always;
    /// Each listener of the brokers responds as before the stop, with a certificate that the same clients accept.
    InSync:          check Listeners(ready_brokers: Vec<NodeId>),        Node,    NextStart,    always;
    /// The brokers have the records that they had before their stops, and serve them like their peers. The run then restores lost log start offsets and leaderships.
    InSync:          check Replicas(ready_brokers: Vec<NodeId>),         Node,    NextStart,    has_awaited_replicas;

    /// In a migration, after the first restart of a rolling restart: the frequent clients that the broker has taken over are still active.
    BetweenRestarts: check Activity(exposed_clients: Extent),            Cluster, NextRoll,     is_checkpoint;
    /// After the other restarts, and after the interval: no client has stopped. After the last one, it also waits for slower clients.
    BetweenRestarts: again Activity(awaited_clients),                    Cluster, NextRestart,  is_checkpoint;

    /// After an outage, once all replicas are in sync: the brokers have the records that they had before it.
    AfterWait:       again Replicas(all_brokers),                        Node,    NextStart,    ends_outage;

    /// All nodes will restart with the settings that they run with.
    BeforeQuestion:  again Settings(all_restarts),                       Cluster, NextQuestion, always;
    /// The same, for the nodes that were compared before the last action or wait.
    BeforeQuestion:  again Settings(all_restarts),                       Node,    NextAction,   is_real_run;
    /// In a migration: the nodes that will not restart run with the plan's files, and have those files on their hosts.
    BeforeQuestion:  check Files(settled_launches: Vec<Launch>),         Cluster, NextQuestion, is_migration;
}

/// A row of the schedule.
struct Row {
    moment: Moment,
    kind: CheckKind,
    check: fn(&Point<'_>) -> Check,
    per: Per,
    until: Validity,
    condition: fn(&Point<'_>) -> bool,
    #[cfg(test)]
    description: &'static str,
}

/// The unit for which a result counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Per {
    /// The check is skipped while any result is valid.
    Cluster,
    /// The check omits the nodes whose results are valid.
    Node,
}

/// Returns the first check that is due at one of `moments`, and adds it to `passed`.
pub(super) fn next_check(moments: &[Moment], point: &Point<'_>, passed: &mut Passed) -> Option<Check> {
    let mut rows = SCHEDULE.iter().filter(|row| moments.contains(&row.moment));
    rows.find_map(|row| row.due_check(point, passed))
}

impl Row {
    fn due_check(&self, point: &Point<'_>, passed: &mut Passed) -> Option<Check> {
        let is_valid = |node| passed.contains(self.kind, node, self.until);
        if (self.per == Per::Cluster && is_valid(None)) || !(self.condition)(point) {
            return None;
        }
        let mut check = (self.check)(point);
        let is_due = |node| self.per == Per::Cluster || !is_valid(Some(node));
        let nodes = check
            .argument()
            .and_then(|argument| argument.retain_nodes(&is_due));
        passed.insert(self.kind, nodes.as_deref().unwrap_or_default());
        // A check without nodes passes at once.
        let has_no_node = nodes.is_some_and(|nodes| nodes.is_empty());
        (!has_no_node).then_some(check)
    }
}
