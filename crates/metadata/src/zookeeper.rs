//! ZooKeeper's naming restrictions, which apply while a migration can be rolled back.

/// Returns true if `name` is a valid znode name.
///
/// Source: ZooKeeper Programmer's Guide, "The ZooKeeper Data Model". Its ranges are in UTF-16 code units, so
/// no character above U+FFFF is allowed.
pub fn is_znode_name(name: &str) -> bool {
    let is_allowed = |c: char| {
        let is_reserved = c == '/' || c.is_control();
        !is_reserved && !('\u{e000}'..='\u{f8ff}').contains(&c) && c < '\u{fff0}'
    };
    !name.is_empty() && !is_dot_segment(name) && name.chars().all(is_allowed)
}

/// Returns true for `.` and `..`. Kafka escapes user names and client ids in paths, but not these two.
pub fn is_dot_segment(name: &str) -> bool {
    [".", ".."].contains(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn path_syntax_and_unprintable_characters_are_invalid() {
        for name in ["orders", "*", "a.b", "a b", "%2F", "日本", "é"] {
            assert!(is_znode_name(name), "{name:?}");
        }
        for name in [
            "", ".", "..", "a/b", "a\0", "a\n", "\u{85}", "\u{e000}", "\u{ffff}", "😀",
        ] {
            assert!(!is_znode_name(name), "{name:?}");
        }
    }
}
