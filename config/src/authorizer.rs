//! The authorizer of a KRaft node.

use std::collections::BTreeSet;

use kraft_bridge_metadata::authorizer::{AclIndex, Authorizer, Mode, STANDARD_AUTHORIZER as STANDARD};

use crate::{ConfigError, KafkaConfig};

pub const CLASS: &str = "authorizer.class.name";

/// What the file says of the authorizer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthorizerConfig {
    /// `super.users`
    pub super_users: BTreeSet<String>,
    /// `allow.everyone.if.no.acl.found`
    pub allow_everyone_if_no_acl_found: bool,
}

impl AuthorizerConfig {
    /// The authorizer once the cluster's ACLs are known.
    pub fn authorizer(&self, acls: AclIndex) -> Authorizer {
        Authorizer::new(
            Mode::Kraft,
            self.super_users.clone(),
            self.allow_everyone_if_no_acl_found,
            acls,
        )
    }

    /// Whether callers without a login may do everything: whoever reaches a plain listener, of a broker too.
    pub fn trusts_anybody(&self) -> bool {
        self.super_users.contains("User:ANONYMOUS")
    }

    /// The authorizer as long as they are not: only super users may do anything.
    pub fn without_acls(&self) -> Authorizer {
        Authorizer::new(Mode::Kraft, self.super_users.clone(), false, AclIndex::default())
    }
}

impl KafkaConfig {
    /// Who decides what callers may do; `None` if everybody may do everything.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if it is an authorizer other than Kafka's own.
    pub fn authorizer(&self) -> Result<Option<AuthorizerConfig>, ConfigError> {
        let properties = &self.properties;
        match properties.plain(CLASS)? {
            None => Ok(None),
            Some(STANDARD) => Ok(Some(AuthorizerConfig {
                super_users: super_users(properties.plain("super.users")?.unwrap_or("")),
                allow_everyone_if_no_acl_found: properties.flag("allow.everyone.if.no.acl.found")?,
            })),
            Some(_) => Err(properties.invalid(
                CLASS,
                format!("Java classes can't be run here: only {STANDARD} is known, or no authorizer at all"),
            )),
        }
    }

    /// This controller's own principal, if it is known not to be among the super users though an authorizer decides. Others of
    /// its quorum let it do nothing before they know the ACLs, and these they may only learn from it.
    ///
    /// # Errors
    ///
    /// As [`KafkaConfig::authorizer`] and [`KafkaConfig::peers`].
    pub fn powerless_principal(&self) -> Result<Option<String>, ConfigError> {
        let Some(authorizer) = self.authorizer()?.filter(|_| self.quorum.voters.len() != 1) else {
            return Ok(None);
        };
        let principal = self.peers()?.principal().ok();
        Ok(principal.filter(|principal| !authorizer.super_users.contains(principal)))
    }
}

/// The principals of `super.users`, which stand between semicolons.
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

    fn decode(more: &str) -> Result<Option<AuthorizerConfig>, ConfigError> {
        controller(more).authorizer()
    }

    fn controller(more: &str) -> KafkaConfig {
        let text = format!(
            "node.id=1\nprocess.roles=controller\ncontroller.listener.names=CONTROLLER\n\
             controller.quorum.voters=1@c1:9093\nlisteners=CONTROLLER://c1:9093\n{more}"
        );
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        KafkaConfig::decode(properties).unwrap()
    }

    #[test]
    fn without_an_authorizer_there_is_nothing_to_decide() {
        assert_eq!(decode("super.users=User:a").unwrap(), None);
    }

    #[test]
    fn super_users_stand_between_semicolons_since_a_subject_has_commas() {
        let text = format!("{CLASS}={STANDARD}\nsuper.users= User:admin; User:CN=c1,O=x ;\n");
        let config = decode(&text).unwrap().unwrap();
        let users = ["User:CN=c1,O=x".to_owned(), "User:admin".to_owned()];
        assert_eq!(config.super_users, BTreeSet::from(users));
        assert!(!config.allow_everyone_if_no_acl_found);
        assert!(!config.trusts_anybody());
    }

    #[test]
    fn a_super_user_without_a_name_is_anybody() {
        let text = format!("{CLASS}={STANDARD}\nsuper.users=User:admin;User:ANONYMOUS");
        assert!(decode(&text).unwrap().unwrap().trusts_anybody());
    }

    #[test]
    fn a_controller_among_several_is_no_super_user_only_if_the_file_names_others() {
        let principal = |more: &str| {
            let text = format!("{CLASS}={STANDARD}\n{more}");
            controller(&text).powerless_principal().unwrap()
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
        assert_eq!(controller(several).powerless_principal().unwrap(), None);
    }

    #[test]
    fn an_authorizer_of_somebody_elses_is_refused() {
        let error = decode("authorizer.class.name=com.example.Theirs").unwrap_err();
        assert!(
            error
                .to_string()
                .starts_with("server.properties: authorizer.class.name="),
            "{error}"
        );
    }
}
