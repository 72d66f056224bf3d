//! The ACLs that an old release cannot represent.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::acls::{Acl, ResourcePattern};
use kraft_bridge_metadata::authorizer::HostMatching;
use kraft_bridge_metadata::records::{AccessControlEntryRecord, AclOperation, PatternType, ResourceType};
use kraft_bridge_metadata::zookeeper::is_znode_name;

use super::Revert;
use crate::diff::kraft_host_matching;
use crate::legacy::paths::acl_path;

impl Revert<'_> {
    /// Returns the record if the old release enforces it as KRaft did.
    pub(super) fn acl(
        &self,
        record: AccessControlEntryRecord,
        findings: &mut Vec<Finding>,
    ) -> Option<AccessControlEntryRecord> {
        let (pattern, acl) = record.parts();
        let Some(reason) = self.unsupported(&pattern, &acl) else {
            return Some(record);
        };
        findings.push(Code::RevertAclUnsupported.at(acl_path(&pattern), format!("{acl}: {reason}")));
        None
    }

    fn unsupported(&self, pattern: &ResourcePattern, acl: &Acl) -> Option<&'static str> {
        let is_for_tokens = pattern.resource_type == ResourceType::User
            || matches!(
                acl.operation,
                AclOperation::CreateTokens | AclOperation::DescribeTokens
            );
        if !is_znode_name(&pattern.name) {
            Some("the resource name is not a valid znode name")
        } else if acl.range().is_some() && kraft_host_matching(self.image) != HostMatching::Text {
            Some("ZooKeeper mode does not match CIDR ranges")
        } else if acl.operation == AclOperation::TwoPhaseCommit {
            Some("ZooKeeper mode does not have this operation")
        } else if is_for_tokens && !self.release.has_token_requesters() {
            Some("ACLs for the tokens of other users require Kafka 3.3")
        } else if pattern.pattern_type == PatternType::Prefixed && self.release.is_before(2, 0) {
            Some("prefixed ACLs require Kafka 2.0")
        } else {
            None
        }
    }
}
