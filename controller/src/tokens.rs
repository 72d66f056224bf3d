//! Delegation tokens: they are made, prolonged and ended, and those that have ended are swept away.
//!
//! ```text
//!  created ──▶ expires (renewed: later, but not after its maximum) ──▶ swept
//! ```
//!
//! Source: KIP-48, KIP-373; KAFKA-17415 (times that overflow).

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
use kraft_bridge_protocol::wire::{Blob, TEXT_BYTES_MAX};
use kraft_bridge_protocol::{Timestamp, Uuid};

use crate::draft::{BATCH_RECORDS_MAX, Draft};
use crate::settings::{Settings, TokenSecret};

/// The one type of principals that tokens know.
const USER: &str = "User";
/// Bytes of all names that a token may hold: everybody may ask for one, and the log has to take it.
const NAMES_BYTES_MAX: usize = 1024 * 1024;

/// So much of a token's secret finds it. The rest is compared in a time that says nothing of it, and is long enough by itself.
type Beginning = [u8; 16];

/// Ids of tokens by their secrets, which no record tells: to work them out for each request would keep all others waiting.
pub(crate) struct TokenIds(BTreeMap<Beginning, String>);

impl TokenIds {
    /// Those of an image, if there are to be tokens.
    pub(crate) fn of(settings: &Settings, image: &MetadataImage) -> TokenIds {
        let secret = settings.token_secret.iter();
        let ids = secret.flat_map(|secret| image.tokens.keys().map(|id| (beginning(secret, id), id.clone())));
        TokenIds(ids.collect())
    }

    /// Takes note of what a record does to tokens.
    pub(crate) fn take_in(&mut self, settings: &Settings, record: &MetadataRecord) {
        let Some(secret) = &settings.token_secret else {
            return;
        };
        match record {
            MetadataRecord::DelegationToken(DelegationTokenRecord { token_id, .. }) => {
                self.0.insert(beginning(secret, token_id), token_id.clone());
            }
            MetadataRecord::RemoveDelegationToken(RemoveDelegationTokenRecord { token_id, .. }) => {
                self.0.remove(&beginning(secret, token_id));
            }
            _ => {}
        }
    }

    /// The token with this secret.
    fn find(&self, secret: &TokenSecret, offered: &[u8]) -> Option<&str> {
        let beginning: &Beginning = offered.first_chunk()?;
        let token_id = self.0.get(beginning)?;
        secret.is_of_token(token_id, offered).then_some(token_id)
    }
}

fn beginning(secret: &TokenSecret, token_id: &str) -> Beginning {
    let secret = secret.of_token(token_id).0;
    *secret.first_chunk().expect("it has 64 bytes")
}

/// Makes a token for who asks, or for somebody else.
pub(crate) fn create(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    random: &mut fastrand::Rng,
    now: Timestamp,
    request: &CreateDelegationTokenRequest,
) -> CreateDelegationTokenResponse {
    let asking = requester.principal();
    let owner = match (&request.owner_principal_type, &request.owner_principal_name) {
        (kind, Some(name)) if !name.is_empty() => format!("{}:{name}", kind.as_deref().unwrap_or_default()),
        _ => asking.to_owned(),
    };
    let (principal_type, principal_name) = parts(&owner);
    let (asking_type, asking_name) = parts(asking);
    let answer = CreateDelegationTokenResponse {
        principal_type,
        principal_name,
        token_requester_principal_type: asking_type,
        token_requester_principal_name: asking_name,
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
                ..answer
            }
        }
        Err(error_code) => CreateDelegationTokenResponse { error_code, ..answer },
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
    if !requester.may_ask_for_tokens() {
        return Err(ErrorCode::DelegationTokenRequestNotAllowed);
    }
    let is_for_another = owner != requester.principal();
    if is_for_another && !requester.may(AclOperation::CreateTokens, ResourceType::User, &owner) {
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
    let lifetime = at_most(draft.settings.token_lifetime_max, request.max_lifetime_ms);
    let max_timestamp = later(now, lifetime);
    let token_id = Uuid::version_4(random.u128(..).to_be_bytes()).to_string();
    let hmac = secret.of_token(&token_id);
    let renewers = request.renewers.iter();
    let token = DelegationTokenRecord {
        owner,
        requester: requester.principal().to_owned(),
        renewers: renewers
            .map(|renewer| format!("{}:{}", renewer.principal_type, renewer.principal_name))
            .collect(),
        issue_timestamp: now,
        max_timestamp,
        expiration_timestamp: max_timestamp.min(later(now, millis(draft.settings.token_renewal))),
        token_id,
        ..Default::default()
    };
    check_names(&token)?;
    Ok((token, hmac))
}

/// Whether a record can hold the names. That of a principal is longer than what the request says: its type is in front.
fn check_names(token: &DelegationTokenRecord) -> Result<(), ErrorCode> {
    let names = || {
        [&token.owner, &token.requester]
            .into_iter()
            .chain(&token.renewers)
    };
    let bytes: usize = names().map(String::len).sum();
    match bytes <= NAMES_BYTES_MAX && names().all(|name| name.len() <= TEXT_BYTES_MAX) {
        true => Ok(()),
        false => Err(ErrorCode::PolicyViolation),
    }
}

/// Has a token live longer.
pub(crate) fn renew(
    draft: &mut Draft<'_>,
    requester: &dyn Requester,
    now: Timestamp,
    request: &RenewDelegationTokenRequest,
) -> RenewDelegationTokenResponse {
    let renewed = find(draft, requester, &request.hmac).and_then(|(token, may_change)| {
        // Whoever may not renew it is not told before that it has ended.
        not_over(&token, now)?;
        may_change
            .then_some(token)
            .ok_or(ErrorCode::DelegationTokenOwnerMismatch)
    });
    let period = at_most(draft.settings.token_renewal, request.renew_period_ms);
    let (error_code, expiry_timestamp) = outcome(renewed.map(|token| prolong(draft, token, now, period)));
    RenewDelegationTokenResponse {
        error_code,
        expiry_timestamp,
        ..Default::default()
    }
}

/// Has a token end at a time, or at once.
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
        not_over(&token, now)?;
        Ok(prolong(draft, token, now, period))
    });
    let (error_code, expiry_timestamp) = outcome(expired);
    ExpireDelegationTokenResponse {
        error_code,
        expiry_timestamp,
        ..Default::default()
    }
}

fn outcome(end: Result<Timestamp, ErrorCode>) -> (ErrorCode, Timestamp) {
    match end {
        Ok(end) => (ErrorCode::None, end),
        Err(error) => (error, Timestamp(-1)),
    }
}

/// Removes tokens that have ended, as many as a batch holds; returns whether there are more.
pub(crate) fn sweep(draft: &mut Draft<'_>, now: Timestamp) -> bool {
    let tokens = draft.image.tokens.values();
    let over: Vec<String> = tokens
        .filter(|token| not_over(token, now).is_err())
        .map(|token| token.token_id.clone())
        .collect();
    let leaves_more = over.len() > BATCH_RECORDS_MAX;
    for token_id in over.into_iter().take(BATCH_RECORDS_MAX) {
        remove(draft, token_id);
    }
    leaves_more
}

fn remove(draft: &mut Draft<'_>, token_id: String) {
    draft.push(RemoveDelegationTokenRecord {
        token_id,
        ..Default::default()
    });
}

/// Sets a token's end, which is never after its maximum.
fn prolong(draft: &mut Draft<'_>, token: DelegationToken, now: Timestamp, period: i64) -> Timestamp {
    let end = token.max_timestamp.min(later(now, period));
    draft.push(DelegationTokenRecord {
        expiration_timestamp: end,
        ..token
    });
    end
}

/// The token with this secret, and whether who asks may change it.
fn find(
    draft: &Draft<'_>,
    requester: &dyn Requester,
    wanted: &Blob,
) -> Result<(DelegationToken, bool), ErrorCode> {
    if !requester.may_ask_for_tokens() {
        return Err(ErrorCode::DelegationTokenRequestNotAllowed);
    }
    let token_id = draft.token_ids.find(secret(draft)?, &wanted.0);
    let token = token_id
        .and_then(|token_id| draft.image.tokens.get(token_id))
        .ok_or(ErrorCode::DelegationTokenNotFound)?;
    let asking = requester.principal();
    let renewers = token.renewers.iter().map(String::as_str);
    let may_change = renewers
        .chain([token.owner.as_str()])
        .any(|principal| principal == asking);
    Ok((token.clone(), may_change))
}

/// The secret that tokens' secrets follow from, if there are to be tokens.
fn secret<'a>(draft: &Draft<'a>) -> Result<&'a TokenSecret, ErrorCode> {
    let secret = draft.settings.token_secret.as_ref();
    let secret = secret.ok_or(ErrorCode::DelegationTokenAuthDisabled)?;
    match draft.level() >= MetadataVersion::DELEGATION_TOKENS {
        true => Ok(secret),
        false => Err(ErrorCode::UnsupportedVersion),
    }
}

fn not_over(token: &DelegationToken, now: Timestamp) -> Result<(), ErrorCode> {
    match token.max_timestamp < now || token.expiration_timestamp < now {
        true => Err(ErrorCode::DelegationTokenExpired),
        false => Ok(()),
    }
}

/// What is asked for in milliseconds, if it is less than what the cluster allows.
fn at_most(most: Duration, asked: i64) -> i64 {
    match asked > 0 {
        true => millis(most).min(asked),
        false => millis(most),
    }
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

fn later(now: Timestamp, millis: i64) -> Timestamp {
    Timestamp(now.0.saturating_add(millis))
}

fn parts(principal: &str) -> (String, String) {
    let (kind, name) = principal.split_once(':').unwrap_or((USER, principal));
    (kind.to_owned(), name.to_owned())
}
