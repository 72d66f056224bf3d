//! Checks that Kafka accepts the generated files of every node as they are. The started nodes run with rewritten
//! files, which hide mistakes in listeners, voters, directories and the disabled keys.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::environment::is_environment_file;
use kraft_bridge_config::keys::CONFIG_PROVIDERS;
use kraft_bridge_plan::{Form, Node, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::{Cluster, node_list};
use crate::copies::LOCAL_PROVIDERS;
use crate::inspector::{Inspected, Inspection, inspect};
use crate::java::Launcher;
use crate::nodes::{Settings, encode, settings};
use crate::process::excerpt;
use crate::report::{Check, Status};

pub(super) const NAME: &str = "files";

/// A file of the plan.
struct NodeFile {
    node: NodeId,
    stage: Stage,
    /// Its settings, with the references that this host can resolve.
    resolved: Settings,
    path: PathBuf,
}

impl Cluster<'_> {
    /// Returns one check for each stage and distinct result.
    pub(super) async fn check_files(&self) -> anyhow::Result<Vec<Check>> {
        let finals = self.planned.iter().map(|node| NodeFile {
            node: node.id(),
            stage: Stage::Final,
            resolved: settings(&node.config.properties),
            path: node.file().to_owned(),
        });
        let mut checks = self
            .validate(self.launcher, "final", &finals.collect_vec())
            .await?;
        let mut given = Vec::from_iter(&self.earlier);
        given.push(self.launcher);
        for (line, launches) in self.plan.manifest.intermediate_files() {
            let Some(launcher) = given.iter().find(|launcher| launcher.line == line) else {
                continue;
            };
            let files: Vec<_> = launches
                .into_iter()
                .map(|(node, stage)| self.load(node, stage))
                .try_collect()?;
            checks.extend(self.validate(launcher, &launcher.version, &files).await?);
        }
        Ok(checks)
    }

    fn load(&self, node: &Node, stage: Stage) -> anyhow::Result<NodeFile> {
        Ok(NodeFile {
            node: node.id,
            stage,
            resolved: settings(&self.plan.load_config(node, stage)?),
            path: self.plan.config(node, stage),
        })
    }

    /// Validates `files` in one JVM. `name` identifies its own files.
    async fn validate(
        &self,
        launcher: &Launcher,
        name: &str,
        files: &[NodeFile],
    ) -> anyhow::Result<Vec<Check>> {
        let paths = files.iter().map(|file| self.properties_file(file));
        let inspections: Vec<_> = paths.map_ok(Inspection::Config).try_collect()?;
        let results = inspect(launcher, self.scratch, &format!("{NAME}-{name}"), &inspections).await?;
        let mut groups = BTreeMap::<_, Vec<&NodeFile>>::new();
        for (file, result) in files.iter().zip(results) {
            let log = excerpt(&result.problems, &file.resolved);
            let key = (file.stage, outcome(&file.resolved, &result), log);
            groups.entry(key).or_default().push(file);
        }
        let checks = groups.into_iter().map(|((stage, (status, text), log), files)| {
            let subject = match stage {
                Stage::Final => "the final file".to_owned(),
                _ => format!(
                    "on Kafka {}, {}",
                    launcher.version,
                    stage.file_name(Form::Properties)
                ),
            };
            let message = format!(
                "{subject} of {} {text}",
                node_list(files.iter().map(|file| file.node))
            );
            Check {
                log,
                ..Check::for_file(NAME, status, message, &files[0].path)
            }
        });
        Ok(checks.collect())
    }

    /// Returns the plan's own file, unless it is an environment file, or has names that cannot be resolved on this host.
    fn properties_file(&self, file: &NodeFile) -> anyhow::Result<PathBuf> {
        let path = &file.path;
        let content = fs::read(path).with_context(|| format!("cannot read {}", path.display()))?;
        let mut values = file.resolved.clone();
        if !self.plan.view.is_local() || !can_run_providers(&values) {
            values.remove(CONFIG_PROVIDERS);
        } else if is_environment_file(&content) {
            values = settings(&Properties::decode(path, &content)?);
        } else {
            return Ok(path.clone());
        }
        let name = format!("{}-{}", file.node, file.stage.file_name(Form::Properties));
        self.scratch.write(name, encode(&values))
    }
}

/// Returns false if a provider might connect to another system, or needs a file or variable of another host.
fn can_run_providers(resolved: &Settings) -> bool {
    let mut classes = resolved
        .iter()
        .filter(|(key, _)| key.starts_with(CONFIG_PROVIDERS) && key.ends_with(".class"));
    classes.all(|(_, class)| class.starts_with(LOCAL_PROVIDERS)) && unresolved_keys(resolved).is_empty()
}

fn unresolved_keys(resolved: &Settings) -> Vec<&str> {
    let references = resolved
        .iter()
        .filter(|(_, value)| value.contains("${") && resolved.contains_key(CONFIG_PROVIDERS));
    references.map(|(key, _)| key.as_str()).collect()
}

/// Returns the status of a file, and the words that follow its name.
fn outcome(resolved: &Settings, result: &Inspected) -> (Status, String) {
    let unresolved = unresolved_keys(resolved);
    let needs_provider = |text: &str| {
        let keys = short_list(&unresolved);
        (
            Status::NotChecked,
            format!("{text} the values that config providers supply for {keys}"),
        )
    };
    let is_about_reference = unresolved
        .iter()
        .any(|key| result.problems.contains(key) || result.problems.contains("${"));
    match result.status {
        Status::Passed if unresolved.is_empty() => (Status::Passed, "passes Kafka's validation".to_owned()),
        Status::Passed => needs_provider("passes Kafka's validation, but without"),
        _ if is_about_reference => needs_provider("cannot be validated without"),
        _ => (Status::Failed, "is rejected by Kafka".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::nodes::testing::node;

    fn with_provider(class: &str, line: &str) -> Settings {
        let lines = format!("config.providers=p\nconfig.providers.p.class={class}\n{line}");
        settings(&node(1, "b1", &lines).config.properties)
    }

    #[test]
    fn only_kafkas_providers_run_and_only_with_their_values() {
        let file = format!("{LOCAL_PROVIDERS}FileConfigProvider");
        assert!(can_run_providers(&with_provider(&file, "")));
        assert!(!can_run_providers(&with_provider(&file, "a=${p:/none:a}")));
        assert!(!can_run_providers(&with_provider("com.example.Vault", "")));
    }

    #[test]
    fn unresolved_reference_neither_passes_nor_hides_other_errors() {
        let resolved = with_provider("com.example.Vault", "num.io.threads=${p:threads}");
        for (status, problems, expected) in [
            (Status::Passed, "", Status::NotChecked),
            (
                Status::Failed,
                "num.io.threads is not a number",
                Status::NotChecked,
            ),
            (Status::Failed, "listeners has an empty value", Status::Failed),
        ] {
            let problems = problems.to_owned();
            assert_eq!(outcome(&resolved, &Inspected { status, problems }).0, expected);
        }
    }
}
