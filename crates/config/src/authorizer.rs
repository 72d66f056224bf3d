//! Authorizer settings of a KRaft node.

use std::collections::BTreeSet;
use std::mem::discriminant;

use kraft_bridge_metadata::authorizer::{
    AclIndex, Authorizer, AuthorizerMode, STANDARD_AUTHORIZER as STANDARD,
};

use crate::controller_listener::{ClientAuth, ListenerConfig};
use crate::kerberos::KerberosLogin;
use crate::keys::{AUTHORIZER_CLASS_NAME, SUPER_USERS};
use crate::{ClientConfig, ConfigError, KafkaConfig, SaslCredentials};

/// The authorizer settings from the configuration file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthorizerConfig {
    /// `super.users`
    pub super_users: BTreeSet<String>,
    /// `allow.everyone.if.no.acl.found`
    pub allow_everyone_if_no_acl_found: bool,
}

impl AuthorizerConfig {
    /// Builds the authorizer for use once the cluster's ACLs are loaded.
    pub fn authorizer(&self, acls: AclIndex) -> Authorizer {
        Authorizer::new(
            AuthorizerMode::Kraft,
            self.super_users.clone(),
            self.allow_everyone_if_no_acl_found,
            acls,
        )
    }

    /// Returns whether `User:ANONYMOUS` is a super user, which gives full access through any plaintext
    /// listener, including a broker's.
    pub fn anonymous_is_super_user(&self) -> bool {
        self.super_users.contains("User:ANONYMOUS")
    }

    /// Builds the authorizer for use until the ACLs are loaded. It allows only super users.
    pub fn without_acls(&self) -> Authorizer {
        Authorizer::new(
            AuthorizerMode::Kraft,
            self.super_users.clone(),
            false,
            AclIndex::default(),
        )
    }
}

impl KafkaConfig {
    /// Returns the authorizer settings, or `None` if no authorizer is configured.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if the class is not Kafka's `StandardAuthorizer`.
    pub fn authorizer(&self) -> Result<Option<AuthorizerConfig>, ConfigError> {
        let properties = &self.properties;
        match properties.string(AUTHORIZER_CLASS_NAME)? {
            None => Ok(None),
            Some(STANDARD) => Ok(Some(AuthorizerConfig {
                super_users: super_users(properties.string(SUPER_USERS)?.unwrap_or("")),
                allow_everyone_if_no_acl_found: properties.flag("allow.everyone.if.no.acl.found")?,
            })),
            Some(_) => Err(properties.invalid(
                AUTHORIZER_CLASS_NAME,
                format!("custom Java classes are not supported; use {STANDARD} or no authorizer"),
            )),
        }
    }

    /// Returns this controller's principal if an authorizer is configured and the principal is known not to
    /// be a super user. Its peers deny its requests until they have loaded the ACLs, which they may have to
    /// fetch from it.
    ///
    /// # Errors
    ///
    /// Same as [`KafkaConfig::authorizer`] and [`KafkaConfig::quorum_client`].
    pub fn unprivileged_principal(&self) -> Result<Option<String>, ConfigError> {
        let Some(authorizer) = self.authorizer()?.filter(|_| self.quorum.voters.len() != 1) else {
            return Ok(None);
        };
        let principal = self.client_principal(&self.quorum_client()?)?;
        Ok(principal.filter(|principal| !authorizer.super_users.contains(principal)))
    }

    /// Returns the principal that brokers have on the controller listener: `User:ANONYMOUS` if it does not
    /// authenticate, otherwise that of this node's inter-broker SASL credentials, which are usually the
    /// brokers'. Returns `None` if it cannot be derived.
    ///
    /// # Errors
    ///
    /// Same as [`KafkaConfig::controller_listeners`] and [`KafkaConfig::broker_client`].
    pub fn expected_broker_principal(&self) -> Result<Option<String>, ConfigError> {
        let Some(listener) = self.quorum_listener()? else {
            return Ok(None);
        };
        if listener.sasl.is_none() {
            let is_anonymous = listener.tls.is_none_or(|tls| tls.client_auth == ClientAuth::None);
            return Ok(is_anonymous.then(|| "User:ANONYMOUS".to_owned()));
        }
        let (_, client) = self.broker_client()?;
        let kind = |client: &ClientConfig| client.credentials.as_ref().map(discriminant);
        if kind(&client) != kind(&self.quorum_client()?) {
            return Ok(None);
        }
        self.client_principal(&client)
    }

    /// Returns the controller listener that other nodes connect to.
    pub(crate) fn quorum_listener(&self) -> Result<Option<ListenerConfig>, ConfigError> {
        let mut listeners = self.controller_listeners()?.into_iter();
        Ok(listeners.find(|listener| listener.name == self.listeners.controller_names[0]))
    }

    /// Returns the principal of `client` on the controller listener, if it is known.
    fn client_principal(&self, client: &ClientConfig) -> Result<Option<String>, ConfigError> {
        match &client.credentials {
            Some(SaslCredentials::Kerberos(credentials)) => self.kerberos_principal(&credentials.login),
            _ => Ok(client.principal().ok()),
        }
    }

    /// Returns the principal of `login` on peers with this node's rules, if its realm is their default realm.
    fn kerberos_principal(&self, login: &KerberosLogin) -> Result<Option<String>, ConfigError> {
        Ok(self.quorum_listener()?.and_then(|listener| {
            let principal = login.principal()?;
            let (_, realm) = principal.split_once('@')?;
            Some(format!(
                "User:{}",
                listener.sasl?.kerberos?.rules.user(principal, realm)?
            ))
        }))
    }
}

/// Parses the semicolon-separated principals of `super.users`.
pub fn super_users(text: &str) -> BTreeSet<String> {
    text.split(';')
        .map(|user| user.trim().to_owned())
        .filter(|user| !user.is_empty())
        .collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::Properties;

    fn decode(extra: &str) -> Result<Option<AuthorizerConfig>, ConfigError> {
        controller(extra).authorizer()
    }

    fn controller(extra: &str) -> KafkaConfig {
        let text = format!(
            "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=1@c1:9093\nlisteners=CONTROLLER://c1:9093\n{extra}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        KafkaConfig::decode(properties).unwrap()
    }

    #[test]
    fn no_authorizer_class_yields_none() {
        assert_eq!(decode("super.users=User:a").unwrap(), None);
    }

    #[test]
    fn super_users_are_split_on_semicolons() {
        let text = format!("{AUTHORIZER_CLASS_NAME}={STANDARD}\nsuper.users= User:admin; User:CN=c1,O=x ;\n");
        let config = decode(&text).unwrap().unwrap();
        let users = ["User:CN=c1,O=x".to_owned(), "User:admin".to_owned()];
        assert_eq!(config.super_users, BTreeSet::from(users));
        assert!(!config.allow_everyone_if_no_acl_found);
        assert!(!config.anonymous_is_super_user());
    }

    #[test]
    fn anonymous_super_user_is_detected() {
        let text = format!("{AUTHORIZER_CLASS_NAME}={STANDARD}\nsuper.users=User:admin;User:ANONYMOUS");
        assert!(decode(&text).unwrap().unwrap().anonymous_is_super_user());
    }

    #[test]
    fn unprivileged_principal_needs_authorizer_and_peers() {
        let principal = |extra: &str| {
            let text = format!("{AUTHORIZER_CLASS_NAME}={STANDARD}\n{extra}");
            controller(&text).unprivileged_principal().unwrap()
        };
        let several = "controller.quorum.voters=1@c1:9093,2@c2:9093\n";
        let anonymous = "User:ANONYMOUS".to_owned();
        assert_eq!(
            principal(&format!("{several}super.users=User:admin")),
            Some(anonymous)
        );
        assert_eq!(
            principal(&format!("{several}super.users=User:admin;User:ANONYMOUS")),
            None
        );
        assert_eq!(principal("super.users=User:admin"), None);
        assert_eq!(controller(several).unprivileged_principal().unwrap(), None);
    }

    #[test]
    fn custom_authorizer_is_rejected() {
        let error = decode("authorizer.class.name=com.example.Theirs").unwrap_err();
        assert!(
            error
                .to_string()
                .starts_with("server.properties: authorizer.class.name="),
            "{error}"
        );
    }
}
