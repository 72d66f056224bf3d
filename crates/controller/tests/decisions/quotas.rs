//! Client quotas.

use std::time::Duration;

use kraft_bridge_controller::{ControllerSettings, Decision};
use kraft_bridge_metadata::records::{ClientQuotaRecord, QuotaEntityPart};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    AlterClientQuotasRequest, AnyRequest, AnyResponse, CreatableTopic, CreateTopicsRequest, ErrorCode,
    QuotaAlteration, QuotaChange, QuotaEntityName,
};

use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, Permissions};
use crate::migration::zk_topic;

/// Builds the quota changes for an entity. `None` removes a key.
fn quota(entity: &[(&str, Option<&str>)], changes: &[(&str, Option<f64>)]) -> QuotaAlteration {
    let entity = entity.iter().map(|(kind, name)| QuotaEntityName {
        entity_type: (*kind).to_owned(),
        entity_name: name.map(str::to_owned),
        ..Default::default()
    });
    let ops = changes.iter().map(|(key, value)| QuotaChange {
        key: (*key).to_owned(),
        value: value.unwrap_or_default(),
        remove: value.is_none(),
        ..Default::default()
    });
    QuotaAlteration {
        entity: entity.collect(),
        ops: ops.collect(),
        ..Default::default()
    }
}

/// The operator chose to migrate this quota.
#[test]
fn migrated_host_name_quota_is_editable_but_new_ones_fail() {
    let host = |name, value| quota(&[("ip", Some(name))], &[("connection_creation_rate", value)]);
    let part = QuotaEntityPart {
        entity_type: "ip".to_owned(),
        entity_name: Some("client-1".to_owned()),
        ..Default::default()
    };
    let migrated = ClientQuotaRecord {
        entity: vec![part],
        key: "connection_creation_rate".to_owned(),
        value: 5.0,
        ..Default::default()
    };
    let mut image = ControllerFixture::new(LEVEL, &[]).replica;
    image.replay(migrated.into()).unwrap();
    let mut fixture = ControllerFixture::from_image(ControllerSettings::new(NodeId(3000), CLUSTER), image);
    assert_eq!(
        fixture.alter_quotas(vec![host("client-2", Some(1.0))]),
        [ErrorCode::InvalidRequest]
    );
    assert_eq!(
        fixture.alter_quotas(vec![host("client-1", Some(1.0))]),
        [ErrorCode::None]
    );
    assert_eq!(
        fixture.alter_quotas(vec![host("client-1", None)]),
        [ErrorCode::None]
    );
    assert!(fixture.replica.client_quotas.0.is_empty());
}

impl ControllerFixture {
    fn alter_quotas(&mut self, entries: Vec<QuotaAlteration>) -> Vec<ErrorCode> {
        let request = AlterClientQuotasRequest {
            entries,
            ..Default::default()
        };
        match self.send(AnyRequest::AlterClientQuotas(request)) {
            AnyResponse::AlterClientQuotas(response) => {
                response.entries.iter().map(|entry| entry.error_code).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn quotas_are_set_and_removed() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let alice = [("user", Some("alice")), ("client-id", None)];
    let set = quota(
        &alice,
        &[
            ("producer_byte_rate", Some(1024.0)),
            ("request_percentage", Some(12.5)),
        ],
    );
    assert_eq!(fixture.alter_quotas(vec![set.clone()]), [ErrorCode::None]);
    let before = fixture.end;
    assert_eq!(fixture.alter_quotas(vec![set]), [ErrorCode::None]);
    assert_eq!(fixture.end, before, "an unchanged quota writes no record");
    let swapped = [alice[1], alice[0]];
    let removed = quota(&swapped, &[("producer_byte_rate", None), ("no.such", None)]);
    assert_eq!(fixture.alter_quotas(vec![removed]), [ErrorCode::None]);
    let remaining: Vec<_> = fixture.replica.client_quotas.0.values().flatten().collect();
    assert_eq!(remaining, [(&"request_percentage".to_owned(), &12.5)]);
}

#[test]
fn invalid_quotas_are_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let rate = |value| ("producer_byte_rate", Some(value));
    for bad in [
        quota(&[], &[rate(1.0)]),
        quota(&[("group", Some("a"))], &[rate(1.0)]),
        quota(&[("user", Some(""))], &[rate(1.0)]),
        quota(&[("user", Some("a")), ("user", Some("b"))], &[rate(1.0)]),
        quota(&[("user", Some("a")), ("ip", Some("10.0.0.1"))], &[rate(1.0)]),
        quota(&[("ip", Some("10.0.0.1"))], &[rate(1.0)]),
        quota(&[("user", Some("a"))], &[("connection_creation_rate", Some(1.0))]),
        quota(&[("user", Some("a"))], &[rate(0.0)]),
        quota(&[("user", Some("a"))], &[rate(-1.0)]),
        quota(&[("user", Some("a"))], &[rate(1.5)]),
        quota(&[("user", Some("a"))], &[rate(1e19)]),
        quota(&[("user", Some("a"))], &[rate(f64::NAN)]),
        quota(
            &[("user", Some("a"))],
            &[("request_percentage", Some(f64::INFINITY))],
        ),
        quota(&[("user", Some("a"))], &[rate(1.0), rate(2.0)]),
    ] {
        assert_eq!(
            fixture.alter_quotas(vec![bad.clone()]),
            [ErrorCode::InvalidRequest],
            "{bad:?}"
        );
    }
    assert!(fixture.replica.client_quotas.0.is_empty());
    let address = quota(
        &[("ip", Some("10.0.0.1"))],
        &[("connection_creation_rate", Some(1.0))],
    );
    assert_eq!(fixture.alter_quotas(vec![address.clone()]), [ErrorCode::None]);
    assert_eq!(
        fixture.alter_quotas(vec![address.clone(), address]),
        [ErrorCode::InvalidRequest]
    );
}

impl ControllerFixture {
    /// Creates a topic with this many partitions. Returns the error code and the throttle time.
    fn create_wide(&mut self, name: &str, partitions: i32) -> (ErrorCode, i32) {
        self.create_wide_at(7, name, partitions)
    }

    /// Like [`Self::create_wide`], but with this request version.
    fn create_wide_at(&mut self, version: i16, name: &str, partitions: i32) -> (ErrorCode, i32) {
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.to_owned(),
                num_partitions: partitions,
                replication_factor: 1,
                ..Default::default()
            }],
            ..Default::default()
        };
        let request = AnyRequest::CreateTopics(request);
        let decision = self
            .controller
            .handle(self.time(), &Permissions::All, version, &request);
        let Decision {
            batches,
            response: reply,
        } = decision.unwrap();
        self.write(batches);
        match reply {
            AnyResponse::CreateTopics(response) => (response.topics[0].error_code, response.throttle_time_ms),
            reply => panic!("{reply:?}"),
        }
    }
}

#[test]
fn client_over_its_mutation_rate_is_throttled() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let rate = [("controller_mutation_rate", Some(2.0))];
    fixture.alter_quotas(vec![
        quota(&[("user", None)], &rate),
        quota(&[("client-id", Some("other"))], &rate),
    ]);
    // The burst is 11 seconds of the rate.
    assert_eq!(fixture.create_wide("a", 22), (ErrorCode::None, 0));
    assert_eq!(
        fixture.create_wide("b", 10),
        (ErrorCode::None, 0),
        "allowed while the balance is not negative"
    );
    assert_eq!(fixture.create_wide("b", 10), (ErrorCode::TopicAlreadyExists, 0));
    assert_eq!(
        fixture.create_wide("c", 1),
        (ErrorCode::ThrottlingQuotaExceeded, 5000)
    );
    fixture.wait(Duration::from_secs(4));
    assert_eq!(
        fixture.create_wide("c", 1),
        (ErrorCode::ThrottlingQuotaExceeded, 1000)
    );
    fixture.wait(Duration::from_secs(1));
    assert_eq!(fixture.create_wide("c", 1).0, ErrorCode::None);

    // A user's own quota overrides the default.
    fixture.alter_quotas(vec![quota(
        &[("user", Some("alice"))],
        &[("controller_mutation_rate", Some(1000.0))],
    )]);
    fixture.wait(Duration::from_secs(1));
    assert_eq!(fixture.create_wide("d", 900), (ErrorCode::None, 0));
}

#[test]
fn pre_kip_599_clients_are_throttled_but_not_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let rate = [("controller_mutation_rate", Some(2.0))];
    fixture.alter_quotas(vec![quota(&[("user", None)], &rate)]);
    assert_eq!(fixture.create_wide_at(5, "a", 22), (ErrorCode::None, 0));
    assert_eq!(fixture.create_wide_at(5, "b", 10), (ErrorCode::None, 5000));
}

#[test]
fn quota_with_invalid_znode_name_is_rejected_until_finalized() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy(zk_topic("t", &[1], &[1], Some(1))).unwrap();
    let client = |id, value| {
        let entity = [("user", Some("alice")), ("client-id", Some(id))];
        quota(&entity, &[("producer_byte_rate", value)])
    };
    assert_eq!(
        fixture.alter_quotas(vec![client("..", Some(1.0)), client("a/b", Some(1.0))]),
        [ErrorCode::InvalidRequest, ErrorCode::None]
    );
    assert_eq!(fixture.alter_quotas(vec![client("..", None)]), [ErrorCode::None]);
}
