//! The last check before anything is started. It examines the result of the rewriting, whatever the keys.

use std::path::{Component, Path};

use anyhow::bail;
use kraft_bridge_config::keys::{LISTENERS, LOG_DIRS};
use kraft_bridge_migration::legacy::LegacyCluster;

use super::addresses::{LOOPBACK, is_literal, listeners, reachable};
use super::{DIRECTORY_KEYS, Sandbox, SandboxNode};
use crate::nodes::is_store;

impl Sandbox {
    /// Checks the files, the dynamic broker configs and the JVM options.
    ///
    /// # Errors
    ///
    /// Fails if one contains an address or a log directory outside the sandbox. The error omits the value, which
    /// may contain a secret.
    pub(crate) fn guard(
        &self,
        nodes: &[SandboxNode<'_>],
        cluster: &LegacyCluster,
        options: &[String],
    ) -> anyhow::Result<()> {
        if let Some(directory) = self
            .production_dirs
            .iter()
            .find(|path| self.root.starts_with(path))
        {
            bail!(
                "the plan is inside the log directory {}; move it",
                directory.display()
            );
        }
        for node in nodes {
            let origin = node.planned.file().display().to_string();
            // Kafka's defaults for these keys are outside the sandbox.
            for key in [LISTENERS, LOG_DIRS] {
                if node.settings.get(key).is_none_or(String::is_empty) {
                    bail!("{origin}: {key} is empty, so nothing was started; set it");
                }
            }
            node.settings
                .iter()
                .try_for_each(|(key, value)| self.guard_value(&origin, key, value))?;
        }
        for (key, value) in cluster.broker_configs.values().flatten() {
            self.guard_value("dynamic broker configs", key, value)?;
        }
        let mut options = options.iter().filter_map(|option| option.split_once('='));
        options.try_for_each(|(name, value)| self.guard_value("KAFKA_OPTS", name, value))
    }

    fn guard_value(&self, origin: &str, key: &str, value: &str) -> anyhow::Result<()> {
        let is_own_port = |port| self.ports.values().any(|own| Some(*own) == port);
        let leaves_sandbox = reachable(key, value, &self.names)
            .into_iter()
            .any(|(range, port)| {
                let host = &value[range];
                is_literal(host) && host != LOOPBACK || !is_own_port(port)
            });
        let binds_wildcard =
            key == LISTENERS && listeners(value).any(|(_, endpoint)| endpoint.host.is_empty());
        let is_inside = |path: &Path| {
            path.starts_with(&self.root) && !path.components().any(|part| part == Component::ParentDir)
        };
        let mut paths = value
            .split(',')
            .map(str::trim)
            .filter(|path| !matches!(*path, "" | "*"));
        let problem = if leaves_sandbox || binds_wildcard {
            "an address"
        } else if DIRECTORY_KEYS.contains(&key) && !paths.all(|path| is_inside(Path::new(path)))
            || !is_store(key) && self.production_dir(value).is_some()
        {
            "a directory"
        } else {
            return Ok(());
        };
        bail!(
            "{origin}: {key} has {problem} that the rehearsal cannot isolate, so nothing was started; rehearse \
             without this key"
        )
    }

    /// Returns the production log directory that contains a path in `value`, if any.
    pub(super) fn production_dir(&self, value: &str) -> Option<&Path> {
        let words = || value.split([',', ';', ':', '=', '"', ' ']);
        let mut directories = self.production_dirs.iter();
        let found = directories.find(|directory| words().any(|word| Path::new(word).starts_with(directory)));
        found.map(AsRef::as_ref)
    }
}
