//! Finds the principals in keytabs and ticket caches. Keys and tickets stay opaque.
//!
//! ```text
//!  keytab   05 02 { size:4 components:2 realm component… key }…     strings have a 2-byte length
//!  cache    05 04 length:2 header type:4 components:4 realm component… tickets…     4-byte length
//! ```
//!
//! Source: MIT Kerberos' documentation of the keytab and credential cache file formats.

use std::fmt;

use kraft_bridge_protocol::Secret;

/// The name type of an ordinary principal (RFC 4120, section 6.2).
const NT_PRINCIPAL: u32 = 1;

/// A principal's name. `Display` writes `name/instance@REALM`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Principal {
    realm: String,
    components: Vec<String>,
}

/// The entries of a keytab, each with its size field.
#[derive(Debug)]
pub struct Keytab<'a>(Vec<(Principal, Secret<&'a [u8]>)>);

impl<'a> Keytab<'a> {
    /// The bytes that precede the entries.
    pub const HEADER: [u8; 2] = [5, 2];

    /// Splits the contents of a keytab file into entries. Returns `None` if it is not a complete keytab.
    pub fn decode(bytes: &'a [u8]) -> Option<Keytab<'a>> {
        let mut rest = bytes.strip_prefix(&Keytab::HEADER)?;
        let mut entries = Vec::new();
        // A size of 0 ends the file, and a negative size marks a deleted entry.
        while let Some(size) = rest
            .first_chunk()
            .map(|size| i32::from_be_bytes(*size))
            .filter(|size| *size != 0)
        {
            let entry = rest.split_off(..usize::try_from(size.unsigned_abs()).ok()?.checked_add(4)?)?;
            if size > 0 {
                entries.push((Principal::decode(&entry[4..], 2)?, Secret(entry)));
            }
        }
        Some(Keytab(entries))
    }

    /// Returns the principal of each entry.
    pub fn principals(&self) -> impl Iterator<Item = &Principal> {
        self.0.iter().map(|(principal, _)| principal)
    }

    /// Returns the entries of one principal, to be written after [`Keytab::HEADER`].
    pub fn entries(&self, principal: &Principal) -> Vec<u8> {
        let entries = self.0.iter().filter(|(owner, _)| owner == principal);
        entries.flat_map(|(_, entry)| entry.0).copied().collect()
    }
}

impl Principal {
    /// Returns the owner of a ticket cache, or `None` if the bytes are not a cache of version 3 or 4.
    pub fn from_ticket_cache(bytes: &[u8]) -> Option<Principal> {
        let (version, mut rest) = bytes.split_first_chunk()?;
        let header = match version {
            [5, 3] => 0,
            [5, 4] => number(&mut rest, 2)?,
            _ => return None,
        };
        Principal::decode(rest.get(header + size_of_val(&NT_PRINCIPAL)..)?, 4)
    }

    /// Returns the contents of a ticket cache that belongs to this principal and has no tickets.
    pub fn empty_ticket_cache(&self) -> Vec<u8> {
        let length = |length: usize| {
            u32::try_from(length)
                .expect("it was decoded from 4 bytes")
                .to_be_bytes()
        };
        let mut bytes = [
            [5, 4, 0, 0],
            NT_PRINCIPAL.to_be_bytes(),
            length(self.components.len()),
        ]
        .concat();
        for text in [&self.realm].into_iter().chain(&self.components) {
            bytes.extend(length(text.len()));
            bytes.extend(text.as_bytes());
        }
        bytes
    }

    /// Decodes a principal whose count and lengths are `width` bytes wide.
    fn decode(mut bytes: &[u8], width: usize) -> Option<Principal> {
        let count = number(&mut bytes, width)?;
        let mut string = || {
            let length = number(&mut bytes, width)?;
            Some(String::from_utf8_lossy(bytes.split_off(..length)?).into_owned())
        };
        Some(Principal {
            realm: string()?,
            components: (0..count).map(|_| string()).collect::<Option<_>>()?,
        })
    }
}

impl fmt::Display for Principal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let escape = |text: &String| text.replace('\\', r"\\").replace('/', r"\/").replace('@', r"\@");
        let components: Vec<String> = self.components.iter().map(escape).collect();
        write!(f, "{}@{}", components.join("/"), escape(&self.realm))
    }
}

/// Reads a big-endian number of `width` bytes.
fn number(bytes: &mut &[u8], width: usize) -> Option<usize> {
    let digits = bytes.split_off(..width)?.iter();
    Some(digits.fold(0, |number, byte| number << 8 | usize::from(*byte)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// An entry of `a/b@R` whose key is `key`.
    const FIRST: &[u8] = b"\0\0\0\x0e\0\x02\0\x01R\0\x01a\0\x01bkey";
    /// An entry of `c@R`.
    const SECOND: &[u8] = b"\0\0\0\x08\0\x01\0\x01R\0\x01c";
    const DELETED: &[u8] = b"\xff\xff\xff\xfe\0\0";

    #[test]
    fn keytab_skips_deleted_entries_and_padding() {
        let bytes = [&Keytab::HEADER, FIRST, DELETED, SECOND, FIRST, &[0; 9]].concat();
        let keytab = Keytab::decode(&bytes).unwrap();
        let names: Vec<String> = keytab.principals().map(Principal::to_string).collect();
        assert_eq!(names, ["a/b@R", "c@R", "a/b@R"]);
        assert_eq!(
            keytab.entries(keytab.principals().next().unwrap()),
            FIRST.repeat(2)
        );
    }

    #[test]
    fn truncated_or_foreign_file_is_not_a_keytab() {
        assert!(Keytab::decode(&[&Keytab::HEADER, &FIRST[..9]].concat()).is_none());
        assert!(Keytab::decode(b"text").is_none());
    }

    proptest! {
        #[test]
        fn empty_ticket_cache_round_trips(realm: String, components: Vec<String>) {
            let principal = Principal { realm, components };
            prop_assert_eq!(Principal::from_ticket_cache(&principal.empty_ticket_cache()), Some(principal));
        }
    }
}
