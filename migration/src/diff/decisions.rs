//! Diffs the authorization decisions that the ACLs produce.

use std::borrow::Cow;

use kraft_bridge_metadata::authorizer::HostMatching;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::zookeeper::is_znode_name;
use kraft_bridge_protocol::text::counted;

use super::acl_matrix::{AclDecision, DecisionComparison, DecisionDifference, compare_decisions};
use super::kind::Kind;
use super::{Diff, DiffItem, DiffSink, DiffValue, Entity, Rule};

/// The field of a decision that differs because a CIDR range matches in KRaft.
pub const CIDR_DECISION: &str = "decision by CIDR range";

/// Returns the matching for KRaft's decisions. One broker that matches ranges is enough to change who has
/// access. Until a broker registers, the release is that of the metadata version.
///
/// Controller registrations are not used: kraft-bridge registers like the newest release, but follows the
/// brokers.
pub(crate) fn kraft_host_matching(image: &MetadataImage) -> HostMatching {
    match HostMatching::of_brokers(image) {
        Some(HostMatching::Ranges | HostMatching::Mixed) => HostMatching::Ranges,
        Some(HostMatching::Text) | None => HostMatching::Text,
    }
}

/// The authorization decisions of both sides.
pub(super) struct Decisions {
    comparison: DecisionComparison,
    has_same_acls: bool,
}

impl Diff<'_> {
    pub(super) fn evaluate_decisions(&self) -> Decisions {
        let (observed, mut wanted) = (&self.observed.acls, Cow::Borrowed(self.wanted.acls()));
        // ACLs that no znode can store are already reported by the ACL diff.
        if wanted.keys().any(|pattern| !is_znode_name(&pattern.name)) {
            wanted.to_mut().retain(|pattern, _| is_znode_name(&pattern.name));
        }
        let hosts = kraft_host_matching(self.wanted.image);
        Decisions {
            comparison: compare_decisions(observed, &wanted, hosts, self.decisions),
            has_same_acls: observed == wanted.as_ref(),
        }
    }
}

impl Decisions {
    pub(super) fn report(&self, sink: &mut dyn DiffSink) {
        let comparison = &self.comparison;
        sink.count(Kind::AclDecisions, comparison.evaluated, comparison.evaluated);
        // With identical ACLs, any difference comes from the authorizer implementations. No rule explains a
        // range that takes effect: only the operator knows whether that is intended.
        let rule = self.has_same_acls.then_some(Rule::AuthorizerDifference);
        for difference in &comparison.differences {
            sink.item(item(difference).with_rule(rule.filter(|_| !difference.is_by_range)));
        }
    }
}

fn item(difference: &DecisionDifference) -> DiffItem {
    let request = &difference.request;
    let mut text = format!(
        "{} may {} {}:{} from {}",
        request.principal,
        request.operation.name(),
        request.resource_type.name(),
        request.resource_name,
        request.host
    );
    if let Some(value) = difference.only_if_allow_everyone {
        text.push_str(&format!(" if allow.everyone.if.no.acl.found={value}"));
    }
    if difference.requests > 1 {
        let others = counted(difference.requests - 1, "similar request", "similar requests");
        text.push_str(&format!(", and {others}"));
    }
    let [old, new] = [&difference.zookeeper, &difference.kraft].map(decision_value);
    let field = if difference.is_by_range {
        CIDR_DECISION
    } else {
        "decision"
    };
    DiffItem::different(Entity::Decision(text), field, old, new)
}

fn decision_value(decision: &AclDecision) -> DiffValue {
    let allowed = if decision.allowed { "yes" } else { "no" };
    DiffValue::plain(format_args!("{allowed}: {}", decision.cause))
}
