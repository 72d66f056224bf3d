//! The inputs of the rules for one node, apart from its [`Reading`].

use std::collections::BTreeMap;

use kraft_bridge_config::Properties;
use kraft_bridge_migration::legacy::ConfigMap;
use kraft_bridge_plan::sequencer::Launch;
use kraft_bridge_plan::{Manifest, Replaced, RunningConfig, Stage};
use kraft_bridge_protocol::NodeId;

use super::Reading;

/// The plan's files and the cluster's dynamic configs for one node.
#[derive(Default)]
pub(crate) struct Inputs {
    /// The file of each launch that the rule compares. Config providers stay unresolved, because they refer to another host.
    pub(crate) files: BTreeMap<(NodeId, Stage), Properties>,
    /// The values that `plan --refresh` has replaced.
    pub(crate) replaced: Replaced,
    /// The node's dynamic configs in the cluster's metadata; `None` if they are unknown.
    pub(crate) dynamic: Option<ConfigMap>,
}

/// Returns `launch`, and then the node's launch for each stage of the migration.
pub(crate) fn alternatives(manifest: &Manifest, launch: Launch) -> Vec<Launch> {
    let stages = manifest
        .node(launch.node)
        .into_iter()
        .flat_map(|node| manifest.stages(node));
    let stages = [launch.stage].into_iter().chain(stages);
    stages.map(|stage| launch.with_stage(stage, manifest)).collect()
}

impl Inputs {
    pub(super) fn file(&self, launch: Launch) -> &Properties {
        let file = self.files.get(&(launch.node, launch.stage));
        file.expect("a check reads the file of each launch that its rule compares")
    }

    /// Returns the launch whose file fits a node's settings best, among the [`alternatives`]. The journal's is wrong if it
    /// was derived from the cluster, or if the node was restarted with another file.
    pub(super) fn closest(&self, manifest: &Manifest, launch: Launch, config: &RunningConfig) -> Launch {
        let alternatives = alternatives(manifest, launch).into_iter();
        let files = alternatives.map(|other| (other, self.file(other)));
        config.closest(files).unwrap_or(launch)
    }

    /// Gives a reading the launch that fits it, and the changes of `plan --refresh`.
    pub(crate) fn align(&self, manifest: &Manifest, reading: &mut Reading) {
        reading.launch = self.closest(manifest, reading.launch, &reading.config);
        reading.config = self
            .replaced
            .applied_to(&reading.config, self.file(reading.launch));
    }
}
