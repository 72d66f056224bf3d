//! Writes the settings that have changed on a node into its files.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::CONTROLLER_QUORUM_VOTERS;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::{NodeId, Secret};

use super::{Draft, NodeFiles};
use crate::check::definitions::is_listed;
use crate::check::{Mode, RunningNode};
use crate::document::Document;
use crate::generate::original::{STAGE_KEYS, is_quorum_key, reconstruct};
use crate::generate::translate::ZOOKEEPER_ONLY;
use crate::generate::{GenerateError, Generated, invalid};
use crate::replaced::changed_keys;
use crate::sequencer::step::Setup;
use crate::{RunningConfig, Stage};

/// A setting that differs from the one that is generated for the stage that fits best.
struct Difference {
    stage: Stage,
    key: String,
    generated: Option<String>,
    value: Option<String>,
    /// The value in ZooKeeper mode.
    original: Option<String>,
    /// True if the file that was last passed for the broker has this value too.
    was_given: bool,
}

impl Draft {
    /// Takes the brokers' JAAS files from the view; without `replaces`, only for those that have none yet. A broker
    /// without a readable file keeps the earlier text.
    pub(super) fn absorb_jaas_files(&mut self, replaces: bool) {
        for (id, files) in &mut self.nodes {
            let is_broker = files.stages.contains_key(&Stage::Original);
            if is_broker
                && (replaces || files.jaas.is_none())
                && let Some(file) = self.view.of_node(*id).and_then(|view| view.jaas_file())
                && let Ok(text) = file.read_text()
            {
                files.jaas = Some(Secret(text));
            }
        }
    }

    /// Reports each broker that would retain less than it does, or than the `old` plan has for it if it is down. A
    /// restart cannot make that comparison for a broker that is down.
    pub fn shortened_retention(
        &self,
        old: &Draft,
        running: &BTreeMap<NodeId, RunningConfig>,
    ) -> Vec<Finding> {
        let mut findings = Vec::new();
        for node in self
            .manifest
            .brokers()
            .filter(|node| old.nodes.contains_key(&node.id))
        {
            let [before, after] =
                [old, self].map(|draft| draft.nodes[&node.id].stages[&Stage::Final].values());
            let launch = Setup::FINAL.launch(node.id);
            let reduced = |config: &RunningConfig| {
                RunningNode::new(&self.manifest, launch, config).reduced_retention(after)
            };
            if running
                .get(&node.id)
                .is_none_or(|config| !reduced(config).is_empty())
            {
                findings.extend(reduced(&RunningConfig::from_file(before)));
            }
        }
        for finding in &mut findings {
            // Its acceptance lasts for one run.
            finding.code = Code::RestartChangesSetting;
            finding.fix = "pass a --broker-config with the intended value, or accept this blocker if that is the new one".into();
        }
        findings
    }

    /// Reports the values that nodes will only have after their next restart.
    pub fn pending(&self, running: &BTreeMap<NodeId, RunningConfig>) -> Vec<Finding> {
        let mut findings = Vec::new();
        for (id, config) in running {
            let file = self
                .nodes
                .get(id)
                .and_then(|files| files.stages.get(&files.closest(config)?));
            let Some(file) = file.map(Document::values) else {
                continue;
            };
            let differences = config.differences(Code::FileNotInEffect, *id, file);
            findings.extend(differences.into_iter().map(|finding| {
                finding.with_advice(
                    "the node runs with an earlier value until its next restart",
                    "none if the change is intended. To cancel it, pass a --broker-config that has the running value",
                )
            }));
        }
        findings
    }
}

impl NodeFiles {
    /// Takes the new values of the `running` node, and then those of the `given` file.
    pub(super) fn absorb(
        &mut self,
        id: NodeId,
        generated: &Generated,
        principals: &[String],
        running: Option<&RunningConfig>,
        given: Option<&Document>,
    ) {
        let (old, values) = (self.stages.clone(), running.map(RunningConfig::properties));
        if let Some((running, values)) = running.zip(values.as_ref()) {
            for difference in self.differences(id, generated, principals, running) {
                if difference.key == CONTROLLER_QUORUM_VOTERS {
                    self.replaced
                        .record(&difference.key, values, old[&difference.stage].values());
                } else if !self.is_earlier(&difference, values) {
                    self.take(&difference);
                }
            }
            self.record(&old);
        }
        let Some(given) = given else { return };
        self.take_variables(given);
        let mut config = RunningConfig::from_file(given.values());
        if self.closest(&config).is_none() {
            // The plan has no stage for the file's mode.
            config = RunningConfig::from_file(
                reconstruct(given, id, old[&Stage::Original].values(), principals).values(),
            );
        }
        for difference in self.differences(id, generated, principals, &config) {
            let is_running = values
                .iter()
                .any(|it| it.get(&difference.key) == difference.value.as_deref());
            if is_running || !difference.was_given {
                self.take(&difference);
            }
        }
        self.given = Some(given.clone());
    }

    /// Records the values that have changed since `old`.
    pub(super) fn record(&mut self, old: &BTreeMap<Stage, Document>) {
        for (old, new) in old
            .iter()
            .filter_map(|(stage, old)| Some((old, self.stages.get(stage)?)))
        {
            for key in changed_keys(old.values(), new.values()) {
                self.replaced.record(key, old.values(), new.values());
            }
        }
    }

    /// Fails if an environment file cannot express a key that was set.
    pub(super) fn require_effect(&self, id: NodeId) -> Result<(), GenerateError> {
        match self.stages.values().find_map(Document::ineffective_key) {
            Some(key) => Err(invalid(format!(
                "node {id} needs {key}, which no variable of an environment file can set; remove that key from the \
                 node's configuration"
            ))),
            None => Ok(()),
        }
    }

    fn closest(&self, config: &RunningConfig) -> Option<Stage> {
        config.closest(self.stages.iter().map(|(stage, file)| (*stage, file.values())))
    }

    fn differences(
        &self,
        id: NodeId,
        generated: &Generated,
        principals: &[String],
        config: &RunningConfig,
    ) -> Vec<Difference> {
        let Some(stage) = self.closest(config) else {
            return Vec::new();
        };
        let generated = &generated.configs[&(id, stage)];
        let (keys, values) = (config.differing_keys(generated.values()), config.properties());
        let zookeeper = self.stages.get(&Stage::Original).unwrap_or(generated).values();
        let as_original = |document: &Document| reconstruct(document, id, zookeeper, principals);
        let original = as_original(&config.written_to(Document::properties()));
        let given = self.given.as_ref().map(as_original);
        let difference = |key: &str| {
            let value = |file: &Properties| file.get(key).map(str::to_owned);
            Difference {
                stage,
                key: key.to_owned(),
                generated: value(generated.values()),
                value: value(&values),
                original: value(original.values()),
                was_given: !is_quorum_key(&values, key)
                    && given
                        .iter()
                        .any(|given| given.values().get(key) == original.values().get(key)),
            }
        };
        keys.into_iter().map(difference).collect()
    }

    /// Returns true if a running value comes from an earlier version of the node's files.
    fn is_earlier(&self, difference: &Difference, running: &Properties) -> bool {
        let key = &difference.key;
        let has_it = |file: &Document| file.values().get(key) == running.get(key);
        let is_edited = self.started_with.iter().any(has_it) && !has_it(&self.stages[&difference.stage]);
        difference.was_given || is_edited || self.replaced.contains(key, running)
    }

    /// Sets a value in the files that had the same one as its stage, and in the file that the others are generated from.
    fn take(&mut self, difference: &Difference) {
        let (key, own) = (
            difference.key.as_str(),
            self.stages[&difference.stage].values().clone(),
        );
        let is_read = |file: &Properties| {
            let mode = Mode::new(file);
            (mode.uses_zookeeper || !is_listed(&ZOOKEEPER_ONLY, key))
                && (mode.uses_controllers || !is_quorum_key(&own, key))
        };
        if STAGE_KEYS.contains(&key) || !is_read(&own) {
            return;
        }
        // The generator decides which stages get a broker's new key.
        let is_generated = Mode::new(&own).is_broker && !is_quorum_key(&own, key);
        for (stage, file) in self.stages.iter_mut().filter(|(_, file)| is_read(file.values())) {
            let old = file.values().get(key);
            // A copy of an original value would look like a manual edit where the generator extends it.
            let is_same = [own.get(key), difference.generated.as_deref()].contains(&old)
                && difference.stage != Stage::Original;
            if *stage == Stage::Original {
                file.assign(key, difference.original.as_deref());
            } else if *stage == difference.stage || is_same && (old.is_some() || !is_generated) {
                file.assign(key, difference.value.as_deref());
            }
        }
    }

    /// Takes the changed variables of an environment file that are not Kafka configs, such as `KAFKA_OPTS`.
    fn take_variables(&mut self, given: &Document) {
        let is_new =
            |variable: &(&str, &str)| self.given.iter().all(|old| !old.variables().contains(variable));
        for (name, value) in given.variables().filter(is_new) {
            for file in self
                .stages
                .values_mut()
                .filter(|file| file.variable(name).is_some())
            {
                file.set_variable(name, value);
            }
        }
    }
}
