//! Tests of plans and of their effect on an in-memory ZooKeeper.

mod deletion_guard;
mod entities;
mod notifications;
mod properties;
mod rejections;
mod topics;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::Secret;

use super::{PlanOptions, SeenZnodes, plan};
use crate::diff::Scope;
use crate::legacy::LegacyCluster;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::testing::{ClusterPair, KraftOrigin, Znodes, ZooKeeper};
use crate::translate::project::Projection;
use crate::znode::{ZkTransaction, ZnodeOp};

/// Returns the options of a controller that has claimed epoch 41.
fn options() -> PlanOptions {
    PlanOptions {
        controller_epoch: 41,
        password_encoder: Some(encoder()),
        ..PlanOptions::default()
    }
}

fn encoder() -> PasswordEncoder {
    PasswordEncoder::new(Secret("correct horse".to_owned()), None)
}

/// Returns the KRaft image after migrating these znodes.
fn image(znodes: &Znodes, side: KraftOrigin) -> MetadataImage {
    ClusterPair::equal(znodes, side).replay().image().clone()
}

/// Decodes the tree into the legacy model.
fn observed(zookeeper: &ZooKeeper) -> LegacyCluster {
    zookeeper.cluster(Some(encoder()))
}

fn plan_all(zookeeper: &ZooKeeper, wanted: &MetadataImage, options: &PlanOptions) -> Vec<ZkTransaction> {
    plan(
        &observed(zookeeper),
        &Projection::new(wanted),
        &[Scope::All].into(),
        options,
    )
}

/// Returns, as text, the plan that turns the `zookeeper` znodes into the `kraft` ones.
fn planned(zookeeper: &str, kraft: &str) -> String {
    let zookeeper = ZooKeeper::from(&Znodes::parse(zookeeper));
    let kraft = image(&Znodes::parse(kraft), KraftOrigin::DualWrite);
    text(&plan_all(&zookeeper, &kraft, &options()))
}

/// Formats one operation per line, with a blank line between transactions.
fn text(plan: &[ZkTransaction]) -> String {
    let line = |operation: &ZnodeOp| {
        let data = String::from_utf8_lossy(operation.data());
        format!("{operation} {data}").trim_end().to_owned() + "\n"
    };
    let txns: Vec<String> = plan.iter().map(|txn| txn.iter().map(line).collect()).collect();
    txns.join("\n")
}

/// Reads back the paths that a rejected transaction depends on.
fn read_back(zookeeper: &ZooKeeper, txn: &ZkTransaction) -> SeenZnodes {
    let mut seen = SeenZnodes::default();
    for path in SeenZnodes::paths_to_check(txn) {
        match zookeeper.get(path) {
            Some(_) => seen.mark_present(path),
            None => seen.mark_missing(path),
        }
    }
    for operation in txn
        .iter()
        .filter(|operation| matches!(operation, ZnodeOp::Delete { .. }))
    {
        let below = format!("{}/", operation.path());
        let found = zookeeper.iter().filter(|(path, _)| path.starts_with(&below));
        found.for_each(|(path, _)| seen.mark_present(path));
    }
    seen
}
