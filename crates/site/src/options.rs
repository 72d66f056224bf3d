//! The options that select the site of a plan.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file;
use kraft_bridge_observe::journal::read_json;
use kraft_bridge_plan::{Plan, quoted};
use serde::{Deserialize, Serialize};

use crate::containers::Containers;
use crate::hook::{Hook, Hosts};
use crate::manual::Manual;
use crate::process::Supervisor;
use crate::systemd::Systemd;
use crate::{Instruct, Placement, Site};

/// The executor options of the command line. With none of them, the operator performs the node actions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ExecutorOptions {
    /// Script that stops and starts nodes.
    pub hook: Option<PathBuf>,
    /// Script that runs a command on a node's host.
    pub node_hook: Option<PathBuf>,
    /// Inventory of `apply --ansible`, if version 0.3.0 saved one. Options that have it select no site.
    #[serde(rename = "ansible", skip_serializing_if = "Option::is_none")]
    pub removed_ansible: Option<PathBuf>,
}

impl ExecutorOptions {
    /// Returns the site of a plan, whose commands have `timeout` to exit.
    ///
    /// # Errors
    ///
    /// Fails if the plan's description of its hosts or containers is invalid, or if the executor was removed.
    pub fn site<'a>(
        &'a self,
        plan: &'a Plan,
        timeout: Duration,
        instruct: Instruct,
    ) -> anyhow::Result<Box<dyn Site + 'a>> {
        self.check_supported()?;
        let (supervisor, node_hook) = (Supervisor::new(&plan.state(), timeout), self.node_hook.as_deref());
        let hosts = Hosts {
            plan,
            supervisor,
            node_hook,
        };
        Ok(match (Placement::load(plan)?, &self.hook) {
            (Placement::Hosts(fleet), _) => Box::new(Systemd::new(hosts, fleet)),
            (Placement::Containers(deployment), _) => Box::new(Containers::new(hosts, deployment)),
            (Placement::Unmanaged, Some(script)) => Box::new(Hook { hosts, script }),
            (Placement::Unmanaged, None) => Box::new(Manual { hosts, instruct }),
        })
    }

    /// Returns the `given` options, or else those of the plan's last run, with absolute paths.
    ///
    /// # Errors
    ///
    /// Fails if the plan's site takes no options, the executor was removed, or a script is missing or not executable.
    pub fn choose(plan: &Plan, given: Option<ExecutorOptions>) -> anyhow::Result<ExecutorOptions> {
        ensure!(
            given.is_none() || !plan.manages_nodes(),
            "this plan stops and starts its nodes itself; omit --hook, --node-hook and --manual"
        );
        let options = given.map_or_else(|| ExecutorOptions::last_used(plan), Ok)?;
        options.check_supported()?;
        let resolve = |option: &str, path: Option<PathBuf>| {
            let Some(path) = path else { return Ok(None) };
            let name = format!("{option} {}", path.display());
            let metadata = fs::metadata(&path).with_context(|| name.clone())?;
            let is_executable = metadata.is_file() && metadata.permissions().mode() & 0o111 != 0;
            ensure!(
                is_executable,
                "{name} is not an executable file; run `chmod +x` on it"
            );
            Ok(Some(std::path::absolute(path)?))
        };
        Ok(ExecutorOptions {
            hook: resolve("--hook", options.hook)?,
            node_hook: resolve("--node-hook", options.node_hook)?,
            removed_ansible: None,
        })
    }

    /// Fails for `apply --ansible`. Without its inventory, the options would select manual steps and tasks on this host.
    fn check_supported(&self) -> anyhow::Result<()> {
        ensure!(
            self.removed_ansible.is_none(),
            "the last run of this plan used `apply --ansible`, which was removed; run `apply`, `finalize`, `rollback` or \
             `revert` with `--hook SCRIPT --node-hook SCRIPT` (see docs/guides/executors.md), or with `--manual`"
        );
        Ok(())
    }

    /// Returns the options of the plan's last `apply`, or none if it was never applied.
    ///
    /// # Errors
    ///
    /// Fails if the saved options cannot be read.
    pub fn last_used(plan: &Plan) -> anyhow::Result<ExecutorOptions> {
        Ok(read_json(&saved_options(plan))?.unwrap_or_default())
    }

    /// Saves the options for [`ExecutorOptions::last_used`].
    pub fn save(&self, plan: &Plan) -> anyhow::Result<()> {
        Ok(atomic_file::replace(
            &saved_options(plan),
            &serde_json::to_vec_pretty(self)?,
        )?)
    }

    /// Returns the options as they are written on a command line, each with a leading space.
    pub fn arguments(&self) -> String {
        let options = [("hook", &self.hook), ("node-hook", &self.node_hook)];
        let given = options
            .iter()
            .filter_map(|(name, path)| Some((name, path.as_deref()?)));
        given
            .map(|(name, path)| format!(" --{name} {}", quoted(path)))
            .collect()
    }
}

fn saved_options(plan: &Plan) -> PathBuf {
    plan.state().join("executor.json")
}
