//! `ssl.principal.mapping.rules`: maps a certificate subject to a principal name.
//!
//! ```text
//!  RULE:^CN=(.*?),OU=Ops.*$/$1@ops/L,DEFAULT
//!       pattern             name   case: lower (L), upper (U) or unchanged
//! ```
//!
//! The first rule that matches the whole subject applies; `DEFAULT` yields the subject itself. As in Kafka,
//! the replacement is then applied to every match in the subject, of which there can be several if the
//! pattern also matches a substring.
//!
//! Source: KIP-371; `SslPrincipalMapper` of Kafka 3.9.

use regex::{Captures, Regex};

/// A listener's principal mapping rules, in order.
#[derive(Clone, Debug)]
pub struct PrincipalMapper(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    /// Uses the subject as the name.
    Default,
    Pattern {
        /// `pattern`, anchored at both ends.
        anchored: Regex,
        pattern: Regex,
        replacement: String,
        case: Case,
    },
}

/// Case conversion applied to the name.
#[derive(Clone, Copy, Debug)]
pub(super) enum Case {
    Unchanged,
    Lower,
    Upper,
}

impl Case {
    pub(super) fn apply(self, name: String) -> String {
        match self {
            Case::Unchanged => name,
            Case::Lower => name.to_lowercase(),
            Case::Upper => name.to_uppercase(),
        }
    }
}

impl PrincipalMapper {
    /// Parses the rules.
    ///
    /// # Errors
    ///
    /// Returns a description of the syntax error, with the offending text.
    pub(super) fn decode(text: &str) -> Result<PrincipalMapper, String> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            if let Some(next) = rest.strip_prefix(',') {
                rest = next.trim_start();
                continue;
            }
            let (rule, remainder) = match rest.strip_prefix("RULE:") {
                Some(after) => pattern_rule(after)?,
                None => match rest.strip_prefix("DEFAULT") {
                    Some(remainder) => (Rule::Default, remainder),
                    None => return Err(format!("expected RULE: or DEFAULT at {rest:?}")),
                },
            };
            rules.push(rule);
            rest = remainder.trim_start();
            if !rest.is_empty() && !rest.starts_with(',') {
                return Err(format!("expected a comma before {rest:?}"));
            }
        }
        Ok(PrincipalMapper(rules))
    }

    /// Returns the principal name for a subject, or `None` if no rule matches.
    pub fn map_subject(&self, subject: &str) -> Option<String> {
        self.0.iter().find_map(|rule| rule.apply(subject))
    }
}

/// Parses the rule after `RULE:`. Returns it and the remaining text.
fn pattern_rule(text: &str) -> Result<(Rule, &str), String> {
    let incomplete = || format!("RULE:{text}: expected RULE:pattern/replacement/ with an optional L or U");
    let (pattern, rest) = split_at_slash(text).ok_or_else(incomplete)?;
    let (replacement, rest) = split_at_slash(rest).ok_or_else(incomplete)?;
    let (case, rest) = match (rest.strip_prefix('L'), rest.strip_prefix('U')) {
        (Some(rest), _) => (Case::Lower, rest),
        (None, Some(rest)) => (Case::Upper, rest),
        (None, None) => (Case::Unchanged, rest),
    };
    let rule = Rule::Pattern {
        anchored: compile(&format!("^(?:{pattern})$"))?,
        pattern: compile(pattern)?,
        replacement: replacement.to_owned(),
        case,
    };
    Ok((rule, rest))
}

/// Compiles a regular expression of a rule.
pub(super) fn compile(pattern: &str) -> Result<Regex, String> {
    Regex::new(pattern).map_err(|_| {
        format!("{pattern}: invalid or unsupported regular expression (look-around is not supported)")
    })
}

/// Splits the text at the first unescaped slash.
fn split_at_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    let at = text.find(|char| {
        let is_delimiter = char == '/' && !is_escaped;
        is_escaped = char == '\\' && !is_escaped;
        is_delimiter
    })?;
    Some((&text[..at], &text[at + 1..]))
}

impl Rule {
    fn apply(&self, subject: &str) -> Option<String> {
        let Rule::Pattern {
            anchored,
            pattern,
            replacement,
            case,
        } = self
        else {
            return Some(subject.to_owned());
        };
        if !anchored.is_match(subject) {
            return None;
        }
        Some(case.apply(replace_all(pattern, subject, replacement)))
    }
}

/// Replaces every match as Java does, including an empty match directly after another match.
pub(super) fn replace_all(pattern: &Regex, text: &str, replacement: &str) -> String {
    let mut out = String::new();
    let (mut from, mut copied) = (0, 0);
    while let Some(captures) = pattern.captures_at(text, from) {
        let found = captures.get_match();
        out.push_str(&text[copied..found.start()]);
        expand(replacement, &captures, &mut out);
        copied = found.end();
        from = match text[copied..].chars().next() {
            _ if !found.is_empty() => copied,
            Some(next) => copied + next.len_utf8(),
            None => break,
        };
    }
    out.push_str(&text[copied..]);
    out
}

/// Replaces the first match, with Java's syntax for the replacement.
pub(super) fn replace_first(pattern: &Regex, text: &str, replacement: &str) -> String {
    let expanded = |captures: &Captures<'_>| {
        let mut out = String::new();
        expand(replacement, captures, &mut out);
        out
    };
    pattern.replace(text, expanded).into_owned()
}

/// Expands `$n` to capture group `n`, if it exists. A backslash escapes the next character.
fn expand(replacement: &str, captures: &Captures<'_>, out: &mut String) {
    let mut chars = replacement.chars().peekable();
    while let Some(char) = chars.next() {
        match char {
            '\\' => out.extend(chars.next()),
            '$' => {
                let mut group = None;
                while let Some(digit) = chars.peek().and_then(|next| next.to_digit(10)) {
                    let longer = group.unwrap_or(0) * 10 + usize::try_from(digit).unwrap_or(0);
                    if longer >= captures.len() {
                        break;
                    }
                    group = Some(longer);
                    chars.next();
                }
                match group {
                    Some(group) => out.push_str(captures.get(group).map_or("", |found| found.as_str())),
                    None => out.push('$'),
                }
            }
            other => out.push(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(rules: &str, subject: &str) -> Option<String> {
        PrincipalMapper::decode(rules).unwrap().map_subject(subject)
    }

    /// Checked against `SslPrincipalMapper` of Kafka 3.9.2.
    #[test]
    fn first_rule_matching_whole_subject_applies() {
        let documented = "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/, \
                          RULE:^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$/$1@$2/L ,\
                          RULE:^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$/$1/U,DEFAULT";
        for (rules, subject, expected) in [
            (documented, "CN=Kafka,OU=ServiceUsers,O=Org", Some("Kafka")),
            (
                documented,
                "CN=Duke,OU=Java,O=Sun,L=Fairfield,ST=CA,C=US",
                Some("duke@java"),
            ),
            (documented, "OU=x,CN=duke,O=y", Some("DUKE")),
            (documented, "O=y", Some("O=y")),
            ("RULE:^CN=(.*?),.*$/$1/", "O=y", None),
            // A prefix match is not enough.
            ("RULE:CN=admin/admin/", "CN=admin,O=other", None),
            (r"RULE:^CN=(.*)\/(.*)$/$2\/$1\$$3$12/", "CN=a/b", Some("b/a$$3a2")),
            ("RULE:.*/x/", "CN=a", Some("xx")),
            ("RULE:[A-Z=]*?a*?/-/", "CN=a", Some("-C-N-=-a-")),
            (",,DEFAULT,", "CN=a", Some("CN=a")),
            ("", "CN=a", None),
        ] {
            assert_eq!(name(rules, subject).as_deref(), expected, "{rules} {subject}");
        }
    }

    #[test]
    fn malformed_rules_are_rejected() {
        for rules in [
            "RULE:a",
            "RULE:a/b",
            "RULE:a/b/X",
            "RULE:a/b/L DEFAULT",
            "default",
            "RULE:(?=a)/b/",
            "RULE:(/b/",
        ] {
            assert!(PrincipalMapper::decode(rules).is_err(), "{rules}");
        }
    }
}
