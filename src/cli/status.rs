//! `kraft-bridge status`

use std::fmt;

use clap::Args;
use kraft_bridge_config::ClientConfig;
use kraft_bridge_migration::online::status::MigrationSummary;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationRequest};
use kraft_bridge_protocol::text::span;
use serde::Serialize;

use super::Outcome;
use super::quorum::QuorumArgs;
use crate::admin;
use crate::admin::{MigrationRequestError, QuorumStatus, ReplicaEndpoint, ReplicaRole, ReplicaStatus};
use crate::output::Output;

/// Show the metadata quorum's leader, voters, observers and replication lag.
///
/// Prints the same data as `kafka-metadata-quorum describe` with --status and --replication. From Kafka 3.7
/// on, any one controller is enough; list all of them if the leader may be down.
///
/// During an online migration by kraft-bridge controllers, it also prints the migration state, the brokers in
/// each mode, ZooKeeper's lag in records, the last parity check and whether rollback is possible, or the
/// reason why this status is unavailable. This part requires Alter permission on the cluster.
///
/// Exit status: 0 if the leader responded, regardless of follower lag, 2 if no leader was found.
#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    quorum: QuorumArgs,
}

impl Status {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let config = self.quorum.config()?;
        let quorum = admin::describe_quorum(&self.quorum.quorum, &config)?;
        let (migration, migration_problem) = match self.migration(&quorum, &config) {
            Ok(migration) => (migration, None),
            Err(error) => (None, Some(error.to_string())),
        };
        out.print(&StatusOutput {
            quorum,
            migration,
            migration_problem,
        })?;
        Ok(Outcome::Done)
    }

    /// Returns the migration status; `None` if there is no migration, access is denied, or the leader is an
    /// Apache Kafka controller.
    fn migration(
        &self,
        quorum: &QuorumStatus,
        config: &ClientConfig,
    ) -> Result<Option<MigrationSummary>, MigrationRequestError> {
        let result = admin::send_to_leader(
            quorum,
            &self.quorum.quorum,
            config,
            &OnlineMigrationRequest::default(),
        );
        match result {
            Ok(response) => {
                Ok((response.phase != MigrationPhase::None).then(|| MigrationSummary::new(response)))
            }
            Err(error) if error.is_unavailable() => {
                tracing::info!(%error, "Migration status is not available");
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }
}

#[derive(Serialize)]
struct StatusOutput {
    #[serde(flatten)]
    quorum: QuorumStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    migration: Option<MigrationSummary>,
    /// Why the migration status could not be retrieved.
    #[serde(rename = "migrationProblem", skip_serializing_if = "Option::is_none")]
    migration_problem: Option<String>,
}

/// Column titles, and whether each column is right-aligned.
const COLUMNS: [(&str, bool); 8] = [
    ("NODE", true),
    ("ROLE", false),
    ("LOG END", true),
    ("LAG", true),
    ("FETCHED", true),
    ("CAUGHT UP", true),
    ("DIRECTORY", false),
    ("ENDPOINTS", false),
];

type Row = [String; COLUMNS.len()];

impl fmt::Display for StatusOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let status = &self.quorum;
        let now = status.leader_time();
        let head = [
            ("cluster", or_dash(status.cluster_id.as_ref())),
            (
                "leader",
                format!("{} since epoch {}", status.leader_id, status.leader_epoch),
            ),
            ("high watermark", or_dash(status.high_watermark)),
            ("max follower lag", or_dash(status.max_follower_lag)),
            (
                "max follower lag time",
                or_dash(status.max_follower_lag_time_ms.map(span)),
            ),
            ("leader's clock", or_dash(now.and_then(instant))),
        ];
        let migration = self.migration.iter().flat_map(MigrationSummary::lines);
        for (name, value) in head.into_iter().chain(migration) {
            writeln!(f, "{name:<23}{value}")?;
        }
        if let Some(problem) = &self.migration_problem {
            writeln!(f, "{:<23}unknown: {problem}", "migration")?;
        }
        writeln!(f)?;
        let replicas = status.voters.iter().chain(&status.observers);
        let mut rows = vec![COLUMNS.map(|(title, _)| title.to_owned())];
        rows.extend(replicas.map(|replica| row(replica, now)));
        table(f, &rows)
    }
}

/// Formats a replica's row. Times are relative to the leader's clock.
fn row(replica: &ReplicaStatus, now: Option<Timestamp>) -> Row {
    let ago = |then: Option<Timestamp>| {
        let age = now.zip(then).map(|(now, then)| now.0.saturating_sub(then.0));
        or_dash(age.map(|age| format!("{} ago", span(age))))
    };
    let role = match replica.role {
        ReplicaRole::Leader => "leader",
        ReplicaRole::Follower => "follower",
        ReplicaRole::Observer => "observer",
    };
    let endpoints: Vec<String> = replica.endpoints.iter().map(ReplicaEndpoint::to_string).collect();
    [
        replica.node_id.to_string(),
        role.to_owned(),
        or_dash(replica.log_end_offset),
        or_dash(replica.lag),
        ago(replica.last_fetch_timestamp),
        ago(replica.last_caught_up_timestamp),
        or_dash(replica.directory_id),
        or_dash(Some(endpoints.join(",")).filter(|list| !list.is_empty())),
    ]
}

/// Writes the rows in aligned columns, without trailing whitespace.
fn table(f: &mut fmt::Formatter<'_>, rows: &[Row]) -> fmt::Result {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max();
    for row in rows {
        let cells = row.iter().enumerate().map(|(column, cell)| {
            let width = width(column).unwrap_or(0);
            match COLUMNS[column].1 {
                true => format!("{cell:>width$}"),
                false => format!("{cell:<width$}"),
            }
        });
        let line = cells.collect::<Vec<_>>().join("  ");
        writeln!(f, "{}", line.trim_end())?;
    }
    Ok(())
}

fn or_dash(value: Option<impl fmt::Display>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

fn instant(timestamp: Timestamp) -> Option<jiff::Timestamp> {
    jiff::Timestamp::from_millisecond(timestamp.0).ok()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::rpc::OnlineMigrationResponse;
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
        }
    }

    fn output(migration: Option<MigrationSummary>) -> StatusOutput {
        StatusOutput {
            quorum: status(),
            migration,
            migration_problem: None,
        }
    }

    #[test]
    fn text_is_aligned_and_shows_dashes_for_unknown_values() {
        let expected = "\
cluster                bXktY2x1c3Rlci1pZC0xMg
leader                 3001 since epoch 5
high watermark         1200
max follower lag       -
max follower lag time  3.4 s
leader's clock         2025-11-26T05:04:16.123Z

NODE  ROLE      LOG END  LAG    FETCHED  CAUGHT UP  DIRECTORY               ENDPOINTS
3000  follower        -    -          -          -  BwcHBwcHBwcHBwcHBwcHBw  CONTROLLER://c1:9093
3001  leader       1200    0   0 ms ago   0 ms ago  BwcHBwcHBwcHBwcHBwcHBw  CONTROLLER://c1:9093
   9  observer     1163   37  2 min ago  2 min ago  -                       CONTROLLER://c1:9093
";
        assert_eq!(output(None).to_string(), expected);
    }

    #[test]
    fn migration_shows_brokers_lag_parity_and_rollback_status() {
        let response = OnlineMigrationResponse {
            phase: MigrationPhase::Migration,
            parity_age_ms: 40_000,
            committed_offset: Offset(1_200),
            zookeeper_offset: Offset(1_197),
            zookeeper_brokers: vec![NodeId(2), NodeId(3)],
            kraft_brokers: vec![NodeId(1)],
            migration_enabled: true,
            ..Default::default()
        };
        let output = output(Some(MigrationSummary::new(response)));
        let lines = "migration              Migration, last parity check: 40.0 s ago
brokers                in ZooKeeper mode: 2, 3; in KRaft mode: 1; fenced: none
ZooKeeper lag          3
rollback possible      no: brokers 1 are running in KRaft mode; restart them";
        assert!(output.to_string().contains(lines), "{output}");
        let json = serde_json::to_value(output).unwrap();
        assert_eq!(json["migration"]["parityAgeSeconds"], 40);
        assert_eq!(json["migration"]["state"], "Migration");
        assert_eq!(json["migration"]["brokersInKraftMode"][0], 1);
        assert_eq!(json["migration"]["zookeeperLag"], 3);
        assert_eq!(json["migration"]["canGoBack"], false);
    }

    #[test]
    fn unavailable_migration_status_shows_the_reason() {
        let output = StatusOutput {
            migration_problem: Some("c1:9093 closed the connection".to_owned()),
            ..output(None)
        };
        let line = "migration              unknown: c1:9093 closed the connection\n";
        assert!(output.to_string().contains(line), "{output}");
        let json = serde_json::to_value(output).unwrap();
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
