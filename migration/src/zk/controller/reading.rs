//! What the controller reads before it writes.

use super::ControllerSession;
use super::ensemble::{Ensemble, Payload, Unread};
use super::error::WriteError;
use super::role::{CONTROLLER, CONTROLLER_EPOCH, MIGRATION, Read, Standing};
use crate::finding::Finding;
use crate::legacy::{ControllerZnode, MigrationZnode};
use crate::znode::layout::TOP_LEVEL;
use crate::znode::{Operation, Unit};

impl<E: Ensemble> ControllerSession<E> {
    /// Reads who has the role, from a server that knows all that was committed before.
    pub(super) async fn standing(&mut self) -> Result<Standing, WriteError> {
        loop {
            match self
                .ensemble
                .read([CONTROLLER_EPOCH, CONTROLLER, MIGRATION])
                .await
            {
                Ok([epoch, controller, migration]) => return decode(epoch, controller, migration),
                Err(Unread::Denied(path)) => {
                    return Err(refused(path, "access is denied: log in as the brokers do"));
                }
                Err(Unread::Lost(problem)) => tracing::debug!(problem, "read again"),
            }
            self.ensemble.recover().await?;
        }
    }

    /// Creates what Kafka's controllers create at the top, as far as it is missing.
    pub(super) async fn create_top_level(&mut self) -> Result<(), WriteError> {
        loop {
            let Some(missing) = self.ensemble.missing(&TOP_LEVEL).await else {
                self.ensemble.recover().await?;
                continue;
            };
            if missing.is_empty() {
                return Ok(());
            }
            let create = |path: &str| Operation::Create {
                path: path.to_owned(),
                data: Vec::new(),
            };
            let unit: Unit = missing.into_iter().map(create).collect();
            match self.apply(&[unit], None).await {
                // A broker that starts creates them as well.
                Err(WriteError::Mismatch { .. }) => {}
                written => return written,
            }
        }
    }
}

fn decode(epoch: Payload, mut controller: Payload, mut migration: Payload) -> Result<Standing, WriteError> {
    let (epoch, version) = epoch.ok_or(WriteError::NoControllerEpoch)?;
    let value = std::str::from_utf8(&epoch)
        .unwrap_or_default()
        .trim()
        .parse::<i32>();
    let has_empty_controller = controller.take_if(|(data, _)| data.is_empty()).is_some();
    let has_empty_migration = migration.take_if(|(data, _)| data.is_empty()).is_some();
    let migration = migration
        .map(|(data, version)| MigrationZnode::decode(&data).map(|value| Read { value, version }))
        .transpose();
    Ok(Standing {
        controller_epoch: Read {
            value: value.map_err(|_| refused(CONTROLLER_EPOCH, "it holds no number"))?,
            version,
        },
        controller: controller
            .map(|(data, _)| ControllerZnode::decode(&data))
            .transpose()
            .map_err(odd)?,
        migration: migration.map_err(odd)?,
        has_empty_controller,
        has_empty_migration,
    })
}

fn odd(finding: Finding) -> WriteError {
    refused(&finding.path, &finding.problem)
}

fn refused(path: &str, problem: &str) -> WriteError {
    WriteError::Refused {
        path: path.to_owned(),
        problem: problem.to_owned(),
    }
}
