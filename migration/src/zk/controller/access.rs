//! The ACLs of new znodes, matching those that Kafka brokers set (`zookeeper.set.acl`).

use zookeeper_client::{Acl, Acls, Permission};

/// Subtrees that contain credential hashes or passwords.
const SENSITIVE: [&str; 3] = ["/config/users", "/config/brokers", "/delegation_token/tokens"];

static CREATOR_AND_READERS: [Acl; 2] = [
    Acl::new_const(Permission::ALL, "auth", ""),
    Acl::new_const(Permission::READ, "world", "anyone"),
];

/// Returns the ACL of a new znode at `path`, its full path under the chroot.
pub(super) fn acls(path: &str, set_acl: bool) -> Acls<'static> {
    // Old consumers write there without authentication (KAFKA-7287).
    if !set_acl || path == "/consumers" {
        Acls::anyone_all()
    } else if SENSITIVE.iter().any(|sensitive| path.starts_with(sensitive)) {
        Acls::creator_all()
    } else {
        Acls::new(&CREATOR_AND_READERS)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_sensitive_znodes_are_not_world_readable() {
        for path in [
            "/config/users",
            "/config/users/alice/clients/app",
            "/config/brokers/1",
        ] {
            assert_eq!(acls(path, true), Acls::creator_all(), "{path}");
        }
        for path in [
            "/brokers/topics/orders",
            "/config/topics/users",
            "/consumers/group",
        ] {
            assert_eq!(*acls(path, true), CREATOR_AND_READERS, "{path}");
        }
        assert_eq!(acls("/consumers", true), Acls::anyone_all());
        assert_eq!(acls("/config/users/alice", false), Acls::anyone_all());
    }
}
