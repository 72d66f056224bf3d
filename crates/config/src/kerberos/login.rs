//! The options of `Krb5LoginModule` that select a principal and its keys.
//!
//! The other options, such as `storeKey`, `doNotPrompt` and `renewTGT`, control the JVM and are ignored.

use std::path::PathBuf;

use crate::jaas::LoginModule;
use crate::{FileRef, SaslMechanism, View};

/// A Kerberos identity.
#[derive(Clone, Debug)]
pub struct KerberosLogin {
    /// The file and the key or section that configure it, for error messages.
    pub origin: String,
    /// The source of its tickets.
    pub source: CredentialSource,
}

/// The source of a principal's tickets. A principal without a realm is in the default realm.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CredentialSource {
    /// `useKeyTab=true`: tickets are obtained from the KDC whenever they are needed.
    Keytab {
        /// `keyTab`
        file: FileRef,
        /// `principal`
        principal: String,
    },
    /// `useTicketCache=true`: another program, such as `kinit`, obtains the ticket-granting ticket.
    TicketCache {
        /// `ticketCache`, or `None` for the user's default cache.
        file: Option<FileRef>,
        /// `principal`, or `None` for the principal of the cache.
        principal: Option<String>,
    },
}

impl KerberosLogin {
    /// Returns whether a login module is `Krb5LoginModule`.
    pub(crate) fn is_module(module: &LoginModule) -> bool {
        module.class == SaslMechanism::Gssapi.login_module()
    }

    /// Reads the options of a `Krb5LoginModule`. If it enables both sources, the keytab is used.
    ///
    /// # Errors
    ///
    /// Returns the problem and its fix if an option is missing, or this build does not support Kerberos.
    pub(crate) fn decode(module: &LoginModule, origin: &str, view: &View) -> Result<KerberosLogin, String> {
        let option = |key: &str| match module.options.get(key) {
            Some(value) if value.contains("${") => Err(format!(
                "{key} refers to a system property; set the value directly"
            )),
            value => Ok(value.filter(|value| !value.is_empty()).cloned()),
        };
        let is_set =
            |key: &str| Ok::<_, String>(option(key)?.is_some_and(|it| it.eq_ignore_ascii_case("true")));
        let required =
            |key: &str| option(key)?.ok_or_else(|| format!("useKeyTab=true requires the {key} option"));
        let source = if is_set("useKeyTab")? {
            CredentialSource::Keytab {
                file: view.file(file_path(&required("keyTab")?)),
                principal: required("principal")?,
            }
        } else if is_set("useTicketCache")? {
            let file = option("ticketCache")?.map(|name| view.file(file_path(&name)));
            if file.is_none() && !view.is_local() {
                return Err(
                    "the default ticket cache of a node is not on this host; pass your own credentials with \
                     --zookeeper-jaas and --command-config"
                        .to_owned(),
                );
            }
            CredentialSource::TicketCache {
                file,
                principal: option("principal")?,
            }
        } else {
            return Err(
                "Krb5LoginModule would prompt for a password; set useKeyTab=true with keyTab and \
                 principal, or useTicketCache=true"
                    .to_owned(),
            );
        };
        if !cfg!(any(feature = "kerberos", test)) {
            return Err(
                "this build of kraft-bridge does not support Kerberos; use the release archive with \
                 \"kerberos\" in its name, or build with `--features kerberos`"
                    .to_owned(),
            );
        }
        Ok(KerberosLogin {
            origin: origin.to_owned(),
            source,
        })
    }

    /// Returns the configured principal, or `None` if the ticket cache determines it.
    pub fn principal(&self) -> Option<&str> {
        match &self.source {
            CredentialSource::Keytab { principal, .. } => Some(principal),
            CredentialSource::TicketCache { principal, .. } => principal.as_deref(),
        }
    }

    /// Returns the principal, or a description of it, for error messages.
    pub fn name(&self) -> &str {
        self.principal().unwrap_or("the principal of the ticket cache")
    }
}

/// Removes the optional `FILE:` before the path of a keytab or a ticket cache.
fn file_path(name: &str) -> PathBuf {
    match name.split_once(':') {
        Some((kind, path)) if kind.eq_ignore_ascii_case("file") => path.into(),
        _ => name.into(),
    }
}
