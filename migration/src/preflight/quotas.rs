//! Client quota checks: entities to which a KRaft broker cannot apply quotas.

use std::collections::BTreeMap;
use std::net::IpAddr;

use kraft_bridge_diagnostics::Code;

use super::findings::Findings;
use crate::legacy::paths::quota_path;
use crate::legacy::{LegacyCluster, QuotaEntity, QuotaName};
use crate::znode::sanitizer;

/// Reports invalid IP addresses, and spellings of one address, such as `::1` and `0:0:0:0:0:0:0:1`, that have
/// different quotas.
pub(super) fn check(cluster: &LegacyCluster, findings: &mut Findings) {
    let mut first_by_address = BTreeMap::new();
    for (entity, quotas) in &cluster.quotas {
        let QuotaEntity::Ip(QuotaName::Named(name)) = entity else {
            continue;
        };
        let Ok(address) = name.parse::<IpAddr>() else {
            let path = format!("/config/ips/{}", sanitizer::encode(name));
            let problem = format!("{name:?} is not an IP address");
            findings.add(Code::InvalidIpQuota, path, problem);
            continue;
        };
        let (first, first_quotas) = *first_by_address
            .entry(address.to_canonical())
            .or_insert((entity, quotas));
        if first_quotas != quotas {
            let problem = format!(
                "this znode and {} refer to the same address, but contain different quotas",
                quota_path(first)
            );
            findings.add(Code::ConflictingZnodes, quota_path(entity), problem);
        }
    }
}
