//! The differences between each node's original file and the file that it was last started with.

use std::collections::{BTreeMap, BTreeSet};

use kraft_bridge_migration::secrets::shown;
use kraft_bridge_plan::document::Document;
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

/// The files of one node.
pub(crate) struct NodeSettings {
    pub(crate) node: NodeId,
    /// `None` for a new node.
    pub(crate) before: Option<Document>,
    pub(crate) after: Document,
}

/// A change that is the same on several nodes. A value is `None` if the key is not set.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SettingChange {
    pub(crate) key: String,
    pub(crate) before: Option<String>,
    pub(crate) after: Option<String>,
    pub(crate) nodes: Vec<NodeId>,
}

/// Returns the changes by key, first those of the brokers and then the settings of the new nodes.
pub(super) fn changes(settings: &[NodeSettings]) -> Vec<SettingChange> {
    let mut changes = BTreeMap::<_, Vec<NodeId>>::new();
    for NodeSettings { node, before, after } in settings {
        let files = [before.as_ref().map(Document::values), Some(after.values())];
        for key in BTreeSet::from_iter(files.into_iter().flatten().flat_map(|file| file.keys())) {
            let values = files.map(|file| file?.get(key));
            if values[0] != values[1] {
                let values = values.map(|value| Some(describe(*node, key, value?)));
                changes
                    .entry((before.is_none(), key.to_owned(), values))
                    .or_default()
                    .push(*node);
            }
        }
    }
    let changes = changes.into_iter();
    changes
        .map(|((_, key, [before, after]), nodes)| SettingChange {
            key,
            before,
            after,
            nodes,
        })
        .collect()
}

/// Returns a value for the report, in a form that is the same for several nodes.
fn describe(node: NodeId, key: &str, value: &str) -> String {
    match key {
        "broker.id" | "node.id" if value == node.to_string() => "[the node's id]",
        _ => shown(key, value),
    }
    .to_owned()
}
