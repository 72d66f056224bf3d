//! Traces the secrets in a node's variables to their origins, so that an ordinary service needs no copy of them.

use itertools::Itertools;
use kraft_bridge_plan::generate::USER_PREFIX;
use kraft_bridge_protocol::text::shell_quoted;

use crate::containers::hand_over::{credentials_file, is_secret, is_successor, jaas, mentions_secret};
use crate::containers::variables::Variables;

/// The password that Bitnami's scripts use unless a variable sets another. It is no secret.
const PUBLISHED_PASSWORD: &str = "bitnami";

/// A part of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Part {
    /// Text without a secret.
    Text(String),
    /// One of the owner's variables.
    Variable(Origin),
    /// The content of a file in the container.
    File(String),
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

/// Splits the secret `value` of the variable `name`; `None` if a credential in it has no origin. `own` has the owner's
/// variables.
pub(super) fn trace(own: &Variables, name: &str, value: &str) -> Option<Vec<Part>> {
    let extended = own.iter().find_map(|(old, start)| {
        let rest = value.strip_prefix(start).filter(|_| is_successor(old, name))?;
        let origin = Origin {
            name: old.clone(),
            element: None,
        };
        is_plain_suffix(name, rest).then(|| vec![Part::Variable(origin), Part::Text(rest.to_owned())])
    });
    match (extended, credentials_file(own, name)) {
        (Some(parts), _) => Some(parts),
        (_, Some(path)) => Some(vec![Part::File(path)]),
        _ if name.contains("JAAS") => trace_jaas(own, value),
        _ => Some(vec![credential(own, value, "")?]),
    }
}

/// Returns true if `rest` only appends elements without a secret to the value of the variable `name`.
pub(super) fn is_plain_suffix(name: &str, rest: &str) -> bool {
    rest.is_empty() || (rest.starts_with([',', ';', ' ']) && !is_secret(name, rest))
}

fn trace_jaas(own: &Variables, text: &str) -> Option<Vec<Part>> {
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
fn credential(own: &Variables, password: &str, user: &str) -> Option<Part> {
    let candidates = own.iter().filter(|(name, _)| mentions_secret(name));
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
fn user_origin(own: &Variables, password: &Origin, user: &str) -> Option<Origin> {
    let name = password.name.replace("PASSWORD", "USER");
    let names = own.get(&name).filter(|_| name != password.name)?;
    let found = password
        .element
        .map_or(Some(names.as_str()), |index| names.split(',').nth(index));
    (found == Some(user)).then_some(Origin { name, ..*password })
}

/// Returns the shell command that exports the variable `name`. It reads the controller listener's password from the
/// shell variable `password`.
pub(super) fn export(name: &str, parts: &[Part]) -> String {
    let word = |part: &Part| match part {
        Part::Text(text) => ['\\', '"', '$', '`'].iter().fold(text.clone(), |text, special| {
            text.replace(*special, &format!("\\{special}"))
        }),
        Part::Variable(Origin { name, element: None }) => format!("${{{name}}}"),
        Part::Variable(Origin {
            name,
            element: Some(index),
        }) => format!("$(printf %s \"${name}\" | cut -d, -f{})", index + 1),
        Part::File(path) => format!("$(cat {})", shell_quoted(path)),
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

    #[test]
    fn equal_passwords_follow_the_variables_of_their_users() {
        let own = "KAFKA_CLIENT_USERS=x,y\nKAFKA_CLIENT_PASSWORDS=same,$`2
            KAFKA_INTER_BROKER_USER=b\nKAFKA_INTER_BROKER_PASSWORD=same";
        let command = export("A", &trace(&variables(own), "JAAS_CONFIG", JAAS).unwrap());

        let changed = "KAFKA_CLIENT_USERS=X,Y KAFKA_CLIENT_PASSWORDS=1,2 KAFKA_INTER_BROKER_USER=B \
            KAFKA_INTER_BROKER_PASSWORD=3";
        let output = Exec::new(["env"]).script(&format!("{changed}\n{command}printf %s \"$A\""));

        assert_eq!(
            String::from_utf8(output.unwrap()).unwrap(),
            r#"M required username="B" password="3" user_X="1" user_Y="2";"#
        );
    }

    #[test]
    fn unrelated_variable_is_no_origin() {
        let own = variables("KAFKA_ADVERTISED_HOST_NAME=same\nKAFKA_CLIENT_PASSWORDS=$`2");
        assert_eq!(trace(&own, "JAAS_CONFIG", JAAS), None);
        assert_eq!(trace(&own, "KAFKA_SSL_KEY_PASSWORD", "same"), None);
    }

    #[test]
    fn text_is_not_expanded() {
        let text = r#"a\"$HOME`id`"#;
        let command = export("A", &[Part::Text(text.to_owned())]);
        let output = Exec::new(["env"]).script(&format!("{command}printf %s \"$A\""));
        assert_eq!(output.unwrap(), text.as_bytes());
    }
}
