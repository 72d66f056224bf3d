//! Previews a rollback: runs the real migration driver on in-memory copies of ZooKeeper and the log.
//!
//! ```text
//!  ZooKeeper capture ─▶ in-memory copy ─┐                          ┌─▶ ZnodeChanges
//!                                       ├─ driver ⇄ PreviewHost ───┴─▶ LegacyCluster ─▶ parity, leaders
//!  metadata log ──────▶ image ──────────┘
//! ```

mod changes;
mod host;
mod leaders;
mod sessions;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::cell::RefCell;
use std::rc::Rc;

pub use changes::ZnodeChanges;
use host::PreviewHost;
use kraft_bridge_diagnostics::{Blocker, BlockerCode, Finding};
use kraft_bridge_metadata::image::{Features, MetadataImage};
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch, Timestamp};
use leaders::without_leader;
pub use sessions::{MemoryReader, MemoryWriter, SharedZooKeeper};
pub use zookeeper::{MultiError, ZooKeeper};

use super::driver::{DriverConfig, MigrationDriver, Overrides};
use crate::capture::CaptureSummary;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{ControllerZnode, Decoder, LegacyCluster, MigrationZnode};
use crate::parity::ZookeeperInput;

/// Upper bound on the steps of a rollback, including replanning.
const STEPS_MAX: usize = 100;

/// The inputs of a preview.
#[derive(Clone, Debug)]
pub struct RollbackPreview<'a> {
    /// The cluster id in ZooKeeper.
    pub cluster_id: &'a str,
    /// The copy of ZooKeeper.
    pub zookeeper: &'a ZooKeeper,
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

impl RollbackPreview<'_> {
    /// Runs the rollback as the active controller, even if there are brokers in KRaft mode.
    pub async fn run(self) -> PreviewResult {
        let leader = self.leader();
        let mut image = self.image.clone();
        let replayed = image.replay(Features::rollback_record().into());
        replayed.expect("a feature record has no dependencies");
        let (zookeeper, log) = (
            Rc::new(RefCell::new(self.zookeeper.clone())),
            Rc::new(RefCell::new(image)),
        );
        let mut driver = MigrationDriver::new(PreviewHost {
            config: DriverConfig {
                node_id: leader.node,
                cluster_id: self.cluster_id.to_owned(),
                password_encoder: self.password_encoder.clone(),
                lacks_authorizer: false,
                inter_broker_listener: None,
                overrides: Overrides::default(),
            },
            zookeeper: Rc::clone(&zookeeper),
            log: Rc::clone(&log),
            end: self.end,
            now: self.now,
            entropy: self.entropy,
        });
        let epoch = leader.kraft_epoch.map(Epoch);
        let mut blockers = Vec::new();
        for _ in 0..STEPS_MAX {
            blockers = driver.advance(epoch).await.blockers;
            if !blockers.is_empty() || log.borrow().features.is_rolled_back() {
                break;
            }
        }
        drop(driver);
        if blockers.is_empty() && !log.borrow().features.is_rolled_back() {
            blockers.push(Blocker::new(
                BlockerCode::ZookeeperWriteFailed,
                "ZooKeeper keeps rejecting the planned writes",
            ));
        }
        self.read_back(&zookeeper.borrow(), blockers)
    }

    /// Returns the active controller according to `/controller`, or a placeholder.
    fn leader(&self) -> ControllerZnode {
        let znode = self.zookeeper.get("/controller");
        let known = znode.and_then(|(data, _)| ControllerZnode::decode(data).ok());
        known
            .filter(|known| known.kraft_epoch.is_some())
            .unwrap_or(ControllerZnode {
                node: NodeId(0),
                kraft_epoch: Some(self.end.epoch.0),
            })
    }

    fn read_back(&self, zookeeper: &ZooKeeper, blockers: Vec<Blocker>) -> PreviewResult {
        let mut decoder = Decoder::new().with_password_encoder(self.password_encoder.clone());
        zookeeper.deliver(&mut decoder).expect("the decoder never fails");
        let last_modified = Timestamp(decoder.last_modified());
        let (cluster, findings) = decoder.finish();
        let migration = self.zookeeper.get("/migration");
        let migration = migration.and_then(|(data, _)| MigrationZnode::decode(data).ok());
        let mut znodes = ZnodeChanges::between(self.zookeeper, zookeeper);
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
