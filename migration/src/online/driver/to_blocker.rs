//! Maps the driver's errors to blockers.

use kraft_bridge_controller::ReadinessError;
use kraft_bridge_diagnostics::{Blocker, BlockerCode};

use super::error::DriverError;
use super::state::UnsafeStateError;

impl From<&DriverError> for Blocker {
    fn from(error: &DriverError) -> Blocker {
        let code = match error {
            DriverError::Read(_) => BlockerCode::ZookeeperReadFailed,
            DriverError::Write(_) => BlockerCode::ZookeeperWriteFailed,
            DriverError::Log(_) | DriverError::Random(_) => BlockerCode::StepFailed,
            DriverError::Probe(probe) => {
                return Blocker::new(BlockerCode::BrokerProbeFailed, error).with_brokers([probe.broker]);
            }
            DriverError::DeletionGuard(_) => BlockerCode::MassDelete,
            DriverError::Blocked { .. } => BlockerCode::PreflightBlockers,
            DriverError::LostIds { .. } => BlockerCode::TopicIdsLost,
            DriverError::MissingAuthorizer => BlockerCode::AuthorizerMissing,
            DriverError::MetadataVersion(_) => BlockerCode::UnsupportedMetadataVersion,
        };
        Blocker::new(code, error)
    }
}

impl From<UnsafeStateError> for Blocker {
    fn from(error: UnsafeStateError) -> Blocker {
        let (code, broker) = match error {
            UnsafeStateError::OtherCluster => (BlockerCode::OtherCluster, None),
            UnsafeStateError::OtherQuorum { .. } => (BlockerCode::OtherQuorum, None),
            UnsafeStateError::LogBehind { .. } => (BlockerCode::LogBehindZookeeper, None),
            UnsafeStateError::BrokerIsController(id) => (BlockerCode::BrokerIsController, Some(id)),
            UnsafeStateError::MarkerMissing | UnsafeStateError::MarkerMissingInRollback => {
                (BlockerCode::MigrationZnodeMissing, None)
            }
        };
        Blocker::new(code, error).with_brokers(broker)
    }
}

/// Returns the blocker for a broker or controller that is not ready for the migration.
pub(super) fn not_ready(error: ReadinessError) -> Blocker {
    let (code, broker) = match error {
        ReadinessError::ControllerMissing(_) => (BlockerCode::ControllerMissing, None),
        ReadinessError::ControllerNotReady(_) => (BlockerCode::ControllerNotReady, None),
        ReadinessError::ControllerIncompatible(_) => (BlockerCode::ControllerIncompatible, None),
        ReadinessError::NodeIdConflict(id) => (BlockerCode::NodeIdConflict, Some(id)),
        ReadinessError::NoBrokers => (BlockerCode::NoBrokers, None),
        ReadinessError::BrokerNotMigrating { broker, .. } => (BlockerCode::BrokerNotMigrating, Some(broker)),
        ReadinessError::BrokerFenced(id) => (BlockerCode::BrokerNotReady, Some(id)),
        ReadinessError::BrokerMissing(id) => (BlockerCode::BrokerMissing, Some(id)),
    };
    Blocker::new(code, error).with_brokers(broker)
}
