//! Dumps `quorum-state` and `meta.properties` as one line each.

use std::path::Path;
use std::{fmt, fs};

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_protocol::{Epoch, NodeId, Uuid};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use kraft_bridge_raft::storage::quorum_state::{QuorumState, QuorumStateFormat};
use kraft_bridge_terminal::or_none;
use serde::Serialize;

use super::LineWriter;

pub(super) fn dump_quorum_state(path: &Path, lines: &mut LineWriter) -> anyhow::Result<()> {
    let name = || path.display().to_string();
    let content = fs::read_to_string(path).with_context(name)?;
    let state = QuorumState::decode(&content).with_context(name)?;
    let (version, current_voters, voted_directory_id) = match state.format {
        QuorumStateFormat::StaticVoters(voters) => (0, Some(voters), None),
        QuorumStateFormat::DynamicVoters { voted_directory } => (1, None, Some(voted_directory)),
    };
    lines.line(&QuorumStateLine {
        data_version: version,
        leader_id: state.leader,
        leader_epoch: state.leader_epoch,
        voted_id: state.voted,
        voted_directory_id,
        current_voters,
    })?;
    Ok(())
}

pub(super) fn dump_meta_properties(path: &Path, lines: &mut LineWriter) -> anyhow::Result<()> {
    let name = || path.display().to_string();
    let content = fs::read(path).with_context(name)?;
    let identity = MetaProperties::decode(&content).with_context(name)?;
    lines.line(&MetaPropertiesLine {
        version: identity.version,
        node_id: identity.node_id,
        cluster_id: identity.cluster_id,
        directory_id: identity.directory_id,
    })?;
    Ok(())
}

#[derive(Serialize)]
#[serde(tag = "kind", rename = "quorumState", rename_all = "camelCase")]
struct QuorumStateLine {
    data_version: i16,
    leader_id: Option<NodeId>,
    leader_epoch: Epoch,
    voted_id: Option<NodeId>,
    #[serde(skip_serializing_if = "Option::is_none")]
    voted_directory_id: Option<Uuid>,
    #[serde(skip_serializing_if = "Option::is_none")]
    current_voters: Option<Vec<NodeId>>,
}

impl fmt::Display for QuorumStateLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "quorum-state version {}: epoch {}, leader {}, voted for {}",
            self.data_version,
            self.leader_epoch,
            or_none(self.leader_id.as_ref()),
            or_none(self.voted_id.as_ref()),
        )?;
        if let Some(directory) = self.voted_directory_id {
            write!(f, " in directory {directory}")?;
        }
        if let Some(voters) = &self.current_voters {
            write!(f, ", voters [{}]", voters.iter().join(", "))?;
        }
        Ok(())
    }
}

#[derive(Serialize, derive_more::Display)]
#[serde(tag = "kind", rename = "metaProperties", rename_all = "camelCase")]
#[display(
    "meta.properties version {version}: node {}, cluster {}, directory {}",
    or_none(node_id.as_ref()),
    or_none(cluster_id.as_ref()),
    or_none(directory_id.as_ref())
)]
struct MetaPropertiesLine {
    version: i32,
    node_id: Option<NodeId>,
    cluster_id: Option<String>,
    directory_id: Option<Uuid>,
}
