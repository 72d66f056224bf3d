//! The nodes whose directories are on this host.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::log_dirs;
use kraft_bridge_plan::{Node, Plan, Stage};
use kraft_bridge_protocol::NodeId;

/// Returns the nodes whose directories are on this host.
///
/// A path alone proves nothing, because hosts use the same paths. A node is local if its address is, or if the
/// cluster runs in containers or network namespaces that share this host's file system. That is the case if every
/// broker has directories of its own here, although some broker has another address.
pub(super) fn nodes(plan: &Plan) -> anyhow::Result<BTreeSet<NodeId>> {
    let mut directories = Vec::new();
    for broker in plan.manifest.brokers() {
        let file = plan.load_config(broker, Stage::Final)?;
        directories.extend(log_dirs(&file)?);
    }
    let hosts = local_hosts(plan);
    let has_local_address = |node: &Node| hosts.contains(&*node.host);
    let shares_file_system = directories.iter().all_unique()
        && directories.iter().all(|path| path.is_dir())
        && !plan.manifest.brokers().all(has_local_address);
    let nodes = plan.manifest.nodes.iter();
    let local = nodes.filter(|node| shares_file_system || has_local_address(node));
    Ok(local.map(|node| node.id).collect())
}

/// Returns the nodes' hosts that are addresses of this host.
pub fn local_hosts(plan: &Plan) -> BTreeSet<String> {
    let hosts = plan.manifest.nodes.iter().map(|node| node.host.to_string());
    // The view of a plan for hosts has the stores of only the first broker.
    hosts
        .filter(|host| !plan.has_hosts() && plan.view.route.is_local(host))
        .collect()
}
