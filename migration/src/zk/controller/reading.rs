//! The reads that precede the controller's writes.

use kraft_bridge_diagnostics::Finding;

use super::ControllerSession;
use super::claim::{CONTROLLER, CONTROLLER_EPOCH, ControllerZnodes, MIGRATION, Versioned};
use super::ensemble::{Ensemble, ReadFailure, VersionedData};
use super::error::WriteError;
use crate::legacy::json::number_text;
use crate::legacy::{ControllerZnode, MigrationZnode};
use crate::znode::layout::TOP_LEVEL;
use crate::znode::{ZkTransaction, ZnodeOp};

impl<E: Ensemble> ControllerSession<E> {
    /// Reads the controller znodes after a sync.
    pub(super) async fn read_znodes(&mut self) -> Result<ControllerZnodes, WriteError> {
        loop {
            match self
                .ensemble
                .read([CONTROLLER_EPOCH, CONTROLLER, MIGRATION])
                .await
            {
                Ok([epoch, controller, migration]) => return decode(epoch, controller, migration),
                Err(ReadFailure::Denied(path)) => return Err(denied(path)),
                Err(ReadFailure::Lost(problem)) => {
                    tracing::debug!(problem, "Failed to read the controller znodes; retrying")
                }
            }
            self.ensemble.recover().await?;
        }
    }

    /// Creates the missing top-level znodes, as Kafka's controllers do.
    pub(super) async fn create_top_level(&mut self) -> Result<(), WriteError> {
        loop {
            let Some(missing) = self.ensemble.missing(&TOP_LEVEL).await else {
                self.ensemble.recover().await?;
                continue;
            };
            if missing.is_empty() {
                return Ok(());
            }
            let create = |path| ZnodeOp::create(path, Vec::new());
            let txn: ZkTransaction = missing.into_iter().map(create).collect();
            match self.apply(&[txn], None).await {
                // A starting broker may have created them concurrently.
                Err(WriteError::Mismatch { .. }) => {}
                result => return result,
            }
        }
    }
}

fn decode(
    epoch: VersionedData,
    mut controller: VersionedData,
    mut migration: VersionedData,
) -> Result<ControllerZnodes, WriteError> {
    let (epoch, version) = epoch.ok_or(WriteError::NoControllerEpoch)?;
    let value = number_text(&epoch);
    let has_empty_controller = controller.take_if(|(data, _)| data.is_empty()).is_some();
    let has_empty_migration = migration.take_if(|(data, _)| data.is_empty()).is_some();
    let migration = migration
        .map(|(data, version)| MigrationZnode::decode(&data).map(|value| Versioned { value, version }))
        .transpose();
    Ok(ControllerZnodes {
        controller_epoch: Versioned {
            value: value.ok_or_else(|| rejected(CONTROLLER_EPOCH, "the data is not a number"))?,
            version,
        },
        controller: controller
            .map(|(data, _)| ControllerZnode::decode(&data))
            .transpose()
            .map_err(malformed)?,
        migration: migration.map_err(malformed)?,
        has_empty_controller,
        has_empty_migration,
    })
}

fn malformed(finding: Finding) -> WriteError {
    rejected(&finding.path, &finding.problem)
}

/// Returns the error for a znode that the session may not read.
pub(super) fn denied(path: &str) -> WriteError {
    rejected(
        path,
        "access is denied; authenticate with the brokers' credentials (--zookeeper-jaas)",
    )
}

fn rejected(path: &str, problem: &str) -> WriteError {
    WriteError::Rejected {
        path: path.to_owned(),
        problem: problem.to_owned(),
    }
}
