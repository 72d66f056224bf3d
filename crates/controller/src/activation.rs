//! Controller activation: starts from the committed log and generates the records to write first.

use std::time::Duration;

use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::BatchBuilder;

use crate::controller::Controller;
use crate::migration::{self, MigrationConfigError};
use crate::settings::ControllerSettings;

/// The result of activating a controller.
pub struct Activation<C = Controller> {
    /// The new controller.
    pub controller: C,
    /// Batches that must be appended before any others.
    pub batches: Vec<BatchBuilder>,
    /// True if the batches abort a transaction that a previous leader left open.
    pub aborts_transaction: bool,
    /// True if the batches bootstrap an empty log.
    pub bootstraps: bool,
}

/// Error for a log on which the controller cannot activate.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ActivationError {
    /// The log has records but no `metadata.version`.
    #[error(
        "the log has records but no metadata.version; make a Kafka 3.9 controller the leader and set one \
         with kafka-features"
    )]
    NoMetadataVersion,
    /// The log conflicts with `zookeeper.metadata.migration.enable`.
    #[error(transparent)]
    Migration(#[from] MigrationConfigError),
}

impl Controller {
    /// Activates a controller at the log end offset. `replay` must include every record before the leader's
    /// epoch. `bootstrap` holds the initial records for an empty log.
    ///
    /// # Errors
    ///
    /// [`ActivationError`]. The node must resign.
    pub fn activate(
        settings: ControllerSettings,
        replay: &Replay,
        end: Offset,
        bootstrap: &[MetadataRecord],
        now: Duration,
        seed: u64,
    ) -> Result<Activation, ActivationError> {
        let image = replay.image();
        let aborts_transaction = replay.open_transaction().is_some();
        let bootstraps = image.features.metadata_version().is_none();
        if bootstraps && *image != MetadataImage::default() {
            return Err(ActivationError::NoMetadataVersion);
        }
        migration::check(&settings, image, bootstrap)?;
        let mut controller = Controller::new(settings, image.clone(), end, now, seed);
        let mut batches = Vec::new();
        if aborts_transaction {
            batches.extend(controller.abort_transaction());
        }
        if bootstraps {
            batches.extend(controller.bootstrap(bootstrap.to_vec()));
        }
        Ok(Activation {
            controller,
            batches,
            aborts_transaction,
            bootstraps,
        })
    }
}
