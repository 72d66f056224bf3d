//! Delegation tokens: `/delegation_token/tokens/<token id>`, payload versions 1 to 3.

use kraft_bridge_protocol::Timestamp;
use serde_json::{Value, json};

use super::finding_sink::FindingSink;
use super::json::{self, int, required};
use crate::znode::sanitizer;

/// A delegation token, without its HMAC, which every broker derives from the cluster's secret key.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct DelegationToken {
    /// Principal that owns the token, such as `User:alice`.
    pub owner: String,
    /// Principal that requested the token.
    pub requester: String,
    /// Principals that may renew it, in stored order.
    pub renewers: Vec<String>,
    /// Time at which the token was issued.
    pub issue_timestamp: Timestamp,
    /// Time beyond which the token cannot be renewed.
    pub max_timestamp: Timestamp,
    /// Time at which the token expires unless it is renewed.
    pub expiry_timestamp: Timestamp,
}

impl DelegationToken {
    /// Returns whether the token had expired before `at`. An expired token cannot be renewed.
    pub fn has_expired(&self, at: Timestamp) -> bool {
        self.expiry_timestamp.min(self.max_timestamp) < at
    }
}

pub(super) fn decode(data: &[u8], token_id: &str, sink: &mut FindingSink<'_>) -> Option<DelegationToken> {
    let object = json::object(data, sink)?;
    let version = required(&object, "version", int, sink)?;
    if !(1..=3).contains(&version) {
        sink.undecodable(format_args!("unsupported version {version}"));
    }
    let owner = required(&object, "owner", principal, sink)?;
    let requester = match object.get("tokenRequester") {
        Some(_) => required(&object, "tokenRequester", principal, sink)?,
        None => owner.clone(),
    };
    let renewers = |value: &Value| value.as_array()?.iter().map(principal).collect();
    if object
        .get("tokenId")
        .and_then(Value::as_str)
        .is_some_and(|id| id != token_id)
    {
        sink.undecodable("tokenId does not match the znode name");
    }
    let mut timestamp = |key| required(&object, key, Value::as_i64, sink).map(Timestamp);
    Some(DelegationToken {
        issue_timestamp: timestamp("issueTimestamp")?,
        max_timestamp: timestamp("maxTimestamp")?,
        expiry_timestamp: timestamp("expiryTimestamp")?,
        owner,
        requester,
        renewers: required(&object, "renewers", renewers, sink)?,
    })
}

/// Encodes a token. Releases before 3.3 accept only version 1, which has no requester.
pub(crate) fn encode(token_id: &str, token: &DelegationToken, omits_requester: bool) -> Vec<u8> {
    let renewers = token.renewers.iter().map(|renewer| sanitizer::encode(renewer));
    let mut payload = json!({
        "version": if omits_requester { 1 } else { 3 },
        "owner": sanitizer::encode(&token.owner),
        "renewers": renewers.collect::<Vec<_>>(),
        "issueTimestamp": token.issue_timestamp.0,
        "maxTimestamp": token.max_timestamp.0,
        "expiryTimestamp": token.expiry_timestamp.0,
        "tokenId": token_id,
    });
    if !omits_requester {
        payload["tokenRequester"] = sanitizer::encode(&token.requester).into();
    }
    payload.to_string().into_bytes()
}

/// Unescapes a principal. Tokens store the whole `Type:name` string escaped.
fn principal(value: &Value) -> Option<String> {
    sanitizer::decode(value.as_str()?).filter(|principal| principal.contains(':'))
}
