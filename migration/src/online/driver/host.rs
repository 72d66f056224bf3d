//! What a migration finds around it.

use std::collections::BTreeSet;
use std::io;

use kraft_bridge_config::InterBrokerListener;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch};

use super::command::Order;
use super::error::NotMigrated;
use crate::capture::{CaptureError, Follow};
use crate::diff::Scope;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::online::control_requests::{ClaimedImage, Unheeded};
use crate::zk::Ensemble;

/// What stays as it is while a node runs.
#[derive(Clone, Debug)]
pub struct Terms {
    /// The node.
    pub own: NodeId,
    /// Of the quorum's log.
    pub cluster_id: String,
    /// Opens and closes the passwords of broker configs.
    pub password_encoder: Option<PasswordEncoder>,
    /// Whether ACLs would count for nothing once this node leads, and nobody has said that they may.
    pub forgets_acls: bool,
    /// Listener that every live broker must advertise before the copy; `None` skips that check.
    pub inter_broker_listener: Option<InterBrokerListener>,
    /// What only a person can say.
    pub consent: Consent,
}

/// What a person has agreed to.
#[derive(Clone, Debug, Default)]
pub struct Consent {
    /// Brokers that are gone for good although partitions have replicas there: they are not waited for.
    pub decommissioned: BTreeSet<NodeId>,
    /// Whether the first writes after taking over may delete much from ZooKeeper.
    pub deleting: bool,
}

/// A node that may lead a quorum, as its migration knows it.
pub trait Host {
    /// Reads ZooKeeper.
    type Follower: Follow;
    /// Writes to ZooKeeper.
    type Ensemble: Ensemble;

    /// What stays as it is.
    fn terms(&self) -> &Terms;

    /// Opens a session that reads.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] when no server can be reached, or none lets us in.
    fn follow(&self) -> impl Future<Output = Result<Self::Follower, CaptureError>>;

    /// Opens a session that writes.
    ///
    /// # Errors
    ///
    /// As [`Host::follow`].
    fn connect(&self) -> impl Future<Output = Result<Self::Ensemble, CaptureError>>;

    /// Looks at the image of what is committed, and where that ends; nothing before anything is.
    fn look<T>(&self, at: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T>;

    /// What the log said where it ended there, replayed once more; nothing if too little of it is kept, if it never ended there, or if
    /// what is so `now`, and where that ends, does not follow from it.
    fn recall(
        &self,
        then: OffsetAndEpoch,
        now: (&MetadataImage, OffsetAndEpoch),
    ) -> impl Future<Output = Option<MetadataImage>>;

    /// As [`Host::look`], to keep; adds to `touched` what records have touched since this was last asked.
    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)>;

    /// Waits until more is committed than up to there, or another node leads.
    fn news(&self, known: Option<OffsetAndEpoch>) -> impl Future<Output = ()>;

    /// Lets nobody note any more what is touched.
    fn forget_touched(&self);

    /// Has the controller of that epoch carry an order out, and waits until that is committed and in the image. One of a later epoch
    /// does not, though it is this node's: others may have led in between, and whoever orders has seen nothing of it.
    ///
    /// # Errors
    ///
    /// [`NotMigrated`].
    fn order(&self, epoch: Epoch, order: Order) -> impl Future<Output = Result<(), NotMigrated>>;

    /// Who the quorum's voters are; nobody if the node has stopped.
    fn voters(&self) -> impl Future<Output = Vec<NodeId>>;

    /// The time.
    fn now(&self) -> Now;

    /// Random bytes.
    ///
    /// # Errors
    ///
    /// Those of the system.
    fn entropy(&self) -> io::Result<[u8; 32]>;

    /// Whether all brokers in ZooKeeper mode would heed this node as their controller. Changes nothing there.
    ///
    /// # Errors
    ///
    /// [`Unheeded`] names one that would not.
    fn try_brokers(&self) -> impl Future<Output = Result<(), Unheeded>>;

    /// Has brokers in ZooKeeper mode told that this is so.
    fn tell(&self, now: ClaimedImage);

    /// Waits, for a while, until brokers have acknowledged all that they were told up to there. What one of them misses a
    /// controller in ZooKeeper mode does not tell it again: topics that were deleted, replicas that a reassignment adds.
    fn hear_out(&self, end: OffsetAndEpoch) -> impl Future<Output = ()>;

    /// Leaves brokers alone: another controller tells them by now, or none need be told.
    fn rest(&self);
}
