//! ACLs whose host contains a slash. ZooKeeper-mode brokers never match them; Kafka 4.4 does (KIP-1276).

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::cidr::CidrRange;
use kraft_bridge_protocol::text::shell_quoted;

use super::Preflight;
use super::findings::Findings;
use crate::legacy::paths::acl_path;
use crate::legacy::{Acl, AclPermission, ResourcePattern, ResourceType};

/// Even an ACL that never matches turns that setting off for its resource.
const LAST_ACL: &str = ". The resource has no other kind of ACL, so with allow.everyone.if.no.acl.found=true, \
    add one first";

pub(super) fn check(preflight: &Preflight<'_>, findings: &mut Findings) {
    for (pattern, acls) in &preflight.cluster.acls {
        let has_no_others = acls.iter().all(|acl| CidrRange::from_host(&acl.host).is_some());
        for mut finding in acls.iter().filter_map(|acl| finding(pattern, acl)) {
            if has_no_others {
                finding.fix += LAST_ACL;
            }
            findings.push(finding);
        }
    }
}

/// Returns the finding for an ACL, or `None` if its host has no slash.
fn finding(pattern: &ResourcePattern, acl: &Acl) -> Option<Finding> {
    let (code, problem) = match (CidrRange::from_host(&acl.host)?, acl.permission) {
        (Ok(_), AclPermission::Allow) => (Code::CidrAcl, "will grant access to this CIDR range in Kafka 4.4"),
        (Ok(_), AclPermission::Deny) => (Code::CidrAcl, "will deny access to this CIDR range in Kafka 4.4"),
        (Err(_), _) => (Code::InvalidCidrAcl, "has a host that is not a valid CIDR range"),
    };
    Some(Finding {
        fix: format!("remove the ACL: `{}`", remove_command(pattern, acl)).into(),
        ..code.at(acl_path(pattern), format!("{acl} on {pattern} {problem}"))
    })
}

/// Returns the command that removes exactly this ACL.
fn remove_command(pattern: &ResourcePattern, acl: &Acl) -> String {
    let name = shell_quoted(&pattern.name);
    let resource = match pattern.resource_type {
        ResourceType::Topic => format!("--topic {name}"),
        ResourceType::Group => format!("--group {name}"),
        ResourceType::Cluster => "--cluster".to_owned(),
        ResourceType::TransactionalId => format!("--transactional-id {name}"),
        ResourceType::DelegationToken => format!("--delegation-token {name}"),
        ResourceType::User => format!("--user-principal {name}"),
    };
    let permission = acl.permission.name().to_lowercase();
    format!(
        "kafka-acls.sh --bootstrap-server BROKER:9092 --command-config ADMIN.properties --remove \
         --{permission}-principal {} --{permission}-host {} --operation {} {resource} --resource-pattern-type {}",
        shell_quoted(&acl.principal),
        shell_quoted(&acl.host),
        acl.operation.name(),
        pattern.pattern_type.name().to_lowercase()
    )
}
