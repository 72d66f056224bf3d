//! The releases that the brokers run, and whether an online migration must upgrade them first.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::keys::INTER_BROKER_PROTOCOL_VERSION;
use kraft_bridge_config::{Properties, log_dirs};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_protocol::NodeId;

use super::broker::Broker;
use super::{GenerateError, Options, invalid};
use crate::{Method, Upgrade};

/// The first release whose migration mode is usable (KAFKA-16121).
pub const MIGRATION_MIN: KafkaVersion = KafkaVersion(3, 6, 2);
/// The first release whose coordinators read the records of Kafka 4 (KIP-915).
const READS_NEWER_RECORDS: KafkaVersion = KafkaVersion(3, 4, 1);
/// The last release with a ZooKeeper mode.
pub(super) const BRIDGE: Release = Release::V3_9;

/// The versions that a running broker reported. `None` if it did not.
#[derive(Clone, Debug, Default)]
pub struct ReportedVersions {
    /// The broker's release.
    pub release: Option<KafkaVersion>,
    /// The broker's `inter.broker.protocol.version`.
    pub protocol: Option<KafkaVersion>,
    /// The reason why the broker did not report its release.
    pub failure: Option<String>,
}

/// The detected release of one broker.
#[derive(Clone, Copy)]
pub(super) struct BrokerRelease {
    /// The oldest release that the broker can be running.
    pub(super) earliest: KafkaVersion,
    /// True if the broker runs that release line.
    pub(super) is_known: bool,
    /// The broker's `inter.broker.protocol.version`.
    pub(super) protocol: KafkaVersion,
}

/// The releases of all brokers.
pub(super) struct Releases {
    pub(super) brokers: BTreeMap<NodeId, BrokerRelease>,
    pub(super) upgrade: Upgrade,
    pub(super) raises_protocol: bool,
    /// The `inter.broker.protocol.version` in migration mode.
    pub(super) migration: KafkaVersion,
}

impl Releases {
    pub(super) fn new(
        brokers: &[Broker],
        cluster: &LegacyCluster,
        reported: &BTreeMap<NodeId, ReportedVersions>,
        options: &Options,
    ) -> Result<Releases, GenerateError> {
        let release = |broker: &Broker| {
            let reported = reported.get(&broker.id).cloned().unwrap_or_default();
            (broker.id, BrokerRelease::new(broker, cluster, reported))
        };
        let releases: BTreeMap<_, _> = brokers.iter().map(release).collect();
        let is_online = options.method == Method::Online;
        let releases = Releases {
            migration: migration_protocol(brokers, &releases, options).unwrap_or(BRIDGE.into()),
            brokers: releases,
            upgrade: Upgrade::None,
            raises_protocol: false,
        }
        .with_upgrade(options.method);
        // An upgrade with a guessed protocol version could lower it, which Kafka does not support.
        if let Some(id) = releases.unknown().next().filter(|_| is_online) {
            let failure = reported.get(&id).and_then(|versions| versions.failure.as_deref());
            return Err(invalid(format!(
                "the release of broker {id} is unknown: {}; fix that, or pass --source-release",
                failure.unwrap_or("it has not reported one")
            )));
        }
        let newest = releases
            .brokers
            .values()
            .map(|release| release.earliest.first_of_line());
        let newest = newest
            .chain((releases.upgrade != Upgrade::None).then(|| BRIDGE.into()))
            .max();
        match newest.filter(|newest| *newest > options.release.into()) {
            Some(newest) => Err(invalid(format!(
                "--release-version {} would downgrade the brokers from Kafka {newest}; pass {newest} or later",
                options.release
            ))),
            None => Ok(releases),
        }
    }

    /// Returns the releases of a migration that began with `source`, whatever the brokers run now.
    pub(super) fn decided(
        brokers: &[Broker],
        source: KafkaVersion,
        is_known: bool,
        migration: KafkaVersion,
    ) -> Releases {
        let release = |broker: &Broker| BrokerRelease {
            earliest: source,
            is_known,
            protocol: configured_protocol(&broker.resolved).unwrap_or(source),
        };
        Releases {
            brokers: brokers.iter().map(|it| (it.id, release(it))).collect(),
            upgrade: Upgrade::None,
            raises_protocol: false,
            migration,
        }
    }

    /// Decides how the brokers reach the protocol version of migration mode.
    pub(super) fn with_upgrade(mut self, method: Method) -> Releases {
        if method == Method::Online {
            self.upgrade = match self.oldest() {
                oldest if oldest < self.migration => Upgrade::Separate,
                oldest if oldest < READS_NEWER_RECORDS => Upgrade::Permanent,
                oldest if oldest < MIGRATION_MIN => Upgrade::Reversible,
                _ => Upgrade::None,
            };
            self.raises_protocol = self
                .brokers
                .values()
                .any(|release| release.protocol < self.migration);
        }
        self
    }

    /// Returns the oldest release that a broker can be running.
    pub(super) fn oldest(&self) -> KafkaVersion {
        let releases = self.brokers.values().map(|release| release.earliest);
        releases.min().unwrap_or(BRIDGE.into())
    }

    /// Returns true if all brokers are known to run one release line.
    pub(super) fn is_exact(&self) -> bool {
        let mut lines = self
            .brokers
            .values()
            .map(|release| release.earliest.first_of_line());
        self.unknown().next().is_none() && lines.all_equal()
    }

    /// Returns the brokers whose release line is not known.
    pub(super) fn unknown(&self) -> impl Iterator<Item = NodeId> {
        let unknown = self.brokers.iter().filter(|(_, release)| !release.is_known);
        unknown.map(|(id, _)| *id)
    }
}

impl BrokerRelease {
    fn new(broker: &Broker, cluster: &LegacyCluster, reported: ReportedVersions) -> BrokerRelease {
        let protocol = reported.protocol.or(configured_protocol(&broker.resolved));
        let payload = cluster
            .brokers
            .get(&broker.id)
            .map(|broker| broker.payload_version);
        let registered = match payload {
            Some(5..) => KafkaVersion(2, 7, 0),
            Some(3 | 4) => KafkaVersion(0, 10, 0),
            Some(2) => KafkaVersion(0, 9, 0),
            _ => KafkaVersion(0, 8, 2),
        };
        let has_topic_ids = cluster.topics.values().any(|topic| topic.id.is_some());
        let bounds = [
            protocol,
            has_topic_ids.then_some(KafkaVersion(2, 8, 0)),
            cluster.cluster_id.as_ref().map(|_| KafkaVersion(0, 10, 1)),
        ];
        let known = reported.release.or((payload == Some(1)).then_some(registered));
        let earliest =
            known.unwrap_or_else(|| bounds.into_iter().flatten().fold(registered, KafkaVersion::max));
        BrokerRelease {
            earliest,
            is_known: known.is_some(),
            protocol: protocol.unwrap_or(earliest),
        }
    }
}

/// Returns a file's `inter.broker.protocol.version`; `None` if it is absent or invalid.
pub(super) fn configured_protocol(file: &Properties) -> Option<KafkaVersion> {
    file.get(INTER_BROKER_PROTOCOL_VERSION)?.parse().ok()
}

/// Returns a protocol version that migration mode accepts, and that every broker's release supports. Prefers the
/// current one, because it cannot be lowered again.
fn migration_protocol(
    brokers: &[Broker],
    releases: &BTreeMap<NodeId, BrokerRelease>,
    options: &Options,
) -> Option<KafkaVersion> {
    let oldest = releases.values().map(|release| release.earliest).min()?;
    let current = releases
        .values()
        .map(|release| release.protocol.first_of_line())
        .max()?;
    let mut lowest = lowest_protocol(brokers.iter().map(|broker| &broker.resolved), oldest);
    if let Some(release) = options.controller_behavior().protocol_min {
        lowest = lowest.max(release.first_of_line());
    }
    [current, oldest.first_of_line()]
        .into_iter()
        .find(|protocol| (lowest.max(current)..=oldest).contains(protocol))
}

/// Returns the lowest protocol version with which brokers that have these files can enter migration mode.
pub(super) fn lowest_protocol<'a>(
    mut files: impl Iterator<Item = &'a Properties>,
    oldest: KafkaVersion,
) -> KafkaVersion {
    if files.any(|file| log_dirs(file).is_ok_and(|dirs| dirs.len() > 1)) {
        KafkaVersion(3, 7, 0)
    } else if oldest >= MIGRATION_MIN {
        MIGRATION_MIN.first_of_line()
    } else {
        // The controllers accept this only from Kafka 3.9, which these brokers are upgraded to.
        KafkaVersion(3, 4, 0)
    }
}
