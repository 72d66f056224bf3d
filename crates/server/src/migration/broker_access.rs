//! Checks in the shadow phase that the controller would authorize the brokers. A broker whose registration is
//! denied shuts down.

use kraft_bridge_diagnostics::{Blocker, BlockerCode};
use kraft_bridge_metadata::acls::{CLUSTER_NAME, WILDCARD};
use kraft_bridge_metadata::authorizer::{AccessRequest, Authorizer};
use kraft_bridge_metadata::records::{AclOperation, ResourceType};

use crate::loader::LoadedImage;

/// Returns a blocker if `principal` has no `ClusterAction`. The image must contain the ACLs from ZooKeeper.
pub(super) fn check(loaded: &LoadedImage, principal: &str) -> Option<Blocker> {
    let authorizer = loaded.authorizer.as_deref()?;
    // The brokers' source addresses are not known, so an ACL for any one address is sufficient.
    let acls = loaded.replay.image().acls.values();
    let on_cluster = acls.filter(|acl| acl.resource_type == ResourceType::Cluster);
    let mut hosts = std::iter::once(WILDCARD).chain(on_cluster.map(|acl| acl.host.as_str()));
    if hosts.any(|host| is_allowed(authorizer, principal, host)) {
        return None;
    }
    let fix = match principal {
        "User:ANONYMOUS" => {
            "enable authentication on the controller listener, and add the brokers' principal"
        }
        _ => "add it",
    };
    let message = format!(
        "the active controller denies ClusterAction to {principal}, so a broker that connects as this \
         principal would shut down in migration mode; {fix} to super.users on all controllers, and restart \
         them"
    );
    Some(Blocker::new(BlockerCode::BrokersNotAuthorized, message))
}

fn is_allowed(authorizer: &Authorizer, principal: &str, host: &str) -> bool {
    let request = AccessRequest {
        principal: principal.into(),
        host: host.into(),
        operation: AclOperation::ClusterAction,
        resource_type: ResourceType::Cluster,
        resource_name: CLUSTER_NAME.into(),
    };
    authorizer.authorize(&request).allowed
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use kraft_bridge_config::{AuthorizerConfig, super_users};
    use kraft_bridge_metadata::authorizer::AclIndex;

    use super::*;

    #[test]
    fn principal_without_cluster_action_is_a_blocker() {
        assert_eq!(check(&LoadedImage::default(), "User:kafka"), None);
        for (users, allow_everyone, is_blocked) in [
            ("User:admin", false, true),
            ("User:admin;User:kafka", false, false),
            ("User:admin", true, false),
        ] {
            let config = AuthorizerConfig {
                super_users: super_users(users),
                allow_everyone_if_no_acl_found: allow_everyone,
            };
            let loaded = LoadedImage {
                authorizer: Some(Arc::new(config.authorizer(AclIndex::default()))),
                ..LoadedImage::default()
            };
            assert_eq!(check(&loaded, "User:kafka").is_some(), is_blocked, "{config:?}");
        }
    }
}
