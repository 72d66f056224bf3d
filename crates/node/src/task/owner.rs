//! The user as which a task runs.

use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kraft_bridge_config::{KafkaConfig, Properties, View};
use kraft_bridge_files::user;
use kraft_bridge_log_dir::log_dir_paths;
use kraft_bridge_plan::{Node, Plan, Stage};

use super::Request;

impl Request {
    /// Changes from root to the owner of the node's directories until the process exits, because the task's thread
    /// still runs after a signal. Only the search for the node's process changes back.
    pub(super) fn become_owner(&self, node: &Node) -> std::io::Result<()> {
        user::act_as_owner(&self.directories(node).unwrap_or_default()).map(std::mem::forget)
    }

    /// Returns the node's log directories; `None` if its file is invalid, which the task reports.
    fn directories(&self, node: &Node) -> Option<Vec<PathBuf>> {
        let (path, manifest) = (PathBuf::new(), self.manifest.clone());
        let view = View::LOCAL;
        let file = Plan { path, manifest, view }.config(node, Stage::Final);
        let content = STANDARD.decode(self.files.get(&file)?).ok()?;
        let properties = Properties::decode(&file, &content).ok()?.resolved(&View::LOCAL);
        Some(log_dir_paths(&KafkaConfig::decode(properties).ok()?))
    }
}
