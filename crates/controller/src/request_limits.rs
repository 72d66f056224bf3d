//! Limits on the number of entries in a request.

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::rpc::AnyRequest;

use crate::draft::BATCH_RECORDS_MAX;

/// Error for a request with too many entries. The whole request is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the request contains {count} resources, but the limit is {max}; split it into smaller requests")]
pub struct RequestTooLargeError {
    /// Number of topics, resources or principals in the request.
    pub count: usize,
    /// The limit.
    pub max: usize,
}

/// Maximum number of entries in a request from a principal with a permission on the cluster. Entries that
/// change nothing do not count against Kafka's record limit: `kafka-reassign-partitions` removes the throttle
/// from every topic at once, and most have none.
///
/// Also the maximum number of entries in a rejection: clients report the error only for the entries that the
/// response contains.
const RESOURCES_MAX: usize = 100_000;
/// Maximum number of config keys requested for one resource. No resource has this many.
const KEYS_MAX: usize = 1000;

/// Checks the number of entries in a request. The controller processes every entry, even unauthorized ones,
/// while other requests wait. An oversized request is truncated to keep the error response small.
///
/// # Errors
///
/// [`RequestTooLargeError`] if the request has too many entries.
pub fn check_length(requester: &dyn Requester, request: &mut AnyRequest) -> Result<(), RequestTooLargeError> {
    use AclOperation::{Alter, AlterConfigs, Create, Delete};
    let max = |operation| resources_max(requester, operation);
    match request {
        AnyRequest::CreateTopics(body) => check_limit(&mut body.topics, max(Create)),
        AnyRequest::CreatePartitions(body) => check_limit(&mut body.topics, max(Alter)),
        AnyRequest::DeleteTopics(body) => {
            let by_name = check_limit(&mut body.topic_names, max(Delete));
            by_name.and(check_limit(&mut body.topics, max(Delete)))
        }
        AnyRequest::AlterConfigs(body) => check_limit(&mut body.resources, max(AlterConfigs)),
        AnyRequest::IncrementalAlterConfigs(body) => check_limit(&mut body.resources, max(AlterConfigs)),
        AnyRequest::DescribeConfigs(body) => {
            let keys = body
                .resources
                .iter_mut()
                .flat_map(|resource| &mut resource.configuration_keys);
            let keys: Result<Vec<()>, _> = keys.map(|keys| check_limit(keys, KEYS_MAX)).collect();
            check_limit(&mut body.resources, BATCH_RECORDS_MAX).and(keys.map(drop))
        }
        AnyRequest::CreateDelegationToken(body) => check_limit(&mut body.renewers, BATCH_RECORDS_MAX),
        // The other APIs require a cluster permission or have no entries.
        _ => Ok(()),
    }
}

/// Returns the entry limit, which is higher for a principal that has `operation` or `Alter` on the cluster.
fn resources_max(requester: &dyn Requester, operation: AclOperation) -> usize {
    let on_cluster = |operation| requester.authorize_silently(operation, ResourceType::Cluster, CLUSTER_NAME);
    if on_cluster(operation) || on_cluster(AclOperation::Alter) {
        RESOURCES_MAX
    } else {
        BATCH_RECORDS_MAX
    }
}

fn check_limit<T>(entries: &mut Vec<T>, max: usize) -> Result<(), RequestTooLargeError> {
    let error = RequestTooLargeError {
        count: entries.len(),
        max,
    };
    entries.truncate(RESOURCES_MAX);
    if error.count > max { Err(error) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::rpc::{
        AlterConfigsRequest, CreateDelegationTokenRequest, CreatePartitionsRequest, CreateTopicsRequest,
        DeleteTopicsRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest,
    };

    use super::*;

    /// Builds one request per API, each with `$count` default entries.
    macro_rules! requests {
        ($count:expr, $($api:ident($request:ident: $named:ident)),* $(,)?) => {
            [$( AnyRequest::$api($request {
                $named: vec![Default::default(); $count],
                ..Default::default()
            }) ),*]
        };
    }

    /// A requester that has either all permissions or none.
    struct StubRequester(bool);

    impl Requester for StubRequester {
        fn authorize(&self, _: AclOperation, _: ResourceType, _: &str) -> bool {
            self.0
        }

        fn principal(&self) -> &'static str {
            "User:mover"
        }

        fn client_id(&self) -> Option<&str> {
            None
        }

        fn allows_token_requests(&self) -> bool {
            false
        }
    }

    #[test]
    fn requests_over_the_entry_limit_are_rejected() {
        for (excess, is_admin) in [(0, true), (1, true), (0, false), (1, false)] {
            let resources_max = if is_admin {
                RESOURCES_MAX
            } else {
                BATCH_RECORDS_MAX
            };
            let changed = requests!(
                BATCH_RECORDS_MAX + excess,
                CreateDelegationToken(CreateDelegationTokenRequest: renewers),
                DescribeConfigs(DescribeConfigsRequest: resources),
            );
            let configured = requests!(
                resources_max + excess,
                CreateTopics(CreateTopicsRequest: topics),
                CreatePartitions(CreatePartitionsRequest: topics),
                DeleteTopics(DeleteTopicsRequest: topics),
                DeleteTopics(DeleteTopicsRequest: topic_names),
                AlterConfigs(AlterConfigsRequest: resources),
                IncrementalAlterConfigs(IncrementalAlterConfigsRequest: resources),
            );
            for mut request in changed.into_iter().chain(configured) {
                let name = request.api().name;
                let checked = check_length(&StubRequester(is_admin), &mut request);
                assert_eq!(checked.is_ok(), excess == 0, "{name}");
            }
        }
    }

    #[test]
    fn rejection_lists_every_entry_up_to_a_bound() {
        for (count, listed) in [(10_001, 10_001), (100_001, 100_000)] {
            let mut entries = vec![(); count];
            assert!(check_limit(&mut entries, BATCH_RECORDS_MAX).is_err());
            assert_eq!(entries.len(), listed);
        }
    }
}
