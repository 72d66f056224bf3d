//! The requirements of a kraft-bridge controller: supported settings, and access to the brokers in migration mode.

use kraft_bridge_config::keys::{
    INTER_BROKER_LISTENER_NAME, SASL_ENABLED_MECHANISMS, SASL_JAAS_CONFIG,
    SASL_MECHANISM_INTER_BROKER_PROTOCOL, SUPER_USERS,
};
use kraft_bridge_config::{
    SaslCredentials, inter_broker_name, legacy_control_listener, listener_prefix, super_users,
};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::records::{AclOperation, AclPermission};
use kraft_bridge_migration::config::OnlineMigrationConfig;

use super::{Client, Connections};
use crate::Stage;
use crate::check::file::{File, error_finding};
use crate::controller_keys::POLICIES;

/// Reports the settings with which `kraft-bridge serve` would not start.
pub(super) fn serve_errors(file: &File<'_>) -> Vec<Finding> {
    let errors = file.config.iter().flat_map(|config| {
        let policies = POLICIES.into_iter();
        let policies = policies.filter(|key| config.properties.non_empty(key).is_some());
        let policies = policies.map(|key| {
            config
                .properties
                .invalid(key, "kraft-bridge cannot run Java policy classes")
        });
        let migration = OnlineMigrationConfig::from_config(config, None).err();
        policies.chain(config.authorizer().err()).chain(migration)
    });
    let errors = errors.filter(|error| !file.properties.is_about_reference(error));
    errors
        .map(|error| error_finding(Code::ConfigFileInvalid, file.properties.path(), &error))
        .collect()
}

impl Connections<'_> {
    /// Checks the connections of a controller to the brokers in migration mode.
    pub(super) fn check_brokers(&mut self, file: &File<'_>, files: &[File<'_>], admin: Option<&Client<'_>>) {
        let Some(config) = &file.config else { return };
        let name = legacy_control_listener(&file.properties);
        let settings = config.broker_client().map(|(_, settings)| settings);
        let client = self.client(file, &name, SASL_MECHANISM_INTER_BROKER_PROTOCOL, settings);
        let principal = client.config.as_ref().and_then(|config| config.principal().ok());
        for broker in files
            .iter()
            .filter(|other| other.is_broker && other.stage == Stage::Migration)
        {
            let (expected, path) = (
                if file.is_kraft_bridge {
                    legacy_control_listener(&broker.properties)
                } else {
                    inter_broker_name(&broker.properties)
                },
                broker.properties.path().display(),
            );
            if expected != name {
                let problem =
                    format!("the controller would connect to listener {name}, but {path} expects {expected}");
                return self.findings.push(file.at(
                    Code::CredentialsRejected,
                    INTER_BROKER_LISTENER_NAME,
                    problem,
                ));
            }
            let listener = broker.properties.for_listener(&name);
            let dynamic = self.context.cluster.broker_config(
                broker.id,
                &format!("{}{SASL_ENABLED_MECHANISMS}", listener_prefix(&name)),
            );
            if let Some(finding) =
                client.mismatch(broker, &name, dynamic.or(listener.get(SASL_ENABLED_MECHANISMS)))
            {
                return self.findings.push(finding);
            }
            if let Some(principal) = principal
                .as_ref()
                .filter(|principal| !self.may_control(broker, principal))
            {
                let problem =
                    format!("{SUPER_USERS} does not contain {principal}, with which the controllers connect");
                self.findings
                    .push(broker.at(Code::SuperUserMissing, SUPER_USERS, problem));
            }
        }
        self.principals.extend(principal);
        let Some(SaslCredentials::Password(login)) = client.credentials() else {
            return;
        };
        // The cluster has only a hash of a SCRAM password, so compare with the places where it is known to work.
        let admin = admin.and_then(|admin| match admin.credentials()? {
            SaslCredentials::Password(other) if other.user == login.user => Some(&other.password.0),
            _ => None,
        });
        let (key, user) = (&client.keys[2], &login.user);
        let is_copied = self
            .context
            .had_value(SASL_JAAS_CONFIG, file.properties.get(key).unwrap_or_default());
        let finding = if let Some(problem) = self.missing_scram_user(user, login.mechanism) {
            client.at(Code::CredentialsRejected, key, problem)
        } else if is_copied || admin == Some(&login.password.0) {
            return;
        } else if admin.is_some() {
            let problem = format!("the password of {user} differs from the one in broker-client.properties");
            client.at(Code::CredentialsRejected, key, problem)
        } else {
            client.at(
                Code::ConnectionNotChecked,
                key,
                format!("no other file has the password of {user}"),
            )
        };
        self.findings.push(finding);
    }

    /// Returns whether a broker in ZooKeeper mode may accept control requests from a principal.
    fn may_control(&self, broker: &File<'_>, principal: &str) -> bool {
        let mut acls = self.context.cluster.acls.values().flatten();
        let is_granted = acls.any(|acl| {
            [principal, "User:*"].contains(&acl.principal.as_str())
                && acl.permission == AclPermission::Allow
                && matches!(acl.operation, AclOperation::All | AclOperation::ClusterAction)
        });
        let is_open = broker
            .original
            .is_none_or(|old| old.decision_options().allow_everyone != Some(false));
        is_open
            || is_granted
            || super_users(broker.properties.get(SUPER_USERS).unwrap_or_default()).contains(principal)
    }
}
