//! Delegation tokens: creation, renewal, expiry and periodic removal.
//!
//! ```text
//!  created ──▶ expired (renewal postpones this, up to the maximum lifetime) ──▶ removed
//! ```
//!
//! Source: KIP-48, KIP-373; KAFKA-17415 (timestamp overflow).

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::{DelegationToken, MetadataImage};
use kraft_bridge_metadata::records::{
    AclOperation, DelegationTokenRecord, MetadataRecord, RemoveDelegationTokenRecord, ResourceType,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, ErrorCode, ExpireDelegationTokenRequest,
    ExpireDelegationTokenResponse, RenewDelegationTokenRequest, RenewDelegationTokenResponse,
};
use kraft_bridge_protocol::wire::{Blob, STRING_BYTES_MAX};
use kraft_bridge_protocol::{Timestamp, Uuid};

use crate::draft::{BATCH_RECORDS_MAX, Draft};
use crate::settings::{ControllerSettings, TokenSecret};

/// The only principal type that tokens support.
const USER: &str = "User";
/// Maximum total size of a token's principals, in bytes. Any client can request a token, and it must fit in
/// the log.
const NAMES_BYTES_MAX: usize = 1024 * 1024;

/// The HMAC prefix used for lookup. The remainder is compared in constant time, and is long enough on its
/// own.
type HmacPrefix = [u8; 16];

/// Token ids by HMAC. Records do not contain the HMAC, and recomputing all of them per request would stall
/// the controller.
pub(crate) struct TokenIds(BTreeMap<HmacPrefix, String>);

impl TokenIds {
    /// Indexes the tokens of an image. The index is empty if tokens are disabled.
    pub(crate) fn new(settings: &ControllerSettings, image: &MetadataImage) -> TokenIds {
        let secret = settings.token_secret.iter();
        let ids = secret.flat_map(|secret| {
            image
                .tokens
                .keys()
                .map(|id| (hmac_prefix(secret, id), id.clone()))
        });
        TokenIds(ids.collect())
    }

    /// Updates the index from a record.
    pub(crate) fn apply(&mut self, settings: &ControllerSettings, record: &MetadataRecord) {
        let Some(secret) = &settings.token_secret else {
            return;
        };
        match record {
            MetadataRecord::DelegationToken(DelegationTokenRecord { token_id, .. }) => {
                self.0.insert(hmac_prefix(secret, token_id), token_id.clone());
            }
            MetadataRecord::RemoveDelegationToken(RemoveDelegationTokenRecord { token_id, .. }) => {
                self.0.remove(&hmac_prefix(secret, token_id));
            }
            _ => {}
        }
    }

    /// Returns the id of the token with this HMAC.
    fn find(&self, secret: &TokenSecret, hmac: &[u8]) -> Option<&str> {
        let prefix: &HmacPrefix = hmac.first_chunk()?;
        let token_id = self.0.get(prefix)?;
        secret.verify(token_id, hmac).then_some(token_id)
    }
}

fn hmac_prefix(secret: &TokenSecret, token_id: &str) -> HmacPrefix {
    let secret = secret.hmac(token_id).0;
    *secret.first_chunk().expect("HMAC-SHA512 has 64 bytes")
}

/// Creates a token for the requester or for another owner.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    random: &mut fastrand::Rng,
    now: Timestamp,
    request: &CreateDelegationTokenRequest,
) -> CreateDelegationTokenResponse {
    let requester_principal = requester.principal();
    let owner = match (&request.owner_principal_type, &request.owner_principal_name) {
        (kind, Some(name)) if !name.is_empty() => format!("{}:{name}", kind.as_deref().unwrap_or_default()),
        _ => requester_principal.to_owned(),
    };
    let (principal_type, principal_name) = split_principal(&owner);
    let (requester_type, requester_name) = split_principal(requester_principal);
    let response = CreateDelegationTokenResponse {
        principal_type,
        principal_name,
        token_requester_principal_type: requester_type,
        token_requester_principal_name: requester_name,
        issue_timestamp: Timestamp(-1),
        expiry_timestamp: Timestamp(-1),
        max_timestamp: Timestamp(-1),
        ..Default::default()
    };
    match plan(draft, requester, random, now, owner, request) {
        Ok((token, hmac)) => {
            draft.push(token.clone());
            CreateDelegationTokenResponse {
                issue_timestamp: token.issue_timestamp,
                expiry_timestamp: token.expiration_timestamp,
                max_timestamp: token.max_timestamp,
                token_id: token.token_id,
                hmac,
                ..response
            }
        }
        Err(error_code) => CreateDelegationTokenResponse {
            error_code,
            ..response
        },
    }
}

fn plan(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    random: &mut fastrand::Rng,
    now: Timestamp,
    owner: String,
    request: &CreateDelegationTokenRequest,
) -> Result<(DelegationTokenRecord, Blob), ErrorCode> {
    if !requester.allows_token_requests() {
        return Err(ErrorCode::DelegationTokenRequestNotAllowed);
    }
    let is_for_another = owner != requester.principal();
    if is_for_another && !requester.authorize(AclOperation::CreateTokens, ResourceType::User, &owner) {
        return Err(ErrorCode::DelegationTokenAuthorizationFailed);
    }
    let secret = secret(draft)?;
    if request
        .renewers
        .iter()
        .any(|renewer| renewer.principal_type != USER)
    {
        return Err(ErrorCode::InvalidPrincipalType);
    }
    let lifetime = capped_millis(draft.settings.token_lifetime_max, request.max_lifetime_ms);
    let max_timestamp = add_millis(now, lifetime);
    let token_id = Uuid::version_4(random.u128(..).to_be_bytes()).to_string();
    let hmac = secret.hmac(&token_id);
    let renewers = request.renewers.iter();
    let token = DelegationTokenRecord {
        owner,
        requester: requester.principal().to_owned(),
        renewers: renewers
            .map(|renewer| format!("{}:{}", renewer.principal_type, renewer.principal_name))
            .collect(),
        issue_timestamp: now,
        max_timestamp,
        expiration_timestamp: max_timestamp.min(add_millis(now, millis(draft.settings.token_renewal))),
        token_id,
        ..Default::default()
    };
    check_names(&token)?;
    Ok((token, hmac))
}

/// Checks that the principals, including their type prefixes, fit in a record.
fn check_names(token: &DelegationTokenRecord) -> Result<(), ErrorCode> {
    let names = || {
        [&token.owner, &token.requester]
            .into_iter()
            .chain(&token.renewers)
    };
    let bytes: usize = names().map(String::len).sum();
    if bytes <= NAMES_BYTES_MAX && names().all(|name| name.len() <= STRING_BYTES_MAX) {
        Ok(())
    } else {
        Err(ErrorCode::PolicyViolation)
    }
}

/// Renews a token.
pub(crate) fn renew(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    now: Timestamp,
    request: &RenewDelegationTokenRequest,
) -> RenewDelegationTokenResponse {
    let renewed = find(draft, requester, &request.hmac).and_then(|(token, may_change)| {
        // Expiry is reported before an owner mismatch.
        check_not_expired(&token, now)?;
        may_change
            .then_some(token)
            .ok_or(ErrorCode::DelegationTokenOwnerMismatch)
    });
    let period = capped_millis(draft.settings.token_renewal, request.renew_period_ms);
    let (error_code, expiry_timestamp) = outcome(renewed.map(|token| set_expiry(draft, token, now, period)));
    RenewDelegationTokenResponse {
        error_code,
        expiry_timestamp,
        ..Default::default()
    }
}

/// Sets a token's expiry time, or removes the token immediately if the period is negative.
pub(crate) fn expire(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    now: Timestamp,
    request: &ExpireDelegationTokenRequest,
) -> ExpireDelegationTokenResponse {
    let period = request.expiry_time_period_ms;
    let expired = find(draft, requester, &request.hmac).and_then(|(token, may_change)| {
        if !may_change {
            return Err(ErrorCode::DelegationTokenOwnerMismatch);
        }
        if period < 0 {
            remove(draft, token.token_id);
            return Ok(now);
        }
        check_not_expired(&token, now)?;
        Ok(set_expiry(draft, token, now, period))
    });
    let (error_code, expiry_timestamp) = outcome(expired);
    ExpireDelegationTokenResponse {
        error_code,
        expiry_timestamp,
        ..Default::default()
    }
}

fn outcome(expiry: Result<Timestamp, ErrorCode>) -> (ErrorCode, Timestamp) {
    match expiry {
        Ok(expiry) => (ErrorCode::None, expiry),
        Err(error) => (error, Timestamp(-1)),
    }
}

/// Removes up to one batch of expired tokens. Returns true if more remain.
pub(crate) fn sweep(draft: &mut Draft<'_>, now: Timestamp) -> bool {
    let tokens = draft.image.tokens.values();
    let expired: Vec<String> = tokens
        .filter(|token| check_not_expired(token, now).is_err())
        .map(|token| token.token_id.clone())
        .collect();
    let has_more = expired.len() > BATCH_RECORDS_MAX;
    for token_id in expired.into_iter().take(BATCH_RECORDS_MAX) {
        remove(draft, token_id);
    }
    has_more
}

fn remove(draft: &mut Draft<'_>, token_id: String) {
    draft.push(RemoveDelegationTokenRecord {
        token_id,
        ..Default::default()
    });
}

/// Sets a token's expiry time, capped at its maximum lifetime.
fn set_expiry(draft: &mut Draft<'_>, token: DelegationToken, now: Timestamp, period: i64) -> Timestamp {
    let expiry = token.max_timestamp.min(add_millis(now, period));
    draft.push(DelegationTokenRecord {
        expiration_timestamp: expiry,
        ..token
    });
    expiry
}

/// Returns the token with this HMAC, and whether the requester is its owner or a renewer.
fn find(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    hmac: &Blob,
) -> Result<(DelegationToken, bool), ErrorCode> {
    if !requester.allows_token_requests() {
        return Err(ErrorCode::DelegationTokenRequestNotAllowed);
    }
    let token_id = draft.token_ids.find(secret(draft)?, &hmac.0);
    let token = token_id
        .and_then(|token_id| draft.image.tokens.get(token_id))
        .ok_or(ErrorCode::DelegationTokenNotFound)?;
    let mut principals = token.renewers.iter().chain([&token.owner]);
    let may_change = principals.any(|principal| principal == requester.principal());
    Ok((token.clone(), may_change))
}

/// Returns the secret key, or an error if tokens are disabled or unsupported.
fn secret<'a>(draft: &Draft<'a>) -> Result<&'a TokenSecret, ErrorCode> {
    let secret = draft.settings.token_secret.as_ref();
    let secret = secret.ok_or(ErrorCode::DelegationTokenAuthDisabled)?;
    if draft.metadata_version() >= MetadataVersion::DELEGATION_TOKENS {
        Ok(secret)
    } else {
        Err(ErrorCode::UnsupportedVersion)
    }
}

fn check_not_expired(token: &DelegationToken, now: Timestamp) -> Result<(), ErrorCode> {
    if token.max_timestamp < now || token.expiration_timestamp < now {
        Err(ErrorCode::DelegationTokenExpired)
    } else {
        Ok(())
    }
}

/// Returns the requested milliseconds capped at `max`, or `max` if the request is not positive.
fn capped_millis(max: Duration, requested: i64) -> i64 {
    if requested > 0 {
        millis(max).min(requested)
    } else {
        millis(max)
    }
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn add_millis(now: Timestamp, millis: i64) -> Timestamp {
    Timestamp(now.0.saturating_add(millis))
}

fn split_principal(principal: &str) -> (String, String) {
    let (kind, name) = principal.split_once(':').unwrap_or((USER, principal));
    (kind.to_owned(), name.to_owned())
}
