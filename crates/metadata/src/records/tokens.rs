//! Delegation tokens.

use kraft_bridge_protocol::{Timestamp, messages};

messages! {
    /// Adds or renews a delegation token. Its HMAC is not stored: every node derives it from the secret key.
    ///
    /// Source: `DelegationTokenRecord.json`, Kafka 4.3.
    DelegationTokenRecord (key 10, versions 0..=0) {
        /// Principal that the token authenticates as.
        owner: String, since 0;
        /// Principal that requested the token.
        requester: String, since 0;
        /// Principals that may renew the token.
        renewers: Vec<String>, since 0;
        /// Time of issue.
        issue_timestamp: Timestamp, since 0;
        /// Time beyond which the token cannot be renewed.
        max_timestamp: Timestamp, since 0;
        /// Time at which the token expires unless it is renewed.
        expiration_timestamp: Timestamp, since 0;
        /// Token id.
        token_id: String, since 0;
    }

    /// Removes a delegation token.
    ///
    /// Source: `RemoveDelegationTokenRecord.json`, Kafka 4.3.
    RemoveDelegationTokenRecord (key 26, versions 0..=0) {
        /// Token id.
        token_id: String, since 0;
    }
}
