//! Online migration from ZooKeeper.

use std::time::Duration;

use kraft_bridge_controller::{
    ActivationError, ControllerSettings, CopyError, FinalizeError, InvalidRecordError, MigrationConfigError,
};
use kraft_bridge_metadata::image::{Features, ImagePart, MetadataImage, PartialImage};
use kraft_bridge_metadata::records::{
    AccessControlEntryRecord, MetadataRecord, PartitionRecord, RegisterBrokerRecord, TopicRecord,
    ZkMigrationState, ZkMigrationStateRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{
    AlterPartitionRequest, AnyRequest, BrokerRegistrationRequest, CreateTopicsRequest,
    IncrementalAlterConfigsRequest, SupportedFeature, UpdateFeaturesRequest,
};
use kraft_bridge_protocol::{LeaderEpoch, NodeId, PartitionEpoch, PartitionId, Uuid};

use crate::activation::{activate_with, level};
use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, Permissions, nodes, registration};

const SESSION_TIMEOUT: Duration = Duration::from_secs(9);

pub(crate) fn settings(migration_enabled: bool) -> ControllerSettings {
    ControllerSettings {
        migration_enabled,
        ..ControllerSettings::new(NodeId(3000), CLUSTER)
    }
}

pub(crate) fn state(zk_migration_state: ZkMigrationState) -> MetadataRecord {
    ZkMigrationStateRecord {
        zk_migration_state,
        ..Default::default()
    }
    .into()
}

fn image(records: Vec<MetadataRecord>) -> MetadataImage {
    let mut image = MetadataImage::default();
    for record in records {
        image.replay(record).unwrap();
    }
    image
}

/// Returns the registration request of a ZooKeeper-mode broker.
pub(crate) fn zk_registration(id: i32, incarnation: u128) -> BrokerRegistrationRequest {
    BrokerRegistrationRequest {
        is_migrating_zk_broker: true,
        features: vec![SupportedFeature::new("metadata.version", LEVEL, LEVEL)],
        ..registration(id, incarnation)
    }
}

/// Returns the records of a single-partition topic copied from ZooKeeper.
pub(crate) fn zk_topic(
    name: &str,
    replicas: &[i32],
    isr: &[i32],
    leader: Option<i32>,
) -> [MetadataRecord; 2] {
    let topic_id = Uuid::from_u128(name.bytes().fold(1000, |id, byte| 256 * id + u128::from(byte)));
    let topic = TopicRecord {
        name: name.to_owned(),
        topic_id,
        ..Default::default()
    };
    let partition = PartitionRecord {
        partition_id: PartitionId(0),
        topic_id,
        replicas: nodes(replicas).into(),
        isr: nodes(isr).into(),
        leader: leader.map(NodeId),
        leader_epoch: LeaderEpoch(5),
        partition_epoch: PartitionEpoch(50),
        ..Default::default()
    };
    [topic.into(), partition.into()]
}

/// Builds a partial image from topic records, each followed by its partitions.
fn partial_image(records: impl IntoIterator<Item = MetadataRecord>) -> PartialImage {
    let mut partial = PartialImage::default();
    let mut part = ImagePart::Acls;
    for record in records {
        if let MetadataRecord::Topic(topic) = &record {
            part = ImagePart::Topic(topic.name.clone());
        }
        partial.add(part.clone(), [record]).unwrap();
    }
    partial
}

/// Returns a partial image in which `topic` is deleted.
fn without(topic: &str) -> PartialImage {
    let mut partial = PartialImage::default();
    partial.add(ImagePart::Topic(topic.to_owned()), []).unwrap();
    partial
}

impl ControllerFixture {
    /// Creates a fixture in PRE_MIGRATION, with these ZooKeeper-mode brokers unfenced.
    pub(crate) fn pre_migration(brokers: &[i32]) -> ControllerFixture {
        let log = vec![
            level("metadata.version", LEVEL),
            state(ZkMigrationState::PreMigration),
        ];
        let mut fixture = ControllerFixture::from_image(settings(true), image(log));
        for id in brokers {
            fixture.join_as(zk_registration(*id, 1));
        }
        fixture
    }

    pub(crate) fn copy(
        &mut self,
        records: impl IntoIterator<Item = MetadataRecord>,
    ) -> Result<(), CopyError> {
        let batches = self.controller.copy(&partial_image(records))?;
        self.write(batches);
        Ok(())
    }

    /// Copies metadata while ZooKeeper is still the source of truth.
    fn copy_ahead(&mut self, partial: &PartialImage) -> Result<(), CopyError> {
        let batches = self.controller.copy_ahead(partial)?;
        self.write(batches);
        Ok(())
    }

    pub(crate) fn finalize(&mut self) -> Result<(), FinalizeError> {
        let batches = self.controller.finalize()?;
        self.write(batches);
        Ok(())
    }

    /// Returns true if the controller handles the request.
    pub(crate) fn handles(&mut self, request: AnyRequest) -> bool {
        let version = *request.api().known.clone().unwrap().end();
        let decision = self
            .controller
            .handle(self.time(), &Permissions::All, version, &request);
        decision.is_some()
    }

    pub(crate) fn state(&self) -> Option<ZkMigrationState> {
        self.replica.features.migration_state
    }
}

#[test]
fn empty_log_is_bootstrapped_in_pre_migration() {
    let (activation, log) =
        activate_with(settings(true), Vec::new(), &[level("metadata.version", LEVEL)]).unwrap();
    let records: Vec<MetadataRecord> = activation.batches[0]
        .values()
        .map(|record| MetadataRecord::decode(record).unwrap().0)
        .collect();
    let [
        MetadataRecord::BeginTransaction(_),
        MetadataRecord::FeatureLevel(_),
        MetadataRecord::ZkMigrationState(_),
        MetadataRecord::EndTransaction(_),
    ] = &records[..]
    else {
        panic!("{records:?}");
    };
    assert_eq!(
        log.image().features.migration_state,
        Some(ZkMigrationState::PreMigration)
    );
}

#[test]
fn empty_log_gets_state_none_at_versions_with_migration() {
    for (version, state) in [
        (7, None),
        (8, Some(ZkMigrationState::None)),
        (21, Some(ZkMigrationState::None)),
        (25, None),
    ] {
        let bootstrap = [level("metadata.version", version)];
        let (_, log) = activate_with(settings(false), Vec::new(), &bootstrap).unwrap();
        assert_eq!(log.image().features.migration_state, state, "{version}");
    }
}

#[test]
fn log_that_cannot_be_migrated_into_is_rejected() {
    let at = |number| level("metadata.version", number);
    let pre = || state(ZkMigrationState::PreMigration);
    let cases = [
        (
            "3.6-IV1, without delegation tokens",
            vec![],
            at(13),
            MigrationConfigError::MetadataVersion(MetadataVersion(13)),
        ),
        (
            "4.0-IV0, without ZooKeeper",
            vec![],
            at(22),
            MigrationConfigError::MetadataVersion(MetadataVersion(22)),
        ),
        (
            "already bootstrapped at an old version",
            vec![at(12), pre()],
            at(LEVEL),
            MigrationConfigError::MetadataVersion(MetadataVersion(12)),
        ),
        (
            "created in KRaft mode",
            vec![at(LEVEL)],
            at(LEVEL),
            MigrationConfigError::InUse,
        ),
        (
            "created in KRaft mode, with state NONE",
            vec![at(LEVEL), state(ZkMigrationState::None)],
            at(LEVEL),
            MigrationConfigError::InUse,
        ),
    ];
    for (case, log, bootstrap, mismatch) in cases {
        let error = activate_with(settings(true), log, &[bootstrap]).err();
        assert_eq!(error, Some(ActivationError::Migration(mismatch)), "{case}");
    }
}

#[test]
fn migration_continues_after_failover_if_enabled() {
    let states = [
        ZkMigrationState::PreMigration,
        ZkMigrationState::Migration,
        ZkMigrationState::PostMigration,
    ];
    for reached in states {
        let log = vec![level("metadata.version", LEVEL), state(reached)];
        let (activation, log) = activate_with(settings(true), log, &[]).unwrap();
        assert!(activation.batches.is_empty(), "{reached:?}");
        assert_eq!(log.image().features.migration_state, Some(reached));
    }
    // Kafka 4 controllers have been active since, and wrote a snapshot without the migration state.
    let log = vec![level("metadata.version", 25)];
    assert!(activate_with(settings(true), log, &[]).is_ok());
}

#[test]
fn disabling_migration_is_rejected_while_zk_brokers_remain() {
    let broker = RegisterBrokerRecord {
        broker_id: NodeId(4),
        is_migrating_zk_broker: true,
        ..Default::default()
    };
    let log = vec![
        level("metadata.version", LEVEL),
        state(ZkMigrationState::Migration),
        broker.into(),
    ];
    let error = activate_with(settings(false), log, &[]).err().unwrap();
    assert_eq!(
        error,
        ActivationError::Migration(MigrationConfigError::ZkBrokers(nodes(&[4])))
    );
    assert!(error.to_string().contains("ZooKeeper mode (4); set it to true"));
}

/// The active controller uses its own configuration, which may differ from the others'.
#[test]
fn misconfigured_controller_does_not_activate() {
    let acl = AccessControlEntryRecord {
        id: Uuid::from_u128(1),
        ..Default::default()
    };
    let reached = |reached, more: Vec<MetadataRecord>| {
        [vec![level("metadata.version", LEVEL), state(reached)], more].concat()
    };
    let disabled = || settings(false);
    let without_authorizer = ControllerSettings {
        lacks_authorizer: true,
        ..settings(true)
    };
    for (settings, log, mismatch) in [
        (
            disabled(),
            reached(ZkMigrationState::PreMigration, vec![]),
            MigrationConfigError::Disabled,
        ),
        (
            disabled(),
            reached(
                ZkMigrationState::Migration,
                vec![Features::rollback_record().into()],
            ),
            MigrationConfigError::Disabled,
        ),
        (
            without_authorizer,
            reached(ZkMigrationState::Migration, vec![acl.into()]),
            MigrationConfigError::NoAuthorizer,
        ),
    ] {
        let error = activate_with(settings, log, &[]).err();
        assert_eq!(error, Some(ActivationError::Migration(mismatch)));
    }
}

#[test]
fn pre_migration_allows_only_broker_lifecycle_requests() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    assert!(!fixture.handles(AnyRequest::CreateTopics(CreateTopicsRequest::default())));
    assert!(!fixture.handles(AnyRequest::AlterPartition(AlterPartitionRequest::default())));
    assert!(!fixture.handles(AnyRequest::UpdateFeatures(UpdateFeaturesRequest::default())));
    assert!(!fixture.handles(AnyRequest::IncrementalAlterConfigs(
        IncrementalAlterConfigsRequest::default()
    )));
    fixture.unregister_broker(1);
    fixture.copy([]).unwrap();
    assert!(fixture.handles(AnyRequest::CreateTopics(CreateTopicsRequest::default())));
}

/// Kafka 3.9 does not fence brokers until the copy is complete.
#[test]
fn pre_migration_fences_expired_brokers() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.wait(SESSION_TIMEOUT);
    assert!(fixture.replica.brokers[&NodeId(1)].fenced);
}

#[test]
fn pre_migration_runs_no_periodic_elections() {
    let mut log = vec![
        level("metadata.version", LEVEL),
        state(ZkMigrationState::PreMigration),
    ];
    let brokers = [1, 2].map(|id| RegisterBrokerRecord {
        broker_id: NodeId(id),
        fenced: false,
        ..Default::default()
    });
    log.extend(brokers.map(MetadataRecord::from));
    log.extend(zk_topic("half", &[1, 2], &[1, 2], Some(2)));
    let settings = ControllerSettings {
        session_timeout: Duration::from_hours(1),
        ..settings(false)
    };
    let mut fixture = ControllerFixture::from_image(settings, image(log));
    fixture.wait(Duration::from_mins(11));
    assert_eq!(fixture.partition("half", 0).leader, Some(NodeId(2)));
}

#[test]
fn large_copy_takes_effect_with_its_last_record() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    let [topic, partition] = zk_topic("t", &[1, 2], &[2], Some(2));
    let MetadataRecord::Partition(partition) = partition else {
        panic!("{partition:?}");
    };
    let partitions = (0..20_000).map(|number| {
        MetadataRecord::from(PartitionRecord {
            partition_id: PartitionId(number),
            ..partition.clone()
        })
    });
    let all = partial_image(std::iter::once(topic).chain(partitions));
    let batches = fixture.controller.copy(&all).unwrap();
    assert_eq!(
        batches.iter().map(BatchBuilder::count).collect::<Vec<_>>(),
        [10_000, 10_000, 2]
    );
    let last = MetadataRecord::decode(batches[2].values().last().unwrap())
        .unwrap()
        .0;
    assert_eq!(last, state(ZkMigrationState::Migration));
    fixture.write(batches);
    assert_eq!(fixture.state(), Some(ZkMigrationState::Migration));
    let last = fixture.partition("t", 19_999);
    assert_eq!(
        (last.leader, last.leader_epoch, last.partition_epoch),
        (Some(NodeId(2)), LeaderEpoch(5), PartitionEpoch(50))
    );
}

#[test]
fn final_copy_updates_metadata_that_was_copied_ahead() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    let kept = zk_topic("stays", &[1, 2], &[1, 2], Some(1));
    let deleted = zk_topic("goes", &[1], &[1], Some(1));
    let changed = zk_topic("moves", &[1, 2], &[1, 2], Some(1));
    fixture
        .copy_ahead(&partial_image([kept, deleted, changed].concat()))
        .unwrap();
    assert!(!fixture.handles(AnyRequest::CreateTopics(CreateTopicsRequest::default())));
    fixture.copy_ahead(&without("goes")).unwrap();
    fixture.copy(zk_topic("moves", &[1, 2], &[2], Some(2))).unwrap();
    let names: Vec<&str> = fixture.replica.topics.iter().map(|(name, _)| name).collect();
    assert_eq!(names, ["moves", "stays"]);
    assert_eq!(fixture.partition("moves", 0).leader, Some(NodeId(2)));
    assert_eq!(fixture.partition("stays", 0).partition_epoch, PartitionEpoch(50));
    assert_eq!(fixture.controller.image(), &fixture.replica);
}

/// The ZooKeeper-mode controller still manages the partitions.
#[test]
fn partitions_copied_ahead_get_no_elections() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    fixture
        .copy_ahead(&partial_image(zk_topic("t", &[1, 2], &[1, 2], Some(1))))
        .unwrap();
    let before = fixture.partition("t", 0).clone();
    fixture.fence(1);
    fixture.join_as(zk_registration(1, 2));
    fixture.wait(SESSION_TIMEOUT);
    assert_eq!(fixture.partition("t", 0), &before);
    assert_eq!(fixture.controller.image(), &fixture.replica);
}

#[test]
fn invalid_copy_changes_nothing() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    let [topic, partition] = zk_topic("t", &[1], &[1], Some(1));
    fixture
        .copy_ahead(&partial_image([topic.clone(), partition.clone()]))
        .unwrap();
    let MetadataRecord::Topic(topic) = topic else {
        panic!("{topic:?}");
    };
    let same_id = TopicRecord {
        name: "u".to_owned(),
        ..topic
    };
    let error = fixture.copy([zk_topic("a", &[1], &[1], Some(1)).to_vec(), vec![same_id.into()]].concat());
    assert!(
        matches!(error, Err(CopyError::Record(InvalidRecordError::Replay(_)))),
        "{error:?}"
    );
    assert_eq!(fixture.controller.image(), &fixture.replica);
    assert_eq!(fixture.state(), Some(ZkMigrationState::PreMigration));

    fixture.copy([]).unwrap();
    assert_eq!(
        fixture.copy([]),
        Err(CopyError::State(ZkMigrationState::Migration))
    );
}

#[test]
fn brokers_fenced_before_the_copy_lose_their_leaderships() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2, 3]);
    fixture.fence(1);
    let shared = zk_topic("shared", &[1, 2, 3], &[1, 2, 3], Some(1));
    let alone = zk_topic("alone", &[1], &[1], Some(1));
    // Broker 9 was decommissioned, and broker 2 has since returned.
    let orphan = zk_topic("orphan", &[9, 2], &[2], None);
    fixture.copy([shared, alone, orphan].concat()).unwrap();
    let leader_and_isr = |name| {
        let partition = fixture.partition(name, 0);
        (partition.leader, partition.isr.to_vec())
    };
    assert_eq!(leader_and_isr("shared"), (Some(NodeId(2)), nodes(&[2, 3])));
    assert_eq!(
        leader_and_isr("alone"),
        (None, nodes(&[1])),
        "the last ISR member is kept"
    );
    assert_eq!(leader_and_isr("orphan"), (Some(NodeId(2)), nodes(&[2])));
}

/// The ZooKeeper-mode controller lost leadership just as the last replica caught up.
#[test]
fn copy_completes_finished_reassignments() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2, 3]);
    let moved = |name: &str, isr: &[i32]| {
        let [topic, partition] = zk_topic(name, &[1, 2, 3], isr, Some(1));
        let MetadataRecord::Partition(partition) = partition else {
            panic!("{partition:?}");
        };
        let partition = PartitionRecord {
            removing_replicas: [NodeId(3)].into(),
            ..partition
        };
        [topic, partition.into()]
    };
    let (complete, awaits_2) = (moved("complete", &[1, 2, 3]), moved("awaits-2", &[1, 3]));
    fixture.copy([complete, awaits_2].concat()).unwrap();
    let replicas = |name| fixture.partition(name, 0).replicas.to_vec();
    assert_eq!(replicas("complete"), nodes(&[1, 2]));
    assert_eq!(replicas("awaits-2"), nodes(&[1, 2, 3]));
}

#[test]
fn finalize_requires_all_brokers_in_kraft_mode() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    assert_eq!(
        fixture.finalize(),
        Err(FinalizeError::State(ZkMigrationState::PreMigration))
    );
    fixture.copy([]).unwrap();
    let error = fixture.finalize().unwrap_err();
    assert_eq!(error, FinalizeError::ZkBrokers(nodes(&[1])));
    assert!(error.to_string().contains("ZooKeeper mode (1); restart"));
    fixture.fence(1);
    fixture.join_as(registration(1, 2));
    fixture.finalize().unwrap();
    assert_eq!(fixture.state(), Some(ZkMigrationState::PostMigration));
    assert_eq!(
        fixture.finalize(),
        Err(FinalizeError::State(ZkMigrationState::PostMigration))
    );
}
