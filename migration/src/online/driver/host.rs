//! The interface between the migration driver and the node that runs it.

use std::collections::BTreeSet;
use std::io;

use kraft_bridge_config::InterBrokerListener;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::{Epoch, NodeId, Now, OffsetAndEpoch};

use super::command::ControllerCommand;
use super::error::MigrationStepError;
use crate::capture::{CaptureError, IncrementalCapture};
use crate::diff::Scope;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::online::control_requests::{ClaimedImage, ProbeError};
use crate::zk::{Ensemble, WriteError};

/// Driver settings, fixed for the lifetime of the process.
#[derive(Clone, Debug)]
pub struct DriverConfig {
    /// This node's id.
    pub node_id: NodeId,
    /// The cluster id of the metadata log.
    pub cluster_id: String,
    /// Decrypts and encrypts passwords in broker configs.
    pub password_encoder: Option<PasswordEncoder>,
    /// True if this node would not enforce ACLs and the operator has not confirmed that.
    pub lacks_authorizer: bool,
    /// Listener that every live broker must advertise before the copy; `None` skips that check.
    pub inter_broker_listener: Option<InterBrokerListener>,
    /// Safety checks that the operator has overridden.
    pub overrides: Overrides,
}

/// Operator overrides of safety checks.
#[derive(Clone, Debug, Default)]
pub struct Overrides {
    /// Permanently removed brokers that still have replicas. The migration does not wait for them.
    pub decommissioned: BTreeSet<NodeId>,
    /// Disables the deletion guard for the first writes after claiming leadership.
    pub allow_mass_delete: bool,
}

/// The services that the migration driver needs from its node.
pub trait MigrationHost {
    /// A session that reads from ZooKeeper.
    type Watcher: IncrementalCapture;
    /// A session that writes to ZooKeeper.
    type Ensemble: Ensemble;

    /// Returns the driver settings.
    fn config(&self) -> &DriverConfig;

    /// Opens a session for reading.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if no server is reachable or authentication fails.
    fn open_watcher(&self) -> impl Future<Output = Result<Self::Watcher, CaptureError>>;

    /// Opens a session for writing.
    ///
    /// # Errors
    ///
    /// See [`MigrationHost::open_watcher`].
    fn connect(&self) -> impl Future<Output = Result<Self::Ensemble, CaptureError>>;

    /// Calls `f` with the committed image and its end offset. Returns `None` if nothing is committed yet.
    fn with_image<T>(&self, f: impl FnOnce(&MetadataImage, OffsetAndEpoch) -> T) -> Option<T>;

    /// Returns the migration state in the committed image, or `None` if it has none.
    fn migration_state(&self) -> Option<ZkMigrationState> {
        self.with_image(|image, _| image.features.migration_state)?
    }

    /// Rebuilds the image as of `end` by replaying the log. Returns `None` if the log is no longer retained,
    /// never ended at `end`, or does not lead from there to `current`.
    fn image_at(
        &self,
        end: OffsetAndEpoch,
        current: (&MetadataImage, OffsetAndEpoch),
    ) -> impl Future<Output = Option<MetadataImage>>;

    /// Returns a copy of the committed image, and adds the scopes changed since the last call to `touched`.
    fn committed(&self, touched: &mut BTreeSet<Scope>) -> Option<(MetadataImage, OffsetAndEpoch)>;

    /// Waits until records after `known` are committed or the leader changes.
    fn wait_for_commit(&self, known: Option<OffsetAndEpoch>) -> impl Future<Output = ()>;

    /// Stops tracking changed scopes.
    fn stop_tracking(&self);

    /// Executes a command on the controller of `epoch` and waits until it is committed and in the image.
    /// Fails in a later epoch even if this node leads it, because the caller has not seen what other leaders
    /// did in between.
    ///
    /// # Errors
    ///
    /// [`MigrationStepError`] if leadership was lost or the controller rejects the command.
    fn execute(
        &self,
        epoch: Epoch,
        command: ControllerCommand,
    ) -> impl Future<Output = Result<(), MigrationStepError>>;

    /// Returns the quorum's voters, or none if the node has stopped.
    fn voters(&self) -> impl Future<Output = Vec<NodeId>>;

    /// Returns the current time.
    fn now(&self) -> Now;

    /// Returns random bytes.
    ///
    /// # Errors
    ///
    /// Fails if the operating system's random number generator fails.
    fn entropy(&self) -> io::Result<[u8; 32]>;

    /// Runs [`Ensemble::check_ownership`] in a temporary session. A host without znode ACLs passes.
    ///
    /// # Errors
    ///
    /// See [`Ensemble::check_ownership`].
    fn check_ownership(&self) -> impl Future<Output = Result<(), WriteError>> {
        async { Ok(()) }
    }

    /// Checks that every unfenced broker has contacted this active controller, not only an earlier one. A
    /// host without connections from brokers passes.
    ///
    /// # Errors
    ///
    /// [`MigrationStepError`] names the brokers that have not.
    fn confirm_heartbeats(&self) -> impl Future<Output = Result<(), MigrationStepError>> {
        async { Ok(()) }
    }

    /// Checks that all ZooKeeper-mode brokers would accept this node as controller, without changing them.
    ///
    /// # Errors
    ///
    /// [`ProbeError`] names a broker that would not.
    fn probe_brokers(&self) -> impl Future<Output = Result<(), ProbeError>>;

    /// Starts sending this image to the ZooKeeper-mode brokers.
    fn propagate(&self, image: ClaimedImage);

    /// Waits, up to a timeout, until brokers have acknowledged all updates up to `end`. A ZooKeeper-mode
    /// controller does not resend what a broker missed, such as topic deletions or replicas added by a
    /// reassignment.
    fn wait_for_acks(&self, end: OffsetAndEpoch) -> impl Future<Output = ()>;

    /// Stops sending control requests, because another controller took over or none are needed.
    fn stop_propagating(&self);
}
