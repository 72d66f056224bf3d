//! Delegation tokens.

use std::time::Duration;

use kraft_bridge_controller::{ControllerSettings, TokenSecret};
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, CreateDelegationTokenRequest, CreateDelegationTokenResponse, ErrorCode,
    ExpireDelegationTokenRequest, RenewDelegationTokenRequest, TokenRenewer,
};
use kraft_bridge_protocol::wire::Blob;
use kraft_bridge_protocol::{NodeId, Timestamp};

use crate::fixture::{ALICE, CLUSTER, ControllerFixture, LEVEL, START};

const HOUR_MS: i64 = 3_600_000;
const HOUR: Duration = Duration::from_hours(1);

/// A client without permissions, authenticated with or without a delegation token.
struct Client {
    name: &'static str,
    uses_token: bool,
}

impl Requester for Client {
    fn authorize(&self, _: AclOperation, _: ResourceType, _: &str) -> bool {
        false
    }

    fn principal(&self) -> &str {
        self.name
    }

    fn client_id(&self) -> Option<&str> {
        None
    }

    fn allows_token_requests(&self) -> bool {
        !self.uses_token
    }
}

fn client(name: &'static str) -> Client {
    Client {
        name,
        uses_token: false,
    }
}

fn with_tokens(level: i16) -> ControllerFixture {
    ControllerFixture::with(settings("hush"), &[("metadata.version", level)], &[])
}

fn settings(secret: &str) -> ControllerSettings {
    ControllerSettings {
        token_secret: Some(TokenSecret::new(secret.to_owned())),
        ..ControllerSettings::new(NodeId(3000), CLUSTER)
    }
}

fn token_request(max_lifetime_ms: i64, renewer: &str) -> CreateDelegationTokenRequest {
    CreateDelegationTokenRequest {
        renewers: vec![TokenRenewer {
            principal_type: "User".to_owned(),
            principal_name: renewer.to_owned(),
            ..Default::default()
        }],
        max_lifetime_ms,
        ..Default::default()
    }
}

impl ControllerFixture {
    fn create_token(
        &mut self,
        requester: &dyn Requester,
        request: CreateDelegationTokenRequest,
    ) -> CreateDelegationTokenResponse {
        match self.send_as(requester, AnyRequest::CreateDelegationToken(request)) {
            AnyResponse::CreateDelegationToken(response) => response,
            unexpected => panic!("{unexpected:?}"),
        }
    }

    fn renew(
        &mut self,
        requester: &dyn Requester,
        hmac: &Blob,
        renew_period_ms: i64,
    ) -> Result<Timestamp, ErrorCode> {
        let request = RenewDelegationTokenRequest {
            hmac: hmac.clone(),
            renew_period_ms,
            ..Default::default()
        };
        match self.send_as(requester, AnyRequest::RenewDelegationToken(request)) {
            AnyResponse::RenewDelegationToken(response) => match response.error_code {
                ErrorCode::None => Ok(response.expiry_timestamp),
                error => Err(error),
            },
            unexpected => panic!("{unexpected:?}"),
        }
    }

    fn expire(
        &mut self,
        requester: &dyn Requester,
        hmac: &Blob,
        period: i64,
    ) -> Result<Timestamp, ErrorCode> {
        let request = ExpireDelegationTokenRequest {
            hmac: hmac.clone(),
            expiry_time_period_ms: period,
            ..Default::default()
        };
        match self.send_as(requester, AnyRequest::ExpireDelegationToken(request)) {
            AnyResponse::ExpireDelegationToken(response) => match response.error_code {
                ErrorCode::None => Ok(response.expiry_timestamp),
                error => Err(error),
            },
            unexpected => panic!("{unexpected:?}"),
        }
    }
}

#[test]
fn token_expires_after_a_day_with_a_maximum_of_a_week() {
    let mut fixture = with_tokens(LEVEL);
    let token = fixture.create_token(&client(ALICE), token_request(-1, "bob"));
    assert_eq!(token.error_code, ErrorCode::None);
    assert_eq!(token.expiry_timestamp, Timestamp(START.0 + 24 * HOUR_MS));
    assert_eq!(token.max_timestamp, Timestamp(START.0 + 7 * 24 * HOUR_MS));
    assert_eq!(token.hmac.0.len(), 64);
    fixture.wait(23 * HOUR);
    for requester in [ALICE, "User:bob"] {
        let end = fixture.renew(&client(requester), &token.hmac, -1);
        assert_eq!(end, Ok(Timestamp(START.0 + 47 * HOUR_MS)), "{requester}");
    }
    assert_eq!(
        fixture.renew(&client("User:mallory"), &token.hmac, -1),
        Err(ErrorCode::DelegationTokenOwnerMismatch)
    );
    assert_eq!(
        fixture.renew(&client(ALICE), &token.hmac, HOUR_MS),
        Ok(Timestamp(START.0 + 24 * HOUR_MS))
    );
}

#[test]
fn expired_token_is_rejected_and_then_removed() {
    let mut fixture = with_tokens(LEVEL);
    let token = fixture.create_token(&client(ALICE), token_request(HOUR_MS / 2, "bob"));
    let other = fixture.create_token(&client(ALICE), token_request(-1, "bob"));
    fixture.wait(HOUR / 2 + Duration::from_secs(1));
    let expired = Err(ErrorCode::DelegationTokenExpired);
    assert_eq!(fixture.renew(&client(ALICE), &token.hmac, -1), expired);
    assert_eq!(fixture.expire(&client(ALICE), &token.hmac, 1), expired);
    fixture.wait(HOUR / 2);
    let remaining: Vec<&String> = fixture.replica.tokens.keys().collect();
    assert_eq!(remaining, [&other.token_id]);
    let unknown = Err(ErrorCode::DelegationTokenNotFound);
    assert_eq!(fixture.renew(&client(ALICE), &token.hmac, -1), unknown);
}

#[test]
fn token_can_be_expired_immediately_or_later() {
    let mut fixture = with_tokens(LEVEL);
    let token = fixture.create_token(&client(ALICE), token_request(-1, "bob"));
    let soon = fixture.expire(&client("User:bob"), &token.hmac, HOUR_MS);
    assert_eq!(soon, Ok(Timestamp(START.0 + HOUR_MS)));
    let late = fixture.expire(&client(ALICE), &token.hmac, i64::MAX);
    assert_eq!(late, Ok(token.max_timestamp), "capped at the maximum lifetime");
    let mismatch = Err(ErrorCode::DelegationTokenOwnerMismatch);
    assert_eq!(fixture.expire(&client("User:mallory"), &token.hmac, -1), mismatch);
    assert_eq!(fixture.expire(&client(ALICE), &token.hmac, -1), Ok(START));
    assert!(fixture.replica.tokens.is_empty());
}

#[test]
fn token_lookup_needs_the_full_hmac_and_the_same_key() {
    let mut fixture = with_tokens(LEVEL);
    let [token, other] = [(); 2].map(|()| fixture.create_token(&client(ALICE), token_request(-1, "bob")));
    let unknown = Err(ErrorCode::DelegationTokenNotFound);

    let mut next = ControllerFixture::from_image(settings("hush"), fixture.replica.clone());
    assert_eq!(next.expire(&client(ALICE), &token.hmac, -1), Ok(START));
    assert_eq!(next.renew(&client(ALICE), &token.hmac, -1), unknown);
    let mixed = [&other.hmac.0[..32], &token.hmac.0[32..]].concat();
    for forged in [mixed, other.hmac.0[..63].to_vec(), vec![]] {
        assert_eq!(next.renew(&client(ALICE), &Blob(forged), -1), unknown);
    }
    assert!(next.renew(&client(ALICE), &other.hmac, -1).is_ok());

    let mut other_key = ControllerFixture::from_image(settings("changed"), fixture.replica);
    assert_eq!(other_key.renew(&client(ALICE), &token.hmac, -1), unknown);
}

#[test]
fn token_for_another_owner_requires_permission() {
    let mut fixture = with_tokens(LEVEL);
    let for_bob = || CreateDelegationTokenRequest {
        owner_principal_type: Some("User".to_owned()),
        owner_principal_name: Some("bob".to_owned()),
        ..token_request(-1, "carol")
    };
    let rejected = fixture.create_token(&client(ALICE), for_bob());
    assert_eq!(rejected.error_code, ErrorCode::DelegationTokenAuthorizationFailed);
    let token = fixture.create_token(&crate::fixture::Permissions::All, for_bob());
    assert_eq!(token.error_code, ErrorCode::None);
    let stored = &fixture.replica.tokens[&token.token_id];
    assert_eq!((&*stored.owner, &*stored.requester), ("User:bob", ALICE));
    assert_eq!(stored.renewers, ["User:carol"]);
    let mismatch = Err(ErrorCode::DelegationTokenOwnerMismatch);
    assert_eq!(
        fixture.renew(&client(ALICE), &token.hmac, -1),
        mismatch,
        "only the owner and renewers can renew"
    );
    assert!(fixture.renew(&client("User:bob"), &token.hmac, -1).is_ok());
}

#[test]
fn token_with_oversized_principals_is_rejected() {
    let mut fixture = with_tokens(LEVEL);
    let mut error_code = |renewer: &str, renewers: usize| {
        let mut request = token_request(-1, renewer);
        request.renewers = vec![request.renewers[0].clone(); renewers];
        fixture.create_token(&client(ALICE), request).error_code
    };
    let longest = "x".repeat(32_767 - "User:".len());
    assert_eq!(error_code(&longest, 1), ErrorCode::None);
    assert_eq!(error_code(&format!("{longest}x"), 1), ErrorCode::PolicyViolation);
    assert_eq!(error_code(&longest, 300), ErrorCode::PolicyViolation);
}

#[test]
fn token_requests_fail_if_disabled_unsupported_or_invalid() {
    let error_code = |fixture: &mut ControllerFixture, requester: &Client| {
        fixture
            .create_token(requester, token_request(-1, "bob"))
            .error_code
    };
    let alice = client(ALICE);
    assert_eq!(
        error_code(&mut ControllerFixture::new(LEVEL, &[]), &alice),
        ErrorCode::DelegationTokenAuthDisabled
    );
    assert_eq!(
        error_code(&mut with_tokens(13), &alice),
        ErrorCode::UnsupportedVersion
    );
    let with_token = Client {
        uses_token: true,
        ..alice
    };
    assert_eq!(
        error_code(&mut with_tokens(LEVEL), &with_token),
        ErrorCode::DelegationTokenRequestNotAllowed
    );
    let mut renewer = token_request(-1, "bob");
    renewer.renewers[0].principal_type = "Group".to_owned();
    let rejected = with_tokens(LEVEL).create_token(&client(ALICE), renewer);
    assert_eq!(rejected.error_code, ErrorCode::InvalidPrincipalType);
}
