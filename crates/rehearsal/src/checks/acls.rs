//! Checks that each broker has the cluster's ACLs, and that its authorizer decides as the old one did.
//!
//! The old decisions come from kraft-bridge's model of `AclAuthorizer`, with the broker's original settings. The new
//! ones come from the running broker, to which the rehearsal authenticates as each user.

use std::collections::BTreeSet;

use anyhow::ensure;
use itertools::Itertools;
use kraft_bridge_config::keys::SUPER_USERS;
use kraft_bridge_config::super_users;
use kraft_bridge_metadata::authorizer::{AccessRequest, Authorizer, AuthorizerMode};
use kraft_bridge_migration::config::ZkBrokerConfig;
use kraft_bridge_migration::preflight::ZOOKEEPER_AUTHORIZERS;
use kraft_bridge_protocol::rpc::{DescribeAclsRequest, ErrorCode};
use kraft_bridge_protocol::text::{counted, short_list};

use super::Cluster;
use super::probes::decisions;
use crate::report::{Check, Status};
use crate::sandbox::{BROKER_ADMIN, LOOPBACK, SandboxNode};

pub(super) const NAME: &str = "acls";

/// The code that matches every value in an ACL filter.
const ANY: i8 = 1;

/// The result of comparing the decisions of all brokers.
#[derive(Default)]
struct Tally {
    decisions: usize,
    /// The nodes' own principals that the plan adds to `super.users`.
    promoted: BTreeSet<String>,
}

impl Cluster<'_> {
    pub(super) async fn check_acls(&self) -> anyhow::Result<Check> {
        let (mut tally, mut has_authorizer) = (Tally::default(), false);
        for broker in self.brokers() {
            let original = self.original(broker)?;
            if let Some(class) = original
                .authorizer
                .as_deref()
                .filter(|class| !ZOOKEEPER_AUTHORIZERS.contains(class))
            {
                let message = format!("the decisions of the custom authorizer {class} are unknown");
                return Ok(Check::new(NAME, Status::NotChecked, message));
            }
            has_authorizer |= original.authorizer.is_some();
            if let Err(error) = self.compare_acls(broker, &original, &mut tally).await {
                let message = format!("broker {}: {error}", broker.planned.id());
                return Ok(Check::failed(NAME, message, broker.planned.file()));
            }
        }
        if !has_authorizer {
            return Ok(Check::new(
                NAME,
                Status::Passed,
                "the brokers have no authorizer, as before",
            ));
        }
        let acls = self.legacy.acls.values().map(|acls| acls.len()).sum::<usize>();
        let mut message = format!(
            "each broker has the {}; {} for {} connecting from {LOOPBACK} are unchanged",
            counted(acls, "ACL", "ACLs"),
            counted(tally.decisions, "decision", "decisions"),
            counted(self.probes.0.len() - tally.promoted.len(), "user", "users"),
        );
        if !tally.promoted.is_empty() {
            message += &format!(
                "; new super users were not compared: {}",
                short_list(&tally.promoted)
            );
        }
        Ok(Check::new(NAME, Status::Passed, message))
    }

    /// Fails with the differences of one broker.
    async fn compare_acls(
        &self,
        broker: &SandboxNode<'_>,
        original: &ZkBrokerConfig,
        tally: &mut Tally,
    ) -> anyhow::Result<()> {
        let options = original.decision_options();
        let mut entries = Vec::new();
        if original.authorizer.is_some() {
            self.compare_entries(broker).await?;
            for (pattern, acls) in &self.legacy.acls {
                entries.extend(acls.iter().map(|acl| (pattern.clone(), acl.clone())));
            }
        }
        // Without an authorizer, everything is allowed.
        let allow_everyone = options.allow_everyone.unwrap_or(true);
        let acls = entries.into_iter().collect();
        let old: Authorizer = Authorizer::new(
            AuthorizerMode::Zookeeper,
            options.super_users,
            allow_everyone,
            acls,
        );
        let new_super_users = super_users(broker.settings.get(SUPER_USERS).map_or("", String::as_str));

        let mut differences = Vec::new();
        for (user, resources) in &self.probes.0 {
            let principal = format!("User:{user}");
            if new_super_users.contains(&principal)
                && !old.is_super_user(&principal)
                && self.may_be_node(&principal)
            {
                tally.promoted.insert(principal);
                continue;
            }
            let mut connection = self.connect(broker, BROKER_ADMIN, user).await?;
            for resource @ (resource_type, name) in resources {
                for (operation, is_allowed) in decisions(&mut connection, resource).await? {
                    let before = old.authorize(&AccessRequest {
                        principal: principal.as_str().into(),
                        host: LOOPBACK.into(),
                        operation,
                        resource_type: *resource_type,
                        resource_name: name.as_str().into(),
                    });
                    tally.decisions += 1;
                    if before.allowed != is_allowed {
                        let verb = if is_allowed { "may now" } else { "may no longer" };
                        let (operation, kind, rule) = (operation.name(), resource_type.name(), before.rule);
                        differences.push(format!(
                            "{principal} {verb} {operation} {kind}:{name} (before: {rule})"
                        ));
                    }
                }
            }
        }
        ensure!(
            differences.is_empty(),
            "{} changed: {}; check super.users and allow.everyone.if.no.acl.found",
            counted(differences.len(), "decision", "decisions"),
            short_list(&differences)
        );
        Ok(())
    }

    /// Fails unless the broker describes exactly the cluster's ACLs.
    async fn compare_entries(&self, broker: &SandboxNode<'_>) -> anyhow::Result<()> {
        let mut expected = BTreeSet::new();
        for (pattern, acls) in &self.legacy.acls {
            let resource = (
                pattern.resource_type.code(),
                pattern.pattern_type.code(),
                &pattern.name,
            );
            let entries = acls.iter().map(|acl| {
                (
                    &acl.principal,
                    &acl.host,
                    acl.operation.code(),
                    acl.permission.code(),
                )
            });
            expected.extend(entries.map(|entry| (resource, entry)));
        }
        let request = DescribeAclsRequest {
            resource_type_filter: ANY,
            pattern_type_filter: ANY,
            operation: ANY,
            permission_type: ANY,
            ..Default::default()
        };
        let response = self.admin(broker).await?.send(&request).await?;
        let error = response.error_code;
        ensure!(
            error == ErrorCode::None,
            "DescribeAcls failed with {error}; check authorizer.class.name"
        );
        let mut described = BTreeSet::new();
        for found in &response.resources {
            let resource = (found.resource_type, found.pattern_type, &found.resource_name);
            let entries = found
                .acls
                .iter()
                .map(|acl| (&acl.principal, &acl.host, acl.operation, acl.permission_type));
            described.extend(entries.map(|entry| (resource, entry)));
        }
        let differing = expected.symmetric_difference(&described);
        let names = differing.map(|((_, _, name), _)| name).dedup().collect_vec();
        ensure!(
            names.is_empty(),
            "the ACLs of these resources differ from ZooKeeper's: {}",
            short_list(&names)
        );
        Ok(())
    }

    /// Returns true if a node authenticates as this principal, or as one that its file does not reveal.
    fn may_be_node(&self, principal: &str) -> bool {
        self.nodes.iter().any(|node| {
            let config = &node.planned.config;
            let broker = config
                .roles
                .broker
                .then(|| config.broker_client().map(|(_, client)| client));
            broker.into_iter().chain([config.quorum_client()]).any(|client| {
                let own = client.ok().and_then(|client| client.principal().ok());
                own.is_none_or(|own| own == principal)
            })
        })
    }
}
