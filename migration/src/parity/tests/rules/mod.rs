//! Tests that each rule explains its own case and does not hide a related loss.
//!
//! A difference is written as `field rule` if a rule explains it, and as `field !` otherwise. An entity that
//! exists on only one side is written with its `DifferenceKind` in place of the field.

mod entities;
mod partitions;

use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_metadata::release::Release;

use super::catalogue::cluster;
use crate::parity::ParityReport;
use crate::testing::{ClusterPair, KraftOrigin, Znodes};

const TO_3_9: KraftOrigin = KraftOrigin::Copied(Release::V3_9);
const TO_4_3: KraftOrigin = KraftOrigin::Copied(Release::V4_3);

fn reported(report: &ParityReport, entity: &str) -> Vec<String> {
    let is_for_entity = |difference: &&crate::diff::Difference| difference.entity == entity;
    let all = report
        .differences
        .iter()
        .chain(&report.explained)
        .filter(is_for_entity);
    let mut lines: Vec<String> = all
        .map(|difference| {
            let label = difference.field.as_deref().unwrap_or(difference.change.name());
            format!("{label} {}", difference.rule.as_deref().unwrap_or("!"))
        })
        .collect();
    lines.sort();
    lines
}

/// Returns what is reported for an entity after applying `change` to the records.
fn reported_after(
    pair: &ClusterPair,
    entity: &str,
    change: impl FnOnce(&mut Vec<MetadataRecord>),
) -> Vec<String> {
    let mut pair = pair.clone();
    change(&mut pair.records);
    reported(&pair.compare(), entity)
}

fn cluster_with(path: &str, data: &str) -> Znodes {
    let mut znodes = cluster();
    znodes.set(path, data, 1);
    znodes
}
