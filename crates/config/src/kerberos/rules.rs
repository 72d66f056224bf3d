//! `sasl.kerberos.principal.to.local.rules`: maps a Kerberos principal to a user name.
//!
//! ```text
//!  RULE:[2:$1@$0](.*@EXAMPLE.COM)s/@.*//g/L,DEFAULT
//!        │ format  filter        substitution, of all matches with g; lower (L) or upper (U) case
//!        └ number of components
//! ```
//!
//! The format builds a string from the realm (`$0`) and the components. The first rule whose filter matches
//! that whole string applies. `DEFAULT` yields the first component of a principal in the default realm.
//!
//! Source: Kafka's documentation of the key; compared with `KerberosShortNamer` in `tests/kafka/kerberos`.

use std::str::FromStr;

use regex::Regex;

use crate::principal_mapping::{Case, compile, replace_all, replace_first};

const SYNTAX: &str = "expected DEFAULT or RULE:[n:format](filter)s/pattern/replacement/ with an optional g, \
                      /L or /U";

/// A listener's rules, in order.
#[derive(Clone, Debug)]
pub struct PrincipalRules(Vec<Rule>);

#[derive(Clone, Debug)]
enum Rule {
    Default,
    Pattern {
        components: usize,
        format: String,
        /// Anchored at both ends.
        filter: Option<Regex>,
        substitution: Option<Substitution>,
        case: Case,
    },
}

#[derive(Clone, Debug)]
struct Substitution {
    pattern: Regex,
    replacement: String,
    is_global: bool,
}

/// An invalid entry of [`PrincipalRules`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?}: {1}")]
pub struct RuleError(String, String);

impl FromStr for PrincipalRules {
    type Err = RuleError;

    fn from_str(text: &str) -> Result<PrincipalRules, RuleError> {
        let rules = text.split(',').map(str::trim);
        let rules =
            rules.map(|rule| Rule::decode(rule).map_err(|problem| RuleError(rule.to_owned(), problem)));
        rules.collect::<Result<_, _>>().map(PrincipalRules)
    }
}

impl PrincipalRules {
    /// Returns the user name for `name@REALM` or `name/host@REALM`.
    ///
    /// Returns `None` if the principal has another form, no rule applies, or the result contains `/` or `@`.
    pub fn user(&self, principal: &str, default_realm: &str) -> Option<String> {
        let (name, realm) = principal.split_once('@')?;
        let parts: Vec<&str> = [realm].into_iter().chain(name.split('/')).collect();
        if parts.len() > 3 || realm.contains(['/', '@']) {
            return None;
        }
        let user = self.0.iter().find_map(|rule| rule.apply(&parts, default_realm));
        user.filter(|user| !user.contains(['/', '@']))
    }
}

impl Rule {
    fn decode(text: &str) -> Result<Rule, String> {
        if text == "DEFAULT" {
            return Ok(Rule::Default);
        }
        let (head, rest) = between(text, "RULE:[", ']').ok_or(SYNTAX)?;
        let (components, format) = head.split_once(':').ok_or(SYNTAX)?;
        let components = usize::from(components.parse::<u8>().map_err(|_| SYNTAX)?);
        if expand_format(format, &vec![""; components + 1]).is_none() {
            return Err(format!(
                "each $ in the format must be followed by 0 to {components}"
            ));
        }
        let (filter, rest) = match between(rest, "(", ')') {
            Some((filter, rest)) => (Some(compile(&format!("^(?:{filter})$"))?), rest),
            None => (None, rest),
        };
        let (substitution, rest) = Substitution::decode(rest)?;
        let case = match rest.strip_prefix('/').unwrap_or(rest) {
            "" => Case::Unchanged,
            "L" => Case::Lower,
            "U" => Case::Upper,
            _ => return Err(SYNTAX.to_owned()),
        };
        Ok(Rule::Pattern {
            components,
            format: format.to_owned(),
            filter,
            substitution,
            case,
        })
    }

    /// Applies the rule to the realm followed by the components.
    fn apply(&self, parts: &[&str], default_realm: &str) -> Option<String> {
        match self {
            Rule::Default => (parts[0] == default_realm).then(|| parts[1].to_owned()),
            Rule::Pattern { components, .. } if parts.len() != components + 1 => None,
            Rule::Pattern {
                format,
                filter,
                substitution,
                case,
                ..
            } => {
                let name = expand_format(format, parts)?;
                if filter.as_ref().is_some_and(|filter| !filter.is_match(&name)) {
                    return None;
                }
                let replaced = substitution
                    .as_ref()
                    .map(|substitution| substitution.apply(&name));
                Some(case.apply(replaced.unwrap_or(name)))
            }
        }
    }
}

impl Substitution {
    /// Parses an optional `s/pattern/replacement/g`. Returns it and the remaining text.
    fn decode(text: &str) -> Result<(Option<Substitution>, &str), String> {
        let Some((pattern, rest)) = between(text, "s/", '/') else {
            return Ok((None, text));
        };
        let (replacement, rest) = rest.split_once('/').ok_or(SYNTAX)?;
        let pattern = compile(pattern)?;
        if !is_valid_replacement(replacement, pattern.captures_len()) {
            return Err("the replacement has a $ without a group of the pattern, or ends in \\".to_owned());
        }
        let after_flag = rest.strip_prefix('g');
        let substitution = Substitution {
            pattern,
            replacement: replacement.to_owned(),
            is_global: after_flag.is_some(),
        };
        Ok((Some(substitution), after_flag.unwrap_or(rest)))
    }

    fn apply(&self, name: &str) -> String {
        if self.is_global {
            replace_all(&self.pattern, name, &self.replacement)
        } else {
            replace_first(&self.pattern, name, &self.replacement)
        }
    }
}

/// Returns the text between the prefix `open` and the next `close`, and the text after that.
fn between<'a>(text: &'a str, open: &str, close: char) -> Option<(&'a str, &'a str)> {
    text.strip_prefix(open)?.split_once(close)
}

/// Replaces each `$n` with `parts[n]`. Returns `None` if there is no such part.
fn expand_format(format: &str, parts: &[&str]) -> Option<String> {
    let mut pieces = format.split('$');
    let mut name = pieces.next()?.to_owned();
    for piece in pieces {
        let text = piece.trim_start_matches(|char: char| char.is_ascii_digit());
        let index: usize = piece[..piece.len() - text.len()].parse().ok()?;
        name.extend([*parts.get(index)?, text]);
    }
    Some(name)
}

/// Returns whether Java accepts a replacement for a pattern with `groups` groups, including group 0.
fn is_valid_replacement(replacement: &str, groups: usize) -> bool {
    let mut chars = replacement.chars();
    while let Some(char) = chars.next() {
        let is_valid = match char {
            '\\' => chars.next().is_some(),
            '$' => (chars.next().and_then(|next| next.to_digit(10)))
                .is_some_and(|group| (group as usize) < groups),
            _ => true,
        };
        if !is_valid {
            return false;
        }
    }
    true
}
