//! SCRAM credentials.

use kraft_bridge_metadata::image::{ImagePart, PartialImage};
use kraft_bridge_metadata::records::{MetadataRecord, ScramMechanism, UserScramCredentialRecord};
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{
    AlterUserScramCredentialsRequest, AnyRequest, AnyResponse, ErrorCode, ScramDeletion, ScramUpsertion,
};
use kraft_bridge_protocol::wire::Blob;

use crate::fixture::{ControllerFixture, LEVEL, Permissions};
use crate::migration::zk_topic;

const SHA_256: i8 = 1;

fn unhex(text: &str) -> Vec<u8> {
    let bytes = (0..text.len()).step_by(2);
    bytes
        .map(|index| u8::from_str_radix(&text[index..index + 2], 16).unwrap())
        .collect()
}

/// The password `pencil`, salted as in the example of RFC 7677.
fn upsertion(name: &str) -> ScramUpsertion {
    ScramUpsertion {
        name: name.to_owned(),
        mechanism: SHA_256,
        iterations: 4096,
        salt: Blob(unhex("5b6d99689d12358eeca04b141236fa81")),
        salted_password: Blob(unhex(
            "c4a49510323ab4f952cac1fa99441939e78ea74d6be81ddf7096e87513dc615d",
        )),
        ..Default::default()
    }
}

fn deletion(name: &str) -> ScramDeletion {
    ScramDeletion {
        name: name.to_owned(),
        mechanism: SHA_256,
        ..Default::default()
    }
}

impl ControllerFixture {
    fn alter_credentials(
        &mut self,
        deletions: Vec<ScramDeletion>,
        upsertions: Vec<ScramUpsertion>,
    ) -> Vec<(String, ErrorCode)> {
        let request = AlterUserScramCredentialsRequest {
            deletions,
            upsertions,
            ..Default::default()
        };
        match self.send(AnyRequest::AlterUserScramCredentials(request)) {
            AnyResponse::AlterUserScramCredentials(response) => {
                let results = response.results.into_iter();
                results.map(|result| (result.user, result.error_code)).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn upsert_stores_derived_keys_and_not_the_password() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let results = fixture.alter_credentials(vec![], vec![upsertion("user")]);
    assert_eq!(results, [("user".to_owned(), ErrorCode::None)]);
    let stored = &fixture.replica.scram[&("user".to_owned(), ScramMechanism::Sha256)];
    assert_eq!(
        stored.stored_key.0,
        unhex("586e5df283e6dceb5c3e791d8b8528ec191e664045ce971792e2e6b5bb13e2a6")
    );
    assert_eq!(
        stored.server_key.0,
        unhex("c1f3cbc1c13a9d35a14c0990eed97629ea225863e566a4314ab99f3f00e5d9d5")
    );
    assert_eq!(
        fixture.alter_credentials(vec![deletion("user")], vec![]),
        [("user".to_owned(), ErrorCode::None)]
    );
    assert!(fixture.replica.scram.is_empty());
}

#[test]
fn invalid_credentials_are_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let change = |change: fn(&mut ScramUpsertion)| {
        let mut upsertion = upsertion("user");
        change(&mut upsertion);
        upsertion
    };
    for (bad, error) in [
        (
            change(|upsert| upsert.iterations = 4095),
            ErrorCode::UnacceptableCredential,
        ),
        (
            change(|upsert| upsert.iterations = 16_385),
            ErrorCode::UnacceptableCredential,
        ),
        (
            change(|upsert| upsert.salt = Blob(vec![7; 1025])),
            ErrorCode::UnacceptableCredential,
        ),
        (
            change(|upsert| upsert.name.clear()),
            ErrorCode::UnacceptableCredential,
        ),
        (
            change(|upsert| upsert.mechanism = 3),
            ErrorCode::UnsupportedSaslMechanism,
        ),
    ] {
        let results = fixture.alter_credentials(vec![], vec![bad.clone()]);
        assert_eq!(results[0].1, error, "{bad:?}");
    }
    let results = fixture.alter_credentials(vec![deletion("nobody")], vec![]);
    assert_eq!(results[0].1, ErrorCode::ResourceNotFound);
    let mut old = ControllerFixture::new(10, &[]);
    assert_eq!(
        old.alter_credentials(vec![], vec![upsertion("user")])[0].1,
        ErrorCode::UnsupportedVersion
    );
}

#[test]
fn duplicate_user_in_a_request_is_rejected() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    let results = fixture.alter_credentials(vec![], vec![upsertion("a"), upsertion("b"), upsertion("a")]);
    let expected = [("a", ErrorCode::DuplicateResource), ("b", ErrorCode::None)];
    assert_eq!(results, expected.map(|(user, error)| (user.to_owned(), error)));
    let users: Vec<&str> = fixture
        .replica
        .scram
        .keys()
        .map(|(user, _)| user.as_str())
        .collect();
    assert_eq!(users, ["b"]);
}

#[test]
fn user_with_invalid_znode_name_is_rejected_until_finalized() {
    let mut fixture = ControllerFixture::pre_migration(&[1]);
    fixture.copy(zk_topic("t", &[1], &[1], Some(1))).unwrap();
    let results = fixture.alter_credentials(vec![], vec![upsertion("."), upsertion("a/b")]);
    let errors: Vec<ErrorCode> = results.into_iter().map(|(_, error)| error).collect();
    assert_eq!(errors, [ErrorCode::UnacceptableCredential, ErrorCode::None]);
}

/// Returns the record types of each batch.
fn layout(batches: &[BatchBuilder]) -> Vec<Vec<&'static str>> {
    let name = |record| MetadataRecord::decode(record).unwrap().0.name();
    let batches = batches.iter();
    batches.map(|batch| batch.values().map(name).collect()).collect()
}

const BOUNDARY: &[&str] = &["BeginTransactionRecord", "EndTransactionRecord"];
const UPSERT: &str = "UserScramCredentialRecord";
const REMOVAL: &str = "RemoveUserScramCredentialRecord";

/// Replaces the only user with two others.
fn replace_user(level: i16) -> Vec<BatchBuilder> {
    let mut fixture = ControllerFixture::new(level, &[]);
    fixture.alter_credentials(vec![], vec![upsertion("old")]);
    let request = AnyRequest::AlterUserScramCredentials(AlterUserScramCredentialsRequest {
        deletions: vec![deletion("old")],
        upsertions: vec![upsertion("alice"), upsertion("bob")],
        ..Default::default()
    });
    let decision = fixture
        .controller
        .handle(fixture.time(), &Permissions::All, 0, &request);
    decision.unwrap().batches
}

#[test]
fn removals_and_upserts_never_share_a_delta() {
    assert_eq!(
        layout(&replace_user(LEVEL)),
        [BOUNDARY, &[REMOVAL], BOUNDARY, &[UPSERT, UPSERT]]
    );
}

#[test]
fn no_boundary_is_written_before_transactions_exist() {
    assert_eq!(layout(&replace_user(12)), [[REMOVAL, UPSERT, UPSERT]]);
}

#[test]
fn broker_epoch_counts_the_boundary_records() {
    let mut fixture = ControllerFixture::new(LEVEL, &[]);
    fixture.alter_credentials(vec![], vec![upsertion("alice")]);
    let end = fixture.end;
    assert_eq!(fixture.join(1).0, end.0);
}

#[test]
fn shadow_copy_separates_removals_from_upserts() {
    let users = |name: &str| {
        let credential = UserScramCredentialRecord {
            name: name.to_owned(),
            ..Default::default()
        };
        let mut partial = PartialImage::default();
        partial.add(ImagePart::Scram, [credential.into()]).unwrap();
        partial
    };
    let mut fixture = ControllerFixture::pre_migration(&[]);
    let first = fixture.controller.copy_ahead(&users("old")).unwrap();
    let second = fixture.controller.copy_ahead(&users("new")).unwrap();
    assert_eq!(layout(&first), [BOUNDARY, &[UPSERT]]);
    assert_eq!(layout(&second), [BOUNDARY, &[REMOVAL], BOUNDARY, &[UPSERT]]);
}

#[test]
fn finalization_ends_the_delta_of_the_last_upserts() {
    let mut fixture = ControllerFixture::pre_migration(&[]);
    fixture.controller.copy(&PartialImage::default()).unwrap();
    assert_eq!(
        layout(&fixture.controller.finalize().unwrap()),
        [BOUNDARY, &["ZkMigrationStateRecord"]]
    );
}
