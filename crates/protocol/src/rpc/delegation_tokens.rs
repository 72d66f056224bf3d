//! CreateDelegationToken, RenewDelegationToken and ExpireDelegationToken: the token lifecycle.
//!
//! Source: KIP-48; KIP-373 (version 3: tokens for other users).

use super::ErrorCode;
use crate::Timestamp;
use crate::wire::Blob;

crate::messages! {
    /// Creates a delegation token.
    ///
    /// Source: `CreateDelegationTokenRequest.json`, Kafka 3.9 and 4.3.
    CreateDelegationTokenRequest (key 38, versions 0..=3, flexible since 2) -> CreateDelegationTokenResponse {
        /// The owner's principal type; `None` or empty if the requester is the owner.
        owner_principal_type: Option<String>, since 3;
        /// The owner's principal name.
        owner_principal_name: Option<String>, since 3;
        /// Additional principals that may renew the token.
        renewers: Vec<TokenRenewer>, since 0;
        /// Maximum lifetime in milliseconds, or -1 for the cluster's maximum.
        max_lifetime_ms: i64, since 0;
    }

    /// A principal that may renew a token.
    TokenRenewer (versions 0..=3) {
        /// The principal type, such as `User`.
        principal_type: String, since 0;
        /// The principal name.
        principal_name: String, since 0;
    }

    /// The created token.
    ///
    /// Source: `CreateDelegationTokenResponse.json`, Kafka 3.9 and 4.3.
    CreateDelegationTokenResponse (key 38, versions 0..=3, flexible since 2) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The owner's principal type.
        principal_type: String, since 0;
        /// The owner's principal name.
        principal_name: String, since 0;
        /// The requester's principal type.
        token_requester_principal_type: String, since 3 or dropped;
        /// The requester's principal name.
        token_requester_principal_name: String, since 3 or dropped;
        /// Time at which the token was issued.
        issue_timestamp: Timestamp, since 0;
        /// Time at which the token expires unless it is renewed.
        expiry_timestamp: Timestamp, since 0;
        /// Time beyond which the token cannot be renewed.
        max_timestamp: Timestamp, since 0;
        /// The token id.
        token_id: String, since 0;
        /// The token's HMAC (its secret).
        hmac: Blob, since 0;
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
    }

    /// Renews a delegation token.
    ///
    /// Source: `RenewDelegationTokenRequest.json`, Kafka 3.9 and 4.3.
    RenewDelegationTokenRequest (key 39, versions 0..=2, flexible since 2) -> RenewDelegationTokenResponse {
        /// The HMAC that identifies the token.
        hmac: Blob, since 0;
        /// Renewal period in milliseconds from now, or -1 for the cluster's maximum.
        renew_period_ms: i64, since 0;
    }

    /// The result of renewing a token.
    ///
    /// Source: `RenewDelegationTokenResponse.json`, Kafka 3.9 and 4.3.
    RenewDelegationTokenResponse (key 39, versions 0..=2, flexible since 2) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The new expiry time.
        expiry_timestamp: Timestamp, since 0;
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
    }

    /// Expires a delegation token.
    ///
    /// Source: `ExpireDelegationTokenRequest.json`, Kafka 3.9 and 4.3.
    ExpireDelegationTokenRequest (key 40, versions 0..=2, flexible since 2) -> ExpireDelegationTokenResponse {
        /// The HMAC that identifies the token.
        hmac: Blob, since 0;
        /// Time until expiry in milliseconds; negative to expire the token immediately.
        expiry_time_period_ms: i64, since 0;
    }

    /// The result of expiring a token.
    ///
    /// Source: `ExpireDelegationTokenResponse.json`, Kafka 3.9 and 4.3.
    ExpireDelegationTokenResponse (key 40, versions 0..=2, flexible since 2) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The new expiry time.
        expiry_timestamp: Timestamp, since 0;
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
    }
}
