//! Compares the configuration that a node runs with the one that it will run next, in either direction.
//!
//! The rules are those with which `preflight` compares a plan's files with the original ones.

mod started;
#[cfg(test)]
mod tests;

use kraft_bridge_config::keys::{BROKER_ID, INTER_BROKER_PROTOCOL_VERSION, LOG_DIRS, NODE_ID};
use kraft_bridge_config::{KafkaConfig, Properties};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::{ReleaseLine, release_line};
use kraft_bridge_migration::legacy::ConfigMap;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_protocol::NodeId;

use super::context::{Context, Scope};
use super::definitions::{self, LAST_SOURCE};
use super::file::{File, Mode};
use super::{addresses, dynamic_listeners, security, settings, sorted, threads};
use crate::running::is_opaque;
use crate::sequencer::Launch;
use crate::{Manifest, Program, RunningConfig, Stage};

/// A running node, to be compared with files whose config provider references are unresolved.
#[derive(Clone, Copy, Debug)]
pub struct RunningNode<'a> {
    /// The node.
    pub id: NodeId,
    /// The settings that it runs with.
    config: &'a RunningConfig,
    /// The oldest release that it may be running.
    release: ReleaseLine,
    /// The super users that the migration adds, and that a rollback or revert removes.
    node_principals: &'a [String],
}

impl Program {
    /// Returns the newest release that the program may be.
    pub fn newest_release(self, manifest: &Manifest) -> ReleaseLine {
        self.releases(manifest)[1]
    }

    /// Returns the oldest and the newest release that the program may be.
    fn releases(self, manifest: &Manifest) -> [ReleaseLine; 2] {
        let source = release_line(&manifest.source_release).unwrap_or(LAST_SOURCE);
        match self {
            Program::KafkaOld if manifest.is_source_release_exact => [source; 2],
            Program::KafkaOld => [source, LAST_SOURCE],
            Program::KafkaBridge => [LAST_SOURCE; 2],
            Program::KafkaNew | Program::KraftBridge => [manifest.release.line(); 2],
            Program::KafkaRevert(release) => [release.line(); 2],
        }
    }
}

impl Launch {
    /// Returns the launch of a node that turns out to run the file of `stage`.
    pub fn with_stage(self, stage: Stage, manifest: &Manifest) -> Launch {
        let is_same = stage == self.stage || manifest.brokers().all(|node| node.id != self.node);
        let program = if is_same {
            self.program
        } else {
            manifest.broker_program(stage)
        };
        Launch {
            stage,
            program,
            ..self
        }
    }
}

impl<'a> RunningNode<'a> {
    /// Describes a node of a plan that runs `config` since `launch`.
    pub fn new(manifest: &'a Manifest, launch: Launch, config: &'a RunningConfig) -> RunningNode<'a> {
        RunningNode {
            id: launch.node,
            config,
            release: launch.program.releases(manifest)[0],
            node_principals: &manifest.node_principals,
        }
    }

    /// Reports each setting that would change if the node ran `release` with the file `next`. If a controller is
    /// compared with a broker's file, those are the settings that return to the brokers.
    ///
    /// A change that `next` also makes to the file `planned` keeps the code under which `preflight` reports it, so
    /// that it is accepted once.
    pub fn compare(
        &self,
        next: &Properties,
        release: ReleaseLine,
        planned: Option<&Properties>,
    ) -> Vec<Finding> {
        let known = planned
            .map(|planned| self.changes(planned, next, release))
            .unwrap_or_default();
        let mut findings = self.changes(&self.config.properties_for(next), next, release);
        findings.extend(self.lost_protocol(next, release));
        for finding in &mut findings {
            if [Code::SettingChanged, Code::RetentionReduced].contains(&finding.code)
                && !known.contains(finding)
            {
                let mut changed = Code::RestartChangesSetting.at(&finding.path, &finding.problem);
                if finding.code == Code::RetentionReduced {
                    changed.impact = finding.impact.clone();
                }
                if finding.severity != Severity::Blocker {
                    changed.fix = "".into();
                }
                *finding = changed.with_severity(finding.severity);
            }
            finding.problem = format!("node {}: {}", self.id, finding.problem);
        }
        sorted(findings)
    }

    /// Reports a return to a release that lacks the broker's protocol version. Only a lost journal leads to that.
    fn lost_protocol(&self, next: &Properties, release: ReleaseLine) -> Option<Finding> {
        let (key, running) = (INTER_BROKER_PROTOCOL_VERSION, self.config.properties());
        let protocol = running
            .get(key)
            .filter(|version| release_line(version) > Some(release))?;
        let problem = format!(
            "Kafka {}.{} does not support {key}={protocol}",
            release.0, release.1
        );
        Mode::new(&running).uses_zookeeper.then(|| {
            Code::TopologyMismatch.at_key(next.path().display(), key, problem).with_advice(
                "that release may not load the group offsets that newer ones have written",
                "keep the running release: run `kraft-bridge plan` with the brokers' current files and a new --output, \
                 and continue with that plan",
            )
        })
    }

    /// Reports the cluster's `dynamic` configs that a broker would reject at a start of `release` with the KRaft-mode
    /// file `next`. It then applies none of the others either (KAFKA-20890).
    pub fn rejected_dynamic_configs(
        &self,
        dynamic: &ConfigMap,
        next: &Properties,
        release: Release,
    ) -> Vec<Finding> {
        let mode = Mode::new(next);
        // `preflight` reports an invalid file.
        let config = KafkaConfig::decode(self.config.resolve(next)).ok();
        let Some(config) = config.filter(|_| mode.is_broker && !mode.uses_zookeeper) else {
            return Vec::new();
        };
        let mut comparable = dynamic.clone();
        comparable.retain(|key, value| {
            next.get(key)
                .is_none_or(|own| !is_opaque(own) && !is_opaque(value))
        });
        let cluster = self.cluster(comparable);
        let threads = threads::finding(&config, &cluster, release).into_iter();
        threads
            .chain(dynamic_listeners::finding(&config, &cluster))
            .collect()
    }

    fn cluster(&self, dynamic: ConfigMap) -> LegacyCluster {
        LegacyCluster {
            broker_configs: [(Some(self.id), dynamic)].into(),
            ..LegacyCluster::default()
        }
    }

    /// Reports each `--override` in the start `command` that would shorten the retention in `file`.
    ///
    /// A broker deletes messages soon after its start, so [`RunningNode::overrides`] can be too late. The quoting of
    /// `command` is unknown, but these values need none.
    pub fn shortened_retention(&self, file: &Properties, command: &str) -> Vec<Finding> {
        let is_syntax = |c: char| c.is_whitespace() || "'\"\\;".contains(c);
        let overrides = command.split("--override").skip(1).filter_map(|rest| {
            let argument = rest
                .trim_start_matches('=')
                .split(is_syntax)
                .find(|word| !word.is_empty())?;
            argument
                .split_once('=')
                .filter(|(key, value)| settings::is_retention(key) && !value.contains('$'))
        });
        let mut findings = self.changes(file, &file.with_overrides(overrides), self.release);
        findings.retain(|finding| finding.code == Code::RetentionReduced);
        for finding in &mut findings {
            finding.code = Code::RestartChangesSetting;
            finding.problem = format!("node {}: {}, from --override", self.id, finding.problem);
            finding.fix =
                "remove the --override from the start command of the program that reads this file".into();
        }
        findings
    }

    /// Reports the settings with which `next` would delete data that the node retains.
    pub fn reduced_retention(&self, next: &Properties) -> Vec<Finding> {
        let mut findings = self.changes(&self.config.properties_for(next), next, self.release);
        findings.retain(|finding| finding.code == Code::RetentionReduced);
        findings
    }

    /// Reports the keys of the node's `file` in the plan whose value it does not run with.
    pub fn ineffective_edits(&self, file: &Properties) -> Vec<Finding> {
        self.config.differences(Code::FileNotInEffect, self.id, file)
    }

    fn changes(&self, old: &Properties, next: &Properties, release: ReleaseLine) -> Vec<Finding> {
        let (old, next) = (&self.config.resolve(old), &self.config.resolve(next));
        let cluster = self.cluster(self.config.dynamic.clone());
        let mut context = Context::new(Scope::Restart, &cluster, Vec::new());
        context.source = self.release;
        let file = self.file(next, release);
        if file.is_broker && !Mode::new(old).is_broker {
            return settings::returning_to_broker(&file, old, &context);
        }
        let mut findings = settings::of_node(&file, old, &context);
        findings.extend(security::access_changes(&file, old, self.node_principals));
        findings.extend(addresses::changes(&file, old, &context));
        findings.extend(other_id(&file));
        // `preflight` reports the defaults of a newer release.
        if file.line < self.release {
            let defaults = settings::changed_defaults(&[file], Some(old), &context);
            findings.extend(defaults.map(|finding| {
                finding.with_advice("the old defaults apply", "to keep a default, set it in this file")
            }));
        }
        findings
    }

    fn file(&self, next: &Properties, release: ReleaseLine) -> File<'static> {
        let mode = Mode::new(next);
        File {
            properties: next.clone(),
            config: None,
            id: self.id,
            is_broker: mode.is_broker,
            is_controller: mode.is_controller,
            stage: match (mode.uses_zookeeper, mode.uses_controllers) {
                (true, false) => Stage::Original,
                (true, true) => Stage::Migration,
                (false, _) => Stage::Final,
            },
            release: Release::NEWEST,
            line: definitions::nearest(release),
            is_kraft_bridge: false,
            is_local: false,
            original: None,
        }
    }
}

/// Compares a broker's KRaft-mode settings with the file that it runs `release` with after `revert-broker`. Another
/// id or other log directories cannot be accepted, because the directories are written for them.
pub fn reverted_broker(
    id: NodeId,
    config: &RunningConfig,
    next: &Properties,
    release: ZkRelease,
) -> Vec<Finding> {
    let node = RunningNode {
        id,
        config,
        release: Release::NEWEST.line(),
        node_principals: &[],
    };
    let mut findings = node.compare(next, release.line(), None);
    for finding in &mut findings {
        if matches!(finding.key(), Some(BROKER_ID | LOG_DIRS)) {
            *finding = Code::RevertConfigDiffers.at(&finding.path, &finding.problem);
        }
    }
    findings
}

/// Without an id, or with -1, a broker takes it from `meta.properties`.
fn other_id(file: &File<'_>) -> Option<Finding> {
    [BROKER_ID, NODE_ID].into_iter().find_map(|key| {
        let id = NodeId(file.properties.get(key)?.parse().ok().filter(|id| *id >= 0)?);
        let problem = format!("{key} would change from {} to {id}", file.id);
        (id != file.id).then(|| file.at(Code::SettingChanged, key, problem))
    })
}
