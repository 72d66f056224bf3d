//! Client quota checks: entities to which a KRaft broker cannot apply quotas.

use std::collections::BTreeMap;
use std::net::IpAddr;

use kraft_bridge_diagnostics::Code;

use super::findings::Findings;
use crate::legacy::paths::quota_path;
use crate::legacy::{LegacyCluster, QuotaEntity, QuotaName};
use crate::znode::sanitizer;

pub(super) fn check(cluster: &LegacyCluster, findings: &mut Findings) {
    same_address(cluster, findings);
    for entity in cluster.quotas.keys() {
        if let QuotaEntity::Ip(QuotaName::Named(address)) = entity
            && address.parse::<IpAddr>().is_err()
        {
            let problem = format!("{address:?} is not an IP address");
            findings.add(
                Code::InvalidIpQuota,
                format!("/config/ips/{}", sanitizer::encode(address)),
                problem,
            );
        }
    }
}

/// Reports spellings of one IP address, such as `::1` and `0:0:0:0:0:0:0:1`, that have different quotas.
fn same_address(cluster: &LegacyCluster, findings: &mut Findings) {
    let mut first_by_address = BTreeMap::new();
    for (entity, quotas) in &cluster.quotas {
        let QuotaEntity::Ip(QuotaName::Named(name)) = entity else {
            continue;
        };
        let Ok(address) = name.parse::<IpAddr>() else {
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
