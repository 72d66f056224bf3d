//! The table of codes, with one file per subject. [`CodeInfo`] describes the columns.
//!
//! After a change, regenerate `docs/reference/findings.md` with `UPDATE_DOCS=1 cargo test`.

#[macro_use]
mod apache;
#[macro_use]
mod applications;
#[macro_use]
mod cluster;
#[macro_use]
mod config_files;
#[macro_use]
mod configs;
#[macro_use]
mod containers;
#[macro_use]
mod hosts;
#[macro_use]
mod kubernetes;
#[macro_use]
mod log_dirs;
#[macro_use]
mod online;
#[macro_use]
mod other_state;
#[macro_use]
mod revert;
#[macro_use]
mod security;
#[macro_use]
mod settings;
#[macro_use]
mod topics;
#[macro_use]
mod transactions;
#[macro_use]
mod verification;

use super::Accept::{ByCode, Never, PerZnode};
use super::Class::{Blocker, Info, Warning};
use super::InPlan::{CausedByApply, Expected};
use super::{Accept, CodeInfo, FileCheck};

/// Declares an enum of codes from the rows of the listed subjects. A section starts with its heading and the constant
/// of [`CodeInfo`] that has its defaults.
macro_rules! codes {
    // An enum cannot be declared in parts, so each subject's macro appends its rows and calls this one again.
    ($kind:ident $doc:literal [$subject:ident $($later:ident)*] $($rows:tt)*) => {
        $subject! { $kind $doc [$($later)*] $($rows)* }
    };
    ($kind:ident $doc:literal [] $( $section:literal, $defaults:ident: $(
        $code:ident = $name:literal, $class:expr, summary: $summary:literal $( , $column:ident: $value:expr )*;
    )* )*) => {
        #[doc = $doc]
        #[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
        pub enum $kind { $($( #[doc = $summary] #[serde(rename = $name)] $code, )*)* }

        impl $kind {
            /// Every code, in the order of the table.
            pub const ALL: &'static [$kind] = &[$($( $kind::$code, )*)*];

            /// Returns the code's row.
            pub const fn info(self) -> &'static CodeInfo {
                match self { $($(
                    $kind::$code => &CodeInfo {
                        section: $section,
                        name: $name,
                        class: $class,
                        summary: $summary,
                        $( $column: $value, )*
                        ..CodeInfo::$defaults
                    },
                )*)* }
            }

            /// Returns the stable name that is used in text, in JSON and on the wire.
            pub const fn name(self) -> &'static str {
                self.info().name
            }

            /// Returns the code with this name.
            pub fn from_name(name: &str) -> Option<$kind> {
                $kind::ALL.iter().copied().find(|code| code.name() == name)
            }
        }
    };
}

const INVALID_LOG: Accept = Never("Kafka could not start from the resulting metadata log");
const STALE_ZOOKEEPER: Accept = Never("ZooKeeper would lack committed metadata, which a rollback needs");
const UNCONTROLLED_BROKER: Accept = Never("the broker would have no controller after the takeover");
const UNREADY_VOTER: Accept = Never("this voter might not continue the migration if it became the leader");
const UNCHECKED_DATA: Accept = Never(
    "a loss would go unnoticed. To skip partitions or groups, add `messages TOPIC-*` or `groups NAME` to \
     the file for `verify --ignore`",
);

const TAKEOVER_WAITS: &str = "the takeover does not start, and ZooKeeper remains the source of truth";
const NO_WRITES: &str = "the controllers write nothing to ZooKeeper, so the migration does not advance";
const ZNODES_KEPT: &str = "`cleanup` deletes nothing";
const RESUBMIT: &str = "after the migration, submit the request again with a tool that uses \
    --bootstrap-server";
const SET_AUTHORIZER: &str = "set \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer and super.users, or set \
    authorizer.class.name to an empty value to run without an authorizer";
const AUTHENTICATE_CONTROLLER_LISTENER: &str = "make the controller listener authenticate brokers and \
    controllers, and list their principals instead";
const RESOLVE_TOPIC_ID: &str = "first check that the source was read after the last shutdown. If the topic \
    served these messages until then and its other replicas have the same id in this file, ZooKeeper lost \
    or replaced the id (tools older than Kafka 2.8 do that): remove this partition.metadata file on every \
    broker and run this command again, which keeps the messages. Move the replica out of the log directory \
    only if the topic was deleted and recreated, and these messages predate that";
const BECOMES_STRAY: &str = "Kafka will rename the directory to …-stray and not serve it";
const CHECK_STRAY: &str = "if this broker served the partition until it stopped, the source is wrong or out \
    of date: do not start the broker. Otherwise the directory is a leftover; remove it after the migration \
    is verified";

codes! {
    Code "The kind of a finding."
    [cluster topics configs security other_state config_files settings log_dirs
     verification apache transactions applications hosts containers kubernetes revert]
}
codes! { BlockerCode "The kind of a blocker of an online migration." [online] }
