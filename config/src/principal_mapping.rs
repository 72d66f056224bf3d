//! `ssl.principal.mapping.rules`: what somebody is called whom a certificate names.
//!
//! ```text
//!  RULE:^CN=(.*?),OU=Ops.*$/$1@ops/L,DEFAULT
//!       pattern             name    small letters (L), capitals (U) or as it is
//! ```
//!
//! The first rule that the whole subject matches gives the name, `DEFAULT` the subject itself. As in Kafka, the name takes
//! the place of each match in the subject, which is one unless the pattern can do with less.
//!
//! Source: KIP-371; `SslPrincipalMapper` of Kafka 3.9.

use regex::{Captures, Regex};

/// The rules of a listener, in order.
#[derive(Clone, Debug)]
pub struct NameRules(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    /// The subject is the name.
    Default,
    Pattern {
        /// Matches whole subjects alone.
        whole: Regex,
        pattern: Regex,
        replacement: String,
        letters: Letters,
    },
}

/// What letters a name is written in.
#[derive(Clone, Copy, Debug)]
enum Letters {
    AsTheyAre,
    Small,
    Capital,
}

impl Default for NameRules {
    fn default() -> NameRules {
        NameRules(vec![Rule::Default])
    }
}

impl NameRules {
    /// Reads the rules.
    ///
    /// # Errors
    ///
    /// What is wrong, and where.
    pub(super) fn decode(text: &str) -> Result<NameRules, String> {
        let mut rules = Vec::new();
        let mut rest = text.trim();
        while !rest.is_empty() {
            if let Some(next) = rest.strip_prefix(',') {
                rest = next.trim_start();
                continue;
            }
            let (rule, behind) = match rest.strip_prefix("RULE:") {
                Some(after) => pattern_rule(after)?,
                None => match rest.strip_prefix("DEFAULT") {
                    Some(behind) => (Rule::Default, behind),
                    None => return Err(format!("{rest:?} begins neither with RULE: nor with DEFAULT")),
                },
            };
            rules.push(rule);
            rest = behind.trim_start();
            if !rest.is_empty() && !rest.starts_with(',') {
                return Err(format!("expected a comma before {rest:?}"));
            }
        }
        Ok(NameRules(rules))
    }

    /// What somebody of this subject is called; `None` if no rule says.
    pub fn name(&self, subject: &str) -> Option<String> {
        self.0.iter().find_map(|rule| rule.name(subject))
    }
}

/// The rule behind `RULE:`, and what follows it.
fn pattern_rule(text: &str) -> Result<(Rule, &str), String> {
    let unfinished = || format!("RULE:{text}: expected RULE:pattern/name/, and L or U behind it if wanted");
    let (pattern, rest) = split_at_slash(text).ok_or_else(unfinished)?;
    let (replacement, rest) = split_at_slash(rest).ok_or_else(unfinished)?;
    let (letters, rest) = match (rest.strip_prefix('L'), rest.strip_prefix('U')) {
        (Some(rest), _) => (Letters::Small, rest),
        (None, Some(rest)) => (Letters::Capital, rest),
        (None, None) => (Letters::AsTheyAre, rest),
    };
    let compile = |pattern: &str| {
        Regex::new(pattern).map_err(|_| {
            format!("{pattern}: no pattern that is understood here: look-ahead and the like are not")
        })
    };
    let rule = Rule::Pattern {
        whole: compile(&format!("^(?:{pattern})$"))?,
        pattern: compile(pattern)?,
        replacement: replacement.to_owned(),
        letters,
    };
    Ok((rule, rest))
}

/// What stands before and behind the first slash that no backslash goes before.
fn split_at_slash(text: &str) -> Option<(&str, &str)> {
    let mut is_escaped = false;
    let at = text.find(|char| {
        let ends = char == '/' && !is_escaped;
        is_escaped = char == '\\' && !is_escaped;
        ends
    })?;
    Some((&text[..at], &text[at + 1..]))
}

impl Rule {
    fn name(&self, subject: &str) -> Option<String> {
        let Rule::Pattern {
            whole,
            pattern,
            replacement,
            letters,
        } = self
        else {
            return Some(subject.to_owned());
        };
        if !whole.is_match(subject) {
            return None;
        }
        let name = replace_all(pattern, subject, replacement);
        Some(match letters {
            Letters::AsTheyAre => name,
            Letters::Small => name.to_lowercase(),
            Letters::Capital => name.to_uppercase(),
        })
    }
}

/// Replaces each match as Java does: also an empty one right behind another.
fn replace_all(pattern: &Regex, text: &str, replacement: &str) -> String {
    let mut out = String::new();
    let (mut from, mut copied) = (0, 0);
    while let Some(captures) = pattern.captures_at(text, from) {
        let found = captures.get_match();
        out.push_str(&text[copied..found.start()]);
        fill_in(replacement, &captures, &mut out);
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

/// `$1` stands for a group, if there is one of this number; a backslash takes the meaning from what follows it.
fn fill_in(replacement: &str, captures: &Captures<'_>, out: &mut String) {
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
        NameRules::decode(rules).unwrap().name(subject)
    }

    /// Checked against `SslPrincipalMapper` of Kafka 3.9.2.
    #[test]
    fn a_name_is_what_the_first_rule_makes_of_the_whole_subject() {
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
            // Not the beginning of a subject alone.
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
    fn rules_that_are_none_are_refused() {
        for rules in [
            "RULE:a",
            "RULE:a/b",
            "RULE:a/b/X",
            "RULE:a/b/L DEFAULT",
            "default",
            "RULE:(?=a)/b/",
            "RULE:(/b/",
        ] {
            assert!(NameRules::decode(rules).is_err(), "{rules}");
        }
    }
}
