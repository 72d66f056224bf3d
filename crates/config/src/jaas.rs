//! Parses JAAS configuration: the file in `-Djava.security.auth.login.config`, which has Kafka's ZooKeeper
//! and Kerberos credentials, and the value of `sasl.jaas.config`, which is one login module without a
//! section.
//!
//! ```text
//! Client {
//!     org.apache.zookeeper.server.auth.DigestLoginModule required
//!     username="kafka" password="…";
//! };
//! ```
//!
//! Comments are `//` and `/* */`. Values are bare words, or single- or double-quoted with backslash escapes.
//!
//! Source: the Javadoc of `javax.security.auth.login.Configuration`, and ZooKeeper's documentation of SASL
//! clients.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::str::Chars;

use kraft_bridge_files::PathError;
use kraft_bridge_protocol::Secret;

use crate::keys::SASL_JAAS_CONFIG;
use crate::{FileRef, SaslMechanism, View};

/// The section that the ZooKeeper client reads by default.
pub(super) const CLIENT_SECTION: &str = "Client";
/// Login modules that only hold a `username` and a `password`. ZooKeeper's client uses DIGEST-MD5 with each
/// of them.
const PASSWORD_MODULES: [&str; 3] = [
    "org.apache.zookeeper.server.auth.DigestLoginModule",
    "org.apache.kafka.common.security.plain.PlainLoginModule",
    "org.apache.kafka.common.security.scram.ScramLoginModule",
];

/// An error reading credentials from a JAAS file. Never contains option values.
#[derive(Debug, thiserror::Error)]
pub enum JaasError {
    /// The file cannot be opened or read.
    #[error(transparent)]
    Io(#[from] PathError),
    /// The file is malformed or has no supported login module.
    #[error("{}: {problem}", path.display())]
    Invalid {
        /// The JAAS file.
        path: PathBuf,
        /// The problem and its fix.
        problem: String,
    },
}

/// A section of a JAAS file.
pub(super) struct Section {
    pub(super) name: String,
    pub(super) modules: Vec<LoginModule>,
    /// The file and the section's name, for error messages.
    pub(super) origin: String,
    /// The view of the files that its modules name.
    pub(super) view: View,
}

/// Reads the first of the sections `names` that a JAAS file contains. `view` is that of the configuration that uses it.
///
/// # Errors
///
/// [`JaasError`] if the file cannot be read or parsed, or has none of these sections.
pub(super) fn read_section(file: &FileRef, names: &[&str], view: &View) -> Result<Section, JaasError> {
    let text = file.read_text()?;
    let (name, modules) = section(&text, names).map_err(|problem| JaasError::Invalid {
        path: file.to_string().into(),
        problem,
    })?;
    Ok(Section {
        origin: format!("{file}: section {name}"),
        view: view.of_jaas_file(&text),
        name,
        modules,
    })
}

/// Returns the DIGEST-MD5 credentials among the login modules of the `Client` section.
///
/// # Errors
///
/// Returns a description of the problem that contains no option values.
pub(super) fn digest_credentials(modules: &[LoginModule]) -> Result<DigestCredentials, String> {
    let names: Vec<&str> = modules.iter().map(|module| module.class.as_str()).collect();
    let Some(module) = modules
        .iter()
        .find(|module| PASSWORD_MODULES.contains(&module.class.as_str()))
    else {
        return Err(format!(
            "the {CLIENT_SECTION} section uses {}, but only Krb5LoginModule, {} are supported; read a \
             ZooKeeper data directory instead",
            names.join(" and "),
            PASSWORD_MODULES.join(", ")
        ));
    };
    let option = |key: &str| match module.options.get(key) {
        Some(value) if value.contains("${") => Err(format!(
            "{key} in the {CLIENT_SECTION} section refers to a system property; set the value directly"
        )),
        Some(value) => Ok(value.clone()),
        None => Err(format!("the {CLIENT_SECTION} section has no {key}")),
    };
    Ok(DigestCredentials {
        user: option("username")?,
        password: Secret(option("password")?),
    })
}

/// Parses `sasl.jaas.config`, which must contain exactly the login module for `mechanism`.
///
/// # Errors
///
/// Returns a description of the problem that contains no option values.
pub(super) fn parse_login_module(text: &str, mechanism: SaslMechanism) -> Result<LoginModule, String> {
    let tokens = tokenize(text)?;
    let modules: Vec<&[Token]> = split_modules(&tokens).collect();
    let [module] = modules[..] else {
        return Err("expected one login module: class required key=\"value\" …;".to_owned());
    };
    let module = login_module(module, SASL_JAAS_CONFIG)?;
    let (class, name, expected) = (&module.class, mechanism.name(), mechanism.login_module());
    if class != expected {
        return Err(format!(
            "{class} is not the login module for {name}; expected {expected}"
        ));
    }
    Ok(module)
}

/// The reason why Kafka would reject a value of `sasl.jaas.config`. Contains no option values.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct LoginModuleError(String);

/// Returns the class of the login module in a value of `sasl.jaas.config`.
///
/// # Errors
///
/// [`LoginModuleError`] unless the value is exactly one login module.
pub fn login_module_class(text: &str) -> Result<String, LoginModuleError> {
    Ok(only_login_module(text)?.class)
}

/// Returns an option in a value of `sasl.jaas.config`; `None` if it is absent or the value is malformed.
pub fn login_module_option(text: &str, name: &str) -> Option<String> {
    only_login_module(text).ok()?.options.remove(name)
}

fn only_login_module(text: &str) -> Result<LoginModule, LoginModuleError> {
    let tokens = tokenize(text).map_err(LoginModuleError)?;
    let module = match split_modules(&tokens).collect::<Vec<_>>()[..] {
        [module] if tokens.last() == Some(&Token::Punct(';')) => login_module(module, SASL_JAAS_CONFIG),
        _ => Err(
            "expected one login module that ends in a semicolon: class required key=\"value\" …;".to_owned(),
        ),
    };
    module.map_err(LoginModuleError)
}

/// Splits tokens into the login modules, which end in semicolons.
fn split_modules(tokens: &[Token]) -> impl Iterator<Item = &[Token]> {
    let modules = tokens.split(|token| *token == Token::Punct(';'));
    modules.filter(|module| !module.is_empty())
}

/// A login module with its options.
pub(super) struct LoginModule {
    /// Fully qualified class name.
    pub(super) class: String,
    /// The options after the control flag.
    pub(super) options: BTreeMap<String, String>,
}

impl LoginModule {
    /// Returns the module as a value of `sasl.jaas.config` for a client, without the users that it accepts.
    pub(super) fn client_config(&self) -> String {
        let options = self.options.iter().filter(|(key, _)| !key.starts_with("user_"));
        let options = options.map(|(key, value)| {
            let value = value.replace('\\', "\\\\").replace('"', "\\\"");
            format!(" {key}=\"{value}\"")
        });
        format!("{} required{};", self.class, options.collect::<String>())
    }
}

/// Returns the name and the login modules of the first of the sections `wanted` that the text contains.
fn section(text: &str, wanted: &[&str]) -> Result<(String, Vec<LoginModule>), String> {
    let tokens = tokenize(text)?;
    let mut rest = &tokens[..];
    let mut sections = Vec::new();
    while let [Token::Text(name), Token::Punct('{'), after @ ..] = rest {
        let Some(end) = after.iter().position(|token| *token == Token::Punct('}')) else {
            return Err(format!("the section {name} is not closed"));
        };
        sections.push((name.as_str(), &after[..end]));
        rest = &after[end + 1..];
        rest = rest.strip_prefix(&[Token::Punct(';')]).unwrap_or(rest);
    }
    let find = |wanted: &&str| sections.iter().find(|(name, _)| name == wanted);
    if let Some((name, body)) = wanted.iter().find_map(find) {
        let modules = split_modules(body).map(|module| login_module(module, name));
        return Ok(((*name).to_owned(), modules.collect::<Result<_, _>>()?));
    }
    let names: Vec<&str> = sections.iter().map(|(name, _)| *name).collect();
    let wanted = wanted.join(" or ");
    Err(if !rest.is_empty() {
        format!("invalid JAAS file: expected sections of the form {wanted} {{ … }};")
    } else if names.is_empty() {
        format!("no {wanted} section (found: no sections)")
    } else {
        format!("no {wanted} section (found: {})", names.join(", "))
    })
}

/// Parses `class flag key=value …`.
fn login_module(tokens: &[Token], context: &str) -> Result<LoginModule, String> {
    let [Token::Text(class), Token::Text(_flag), options @ ..] = tokens else {
        return Err(format!(
            "a login module in {context} is missing its class or control flag"
        ));
    };
    let options = options
        .chunks(3)
        .map(|option| match option {
            [Token::Text(key), Token::Punct('='), Token::Text(value)] => Ok((key.clone(), value.clone())),
            _ => Err(format!(
                "the options of {class} are not of the form key=\"value\""
            )),
        })
        .collect::<Result<_, _>>()?;
    Ok(LoginModule {
        class: class.clone(),
        options,
    })
}

#[derive(Clone, PartialEq, Eq)]
enum Token {
    Text(String),
    /// One of `{};=`.
    Punct(char),
}

fn tokenize(text: &str) -> Result<Vec<Token>, String> {
    let mut tokens = Vec::new();
    let mut rest = text.chars();
    while let Some(next) = rest.next() {
        match next {
            '/' if rest.as_str().starts_with('/') => skip_past(&mut rest, "\n"),
            '/' if rest.as_str().starts_with('*') => skip_past(&mut rest, "*/"),
            '{' | '}' | ';' | '=' => tokens.push(Token::Punct(next)),
            '"' | '\'' => tokens.push(Token::Text(quoted(&mut rest, next)?)),
            space if space.is_whitespace() => {}
            first => tokens.push(Token::Text(word(first, &mut rest))),
        }
    }
    Ok(tokens)
}

fn skip_past(rest: &mut Chars<'_>, end: &str) {
    let text = rest.as_str();
    *rest = text.find(end).map_or("", |at| &text[at + end.len()..]).chars();
}

fn quoted(rest: &mut Chars<'_>, quote: char) -> Result<String, String> {
    let mut text = String::new();
    while let Some(next) = rest.next() {
        match next {
            '\\' => text.extend(rest.next().map(|escaped| match escaped {
                'n' => '\n',
                't' => '\t',
                other => other,
            })),
            end if end == quote => return Ok(text),
            other => text.push(other),
        }
    }
    Err("a quoted value is not closed".to_owned())
}

fn word(first: char, rest: &mut Chars<'_>) -> String {
    let text = rest.as_str();
    let end = text.find(|next: char| next.is_whitespace() || "{};=\"'".contains(next));
    let (tail, after) = text.split_at(end.unwrap_or(text.len()));
    *rest = after.chars();
    format!("{first}{tail}")
}

/// SASL DIGEST-MD5 credentials from the `Client` section of a JAAS file.
#[derive(Clone, Debug)]
pub struct DigestCredentials {
    /// The `username` option.
    pub user: String,
    /// The `password` option.
    pub password: Secret<String>,
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn decode(text: &str) -> Result<DigestCredentials, String> {
        digest_credentials(&section(text, &[CLIENT_SECTION])?.1)
    }

    fn credentials(text: &str) -> (String, String) {
        let credentials = decode(text).unwrap();
        (credentials.user, credentials.password.0)
    }

    #[test]
    fn credentials_are_read_from_client_section() {
        let text = r#"
            // of the brokers among themselves
            KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required username="a" password="b"; };
            /* towards ZooKeeper; not "this" */
            Client {
                org.apache.zookeeper.server.auth.DigestLoginModule required
                username="kafka"
                password="a \"b\" \\ c";
            };
        "#;
        assert_eq!(credentials(text), ("kafka".to_owned(), r#"a "b" \ c"#.to_owned()));
    }

    #[test]
    fn values_may_be_single_quoted_or_bare() {
        let text = "Client{org.apache.zookeeper.server.auth.DigestLoginModule required username=kafka password='x \
             y';};";
        assert_eq!(credentials(text), ("kafka".to_owned(), "x y".to_owned()));
    }

    #[test]
    fn errors_do_not_contain_option_values() {
        for (text, problem) in [
            ("", "no Client section (found: no sections)"),
            (
                "KafkaServer { a required; };",
                "no Client section (found: KafkaServer)",
            ),
            (
                "Client { x.Custom required; };",
                "the Client section uses x.Custom, but only",
            ),
            (
                "Client { org.apache.zookeeper.server.auth.DigestLoginModule required username=a; };",
                "the Client section has no password",
            ),
            (
                "Client { org.apache.zookeeper.server.auth.DigestLoginModule required username=a \
                 password=\"${hush}\"; };",
                "password in the Client section refers to a system property",
            ),
            ("Client { a required;", "the section Client is not closed"),
            ("Client { a required x=\"hush", "a quoted value is not closed"),
            ("Client { a required hush; };", "the options of a are not"),
            ("zookeeper.connect=hush", "invalid JAAS file"),
        ] {
            let error = decode(text).unwrap_err();
            assert!(error.starts_with(problem), "{error}");
            assert!(!error.contains("hush"), "{error}");
        }
    }

    #[test]
    fn error_names_the_file() {
        let error = crate::zookeeper_credentials("/no/such/jaas.conf".as_ref(), &View::LOCAL).unwrap_err();
        assert!(error.to_string().starts_with("/no/such/jaas.conf: "), "{error}");
    }

    proptest! {
        #[test]
        fn credentials_round_trip(user: String, password: String) {
            let quote = |text: &str| format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""));
            prop_assume!(!user.contains("${") && !password.contains("${"));
            let text = format!("Client {{ {} required username={} password={}; }};", PASSWORD_MODULES[0],
                quote(&user), quote(&password));
            prop_assert_eq!(credentials(&text), (user, password));
        }

        #[test]
        fn arbitrary_text_never_panics(text in "[C{};=/*\"'a\\\\ \n]{0,40}|Client.{0,40}") {
            drop(decode(&text));
        }
    }

    #[test]
    fn kafka_login_modules_provide_the_zookeeper_password() {
        for class in ["plain.PlainLoginModule", "scram.ScramLoginModule"] {
            let text = format!(
                "Client {{ org.apache.kafka.common.security.{class} required username=a password=b; }};"
            );
            let credentials = decode(&text).unwrap();
            assert_eq!(
                (credentials.user.as_str(), credentials.password.0.as_str()),
                ("a", "b")
            );
        }
    }
}
