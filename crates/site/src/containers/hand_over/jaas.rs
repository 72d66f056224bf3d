//! JAAS texts in ordinary definitions, whose passwords refer to their origins.

use std::path::PathBuf;

use super::Definition;
use crate::containers::inspect::jaas_file;

/// The variable with the content of a JAAS file that the old entrypoint generated.
pub(in crate::containers) const JAAS: &str = "JAAS_CONFIG";
/// The file to which a node writes that variable before it starts.
const JAAS_FILE: &str = "/tmp/jaas.conf";
/// The options of a login module that are not credentials.
const PUBLIC_OPTIONS: [&str; 4] = ["username", "principal", "keyTab", "serviceName"];

/// An option of a login module, with the text that precedes it.
pub(in crate::containers) struct JaasOption<'a> {
    /// The text from the end of the previous option's value up to `name`.
    pub(in crate::containers) before: &'a str,
    pub(in crate::containers) name: &'a str,
    /// The text between `name` and `value`, including the opening quote.
    pub(in crate::containers) separator: &'a str,
    pub(in crate::containers) value: &'a str,
}

impl JaasOption<'_> {
    pub(in crate::containers) fn is_credential(&self) -> bool {
        !PUBLIC_OPTIONS.contains(&self.name) && !self.value.is_empty()
    }
}

/// Returns the quoted options of a JAAS text, and the text after the last value. Returns `None` unless every credential
/// is between two plain double quotes, and the text has no comment.
pub(in crate::containers) fn options(text: &str) -> Option<(Vec<JaasOption<'_>>, &str)> {
    if !has_only_quoted_options(text) {
        return None;
    }
    let (mut options, mut end) = (Vec::new(), 0);
    let mut quotes = text.match_indices('"').map(|(index, _)| index);
    while let Some(open) = quotes.next() {
        let (close, head) = (quotes.next()?, text[end..open].trim_end_matches([' ', '=']));
        let name = head.rsplit(char::is_whitespace).next()?;
        options.push(JaasOption {
            before: &head[..head.len() - name.len()],
            name,
            separator: &text[end + head.len()..=open],
            value: &text[open + 1..close],
        });
        end = close;
    }
    Some((options, &text[end..]))
}

/// Returns a JAAS text in which `replace` has supplied each credential; `None` if [`options`] cannot find them all.
pub(in crate::containers) fn replace_credentials(
    text: &str,
    mut replace: impl FnMut(&JaasOption<'_>) -> String,
) -> Option<String> {
    let (options, rest) = options(text)?;
    let mut result = String::new();
    for option in &options {
        result.extend([option.before, option.name, option.separator]);
        if option.is_credential() {
            result += &replace(option);
        } else {
            result += option.value;
        }
    }
    Some(result + rest)
}

fn has_only_quoted_options(text: &str) -> bool {
    let outside = text.split('"').step_by(2);
    let mut values = outside
        .clone()
        .flat_map(|part| part.split('=').skip(1))
        .map(|value| value.trim_start().split([' ', ';', '\n']).next());
    !text.contains("\\\"")
        && !outside.clone().any(|part| part.contains('/'))
        && values.all(|value| matches!(value, Some("" | "true" | "false")))
}

impl Definition {
    /// Moves a copy of the JAAS file into the variable [`JAAS`], unless no variable can hold it.
    pub(in crate::containers) fn embed_jaas(&mut self) {
        let is_text = |path: &PathBuf| {
            let content = self
                .files
                .get(path)
                .and_then(|content| str::from_utf8(content).ok());
            content.is_some_and(|text| !text.contains('\0'))
        };
        let path = jaas_file(&self.variables).filter(is_text);
        if let Some((path, content)) = path.and_then(|path| self.files.remove_entry(&path)) {
            for value in self.variables.values_mut() {
                *value = value.replace(&*path.to_string_lossy(), JAAS_FILE);
            }
            self.variables
                .insert(JAAS.to_owned(), String::from_utf8_lossy(&content).into_owned());
        }
    }

    /// Returns the shell command that writes an embedded JAAS file; empty if there is none.
    pub(in crate::containers) fn jaas_command(&self) -> String {
        if self.variables.contains_key(JAAS) {
            write_command() + "\n"
        } else {
            String::new()
        }
    }
}

/// Returns the shell command that writes the variable [`JAAS`] to its file.
pub(super) fn write_command() -> String {
    format!("printf %s \"${JAAS}\" >{JAAS_FILE}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_credentials_are_replaced() {
        let text = "A {\n M required debug=true\n username=\"u\" password = \"p\"\n user_v=\"q\";\n};";
        assert_eq!(
            replace_credentials(text, |option| option.name.to_uppercase()).unwrap(),
            text.replace("\"p\"", "\"PASSWORD\"")
                .replace("\"q\"", "\"USER_V\"")
        );
        for text in [
            "M required password=p;",
            "M required password=\"p;",
            "// p\nM required;",
        ] {
            assert!(options(text).is_none(), "{text}");
        }
    }
}
