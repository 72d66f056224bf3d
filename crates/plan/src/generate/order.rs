//! Whether the brokers of an online migration reach the target release during dual write, or after finalization.
//!
//! Apache Kafka documents neither a mix of Kafka 4 and migration mode, nor the return from Kafka 4 to ZooKeeper mode,
//! and record formats change without a feature level. Each pair of releases therefore needs its own test.

use kraft_bridge_config::keys::REMOTE_LOG_STORAGE_SYSTEM_ENABLE;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::{KafkaVersion, ReleaseLine};

use super::broker::Broker;
use super::releases::{BRIDGE, Releases};
use super::translate::MESSAGE_FORMAT;
use super::{Generator, Options};
use crate::check::rejected_topic_configs;
use crate::{Method, Upgrade};

/// The source and target releases whose mixed cluster and rollback are tested with real brokers.
pub const TESTED_PAIRS: [(ReleaseLine, Release); 6] = [
    ((3, 4), Release::V4_4),
    ((3, 5), Release::V4_4),
    ((3, 6), Release::V4_4),
    ((3, 7), Release::V4_4),
    ((3, 8), Release::V4_4),
    ((3, 9), Release::V4_4),
];
/// The first release with message format v2.
const FORMAT_V2: KafkaVersion = KafkaVersion(0, 11, 0);

/// The time at which the brokers first run the target release.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
pub enum Order {
    /// They already run it in migration mode.
    #[display("runs from migration mode on")]
    SameRelease,
    /// Before the point of no return.
    #[display(
        "starts during dual write, while a rollback is possible. Apache Kafka does not document this mix of \
         releases, but kraft-bridge tests it; --upgrade-after-finalize avoids it with one more restart"
    )]
    InDualWrite,
    /// After another restart, for this reason.
    #[display("starts after the point of no return, because {_0}")]
    AfterFinalize(String),
}

impl Generator<'_> {
    /// Chooses the order; `None` for an offline migration.
    pub(super) fn order(&self, options: &Options, releases: &Releases) -> Option<Order> {
        if options.method == Method::Offline {
            return None;
        }
        let target = options.release;
        let sources = Vec::from_iter(releases.brokers.values().map(|release| release.earliest.line()));
        let (migrating, rolled_back) = match releases.upgrade {
            Upgrade::None => (sources.clone(), sources),
            Upgrade::Reversible => (vec![BRIDGE.line()], sources),
            Upgrade::Permanent | Upgrade::Separate => (vec![BRIDGE.line()], Vec::new()),
        };
        let untested = rolled_back
            .iter()
            .chain(&migrating)
            .find(|line| !TESTED_PAIRS.contains(&(**line, target)));
        Some(match untested {
            _ if migrating.iter().all(|line| *line == target.line()) => Order::SameRelease,
            _ if options.upgrades_after_finalize => Order::AfterFinalize("that order was chosen".to_owned()),
            _ if options.controller_behavior().accepts_old_configs
                && !rejected_topic_configs(self.cluster, target).is_empty() =>
            {
                Order::AfterFinalize("it rejects topic configs that this cluster uses".to_owned())
            }
            Some((major, minor)) => Order::AfterFinalize(format!(
                "a rollback from Kafka {target} to {major}.{minor} is not tested"
            )),
            None => self
                .rollback_risk(releases)
                .map_or(Order::InDualWrite, Order::AfterFinalize),
        })
    }

    /// Returns why a rollback from the target release may not be safe. Only the node tasks can read the batches.
    fn rollback_risk(&self, releases: &Releases) -> Option<String> {
        if self
            .brokers
            .iter()
            .any(|broker| broker.resolved.is_true(REMOTE_LOG_STORAGE_SYSTEM_ENABLE))
        {
            return Some("a rollback from it is not tested with tiered storage".to_owned());
        }
        let is_old = |format: &str| format.trim().parse().is_ok_and(|it: KafkaVersion| it < FORMAT_V2);
        let has_old_default = |broker: &Broker| {
            let format = self
                .cluster
                .broker_config(broker.id, MESSAGE_FORMAT)
                .or(broker.resolved.get(MESSAGE_FORMAT));
            format.is_some_and(is_old) || releases.brokers[&broker.id].protocol < FORMAT_V2
        };
        let by_default = self
            .brokers
            .iter()
            .any(has_old_default)
            .then_some("__consumer_offsets");
        let by_override = self.cluster.topic_configs.iter().find(|(_, configs)| {
            configs
                .get("message.format.version")
                .is_some_and(|format| is_old(format))
                && configs
                    .get("cleanup.policy")
                    .is_some_and(|policy| policy.contains("compact"))
        });
        let topic = by_default.or(by_override.map(|(topic, _)| topic.as_str()))?;
        Some(format!(
            "a rollback would not undo its compaction of the old message format in {topic}"
        ))
    }
}
