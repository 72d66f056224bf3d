//! Text from outside, made harmless to look at: what a terminal would obey, or a reader could not see, is spelled out.

use std::fmt::{self, Write};

/// Shows text with control characters and invisible ones as escapes: `\n`, `\u{1b}`, `\u{202e}`.
///
/// All else is left as it is, so that names look as they are typed.
pub struct Visible<'a>(pub &'a str);

impl fmt::Display for Visible<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.chars().try_for_each(|character| match character {
            '\n' => f.write_str("\\n"),
            '\r' => f.write_str("\\r"),
            '\t' => f.write_str("\\t"),
            hidden if is_hidden(hidden) => write!(f, "\\u{{{:x}}}", u32::from(hidden)),
            plain => f.write_char(plain),
        })
    }
}

impl Visible<'_> {
    /// At most `characters_max` of it, and then `…`.
    pub fn shortened(&self, characters_max: usize) -> String {
        let text = self.to_string();
        match text.char_indices().nth(characters_max) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        }
    }
}

/// Control characters, and what turns the direction of writing, breaks lines, or has no width. `page.js` has the same.
fn is_hidden(character: char) -> bool {
    character.is_control()
        || matches!(
            character,
            '\u{61c}'
                | '\u{200b}'
                | '\u{200e}'
                | '\u{200f}'
                | '\u{2028}'..='\u{202e}'
                | '\u{2060}'..='\u{2069}'
                | '\u{feff}'
        )
}

/// A count with its thousands set apart: `1,204,511`.
pub fn grouped(count: u64) -> String {
    let digits = count.to_string();
    let mut text = String::with_capacity(digits.len() + digits.len() / 3);
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

/// A count with what is counted, in the singular or plural: `1 difference`, `2 differences`.
pub fn counted(count: u64, one: &str, many: &str) -> String {
    format!("{} {}", grouped(count), if count == 1 { one } else { many })
}

/// Milliseconds in the unit that suits them.
pub fn span(millis: i64) -> String {
    match millis {
        ..1_000 => format!("{millis} ms"),
        1_000..60_000 => format!("{}.{} s", millis / 1_000, millis / 100 % 10),
        60_000..3_600_000 => format!("{} min", millis / 60_000),
        3_600_000.. => format!("{} h", millis / 3_600_000),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_terminal_would_obey_is_spelled_out_and_all_else_is_left() {
        for (text, shown) in [
            ("orders", "orders"),
            ("größe-注文", "größe-注文"),
            ("a\nb\tc\rd", "a\\nb\\tc\\rd"),
            ("\u{1b}[31mred\u{9b}0m\u{7f}", "\\u{1b}[31mred\\u{9b}0m\\u{7f}"),
            ("\u{202e}sredro\u{2066}", "\\u{202e}sredro\\u{2066}"),
            ("<script>\"'", "<script>\"'"),
        ] {
            assert_eq!(Visible(text).to_string(), shown);
        }
    }

    #[test]
    fn long_text_is_cut_between_characters() {
        assert_eq!(Visible("ääää").shortened(3), "äää…");
        assert_eq!(Visible("äää").shortened(3), "äää");
    }

    #[test]
    fn thousands_are_set_apart() {
        for (count, text) in [(0, "0"), (999, "999"), (1000, "1,000"), (1_204_511, "1,204,511")] {
            assert_eq!(grouped(count), text);
        }
    }
}
