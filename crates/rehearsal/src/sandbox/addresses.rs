//! Finds network addresses in configuration values.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::Range;

use kraft_bridge_protocol::endpoint::Endpoint;

use crate::nodes::is_kafka_key;

/// The address of every node in a rehearsal.
pub(crate) const LOOPBACK: &str = "127.0.0.1";
/// A name that is not in the JVM's hosts file (RFC 2606).
pub(crate) const UNRESOLVABLE: &str = "not-rehearsed.invalid";
/// Like [`UNRESOLVABLE`], for the address of a voter at which no controller listens.
pub(crate) const NO_CONTROLLER: &str = "no-controller.invalid";

/// Parses `NAME://host:port,…`. Names are in upper case, and the host of a wildcard listener is empty.
pub(super) fn listeners(value: &str) -> impl Iterator<Item = (String, Endpoint)> {
    value.split(',').filter_map(|entry| {
        let (name, address) = entry.trim().split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        let host = host.trim_matches(['[', ']']);
        let is_wildcard = host.parse().is_ok_and(|address: IpAddr| address.is_unspecified());
        let endpoint = Endpoint {
            host: if is_wildcard { "" } else { host }.to_owned(),
            port: port.parse().ok()?,
        };
        Some((name.to_uppercase(), endpoint))
    })
}

/// Returns true if `host` is an IP address, which the JVM does not look up in its hosts file.
pub(super) fn is_literal(host: &str) -> bool {
    let host = host.trim_matches(['[', ']']);
    host.split('%')
        .next()
        .is_some_and(|address| address.parse::<IpAddr>().is_ok())
}

/// Returns the position and the port of each host in `value` that the JVM could connect to: an IP address or one of
/// `names`, which are in lower case. A host must have a port, be part of a URL, or be a whole list element. In
/// Kafka's own keys, a name alone is never a host: `controller` is a role or a listener there.
pub(super) fn reachable(
    key: &str,
    value: &str,
    names: &BTreeSet<String>,
) -> Vec<(Range<usize>, Option<u16>)> {
    if is_literal(value) {
        return vec![(0..value.len(), None)];
    }
    let is_name = |char: char| char.is_ascii_alphanumeric() || ".-_".contains(char);
    let (mut found, mut from) = (Vec::new(), 0);
    while let Some(offset) = value[from..].find(|char| is_name(char) || char == '[') {
        let start = from + offset;
        let rest = &value[start..];
        let length = match rest.find(']') {
            Some(end) if rest.starts_with('[') && is_literal(&rest[..=end]) => end + 1,
            _ => rest.find(|char| !is_name(char)).unwrap_or(rest.len()).max(1),
        };
        from = start + length;
        let (before, host, after) = (value[..start].trim_end(), &rest[..length], &rest[length..]);
        let digits = after
            .strip_prefix(':')
            .and_then(|rest| rest.split(|char: char| !char.is_ascii_digit()).next());
        let port = digits.and_then(|digits| digits.parse().ok());
        let is_element =
            (before.is_empty() || before.ends_with(',')) && (after.is_empty() || after.starts_with(','));
        let is_in_url = before.ends_with("//") || before.ends_with('@') && before.contains("//");
        if (is_literal(host) || names.contains(&host.to_lowercase()))
            && (port.is_some() || is_in_url || is_element && (is_literal(host) || !is_kafka_key(key)))
        {
            found.push((start..from, port));
        }
    }
    found
}

/// Replaces each [`reachable`] host with [`UNRESOLVABLE`]. Returns true if there was one.
pub(super) fn redirect(key: &str, value: &mut String, names: &BTreeSet<String>) -> bool {
    let hosts = reachable(key, value, names);
    for (range, _) in hosts.iter().rev() {
        value.replace_range(range.clone(), UNRESOLVABLE);
    }
    !hosts.is_empty()
}
