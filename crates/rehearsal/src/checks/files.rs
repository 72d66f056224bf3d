//! Checks that the target Kafka accepts the final file of every node as it is. The started nodes run with rewritten
//! files, which hide mistakes in listeners, voters, directories and the disabled keys.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::environment::is_environment_file;
use kraft_bridge_config::keys::CONFIG_PROVIDERS;
use kraft_bridge_protocol::text::short_list;

use super::{Cluster, node_list};
use crate::copies::LOCAL_PROVIDERS;
use crate::inspector::{Inspected, Inspection, inspect};
use crate::nodes::{PlannedNode, Settings, encode, settings};
use crate::process::excerpt;
use crate::report::{Check, Status};

pub(super) const NAME: &str = "files";

impl Cluster<'_> {
    /// Returns one check for each distinct result.
    pub(super) async fn check_files(&self) -> anyhow::Result<Vec<Check>> {
        let files = self.planned.iter().map(|node| self.properties_file(node));
        let inspections: Vec<_> = files.map_ok(Inspection::Config).try_collect()?;
        let results = inspect(self.launcher, self.scratch, NAME, &inspections).await?;
        let mut groups = BTreeMap::<_, Vec<&PlannedNode>>::new();
        for (node, result) in self.planned.iter().zip(results) {
            let resolved = settings(&node.config.properties);
            let log = excerpt(&result.problems, &resolved);
            groups
                .entry((outcome(&resolved, &result), log))
                .or_default()
                .push(node);
        }
        let checks = groups.into_iter().map(|(((status, text), log), nodes)| {
            let message = format!(
                "the final file of {} {text}",
                node_list(nodes.iter().map(|node| node.id()))
            );
            Check {
                log,
                ..Check::for_file(NAME, status, message, nodes[0].file())
            }
        });
        Ok(checks.collect())
    }

    /// Returns the plan's own file, unless it is an environment file, or has names that cannot be resolved on this host.
    fn properties_file(&self, node: &PlannedNode) -> anyhow::Result<PathBuf> {
        let file = node.file();
        let content = fs::read(file).with_context(|| format!("cannot read {}", file.display()))?;
        let mut values = settings(&node.config.properties);
        if !self.plan.view.is_local() || !can_run_providers(&values) {
            values.remove(CONFIG_PROVIDERS);
        } else if is_environment_file(&content) {
            values = settings(&Properties::decode(file, &content)?);
        } else {
            return Ok(file.to_owned());
        }
        let name = format!("final-{}.properties", node.id());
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
