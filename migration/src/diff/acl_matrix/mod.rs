//! ACL equivalence: checks whether ZooKeeper and KRaft authorize the same requests.
//!
//! ```text
//! ACLs of both sides ─▶ Matrix: principal × host × operation × resource ─┬─ ZooKeeper authorizer ─┐
//!                                                                        └─ KRaft authorizer ─────┴─ one difference
//!                                                                                                    per pair of causes
//! ```
//!
//! This complements the comparison of the entries: different entries can be equivalent (an ALLOW hidden by a
//! DENY), and equal entries can give different decisions ([`AuthorizerMode`], [`HostMatching`]). If
//! `allow.everyone.if.no.acl.found` is unknown, each request is evaluated with both values.

mod axes;
mod selection;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use axes::Matrix;
use kraft_bridge_metadata::authorizer::{
    AccessRequest, AccessRule, Authorizer, AuthorizerMode, HostMatching,
};

use crate::legacy::acls::{AclSet, Acls, ResourcePattern};

/// The brokers' authorizer settings, and limits on the requests to evaluate.
#[derive(Clone, Debug)]
pub struct DecisionOptions {
    /// `super.users`, each in the form `User:admin`.
    pub super_users: BTreeSet<String>,
    /// `allow.everyone.if.no.acl.found`; `None` if unknown.
    pub allow_everyone: Option<bool>,
    /// Maximum number of requests to evaluate.
    pub requests_max: u64,
}

impl Default for DecisionOptions {
    fn default() -> DecisionOptions {
        DecisionOptions {
            super_users: BTreeSet::new(),
            allow_everyone: None,
            requests_max: 1_000_000,
        }
    }
}

/// The part of the request matrix that was evaluated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Coverage {
    /// All requests.
    Whole,
    /// All requests that an ACL present or effective on only one side can affect.
    Differing,
    /// An evenly spread sample, which includes requests for each ACL present on only one side.
    Sample,
}

/// Result of comparing the authorization decisions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecisionComparison {
    /// Number of requests in the matrix, saturating at `u64::MAX`.
    pub requests: u64,
    /// Number of requests evaluated on both sides.
    pub evaluated: u64,
    /// The part of the matrix that was evaluated.
    pub coverage: Coverage,
    /// Requests that only KRaft allows, then those that only ZooKeeper allows, each sorted by cause.
    pub differences: Vec<DecisionDifference>,
}

/// A group of requests that one side allows and the other denies, for the same pair of causes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecisionDifference {
    /// The first request of the group.
    pub request: AccessRequest<'static>,
    /// Number of evaluated requests in the group.
    pub requests: u64,
    /// ZooKeeper's decision.
    pub zookeeper: AclDecision,
    /// KRaft's decision.
    pub kraft: AclDecision,
    /// The `allow.everyone.if.no.acl.found` value that causes the difference, if it is unknown and matters.
    pub only_if_allow_everyone: Option<bool>,
    /// True if KRaft decides by an ACL whose host is a CIDR range.
    pub is_by_range: bool,
}

/// One side's authorization decision and its cause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AclDecision {
    /// True if the request is allowed.
    pub allowed: bool,
    /// Description of the ACL or default rule that decides the request.
    pub cause: String,
}

impl AclDecision {
    fn new(rule: AccessRule<'_>, allow_everyone: bool) -> AclDecision {
        AclDecision {
            allowed: rule.allows(allow_everyone),
            cause: rule.to_string(),
        }
    }
}

/// Requests with the same pair of causes.
struct Group {
    first: AccessRequest<'static>,
    requests: u64,
}

/// Evaluates the same requests against both sets of ACLs; `hosts` applies to KRaft. The result is
/// deterministic.
pub fn compare_decisions(
    zookeeper: &Acls,
    kraft: &Acls,
    hosts: HostMatching,
    options: &DecisionOptions,
) -> DecisionComparison {
    let observed = authorizer(AuthorizerMode::Zookeeper, zookeeper, options);
    let wanted = authorizer(AuthorizerMode::Kraft, kraft, options).with_host_matching(hosts);
    let matrix = Matrix::new(zookeeper, kraft);
    let (indices, coverage) = selection::select(&matrix, zookeeper, (kraft, hosts), options);
    let settings = options
        .allow_everyone
        .map_or(vec![false, true], |value| vec![value]);
    let mut groups: BTreeMap<(AccessRule<'_>, AccessRule<'_>), Group> = BTreeMap::new();
    for request in indices.iter().map(|index| matrix.request(*index)) {
        let rules = (observed.rule(&request), wanted.rule(&request));
        if settings.iter().any(|setting| differ(rules, *setting)) {
            let first = || Group {
                first: request.into_owned(),
                requests: 0,
            };
            groups.entry(rules).or_insert_with(first).requests += 1;
        }
    }
    let mut differences: Vec<_> = groups
        .into_iter()
        .filter_map(|(rules, group)| difference(rules, group, &settings))
        .collect();
    // The sort is stable, so each half stays ordered by cause.
    differences.sort_by_key(|difference| difference.zookeeper.allowed);
    DecisionComparison {
        requests: u64::try_from(matrix.requests()).unwrap_or(u64::MAX),
        evaluated: indices.len() as u64,
        coverage,
        differences,
    }
}

/// Returns up to `requests_max` requests that `acls` distinguish: all of them, or else an equal share for each ACL.
pub fn sample_requests(acls: &Acls, requests_max: u64) -> Vec<AccessRequest<'static>> {
    let options = DecisionOptions {
        requests_max,
        ..DecisionOptions::default()
    };
    let none = Acls::new();
    let matrix = Matrix::new(acls, &none);
    let (indices, _) = selection::select(&matrix, acls, (&none, HostMatching::Text), &options);
    indices
        .into_iter()
        .map(|index| matrix.request(index).into_owned())
        .collect()
}

fn authorizer<'a>(
    mode: AuthorizerMode,
    acls: &'a Acls,
    options: &DecisionOptions,
) -> Authorizer<Vec<(&'a ResourcePattern, &'a AclSet)>> {
    let patterns = acls.iter().filter(|(_, acls)| !acls.is_empty()).collect();
    // The setting is applied later, by `AccessRule::allows`.
    Authorizer::new(mode, options.super_users.clone(), false, patterns)
}

/// Returns whether the two rules decide differently for this `allow.everyone.if.no.acl.found` value.
fn differ((zookeeper, kraft): (AccessRule<'_>, AccessRule<'_>), allow_everyone: bool) -> bool {
    zookeeper.allows(allow_everyone) != kraft.allows(allow_everyone)
}

/// Returns the difference for a group of requests; `None` if there is none under any setting.
fn difference(
    rules: (AccessRule<'_>, AccessRule<'_>),
    group: Group,
    settings: &[bool],
) -> Option<DecisionDifference> {
    let mut differing = settings.iter().copied().filter(|setting| differ(rules, *setting));
    let setting = differing.next()?;
    let unconditional = settings.len() == 1 || differing.next().is_some();
    Some(DecisionDifference {
        request: group.first,
        requests: group.requests,
        zookeeper: AclDecision::new(rules.0, setting),
        kraft: AclDecision::new(rules.1, setting),
        only_if_allow_everyone: (!unconditional).then_some(setting),
        is_by_range: matches!(rules.1, AccessRule::Allow(_, acl) | AccessRule::Deny(_, acl) if acl.range().is_some()),
    })
}
