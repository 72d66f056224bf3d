//! Client properties for connecting to a live quorum, as Kafka's tools accept with `--command-config`.
//!
//! | `security.protocol` | TLS | authentication |
//! |---|---|---|
//! | `PLAINTEXT` | no | none |
//! | `SSL` | yes | none, or client certificate |
//! | `SASL_PLAINTEXT` | no | SASL |
//! | `SASL_SSL` | yes | SASL |

use std::path::Path;
use std::time::Duration;

use kraft_bridge_protocol::Secret;
use kraft_bridge_tunnel::Route;

use crate::jaas::parse_login_module;
use crate::kerberos::{self, KerberosCredentials};
use crate::keys::{SASL_JAAS_CONFIG, SASL_MECHANISM, SECURITY_PROTOCOL};
use crate::keystore::UNSUPPORTED_STORE_KEYS;
use crate::oauth::{self, OAuthCredentials};
use crate::{ClientTls, ConfigError, Properties, SaslMechanism, View};

/// Unsupported SASL keys, each with its error message.
pub const UNSUPPORTED_CLIENT_KEYS: [(&str, &str); 2] = [
    (
        "sasl.client.callback.handler.class",
        "custom Java classes are not supported; set the credentials in sasl.jaas.config",
    ),
    (
        "sasl.login.callback.handler.class",
        "custom Java classes are not supported; set the credentials in sasl.jaas.config, and for OAUTHBEARER use \
         Kafka's OAuthBearerLoginCallbackHandler",
    ),
];

/// Kafka's defaults for `request.timeout.ms` and `default.api.timeout.ms`.
const REQUEST_TIMEOUT_MS: u64 = 30_000;
const API_TIMEOUT_MS: u64 = 60_000;

/// Connection settings of a client.
#[derive(Clone, Debug)]
pub struct ClientConfig {
    /// `client.id`
    pub client_id: String,
    /// `request.timeout.ms`: timeout for one response.
    pub request_timeout: Duration,
    /// `default.api.timeout.ms`: how long to retry without making progress.
    pub api_timeout: Duration,
    /// TLS settings, or `None` for plaintext.
    pub tls: Option<ClientTls>,
    /// SASL credentials, or `None` without SASL.
    pub credentials: Option<SaslCredentials>,
    /// The route to the servers.
    pub route: Route,
}

/// A client's SASL mechanism and credentials.
#[derive(Clone, Debug)]
pub enum SaslCredentials {
    /// A user name and a password, for PLAIN and SCRAM.
    Password(PasswordCredentials),
    /// A Kerberos principal, for GSSAPI.
    Kerberos(KerberosCredentials),
    /// The source of an OAUTHBEARER token.
    OAuth(OAuthCredentials),
}

/// The credentials for PLAIN or SCRAM.
#[derive(Clone, Debug)]
pub struct PasswordCredentials {
    /// `sasl.mechanism`
    pub mechanism: SaslMechanism,
    /// `username`
    pub user: String,
    /// `password`
    pub password: Secret<String>,
}

impl SaslCredentials {
    /// Returns `sasl.mechanism`.
    pub fn mechanism(&self) -> SaslMechanism {
        match self {
            SaslCredentials::Password(credentials) => credentials.mechanism,
            SaslCredentials::Kerberos(_) => SaslMechanism::Gssapi,
            SaslCredentials::OAuth(_) => SaslMechanism::OAuthBearer,
        }
    }

    /// Returns the name that identifies these credentials in error messages.
    pub fn name(&self) -> &str {
        match self {
            SaslCredentials::Password(credentials) => &credentials.user,
            SaslCredentials::Kerberos(credentials) => credentials.login.name(),
            SaslCredentials::OAuth(credentials) => credentials.name(),
        }
    }

    /// Returns the principal, as [`ClientConfig::principal`] does.
    fn principal(&self) -> Result<String, String> {
        match self {
            SaslCredentials::Password(credentials) => Ok(format!("User:{}", credentials.user)),
            SaslCredentials::Kerberos(credentials) => Err(format!(
                "the user that sasl.kerberos.principal.to.local.rules derives from {}",
                credentials.login.name()
            )),
            SaslCredentials::OAuth(credentials) => credentials.principal(),
        }
    }
}

/// A principal that a client's configuration does not determine. Contains a description of the name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the name of the principal is {0}")]
pub struct UnknownPrincipalError(pub String);

impl ClientConfig {
    /// Loads the `--command-config` file, or returns Kafka's defaults if there is none.
    ///
    /// # Errors
    ///
    /// Same as [`ClientConfig::load`].
    pub fn load_or_default(path: Option<&Path>, view: &View) -> Result<ClientConfig, ConfigError> {
        match path {
            Some(path) => ClientConfig::load(path, view),
            None => ClientConfig::decode(&Properties::default().resolved(view)),
        }
    }

    /// Returns the client's principal.
    ///
    /// # Errors
    ///
    /// [`UnknownPrincipalError`] if this configuration alone does not determine it.
    pub fn principal(&self) -> Result<String, UnknownPrincipalError> {
        let identity = self.tls.as_ref().and_then(|tls| tls.identity.as_ref());
        match (&self.credentials, identity) {
            (Some(credentials), _) => credentials.principal().map_err(UnknownPrincipalError),
            (None, Some(identity)) => Err(UnknownPrincipalError(format!(
                "the subject of the certificate in {}",
                identity.file
            ))),
            (None, None) => Ok("User:ANONYMOUS".to_owned()),
        }
    }

    /// Reads and validates a client properties file.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] with the file, the key and the fix.
    pub fn load(path: &Path, view: &View) -> Result<ClientConfig, ConfigError> {
        ClientConfig::decode(&Properties::read(path)?.resolved_for_client(view))
    }

    /// Validates parsed properties. Keys unrelated to connections are ignored.
    ///
    /// # Errors
    ///
    /// Same as [`ClientConfig::load`].
    pub fn decode(properties: &Properties) -> Result<ClientConfig, ConfigError> {
        ClientConfig::decode_for(properties, None)
    }

    /// Like [`ClientConfig::decode`]. `listener` is the listener whose JAAS sections apply, if any.
    pub(super) fn decode_for(
        properties: &Properties,
        listener: Option<&str>,
    ) -> Result<ClientConfig, ConfigError> {
        let (is_tls, is_sasl) = protocol(properties)?;
        if is_tls || is_sasl {
            reject_unsupported_keys(properties)?;
        }
        let default = ClientConfig::default();
        let client_id = properties.string("client.id")?.map(str::to_owned);
        Ok(ClientConfig {
            client_id: client_id.unwrap_or(default.client_id),
            request_timeout: properties.millis("request.timeout.ms", default.request_timeout)?,
            api_timeout: properties.millis("default.api.timeout.ms", default.api_timeout)?,
            tls: is_tls.then(|| ClientTls::decode(properties)).transpose()?,
            credentials: is_sasl.then(|| credentials(properties, listener)).transpose()?,
            route: properties.view().route.clone(),
        })
    }
}

impl Default for ClientConfig {
    /// Returns Kafka's defaults: plaintext without authentication.
    fn default() -> ClientConfig {
        ClientConfig {
            client_id: "kraft-bridge".to_owned(),
            request_timeout: Duration::from_millis(REQUEST_TIMEOUT_MS),
            api_timeout: Duration::from_millis(API_TIMEOUT_MS),
            tls: None,
            credentials: None,
            route: Route::DIRECT,
        }
    }
}

/// Returns whether `security.protocol` uses TLS and whether it uses SASL.
fn protocol(properties: &Properties) -> Result<(bool, bool), ConfigError> {
    match properties.string(SECURITY_PROTOCOL)?.unwrap_or("PLAINTEXT") {
        "PLAINTEXT" => Ok((false, false)),
        "SSL" => Ok((true, false)),
        "SASL_PLAINTEXT" => Ok((false, true)),
        "SASL_SSL" => Ok((true, true)),
        _ => Err(properties.invalid(
            SECURITY_PROTOCOL,
            "expected PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL",
        )),
    }
}

fn reject_unsupported_keys(properties: &Properties) -> Result<(), ConfigError> {
    let found = UNSUPPORTED_STORE_KEYS
        .into_iter()
        .chain(UNSUPPORTED_CLIENT_KEYS)
        .find(|(key, _)| {
            let value = properties.non_empty(key);
            value.is_some_and(|value| !oauth::is_built_in_handler(key, value))
        });
    match found {
        Some((key, hint)) => Err(properties.invalid_secret(key, hint)),
        None => Ok(()),
    }
}

fn credentials(properties: &Properties, listener: Option<&str>) -> Result<SaslCredentials, ConfigError> {
    let name = properties
        .string(SASL_MECHANISM)?
        .unwrap_or(SaslMechanism::DEFAULT.name());
    match SaslMechanism::from_name(name) {
        Some(
            mechanism @ (SaslMechanism::Plain | SaslMechanism::ScramSha256 | SaslMechanism::ScramSha512),
        ) => password_credentials(properties, mechanism).map(SaslCredentials::Password),
        Some(SaslMechanism::Gssapi) => kerberos::client(properties, listener).map(SaslCredentials::Kerberos),
        Some(SaslMechanism::OAuthBearer) => oauth::credentials(properties).map(SaslCredentials::OAuth),
        None => {
            let supported = SaslMechanism::names();
            let problem =
                format!("{name} is not supported; use a controller listener with {supported} or SSL");
            Err(properties.invalid(SASL_MECHANISM, problem))
        }
    }
}

/// Reads the user name and password from `sasl.jaas.config`.
fn password_credentials(
    properties: &Properties,
    mechanism: SaslMechanism,
) -> Result<PasswordCredentials, ConfigError> {
    let class = mechanism.login_module();
    let Some(text) = properties.non_empty(SASL_JAAS_CONFIG) else {
        let hint = format!("set it to {class} required username=\"…\" password=\"…\";");
        return Err(properties.missing(SASL_JAAS_CONFIG, hint));
    };
    let invalid = |problem: String| properties.invalid_secret(SASL_JAAS_CONFIG, problem);
    let module = parse_login_module(text, mechanism).map_err(invalid)?;
    if module
        .options
        .get("tokenauth")
        .is_some_and(|value| value == "true")
    {
        return Err(invalid(
            "delegation token authentication is not supported; authenticate as a user".to_owned(),
        ));
    }
    let option = |key: &str| match module.options.get(key) {
        Some(value) if properties.is_unresolved(value) => Err(invalid(format!(
            "{key}: {}",
            properties.unresolved_problem(SASL_JAAS_CONFIG)
        ))),
        Some(value) => Ok(value.clone()),
        None => Err(invalid(format!("the {key} option is missing"))),
    };
    Ok(PasswordCredentials {
        mechanism,
        user: option("username")?,
        password: Secret(option("password")?),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(text: &str) -> Result<ClientConfig, ConfigError> {
        ClientConfig::decode(&Properties::decode(Path::new("client.properties"), text.as_bytes()).unwrap())
    }

    fn error_message(text: &str) -> String {
        decode(text).unwrap_err().to_string()
    }

    const SCRAM: &str = "security.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-512\n\
        sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\n  \
        username=\"alice\" password=\"hush; \\\\\"now\\\\\"\";\n";

    #[test]
    fn empty_file_yields_plaintext_and_default_timeouts() {
        let config = decode("").unwrap();
        assert!(config.tls.is_none() && config.credentials.is_none());
        assert_eq!(config.request_timeout, Duration::from_secs(30));
        assert_eq!(config.api_timeout, Duration::from_secs(60));
        assert_eq!(config.client_id, "kraft-bridge");
    }

    #[test]
    fn unrelated_keys_are_ignored() {
        let config =
            decode("client.id=me\nacks=all\nssl.keystore.location=/no/such.jks\nsasl.mechanism=GSSAPI");
        assert_eq!(config.unwrap().client_id, "me");
    }

    #[test]
    fn credentials_are_read_from_jaas_config() {
        let config = decode(SCRAM).unwrap();
        let Some(SaslCredentials::Password(credentials)) = config.credentials else {
            panic!("expected a password")
        };
        assert_eq!(credentials.mechanism, SaslMechanism::ScramSha512);
        assert_eq!(
            (credentials.user.as_str(), credentials.password.0.as_str()),
            ("alice", "hush; \"now\"")
        );
        assert!(config.tls.unwrap().verify_host_name);
    }

    #[test]
    fn password_is_redacted() {
        let config = decode(SCRAM).unwrap();
        assert!(!format!("{config:?}").contains("hush"));
        for broken in ["SCRAM-SHA-512", "PLAIN"] {
            let text = SCRAM.replace("SCRAM-SHA-512", broken).replace("username", "user");
            let error = error_message(&text);
            assert!(
                error.contains("sasl.jaas.config=[redacted]: ") && !error.contains("hush"),
                "{error}"
            );
        }
    }

    #[test]
    fn unsupported_settings_are_rejected_with_a_fix() {
        for (text, expected) in [
            ("security.protocol=TLS", "expected PLAINTEXT, SSL"),
            (
                "security.protocol=SASL_SSL",
                "GSSAPI, which is the default of sasl.mechanism",
            ),
            (
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=NTLM",
                "NTLM is not supported",
            ),
            (
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN",
                "sasl.jaas.config is missing: set it to org.",
            ),
            (
                "security.protocol=SSL\nssl.keystore.key=hush",
                "ssl.keystore.type=PEM",
            ),
            (
                "security.protocol=SSL\nssl.engine.factory.class=x.Y",
                "custom Java classes are not supported",
            ),
            (
                "security.protocol=SSL\nssl.truststore.location=/t\nssl.truststore.type=BCFKS",
                "set ssl.truststore.type to",
            ),
            ("request.timeout.ms=0", "a positive number of milliseconds"),
        ] {
            let error = error_message(text);
            assert!(
                error.starts_with("client.properties: ") && error.contains(expected),
                "{error}"
            );
            assert!(!error.contains("hush"), "{error}");
        }
    }

    #[test]
    fn delegation_token_authentication_is_rejected() {
        let error = error_message(&SCRAM.replace("username", "tokenauth=true username"));
        assert!(error.contains("delegation token"), "{error}");
    }

    #[test]
    fn pem_store_uses_the_key_password() {
        let text = "security.protocol=SSL\nssl.keystore.location=/k\nssl.keystore.type=PEM\nssl.key.password=hush\n\
                    ssl.endpoint.identification.algorithm=";
        let tls = decode(text).unwrap().tls.unwrap();
        let identity = tls.identity.unwrap();
        assert_eq!(identity.kind, crate::keystore::KeyMaterialKind::Pem);
        assert_eq!(identity.key_password.value, Some(Secret("hush".to_owned())));
        assert!(!tls.verify_host_name);
    }
}
