//! Requests that name more than is gone through at once.

use kraft_bridge_metadata::acls::CLUSTER_NAME;
use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::records::{AclOperation, ResourceType};
use kraft_bridge_protocol::rpc::AnyRequest;

use crate::draft::BATCH_RECORDS_MAX;

/// Why a request is refused as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the request contains {named} resources, but the limit is {most}; split it into smaller requests")]
pub struct TooLong {
    /// Topics, resources or principals that it names.
    pub named: usize,
    /// So many may be named.
    pub most: usize,
}

/// Most entries of a request from a principal with a permission on the cluster. Entries that change nothing do not count against
/// Kafka's record limit: `kafka-reassign-partitions` removes the throttle from every topic at once, and most have none.
///
/// Also the most entries that a rejection lists: clients report the error only for the entries that the response contains.
const RESOURCES_MAX: usize = 100_000;
/// Configs of one resource that are asked for by name: none has as many.
const KEYS_MAX: usize = 1000;

/// Whether a request is short enough for the controller, which goes through all that is named while everybody else waits, and only
/// then knows who may change none of it. What is too much is cut off: a refusal of all that is named should not be long either.
///
/// # Errors
///
/// [`TooLong`] if it names more than can be changed, or told, at once.
pub fn check_length(requester: &dyn Requester, request: &mut AnyRequest) -> Result<(), TooLong> {
    use AclOperation::{Alter, AlterConfigs, Create, Delete};
    let most = |operation| resources_max(requester, operation);
    match request {
        AnyRequest::CreateTopics(asked) => cut(&mut asked.topics, most(Create)),
        AnyRequest::CreatePartitions(asked) => cut(&mut asked.topics, most(Alter)),
        AnyRequest::DeleteTopics(asked) => {
            let by_name = cut(&mut asked.topic_names, most(Delete));
            by_name.and(cut(&mut asked.topics, most(Delete)))
        }
        AnyRequest::AlterConfigs(asked) => cut(&mut asked.resources, most(AlterConfigs)),
        AnyRequest::IncrementalAlterConfigs(asked) => cut(&mut asked.resources, most(AlterConfigs)),
        AnyRequest::DescribeConfigs(asked) => {
            let keys = asked
                .resources
                .iter_mut()
                .flat_map(|one| &mut one.configuration_keys);
            let keys: Result<Vec<()>, _> = keys.map(|keys| cut(keys, KEYS_MAX)).collect();
            cut(&mut asked.resources, BATCH_RECORDS_MAX).and(keys.map(drop))
        }
        AnyRequest::CreateDelegationToken(asked) => cut(&mut asked.renewers, BATCH_RECORDS_MAX),
        // Who makes one of the others may change the cluster, or names nothing.
        _ => Ok(()),
    }
}

/// Returns the entry limit, which is higher for a principal that has `operation` or `Alter` on the cluster.
fn resources_max(requester: &dyn Requester, operation: AclOperation) -> usize {
    let on_cluster = |operation| requester.could(operation, ResourceType::Cluster, CLUSTER_NAME);
    match on_cluster(operation) || on_cluster(AclOperation::Alter) {
        true => RESOURCES_MAX,
        false => BATCH_RECORDS_MAX,
    }
}

fn cut<T>(named: &mut Vec<T>, most: usize) -> Result<(), TooLong> {
    let too_long = TooLong {
        named: named.len(),
        most,
    };
    named.truncate(RESOURCES_MAX);
    match too_long.named > most {
        true => Err(too_long),
        false => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::rpc::{
        AlterConfigsRequest, CreateDelegationTokenRequest, CreatePartitionsRequest, CreateTopicsRequest,
        DeleteTopicsRequest, DescribeConfigsRequest, IncrementalAlterConfigsRequest,
    };

    use super::*;

    /// A request of each kind that names so many things, which need no more than a name.
    macro_rules! naming {
        ($count:expr, $($api:ident($request:ident: $named:ident)),* $(,)?) => {
            [$( AnyRequest::$api($request {
                $named: vec![Default::default(); $count],
                ..Default::default()
            }) ),*]
        };
    }

    /// Somebody who may move partitions, or may do nothing.
    struct Mover(bool);

    impl Requester for Mover {
        fn may(&self, _: AclOperation, _: ResourceType, _: &str) -> bool {
            self.0
        }

        fn principal(&self) -> &'static str {
            "User:mover"
        }

        fn client_id(&self) -> Option<&str> {
            None
        }

        fn may_ask_for_tokens(&self) -> bool {
            false
        }
    }

    #[test]
    fn a_request_names_no_more_than_is_gone_through_in_no_time() {
        for (more, may_move) in [(0, true), (1, true), (0, false), (1, false)] {
            let resources_max = if may_move {
                RESOURCES_MAX
            } else {
                BATCH_RECORDS_MAX
            };
            let changed = naming!(
                BATCH_RECORDS_MAX + more,
                CreateDelegationToken(CreateDelegationTokenRequest: renewers),
                DescribeConfigs(DescribeConfigsRequest: resources),
            );
            let configured = naming!(
                resources_max + more,
                CreateTopics(CreateTopicsRequest: topics),
                CreatePartitions(CreatePartitionsRequest: topics),
                DeleteTopics(DeleteTopicsRequest: topics),
                DeleteTopics(DeleteTopicsRequest: topic_names),
                AlterConfigs(AlterConfigsRequest: resources),
                IncrementalAlterConfigs(IncrementalAlterConfigsRequest: resources),
            );
            for mut request in changed.into_iter().chain(configured) {
                let name = request.api().name;
                let checked = check_length(&Mover(may_move), &mut request);
                assert_eq!(checked.is_ok(), more == 0, "{name}");
            }
        }
    }

    #[test]
    fn rejection_lists_every_entry_up_to_a_bound() {
        for (count, listed) in [(10_001, 10_001), (100_001, 100_000)] {
            let mut named = vec![(); count];
            assert!(cut(&mut named, BATCH_RECORDS_MAX).is_err());
            assert_eq!(named.len(), listed);
        }
    }
}
