//! Checks before the takeover that the controller and the brokers can write each other's znodes.
//!
//! A broker creates `/brokers/ids/ID` whenever it starts, so that znode shows its current ZooKeeper identity
//! and `zookeeper.set.acl`. Older znodes may predate both.

use std::collections::BTreeSet;

use itertools::Itertools;
use zookeeper_client::{Acl, Client, Error, Permission};

use super::error::WriteError;
use super::reading::denied;
use crate::zk::session::await_response;

const BROKERS: &str = "/brokers/ids";
const EVERYONE: &str = "world:anyone";

/// ZooKeeper identities, each as `scheme:id`.
type Identities = BTreeSet<String>;

/// Returns the session's identities, or `None` before ZooKeeper 3.7, which then closes the connection.
/// There, only the ACL of `/controller_epoch` stops a takeover with another identity.
pub(super) async fn identities(client: &Client) -> Result<Option<Identities>, Error> {
    match await_response(client, client.list_auth_users()).await {
        Ok(users) => {
            // An address never becomes the owner of a znode.
            let owners = users.iter().filter(|user| user.scheme() != "ip");
            Ok(Some(
                owners
                    .map(|user| format!("{}:{}", user.scheme(), user.user()))
                    .collect(),
            ))
        }
        Err(Error::Unimplemented) => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the rejection for the first registered broker whose znodes get other ACLs than the session's.
pub(super) async fn find_mismatch(
    client: &Client,
    own: Option<&Identities>,
    set_acl: bool,
) -> Result<Option<WriteError>, Error> {
    let brokers = match await_response(client, client.list_children(BROKERS)).await {
        Err(Error::NoNode) => Vec::new(),
        Err(Error::NoAuth) => return Ok(Some(denied(BROKERS))),
        brokers => brokers?,
    };
    for broker in brokers {
        let path = format!("{BROKERS}/{broker}");
        let acls = match await_response(client, client.get_acl(&path)).await {
            Err(Error::NoNode | Error::BadArguments(_)) => continue,
            Err(Error::NoAuth) => return Ok(Some(denied(&path))),
            result => result?.0,
        };
        if let Some(problem) = mismatch(&writers(&acls), own, set_acl) {
            return Ok(Some(WriteError::Rejected { path, problem }));
        }
    }
    Ok(None)
}

fn writers(acls: &[Acl]) -> Identities {
    let writers = acls.iter().filter(|acl| acl.permission().has(Permission::WRITE));
    writers
        .map(|acl| format!("{}:{}", acl.scheme(), acl.id()))
        .collect()
}

/// Compares the identities that may write a broker's znode with the session's, if those are known.
fn mismatch(broker: &Identities, own: Option<&Identities>, set_acl: bool) -> Option<String> {
    let broker_sets_acl = !broker.contains(EVERYONE);
    if broker_sets_acl != set_acl {
        return Some(format!(
            "the ACL shows that the broker has zookeeper.set.acl={broker_sets_acl}, but this controller has \
             {set_acl}; set the same value on all brokers and controllers"
        ));
    }
    let own = own.filter(|own| set_acl && own.is_disjoint(broker))?;
    Some(format!(
        "the broker's ZooKeeper identity is [{}] and this controller's is [{}], so neither could write the \
         other's znodes; use the brokers' credentials (--zookeeper-jaas, or their client certificate), or \
         set kerberos.removeHostFromPrincipal and kerberos.removeRealmFromPrincipal on the ZooKeeper servers",
        broker.iter().join(", "),
        own.iter().join(", ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn identity_and_acl_setting_must_match_the_brokers() {
        let ids = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Identities>();
        for (broker, own, set_acl, expected) in [
            (EVERYONE, Some("sasl:other"), false, None),
            ("sasl:kafka x509:b1", Some("sasl:kafka x509:c1"), true, None),
            ("sasl:kafka", None, true, None),
            (
                "sasl:kafka/b1@R",
                Some("sasl:kafka/c1@R"),
                true,
                Some("neither could write"),
            ),
            (
                "sasl:kafka",
                Some("sasl:kafka"),
                false,
                Some("zookeeper.set.acl=true, but"),
            ),
            (EVERYONE, None, true, Some("zookeeper.set.acl=false, but")),
        ] {
            match (mismatch(&ids(broker), own.map(ids).as_ref(), set_acl), expected) {
                (Some(problem), Some(expected)) => assert!(problem.contains(expected), "{problem}"),
                (problem, expected) => assert_eq!(problem.as_deref(), expected, "{broker}"),
            }
        }
    }
}
