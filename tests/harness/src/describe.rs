//! Normalizes the output of Kafka's tools into comparable facts about a cluster.
//!
//! The 3.9.2 tools describe every cluster they can connect to, so that differences come from the cluster.
//! Before 2.8, topic configs, users and quotas are read from ZooKeeper with the release's own
//! `kafka-configs`. Leaders and insignificant ordering are omitted.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::brokers::Brokers;
use crate::tools::{Call, Tool, Tools, WITNESS};

/// A set of facts, one per line: kind, entity and value.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Description(BTreeSet<String>);

impl Description {
    /// Lists the facts that differ: `- …` is missing from `after`, `+ …` is new in it.
    pub fn differences(&self, after: &Description) -> Vec<String> {
        let missing = self.0.difference(&after.0).map(|fact| format!("- {fact}"));
        let new = after.0.difference(&self.0).map(|fact| format!("+ {fact}"));
        missing.chain(new).collect()
    }

    /// Counts the facts of one kind: `topic`, `acl`, `quota`, …
    pub fn count(&self, kind: &str) -> usize {
        self.0
            .iter()
            .filter(|fact| fact.starts_with(&format!("{kind} ")))
            .count()
    }
}

impl fmt::Display for Description {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|fact| writeln!(f, "{fact}"))
    }
}

/// A tool call and the parser for its output.
type Query = (Call, fn(&str) -> Vec<String>);

/// Describes a live cluster. `zookeeper` is the connect string while it is in ZooKeeper mode.
///
/// # Errors
///
/// Fails if a tool fails.
pub fn describe(brokers: &Brokers, zookeeper: Option<&str>) -> anyhow::Result<Description> {
    let mut queries = common_queries(brokers);
    let old = zookeeper.filter(|_| !brokers.at_least(2, 8));
    if old.is_none() {
        queries.extend(newer_broker_queries(brokers));
    }
    let mut facts = run_queries(&Tools::new(WITNESS)?, &queries)?;
    if let Some(connect) = old {
        facts.extend(run_queries(
            &Tools::new(&brokers.version)?,
            &zookeeper_queries(connect),
        )?);
    }
    Ok(Description(facts))
}

fn run_queries(tools: &Tools, queries: &[Query]) -> anyhow::Result<BTreeSet<String>> {
    let calls: Vec<Call> = queries.iter().map(|(call, _)| call.clone()).collect();
    let outputs = tools.run(&calls)?;
    Ok(queries
        .iter()
        .zip(&outputs)
        .flat_map(|((_, facts), output)| facts(output))
        .collect())
}

fn query(brokers: &Brokers, tool: Tool, arguments: &str, facts: fn(&str) -> Vec<String>) -> Query {
    (
        Call::new(tool, &format!("{} {arguments}", brokers.connection())),
        facts,
    )
}

fn common_queries(brokers: &Brokers) -> Vec<Query> {
    let mut queries = vec![
        query(brokers, Tool::Topics, "--describe", partitions),
        query(brokers, Tool::Acls, "--list", acls),
        // The default timeout can expire on a busy machine.
        query(
            brokers,
            Tool::Groups,
            "--describe --all-groups --timeout 120000",
            groups,
        ),
    ];
    if brokers.at_least(1, 1) {
        let owner = "--describe --owner-principal User:admin";
        queries.push(query(brokers, Tool::Tokens, owner, tokens));
        queries.push(query(
            brokers,
            Tool::Configs,
            "--describe --entity-type brokers --entity-default",
            configs,
        ));
        for broker in &brokers.members {
            let arguments = format!("--describe --entity-type brokers --entity-name {}", broker.id);
            queries.push(query(brokers, Tool::Configs, &arguments, configs));
        }
    }
    queries
}

fn newer_broker_queries(brokers: &Brokers) -> Vec<Query> {
    let configs_of =
        |entities: &str, facts| query(brokers, Tool::Configs, &format!("--describe {entities}"), facts);
    vec![
        configs_of("--entity-type topics", configs),
        configs_of("--entity-type users", quotas_and_users),
        configs_of("--entity-type clients", quotas_and_users),
        configs_of("--entity-type users --entity-type clients", quotas_and_users),
        configs_of("--entity-type ips", quotas_and_users),
        query(brokers, Tool::Reassign, "--list", reassignments),
    ]
}

fn zookeeper_queries(connect: &str) -> Vec<Query> {
    let configs_of = |entities: &str, facts: fn(&str) -> Vec<String>| -> Query {
        (
            Call::new(
                Tool::Configs,
                &format!("--zookeeper {connect} --describe {entities}"),
            ),
            facts,
        )
    };
    vec![
        configs_of("--entity-type topics", old_topic_configs),
        configs_of("--entity-type users", quotas_and_users),
        configs_of("--entity-type clients", quotas_and_users),
        configs_of("--entity-type users --entity-type clients", quotas_and_users),
    ]
}

/// Parses `Topic: x  PartitionCount: 4 …` and `Topic: x  Partition: 0  Leader: 1  Replicas: 1,2 …`.
fn partitions(output: &str) -> Vec<String> {
    output
        .lines()
        .filter_map(|line| {
            let fields: BTreeMap<&str, &str> = line
                .split('\t')
                .filter_map(|field| field.split_once(':'))
                .map(|(name, value)| (name.trim(), value.trim()))
                .collect();
            let topic = fields.get("Topic")?;
            let field = |name: &str| fields.get(name).copied().unwrap_or("");
            Some(match fields.get("Partition") {
                None => format!("topic {topic}: {} partitions", field("PartitionCount")),
                Some(partition) => format!(
                    "partition {topic}-{partition}: replicas {}, isr {}, adding {:?}, removing {:?}",
                    field("Replicas"),
                    sorted(field("Isr")),
                    field("Adding Replicas"),
                    field("Removing Replicas")
                ),
            })
        })
        .collect()
}

fn sorted(list: &str) -> String {
    let members: BTreeSet<&str> = list.split(',').collect();
    members.into_iter().collect::<Vec<_>>().join(",")
}

/// Parses a line per resource, followed by a line per entry.
fn acls(output: &str) -> Vec<String> {
    let mut resource = "";
    let mut facts = Vec::new();
    for line in output.lines() {
        if let Some((_, rest)) = line.split_once("ResourcePattern(") {
            resource = rest.trim_end_matches([' ', ':', '`', ')']);
        } else if !line.trim().is_empty() {
            facts.push(format!("acl {resource} {}", line.trim()));
        }
    }
    facts
}

/// Parses the first six columns: group, topic, partition, committed offset, end offset, lag.
fn groups(output: &str) -> Vec<String> {
    let rows = output
        .lines()
        .map(|line| line.split_whitespace().take(6).collect::<Vec<_>>());
    rows.filter(|row| row.len() == 6 && row[0] != "GROUP")
        .map(|row| format!("group {}", row.join(" ")))
        .collect()
}

/// Parses the table rows: id, HMAC, owner, requester, renewers and three timestamps.
///
/// Brokers before 3.3 report no requester, since only the owner could request a token.
fn tokens(output: &str) -> Vec<String> {
    let rows = output
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>());
    rows.filter(|row| row.len() == 8 && row[0] != "TOKENID")
        .map(|mut row| {
            if row[3] == ":" {
                row[3] = row[2];
            }
            format!("token {}", row.join(" "))
        })
        .collect()
}

fn reassignments(output: &str) -> Vec<String> {
    let moves = output.lines().filter(|line| line.contains("replicas:"));
    moves.map(|line| format!("reassignment {line}")).collect()
}

/// Parses `Dynamic configs for topic orders are:`, then `  key=value sensitive=false synonyms={…}`.
fn configs(output: &str) -> Vec<String> {
    let mut entity = String::new();
    let mut facts = Vec::new();
    for line in output.lines() {
        if let Some((_, rest)) = line.split_once("onfigs for ") {
            entity = rest.trim_end_matches(" are:").to_owned();
        } else if let Some((config, _)) = line.split_once(" synonyms=") {
            facts.push(format!("config {entity}: {}", config.trim()));
        }
    }
    facts
}

/// Converts `Configs for topic 'orders' are key=value,key=value` to the newer tool's format.
fn old_topic_configs(output: &str) -> Vec<String> {
    let entities = output
        .lines()
        .filter_map(|line| line.strip_prefix("Configs for topic '")?.split_once("' are "));
    entities
        .flat_map(|(topic, configs)| {
            let configs = configs.split(',').filter(|config| config.contains('='));
            configs.map(move |config| format!("config topic {topic}: {config} sensitive=false"))
        })
        .collect()
}

/// Parses `Quota configs for client-id 'app' are a=1.0, b=2.0` (3.9) and `Configs for client-id 'app' are
/// a=1,b=2` (before 2.8).
///
/// The older format shows complete SCRAM credentials. Like the newer format, this keeps only the iteration
/// count.
fn quotas_and_users(output: &str) -> Vec<String> {
    let mut facts = Vec::new();
    for line in output.lines() {
        let Some((entity, values)) = line
            .split_once("onfigs for ")
            .and_then(|(_, rest)| rest.split_once(" are "))
        else {
            continue;
        };
        let entity = entity.replace("the default ", "default ");
        let mut mechanism = "";
        for value in values.split(',').map(str::trim) {
            let value = match value.split_once('=') {
                Some((name, rest)) if name.starts_with("SCRAM-") => {
                    mechanism = name;
                    rest
                }
                _ => value,
            };
            match value.split_once('=') {
                Some(("iterations", number)) => {
                    facts.push(format!("user {entity}: {mechanism} {number} iterations"))
                }
                Some((name, number)) => {
                    if let Ok(number) = number.parse::<f64>() {
                        facts.push(format!("quota {entity}: {name}={number}"));
                    }
                }
                None => {}
            }
        }
    }
    facts
}
