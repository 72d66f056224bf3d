//! The host of a node. It comes from ZooKeeper, and is passed to hooks, Ansible and `ssh`.

use std::str::FromStr;

/// A host name, or an IP address without brackets. No shell, template or option parser interprets it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, derive_more::Deref, derive_more::Display)]
#[deref(forward)]
pub struct Host(String);

/// Error for a string that is not a [`Host`].
#[derive(Debug, thiserror::Error)]
#[error("{0:?} is not a host name or an IP address")]
pub struct ParseHostError(String);

impl FromStr for Host {
    type Err = ParseHostError;

    /// Accepts the characters that Kafka accepts in a listener.
    fn from_str(text: &str) -> Result<Host, ParseHostError> {
        let is_valid = |char: char| char.is_ascii_alphanumeric() || "%-.:_".contains(char);
        if text.is_empty() || text.starts_with(['%', '-', '.']) || !text.chars().all(is_valid) {
            return Err(ParseHostError(text.to_owned()));
        }
        Ok(Host(text.to_owned()))
    }
}

kraft_bridge_protocol::serde_as_text!(Host);

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::text::shell_quoted;

    use super::*;

    #[test]
    fn names_and_addresses_are_hosts_that_need_no_quotes() {
        for text in [
            "b1",
            "Kafka_1",
            "b-1.example.com.",
            "10.0.0.1",
            "::1",
            "fe80::1%eth0",
        ] {
            assert_eq!(shell_quoted(&text.parse::<Host>().unwrap()), text);
        }
    }

    #[test]
    fn options_paths_and_syntax_are_not_hosts() {
        for text in [
            "", "-v", "..", "a/b", "a b", "a,b", "a@b", "a\n", "$a", "{{a}}", "é",
        ] {
            assert!(text.parse::<Host>().is_err(), "{text}");
        }
    }
}
