//! The settings with which a client obtains its token.

use std::collections::BTreeMap;
use std::sync::Arc;

use kraft_bridge_protocol::Secret;

use super::endpoint::EndpointKeys;
use super::{LOGIN, OAuthEndpoint, OAuthLocation, TOKEN_URL, is_unset_or, jaas_options};
use crate::keys::SASL_JAAS_CONFIG;
use crate::{ConfigError, Properties};

const ENDPOINT: EndpointKeys = EndpointKeys {
    url: TOKEN_URL,
    backoff: "sasl.login.retry.backoff.ms",
    backoff_max: "sasl.login.retry.backoff.max.ms",
};
const RETRIEVER: &str = "sasl.oauthbearer.jwt.retriever.class";
const RETRIEVERS: [&str; 3] = [
    "DefaultJwtRetriever",
    "ClientCredentialsJwtRetriever",
    "FileJwtRetriever",
];
/// Keys that make Kafka send a signed assertion instead of the client secret.
const ASSERTION_KEYS: [&str; 2] = [
    "sasl.oauthbearer.assertion.file",
    "sasl.oauthbearer.assertion.private.key.file",
];

/// A client's OAUTHBEARER credentials.
#[derive(Clone, Debug)]
pub struct OAuthCredentials {
    /// The origin of the token.
    pub source: TokenSource,
    /// SASL extensions to send with the token (KIP-342).
    pub extensions: BTreeMap<String, String>,
}

/// The origin of a client's token.
#[derive(Clone, Debug)]
pub enum TokenSource {
    /// An identity provider or a file. Clones of these credentials share one token.
    Endpoint(Arc<TokenRetrieval>),
    /// The client itself, as with Kafka's default login callback handler.
    Unsecured(UnsecuredToken),
}

/// The settings for retrieving signed tokens.
#[derive(Clone, Debug)]
pub struct TokenRetrieval {
    /// `sasl.oauthbearer.token.endpoint.url`
    pub endpoint: OAuthEndpoint,
    /// The contents of the request, or `None` if the endpoint is a file.
    pub grant: Option<ClientCredentialsGrant>,
    /// `sasl.login.refresh.window.factor`: the share of a token's lifetime after which it is replaced.
    pub refresh_factor: f64,
}

/// The parameters of the client credentials grant (RFC 6749, 4.4).
#[derive(Clone, Debug)]
pub struct ClientCredentialsGrant {
    /// The OAuth client id.
    pub client_id: String,
    /// The OAuth client secret.
    pub client_secret: Secret<String>,
    /// The scope to request, if any.
    pub scope: Option<String>,
    /// `sasl.oauthbearer.header.urlencode`: whether to URL-encode the id and the secret.
    pub is_url_encoded: bool,
}

/// The contents of an unsigned token.
#[derive(Clone, Debug)]
pub struct UnsecuredToken {
    /// The value of the claim that names the principal.
    pub subject: String,
    /// All claims except `iat` and `exp`.
    pub claims: BTreeMap<String, Claim>,
    /// `unsecuredLoginLifetimeSeconds`
    pub lifetime_seconds: u32,
}

/// The value of a claim in an unsigned token.
#[derive(Clone, Debug, PartialEq)]
pub enum Claim {
    /// `unsecuredLoginStringClaim_NAME`
    String(String),
    /// `unsecuredLoginNumberClaim_NAME`
    Number(f64),
    /// `unsecuredLoginListClaim_NAME`
    List(Vec<String>),
}

impl OAuthCredentials {
    /// Returns the client id, the URL of the token file, or the subject of an unsigned token.
    pub(crate) fn name(&self) -> &str {
        match &self.source {
            TokenSource::Endpoint(retrieval) => {
                let grant = retrieval.grant.as_ref();
                grant.map_or(&retrieval.endpoint.url, |grant| &grant.client_id)
            }
            TokenSource::Unsecured(token) => &token.subject,
        }
    }

    /// Returns the principal, as [`ClientConfig::principal`](crate::ClientConfig::principal) does.
    pub(crate) fn principal(&self) -> Result<String, String> {
        match &self.source {
            TokenSource::Endpoint(_) => Err(format!("the subject of the token for {}", self.name())),
            TokenSource::Unsecured(token) => Ok(format!("User:{}", token.subject)),
        }
    }
}

/// Parses a client's OAUTHBEARER settings.
///
/// # Errors
///
/// [`ConfigError`] if a setting is missing, malformed or not supported.
pub(crate) fn credentials(properties: &Properties) -> Result<OAuthCredentials, ConfigError> {
    let options = jaas_options(properties)?;
    let (source, extension_prefix) = if properties
        .get(LOGIN.key)
        .is_some_and(|class| LOGIN.is_signed(class))
    {
        (
            TokenSource::Endpoint(Arc::new(retrieval(properties, &options)?)),
            "extension_",
        )
    } else {
        (
            TokenSource::Unsecured(unsecured(properties, &options)?),
            "unsecuredLoginExtension_",
        )
    };
    let extensions = options.with_prefix(extension_prefix).map(|(name, value)| {
        if is_valid_extension(name, value) {
            Ok((name.to_owned(), value.to_owned()))
        } else {
            Err(properties.invalid_secret(SASL_JAAS_CONFIG, format!(
                "{extension_prefix}{name}: an extension needs a name of letters other than `auth`, and a value \
                 of printable ASCII"
            )))
        }
    });
    Ok(OAuthCredentials {
        source,
        extensions: extensions.collect::<Result<_, _>>()?,
    })
}

/// Checks the syntax of RFC 7628, 3.1.
fn is_valid_extension(name: &str, value: &str) -> bool {
    let is_name = !["", "auth"].contains(&name) && name.bytes().all(|byte| byte.is_ascii_alphabetic());
    let is_text = |byte: u8| byte.is_ascii_graphic() || b" \t\r\n".contains(&byte);
    is_name && !value.is_empty() && value.bytes().all(is_text)
}

fn retrieval(properties: &Properties, options: &Properties) -> Result<TokenRetrieval, ConfigError> {
    reject_other_grants(properties)?;
    let endpoint = OAuthEndpoint::decode(properties, options, ENDPOINT)?;
    let is_file = matches!(endpoint.location, OAuthLocation::File(_));
    let (key, expected) = ("sasl.login.refresh.window.factor", "a number from 0.5 to 1");
    let refresh_factor = properties.parsed(key, expected)?.unwrap_or(0.8);
    if !(0.5..=1.0).contains(&refresh_factor) {
        return Err(properties.invalid(key, format!("expected {expected}")));
    }
    Ok(TokenRetrieval {
        endpoint,
        grant: (!is_file).then(|| grant(properties, options)).transpose()?,
        refresh_factor,
    })
}

fn reject_other_grants(properties: &Properties) -> Result<(), ConfigError> {
    let fix = "remove this key, and use a client id and secret, or a token in a file";
    if !is_unset_or(properties, RETRIEVER, &RETRIEVERS) {
        let problem = format!("the jwt-bearer grant and custom Java classes are not supported; {fix}");
        return Err(properties.invalid(RETRIEVER, problem));
    }
    for key in ASSERTION_KEYS {
        if properties.string(key)?.is_some() {
            return Err(properties.invalid(key, format!("assertions are not supported; {fix}")));
        }
    }
    Ok(())
}

/// Parses the grant. The keys of Kafka 4.1 override the JAAS options that they replace.
fn grant(properties: &Properties, options: &Properties) -> Result<ClientCredentialsGrant, ConfigError> {
    let optional = |key, option| match properties.non_empty(key) {
        Some(value) if properties.is_unresolved(value) => {
            Err(properties.invalid_secret(key, properties.unresolved_problem(key)))
        }
        Some(value) => Ok(Some(value.to_owned())),
        None => Ok(options.string(option)?.map(str::to_owned)),
    };
    let required = |key, option| {
        optional(key, option)?.ok_or_else(|| {
            properties.missing(
                key,
                format!("set it, or the option {option} in {SASL_JAAS_CONFIG}"),
            )
        })
    };
    Ok(ClientCredentialsGrant {
        client_id: required("sasl.oauthbearer.client.credentials.client.id", "clientId")?,
        client_secret: Secret(required(
            "sasl.oauthbearer.client.credentials.client.secret",
            "clientSecret",
        )?),
        scope: optional("sasl.oauthbearer.scope", "scope")?,
        is_url_encoded: properties.flag("sasl.oauthbearer.header.urlencode")?,
    })
}

fn unsecured(properties: &Properties, options: &Properties) -> Result<UnsecuredToken, ConfigError> {
    let mut claims = BTreeMap::new();
    for (name, value) in options.with_prefix("unsecuredLoginStringClaim_") {
        claims.insert(name.to_owned(), Claim::String(value.to_owned()));
    }
    for (name, value) in options.with_prefix("unsecuredLoginNumberClaim_") {
        let invalid =
            |_| properties.invalid_secret(SASL_JAAS_CONFIG, format!("the claim {name} is not a number"));
        claims.insert(name.to_owned(), Claim::Number(value.parse().map_err(invalid)?));
    }
    for (name, value) in options.with_prefix("unsecuredLoginListClaim_") {
        // The first character is the delimiter.
        let delimiter = value.chars().next().unwrap_or_default();
        let elements = value.split(delimiter).skip(1).map(str::to_owned);
        claims.insert(name.to_owned(), Claim::List(elements.collect()));
    }
    let subject_claim = options
        .string("unsecuredLoginPrincipalClaimName")?
        .unwrap_or("sub");
    let Some(Claim::String(subject)) = claims.get(subject_claim).cloned() else {
        return Err(properties.missing(
            LOGIN.key,
            format!(
                "set it to {}, or for unsigned tokens set the option \
             unsecuredLoginStringClaim_{subject_claim} in {SASL_JAAS_CONFIG}",
                LOGIN.class()
            ),
        ));
    };
    let lifetime = options.positive("unsecuredLoginLifetimeSeconds", "a positive number")?;
    Ok(UnsecuredToken {
        subject,
        claims,
        lifetime_seconds: lifetime.unwrap_or(3600),
    })
}
