//! Replaces Kafka's znodes in a chroot.
//!
//! The writer holds ZooKeeper controller leadership from before the first deletion until the tree is verified, so
//! brokers that start on an incomplete tree elect no controller and serve nothing. An interrupted run is not
//! continued: the next one deletes what it wrote, and starts again.

use std::collections::BTreeSet;

use kraft_bridge_config::legacy::configured_id_max;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::{Epoch, NodeId, Timestamp};

use super::Revert;
use crate::diff::Scope;
use crate::legacy::LegacyCluster;
use crate::online::dual_write::{PlanOptions, SeenZnodes, ZnodeInventory, plan};
use crate::online::rollback_preview::ZooKeeper;
use crate::translate::project::Projection;
use crate::zk::{ControllerSession, Ensemble, QuorumLeader, WriteError};
use crate::znode::layout::{CONTROL, TOP_LEVEL};
use crate::znode::{ZkTransaction, ZnodeOp};

/// The holder of every revert's claim. It supersedes the controllers of an online migration.
const WRITER: QuorumLeader = QuorumLeader {
    node: NodeId(i32::MAX),
    epoch: Epoch(i32::MAX),
};
const SEQUENCE_ID: &str = "/brokers/seqid";
const PRODUCER_IDS: &str = "/latest_producer_id_block";

/// Returns true if a revert, or its undo, has begun to write this tree and has not finished.
pub fn is_being_written(cluster: &LegacyCluster) -> bool {
    cluster
        .controller
        .is_some_and(|holder| holder.node == WRITER.node)
}

impl Revert<'_> {
    /// Replaces the tree that `chroot` lists with `wanted`, the result of [`Revert::restrict`]. Keeps the claim:
    /// verify the tree, and then call [`Revert::release`].
    ///
    /// # Errors
    ///
    /// [`WriteError`]. Read the chroot again and repeat the call.
    pub async fn write_tree(
        &self,
        session: &mut ControllerSession<impl Ensemble>,
        chroot: &ZnodeInventory,
        wanted: &MetadataImage,
        (now, entropy): (Timestamp, [u8; 32]),
    ) -> Result<(), WriteError> {
        let (controller_epoch, kept) = clear(session, self.cluster_id, chroot, now).await?;
        let mut seen = SeenZnodes::default();
        seen.mark_missing(PRODUCER_IDS);
        kept.iter().for_each(|path| seen.mark_present(path));
        let options = PlanOptions {
            controller_epoch,
            password_encoder: self.password_encoder(),
            entropy,
            omits_token_requesters: !self.release.has_token_requesters(),
            omits_topic_ids: !self.release.has_topic_ids(),
            seen,
            ..PlanOptions::default()
        };
        let (empty, scopes) = (LegacyCluster::default(), BTreeSet::from([Scope::All]));
        let mut txns = plan(&empty, &Projection::new(wanted), &scopes, &options);
        // No broker is running, and old releases cannot parse all notifications.
        txns.iter_mut()
            .for_each(|txn| txn.retain(|write| !matches!(write, ZnodeOp::Notify { .. })));
        txns.extend(self.advance_broker_ids(chroot));
        session.apply(&txns, None).await
    }

    /// Lets the brokers elect a controller.
    ///
    /// # Errors
    ///
    /// [`WriteError`].
    pub async fn release(session: &mut ControllerSession<impl Ensemble>) -> Result<(), WriteError> {
        session.release(WRITER, true, async || true).await
    }

    /// Returns the writes after which a new broker does not generate the id of an existing one. A generated id is
    /// the version of `/brokers/seqid` plus `reserved.broker.max.id`.
    fn advance_broker_ids(&self, chroot: &ZnodeInventory) -> Vec<ZkTransaction> {
        let generating = self.brokers.iter().find(|broker| broker.broker_id.is_none());
        let Some((broker, highest)) = generating.zip(self.brokers_without_id().pop_last()) else {
            return Vec::new();
        };
        let reserved = configured_id_max(&broker.properties);
        let version = chroot.stat(SEQUENCE_ID).map_or(0, |stat| stat.version);
        let write = |_| vec![ZnodeOp::set(SEQUENCE_ID, b"")];
        (version..highest.0.saturating_sub(reserved)).map(write).collect()
    }
}

/// Replaces the tree that `chroot` lists with the persistent znodes of `backup`. Restores paths and data, but not
/// znode versions.
///
/// # Errors
///
/// [`WriteError`]. Read the chroot again and repeat the call.
pub async fn restore_tree(
    session: &mut ControllerSession<impl Ensemble>,
    cluster_id: &str,
    chroot: &ZnodeInventory,
    backup: &ZooKeeper,
    now: Timestamp,
) -> Result<(), WriteError> {
    let (_, kept) = clear(session, cluster_id, chroot, now).await?;
    let mut saved = ZnodeInventory::default();
    backup
        .deliver(&mut saved)
        .expect("an inventory accepts any znode");
    let data = |path: &str| backup.get(path).map(|(data, _)| data);
    let restore = |path: &str| {
        let data = data(path).unwrap_or_default();
        vec![if kept.contains(path) {
            ZnodeOp::set(path, data)
        } else {
            ZnodeOp::create(path, data.to_vec())
        }]
    };
    // A parent's path is a prefix of its children's, so it comes first.
    let paths = saved
        .paths()
        .filter(|path| saved.stat(path).is_some() && is_replaced(path));
    let txns: Vec<ZkTransaction> = paths.map(restore).collect();
    session.apply(&txns, None).await?;
    // One transaction ends the claim, because the backup may have one too.
    let parents = TOP_LEVEL.into_iter().rev();
    let has_children = |path: &str| {
        kept.iter()
            .any(|other| !is_frame(other) && other.starts_with(&format!("{path}/")))
    };
    let unused = parents.filter(|path| data(path).is_none() && !has_children(path));
    let control = CONTROL.into_iter().filter_map(|path| match data(path) {
        Some(data) => Some(ZnodeOp::set(path, data)),
        None => (!has_children(path)).then(|| ZnodeOp::delete(path)),
    });
    session
        .remove(&[unused.map(ZnodeOp::delete).chain(control).collect()])
        .await
}

/// Claims leadership and deletes Kafka's znodes. Returns the controller epoch and the znodes that remain.
async fn clear(
    session: &mut ControllerSession<impl Ensemble>,
    cluster_id: &str,
    chroot: &ZnodeInventory,
    now: Timestamp,
) -> Result<(i32, BTreeSet<String>), WriteError> {
    session.initialize(cluster_id).await?;
    let claim = session.claim(WRITER, now, async || true).await?;
    let removal = chroot.removal().into_iter().flatten();
    let deletions: Vec<ZkTransaction> = removal
        .filter(|write| is_replaced(write.path()))
        .map(|write| vec![write])
        .collect();
    session.apply(&deletions, None).await?;
    let deleted: BTreeSet<&str> = deletions.iter().flatten().map(ZnodeOp::path).collect();
    let kept = chroot.paths().filter(|path| !deleted.contains(path));
    Ok((claim.controller_epoch, kept.map(str::to_owned).collect()))
}

/// Returns true for the znodes that exist while the claim is held.
fn is_frame(path: &str) -> bool {
    TOP_LEVEL.contains(&path) || CONTROL.contains(&path)
}

/// The offsets of old consumers were never migrated, so those in ZooKeeper are still the current ones.
fn is_replaced(path: &str) -> bool {
    !is_frame(path) && !path.starts_with("/consumers/")
}
