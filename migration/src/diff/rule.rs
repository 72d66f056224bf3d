//! Rules that explain expected differences between ZooKeeper and KRaft. Reports refer to them by name.

macro_rules! rules {
    ($( $(#[doc = $doc:literal])* $rule:ident = $name:literal; )*) => {
        /// The reason why a difference is expected.
        ///
        /// Source: KIP-866 for what is not migrated, KIP-966 for eligible leader replicas.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Rule { $( $(#[doc = $doc])* $rule, )* }

        impl Rule {
            /// Every rule.
            pub const ALL: &'static [Rule] = &[$( Rule::$rule, )*];

            /// Returns the stable name used in reports.
            pub const fn name(self) -> &'static str {
                match self { $( Rule::$rule => $name, )* }
            }

            /// Returns the explanation shown in reports.
            pub const fn text(self) -> &'static str {
                match self { $( Rule::$rule => concat!($( $doc, )*).trim_ascii(), )* }
            }
        }
    };
}

rules! {
    /// The topic is pending deletion in ZooKeeper, so it is not migrated.
    PendingDeletion = "pending-deletion";
    /// The topic has no id in ZooKeeper; its KRaft id is derived from its name and creation zxid.
    DerivedTopicId = "derived-topic-id";
    /// The partition, or the whole topic, has no assigned replicas; Kafka ignores it.
    NoAssignment = "no-assignment";
    /// The partition has no state znode; all replicas are treated as in sync, and the first is the leader.
    NoState = "no-state";
    /// The partition has no leader yet because its brokers have not registered with the KRaft controllers.
    LeaderFenced = "leader-fenced";
    /// The in-sync replicas are migrated as eligible leader replicas; each can become leader when it returns.
    IsrAsElr = "isr-as-elr";
    /// The stored ISR was repaired: it listed non-replicas, or it was empty for a single-replica partition.
    IsrRepaired = "isr-repaired";
    /// KRaft has changed the leader or the ISR since the migration; its epochs are higher than ZooKeeper's.
    LeadershipAdvanced = "leadership-advanced";
    /// The reassignment that was in progress at the time of the migration has since completed.
    ReassignmentCompleted = "reassignment-completed";
    /// The config was removed in Kafka 4.0, which drops it when it replays the log.
    ConfigDropped = "config-dropped";
    /// The config replaces message.timestamp.difference.max.ms, which was removed in Kafka 4.0.
    ConfigConverted = "config-converted";
    /// The config belongs to a topic that does not exist, so it is not migrated.
    ConfigWithoutTopic = "config-without-topic";
    /// With eligible leader replicas, min.insync.replicas is set only cluster-wide, to the highest value that
    /// any broker had.
    MinInsyncReplicas = "min-insync-replicas";
    /// The token has expired; KRaft removes expired tokens.
    TokenExpired = "token-expired";
    /// The token has been renewed since the migration; clients do this automatically.
    TokenRenewed = "token-renewed";
    /// Producer ids have been allocated since the migration.
    ProducerIdsAdvanced = "producer-ids-advanced";
    /// This kind of metadata exists only in KRaft.
    KraftOnly = "kraft-only";
    /// ZooKeeper cannot store a resource with this name; a rollback would lose the entry.
    NotRepresentable = "not-representable";
    /// The ACLs are identical, but KRaft's authorizer does not apply wildcard ACLs to some resource names.
    AuthorizerDifference = "authorizer-difference";
    /// In dual write the znode version counts writes, and one write can contain several partition epoch
    /// changes.
    PartitionEpochCoalesced = "partition-epoch-coalesced";
    /// In dual write ZooKeeper stores the block that starts at KRaft's next producer id; no id is allocated
    /// twice.
    ProducerIdsAhead = "producer-ids-ahead";
    /// ZooKeeper lists the live ZooKeeper-mode brokers, while KRaft lists the brokers registered with it.
    BrokerRegistration = "broker-registration";
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn docs_list_every_rule_with_its_text() {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/reference/parity-report.md");
        let document = std::fs::read_to_string(path).unwrap();
        for rule in Rule::ALL {
            let row = format!("| `{}` | {} |", rule.name(), rule.text());
            assert!(document.contains(&row), "{row}");
        }
    }
}
