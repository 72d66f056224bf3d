//! The differences between the generated files and the files that they are derived from.

use std::collections::BTreeMap;
use std::fmt;

use anstyle::{AnsiColor, Style};
use itertools::Itertools;
use kraft_bridge_config::keys::KRAFT_BRIDGE_METRICS_ADDRESS;
use kraft_bridge_plan::document::{Document, Line};
use kraft_bridge_plan::generate::Draft;
use kraft_bridge_plan::{Manifest, Node, Stage};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::Escaped;
use kraft_bridge_terminal::Terminal;
use serde::Serialize;

/// The keys whose values are expected to differ between brokers, and between controllers.
const BROKER_IDENTITY: &[&str] = &["broker.id", "node.id"];
const CONTROLLER_IDENTITY: &[&str] = &[
    KRAFT_BRIDGE_METRICS_ADDRESS,
    "advertised.listeners",
    "listeners",
    "log.dirs",
    "node.id",
];

/// The files of all nodes.
type Configs = BTreeMap<(NodeId, Stage), Document>;

/// The changes in one stage of one or more nodes.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Change {
    /// `broker` or `controller`.
    role: &'static str,
    /// The nodes whose changes differ only in their identity. The lines are those of the first. Empty for a client.
    nodes: Vec<NodeId>,
    /// Name of the generated file.
    file: String,
    /// Name of the file that it is compared with; `None` for a new file, or for its previous version.
    compared_with: Option<String>,
    /// The removed and added lines, which start with `-` and `+`. Secrets are redacted.
    lines: Vec<String>,
    /// The lines without the values that identify a node.
    #[serde(skip)]
    pattern: Vec<String>,
}

/// Returns the distinct changes for the final files, and for those of migration mode.
pub(super) fn distinct(manifest: &Manifest, configs: &Configs) -> Vec<Change> {
    let files = manifest
        .nodes
        .iter()
        .cartesian_product([Stage::Final, Stage::Migration]);
    grouped(files.filter_map(|(node, stage)| Change::new(configs, node, stage)))
}

/// Returns the distinct changes that a refresh has made to existing files.
pub(super) fn between(old: &Draft, new: &Draft) -> Vec<Change> {
    let change = |role, nodes, file, old: &Document, new: &Document| {
        let lines = changed_lines(old.lines(), new.lines())
            .iter()
            .map(shown)
            .collect_vec();
        (!lines.is_empty()).then(|| Change {
            role,
            nodes,
            file,
            compared_with: None,
            pattern: lines.clone(),
            lines,
        })
    };
    let before = old.configs();
    let mut changes = grouped(new.configs().iter().filter_map(|(&(id, stage), file)| {
        let node = new.manifest.node(id)?;
        let role = node.broker.as_ref().map_or("controller", |_| "broker");
        change(
            role,
            vec![id],
            stage.file_name(node.form),
            before.get(&(id, stage))?,
            file,
        )
    }));
    for (role, old, new) in [
        ("broker", &old.broker_client, &new.broker_client),
        ("controller", &old.controller_client, &new.controller_client),
    ] {
        changes.extend(change(
            role,
            Vec::new(),
            format!("{role}-client.properties"),
            old,
            new,
        ));
    }
    changes
}

fn shown((sign, line): &(char, Line)) -> String {
    format!("{sign}{}", line.redacted())
}

/// Combines the changes that are the same for several nodes.
fn grouped(all: impl Iterator<Item = Change>) -> Vec<Change> {
    let mut changes = Vec::<Change>::new();
    for change in all {
        let is_same = |other: &&mut Change| other.file == change.file && other.pattern == change.pattern;
        match changes.iter_mut().find(is_same) {
            Some(same) => same.nodes.extend(change.nodes),
            None => changes.push(change),
        }
    }
    changes
}

impl Change {
    /// Returns `None` if the node has no file for the stage.
    fn new(configs: &Configs, node: &Node, stage: Stage) -> Option<Change> {
        let (role, identity, base) = match node.broker {
            Some(_) => ("broker", BROKER_IDENTITY, Some(Stage::Original)),
            None => (
                "controller",
                CONTROLLER_IDENTITY,
                (stage != Stage::Final).then_some(Stage::Final),
            ),
        };
        let lines = |stage| configs.get(&(node.id, stage)).map(Document::lines);
        let (old, new) = (base.and_then(lines).unwrap_or_default(), lines(stage)?);
        let changed = changed_lines(old, new);
        let pattern = changed.iter().map(|change| match change.1.key() {
            Some(key) if identity.contains(&key) => key.to_owned(),
            _ => shown(change),
        });
        Some(Change {
            role,
            nodes: vec![node.id],
            file: stage.file_name(node.form),
            compared_with: base.map(|base| base.file_name(node.form)),
            lines: changed.iter().map(shown).collect(),
            pattern: pattern.collect(),
        })
    }

    /// Returns a paragraph of the runbook.
    pub(super) fn markdown(&self) -> String {
        let lines = self.lines.iter().map(|line| Escaped(line).to_string() + "\n");
        format!("\n{}\n\n```diff\n{}```\n", self.heading(), lines.format(""))
    }

    fn heading(&self) -> String {
        let mut heading = match self.nodes.first() {
            Some(id) => format!("{} {id}: {}", self.role, self.file),
            None => self.file.clone(),
        };
        if let Some(base) = &self.compared_with {
            heading += &format!(", compared with {base}");
        }
        if self.nodes.len() > 1 {
            heading += &format!(" (likewise for {})", self.nodes[1..].iter().join(", "));
        }
        heading
    }
}

/// Returns the removed and added lines with their signs, except for empty lines.
fn changed_lines(old: &[Line], new: &[Line]) -> Vec<(char, Line)> {
    let changes = diff::slice(old, new)
        .into_iter()
        .filter_map(|change| match change {
            diff::Result::Left(line) => Some(('-', line.clone())),
            diff::Result::Right(line) => Some(('+', line.clone())),
            diff::Result::Both(..) => None,
        });
    changes.filter(|(_, line)| !line.redacted().is_empty()).collect()
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let terminal = Terminal::stdout();
        writeln!(
            f,
            "{}",
            terminal.paint(Style::new().bold(), &terminal.wrap(&self.heading(), 0, 2))
        )?;
        for line in &self.lines {
            let color = if line.starts_with('-') {
                AnsiColor::Red
            } else {
                AnsiColor::Green
            };
            writeln!(
                f,
                "  {}",
                terminal.paint(color.on_default(), &Escaped(line).to_string())
            )?;
        }
        Ok(())
    }
}
