//! The kinds of metadata that are compared.

use std::fmt;
use std::str::FromStr;

use itertools::Itertools;
use serde::{Deserialize, Serialize};

macro_rules! kinds {
    ($( $(#[$doc:meta])* $kind:ident = $name:literal, $title:literal; )*) => {
        /// A kind of metadata entity, ordered as in reports.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Kind { $( $(#[$doc])* #[serde(rename = $name)] $kind, )* }

        impl Kind {
            /// All kinds, in report order.
            pub const ALL: &'static [Kind] = &[$( Kind::$kind, )*];

            /// Returns the name used on the command line and in JSON.
            pub const fn name(self) -> &'static str {
                match self { $( Kind::$kind => $name, )* }
            }

            /// Returns the human-readable title.
            pub const fn title(self) -> &'static str {
                match self { $( Kind::$kind => $title, )* }
            }
        }
    };
}

kinds! {
    /// The cluster's id.
    ClusterId = "cluster-id", "Cluster id";
    /// Topics: existence and id.
    Topics = "topics", "Topics";
    /// Partitions: replicas, reassignment, leadership.
    Partitions = "partitions", "Partitions";
    /// Config overrides of topics, key by key.
    TopicConfigs = "topic-configs", "Topic configs";
    /// Per-broker and cluster-wide dynamic configs, key by key.
    BrokerConfigs = "broker-configs", "Broker configs";
    /// Client quotas for every combination of user, client id and IP address, key by key.
    Quotas = "quotas", "Client quotas";
    /// SCRAM credentials.
    Scram = "scram", "SCRAM credentials";
    /// Access control entries.
    Acls = "acls", "ACLs";
    /// Authorization decisions, request by request.
    AclDecisions = "acl-decisions", "ACL decisions";
    /// Delegation tokens.
    Tokens = "tokens", "Delegation tokens";
    /// The next block of producer ids to allocate.
    ProducerIds = "producer-ids", "Producer ids";
    /// Finalized features.
    Features = "features", "Features";
    /// Live or registered brokers.
    Brokers = "brokers", "Brokers";
    /// Configs of KRaft-only resources: client metrics and groups.
    OtherConfigs = "other-configs", "Other configs";
}

impl Kind {
    /// The kinds that tools can write to ZooKeeper without a broker.
    pub(crate) const WRITTEN_BY_TOOLS: [Kind; 7] = [
        Kind::Topics,
        Kind::Partitions,
        Kind::TopicConfigs,
        Kind::BrokerConfigs,
        Kind::Quotas,
        Kind::Scram,
        Kind::Acls,
    ];

    /// Returns the kind whose traversal also covers this kind.
    pub(crate) fn walked_with(self) -> Kind {
        match self {
            Kind::Partitions | Kind::TopicConfigs => Kind::Topics,
            other => other,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// Error for an unknown kind name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unknown kind {0:?}; expected one of {kinds}", kinds = Kind::ALL.iter().join(", "))]
pub struct ParseKindError(String);

impl FromStr for Kind {
    type Err = ParseKindError;

    fn from_str(text: &str) -> Result<Kind, ParseKindError> {
        let found = Kind::ALL.iter().copied().find(|kind| kind.name() == text);
        found.ok_or_else(|| ParseKindError(text.to_owned()))
    }
}
