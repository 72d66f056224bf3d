//! The clients that a check waits for, and its findings.

use itertools::Itertools;
use kraft_bridge_diagnostics::{Acceptance, Code, Finding, accept, count_blockers, downgrade_blockers};
use kraft_bridge_plan::Stage;
use kraft_bridge_plan::sequencer::{Goal, Next};
use kraft_bridge_protocol::text::{counted, short_list, span};

use super::client::Client;
use super::signal::Signal;
use super::{Extent, RECOVERY_MS, Tracker};
use crate::{Expected, Origin, Verdict};

/// The location of the findings about several clients.
const CLIENTS: &str = "clients";
/// The number of silent topics or groups from which a coincidence is implausible.
const MANY: usize = 4;
/// The longest silence that a check waits for between two restarts, and after a rollback.
const BRIEF_LIMIT_MS: i64 = 120_000;
/// The longest silence that the last check of a migration waits for.
const LIMIT_MS: i64 = 600_000;
const ROLLBACK_FIX: &str =
    "check this application, and restart it if it has failed. A Connect task needs that";

/// The steady topics, or the steady groups.
struct Population<'a> {
    noun: &'static str,
    members: Vec<&'a Client<'a>>,
}

impl<'a> Population<'a> {
    fn both(clients: &'a [Client<'a>], accepted: &[Acceptance]) -> [Population<'a>; 2] {
        let is_member = |it: &&Client<'_>| {
            it.is(|it| it.is_steady && it.limit_ms() <= LIMIT_MS) && !it.is_accepted(accepted)
        };
        let (topics, groups) = clients.iter().filter(is_member).partition(|it| it.is_topic());
        [("topics", topics), ("groups", groups)].map(|(noun, members)| Population { noun, members })
    }

    /// Returns the finding if `is_silent` holds for many members, and for most.
    fn majority(&self, is_silent: impl Fn(&Signal) -> bool) -> Option<Finding> {
        let silent = self.members.iter().filter(|it| it.is(&is_silent)).collect_vec();
        let (count, total, noun) = (silent.len(), self.members.len(), self.noun);
        (count >= MANY && 2 * count > total).then(|| {
            let names = short_list(silent.iter().map(|it| it.name()));
            Code::ClientsStopped.at_key(
                CLIENTS,
                noun,
                format!("{count} of {total} steady {noun} are silent: {names}"),
            )
        })
    }
}

impl Tracker {
    /// Notes the brokers that a migration has started in their latest stage.
    pub(crate) fn note_starts(&mut self, expected: Expected<'_>) {
        if expected.goal != Goal::Migrate {
            return;
        }
        let position = expected.position;
        let brokers = || expected.manifest.brokers().map(|node| node.id);
        let latest = brokers()
            .filter_map(|id| position.running.get(&id))
            .filter(|launch| {
                matches!(
                    launch.stage,
                    Stage::Upgrade | Stage::Migration | Stage::Kraft | Stage::Final
                )
            })
            .max_set_by_key(|launch| launch.stage);
        if !position.handed_over.is_empty() {
            self.expose_hand_over(brokers().filter(|id| position.handed_over.contains(id)).collect());
        } else if let Some(first) = latest.first() {
            self.expose(first.stage, latest.iter().map(|launch| launch.node).collect());
        }
    }

    /// Begins a check of the brokers that the run has restarted.
    pub(crate) fn prepare_check(&mut self, expected: Expected<'_>) {
        self.note_starts(expected);
        if expected.goal == Goal::RollBack {
            self.end_rollback(expected.manifest.brokers().map(|node| node.id).collect());
        }
        self.begin_check(&expected.manifest.accepted);
    }

    /// Judges the clients. A migration pauses if one has stopped, and a rollback only reports it.
    pub(crate) fn verdict(&self, expected: Expected<'_>, extent: Extent) -> Verdict {
        let mut findings = self.stops(&expected.manifest.accepted);
        if expected.goal == Goal::RollBack {
            downgrade_blockers(&mut findings);
            findings
                .iter_mut()
                .for_each(|finding| finding.fix = ROLLBACK_FIX.into());
        }
        if extent == Extent::Final && count_blockers(&findings) == 0 {
            findings.extend(self.summary());
        }
        let mut verdict = expected.verdict(Origin::Check("activity".to_owned()), findings);
        if verdict.next != Next::Continue {
            verdict.next = Next::Pause;
        }
        verdict
    }

    /// Returns the reason why the current check needs more samples; `None` if it has a result.
    pub fn pending(&self, extent: Extent, accepted: &[Acceptance]) -> Option<String> {
        let clients = self.clients();
        // The first one may have begun before the check.
        if extent != Extent::Overdue && self.run.check_samples < 2 && !clients.is_empty() {
            return Some("the offsets are being read".to_owned());
        }
        let is_doubtful = |it: &Signal| match extent {
            Extent::Final => it.is_expected() && !it.recent.has_moved,
            Extent::Overdue | Extent::Frequent | Extent::Exposed => it.is_late(),
        };
        let is_last = extent == Extent::Final && self.stage != Some(Stage::Rollback);
        let limit_ms = if is_last { LIMIT_MS } else { BRIEF_LIMIT_MS };
        for population in Population::both(&clients, accepted) {
            if let (Some(doubt), None) = (
                population.majority(is_doubtful),
                population.majority(Signal::has_stopped),
            ) && !accepted.iter().any(|it| it.covers(&doubt))
                && self.run.check_ms < limit_ms
            {
                return Some(doubt.problem);
            }
        }
        let awaited = clients.iter().filter(|client| {
            (extent == Extent::Final || !client.is_accepted(accepted))
                && client.is_pending(extent, self.run.check_ms, limit_ms)
        });
        let is_decided = self.has_stopped_clients(accepted) || self.run.check_ms >= limit_ms + RECOVERY_MS;
        names(awaited)
            .filter(|_| !is_decided)
            .map(|names| format!("no client activity yet: {names}"))
    }

    /// Returns true if a client has stopped, and the operator has not accepted that.
    pub(crate) fn has_stopped_clients(&self, accepted: &[Acceptance]) -> bool {
        count_blockers(&self.stops(accepted)) > 0
    }

    /// Returns the clients that have stopped or may be between bursts, with the acceptances applied.
    pub fn stops(&self, accepted: &[Acceptance]) -> Vec<Finding> {
        let clients = self.clients();
        let [topics, groups] =
            Population::both(&clients, accepted).map(|it| it.majority(Signal::has_stopped));
        let single = clients
            .iter()
            .filter(|it| if it.is_topic() { &topics } else { &groups }.is_none());
        let mut findings = single
            .filter_map(|client| client.stop().or_else(|| client.pause()))
            .unique_by(|it| it.path.clone())
            .collect_vec();
        findings.extend(topics.into_iter().chain(groups));
        accept(&mut findings, accepted);
        findings
    }

    /// Returns the result for the other clients: silent, not checked or active.
    pub fn summary(&self) -> Vec<Finding> {
        let mut rest = self.clients();
        let (recorded, mut findings) = (span(self.recorded_ms), Vec::new());
        let gap = match &self.recording_gap {
            Some(problem) => Some(format!(
                "not all offsets were recorded before the restarts: {problem}"
            )),
            None => rest
                .is_empty()
                .then(|| format!("no client was active in the {recorded} before the restarts")),
        };
        findings.extend(gap.map(|gap| Code::ActivityNotChecked.at_key(CLIENTS, "recording", gap)));
        rest.retain(|client| client.is(|_| true) && client.stop().is_none() && !client.is_between_bursts);
        let mut report = |code: Code, key, applies: fn(&Client<'_>) -> bool, problem: &str| {
            let clients = rest.extract_if(.., |it| applies(it)).collect_vec();
            findings.extend(
                names(clients.iter()).map(|names| code.at_key(CLIENTS, key, format!("{names} {problem}"))),
            );
        };
        report(
            Code::ClientSilent,
            "silent",
            |it| it.is(Signal::is_overdue),
            "stopped moving for longer than ever before",
        );
        let (gap, cause) = (
            Code::ActivityNotChecked,
            self.run.problem.as_deref().unwrap_or("not found"),
        );
        report(
            gap,
            "unreadable",
            |it| !it.is_proven() && !it.is(|it| it.recent.is_read),
            &format!("could not be read: {cause}"),
        );
        report(
            gap,
            "idle",
            |it| !it.is_proven() && it.is(|it| it.recent.is_idle),
            "had nothing to consume",
        );
        report(
            gap,
            "occasional",
            |it| !it.is_proven(),
            &format!("moved too rarely to be judged (recorded for {recorded})"),
        );
        let topics = rest.iter().filter(|it| it.is_topic()).count();
        let active = format!(
            "the restarted brokers have received records for {}, and commits from {}",
            counted(topics, "topic", "topics"),
            counted(rest.len() - topics, "group", "groups")
        );
        findings.extend((!rest.is_empty()).then(|| Code::ActivityChecked.at(CLIENTS, active)));
        findings
    }
}

fn names<'a>(clients: impl Iterator<Item = &'a Client<'a>>) -> Option<String> {
    Some(short_list(clients.map(Client::name).unique())).filter(|it| !it.is_empty())
}
