//! Blockers of an online migration: conditions that prevent it from starting, or from being finalized, rolled
//! back or cleaned up.
//!
//! Programs depend on the codes, so they are stable; messages may change.

use std::fmt;

use itertools::Itertools;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::MigrationBlocker;
use serde::Serialize;

use super::BlockerCode;

/// A condition that must be resolved first. `Display` writes the message and the fix.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Blocker {
    /// The kind of blocker.
    pub code: BlockerCode,
    /// Description of the problem, with its values.
    pub message: String,
    /// The brokers that cause the problem, if any.
    pub brokers: Vec<NodeId>,
    /// The action that resolves the problem; `None` if it depends on the case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub fix: Option<&'static str>,
}

impl Blocker {
    /// Creates a blocker that concerns no particular broker.
    pub fn new(code: BlockerCode, message: impl ToString) -> Blocker {
        let fix = Some(code.info().fix).filter(|fix| !fix.is_empty());
        Blocker {
            code,
            message: message.to_string(),
            brokers: Vec::new(),
            fix,
        }
    }

    /// Creates a blocker whose message is the brokers followed by the singular or plural predicate. Returns
    /// `None` if there are no brokers.
    pub fn for_brokers(code: BlockerCode, brokers: &[NodeId], one: &str, many: &str) -> Option<Blocker> {
        let predicate = if brokers.len() == 1 { one } else { many };
        let blocker = Blocker::new(code, format!("{} {predicate}", name_brokers(brokers)));
        (!brokers.is_empty()).then(|| blocker.with_brokers(brokers.iter().copied()))
    }

    /// Sets the brokers that cause the problem.
    pub fn with_brokers(mut self, brokers: impl IntoIterator<Item = NodeId>) -> Blocker {
        self.brokers = brokers.into_iter().collect();
        self
    }
}

impl fmt::Display for Blocker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        self.fix.map_or(Ok(()), |fix| write!(f, "; {fix}"))
    }
}

impl From<&MigrationBlocker> for Blocker {
    fn from(sent: &MigrationBlocker) -> Blocker {
        let code = BlockerCode::from_name(&sent.code).unwrap_or(BlockerCode::Unknown);
        Blocker::new(code, &sent.message).with_brokers(sent.brokers.iter().copied())
    }
}

impl From<Blocker> for MigrationBlocker {
    fn from(blocker: Blocker) -> MigrationBlocker {
        MigrationBlocker {
            code: blocker.code.name().to_owned(),
            message: blocker.message,
            brokers: blocker.brokers,
            ..Default::default()
        }
    }
}

/// Joins the blockers' messages on one line.
pub fn join_messages(blockers: &[Blocker]) -> String {
    blockers.iter().map(|blocker| &blocker.message).join("; ")
}

/// Formats ids with their noun: `broker 1`, `brokers 1, 2`.
pub fn name_brokers(ids: &[NodeId]) -> String {
    match ids {
        [id] => format!("broker {id}"),
        [] => "no brokers".to_owned(),
        ids => format!("brokers {}", ids.iter().join(", ")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_code_survives_the_wire() {
        for code in BlockerCode::ALL {
            let blocker = Blocker::new(*code, "message").with_brokers([NodeId(2)]);
            assert_eq!(Blocker::from(&MigrationBlocker::from(blocker.clone())), blocker);
        }
    }

    #[test]
    fn code_of_a_newer_build_still_blocks() {
        let blocker = Blocker::from(&MigrationBlocker {
            code: "not-invented-yet".to_owned(),
            message: "message".to_owned(),
            ..Default::default()
        });
        assert_eq!(blocker, Blocker::new(BlockerCode::Unknown, "message"));
        assert!(blocker.code.info().blocks_writes);
    }
}
