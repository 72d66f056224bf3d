//! What is written, and what comes of it in a ZooKeeper in memory.

mod deletion_guard;
mod entities;
mod laws;
mod notifications;
mod refusals;
mod topics;

use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_protocol::Secret;

use super::{PlanOptions, Seen, plan};
use crate::diff::Scope;
use crate::legacy::LegacyCluster;
use crate::legacy::password_encoder::PasswordEncoder;
use crate::testing::{Pair, Side, Znodes, ZooKeeper};
use crate::translate::project::Projection;
use crate::znode::{Operation, Unit};

/// Options of a controller that has claimed epoch 41.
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

/// What KRaft says after it took over a cluster of these znodes.
fn image(znodes: &Znodes, side: Side) -> MetadataImage {
    Pair::equal(znodes, side).replay().image().clone()
}

/// What a capture of the tree tells.
fn observed(zookeeper: &ZooKeeper) -> LegacyCluster {
    zookeeper.cluster(Some(encoder()))
}

fn plan_all(zookeeper: &ZooKeeper, wanted: &MetadataImage, options: &PlanOptions) -> Vec<Unit> {
    plan(
        &observed(zookeeper),
        &Projection::new(wanted),
        &[Scope::All].into(),
        options,
    )
}

/// The plan by which a ZooKeeper with the first znodes comes to hold the second ones, as text.
fn planned(zookeeper: &str, kraft: &str) -> String {
    let zookeeper = ZooKeeper::from(&Znodes::parse(zookeeper));
    let kraft = image(&Znodes::parse(kraft), Side::DualWrite);
    text(&plan_all(&zookeeper, &kraft, &options()))
}

/// An operation a line, an empty line between units.
fn text(plan: &[Unit]) -> String {
    let line = |operation: &Operation| {
        let data = String::from_utf8_lossy(operation.data());
        format!("{operation} {data}").trim_end().to_owned() + "\n"
    };
    let units: Vec<String> = plan.iter().map(|unit| unit.iter().map(line).collect()).collect();
    units.join("\n")
}

/// Looks at what a refused unit leaves in doubt.
fn look(zookeeper: &ZooKeeper, unit: &Unit) -> Seen {
    let mut seen = Seen::default();
    for path in Seen::in_doubt(unit) {
        match zookeeper.get(path) {
            Some(_) => seen.there(path),
            None => seen.missing(path),
        }
    }
    for operation in unit
        .iter()
        .filter(|operation| matches!(operation, Operation::Delete { .. }))
    {
        let below = format!("{}/", operation.path());
        let found = zookeeper.iter().filter(|(path, _)| path.starts_with(&below));
        found.for_each(|(path, _)| seen.there(path));
    }
    seen
}
