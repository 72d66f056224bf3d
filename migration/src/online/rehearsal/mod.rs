//! The way back to ZooKeeper, gone on a copy: by the very driver that goes it on the ensemble.
//!
//! ```text
//!  ZooKeeper, as it was read ─▶ copy in memory ─┐              ┌─▶ Changes
//!                                               ├─ Driver ⇄ Stage ─▶ LegacyCluster ─▶ parity, leaders
//!  the log, as it was read ───▶ image ──────────┘
//! ```

mod changes;
mod leaders;
mod sessions;
mod stage;
#[cfg(test)]
mod tests;
mod zookeeper;

use std::cell::RefCell;
use std::rc::Rc;

pub use changes::Changes;
use kraft_bridge_metadata::image::{Features, MetadataImage};
use kraft_bridge_protocol::{Epoch, NodeId, OffsetAndEpoch, Timestamp};
use leaders::without_leader;
pub use sessions::{Reader, Shared, Writer};
use stage::Stage;
pub use zookeeper::{Refusal, ZooKeeper};

use super::driver::{Consent, Driver, Terms};
use crate::capture::Summary;
use crate::finding::Finding;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{ControllerZnode, Decoder, LegacyCluster, MigrationZnode};
use crate::parity::Observed;

/// More steps than going back has, however often it is planned anew.
const STEPS_MAX: usize = 100;

/// Both sides, as they were read.
#[derive(Clone, Debug)]
pub struct Rehearsal<'a> {
    /// The cluster that ZooKeeper holds.
    pub cluster_id: &'a str,
    /// What ZooKeeper held.
    pub zookeeper: &'a ZooKeeper,
    /// What the log held, read after ZooKeeper.
    pub image: &'a MetadataImage,
    /// Where the log ended.
    pub end: OffsetAndEpoch,
    /// Opens and closes the passwords of broker configs.
    pub password_encoder: Option<PasswordEncoder>,
    /// Random bytes, for what passwords are encoded with.
    pub entropy: [u8; 32],
    /// The present.
    pub now: Timestamp,
}

/// What going back comes to.
#[derive(Clone, Debug)]
pub struct Rehearsed {
    /// What the controllers change in ZooKeeper.
    pub znodes: Changes,
    /// The cluster that is there then, with the progress of the migration from before, without which both sides are not compared as
    /// two that are written at once.
    pub cluster: LegacyCluster,
    /// Partitions that no running broker can lead then.
    pub without_leader: Vec<String>,
    /// What is odd about its znodes.
    pub findings: Vec<Finding>,
    /// When the youngest of Kafka's znodes was written.
    pub youngest: Timestamp,
    /// Why it comes to no end.
    pub obstacles: Vec<String>,
}

impl Rehearsal<'_> {
    /// Has the controller that leads go back, without brokers in KRaft mode being in its way.
    pub async fn go_back(self) -> Rehearsed {
        let leader = self.leader();
        let mut image = self.image.clone();
        let goes_back = image.replay(Features::going_back().into());
        goes_back.expect("a feature rests on nothing that could be missing");
        let (zookeeper, log) = (
            Rc::new(RefCell::new(self.zookeeper.clone())),
            Rc::new(RefCell::new(image)),
        );
        let mut driver = Driver::new(Stage {
            terms: Terms {
                own: leader.node,
                cluster_id: self.cluster_id.to_owned(),
                password_encoder: self.password_encoder.clone(),
                forgets_acls: false,
                inter_broker_listener: None,
                consent: Consent::default(),
            },
            zookeeper: Rc::clone(&zookeeper),
            log: Rc::clone(&log),
            end: self.end,
            now: self.now,
            entropy: self.entropy,
        });
        let epoch = leader.kraft_epoch.map(Epoch);
        let mut obstacles = Vec::new();
        for _ in 0..STEPS_MAX {
            obstacles = driver.advance(epoch).await.obstacles;
            if !obstacles.is_empty() || log.borrow().features.has_gone_back() {
                break;
            }
        }
        drop(driver);
        if obstacles.is_empty() && !log.borrow().features.has_gone_back() {
            obstacles.push("ZooKeeper refuses what is planned, again and again".to_owned());
        }
        self.read_back(&zookeeper.borrow(), obstacles)
    }

    /// Who ZooKeeper says leads the quorum; if it does not say, somebody does.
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

    fn read_back(&self, zookeeper: &ZooKeeper, obstacles: Vec<String>) -> Rehearsed {
        let mut decoder = Decoder::new().opening_passwords(self.password_encoder.clone());
        zookeeper.deliver(&mut decoder).expect("a decoder takes anything");
        let youngest = Timestamp(decoder.last_modified());
        let (cluster, findings) = decoder.finish();
        let migration = self.zookeeper.get("/migration");
        let migration = migration.and_then(|(data, _)| MigrationZnode::decode(data).ok());
        let mut znodes = Changes::between(self.zookeeper, zookeeper);
        // Whoever leads has proved its role already.
        znodes.renewed.retain(|path| path != "/controller_epoch");
        Rehearsed {
            znodes,
            without_leader: without_leader(&cluster, self.image),
            cluster: LegacyCluster { migration, ..cluster },
            findings,
            youngest,
            obstacles,
        }
    }
}

impl Rehearsed {
    /// What a comparison with the log looks at. `summary` is that of the reading before.
    pub fn observed<'a>(&'a self, summary: &'a Summary) -> Observed<'a> {
        Observed {
            cluster: &self.cluster,
            findings: &self.findings,
            summary,
            youngest: self.youngest,
        }
    }
}
