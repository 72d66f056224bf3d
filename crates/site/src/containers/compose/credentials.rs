//! Traces the secrets in a node's variables to their origins, so that an ordinary service needs no copy of them.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_plan::generate::USER_PREFIX;
use kraft_bridge_protocol::text::shell_quoted;

use crate::containers::hand_over::{credentials_file, is_secret, is_successor, jaas, mentions_secret};
use crate::containers::variables::Variables;

/// The password that Bitnami's scripts use unless a variable sets another. It is no secret.
const PUBLISHED_PASSWORD: &str = "bitnami";
/// The variables with which Bitnami's scripts read a user or a password from a file.
const FILE_VARIABLES: [&str; 5] = [
    "KAFKA_CERTIFICATE_PASSWORD_FILE",
    "KAFKA_CLIENT_PASSWORDS_FILE",
    "KAFKA_CLIENT_USERS_FILE",
    "KAFKA_INTER_BROKER_PASSWORD_FILE",
    "KAFKA_INTER_BROKER_USER_FILE",
];
/// The directories with the PEM files that Bitnami's scripts write into the settings.
const PEM_DIRECTORIES: [&str; 2] = ["/opt/bitnami/kafka/config/certs", "/bitnami/kafka/config/certs"];
const PEM_FILES: [&str; 3] = ["kafka.keystore.key", "kafka.keystore.pem", "kafka.truststore.pem"];

/// The content of mounted files, by their paths in the container.
pub(super) type Texts = BTreeMap<String, String>;

/// The places in the owner's definition that can have a secret.
#[derive(Clone, Copy)]
pub(super) struct Sources<'a> {
    pub(super) variables: &'a Variables,
    /// Those of the [`possible_files`] that the service mounts.
    pub(super) files: &'a Texts,
}

impl<'a> Sources<'a> {
    /// Returns the value of a variable, or the content of the file that it stands for.
    fn value(self, name: &str) -> Option<&'a str> {
        let value = self.variables.get(name)?;
        if stands_for_file(name) {
            Some(self.files.get(value)?.trim_end_matches('\n'))
        } else {
            Some(value)
        }
    }
}

/// Returns true for a variable whose value is the path of a file with users or passwords.
pub(super) fn stands_for_file(name: &str) -> bool {
    FILE_VARIABLES.contains(&name)
}

/// Returns the paths from which the old entrypoint may have read a secret, given the owner's `variables`.
pub(super) fn possible_files(variables: &Variables) -> impl Iterator<Item = String> {
    let named = variables.iter().filter(|(name, _)| name.ends_with("_FILE"));
    let pem = itertools::iproduct!(PEM_DIRECTORIES, PEM_FILES);
    named
        .map(|(_, path)| path.clone())
        .chain(pem.map(|(directory, name)| format!("{directory}/{name}")))
}

/// A part of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// Text without a secret.
    Text(String),
    /// One of the owner's variables.
    Variable(Origin),
    /// The content of a file in the container.
    File(String),
    /// The lines of a file in the container, without indentation and joined with the escape `\n`.
    Lines(String),
    /// The password that the plan has generated for the controller listener.
    ControllerPassword(String),
}

/// One of the owner's variables, or an element of its comma-separated list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Origin {
    pub(super) name: String,
    /// The index of the element; `None` for the whole value.
    pub(super) element: Option<usize>,
}

/// Splits the secret `value` of the variable `name`; `None` if a credential in it has no origin.
pub(super) fn trace(own: Sources<'_>, name: &str, value: &str) -> Option<Vec<Part>> {
    let extended = own.variables.iter().find_map(|(old, start)| {
        let rest = value.strip_prefix(start).filter(|_| is_successor(old, name))?;
        let origin = Origin {
            name: old.clone(),
            element: None,
        };
        is_plain_suffix(name, rest).then(|| vec![Part::Variable(origin), Part::Text(rest.to_owned())])
    });
    match (extended, credentials_file(own.variables, name)) {
        (Some(parts), _) => Some(parts),
        (_, Some(path)) => Some(vec![Part::File(path)]),
        _ if name.contains("JAAS") => trace_jaas(own, value),
        _ => trace_pem(own.files, name, value).or_else(|| Some(vec![credential(own, value, "")?])),
    }
}

fn trace_pem(files: &Texts, name: &str, value: &str) -> Option<Vec<Part>> {
    // A self-signed certificate is in both stores, and each setting must follow its own file.
    let is_for_setting = |path: &str| path.contains("/kafka.keystore.") == name.contains("_KEYSTORE_");
    let mut files = files
        .iter()
        .filter(|(path, text)| is_for_setting(path) && text.contains("-----BEGIN "));
    files.find_map(|(path, text)| {
        let mut lines = text
            .split_terminator('\n')
            .map(|line| line.trim_start_matches(' '));
        let rest = value.strip_prefix(&lines.join(r"\n"))?;
        let parts = vec![Part::Lines(path.clone()), Part::Text(rest.to_owned())];
        rest.trim().is_empty().then_some(parts)
    })
}

/// Returns true if `rest` only appends elements without a secret to the value of the variable `name`.
pub(super) fn is_plain_suffix(name: &str, rest: &str) -> bool {
    rest.is_empty() || (rest.starts_with([',', ';', ' ']) && !is_secret(name, rest))
}

fn trace_jaas(own: Sources<'_>, text: &str) -> Option<Vec<Part>> {
    let (options, rest) = jaas::options(text)?;
    let (mut parts, mut login) = (Vec::new(), "");
    let plain = |text: &str| Part::Text(text.to_owned());
    for (index, option) in options.iter().enumerate() {
        let accepted = option.name.strip_prefix("user_");
        if option.name == "username" {
            login = option.value;
        }
        let user = accepted.unwrap_or(login);
        // The same name can occur in several variables, so a user's name follows the origin of the password.
        let user_part = |password: Option<&jaas::JaasOption<'_>>| {
            let origin = password.and_then(|password| match credential(own, password.value, user)? {
                Part::Variable(origin) => user_origin(own, &origin, user),
                _ => None,
            });
            origin.map_or(plain(user), Part::Variable)
        };
        parts.push(plain(option.before));
        match accepted {
            Some(_) => parts.extend([plain("user_"), user_part(Some(option))]),
            None => parts.push(plain(option.name)),
        }
        parts.push(plain(option.separator));
        parts.push(match option.name {
            "username" => user_part(options.get(index + 1)),
            _ if !option.is_credential() => plain(option.value),
            _ if user.starts_with(USER_PREFIX) => Part::ControllerPassword(option.value.to_owned()),
            _ => credential(own, option.value, user)?,
        });
    }
    parts.push(plain(rest));
    Some(parts)
}

/// Returns the origin of a password. Of several with the same value, it prefers the one that belongs to `user`.
fn credential(own: Sources<'_>, password: &str, user: &str) -> Option<Part> {
    let names = own.variables.keys().filter(|name| mentions_secret(name));
    let candidates = names.filter_map(|name| Some((name, own.value(name)?)));
    let origins = candidates.flat_map(|(name, value)| {
        let elements = value
            .split(',')
            .positions(|element| element == password)
            .map(Some);
        let places = if value == password {
            vec![None]
        } else {
            elements.collect()
        };
        places.into_iter().map(|element| Origin {
            name: name.clone(),
            element,
        })
    });
    let origin = origins.min_by_key(|origin| user_origin(own, origin, user).is_none());
    let published = (password == PUBLISHED_PASSWORD).then(|| Part::Text(password.to_owned()));
    origin.map(Part::Variable).or(published)
}

/// Returns the place beside a `password` that names `user`, as `KAFKA_CLIENT_USERS` does for `KAFKA_CLIENT_PASSWORDS`.
fn user_origin(own: Sources<'_>, password: &Origin, user: &str) -> Option<Origin> {
    let plain = password
        .name
        .trim_end_matches("_FILE")
        .replace("PASSWORD", "USER");
    let mut candidates = [format!("{plain}_FILE"), plain].into_iter();
    let name = candidates.find(|name| own.variables.contains_key(name))?;
    let names = own.value(&name).filter(|_| name != password.name)?;
    let found = password
        .element
        .map_or(Some(names), |index| names.split(',').nth(index));
    (found == Some(user)).then_some(Origin { name, ..*password })
}

/// Returns the shell command that exports the variable `name`. It reads the controller listener's password from the
/// shell variable `password`.
pub(super) fn export(name: &str, parts: &[Part]) -> String {
    let word = |part: &Part| match part {
        Part::Text(text) => ['\\', '"', '$', '`'].iter().fold(text.clone(), |text, special| {
            text.replace(*special, &format!("\\{special}"))
        }),
        Part::Variable(Origin { name, element }) if stands_for_file(name) => match element {
            None => format!("$(cat \"${name}\")"),
            Some(index) => format!("$(cut -d, -f{} \"${name}\")", index + 1),
        },
        Part::Variable(Origin { name, element: None }) => format!("${{{name}}}"),
        Part::Variable(Origin {
            name,
            element: Some(index),
        }) => format!("$(printf %s \"${name}\" | cut -d, -f{})", index + 1),
        Part::File(path) => format!("$(cat {})", shell_quoted(path)),
        Part::Lines(path) => format!(
            r"$(sed 's/^ *//; $!s/$/\\n/' {} | tr -d '\n')",
            shell_quoted(path)
        ),
        Part::ControllerPassword(_) => "$password".to_owned(),
    };
    format!("export {name}=\"{}\"\n", parts.iter().map(word).join(""))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::containers::Exec;
    use crate::containers::hand_over::tests::variables;

    const JAAS: &str = r#"M required username="b" password="same" user_x="same" user_y="$`2";"#;

    /// Traces a value to the variables `own`, with the files that they name, or that are at the `paths`.
    fn traced(own: &str, paths: &[&str], name: &str, value: &str) -> Option<Vec<Part>> {
        let variables = &variables(own);
        let paths = possible_files(variables).chain(paths.iter().map(ToString::to_string));
        let files = &paths
            .filter_map(|path| Some((path.clone(), std::fs::read_to_string(path).ok()?)))
            .collect();
        trace(Sources { variables, files }, name, value)
    }

    /// Returns the value that `parts` have after the shell commands `setup`.
    fn evaluated(setup: &str, parts: &[Part]) -> String {
        let script = format!("{setup}\n{}printf %s \"$A\"", export("A", parts));
        String::from_utf8(Exec::new(["env"]).script(&script).unwrap()).unwrap()
    }

    #[test]
    fn passwords_follow_the_files_that_variables_name() {
        let directory = tempfile::tempdir().unwrap();
        let directory = directory.path().display();
        std::fs::write(format!("{directory}/clients"), "same,$`2\n").unwrap();
        std::fs::write(format!("{directory}/broker"), "same").unwrap();
        let own = format!(
            "KAFKA_CLIENT_USERS=x,y\nKAFKA_CLIENT_PASSWORDS_FILE={directory}/clients
            KAFKA_INTER_BROKER_USER=b\nKAFKA_INTER_BROKER_PASSWORD_FILE={directory}/broker"
        );
        let parts = traced(&own, &[], "JAAS_CONFIG", JAAS).unwrap();

        let changed =
            format!("{own}\nKAFKA_CLIENT_USERS=X,Y; cd {directory}; echo 1,2 >clients; echo 3 >broker");

        assert_eq!(
            evaluated(&changed, &parts),
            r#"M required username="b" password="3" user_X="1" user_Y="2";"#
        );
    }

    #[test]
    fn inline_pem_follows_its_file() {
        let directory = tempfile::tempdir().unwrap();
        let paths = PEM_FILES.map(|name| format!("{}/{name}", directory.path().display()));
        let paths = [paths[1].as_str(), paths[2].as_str()];
        let value = r"Bag Attributes\nid: 01 \n-----BEGIN A-----\nold\n-----END A----- ";
        let renewed = value.replace("old", "new");
        let names = [
            "KAFKA_SSL_KEYSTORE_CERTIFICATE_CHAIN",
            "KAFKA_SSL_TRUSTSTORE_CERTIFICATES",
        ];
        for (name, path) in names.into_iter().zip(paths) {
            let text = "Bag Attributes\n    id: 01 \n-----BEGIN A-----\nold\n-----END A-----\n";
            paths.iter().for_each(|path| std::fs::write(path, text).unwrap());

            let parts = traced("", &paths, name, value).unwrap();

            assert_eq!(traced("", &paths, name, &renewed), None);
            assert_eq!(evaluated(&format!("sed -i s/old/new/ {path}"), &parts), renewed);
        }
    }

    #[test]
    fn equal_passwords_follow_the_variables_of_their_users() {
        let own = "KAFKA_CLIENT_USERS=x,y\nKAFKA_CLIENT_PASSWORDS=same,$`2
            KAFKA_INTER_BROKER_USER=b\nKAFKA_INTER_BROKER_PASSWORD=same";
        let parts = traced(own, &[], "JAAS_CONFIG", JAAS).unwrap();

        let changed = "KAFKA_CLIENT_USERS=X,Y KAFKA_CLIENT_PASSWORDS=1,2 KAFKA_INTER_BROKER_USER=B \
            KAFKA_INTER_BROKER_PASSWORD=3";

        assert_eq!(
            evaluated(changed, &parts),
            r#"M required username="B" password="3" user_X="1" user_Y="2";"#
        );
    }

    #[test]
    fn unrelated_variable_is_no_origin() {
        let own = "KAFKA_ADVERTISED_HOST_NAME=same\nKAFKA_CLIENT_PASSWORDS=$`2";
        assert_eq!(traced(own, &[], "JAAS_CONFIG", JAAS), None);
        assert_eq!(traced(own, &[], "KAFKA_SSL_KEY_PASSWORD", "same"), None);
    }

    #[test]
    fn text_is_not_expanded() {
        let text = r#"a\"$HOME`id`"#;
        assert_eq!(evaluated("", &[Part::Text(text.to_owned())]), text);
    }
}
