//! UpdateFeatures.

use kraft_bridge_controller::{ControllerSettings, QuorumMembers};
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ControllerRegistrationRequest, ErrorCode, FeatureUpdate, SupportedFeature,
    UpdateFeaturesRequest,
};

use crate::fixture::{CLUSTER, ControllerFixture, LEVEL, NEWEST, configured, nodes, registration, topic};

const UPGRADE: i8 = 1;
const SAFE: i8 = 2;
const UNSAFE: i8 = 3;
const METADATA: &str = "metadata.version";
const ELR: &str = "eligible.leader.replicas.version";
/// 4.2-IV1.
const BEFORE_NEWEST: i16 = 29;

impl ControllerFixture {
    pub(crate) fn upgrade(&mut self, updates: &[(&str, i16, i8)], validate_only: bool) -> ErrorCode {
        let updates = updates.iter().map(|(feature, level, kind)| FeatureUpdate {
            feature: (*feature).to_owned(),
            max_version_level: *level,
            upgrade_type: *kind,
            ..Default::default()
        });
        let request = UpdateFeaturesRequest {
            feature_updates: updates.collect(),
            validate_only,
            ..Default::default()
        };
        match self.send(AnyRequest::UpdateFeatures(request)) {
            AnyResponse::UpdateFeatures(response) => response.error_code,
            other => panic!("{other:?}"),
        }
    }

    fn level(&self, feature: &str) -> Option<i16> {
        self.replica.features.levels.get(feature).copied()
    }
}

fn quorum(voters: &[i32], observers: &[i32]) -> QuorumMembers {
    QuorumMembers {
        voters: nodes(voters),
        observers: nodes(observers),
    }
}

#[test]
fn feature_updates_are_atomic() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let both = [(METADATA, NEWEST, UPGRADE), (ELR, 1, UPGRADE)];
    assert_eq!(fixture.upgrade(&both, true), ErrorCode::None);
    assert_eq!(
        (fixture.level(METADATA), fixture.level(ELR)),
        (Some(LEVEL), None),
        "validate_only must not change levels"
    );
    let one_bad = [(METADATA, NEWEST, UPGRADE), (ELR, 7, UPGRADE)];
    assert_eq!(fixture.upgrade(&one_bad, false), ErrorCode::InvalidUpdateVersion);
    assert_eq!(fixture.level(METADATA), Some(LEVEL));
    assert_eq!(fixture.upgrade(&both, false), ErrorCode::None);
    assert_eq!(
        (fixture.level(METADATA), fixture.level(ELR)),
        (Some(NEWEST), Some(1))
    );
    assert_eq!(fixture.upgrade(&[(ELR, 0, SAFE)], false), ErrorCode::None);
    assert_eq!(fixture.level(ELR), None);
}

#[test]
fn features_cannot_be_upgraded_until_the_migration_is_finalized() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy([]).unwrap();
    fixture.fence(1);
    fixture.join_as(registration(1, 2));
    let upgrade = [("share.version", 1, UPGRADE)];

    assert_eq!(fixture.upgrade(&upgrade, false), ErrorCode::InvalidUpdateVersion);
    assert_eq!(
        fixture.upgrade(&[("share.version", 0, SAFE)], false),
        ErrorCode::None
    );

    fixture.finalize().unwrap();
    assert_eq!(fixture.upgrade(&upgrade, false), ErrorCode::None);
}

#[test]
fn elr_needs_a_metadata_version_and_sets_a_default_min_isr() {
    let settings = ControllerSettings {
        inherited: [("min.insync.replicas".to_owned(), "2".to_owned())].into(),
        ..ControllerSettings::new(NodeId(3000), CLUSTER)
    };
    let mut fixture = ControllerFixture::with(settings, &[(METADATA, LEVEL)], &[1]);
    let elr = [(ELR, 1, UPGRADE)];
    assert_eq!(fixture.upgrade(&elr, false), ErrorCode::InvalidUpdateVersion);
    fixture.upgrade(&[(METADATA, NEWEST, UPGRADE)], false);
    assert_eq!(fixture.upgrade(&elr, false), ErrorCode::None);
    let defaults = fixture.replica.configs.get(ConfigResource::Broker, "").unwrap();
    assert_eq!(
        defaults["min.insync.replicas"], "2",
        "the static value becomes the cluster-wide default"
    );
}

/// Returns a cluster with a partition whose ISR is 2 and 3, and whose ELR is 1.
fn with_eligible_leader() -> ControllerFixture {
    let features = [(METADATA, NEWEST), (ELR, 1)];
    let mut fixture = ControllerFixture::with(
        ControllerSettings::new(NodeId(3000), CLUSTER),
        &features,
        &[1, 2, 3],
    );
    fixture.create(configured(topic("t", &[&[1, 2, 3]]), "min.insync.replicas", "3"));
    fixture.fence(1);
    assert_eq!(fixture.partition("t", 0).eligible_leader_replicas(), nodes(&[1]));
    fixture
}

#[test]
fn former_elr_member_is_not_elected_after_elr_is_disabled() {
    let mut fixture = with_eligible_leader();
    assert_eq!(fixture.upgrade(&[(ELR, 0, SAFE)], false), ErrorCode::None);
    fixture.unfence(1);
    fixture.fence(2);
    fixture.fence(3);
    let partition = fixture.partition("t", 0);
    assert_eq!((partition.leader, &*partition.isr), (None, &*nodes(&[3])));
}

#[test]
fn stale_elr_is_cleared_when_elr_is_enabled_again() {
    let mut fixture = with_eligible_leader();
    fixture.upgrade(&[(ELR, 0, SAFE)], false);
    assert_eq!(fixture.upgrade(&[(ELR, 1, UPGRADE)], false), ErrorCode::None);
    assert!(fixture.partition("t", 0).eligible_leader_replicas().is_empty());
}

#[test]
fn elr_of_a_leaderless_partition_survives_disabling_elr() {
    let mut fixture = with_eligible_leader();
    fixture.fence(2);
    fixture.fence(3);
    fixture.upgrade(&[(ELR, 0, SAFE)], false);
    fixture.unfence(2);
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(2)));
}

#[test]
fn last_isr_member_leads_if_elr_was_enabled_while_it_was_down() {
    let mut fixture = ControllerFixture::new(NEWEST, &[1, 2]);
    fixture.create(topic("t", &[&[1]]));
    fixture.fence(1);
    assert_eq!(fixture.upgrade(&[(ELR, 1, UPGRADE)], false), ErrorCode::None);
    // It was killed, so it does not report its previous epoch.
    fixture.join_as(registration(1, 2));
    assert_eq!(fixture.partition("t", 0).leader, Some(NodeId(1)));
}

#[test]
fn level_is_rejected_unless_all_nodes_support_it() {
    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    let mut old = registration(2, 1);
    old.features
        .iter_mut()
        .for_each(|feature| feature.max_version = feature.max_version.min(LEVEL));
    fixture.register(old).unwrap();
    assert_eq!(
        fixture.upgrade(&[(METADATA, NEWEST, UPGRADE)], false),
        ErrorCode::InvalidUpdateVersion
    );

    let mut fixture = ControllerFixture::new(LEVEL, &[1]);
    fixture.controller.set_quorum(quorum(&[3000, 3001], &[]));
    assert_eq!(
        fixture.upgrade(&[(METADATA, NEWEST, UPGRADE)], false),
        ErrorCode::InvalidUpdateVersion,
        "a voter has not registered its features"
    );
}

#[test]
fn removed_controller_does_not_block_an_upgrade() {
    for (quorum, expected) in [
        (quorum(&[3000, 3001], &[1]), ErrorCode::InvalidUpdateVersion),
        (quorum(&[3000], &[1, 3001]), ErrorCode::InvalidUpdateVersion),
        (quorum(&[3000], &[1]), ErrorCode::None),
    ] {
        let mut fixture = ControllerFixture::new(LEVEL, &[1]);
        fixture.send(AnyRequest::ControllerRegistration(
            ControllerRegistrationRequest {
                controller_id: NodeId(3001),
                features: vec![SupportedFeature::new(METADATA, 1, LEVEL)],
                ..Default::default()
            },
        ));
        fixture.controller.set_quorum(quorum);
        assert_eq!(fixture.upgrade(&[(METADATA, NEWEST, UPGRADE)], false), expected);
    }
}

#[test]
fn downgrade_is_allowed_only_without_metadata_loss() {
    let mut fixture = ControllerFixture::new(NEWEST, &[1]);
    for kind in [UPGRADE, SAFE, UNSAFE] {
        let error = fixture.upgrade(&[(METADATA, BEFORE_NEWEST, kind)], false);
        assert_eq!(error, ErrorCode::InvalidUpdateVersion, "{kind}");
    }
    let mut fixture = ControllerFixture::new(BEFORE_NEWEST, &[1]);
    assert_eq!(
        fixture.upgrade(&[(METADATA, 25, UPGRADE)], false),
        ErrorCode::InvalidUpdateVersion
    );
    assert_eq!(fixture.upgrade(&[(METADATA, 25, SAFE)], false), ErrorCode::None);
    assert_eq!(
        fixture.upgrade(&[(METADATA, 26, SAFE)], false),
        ErrorCode::InvalidUpdateVersion
    );
    assert_eq!(
        fixture.upgrade(&[(METADATA, 26, 4)], false),
        ErrorCode::InvalidUpdateVersion
    );
    assert_eq!(
        fixture.upgrade(&[(METADATA, -1, UNSAFE)], false),
        ErrorCode::InvalidUpdateVersion
    );
}

/// As observed with a Kafka 4.4.0 controller.
#[test]
fn only_the_first_metadata_version_of_4_4_can_be_downgraded() {
    for (from, to, expected) in [
        (33, 32, ErrorCode::InvalidUpdateVersion),
        (33, 30, ErrorCode::InvalidUpdateVersion),
        (32, 31, ErrorCode::InvalidUpdateVersion),
        (31, 30, ErrorCode::None),
    ] {
        for kind in [SAFE, UNSAFE] {
            let error = ControllerFixture::new(from, &[1]).upgrade(&[(METADATA, to, kind)], false);
            assert_eq!(error, expected, "{from} to {to}, type {kind}");
        }
    }
}

#[test]
fn share_version_2_does_not_depend_on_the_metadata_version() {
    let mut fixture = ControllerFixture::new(30, &[1]);
    let updates = [(3, UPGRADE), (2, UPGRADE), (1, SAFE)];
    let errors = updates.map(|(level, kind)| fixture.upgrade(&[("share.version", level, kind)], false));
    let expected = [ErrorCode::InvalidUpdateVersion, ErrorCode::None, ErrorCode::None];
    assert_eq!(errors, expected);
}

#[test]
fn metadata_version_is_frozen_until_migration_is_finalized() {
    let mut fixture = ControllerFixture::pre_migration(&[]);
    fixture.copy([]).unwrap();
    fixture.join(1);
    let newest = [(METADATA, NEWEST, UPGRADE)];
    assert_eq!(fixture.upgrade(&newest, false), ErrorCode::InvalidUpdateVersion);
    fixture.finalize().unwrap();
    assert_eq!(fixture.upgrade(&newest, false), ErrorCode::None);
}

#[test]
fn downgrades_within_4_4_match_kafka() {
    for kind in [SAFE, UNSAFE] {
        for (feature, from, to, expected) in [
            (METADATA, 33, 32, ErrorCode::InvalidUpdateVersion),
            (METADATA, 33, 30, ErrorCode::InvalidUpdateVersion),
            (METADATA, 32, 31, ErrorCode::InvalidUpdateVersion),
            (METADATA, 31, 30, ErrorCode::None),
            ("share.version", 2, 1, ErrorCode::None),
        ] {
            let settings = ControllerSettings::new(NodeId(3000), CLUSTER);
            let mut fixture = ControllerFixture::with(settings, &[(METADATA, 33), (feature, from)], &[]);
            let error = fixture.upgrade(&[(feature, to, kind)], false);
            assert_eq!(error, expected, "{feature} from {from} to {to}");
        }
    }
}
