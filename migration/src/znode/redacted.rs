//! The placeholder for redacted secrets in a capture.

/// Replaces each secret in a redacted capture. No secret that Kafka stores can have this value.
pub const REDACTED_SECRET: &str = "[left out of this capture]";
