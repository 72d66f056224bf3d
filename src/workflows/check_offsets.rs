//! `--check-offsets`: whether a stopped broker's replicas contain every record that was committed at the
//! shutdown.
//!
//! After a start with empty replicas, the new cluster counts all of them as in sync. It may then elect a
//! restored replica that had fallen behind, and the complete ones would truncate to match it.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::ensure;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_guard::data::{Baseline, PartitionBaseline};
use kraft_bridge_log_dir::epoch_end_offset;
use kraft_bridge_node::prepare_broker::load;
use kraft_bridge_node::scan;
use kraft_bridge_observe::source::Source;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{NodeId, Offset};
use kraft_bridge_terminal::{Diagnostic, FindingsText};
use serde::Serialize;

/// The result of [`check_offsets`].
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct CheckOffsetsOutput {
    node_id: NodeId,
    replicas: u64,
    /// The findings, including the blockers.
    pub(crate) findings: Vec<Finding>,
}

/// Compares a broker's replicas with the files of `record-offsets`.
///
/// # Errors
///
/// Fails if the broker is running, or if an input cannot be read.
pub(crate) fn check_offsets(
    config: &Path,
    source: &Source,
    offsets: &[PathBuf],
) -> anyhow::Result<CheckOffsetsOutput> {
    let (config, mut directories) = load(config)?;
    let (node_id, cluster) = (config.node_id, source.read()?.cluster);
    let baseline = Baseline::read(&cluster, offsets)?;
    let _guards = scan(&mut directories, false)?;
    ensure!(
        directories.iter().all(|directory| !directory.in_use),
        "broker {node_id} is running; stop it, or check the live cluster with `kraft-bridge verify --offsets`"
    );
    let mut output = CheckOffsetsOutput {
        node_id,
        replicas: 0,
        findings: Vec::new(),
    };
    let partitions = baseline.partitions.iter();
    for ((topic, partition), expected) in partitions.filter(|(_, it)| it.replicas.contains(&node_id)) {
        let name = format!("{topic}-{partition}");
        let directory = directories
            .iter()
            .find(|directory| directory.replica(&name).is_some());
        let end_offset = directory.map(|directory| epoch_end_offset(directory, &name, expected.leader_epoch));
        let end_offset = end_offset.transpose()?.unwrap_or_default();
        let path = directory.map_or(PathBuf::from(&name), |directory| directory.path.join(&name));
        output.replicas += 1;
        output.findings.extend(finding(path, end_offset, expected));
    }
    Ok(output)
}

fn finding(path: PathBuf, end_offset: Offset, expected: &PartitionBaseline) -> Option<Finding> {
    let (committed, isr) = (expected.committed_end_offset, expected.isr_text());
    if end_offset < committed {
        let problem = format!(
            "the pre-migration records of this replica end at offset {end_offset}, but {committed} was \
             committed; the ISR at shutdown was {isr}"
        );
        return Some(Code::ReplicaIncomplete.at_file(&path, problem));
    }
    expected
        .gap
        .map(|gap| Code::ReplicaNotChecked.at_file(&path, gap.to_string()))
}

impl fmt::Display for CheckOffsetsOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", FindingsText::new(&self.findings))?;
        let (broker, replicas) = (self.node_id, counted(self.replicas, "replica", "replicas"));
        let conclusion = match self.findings.len() {
            0 => Diagnostic::ok(format!(
                "broker {broker}: no committed record is missing in {replicas}"
            )),
            failed => Diagnostic::error(format!(
                "broker {broker}: {failed} of {replicas} failed the check; do not start any broker yet"
            )),
        };
        write!(f, "{conclusion}")
    }
}
