//! The lifetime of a SASL session (KIP-368).

use std::time::Duration;

use kraft_bridge_config::SaslMechanism;
use kraft_bridge_protocol::Timestamp;
use tokio::time::Instant;

/// Minimum time between the starts of two re-authentications, as in Kafka.
const REAUTHENTICATION_INTERVAL_MIN: Duration = Duration::from_secs(1);
/// Maximum lifetime of a session that expires. Java clients convert the lifetime to nanoseconds in 64 bits.
const LIFETIME_MAX: Duration = Duration::from_hours(365 * 24);

/// A SASL session that expires.
#[derive(Clone, Copy, Debug)]
pub(super) struct Session {
    pub(super) mechanism: SaslMechanism,
    pub(super) expires_at: Instant,
    /// The start of the re-authentication that created the session, or `None` for a connection's first one.
    pub(super) reauthenticated_at: Option<Instant>,
}

impl Session {
    pub(super) fn is_expired(self, now: Instant) -> bool {
        self.expires_at <= now
    }

    /// Returns whether the client may re-authenticate, which it also may after the session has expired.
    pub(super) fn allows_reauthentication(self, now: Instant) -> bool {
        self.reauthenticated_at
            .is_none_or(|last| last + REAUTHENTICATION_INTERVAL_MIN <= now)
    }
}

/// Returns the lower of the configured `limit` and the credential's remaining lifetime, or `None` if there is
/// neither. The result is at least 1 ms, because 0 means no limit in SaslAuthenticate.
pub(super) fn lifetime(
    limit: Option<Duration>,
    credential_expiry: Option<Timestamp>,
    now: Timestamp,
) -> Option<Duration> {
    let remaining = credential_expiry.map(|expiry| expiry.0.saturating_sub(now.0).max(1).unsigned_abs());
    let lowest = limit
        .into_iter()
        .chain(remaining.map(Duration::from_millis))
        .min()?;
    Some(lowest.min(LIFETIME_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetime_is_the_lower_of_limit_and_credential_lifetime() {
        let millis = Duration::from_millis;
        for (limit, expiry, expected) in [
            (None, None, None),
            (Some(500), None, Some(millis(500))),
            (None, Some(1300), Some(millis(300))),
            (Some(500), Some(1300), Some(millis(300))),
            (Some(200), Some(1300), Some(millis(200))),
            (Some(500), Some(1000), Some(millis(1))),
            (None, Some(i64::MAX), Some(LIFETIME_MAX)),
        ] {
            assert_eq!(
                lifetime(limit.map(millis), expiry.map(Timestamp), Timestamp(1000)),
                expected
            );
        }
    }

    #[test]
    fn reauthentication_is_limited_to_once_per_second() {
        let now = Instant::now();
        let mut session = Session {
            mechanism: SaslMechanism::Plain,
            expires_at: now,
            reauthenticated_at: None,
        };
        assert!(session.allows_reauthentication(now));
        session.reauthenticated_at = Some(now);
        assert!(!session.allows_reauthentication(now + Duration::from_millis(999)));
        assert!(session.allows_reauthentication(now + Duration::from_secs(1)));
    }
}
