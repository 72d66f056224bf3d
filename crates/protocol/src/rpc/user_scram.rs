//! AlterUserScramCredentials: sets and deletes SCRAM credentials.
//!
//! Source: KIP-554.

use super::ErrorCode;
use crate::wire::Blob;

crate::messages! {
    /// Deletes and sets SCRAM credentials.
    ///
    /// Source: `AlterUserScramCredentialsRequest.json`, Kafka 4.3.
    AlterUserScramCredentialsRequest (key 51, versions 0..=0) -> AlterUserScramCredentialsResponse {
        /// The credentials to delete.
        deletions: Vec<ScramDeletion>, since 0;
        /// The credentials to insert or update.
        upsertions: Vec<ScramUpsertion>, since 0;
    }

    /// A credential to delete.
    ScramDeletion (versions 0..=0) {
        /// The user name.
        name: String, since 0;
        /// Mechanism: 1 SCRAM-SHA-256, 2 SCRAM-SHA-512. A raw code, because unknown values get a specific
        /// error response.
        mechanism: i8, since 0;
    }

    /// A credential to insert or update.
    ScramUpsertion (versions 0..=0) {
        /// The user name.
        name: String, since 0;
        /// The mechanism code.
        mechanism: i8, since 0;
        /// Iteration count of the password hash.
        iterations: i32, since 0;
        /// Salt of the password hash.
        salt: Blob, since 0;
        /// The salted password. It is sufficient to authenticate, so treat it as a secret.
        salted_password: Blob, since 0;
    }

    /// The results of changing credentials.
    ///
    /// Source: `AlterUserScramCredentialsResponse.json`, Kafka 4.3.
    AlterUserScramCredentialsResponse (key 51, versions 0..=0) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per user.
        results: Vec<AlterUserScramCredentialsResult>, since 0;
    }

    /// The result for one user.
    AlterUserScramCredentialsResult (versions 0..=0) {
        /// The user name.
        user: String, since 0;
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
    }
}
