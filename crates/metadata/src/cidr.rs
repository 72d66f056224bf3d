//! CIDR ranges as the host of an ACL (KIP-1276).
//!
//! Kafka accepts more spellings than [`IpNet`]'s parser, and a DENY must not be lost to one of them: numbers
//! may have leading zeros, and an IPv6 address may have brackets and a zone. Kafka resolves a zone's name on
//! each node; here, every name is valid.
//!
//! Source: differential tests against Kafka 4.4.0, whose error messages [`ParseRangeError`] reproduces.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::ops::Bound;

use ipnet::{IpNet, Ipv4Net, Ipv6Net};
use itertools::Itertools;

/// Maximum length of an IPv4 address in dotted form.
const DOTTED_LENGTH_MAX: usize = 15;

/// A range of IP addresses. Ordered by first address, then from larger to smaller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CidrRange(IpNet);

/// The reason why a host is not a valid range.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseRangeError<'a> {
    /// The text is malformed.
    #[error("Could not parse [{0}]")]
    Syntax(&'a str),
    /// An IPv4 octet or prefix length, and the maximum that it exceeds.
    #[error("Value [{0}] not in range [0,{1}]")]
    TooLarge(u32, u8),
    /// An IPv6 prefix length is not a number.
    #[error("Could not parse [{0}] - invalid prefix length")]
    PrefixSyntax(&'a str),
    /// An IPv6 prefix length is out of range.
    #[error("Could not parse [{0}] - prefix length must be between 0 and 128")]
    PrefixLength(&'a str),
    /// An IPv6 address is IPv4-mapped.
    #[error("Could not parse [{0}] - not an IPv6 address")]
    Mapped(&'a str),
}

impl CidrRange {
    /// Parses the host of an ACL, ignoring the bits after the prefix. Returns `None` if it has no slash.
    pub fn from_host(host: &str) -> Option<Result<CidrRange, ParseRangeError<'_>>> {
        let (address, length) = host.split_once('/')?;
        let network = if host.contains(':') {
            parse_v6(host, address, length).map(IpNet::V6)
        } else {
            parse_v4(host, address, length).map(IpNet::V4)
        };
        Some(network.map(|network| CidrRange(network.trunc())))
    }

    /// Returns true if an ACL for this range matches a client's address. No range matches `0.0.0.0`, or an
    /// address of the other IP version.
    pub fn contains(self, address: IpAddr) -> bool {
        address != Ipv4Addr::UNSPECIFIED && self.0.contains(&address)
    }
}

fn parse_v4<'a>(host: &'a str, address: &str, length: &str) -> Result<Ipv4Net, ParseRangeError<'a>> {
    let (Some(numbers), Some(length)) = (dotted(address, 3), decimal(length, 2)) else {
        return Err(ParseRangeError::Syntax(host));
    };
    let mut octets = [0; 4];
    for (octet, number) in octets.iter_mut().zip(numbers) {
        *octet = u8::try_from(number).map_err(|_| ParseRangeError::TooLarge(number, u8::MAX))?;
    }
    let network = u8::try_from(length).ok();
    let network = network.and_then(|length| Ipv4Net::new(octets.into(), length).ok());
    network.ok_or(ParseRangeError::TooLarge(length, 32))
}

fn parse_v6<'a>(host: &'a str, address: &'a str, length: &str) -> Result<Ipv6Net, ParseRangeError<'a>> {
    let length: i32 = length.parse().map_err(|_| ParseRangeError::PrefixSyntax(host))?;
    let length = u8::try_from(length).ok().filter(|length| *length <= 128);
    let length = length.ok_or(ParseRangeError::PrefixLength(host))?;
    let unbracketed = address.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let literal = unbracketed.unwrap_or(address);
    let (groups, has_zone) = match literal.split_once('%') {
        Some((groups, zone)) if !zone.is_empty() => (groups, true),
        _ => (literal, false),
    };
    let parsed = groups.parse().ok().or_else(|| parse_padded_v6(groups));
    match parsed.map(|parsed| (parsed, parsed.to_ipv4_mapped())) {
        Some((parsed, None)) => Ok(Ipv6Net::new_assert(parsed, length)),
        Some((_, Some(_))) if !has_zone => Err(ParseRangeError::Mapped(address)),
        _ => Err(ParseRangeError::Syntax(address)),
    }
}

/// Parses an IPv6 address whose numbers have more leading zeros than the standard library accepts.
fn parse_padded_v6(address: &str) -> Option<Ipv6Addr> {
    let groups = address
        .split(':')
        .map(|group| match dotted(group, DOTTED_LENGTH_MAX) {
            Some(octets) if group.len() <= DOTTED_LENGTH_MAX => octets.iter().join("."),
            _ if group.starts_with('0') && !group.contains('.') => match group.trim_start_matches('0') {
                "" => "0".to_owned(),
                digits => digits.to_owned(),
            },
            _ => group.to_owned(),
        });
    groups.format(":").to_string().parse().ok()
}

/// Parses four decimal numbers that are separated by dots.
fn dotted(text: &str, digits_max: usize) -> Option<[u32; 4]> {
    let [a, b, c, d] = text
        .split('.')
        .map(|part| decimal(part, digits_max))
        .collect_array()?;
    Some([a?, b?, c?, d?])
}

fn decimal(text: &str, digits_max: usize) -> Option<u32> {
    let is_valid = text.len() <= digits_max && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|_| is_valid)
}

/// Returns client addresses that stand for all others that are not `named`: one for each range, outside the
/// ranges nested in it, and one of each IP version outside all ranges. Omits those that do not exist.
pub fn representatives(ranges: &[CidrRange], named: impl IntoIterator<Item = IpAddr>) -> Vec<IpAddr> {
    let all_addresses = [IpNet::V4(Ipv4Net::default()), IpNet::V6(Ipv6Net::default())];
    let networks: BTreeSet<IpNet> = ranges.iter().map(|range| range.0).chain(all_addresses).collect();
    let addresses = named.into_iter().chain([Ipv4Addr::UNSPECIFIED.into()]);
    let taken = networks
        .iter()
        .copied()
        .chain(addresses.map(IpNet::from))
        .collect();
    let free = networks.iter().filter_map(|network| first_free(*network, &taken));
    free.collect()
}

/// Returns the first address of `network` that is not in a smaller network of `taken`.
fn first_free(network: IpNet, taken: &BTreeSet<IpNet>) -> Option<IpAddr> {
    // The networks inside a network sort directly after it.
    let next = taken.range((Bound::Excluded(network), Bound::Unbounded)).next();
    if !next.is_some_and(|next| network.contains(next)) {
        return Some(network.network());
    }
    let halves = network.subnets(network.prefix_len() + 1).ok()?;
    halves
        .filter(|half| !taken.contains(half))
        .find_map(|half| first_free(half, taken))
}

/// Formats an address as Java does, which is the text that Kafka compares with an ACL's host: IPv6 without
/// `::`, and an IPv4-mapped address as IPv4.
pub fn host_text(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(address) => address.to_string(),
        IpAddr::V6(address) => format!("{:x}", address.segments().iter().format(":")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn range(host: &str) -> CidrRange {
        CidrRange::from_host(host).unwrap().unwrap()
    }

    #[test]
    fn unusual_spellings_are_valid() {
        for (host, canonical) in [
            ("10.1.2.3/8", "10.0.0.0/8"),
            ("010.000.0.0/08", "10.0.0.0/8"),
            ("2001:DB8::1/+032", "2001:db8::/32"),
            ("[fe80::1%2]/10", "fe80::/10"),
            ("00001::010.0.0.1/128", "1::a00:1/128"),
        ] {
            assert_eq!(range(host).0, canonical.parse().unwrap(), "{host}");
        }
    }

    #[test]
    fn invalid_range_is_rejected_with_its_cause() {
        use ParseRangeError as E;
        for (host, error) in [
            ("10.0.0.0/255.0.0.0", E::Syntax("10.0.0.0/255.0.0.0")),
            ("10.0.0/8", E::Syntax("10.0.0/8")),
            ("10.0.0.0/+8", E::Syntax("10.0.0.0/+8")),
            ("10.0.0.256/8", E::TooLarge(256, 255)),
            ("10.0.0.0/33", E::TooLarge(33, 32)),
            ("::1/", E::PrefixSyntax("::1/")),
            ("::1/129", E::PrefixLength("::1/129")),
            ("1::2::3/64", E::Syntax("1::2::3")),
            ("::ffff:10.0.0.0/104", E::Mapped("::ffff:10.0.0.0")),
        ] {
            assert_eq!(CidrRange::from_host(host), Some(Err(error)), "{host}");
        }
        assert_eq!(CidrRange::from_host("10.0.0.1"), None);
    }

    #[test]
    fn representatives_avoid_nested_ranges_and_named_addresses() {
        let ranges = [
            "10.0.0.0/8",
            "10.0.0.0/24",
            "10.0.0.0/25",
            "10.0.0.128/25",
            "::/1",
        ]
        .map(range);
        let addresses = representatives(&ranges, ["10.0.0.0".parse().unwrap()]);
        assert_eq!(
            addresses.iter().join(" "),
            "0.0.0.1 10.0.1.0 10.0.0.1 10.0.0.128 8000:: ::"
        );
    }

    #[test]
    fn range_contains_its_bounds_and_only_its_ip_version() {
        for (host, address, expected) in [
            ("10.0.0.0/8", "10.0.0.0", true),
            ("10.0.0.0/8", "10.255.255.255", true),
            ("10.0.0.0/8", "11.0.0.0", false),
            ("0.0.0.0/0", "0.0.0.0", false),
            ("0.0.0.0/0", "::1", false),
            ("::/0", "10.0.0.1", false),
            ("::/0", "::1", true),
        ] {
            assert_eq!(
                range(host).contains(address.parse().unwrap()),
                expected,
                "{host} {address}"
            );
        }
    }
}
