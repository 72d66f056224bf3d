//! Kerberos errors, with the setting to check for each cause.

use std::time::Duration;

use kraft_bridge_config::kerberos::{CredentialSource, KerberosLogin};
use libgssapi::error::Error;

use crate::environment::krb5_conf;

/// The minor status of MIT Kerberos' error 0. Errors up to 127 are those of RFC 4120, section 7.5.9.
const ERROR_BASE: u32 = 0x96c7_3a00;

/// A failure to obtain or accept a ticket. Never contains a key or a ticket.
#[derive(Debug, thiserror::Error)]
#[error("{origin}: {problem}")]
pub struct KerberosError {
    /// The file and the key or section of the login module.
    origin: String,
    /// The cause and the fix.
    problem: String,
    is_timeout: bool,
}

impl KerberosError {
    pub(crate) fn new(login: &KerberosLogin, problem: impl Into<String>) -> KerberosError {
        KerberosError {
            origin: login.origin.clone(),
            problem: problem.into(),
            is_timeout: false,
        }
    }

    pub(crate) fn timeout(login: &KerberosLogin, waited: Duration) -> KerberosError {
        let fix = Cause::KdcUnreachable.fix(login);
        KerberosError {
            is_timeout: true,
            ..KerberosError::new(login, format!("the KDC did not respond within {waited:?}; {fix}"))
        }
    }

    /// Returns whether the KDC did not respond in time.
    pub fn is_timeout(&self) -> bool {
        self.is_timeout
    }
}

/// The causes of library errors that have a known fix.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    UnknownClient,
    UnknownService,
    WrongKey,
    Expired,
    ClockSkew,
    KdcUnreachable,
}

impl Cause {
    pub(crate) fn of(error: &Error) -> Option<Cause> {
        match error.minor.wrapping_sub(ERROR_BASE) {
            // C_PRINCIPAL_UNKNOWN, CLIENT_REVOKED
            6 | 18 => Some(Cause::UnknownClient),
            // S_PRINCIPAL_UNKNOWN
            7 => Some(Cause::UnknownService),
            // PREAUTH_FAILED, BAD_INTEGRITY, NOT_US, BADKEYVER, NOKEY
            24 | 31 | 35 | 44 | 45 => Some(Cause::WrongKey),
            // TKT_EXPIRED
            32 => Some(Cause::Expired),
            // TKT_NYV, SKEW
            33 | 37 => Some(Cause::ClockSkew),
            // REALM_UNKNOWN, KDC_UNREACH, REALM_CANT_RESOLVE
            154 | 156 | 220 => Some(Cause::KdcUnreachable),
            _ => None,
        }
    }

    /// Returns the fix for a failure of `login`.
    pub(crate) fn fix(self, login: &KerberosLogin) -> String {
        match (self, &login.source) {
            (Cause::UnknownClient, _) => "check principal, and that its account is enabled".to_owned(),
            (Cause::UnknownService, _) => "check the realm in principal".to_owned(),
            (Cause::WrongKey, CredentialSource::Keytab { file, principal }) => {
                format!("check that keyTab {file} has the current key of {principal}")
            }
            (Cause::WrongKey | Cause::Expired, CredentialSource::TicketCache { .. }) => {
                "run kinit again, or replace useTicketCache with useKeyTab".to_owned()
            }
            (Cause::ClockSkew | Cause::Expired, _) => format!(
                "synchronize the clocks of the client, the server and the KDC to within clockskew in {}",
                krb5_conf()
            ),
            (Cause::KdcUnreachable, _) => format!(
                "check that the KDC is running, and the realm's kdc in {} (KRB5_CONFIG, or \
                 -Djava.security.krb5.conf in KAFKA_OPTS)",
                krb5_conf()
            ),
        }
    }
}

/// Returns the library's message and the fix, if one is known.
pub(crate) fn explain(error: &Error, login: &KerberosLogin) -> String {
    match Cause::of(error) {
        Some(cause) => format!("{}; {}", message(error), cause.fix(login)),
        None => message(error),
    }
}

/// Returns the library's message. Must be called on the thread that received the error.
pub(crate) fn message(error: &Error) -> String {
    // The text has the form `major (minor)`, and the major status is rarely informative.
    let text = error.to_string();
    let minor = text
        .split_once(" (")
        .and_then(|(_, minor)| minor.strip_suffix(')'));
    let text = minor.filter(|_| Cause::of(error).is_some()).unwrap_or(&text);
    // It can contain names from a client's unverified ticket.
    text.replace(char::is_control, " ")
}
