//! The directory `PLAN/containers`.
//!
//! ```text
//! deployment.json   the Deployment
//! NAME.properties   the configuration that the broker in this service or pod last had
//! brokers/ID/       copies of the files that it names, at their paths in the container
//! ```

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use kraft_bridge_plan::Plan;

use super::inspect::Inspected;
use super::{Broker, Cluster, Deployment, Location, Platform};
use crate::files::{copy_of, read, update};

const DEPLOYMENT: &str = "deployment.json";
/// The timeout of the commands that have no `--hook-timeout`.
const TIMEOUT: Duration = Duration::from_mins(10);

impl Location {
    /// Returns the operations of this platform.
    pub fn platform(&self) -> &dyn Platform {
        match self {
            Location::Compose(project) => project,
            Location::StatefulSet(set) => set,
        }
    }
}

impl<'a> Cluster<'a> {
    /// Returns the operations of the deployment's platform.
    pub(crate) fn platform(&self) -> &'a dyn Platform {
        self.deployment.location.platform()
    }
}

impl Deployment {
    /// Reads the deployment of a plan; `None` unless the plan is for containers.
    pub(crate) fn load(plan: &Plan) -> anyhow::Result<Option<Deployment>> {
        if !plan.has_containers() {
            return Ok(None);
        }
        let path = plan.containers().join(DEPLOYMENT);
        let bytes = read(&path)?;
        let invalid = || {
            format!(
                "{} is invalid; use the kraft-bridge build that wrote it",
                path.display()
            )
        };
        serde_json::from_slice(&bytes).map(Some).with_context(invalid)
    }

    /// Combines the deployment with its plan, and the default timeout.
    pub fn cluster<'a>(&'a self, plan: &'a Plan) -> Cluster<'a> {
        Cluster {
            plan,
            deployment: self,
            timeout: TIMEOUT,
        }
    }

    /// Writes the deployment, and the configurations of the `inspected` brokers. Each file is replaced atomically.
    /// Returns true if the deployment has changed.
    pub fn save(&self, directory: &Path, inspected: &[Inspected]) -> anyhow::Result<bool> {
        for found in inspected {
            update(&config_of(directory, &found.broker), &found.config)?;
        }
        for (id, broker) in &self.brokers {
            for (path, file) in &broker.files {
                update(&copy_of(directory, *id, path), &file.content)?;
            }
        }
        Ok(update(
            &directory.join(DEPLOYMENT),
            &serde_json::to_vec_pretty(self)?,
        )?)
    }
}

/// Returns the path of the copy of a broker's configuration.
pub fn config_of(directory: &Path, broker: &Broker) -> PathBuf {
    directory.join(format!("{}.properties", broker.name))
}
