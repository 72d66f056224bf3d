//! Counts the topic requests whose timeout is not positive.
//!
//! ZooKeeper mode and this controller perform them, but on an Apache Kafka controller they expire in the queue. Dual
//! write would therefore hide that failure until a rollback is impossible. A broker's automatic topic creation is not
//! affected, because it sends the broker's `request.timeout.ms`.

use std::collections::BTreeMap;

use kraft_bridge_network::clock::wall;
use kraft_bridge_network::listener::RequestContext;
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::rpc::{AnyRequest, ZeroTimeoutClient};
use kraft_bridge_protocol::text::Escaped;
use parking_lot::Mutex;

/// Maximum number of entries that name a client. Later clients share one entry per API.
const CLIENTS_MAX: usize = 100;
/// Maximum number of characters kept of a client id or a principal.
const NAME_MAX: usize = 200;
/// The client id, address and principal of a shared entry.
const OTHERS: &str = "(others)";

/// The name of an API, with the id, address and principal of a client.
type Key = (&'static str, [String; 3]);

/// The counts of this process. They are kept when it loses leadership.
pub(crate) struct ZeroTimeouts {
    /// The time at which counting began.
    pub(super) since: Timestamp,
    clients: Mutex<BTreeMap<Key, ZeroTimeoutClient>>,
}

impl Default for ZeroTimeouts {
    fn default() -> ZeroTimeouts {
        ZeroTimeouts {
            since: wall(),
            clients: Mutex::default(),
        }
    }
}

impl ZeroTimeouts {
    /// Counts the request if it is affected. For a forwarded request, `context` describes the original client.
    pub(crate) fn observe(&self, context: &RequestContext, request: &AnyRequest) {
        let timeout_ms = match request {
            AnyRequest::CreateTopics(request) => request.timeout_ms,
            AnyRequest::DeleteTopics(request) => request.timeout_ms,
            AnyRequest::CreatePartitions(request) => request.timeout_ms,
            _ => return,
        };
        if timeout_ms > 0 {
            return;
        }
        let address = context.address.ip().to_string();
        let names = [
            context.client_id.as_deref().unwrap_or_default(),
            &address,
            &context.principal,
        ];
        let mut key = (
            request.api().name,
            names.map(|name| Escaped(name).truncated(NAME_MAX)),
        );
        let mut clients = self.clients.lock();
        if clients.len() >= CLIENTS_MAX && !clients.contains_key(&key) {
            key.1.fill(OTHERS.to_owned());
        }
        let client = clients.entry(key).or_insert_with_key(|key| {
            let (api, [client_id, address, principal]) = key.clone();
            // Unlike the counts, the log survives a restart.
            tracing::warn!(
                api,
                client_id,
                address,
                principal,
                "Received a topic request with timeout 0"
            );
            ZeroTimeoutClient {
                api: api.to_owned(),
                client_id,
                address,
                principal,
                ..Default::default()
            }
        });
        client.count += 1;
        client.last_seen = wall();
    }

    /// Returns the counts by client and API.
    pub(super) fn clients(&self) -> Vec<ZeroTimeoutClient> {
        self.clients.lock().values().cloned().collect()
    }

    /// Returns the number of requests of all clients.
    pub(crate) fn total(&self) -> i64 {
        self.clients.lock().values().map(|client| client.count).sum()
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::rpc::{CreatePartitionsRequest, CreateTopicsRequest, DeleteTopicsRequest};

    use super::*;

    #[test]
    fn only_timeouts_below_one_are_counted_in_bounded_memory() {
        let counts = ZeroTimeouts::default();
        let mut context = RequestContext::for_test("User:alice", None);
        for (client, timeout_ms) in (0..600).zip([-1, 0, 1].into_iter().cycle()) {
            context.client_id = Some(client.to_string());
            for request in [
                AnyRequest::CreateTopics(CreateTopicsRequest {
                    timeout_ms,
                    ..Default::default()
                }),
                AnyRequest::DeleteTopics(DeleteTopicsRequest {
                    timeout_ms,
                    ..Default::default()
                }),
                AnyRequest::CreatePartitions(CreatePartitionsRequest {
                    timeout_ms,
                    ..Default::default()
                }),
            ] {
                counts.observe(&context, &request);
            }
        }
        assert_eq!((counts.total(), counts.clients().len()), (1200, CLIENTS_MAX + 3));
    }
}
