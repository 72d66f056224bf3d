//! The configuration that a node runs with, which can differ from every file.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use kraft_bridge_config::environment::is_script_key;
use kraft_bridge_config::keys::{
    BROKER_ID, CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS, INTER_BROKER_PROTOCOL_VERSION,
    KRAFT_BRIDGE_METRICS_ADDRESS, LOG_DIR, LOG_DIRS, NODE_ID,
};
use kraft_bridge_config::{Properties, View, log_dirs};
use kraft_bridge_controller::is_sensitive_broker_config;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    ConfigSource, DescribeLogDirsResult, DescribedConfig, DescribedConfigV0, ErrorCode,
};
use serde::{Deserialize, Serialize};

use crate::check::definitions::{Key, history, normalized};
use crate::check::{Mode, entry, is_critical, is_retention, redundancy};
use crate::document::Document;

/// Stands for a value that a node does not reveal. Like a config provider reference, it cannot be compared.
pub(crate) const HIDDEN: &str = "${hidden}";
/// Kafka reports both keys if either is set.
const IDS: [&str; 2] = [BROKER_ID, NODE_ID];

/// The free space that a log directory needs for a restart, which writes checkpoints and a copy of the metadata.
const USABLE_BYTES_MIN: i64 = 32 << 20;

/// Keys with their values.
type Settings = BTreeMap<String, String>;

/// The settings of a running node. It can contain secrets.
#[derive(Clone, Default, Serialize, Deserialize, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
// Prints only the keys, since values may be secrets.
#[debug("{:?}", statics.keys())]
pub struct RunningConfig {
    /// The keys that the node was started with.
    statics: Settings,
    /// The dynamic configs that override them.
    pub dynamic: Settings,
    /// The effective `inter.broker.protocol.version`, even if it is the default; `None` if it is not reported.
    pub protocol: Option<String>,
    /// The values that config provider references now have on the node's host. Never secrets.
    references: Settings,
    /// True if `statics` lacks the keys that Kafka does not declare, such as `super.users`.
    is_partial: bool,
    /// The values in effect, except for secrets. A value is empty if neither a key nor a default sets it.
    pub(crate) in_effect: Settings,
    /// The log directories that are offline, full or not described, each with its state.
    #[serde(skip)]
    unusable_log_dirs: Vec<(String, String)>,
}

/// Returns true if a value is hidden or refers to a config provider.
pub(crate) fn is_opaque(value: &str) -> bool {
    value.contains("${")
}

/// Returns false for the keys that any restart may change: the address of the status page, and those without an effect.
fn affects_cluster(key: &str) -> bool {
    key != KRAFT_BRIDGE_METRICS_ADDRESS && !is_script_key(key)
}

fn shown(value: Option<&String>) -> String {
    value.map_or(HIDDEN, |value| value.trim()).to_owned()
}

impl RunningConfig {
    /// Reads a DescribeConfigs response with synonyms (KIP-226).
    pub fn from_described(configs: &[DescribedConfig]) -> RunningConfig {
        let from = |source| {
            configs.iter().filter_map(move |config| {
                let mut synonyms = config.synonyms.iter();
                let own = synonyms.find(|other| other.name == config.name && other.source == source)?;
                Some((own.name.clone(), shown(own.value.as_ref())))
            })
        };
        RunningConfig {
            statics: from(ConfigSource::StaticBroker).collect(),
            dynamic: from(ConfigSource::DefaultBroker)
                .chain(from(ConfigSource::Broker))
                .collect(),
            in_effect: configs
                .iter()
                .filter(|config| !config.is_sensitive)
                .map(|config| (config.name.clone(), config.value.clone().unwrap_or_default()))
                .collect(),
            protocol: configs
                .iter()
                .find(|config| config.name == INTER_BROKER_PROTOCOL_VERSION)
                .and_then(|config| config.value.clone()),
            ..RunningConfig::default()
        }
    }

    /// Reads the DescribeConfigs response of Kafka 0.11 or 1.0.
    pub fn from_described_v0(configs: &[DescribedConfigV0]) -> RunningConfig {
        let set = configs.iter().filter(|config| !config.is_default);
        RunningConfig {
            statics: set
                .map(|config| (config.name.clone(), shown(config.value.as_ref())))
                .collect(),
            is_partial: true,
            ..RunningConfig::default()
        }
    }

    /// Takes the settings from a file.
    pub fn from_file(file: &Properties) -> RunningConfig {
        let entries = file.with_prefix("");
        RunningConfig {
            statics: entries
                .map(|(key, value)| (key.to_owned(), value.to_owned()))
                .collect(),
            ..RunningConfig::default()
        }
    }

    /// Adds the results of DescribeLogDirs.
    pub fn add_log_dirs(&mut self, results: &[DescribeLogDirsResult]) {
        self.resolve_log_dirs(&Vec::from_iter(results.iter().map(|it| &*it.log_dir)));
        for result in results {
            let state = match (result.error_code, result.usable_bytes) {
                (ErrorCode::None, free @ 0..USABLE_BYTES_MIN) => {
                    format!("has only {} MiB of free space", free >> 20)
                }
                (ErrorCode::None, _) => continue,
                (error @ ErrorCode::KafkaStorageError, _) => format!("is offline ({error})"),
                // The directory can be healthy, or damaged in a way that the broker has not detected yet.
                (error, _) => format!("was not checked: DescribeLogDirs returned {error}"),
            };
            self.unusable_log_dirs.push((result.log_dir.clone(), state));
        }
    }

    /// Reports the log directories of broker `id` that are offline, full or not described.
    pub fn unusable_log_dirs(&self, id: NodeId) -> Vec<Finding> {
        let finding = |(path, state): &(String, String)| {
            Code::LogDirUnusable.at(path, format!("the log directory {path} of broker {id} {state}"))
        };
        self.unusable_log_dirs.iter().map(finding).collect()
    }

    /// Sets the `absolute` log directories if the configured ones depend on a default or on the working directory.
    pub fn resolve_log_dirs(&mut self, absolute: &[&str]) {
        let configured = log_dirs(&self.properties()).unwrap_or_default();
        let resolve = |path: &Path| {
            let path = path.strip_prefix(".").unwrap_or(path);
            let candidates = absolute.iter().filter(|other| Path::new(other).ends_with(path));
            candidates.min_by_key(|other| other.len()).copied()
        };
        let resolved: Option<Vec<&str>> = configured.iter().map(|path| resolve(path)).collect();
        let is_default = !self.statics.contains_key(LOG_DIRS) && !self.statics.contains_key(LOG_DIR);
        if let Some(paths) =
            resolved.filter(|_| is_default || configured.iter().any(|path| path.is_relative()))
        {
            self.statics.insert(LOG_DIRS.to_owned(), paths.join(","));
        }
    }

    /// Takes the values that the node does not reveal from the file and the command line of its process. A
    /// reference that the host cannot resolve is taken too, so that it equals the same reference in the next file.
    /// Retention is too important for that assumption.
    pub fn complete(&mut self, process: &RunningConfig) {
        self.references.clone_from(&process.references);
        for (key, value) in &process.statics {
            let is_needed = match self.statics.get(key) {
                Some(own) => {
                    own == HIDDEN
                        || is_opaque(value) && !process.references.contains_key(value) && !is_retention(key)
                }
                None => !self.would_list(key),
            };
            if is_needed
                && let Some(reported) = self.statics.insert(key.clone(), value.clone())
                && !is_opaque(&reported)
            {
                // The next file may have this value in place of the reference.
                self.references.insert(value.clone(), reported);
            }
        }
        self.is_partial = false;
    }

    /// Takes over the edits from `before` to `after` of a stopped node's file. The node may have run with them.
    pub fn apply_edits(&mut self, before: &RunningConfig, after: &RunningConfig) {
        // Only the running node could report the values of the references that its host does not resolve.
        self.references
            .retain(|reference, _| !before.references.contains_key(reference));
        self.references.extend(after.references.clone());
        for key in before.statics.keys().chain(after.statics.keys()) {
            let value = after.statics.get(key);
            if value != before.statics.get(key) {
                self.assign(key, value.map(String::as_str));
            }
        }
    }

    /// Notes the values that this host's config providers return for the references in `file`, except for secrets.
    pub fn add_references(&mut self, file: &Properties) {
        let resolved = file.resolved(&View::LOCAL);
        for ((key, reference), (_, value)) in file.with_prefix("").zip(resolved.with_prefix("")) {
            if is_opaque(reference) && !is_opaque(value) && !is_sensitive_broker_config(key) {
                self.references.insert(reference.to_owned(), value.to_owned());
            }
        }
    }

    /// Returns `file` with the values that the node would get for its references, as far as they are known.
    pub(crate) fn resolve(&self, file: &Properties) -> Properties {
        let entries = file.with_prefix("");
        file.with_overrides(
            entries.filter_map(|(key, value)| Some((key, self.references.get(value)?.as_str()))),
        )
    }

    /// Returns true if every static value is known.
    pub fn is_complete(&self) -> bool {
        !self.is_partial && self.hidden_keys().next().is_none()
    }

    /// Returns true if the node may have keys that it does not list.
    pub fn is_partial(&self) -> bool {
        self.is_partial
    }

    /// Returns true if a value that concerns security or retention may be hidden.
    pub fn hides_critical_value(&self) -> bool {
        self.is_partial || self.hidden_keys().any(is_critical)
    }

    /// Returns the static settings.
    pub fn properties(&self) -> Properties {
        let entries = self.statics.iter();
        Properties::default().with_overrides(entries.map(|(key, value)| (key.as_str(), value.as_str())))
    }

    /// Returns the static settings, in which each key of `file` that the node would not list is hidden.
    pub(crate) fn properties_for(&self, file: &Properties) -> Properties {
        let unlisted = file.keys().filter(|key| !self.would_list(key));
        self.properties()
            .with_overrides(unlisted.map(|key| (key, HIDDEN)))
    }

    /// Returns the keys that are set to an unknown value.
    pub(crate) fn hidden_keys(&self) -> impl Iterator<Item = &str> {
        let hidden = self.statics.iter().filter(|(_, value)| *value == HIDDEN);
        hidden
            .map(|(key, _)| key.as_str())
            .filter(|key| affects_cluster(key))
    }

    /// Returns true if the node lists `key` whenever it is set.
    fn would_list(&self, key: &str) -> bool {
        let is_declared = || {
            history(key)
                .first()
                .is_some_and(|config| *config.releases.start() <= (0, 11))
        };
        !self.is_partial || self.statics.contains_key(key) || is_declared()
    }

    /// Returns the keys whose value is known to differ in `file`.
    pub(crate) fn differing_keys<'a>(&'a self, file: &'a Properties) -> Vec<&'a str> {
        let keys: BTreeSet<&str> = file
            .keys()
            .chain(self.statics.keys().map(String::as_str))
            .collect();
        let differs = |key: &&str| match (self.statics.get(*key), file.get(key)) {
            // The hand-over omits the settings that have no effect.
            (None, _) => self.would_list(key) && redundancy(file, key).is_none(),
            (Some(own), _) if own == HIDDEN => false,
            (Some(own), Some(other)) if is_opaque(other) => is_opaque(own) && own != other,
            (Some(own), other) => {
                let normalize = |value| normalized(Key::parse(key).name, value, 1);
                other.map(normalize) != Some(normalize(self.references.get(own).unwrap_or(own)))
            }
        };
        keys.into_iter()
            .filter(|key| !IDS.contains(key) && affects_cluster(key))
            .filter(differs)
            .collect()
    }

    /// Returns true if the node runs in migration mode or in KRaft mode.
    pub fn uses_controllers(&self) -> bool {
        Mode::new(&self.properties()).uses_controllers
    }

    /// Returns true if no value is known to differ in `file`.
    pub fn matches(&self, file: &Properties) -> bool {
        self.differing_keys(file).is_empty()
    }

    /// Returns the label of the first file that differs least, among those for the node's mode.
    pub fn closest<'a, T>(&self, files: impl Iterator<Item = (T, &'a Properties)>) -> Option<T> {
        let mode = Mode::new(&self.properties());
        let files = files.filter(|(_, file)| Mode::new(file) == mode);
        files
            .min_by_key(|(_, file)| self.differing_keys(file).len())
            .map(|(label, _)| label)
    }

    /// Reports the values that the file on the host of node `id` has, but neither the node nor the `planned` file.
    /// `name` locates the host's file.
    pub fn edits_on_host(
        &self,
        id: NodeId,
        name: &Path,
        file: &Properties,
        planned: Option<&Properties>,
    ) -> Vec<Finding> {
        if Mode::new(file) != Mode::new(&self.properties()) {
            let problem =
                format!("the file on the host of node {id} is for another stage than the node runs in");
            return vec![Code::FileNotInEffect.at_file(name, problem).with_advice(
                "after a restart without the plan, the node would not serve clients until `apply` restarts it",
                "pause your configuration management, or give it the node's current file from the plan",
            )];
        }
        let changed = self.differing_keys(file).into_iter();
        let lost = changed.filter(|key| planned.is_none_or(|planned| file.get(key) != planned.get(key)));
        let finding = |key| {
            let problem = self.describe(id, key, file);
            Code::FileNotInEffect.at_key(name.display(), key, problem).with_advice(
                "the plan keeps the running value, and its next restart replaces the file",
                "to keep a broker's edit, run `kraft-bridge plan --refresh PLAN --broker-config FILE` with a copy of the file",
            )
        };
        lost.map(finding).collect()
    }

    /// Sets a static value, or removes it if `value` is `None`.
    pub(crate) fn assign(&mut self, key: &str, value: Option<&str>) {
        match value {
            Some(value) => self.statics.insert(key.to_owned(), value.to_owned()),
            None => self.statics.remove(key),
        };
    }

    /// Returns `document` with all known static values.
    pub(crate) fn written_to(&self, mut document: Document) -> Document {
        for (key, value) in self.statics.iter().filter(|(_, value)| *value != HIDDEN) {
            document.set(key, value);
        }
        document
    }

    /// Describes a key's running value and its value in `file`, without secrets.
    pub(crate) fn describe(&self, id: NodeId, key: &str, file: &Properties) -> String {
        let [running, written] = [self.statics.get(key).map(String::as_str), file.get(key)]
            .map(|value| value.map_or_else(|| format!("no {key}"), |value| entry(key, value)));
        format!("node {id} runs with {running}, but the file has {written}")
    }

    /// Reports each key whose value on node `id` is known to differ in `file`.
    pub(crate) fn differences(&self, code: Code, id: NodeId, file: &Properties) -> Vec<Finding> {
        let finding = |key| code.at_key(file.path().display(), key, self.describe(id, key, file));
        // A plan that adopts a migration lists the voters and pins the protocol, which changes nothing.
        let is_equivalent = |key: &&str| {
            code == Code::FileNotInEffect
                && match *key {
                    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS => file.get(key).is_none(),
                    CONTROLLER_QUORUM_VOTERS | INTER_BROKER_PROTOCOL_VERSION => {
                        self.uses_controllers() && !self.statics.contains_key(*key)
                    }
                    _ => false,
                }
        };
        // `resolve_log_dirs` spells out the default.
        let has_same_dirs = log_dirs(file).ok() == log_dirs(&self.properties()).ok();
        self.differing_keys(file)
            .into_iter()
            .filter(|key| !(is_equivalent(key) || *key == LOG_DIRS && has_same_dirs))
            .map(finding)
            .collect()
    }

    /// Writes the known running values into the file of node `id`, and reports each that differed.
    pub fn update(&self, document: &mut Document, id: NodeId) -> Vec<Finding> {
        let file = document.values().clone();
        document.heading("Settings of the running node that its file did not have");
        for key in self.differing_keys(&file) {
            match self.statics.get(key) {
                Some(value) => document.set(key, value),
                None => document.remove(|other| other == key),
            }
        }
        self.differences(Code::RunningValueUsed, id, &file)
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use kraft_bridge_protocol::rpc::ConfigSynonym;

    use super::*;

    fn document(text: &str) -> Document {
        Document::parse(Path::new("f.properties"), text.as_bytes()).unwrap()
    }

    /// Returns what a node reports that was started with these lines. `?` is a sensitive value.
    pub(crate) fn described(text: &str) -> RunningConfig {
        let config = |(key, value): (&str, &str)| DescribedConfig {
            name: key.to_owned(),
            synonyms: vec![ConfigSynonym {
                name: key.to_owned(),
                value: (value != "?").then(|| value.to_owned()),
                source: ConfigSource::StaticBroker,
                ..Default::default()
            }],
            ..Default::default()
        };
        RunningConfig::from_described(&Vec::from_iter(
            document(text).values().with_prefix("").map(config),
        ))
    }

    #[test]
    fn update_keeps_secrets_references_and_equal_lines() {
        let kept = "broker.rack=${env:RACK}\nssl.key.password=a\ndelete.topic.enable = TRUE\n";
        let mut file = document(&format!("{kept}log.retention.hours=168\nlog.retention.bytes=1\n"));
        let running = described(
            "node.id=1\nbroker.rack=r\nssl.key.password=?\ndelete.topic.enable=true\nlog.retention.hours=-1",
        );

        let findings = running.update(&mut file, NodeId(1));

        assert_eq!(
            file.to_bytes(),
            format!("{kept}log.retention.hours=-1\n").as_bytes()
        );
        assert_eq!(
            Vec::from_iter(findings.iter().map(|finding| &finding.problem)),
            [
                "node 1 runs with no log.retention.bytes, but the file has log.retention.bytes=1",
                "node 1 runs with log.retention.hours=-1, but the file has log.retention.hours=168",
            ]
        );
    }

    #[test]
    fn unresolved_reference_matches_itself_and_the_reported_value() {
        let mut running = described("log.dirs=/a");
        running.complete(&described("log.dirs=${env:DIRS}"));
        let files = ["log.dirs=${env:DIRS}", "log.dirs=/a", "log.dirs=/b"];
        assert_eq!(
            files.map(|text| running.matches(document(text).values())),
            [true, true, false]
        );
    }

    #[test]
    fn process_supplies_only_what_the_node_hides() {
        let mut running = described("super.users=?\nlog.retention.hours=5");
        assert!(!running.is_complete());

        running.complete(&described(
            "super.users=User:a\nlog.retention.hours=1\nnum.io.threads=1",
        ));

        assert!(running.is_complete());
        assert_eq!(
            running.statics,
            described("super.users=User:a\nlog.retention.hours=5").statics
        );
    }

    #[test]
    fn file_of_another_stage_on_the_host_is_one_finding() {
        let running = described("process.roles=broker\nlog.retention.hours=1");
        for (text, expected) in [
            (
                "process.roles=broker\nlog.retention.hours=2",
                "the file has log.retention.hours=2",
            ),
            ("zookeeper.connect=a:1", "for another stage"),
        ] {
            let findings = running.edits_on_host(NodeId(1), Path::new("f"), document(text).values(), None);
            assert!(
                findings.len() == 1 && findings[0].problem.contains(expected),
                "{findings:?}"
            );
        }
    }

    #[test]
    fn only_edits_since_the_stop_replace_running_values() {
        let mut running = described("a=running\nb=1\nc=1");
        running.apply_edits(&described("a=1\nb=1\nc=1"), &described("a=1\nb=2\nd=2"));
        assert_eq!(running.statics, described("a=running\nb=2\nd=2").statics);
    }

    #[test]
    fn version_0_does_not_show_that_an_undeclared_key_is_unset() {
        let file = document("super.users=User:a\nlog.retention.hours=1");
        let running = RunningConfig::from_described_v0(&[]);
        assert_eq!(running.differing_keys(file.values()), ["log.retention.hours"]);
    }

    #[test]
    fn variable_of_a_start_script_is_no_setting() {
        let file = document("heap.opts=-Xmx1G\njmx.hostname=kafka\nnum.partitions=2");
        assert_eq!(described("").differing_keys(file.values()), ["num.partitions"]);
    }

    #[test]
    fn node_without_a_redundant_setting_matches_its_file() {
        let file = document("tls.type=JKS\nnum.partitions=1");
        assert!(described("").matches(file.values()));
        assert!(!described("num.partitions=2").matches(file.values()));
    }

    #[test]
    fn relative_log_dirs_become_absolute_in_their_order() {
        let mut running = described("log.dirs=./b,/a");
        running.resolve_log_dirs(&["/a", "/opt/./b"]);
        assert_eq!(running.statics["log.dirs"], "/opt/./b,/a");
    }

    #[test]
    fn default_log_dir_is_written_without_a_finding() {
        let (mut running, mut file) = (described(""), document(""));
        running.resolve_log_dirs(&["/tmp/kafka-logs"]);

        assert_eq!(running.update(&mut file, NodeId(1)), []);
        assert_eq!(file.values().get(LOG_DIRS), Some("/tmp/kafka-logs"));
        assert_eq!(running.update(&mut document("log.dirs=/a"), NodeId(1)).len(), 1);
    }

    #[test]
    fn only_a_storage_error_means_that_a_log_dir_is_offline() {
        for (error_code, usable_bytes, expected) in [
            (ErrorCode::None, -1, None),
            (ErrorCode::None, USABLE_BYTES_MIN, None),
            (ErrorCode::None, 0, Some("has only 0 MiB")),
            (ErrorCode::KafkaStorageError, -1, Some("is offline")),
            (ErrorCode::UnknownServerError, -1, Some("was not checked")),
        ] {
            let mut running = described("");
            running.add_log_dirs(&[DescribeLogDirsResult {
                error_code,
                usable_bytes,
                ..Default::default()
            }]);
            let problem = running.unusable_log_dirs(NodeId(1)).pop().map(|it| it.problem);
            match (&problem, expected) {
                (Some(problem), Some(expected)) => assert!(problem.contains(expected), "{problem}"),
                _ => assert_eq!(problem.as_deref(), expected),
            }
        }
    }
}
