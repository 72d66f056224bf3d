//! Keeps the settings that the operator has not confirmed out of a refreshed plan.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::Finding;
use kraft_bridge_protocol::NodeId;

use super::Draft;
use crate::confirmed::is_read_from_node_file;
use crate::directory::{BROKER_CLIENT, CONTROLLER_CLIENT};
use crate::generate::clients::keep_confirmed;
use crate::generate::{GenerateError, invalid};
use crate::{ConfirmedResources, RunningConfig, Stage};

impl Draft {
    /// Returns the resources that the operator has confirmed for this plan.
    pub fn confirmed_resources(&self) -> ConfirmedResources {
        // The given file of a broker without a path was written from its running settings.
        let passed = self.manifest.brokers().filter(|node| node.original.is_some());
        let given = passed.filter_map(|node| self.nodes.get(&node.id)?.given.as_ref());
        let files = given.chain([&self.broker_client, &self.controller_client]);
        // The files of later stages have dynamic configs, which are not filtered.
        let originals = self
            .nodes
            .values()
            .filter_map(|files| files.stages.get(&Stage::Original));
        let settings = originals.flat_map(|file| file.values().with_prefix(""));
        ConfirmedResources::new(&self.view, files.map(|file| file.values()))
            .with_settings(settings.filter(|(key, value)| is_read_from_node_file(key, value)))
    }

    /// Reports the running values that were not taken, unless they come from the plan.
    ///
    /// # Errors
    ///
    /// Fails if a broker that the `old` plan lacks has such a value and no file, since it would restart without it.
    pub(super) fn report_unconfirmed(
        &mut self,
        old: &Draft,
        running: &BTreeMap<NodeId, RunningConfig>,
        own: &ConfirmedResources,
    ) -> Result<(), GenerateError> {
        for node in &self.manifest.nodes {
            let Some((config, files)) = running.get(&node.id).zip(self.nodes.get(&node.id)) else {
                continue;
            };
            let Some(file) = config.closest(files.stages.values().map(|file| (file.values(), file.values())))
            else {
                continue;
            };
            let values = config.properties();
            let is_earlier = |key: &str| {
                let mut started = files.started_with.iter();
                files.replaced.contains(key, &values)
                    || started.any(|file| file.values().get(key) == values.get(key))
            };
            let mut findings = own.findings(node.id, config, file);
            findings.retain(|finding| !finding.key().is_some_and(is_earlier));
            let is_new = node.broker.is_some() && !old.nodes.contains_key(&node.id);
            if is_new && node.original.is_none() && !findings.is_empty() {
                return Err(invalid(format!(
                    "the new broker {} names a file or a config provider in {} that the other brokers' files do not \
                     name; pass its file as --broker-config",
                    node.id,
                    findings.iter().filter_map(Finding::key).join(", ")
                )));
            }
            self.findings.extend(findings);
        }
        Ok(())
    }

    /// Undoes the changes to the client properties of the `old` plan that the operator has not confirmed.
    pub(super) fn keep_confirmed_clients(&mut self, old: &Draft, own: &ConfirmedResources) {
        for (client, name, fallback) in [
            (&mut self.broker_client, BROKER_CLIENT, &old.broker_client),
            (
                &mut self.controller_client,
                CONTROLLER_CLIENT,
                &old.controller_client,
            ),
        ] {
            let findings = keep_confirmed(client, name, fallback, own);
            self.findings.extend(findings);
        }
    }
}
