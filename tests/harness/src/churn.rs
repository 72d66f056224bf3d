//! Metadata changes of every kind on a live cluster, made with Kafka's own clients and tools.
//!
//! `java/Churn.java` makes many changes with the admin client. [`with_cli_tools`] makes one of each kind with
//! the command-line tools.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use crate::brokers::Brokers;
use crate::tools::{Call, Tool, Tools, WITNESS};

/// Client id whose quota [`set_and_remove_quota`] leaves in ZooKeeper.
pub const STALE_QUOTA_CLIENT: &str = "leaver";

/// A timed sequence of metadata changes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Churn {
    /// Duration of the changes.
    pub duration: Duration,
    /// Minimum number of changes, even if they take longer than `duration`.
    pub changes_min: usize,
    /// Seed of the sequence. Each run on the same cluster needs a different one.
    pub seed: u64,
    /// Whether nodes are killed during the run. If so, a change with an unknown outcome is reported as
    /// `uncertain THING`, and a lost or unrequested change as `wrong THING`.
    pub faults: bool,
}

impl Churn {
    /// Makes the changes and returns the acknowledged ones in order.
    ///
    /// Omits changes that Kafka's own dual write is known to lose; see [`set_and_remove_quota`].
    ///
    /// # Errors
    ///
    /// Fails if the cluster rejects a change.
    pub fn run(&self, brokers: &Brokers) -> anyhow::Result<Vec<String>> {
        let ids: Vec<i32> = brokers.members.iter().map(|member| member.id).collect();
        self.run_with(&brokers.client_file("admin"), &ids)
    }

    /// Like [`Churn::run`], but with the given client properties file and broker ids.
    ///
    /// # Errors
    ///
    /// See [`Churn::run`].
    pub fn run_with(&self, client: &Path, brokers: &[i32]) -> anyhow::Result<Vec<String>> {
        let brokers: Vec<String> = brokers.iter().map(i32::to_string).collect();
        let arguments = format!(
            "{} {} {} {} {}{}",
            client.display(),
            self.duration.as_millis(),
            self.changes_min,
            self.seed,
            brokers.join(","),
            if self.faults { " faults" } else { "" }
        );
        let printed = Tools::new(WITNESS)?.call(Tool::Churn, &arguments)?;
        let changes = printed.lines().filter(|line| !line.is_empty());
        Ok(changes.map(str::to_owned).collect())
    }
}

/// Counts the acknowledged changes, excluding `uncertain` and `wrong` lines.
pub fn acknowledged(changes: &[String]) -> usize {
    changes
        .iter()
        .filter(|change| !change.starts_with("uncertain") && !change.starts_with("wrong"))
        .count()
}

/// Lists contradictions between the acknowledged changes and a topic listing. Ignores uncertain topics.
pub fn contradictions(changes: &[String], listed: &str) -> Vec<String> {
    let (mut created, mut deleted, mut unknown) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for change in changes {
        let words: Vec<&str> = change.split_whitespace().collect();
        match words[..] {
            ["uncertain", "topic", topic, ..] => {
                unknown.insert(topic);
            }
            ["delete", "topic", topic] => {
                created.remove(topic);
                deleted.insert(topic);
            }
            ["create", topic, ..] if topic.starts_with("(name=") => {
                created.insert(topic.trim_start_matches("(name=").trim_end_matches(','));
            }
            _ => {}
        }
    }
    let listed: BTreeSet<&str> = listed.lines().map(str::trim).collect();
    let lost = created
        .difference(&listed)
        .filter(|topic| !unknown.contains(*topic));
    let reappeared = deleted
        .intersection(&listed)
        .filter(|topic| !unknown.contains(*topic));
    let reported = changes.iter().filter(|change| change.starts_with("wrong"));
    lost.map(|topic| format!("{topic} is lost"))
        .chain(reappeared.map(|topic| format!("{topic} reappeared after deletion")))
        .chain(reported.cloned())
        .collect()
}

/// Makes one change of each kind with Kafka's command-line tools.
///
/// # Errors
///
/// Fails if a tool fails.
pub fn with_cli_tools(brokers: &Brokers) -> anyhow::Result<()> {
    let calls = [
        (
            Tool::Topics,
            "--create --topic by-hand --partitions 2 --replication-factor 2 --config retention.ms=1000000",
        ),
        (
            Tool::Configs,
            "--alter --entity-type brokers --entity-default --add-config log.retention.ms=600000000",
        ),
        (
            Tool::Configs,
            "--alter --entity-type users --entity-name by-hand --add-config SCRAM-SHA-512=[password=made-up]",
        ),
        (
            Tool::Configs,
            "--alter --entity-type users --entity-name by-hand --add-config producer_byte_rate=1234",
        ),
        (
            Tool::Configs,
            "--alter --entity-type clients --entity-name by-hand --add-config consumer_byte_rate=4321",
        ),
        (
            Tool::Acls,
            "--add --allow-principal User:by-hand --operation Read --topic by-hand",
        ),
        (
            Tool::Acls,
            "--add --deny-principal User:by-hand --operation Write --topic by- --resource-pattern-type \
             prefixed",
        ),
        (
            Tool::Acls,
            "--remove --force --allow-principal User:by-hand --operation Read --topic by-hand",
        ),
        // By now the topic has reached every broker that a tool may contact.
        (Tool::Topics, "--alter --topic by-hand --partitions 3"),
        (
            Tool::Configs,
            "--alter --entity-type topics --entity-name by-hand --add-config max.message.bytes=2000000",
        ),
        (
            Tool::Configs,
            "--alter --entity-type topics --entity-name by-hand --delete-config retention.ms",
        ),
    ];
    call_all(brokers, &calls)
}

/// Sets and removes a client quota. Kafka's own dual write loses the removal, so the quota stays in
/// ZooKeeper.
///
/// # Errors
///
/// Fails if a tool fails.
pub fn set_and_remove_quota(brokers: &Brokers) -> anyhow::Result<()> {
    let alter = format!("--alter --entity-type clients --entity-name {STALE_QUOTA_CLIENT}");
    let set = format!("{alter} --add-config producer_byte_rate=1024");
    let remove = format!("{alter} --delete-config producer_byte_rate");
    call_all(
        brokers,
        &[(Tool::Configs, set.as_str()), (Tool::Configs, remove.as_str())],
    )
}

fn call_all(brokers: &Brokers, calls: &[(Tool, &str)]) -> anyhow::Result<()> {
    let connection = brokers.connection();
    let calls: Vec<Call> = calls
        .iter()
        .map(|(tool, arguments)| Call::new(*tool, &format!("{connection} {arguments}")))
        .collect();
    brokers.tools()?.run(&calls).map(drop)
}
