//! Rollback of a migration.

use kraft_bridge_controller::{CopyError, FinalizeError, RollbackError};
use kraft_bridge_metadata::image::Features;
use kraft_bridge_metadata::records::{MetadataRecord, RegisterBrokerRecord, ZkMigrationState};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{AlterPartitionRequest, AnyRequest, CreateTopicsRequest, ErrorCode};

use crate::activation::{activate_with, level};
use crate::fixture::{ControllerFixture, LEVEL, nodes, registration};
use crate::migration::{settings, state, zk_registration};

impl ControllerFixture {
    fn begin_rollback(&mut self) -> Result<(), RollbackError> {
        let batches = self.controller.begin_rollback()?;
        self.write(batches);
        Ok(())
    }

    fn complete_rollback(&mut self) -> Result<(), RollbackError> {
        let batches = self.controller.complete_rollback()?;
        self.write(batches);
        Ok(())
    }
}

#[test]
fn rollback_rejects_metadata_changes() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    fixture.copy([]).unwrap();
    assert!(fixture.handles(AnyRequest::CreateTopics(CreateTopicsRequest::default())));

    fixture.begin_rollback().unwrap();
    assert!(!fixture.handles(AnyRequest::CreateTopics(CreateTopicsRequest::default())));
    assert!(!fixture.handles(AnyRequest::AlterPartition(AlterPartitionRequest::default())));
    assert_eq!(fixture.finalize(), Err(FinalizeError::RollingBack));
    let end = fixture.end;
    fixture.begin_rollback().unwrap();
    assert_eq!(fixture.end, end, "a repeated rollback writes nothing");

    fixture.complete_rollback().unwrap();
    assert_eq!(fixture.state(), Some(ZkMigrationState::None));
    assert!(!fixture.handles(AnyRequest::CreateTopics(CreateTopicsRequest::default())));
}

/// A broker in migration mode shuts down only after a controller allows it.
#[test]
fn rollback_accepts_heartbeats_but_rejects_registrations() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy([]).unwrap();
    fixture.begin_rollback().unwrap();
    fixture.complete_rollback().unwrap();
    let epoch = fixture.epoch(1);
    let leaving = fixture.heartbeat(1, epoch, |heartbeat| heartbeat.want_shut_down = true);
    assert!(leaving.should_shut_down);
    for request in [zk_registration(1, 2), registration(1, 2), registration(2, 1)] {
        assert_eq!(fixture.register(request), Err(ErrorCode::BrokerIdNotRegistered));
    }
}

#[test]
fn rollback_before_the_copy_prevents_the_copy() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    assert_eq!(
        fixture.complete_rollback(),
        Err(RollbackError::State(ZkMigrationState::PreMigration))
    );
    fixture.begin_rollback().unwrap();
    assert_eq!(fixture.copy([]), Err(CopyError::RollingBack));
}

#[test]
fn rollback_is_rejected_while_brokers_run_in_kraft_mode() {
    let mut fixture = ControllerFixture::pre_migration(&[1, 2]);
    fixture.copy([]).unwrap();
    fixture.fence(2);
    fixture.join_as(registration(2, 2));
    let error = fixture.begin_rollback().unwrap_err();
    assert_eq!(error, RollbackError::KraftBrokers(nodes(&[2])));
    assert!(error.to_string().contains("KRaft mode (2); restart"));
    fixture.fence(2);
    fixture.join_as(zk_registration(2, 3));
    fixture.begin_rollback().unwrap();
}

#[test]
fn rollback_is_rejected_after_finalization() {
    let mut fixture = ControllerFixture::pre_migration(&[]);
    fixture.copy([]).unwrap();
    fixture.finalize().unwrap();
    assert_eq!(
        fixture.begin_rollback(),
        Err(RollbackError::State(ZkMigrationState::PostMigration))
    );
}

/// An unfinished rollback needs migration enabled. A completed one cannot be undone by any setting.
#[test]
fn rollback_state_survives_a_failover() {
    for (reached, migration_enabled) in [
        (ZkMigrationState::Migration, true),
        (ZkMigrationState::None, true),
        (ZkMigrationState::None, false),
    ] {
        let log = vec![
            level("metadata.version", LEVEL),
            state(reached),
            MetadataRecord::from(Features::rollback_record()),
            RegisterBrokerRecord {
                broker_id: NodeId(4),
                is_migrating_zk_broker: true,
                ..Default::default()
            }
            .into(),
        ];
        let (activation, log) = activate_with(settings(migration_enabled), log, &[]).unwrap();
        assert!(activation.batches.is_empty(), "{reached:?}");
        assert!(log.image().features.is_rolling_back());
    }
}
