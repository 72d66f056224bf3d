//! Applies the difference between two generated files to a file that may have been edited.

use kraft_bridge_config::keys::{
    ADVERTISED_LISTENERS, KRAFT_BRIDGE_METRICS_ADDRESS, LISTENERS, METADATA_LOG_DIR, SUPER_USERS,
};
use kraft_bridge_config::super_users;
use kraft_bridge_diagnostics::{Code, Finding};

use super::Draft;
use crate::document::Document;
use crate::generate::Generated;
use crate::generate::original::{STAGE_KEYS, is_quorum_key};
use crate::replaced::changed_keys;
use crate::{Node, Stage};

/// Each password of a store, with a key that locates the store or has its content.
const STORES: [(&str, &str); 4] = [
    ("key.password", "keystore.key"),
    ("key.password", "keystore.location"),
    ("keystore.password", "keystore.location"),
    ("truststore.password", "truststore.location"),
];

impl Draft {
    /// Merges the changes since `before` into the nodes' files, and creates the missing ones. Those of existing
    /// controllers come from `shared`.
    pub(super) fn merge_nodes(
        &mut self,
        old: &Draft,
        before: &Generated,
        shared: &Generated,
        after: &Generated,
    ) {
        for (&(id, stage), new) in &after.configs {
            let Some(node) = self.manifest.node(id) else {
                continue;
            };
            let stages = &mut self.nodes.entry(id).or_default().stages;
            match stages.get_mut(&stage).zip(before.configs.get(&(id, stage))) {
                Some((file, base)) => {
                    let shared = shared.configs.get(&(id, stage)).filter(|_| node.broker.is_none());
                    self.findings.extend(merge(file, base, shared.unwrap_or(new)));
                }
                None => {
                    stages.insert(stage, old.with_edits_of_peer(new, node, stage, before));
                }
            }
        }
    }

    /// Returns a new node's file with the manual edits that it must share with the other nodes of its role.
    fn with_edits_of_peer(&self, new: &Document, node: &Node, stage: Stage, before: &Generated) -> Document {
        let mut file = new.clone();
        let mut peers = self.manifest.nodes.iter();
        if let Some(peer) = peers.find(|peer| peer.broker.is_some() == node.broker.is_some()) {
            let edited = self.nodes[&peer.id].stages[&stage].values();
            for key in changed_keys(before.configs[&(peer.id, stage)].values(), edited) {
                let is_own = [LISTENERS, ADVERTISED_LISTENERS, METADATA_LOG_DIR].contains(&key)
                    || STAGE_KEYS.contains(&key);
                if is_quorum_key(edited, key) || node.broker.is_none() && !is_own {
                    file.assign(key, edited.get(key));
                }
            }
        }
        file
    }
}

/// Makes the changes from `before` to `after` in `file`, and reports those that a manual edit prevents.
pub(super) fn merge(file: &mut Document, before: &Document, after: &Document) -> Vec<Finding> {
    for (name, value) in after.variables() {
        let old = before.variable(name);
        if file.is_environment() && old != Some(value) && file.variable(name) == old {
            file.set_variable(name, value);
        }
    }
    let mut findings = Vec::new();
    for key in changed_keys(before.values(), after.values()) {
        if key == KRAFT_BRIDGE_METRICS_ADDRESS || agree(file, after, key) {
            continue;
        }
        let stores = STORES
            .iter()
            .filter_map(|(password, location)| Some(format!("{}{location}", key.strip_suffix(password)?)));
        let mut related = [key.to_owned()].into_iter().chain(stores);
        let edited = related.find(|key| !agree(file, before, key) && !agree(file, after, key));
        match edited.filter(|_| !STAGE_KEYS.contains(&key)) {
            Some(edited) => {
                let problem = format!("{key} has changed, but this file has its own value for {edited}");
                findings.push(Code::EditKept.at_key(file.values().path().display(), key, problem));
            }
            None => file.assign(key, after.values().get(key)),
        }
    }
    findings
}

fn agree(first: &Document, second: &Document, key: &str) -> bool {
    let [first, second] = [first, second].map(|file| file.values().get(key));
    first == second || key == SUPER_USERS && first.map(super_users) == second.map(super_users)
}
