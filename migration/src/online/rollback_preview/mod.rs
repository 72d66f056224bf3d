//! Runs the real migration driver's rollback without a quorum: as a preview on an in-memory copy of ZooKeeper, or on the
//! ensemble itself once Apache Kafka's controllers have stopped.
//!
//! ```text
//!  ZooKeeper capture ─▶ in-memory copy ─┐                          ┌─▶ ZnodeChanges
//!                                       ├─ driver ⇄ LocalHost ─────┴─▶ LegacyCluster ─▶ parity, leaders
//!  metadata log ──────▶ image ──────────┘
//! ```

mod changes;
mod host;
mod leaders;
#[cfg(feature = "live")]
mod live;
mod sessions;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::cell::RefCell;
use std::rc::Rc;

pub use changes::ZnodeChanges;
use host::LocalHost;
pub use host::Sessions;
use kraft_bridge_diagnostics::{Blocker, BlockerCode, Finding};
use kraft_bridge_metadata::image::{Features, MetadataImage};
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch, Timestamp};
use leaders::without_leader;
#[cfg(feature = "live")]
pub use live::LiveSessions;
pub use sessions::{MemoryReader, MemoryWriter, SharedZooKeeper};
pub use zookeeper::{MultiError, ZooKeeper};

use super::driver::{DriverConfig, MigrationDriver, Overrides};
use crate::capture::CaptureSummary;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{ControllerZnode, Decoder, LegacyCluster, MigrationZnode};
use crate::parity::ZookeeperInput;
use crate::zk::QuorumLeader;

/// Upper bound on the steps of a rollback, including replanning.
const STEPS_MAX: usize = 100;

/// The inputs of a rollback.
#[derive(Clone, Debug)]
pub struct Rollback<'a> {
    /// The cluster id in ZooKeeper.
    pub cluster_id: &'a str,
    /// The metadata image, read after ZooKeeper.
    pub image: &'a MetadataImage,
    /// The end offset and epoch of the image.
    pub end: OffsetAndEpoch,
    /// Decrypts and encrypts passwords in broker configs.
    pub password_encoder: Option<PasswordEncoder>,
    /// Random bytes for encrypting passwords.
    pub entropy: [u8; 32],
    /// The current time.
    pub now: Timestamp,
    /// True to disable the deletion guard, which needs earlier images to recognize the deletions of a stuck writer.
    pub allow_mass_delete: bool,
}

/// The result of a previewed rollback.
#[derive(Clone, Debug)]
pub struct PreviewResult {
    /// The changes that the rollback makes in ZooKeeper.
    pub znodes: ZnodeChanges,
    /// The cluster after the rollback. It keeps the previous `/migration` contents, so that a parity check
    /// applies the dual-write rules.
    pub cluster: LegacyCluster,
    /// Partitions that no live broker can lead after the rollback.
    pub without_leader: Vec<String>,
    /// Findings from decoding the resulting znodes.
    pub findings: Vec<Finding>,
    /// The latest modification time of Kafka's znodes.
    pub last_modified: Timestamp,
    /// The reasons that the rollback does not complete.
    pub blockers: Vec<Blocker>,
}

impl Rollback<'_> {
    /// Rolls back a copy of `zookeeper` as the controller in `/controller`.
    pub async fn preview(&self, zookeeper: &ZooKeeper) -> PreviewResult {
        let holder = zookeeper
            .get("/controller")
            .and_then(|(data, _)| ControllerZnode::decode(data).ok());
        let leader = holder.and_then(|it| Some((it.node, Epoch(it.kraft_epoch?))));
        let ((node, epoch), copy) = (
            leader.unwrap_or((NodeId(0), self.end.epoch)),
            Rc::new(RefCell::new(zookeeper.clone())),
        );
        let blockers = self.run(Rc::clone(&copy), QuorumLeader { node, epoch }).await;
        self.read_back(zookeeper, &copy.borrow(), blockers)
    }

    /// Rolls back as `leader`, even if there are brokers in KRaft mode. Returns the reasons why that has not completed.
    pub async fn run(&self, zookeeper: impl Sessions, leader: QuorumLeader) -> Vec<Blocker> {
        let mut image = self.image.clone();
        let replayed = image.replay(Features::rollback_record().into());
        replayed.expect("a feature record has no dependencies");
        let log = Rc::new(RefCell::new(image));
        let mut driver = MigrationDriver::new(LocalHost {
            config: DriverConfig {
                node_id: leader.node,
                cluster_id: self.cluster_id.to_owned(),
                password_encoder: self.password_encoder.clone(),
                lacks_authorizer: false,
                inter_broker_listener: None,
                overrides: Overrides {
                    allow_mass_delete: self.allow_mass_delete,
                    ..Overrides::default()
                },
            },
            zookeeper,
            log: Rc::clone(&log),
            end: self.end,
            now: self.now,
            entropy: self.entropy,
        });
        let mut blockers = Vec::new();
        for _ in 0..STEPS_MAX {
            blockers = driver.advance(Some(leader.epoch)).await.blockers;
            if !blockers.is_empty() || log.borrow().features.is_rolled_back() {
                break;
            }
        }
        // A follower closes its sessions.
        driver.advance(None).await;
        if blockers.is_empty() && !log.borrow().features.is_rolled_back() {
            blockers.push(Blocker::new(
                BlockerCode::ZookeeperWriteFailed,
                "ZooKeeper keeps rejecting the planned writes",
            ));
        }
        blockers
    }

    fn read_back(&self, before: &ZooKeeper, zookeeper: &ZooKeeper, blockers: Vec<Blocker>) -> PreviewResult {
        let mut decoder = Decoder::new().with_password_encoder(self.password_encoder.clone());
        zookeeper.deliver(&mut decoder).expect("the decoder never fails");
        let last_modified = Timestamp(decoder.last_modified());
        let (cluster, findings) = decoder.finish();
        let migration = before.get("/migration");
        let migration = migration.and_then(|(data, _)| MigrationZnode::decode(data).ok());
        let mut znodes = ZnodeChanges::between(before, zookeeper);
        // The real leader has already claimed leadership.
        znodes.rewritten.retain(|path| path != "/controller_epoch");
        PreviewResult {
            znodes,
            without_leader: without_leader(&cluster, self.image),
            cluster: LegacyCluster { migration, ..cluster },
            findings,
            last_modified,
            blockers,
        }
    }
}

impl PreviewResult {
    /// Returns the ZooKeeper input of a parity check. `summary` is that of the original capture.
    pub fn observed<'a>(&'a self, summary: &'a CaptureSummary) -> ZookeeperInput<'a> {
        ZookeeperInput {
            cluster: &self.cluster,
            findings: &self.findings,
            summary,
            last_modified: self.last_modified,
        }
    }
}
