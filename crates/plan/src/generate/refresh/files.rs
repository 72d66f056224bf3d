//! Converts between a draft and the files of a plan directory.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_config::View;
use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names, parent};
use kraft_bridge_protocol::{NodeId, Secret};

use super::{Draft, NodeFiles};
use crate::document::Document;
use crate::generate::{GenerateError, Generated};
use crate::{Node, Plan, Replaced, Stage};

impl Draft {
    /// Takes the files of a new plan. `jaas_file` is the brokers' JAAS file.
    pub fn new(generated: &Generated, jaas_file: Option<&Path>, view: &View) -> Draft {
        let mut nodes = BTreeMap::<NodeId, NodeFiles>::new();
        for ((id, stage), document) in &generated.configs {
            let files = nodes.entry(*id).or_default();
            files.stages.insert(*stage, document.clone());
            files.given = generated.given.get(id).cloned();
        }
        let mut draft = Draft {
            manifest: generated.manifest.clone(),
            broker_client: generated.broker_client.clone(),
            controller_client: generated.controller_client.clone(),
            metrics_ports: generated.metrics_ports.clone(),
            findings: Vec::new(),
            nodes,
            jaas_file: jaas_file.map(Path::to_owned),
            view: view.clone(),
        };
        draft.absorb_jaas_files(false);
        draft
    }

    /// Reads the files of a plan.
    ///
    /// # Errors
    ///
    /// [`GenerateError`] if a file is missing or malformed.
    pub fn load(plan: &Plan) -> Result<Draft, GenerateError> {
        let nodes = plan.manifest.nodes.iter();
        let nodes = nodes.map(|node| NodeFiles::load(plan, node).map(|files| (node.id, files)));
        let mut draft = Draft {
            manifest: plan.manifest.clone(),
            broker_client: Document::load(&plan.broker_client())?,
            controller_client: Document::load(&plan.controller_client())?,
            metrics_ports: BTreeMap::new(),
            findings: Vec::new(),
            nodes: nodes.collect::<Result<_, _>>()?,
            jaas_file: plan.existing_zookeeper_jaas(),
            view: plan.view.clone(),
        };
        // A plan of version 0.3.0 has no record of them.
        draft.absorb_jaas_files(false);
        Ok(draft)
    }

    /// Returns the configuration files of all nodes.
    pub fn configs(&self) -> BTreeMap<(NodeId, Stage), Document> {
        let nodes = self.nodes.iter();
        let files = nodes.flat_map(|(id, files)| {
            files
                .stages
                .iter()
                .map(|(stage, file)| ((*id, *stage), file.clone()))
        });
        files.collect()
    }

    /// Returns the manifest and the files of the nodes and clients, by their paths relative to the plan. With
    /// `old`, returns only those that have to be written, in the order that their modification times must have.
    ///
    /// # Errors
    ///
    /// Fails if the path of a given file is not UTF-8.
    pub fn files(&self, old: Option<&Draft>) -> serde_json::Result<Vec<(PathBuf, Vec<u8>)>> {
        let old = BTreeMap::from_iter(old.map(|old| old.files(None)).transpose()?.unwrap_or_default());
        let plan = Plan {
            path: PathBuf::new(),
            manifest: self.manifest.clone(),
            view: self.view.clone(),
        };
        let mut files = Vec::new();
        let mut add = |path: PathBuf, content: Vec<u8>, is_forced: bool| {
            let is_written = is_forced || old.get(&path) != Some(&content);
            files.extend(is_written.then_some((path, content)));
            is_written
        };
        for node in &self.manifest.nodes {
            let (own, mut has_changed) = (&self.nodes[&node.id], false);
            for (stage, file) in &own.stages {
                // `revert` takes an original that is newer than its own file for an edit in the wrong place.
                let is_forced = has_changed && matches!(stage, Stage::Revert(_));
                has_changed |= add(plan.config(node, *stage), file.to_bytes(), is_forced);
            }
            if let Some(given) = &own.given {
                add(plan.given(node.id), given.to_bytes(), false);
            }
            if let Some(Secret(text)) = &own.jaas {
                add(plan.given_jaas(node.id), text.clone().into_bytes(), false);
            }
            if own.replaced != Replaced::default() {
                add(
                    plan.replaced(node.id),
                    serde_json::to_vec(&own.replaced)?,
                    has_changed,
                );
            }
        }
        add(plan.broker_client(), self.broker_client.to_bytes(), false);
        add(plan.controller_client(), self.controller_client.to_bytes(), false);
        let manifest = serde_json::to_string_pretty(&self.manifest)? + "\n";
        add(Plan::MANIFEST.into(), manifest.into_bytes(), false);
        Ok(files)
    }
}

impl NodeFiles {
    fn load(plan: &Plan, node: &Node) -> Result<NodeFiles, GenerateError> {
        let last = plan.config(node, Stage::Final);
        let names = list_names(parent(&last)).map_err(FileError::at(parent(&last), "list"))?;
        let reverts = names.iter().filter_map(|name| {
            let stage = Stage::Revert(name.strip_prefix("revert-")?.rsplit_once('.')?.0.parse().ok()?);
            (node.broker.is_some() && stage.file_name(node.form) == *name).then_some(stage)
        });
        let stages = plan.manifest.stages(node).into_iter().chain(reverts);
        let stages = stages.map(|stage| Document::load(&plan.config(node, stage)).map(|file| (stage, file)));
        let optional = |path: PathBuf| path.exists().then(|| Document::load(&path)).transpose();
        let jaas = plan.given_jaas(node.id);
        let jaas = if_exists(fs::read_to_string(&jaas)).map_err(FileError::at(&jaas, "read"))?;
        Ok(NodeFiles {
            stages: stages.collect::<Result<_, _>>()?,
            given: optional(plan.given(node.id))?,
            jaas: jaas.map(Secret),
            started_with: optional(plan.started_with(node.id))?,
            replaced: Replaced::load(plan, node.id)?,
        })
    }
}
