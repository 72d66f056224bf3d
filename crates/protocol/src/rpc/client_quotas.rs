//! AlterClientQuotas: sets and removes client quotas.
//!
//! Source: KIP-546.

use super::ErrorCode;

crate::messages! {
    /// Changes client quotas.
    ///
    /// Source: `AlterClientQuotasRequest.json`, Kafka 4.3.
    AlterClientQuotasRequest (key 49, versions 0..=1, flexible since 1) -> AlterClientQuotasResponse {
        /// The changes by entity.
        entries: Vec<QuotaAlteration>, since 0;
        /// Whether to validate the request without applying it.
        validate_only: bool, since 0;
    }

    /// Changes for one entity.
    QuotaAlteration (versions 0..=1) {
        /// The components of the quota entity.
        entity: Vec<QuotaEntityName>, since 0;
        /// The changes.
        ops: Vec<QuotaChange>, since 0;
    }

    /// One component of a quota entity.
    QuotaEntityName (versions 0..=1) {
        /// `user`, `client-id` or `ip`.
        entity_type: String, since 0;
        /// The entity name, or `None` for the default entity of this type.
        entity_name: Option<String>, since 0;
    }

    /// A change to one quota.
    QuotaChange (versions 0..=1) {
        /// The key.
        key: String, since 0;
        /// The quota value; ignored if `remove` is set.
        value: f64, since 0;
        /// Whether to remove the quota.
        remove: bool, since 0;
    }

    /// The results of changing quotas.
    ///
    /// Source: `AlterClientQuotasResponse.json`, Kafka 4.3.
    AlterClientQuotasResponse (key 49, versions 0..=1, flexible since 1) {
        /// Throttle time in milliseconds.
        throttle_time_ms: i32, since 0;
        /// One result per entity.
        entries: Vec<AlterClientQuotasResult>, since 0;
    }

    /// The result for one entity.
    AlterClientQuotasResult (versions 0..=1) {
        /// The error code.
        error_code: ErrorCode = ErrorCode::None, since 0;
        /// The error message, if any.
        error_message: Option<String>, since 0;
        /// The quota entity.
        entity: Vec<QuotaEntityName>, since 0;
    }
}
