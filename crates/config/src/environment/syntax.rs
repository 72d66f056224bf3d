//! The syntax of an environment file: `[export ]NAME=value`, comments and empty lines.
//!
//! As in a shell and in Docker Compose, a value may be quoted, and may then span lines. Any other value is the
//! rest of its line, as for `docker run --env-file`.

/// A comment, an empty line or an assignment.
#[derive(Clone)]
pub struct Line<'a> {
    /// The text as written, with its line terminator.
    pub text: &'a str,
    /// The variable that the line sets, if any.
    pub assignment: Option<Assignment>,
}

/// The assignment of one variable.
#[derive(Clone)]
pub struct Assignment {
    /// Name of the variable.
    pub name: String,
    /// Value, without quotes.
    pub value: String,
    /// True if the line starts with `export`.
    pub is_exported: bool,
    /// True if the value is in quotes.
    pub is_quoted: bool,
    /// True if a shell would substitute a variable or a command in the value.
    pub(super) is_expanded: bool,
}

/// A malformed environment file. The message contains no values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SyntaxError {
    /// The file has another encoding than UTF-8.
    #[error("the file is not UTF-8; convert it with iconv")]
    Encoding,
    /// The number of a malformed line, from 1, and its problem.
    #[error("line {0} {1}")]
    Line(usize, &'static str),
}

/// Splits a file into lines, whose texts add up to the file.
///
/// # Errors
///
/// [`SyntaxError`] for the first malformed line.
pub fn lines(content: &[u8]) -> Result<Vec<Line<'_>>, SyntaxError> {
    let text = str::from_utf8(content).map_err(|_| SyntaxError::Encoding)?;
    let (mut lines, mut rest) = (Vec::new(), text);
    while !rest.is_empty() {
        let (assignment, after) = line(rest).map_err(|problem| {
            let number = text[..text.len() - rest.len()].lines().count() + 1;
            SyntaxError::Line(number, problem)
        })?;
        let text = &rest[..rest.len() - after.len()];
        lines.push(Line { text, assignment });
        rest = after;
    }
    Ok(lines)
}

/// Parses the first line of `text`, and returns the text after it.
fn line(text: &str) -> Result<(Option<Assignment>, &str), &'static str> {
    let (first, after) = first_line(text);
    if is_comment_or_empty(first) {
        return Ok((None, after));
    }
    let (text, is_exported) = strip_export(text);
    let parts = text.split_once('=').filter(|(name, _)| is_name(name));
    let (name, text) = parts.ok_or("is not of the form NAME=value")?;
    let quote = text.chars().next().filter(|first| matches!(first, '"' | '\''));
    let (value, is_expanded, after) = match quote {
        Some(quote) => quoted(&text[1..], quote)?,
        None => {
            let (value, after) = first_line(text);
            (value.to_owned(), is_exported && value.contains('$'), after)
        }
    };
    let assignment = Assignment {
        name: name.to_owned(),
        value,
        is_exported,
        is_quoted: quote.is_some(),
        is_expanded,
    };
    Ok((Some(assignment), after))
}

/// Returns the value up to the closing quote, whether a shell would expand it, and the text after its line.
fn quoted(text: &str, quote: char) -> Result<(String, bool, &str), &'static str> {
    let (mut value, mut is_expanded, mut chars) = (String::new(), false, text.chars());
    loop {
        match chars.next().ok_or("has a quote that is not closed")? {
            end if end == quote => break,
            '\\' if quote == '"' && chars.as_str().starts_with(['"', '\\', '$', '`']) => {
                value.extend(chars.next());
            }
            other => {
                is_expanded |= quote == '"' && other == '$';
                value.push(other);
            }
        }
    }
    let (rest, after) = first_line(chars.as_str());
    if !is_comment_or_empty(rest) {
        return Err("has text after the closing quote; put the whole value in single quotes");
    }
    Ok((value, is_expanded, after))
}

/// Returns the first line without its terminator, and the text after it.
fn first_line(text: &str) -> (&str, &str) {
    let (line, after) = text.split_once('\n').unwrap_or((text, ""));
    (line.strip_suffix('\r').unwrap_or(line), after)
}

fn is_comment_or_empty(line: &str) -> bool {
    line.trim_start().chars().next().is_none_or(|first| first == '#')
}

/// Removes the indentation and `export`. Also returns whether `export` was present.
pub(super) fn strip_export(line: &str) -> (&str, bool) {
    let line = line.trim_start();
    match line.strip_prefix("export ") {
        Some(rest) => (rest.trim_start_matches(' '), true),
        None => (line, false),
    }
}

/// Returns whether `name` can name a variable. Containers allow `-`, unlike shells.
pub(super) fn is_name(name: &str) -> bool {
    let is_allowed = |char: char| char.is_ascii_alphanumeric() || matches!(char, '_' | '-');
    !name.is_empty() && name.chars().all(is_allowed)
}
