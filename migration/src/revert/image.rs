//! Restricts the metadata to what ZooKeeper mode can represent in the old release.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::image::{Replay, ReplayError};
use kraft_bridge_metadata::records::{
    ClientQuotaRecord, DelegationTokenRecord, MetadataRecord, UserScramCredentialRecord,
};
use kraft_bridge_metadata::version::ReleaseLine;
use kraft_bridge_metadata::zookeeper::is_znode_name;
use kraft_bridge_protocol::Offset;

use super::Revert;
use crate::legacy::QuotaName;
use crate::legacy::paths::{token_path, user_path};
use crate::znode::sanitizer;

/// Quota keys that are newer than Kafka 1.1, with the release line that introduced them (KIP-599, KIP-612).
const NEWER_QUOTAS: [(&str, ReleaseLine); 2] = [
    ("controller_mutation_rate", (2, 7)),
    ("connection_creation_rate", (2, 8)),
];

impl Revert<'_> {
    /// Returns the metadata to write, with a finding for everything that differs from the original.
    ///
    /// # Errors
    ///
    /// [`ReplayError`] if the image is inconsistent.
    pub fn restrict(&self) -> Result<(Replay, Vec<Finding>), ReplayError> {
        let (mut replay, mut findings) = (Replay::compact(), self.check_old_configs());
        for record in self.image.records() {
            if let Some(record) = self.record(record, &mut findings) {
                replay.push(Offset(0), record)?;
            }
        }
        findings.sort();
        findings.dedup();
        Ok((replay, findings))
    }

    fn record(&self, record: MetadataRecord, findings: &mut Vec<Finding>) -> Option<MetadataRecord> {
        Some(match record {
            MetadataRecord::Partition(record) => self.partition(record, findings).into(),
            MetadataRecord::Config(record) => self.config(record, findings)?.into(),
            MetadataRecord::AccessControlEntry(record) => self.acl(record, findings)?.into(),
            MetadataRecord::ClientQuota(record) => self.quota(record, findings)?.into(),
            MetadataRecord::UserScramCredential(record) => credential(record, findings)?.into(),
            MetadataRecord::DelegationToken(record) => self.token(record, findings).into(),
            record @ (MetadataRecord::Topic(_) | MetadataRecord::ProducerIds(_)) => record,
            // Features and registrations describe processes that are stopped for the last time.
            _ => return None,
        })
    }

    fn quota(&self, record: ClientQuotaRecord, findings: &mut Vec<Finding>) -> Option<ClientQuotaRecord> {
        let names = record
            .entity
            .iter()
            .filter_map(|part| part.entity_name.as_deref());
        let location = format!("quota {}", record.key);
        if let Some(name) = names.into_iter().find(|name| !has_znode(name)) {
            findings.push(unnamed(location, name));
            return None;
        }
        let is_newer = |(key, since): &(&str, _)| *key == record.key && self.release.line() < *since;
        if NEWER_QUOTAS.iter().any(is_newer) {
            let problem = format!("Kafka {} does not enforce this quota", self.release);
            findings.push(Code::RevertConfigIgnored.at(location, problem));
        }
        Some(record)
    }

    fn token(&self, mut record: DelegationTokenRecord, findings: &mut Vec<Finding>) -> DelegationTokenRecord {
        if !self.release.has_token_requesters() && record.requester != record.owner {
            let problem = format!(
                "Kafka {} does not store the requester, {}",
                self.release, record.requester
            );
            let finding = Code::RevertConfigDropped.at(token_path(&record.token_id), problem);
            findings.push(finding.with_advice("only the owner and the renewers can renew the token", ""));
            record.requester = record.owner.clone();
        }
        record
    }
}

fn credential(
    record: UserScramCredentialRecord,
    findings: &mut Vec<Finding>,
) -> Option<UserScramCredentialRecord> {
    if !has_znode(&record.name) {
        findings.push(unnamed(
            user_path(&QuotaName::Named(record.name.clone())),
            &record.name,
        ));
        return None;
    }
    Some(record)
}

fn has_znode(name: &str) -> bool {
    is_znode_name(&sanitizer::encode(name))
}

fn unnamed(location: String, name: &str) -> Finding {
    Code::RevertConfigDropped.at(location, format!("{name:?} is not a valid znode name"))
}
