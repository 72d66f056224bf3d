//! `controller_mutation_rate`: limits the partitions that a client can create or delete per second.
//!
//! ```text
//!  rate ─▶ token bucket (holds one window) ─▶ one token per partition; the balance may go negative
//! ```
//!
//! Source: KIP-599.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::{ClientQuotas, QuotaEntity};
use kraft_bridge_protocol::rpc::{AnyRequest, ErrorCode};

use crate::decision::ApiError;

const RATE: &str = "controller_mutation_rate";
const USER: &str = "user";
const CLIENT_ID: &str = "client-id";
/// Burst size, in seconds of the rate (`controller.quota.window.num`).
const WINDOW_SECONDS: f64 = 11.0;
/// Number of buckets at which full buckets are evicted.
const BUCKETS_MAX: usize = 1000;

/// The user, client id, or both, that a bucket belongs to.
type Key = (Option<String>, Option<String>);

/// Token buckets of all clients that have a quota.
#[derive(Debug, Default)]
pub(crate) struct MutationQuotas(BTreeMap<Key, Bucket>);

#[derive(Clone, Copy, Debug)]
struct Bucket {
    rate: f64,
    tokens: f64,
    refilled_at: Duration,
}

impl Bucket {
    fn refill(&mut self, rate: f64, now: Duration) {
        let elapsed = now.saturating_sub(self.refilled_at).as_secs_f64();
        self.tokens = (self.tokens + elapsed * rate).min(rate * WINDOW_SECONDS);
        (self.rate, self.refilled_at) = (rate, now);
    }
}

/// The mutation quota for one request. The default is unlimited.
#[derive(Default)]
pub(crate) struct MutationQuota<'a> {
    bucket: Option<&'a mut Bucket>,
    /// True if mutations over the quota are rejected. Clients older than KIP-599 are only throttled.
    is_strict: bool,
    /// True if the response must include a throttle time.
    is_throttled: bool,
}

impl MutationQuotas {
    /// Returns the quota that applies to a request.
    pub(crate) fn for_request(
        &mut self,
        quotas: &ClientQuotas,
        requester: &dyn Requester,
        now: Duration,
        version: i16,
        request: &AnyRequest,
    ) -> MutationQuota<'_> {
        let strict_since = match request {
            AnyRequest::CreateTopics(_) => 6,
            AnyRequest::DeleteTopics(_) => 5,
            AnyRequest::CreatePartitions(_) => 3,
            _ => return MutationQuota::default(),
        };
        let principal = requester.principal();
        let user = principal.split_once(':').map_or(principal, |(_, name)| name);
        let bucket = quota(quotas, user, requester.client_id()).map(|(key, rate)| {
            if self.0.len() >= BUCKETS_MAX {
                self.evict_idle(now);
            }
            let full = Bucket {
                rate,
                tokens: rate * WINDOW_SECONDS,
                refilled_at: now,
            };
            let bucket = self.0.entry(key).or_insert(full);
            bucket.refill(rate, now);
            bucket
        });
        MutationQuota {
            bucket,
            is_strict: version >= strict_since,
            is_throttled: false,
        }
    }

    fn evict_idle(&mut self, now: Duration) {
        self.0.retain(|_, bucket| {
            bucket.refill(bucket.rate, now);
            bucket.tokens < bucket.rate * WINDOW_SECONDS
        });
    }
}

/// Returns the bucket key and rate of the most specific quota for a user and client id.
fn quota(quotas: &ClientQuotas, user: &str, client_id: Option<&str>) -> Option<(Key, f64)> {
    if quotas.0.is_empty() {
        return None;
    }
    let (user, client) = (Some(user), Some(client_id.unwrap_or_default()));
    let candidates = [
        (Some(user), Some(client)),
        (Some(user), Some(None)),
        (Some(user), None),
        (Some(None), Some(client)),
        (Some(None), Some(None)),
        (Some(None), None),
        (None, Some(client)),
        (None, Some(None)),
    ];
    candidates.into_iter().find_map(|(user_part, client_part)| {
        let parts = [(USER, user_part), (CLIENT_ID, client_part)].into_iter();
        let entity: QuotaEntity = parts
            .filter_map(|(kind, name)| Some((kind.to_owned(), name?.map(str::to_owned))))
            .collect();
        let rate = *quotas.0.get(&entity)?.get(RATE)?;
        let key_part = |part: Option<Option<&str>>, actual: Option<&str>| part.and(actual).map(str::to_owned);
        Some(((key_part(user_part, user), key_part(client_part, client)), rate))
    })
}

impl MutationQuota<'_> {
    /// Consumes one token per partition. Succeeds as long as the balance is not already negative.
    pub(crate) fn consume(&mut self, partitions: usize) -> Result<(), ApiError> {
        let Some(bucket) = &mut self.bucket else {
            return Ok(());
        };
        if self.is_strict && bucket.tokens < 0.0 {
            self.is_throttled = true;
            return Err(ApiError::new(
                ErrorCode::ThrottlingQuotaExceeded,
                "The throttling quota has been exceeded.",
            ));
        }
        bucket.tokens -= partitions as f64;
        self.is_throttled |= !self.is_strict && bucket.tokens < 0.0;
        Ok(())
    }

    /// Returns the throttle time in milliseconds. It is nonzero only if a mutation was rejected, or if a
    /// pre-KIP-599 client exceeded its quota, because brokers also delay the client's other requests for that
    /// long.
    pub(crate) fn throttle_time_ms(&self) -> i32 {
        let bucket = self.bucket.as_ref().filter(|_| self.is_throttled);
        let seconds = bucket.map_or(0.0, |bucket| -bucket.tokens / bucket.rate);
        let wait = Duration::try_from_secs_f64(seconds.max(0.0)).unwrap_or(Duration::MAX);
        i32::try_from(wait.as_millis()).unwrap_or(i32::MAX)
    }
}
