//! Controller activation.

use std::time::Duration;

use kraft_bridge_controller::{Activation, ActivationError, Controller, ControllerSettings};
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::records::{
    BeginTransactionRecord, ConfigRecord, ConfigResource, FeatureLevelRecord, MetadataRecord,
};
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::{NodeId, Offset};

use crate::fixture::{CLUSTER, LEVEL, NEWEST};

pub(crate) fn level(name: &str, feature_level: i16) -> MetadataRecord {
    FeatureLevelRecord {
        name: name.to_owned(),
        feature_level,
        ..Default::default()
    }
    .into()
}

fn activate(
    records: Vec<MetadataRecord>,
    bootstrap: &[MetadataRecord],
) -> Result<(Activation, Replay), ActivationError> {
    activate_with(ControllerSettings::new(NodeId(3000), CLUSTER), records, bootstrap)
}

/// Activates a controller on a log with these records. Also returns the log with the activation records
/// replayed.
pub(crate) fn activate_with(
    settings: ControllerSettings,
    records: Vec<MetadataRecord>,
    bootstrap: &[MetadataRecord],
) -> Result<(Activation, Replay), ActivationError> {
    let mut log = Replay::default();
    let mut end = Offset(0);
    let mut push = |log: &mut Replay, record| {
        log.push(end, record).unwrap();
        end.0 += 1;
        end
    };
    let end = records.into_iter().map(|record| push(&mut log, record)).last();
    let activation = Controller::activate(
        settings,
        &log,
        end.unwrap_or(Offset(0)),
        bootstrap,
        Duration::ZERO,
        7,
    )?;
    for record in activation.batches.iter().flat_map(BatchBuilder::values) {
        push(&mut log, MetadataRecord::decode(record).unwrap().0);
    }
    assert_eq!(
        activation.controller.image(),
        log.image(),
        "the controller's image must match its log"
    );
    Ok((activation, log))
}

#[test]
fn log_with_a_metadata_version_needs_no_records() {
    let (activation, _) = activate(vec![level("metadata.version", LEVEL)], &[]).unwrap();
    assert!(activation.batches.is_empty());
    assert!(!activation.aborts_transaction && !activation.bootstraps);
}

#[test]
fn open_transaction_is_aborted_on_activation() {
    let records = vec![
        level("metadata.version", LEVEL),
        BeginTransactionRecord::default().into(),
        level("group.version", 1),
    ];
    let (activation, log) = activate(records, &[]).unwrap();
    assert!(activation.aborts_transaction && !activation.bootstraps);
    assert_eq!(log.open_transaction(), None);
    assert!(!log.image().features.levels.contains_key("group.version"));
}

#[test]
fn empty_log_is_bootstrapped_in_one_transaction() {
    let elr = "eligible.leader.replicas.version";
    let bootstrap = [level("metadata.version", NEWEST), level(elr, 1)];
    let (activation, log) = activate(Vec::new(), &bootstrap).unwrap();
    assert!(activation.bootstraps && !activation.aborts_transaction);
    let [batch] = &activation.batches[..] else {
        panic!("{} batches", activation.batches.len());
    };
    let records: Vec<MetadataRecord> = batch
        .values()
        .map(|record| MetadataRecord::decode(record).unwrap().0)
        .collect();
    assert!(matches!(
        records.first(),
        Some(MetadataRecord::BeginTransaction(_))
    ));
    assert!(matches!(records.last(), Some(MetadataRecord::EndTransaction(_))));
    assert_eq!(log.image().features.levels["metadata.version"], NEWEST);
    assert_eq!(log.image().features.levels[elr], 1);
    let defaults = log.image().configs.get(ConfigResource::Broker, "").unwrap();
    assert_eq!(defaults["min.insync.replicas"], "1");
}

#[test]
fn log_with_records_but_no_metadata_version_is_rejected() {
    let config = ConfigRecord {
        resource_type: ConfigResource::Broker,
        name: "log.retention.ms".to_owned(),
        value: Some("1".to_owned()),
        ..Default::default()
    };
    let result = activate(vec![config.into()], &[level("metadata.version", LEVEL)]);
    assert_eq!(result.err(), Some(ActivationError::NoMetadataVersion));
}
