//! The output of `status QUORUM`.

use kraft_bridge_admin::{
    MigrationRequestError, QuorumStatus, QuorumUri, ReplicaEndpoint, ReplicaRole, ReplicaStatus,
};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_diagnostics::BlockerCode;
use kraft_bridge_health::Phase;
use kraft_bridge_migration::online::status::{MigrationStatus, RollbackStatus};
use kraft_bridge_observe::cluster::Observer;
use kraft_bridge_plan::sequencer::Scope;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest, OnlineMigrationResponse};
use kraft_bridge_protocol::text::{counted, span};
use kraft_bridge_terminal::{Column, Diagnostic, FindingsText, Terminal, or_dash};
use serde::Serialize;

use super::brokers::BrokersStatus;
use super::retired_controllers::RetiredController;
use crate::workflows::assessment;
use crate::workflows::quorum::Quorum;

/// Describes a quorum, its migration and its brokers.
///
/// # Errors
///
/// Fails if no leader responds.
pub(crate) fn quorum_status(target: &Quorum) -> anyhow::Result<StatusOutput> {
    let config = target.config()?;
    let quorum = kraft_bridge_admin::describe_quorum(&target.uri, &config)?;
    let (migration, migration_problem) = match migration(&target.uri, &quorum, &config) {
        Ok(migration) => (migration, None),
        Err(error) => (None, Some(error.to_string())),
    };
    // Only the leader is contacted, so that a follower that hangs causes no delay.
    let mut servers: Vec<_> = quorum
        .leader()
        .into_iter()
        .flat_map(ReplicaStatus::addresses)
        .take(1)
        .collect();
    if servers.is_empty() {
        servers.clone_from(&target.uri.servers);
    }
    let mut seen = Observer::for_quorum(&QuorumUri { servers }, config)?.observe(Scope::Partitions);
    let brokers = BrokersStatus::new(&seen, None);
    Ok(StatusOutput {
        retired_controllers: RetiredController::find(&quorum, &target.kafka_tool_options()),
        quorum,
        phase: seen.phase,
        brokers_problem: seen.problems.pop().filter(|_| brokers.is_none()),
        brokers,
        migration,
        migration_problem,
    })
}

/// Returns the migration status; `None` if there is no migration, access is denied, or the leader is an Apache
/// Kafka controller.
fn migration(
    uri: &QuorumUri,
    quorum: &QuorumStatus,
    config: &ClientConfig,
) -> Result<Option<MigrationSummary>, MigrationRequestError> {
    match kraft_bridge_admin::send_to_leader(quorum, uri, config, &OnlineMigrationRequest::default()) {
        Ok(response) => Ok((response.phase != MigrationPhase::None).then(|| MigrationSummary::new(response))),
        Err(error) if error.is_unavailable() => {
            tracing::info!(%error, "Migration status is not available");
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// The result of [`quorum_status`].
#[derive(Serialize, derive_more::Display)]
#[serde(rename_all = "camelCase")]
#[display("{}", self.render(Terminal::stdout()))]
pub(crate) struct StatusOutput {
    #[serde(flatten)]
    quorum: QuorumStatus,
    phase: Option<Phase>,
    #[serde(flatten)]
    brokers: Option<BrokersStatus>,
    /// The reason why the brokers are missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    brokers_problem: Option<String>,
    retired_controllers: Vec<RetiredController>,
    #[serde(skip_serializing_if = "Option::is_none")]
    migration: Option<MigrationSummary>,
    /// The reason why the migration status could not be retrieved.
    #[serde(skip_serializing_if = "Option::is_none")]
    migration_problem: Option<String>,
}

/// Migration status, and whether rollback is possible.
#[derive(Serialize)]
struct MigrationSummary {
    #[serde(flatten)]
    status: MigrationStatus,
    #[serde(flatten)]
    rollback: RollbackStatus,
}

impl MigrationSummary {
    fn new(response: OnlineMigrationResponse) -> MigrationSummary {
        MigrationSummary {
            rollback: RollbackStatus::new(&response),
            status: MigrationStatus::for_finalize(response),
        }
    }

    fn render(&self, terminal: Terminal) -> String {
        let possible = if self.rollback.can_roll_back { "yes" } else { "no" };
        let mut fields = assessment::status_fields(&self.status);
        // The first section has the phase.
        fields.retain(|(label, _)| *label != "phase");
        fields.push((
            "rollback possible",
            format!("{possible}: {}", self.rollback.reason),
        ));
        let mut sections = vec![terminal.fields(fields)];
        if !self.status.direct_writes.is_empty() {
            sections.push(FindingsText::for_run(&self.status.direct_writes).to_string());
        }
        // Before the takeover, the blockers are the reasons why the migration has not started.
        if self.status.state == MigrationPhase::PreMigration {
            let blockers = self.status.assessment.blockers.iter();
            let blockers = blockers.filter(|blocker| blocker.code != BlockerCode::CopyPending);
            sections.extend(blockers.map(|blocker| {
                let warning = Diagnostic::warning(&blocker.message).code(blocker.code.name());
                warning.lines("fix", blocker.fix.as_ref()).render(terminal)
            }));
        }
        sections.join("\n")
    }
}

const REPLICATION: [Column; 6] = [
    Column::Right("NODE"),
    Column::Left("ROLE"),
    Column::Right("LOG END"),
    Column::Right("LAG"),
    Column::Right("FETCHED"),
    Column::Right("CAUGHT UP"),
];
const ADDRESSES: [Column; 3] = [
    Column::Right("NODE"),
    Column::Left("DIRECTORY"),
    Column::Left("ENDPOINTS"),
];

impl StatusOutput {
    fn render(&self, terminal: Terminal) -> String {
        let status = &self.quorum;
        let now = status.leader_time();
        let head = [
            ("cluster", or_dash(status.cluster_id.as_ref())),
            ("phase", or_dash(self.phase)),
            (
                "leader",
                format!("{} (epoch {})", status.leader_id, status.leader_epoch),
            ),
            ("high watermark", or_dash(status.high_watermark)),
            ("max follower lag", or_dash(status.max_follower_lag)),
            (
                "max follower lag time",
                or_dash(status.max_follower_lag_time_ms.map(span)),
            ),
            ("leader's clock", or_dash(now.and_then(instant))),
        ];
        let replicas = || status.voters.iter().chain(&status.observers);
        let mut sections = vec![
            terminal.fields(head),
            terminal.table(
                REPLICATION,
                replicas().map(|replica| replication_row(replica, now)),
            ),
            terminal.table(ADDRESSES, replicas().map(address_row)),
        ];
        sections.extend(self.brokers.iter().map(|brokers| brokers.render(terminal)));
        let problem = self.brokers_problem.iter();
        sections
            .extend(problem.map(|problem| terminal.fields([("brokers", format!("not checked: {problem}"))])));
        let retired = self.retired_controllers.iter();
        sections.extend(retired.map(|retired| retired.warning().render(terminal)));
        sections.extend(self.migration.iter().map(|migration| migration.render(terminal)));
        if let Some(problem) = &self.migration_problem {
            let warning = Diagnostic::warning(format!("the migration status is unknown: {problem}"));
            sections.push(warning.render(terminal));
        }
        let result = format!(
            "node {} is the leader; the quorum has {} and {}",
            status.leader_id,
            counted(status.voters.len(), "voter", "voters"),
            counted(status.observers.len(), "observer", "observers")
        );
        sections.push(Diagnostic::ok(result).render(terminal));
        sections.join("\n")
    }
}

/// Formats a replica's progress. Times are relative to the leader's clock.
fn replication_row(replica: &ReplicaStatus, now: Option<Timestamp>) -> [String; 6] {
    let ago = |then: Option<Timestamp>| {
        let age = now.zip(then).map(|(now, then)| now.0.saturating_sub(then.0));
        or_dash(age.map(|age| format!("{} ago", span(age))))
    };
    let role = match replica.role {
        ReplicaRole::Leader => "leader",
        ReplicaRole::Follower => "follower",
        ReplicaRole::Observer => "observer",
    };
    [
        replica.node_id.to_string(),
        role.to_owned(),
        or_dash(replica.log_end_offset),
        or_dash(replica.lag),
        ago(replica.last_fetch_timestamp),
        ago(replica.last_caught_up_timestamp),
    ]
}

fn address_row(replica: &ReplicaStatus) -> [String; 3] {
    let endpoints: Vec<String> = replica.endpoints.iter().map(ReplicaEndpoint::to_string).collect();
    [
        replica.node_id.to_string(),
        or_dash(replica.directory_id),
        or_dash(Some(endpoints.join(", ")).filter(|list| !list.is_empty())),
    ]
}

fn instant(timestamp: Timestamp) -> Option<jiff::Timestamp> {
    jiff::Timestamp::from_millisecond(timestamp.0).ok()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::release::MetadataVersion;
    use kraft_bridge_protocol::rpc::MigrationBlocker;
    use kraft_bridge_protocol::{Epoch, NodeId, Offset, Uuid};

    use super::*;

    fn replica(id: i32, role: ReplicaRole, end: Option<i64>, age: i64) -> ReplicaStatus {
        let then = end.map(|_| Timestamp(1_764_133_456_123 - age));
        ReplicaStatus {
            node_id: NodeId(id),
            directory_id: Some(Uuid([7; 16])).filter(|_| role != ReplicaRole::Observer),
            role,
            log_end_offset: end.map(Offset),
            lag: end.map(|end| 1_200 - end),
            last_fetch_timestamp: then,
            last_caught_up_timestamp: then,
            endpoints: vec![ReplicaEndpoint {
                listener: Some("CONTROLLER".to_owned()),
                host: "c1".to_owned(),
                port: 9093,
            }],
        }
    }

    fn status() -> QuorumStatus {
        QuorumStatus {
            cluster_id: Some("bXktY2x1c3Rlci1pZC0xMg".to_owned()),
            leader_id: NodeId(3001),
            leader_epoch: Epoch(5),
            high_watermark: Some(Offset(1_200)),
            max_follower_lag: None,
            max_follower_lag_time_ms: Some(3_450),
            voters: vec![
                replica(3000, ReplicaRole::Follower, None, 0),
                replica(3001, ReplicaRole::Leader, Some(1_200), 0),
            ],
            observers: vec![replica(9, ReplicaRole::Observer, Some(1_163), 125_000)],
            metadata_version: None,
            registered_controllers: [3000, 3001].map(NodeId).into(),
        }
    }

    fn output(migration: Option<MigrationSummary>) -> StatusOutput {
        StatusOutput {
            quorum: status(),
            phase: migration
                .as_ref()
                .map_or(Some(Phase::Finalized), |migration| migration.status.phase),
            brokers: None,
            brokers_problem: None,
            retired_controllers: Vec::new(),
            migration,
            migration_problem: None,
        }
    }

    fn migrating() -> StatusOutput {
        output(Some(MigrationSummary::new(OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            parity_age_ms: 40_000,
            committed_offset: Offset(1_200),
            zookeeper_offset: Offset(1_197),
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            kraft_brokers: vec![NodeId(1)],
            migration_enabled: true,
            ..Default::default()
        })))
    }

    fn stalled() -> StatusOutput {
        let blocker = MigrationBlocker {
            code: "broker-probe-failed".to_owned(),
            message: "broker 1 rejected the controllers' credentials".to_owned(),
            ..Default::default()
        };
        output(Some(MigrationSummary::new(OnlineMigrationResponse {
            phase: MigrationPhase::PreMigration,
            parity_age_ms: -1,
            zookeeper_offset: Offset(-1),
            zookeeper_brokers: vec![NodeId(1)],
            migration_enabled: true,
            blockers: vec![blocker],
            ..Default::default()
        })))
    }

    fn migration_unknown() -> StatusOutput {
        StatusOutput {
            migration_problem: Some("c1:9093 closed the connection".to_owned()),
            ..output(None)
        }
    }

    fn with_retired_controller(metadata_version: i16) -> StatusOutput {
        let mut quorum = status();
        quorum.metadata_version = Some(MetadataVersion(metadata_version));
        quorum.registered_controllers.insert(NodeId(3002));
        StatusOutput {
            retired_controllers: RetiredController::find(&quorum, "--bootstrap-controller c1:9093"),
            ..output(None)
        }
    }

    #[test]
    fn text_matches_snapshot() {
        let cases = [
            ("no migration", output(None)),
            ("takeover blocked", stalled()),
            ("dual write", migrating()),
            ("migration unknown", migration_unknown()),
            ("retired controller", with_retired_controller(33)),
            ("retired controller before 4.4-IV2", with_retired_controller(32)),
        ];
        assessment::assert_output("status", &cases, StatusOutput::render);
    }

    #[test]
    fn json_contains_the_migration_status_or_why_it_is_unknown() {
        let json = serde_json::to_value(migrating()).unwrap();
        assert_eq!(json["migration"]["parityAgeSeconds"], 40);
        assert_eq!(json["migration"]["state"], "Migration");
        assert_eq!(json["migration"]["phase"], "dual-write");
        assert_eq!(json["migration"]["brokersInKraftMode"][0], 1);
        assert_eq!(json["migration"]["zookeeperLag"], 3);
        assert_eq!(json["migration"]["canRollBack"], false);
        let json = serde_json::to_value(migration_unknown()).unwrap();
        assert_eq!(json["migrationProblem"], "c1:9093 closed the connection");
    }

    #[test]
    fn json_contains_the_raw_values() {
        let json = serde_json::to_value(output(None)).unwrap();
        assert_eq!(json["highWatermark"], 1_200);
        assert!(json["maxFollowerLag"].is_null());
        assert_eq!(json["observers"][0]["lastFetchTimestamp"], 1_764_133_331_123_i64);
        assert_eq!(json["voters"][1]["role"], "leader");
        assert_eq!(json["voters"][1]["endpoints"][0]["port"], 9093);
        assert_eq!(json["voters"][1]["directoryId"], "BwcHBwcHBwcHBwcHBwcHBw");
    }
}
