//! The principals of the connections, and `super.users`.

use std::collections::BTreeSet;

use itertools::Itertools;
use kraft_bridge_config::keys::{SASL_JAAS_CONFIG, SUPER_USERS};
use kraft_bridge_config::keystore::{pem_certificates, subject};
use kraft_bridge_config::{ClientAuth, SaslCredentials, listener_prefix};
use kraft_bridge_diagnostics::{Code, Finding};

use super::{Client, Connections, Server};
use crate::check::file::{File, warning_if};
use crate::check::security::Access;
use crate::check::stores::Store;

impl Connections<'_> {
    /// Checks that a client is a super user of a controller. ACLs do not apply until a controller has loaded them.
    pub(super) fn authorize(&mut self, client: &Client<'_>, server: &Server<'_>) {
        let Some(Access { super_users, .. }) = Access::new(&server.file.properties) else {
            return;
        };
        if client.protocol != server.protocol || super_users.iter().any(|user| user.contains("${")) {
            return;
        }
        let Some(principal) = principal(client, server) else {
            self.has_unknown_principal = true;
            // The principal of a certificate on another host is reported with its store.
            if client.credentials().is_some() {
                let problem =
                    "the principal is not known, so it was not looked up in the controllers' super.users";
                self.findings
                    .push(client.at(Code::ConnectionNotChecked, &client.keys[2], problem));
            }
            return;
        };
        if !super_users.contains(&principal) {
            let problem =
                format!("{SUPER_USERS} does not contain {principal}, which connects to this controller");
            self.findings
                .push(server.file.at(Code::SuperUserMissing, SUPER_USERS, problem));
        }
        self.principals.insert(principal);
    }

    /// Reports the super users that are neither old ones nor the principal of a connection.
    pub(super) fn added_super_users(&mut self, files: &[File<'_>]) {
        let old = self
            .context
            .originals
            .iter()
            .flat_map(|old| old.decision_options().super_users);
        let expected: BTreeSet<String> = old.chain(self.principals.iter().cloned()).collect();
        let is_brokers = |user: &str| {
            self.context
                .mentions(&format!("username=\"{}\"", user.trim_start_matches("User:")))
        };
        for file in files {
            let Some(Access { super_users, .. }) = Access::new(&file.properties) else {
                continue;
            };
            let added = super_users
                .difference(&expected)
                .filter(|user| !is_brokers(user))
                .join(";");
            if added.is_empty() {
                continue;
            }
            let problem =
                format!("{SUPER_USERS} gains {added}, which is not known to be the principal of a node");
            let finding = file.at(Code::SuperUsersAdded, SUPER_USERS, problem);
            self.findings
                .push(warning_if(self.has_unknown_principal, finding));
        }
    }
}

/// Reports the PLAIN users of a controller listener that no node uses. A client with such a password has the rights of
/// the cluster's user with that name.
pub(super) fn unused_logins(server: &Server<'_>, clients: &[Client<'_>]) -> Option<Finding> {
    let used = clients
        .iter()
        .map(|client| client.config.as_ref()?.principal().ok());
    let used: BTreeSet<String> = used.collect::<Option<_>>()?;
    let users = server.config.as_ref()?.sasl.as_ref()?.plain_users.keys();
    let unused = users
        .filter(|user| !used.contains(&format!("User:{user}")))
        .join(", ");
    let key = server
        .file
        .properties
        .keys()
        .find(|key| key.starts_with(&listener_prefix(server.name)) && key.ends_with(SASL_JAAS_CONFIG))?;
    let problem = format!("{key} accepts a login as {unused}, which no node of the plan uses");
    (!unused.is_empty()).then(|| server.file.at(Code::SettingChanged, key, problem))
}

/// Returns the principal of a client on a controller listener; `None` if it cannot be determined here.
fn principal(client: &Client<'_>, server: &Server<'_>) -> Option<String> {
    let (config, listener) = (client.config.as_ref()?, server.config.as_ref());
    if let Some(SaslCredentials::Kerberos(credentials)) = &config.credentials {
        let name = credentials.login.principal()?;
        let rules = &listener?.sasl.as_ref()?.kerberos.as_ref()?.rules;
        return Some(format!("User:{}", rules.user(name, name.split_once('@')?.1)?));
    }
    if config.credentials.is_some() {
        return config.principal().ok();
    }
    let has_certificate = config.tls.as_ref().is_some_and(|tls| tls.identity.is_some());
    let Some(tls) = listener?
        .tls
        .as_ref()
        .filter(|tls| has_certificate && tls.client_auth != ClientAuth::None)
    else {
        return Some("User:ANONYMOUS".to_owned());
    };
    let chain = pem_certificates(&client.stores.certificates(Store::Key)?);
    Some(format!(
        "User:{}",
        tls.principal_mapper.map_subject(&subject(chain.first()?).ok()?)?
    ))
}
