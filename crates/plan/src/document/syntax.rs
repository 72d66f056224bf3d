//! Splits a file into lines, and writes new lines in the file's style.

use kraft_bridge_config::environment;
use kraft_bridge_protocol::properties;

use super::{Line, Setting};

const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

/// The form and style of a file.
#[derive(Clone, Copy)]
pub(super) struct Syntax {
    /// False for a properties file.
    pub(super) is_environment: bool,
    newline: &'static str,
    /// True if variables are assigned with `export`.
    exports: bool,
    /// True if the file's reader removes quotes, which `docker run --env-file` does not.
    quotes: bool,
}

impl Syntax {
    pub(super) const PROPERTIES: Syntax = Syntax {
        is_environment: false,
        newline: "\n",
        exports: false,
        quotes: false,
    };

    /// Detects the syntax of a file, and returns its lines.
    pub(super) fn split(content: &[u8]) -> Result<(Syntax, Vec<Line>), String> {
        let is_crlf = content.windows(2).any(|pair| pair == b"\r\n");
        let mut syntax = Syntax {
            is_environment: environment::is_environment_file(content),
            newline: if is_crlf { "\r\n" } else { "\n" },
            ..Syntax::PROPERTIES
        };
        if !syntax.is_environment {
            return Ok((syntax, properties_lines(content)?));
        }
        let mut lines = Vec::new();
        for line in environment::lines(content).map_err(|error| error.to_string())? {
            let setting = line.assignment.map(|assignment| {
                syntax.exports |= assignment.is_exported;
                syntax.quotes |= assignment.is_exported || assignment.is_quoted;
                Setting {
                    key: environment::key(&assignment.name),
                    name: assignment.name,
                    value: assignment.value,
                }
            });
            let bytes = line.text.as_bytes().to_vec();
            lines.push(Line { bytes, setting });
        }
        Ok((syntax, lines))
    }

    /// Returns a comment or an empty line.
    pub(super) fn text(self, text: &str) -> Line {
        Line {
            bytes: format!("{text}{}", self.newline).into_bytes(),
            setting: None,
        }
    }

    /// Returns the line that sets a Kafka config; `None` if there is no variable for it.
    pub(super) fn config(self, key: &str, value: &str) -> Option<Line> {
        Some(if self.is_environment {
            let (name, text) = environment::encode(key, value)?;
            let text = self.escape(&text);
            self.setting(&name, Some(key), &text, &text)
        } else {
            self.setting(
                &properties::escape(key),
                Some(key),
                value,
                &properties::escape_value(value),
            )
        })
    }

    /// Returns a line that assigns `text`, which stands for `value`.
    pub(super) fn setting(self, name: &str, key: Option<&str>, value: &str, text: &str) -> Line {
        let is_plain = |char: char| char.is_ascii_alphanumeric() || "@%+=:,./_-".contains(char);
        let text = if !self.quotes || text.chars().all(is_plain) {
            text.to_owned()
        } else if text.contains('\'') {
            let escape = |text: String, special| text.replace(special, &format!("\\{special}"));
            format!(
                "\"{}\"",
                ['\\', '"', '$', '`'].into_iter().fold(text.to_owned(), escape)
            )
        } else {
            format!("'{text}'")
        };
        let export = if self.exports { "export " } else { "" };
        let setting = Setting {
            name: name.to_owned(),
            key: key.map(str::to_owned),
            value: value.to_owned(),
        };
        Line {
            setting: Some(setting),
            ..self.text(&format!("{export}{name}={text}"))
        }
    }

    /// Ends the last line of a file, so that another can follow it.
    pub(super) fn terminate(self, line: &mut Line) {
        if !line.bytes.ends_with(b"\n") {
            line.bytes.extend(self.newline.as_bytes());
        }
        let last = natural_lines(&line.bytes).last().unwrap_or_default();
        if !self.is_environment && line.setting.is_some() && is_continued(last) {
            line.bytes.extend(self.newline.as_bytes());
        }
    }

    /// Protects a variable's value from the readers of an environment file.
    fn escape(self, value: &str) -> String {
        let escaped = value.chars().enumerate().map(|(index, char)| match char {
            // An environment file would take it for the start of a quoted value.
            '"' | '\'' if index == 0 => format!("\\u{:04X}", u32::from(char)),
            // Compose's `env_file` interpolates `$`, and `docker run --env-file` would keep quotes or `$$`.
            '$' if !self.quotes => "\\u0024".to_owned(),
            _ => char.to_string(),
        });
        escaped.collect()
    }
}

/// Splits a properties file, and keeps each setting together with its continuation lines.
fn properties_lines(content: &[u8]) -> Result<Vec<Line>, String> {
    let mut lines = Vec::new();
    let (mut bytes, mut has_text) = (Vec::new(), false);
    for (index, natural) in natural_lines(content).enumerate() {
        bytes.extend(natural);
        let text = natural.strip_prefix(BYTE_ORDER_MARK).filter(|_| index == 0);
        let text = text.unwrap_or(natural).trim_ascii_start();
        let is_comment = !has_text && matches!(text, [b'#' | b'!', ..]);
        if !is_comment && is_continued(text) {
            has_text |= text.trim_ascii_end().len() > 1;
        } else {
            lines.push(properties_line(std::mem::take(&mut bytes), lines.is_empty())?);
            has_text = false;
        }
    }
    if !bytes.is_empty() {
        lines.push(properties_line(bytes, lines.is_empty())?);
    }
    Ok(lines)
}

fn properties_line(bytes: Vec<u8>, is_first: bool) -> Result<Line, String> {
    // Only the first line can start with a byte order mark.
    let start: &[u8] = if is_first { b"" } else { b"\n" };
    let mut values = properties::decode(&[start, &bytes].concat()).map_err(|error| error.0)?;
    let setting = values.pop_first().map(|(key, value)| Setting {
        name: properties::escape(&key),
        key: Some(key),
        value,
    });
    Ok(Line { bytes, setting })
}

/// Splits after `\n`, `\r\n` or `\r`.
fn natural_lines(content: &[u8]) -> impl Iterator<Item = &[u8]> {
    content.chunk_by(|byte, next| *byte != b'\n' && (*byte != b'\r' || *next == b'\n'))
}

/// Returns whether a line of a properties file ends with an unescaped backslash.
fn is_continued(line: &[u8]) -> bool {
    let reversed = line.iter().rev().skip_while(|byte| matches!(byte, b'\r' | b'\n'));
    reversed.take_while(|byte| **byte == b'\\').count() % 2 == 1
}
