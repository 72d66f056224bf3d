//! The width and color support of an output stream, and text wrapping.

use std::io::{self, IsTerminal};
use std::sync::OnceLock;

use anstream::stream::RawStream;
use anstream::{AutoStream, ColorChoice};
use anstyle::Style;
use kraft_bridge_protocol::text::Escaped;
use terminal_size::{Height, Width};

/// Width of a terminal that does not report its size.
const WIDTH_DEFAULT: usize = 100;

static STDOUT: OnceLock<Terminal> = OnceLock::new();

/// The text layout of an output stream.
#[derive(Clone, Copy, Debug)]
pub struct Terminal {
    /// Width in columns. `None` disables wrapping, so that `grep` finds whole messages in a file or pipe.
    pub width: Option<usize>,
    /// True if ANSI styles are written.
    pub color: bool,
}

impl Terminal {
    /// No wrapping and no color.
    pub const PLAIN: Terminal = Terminal {
        width: None,
        color: false,
    };

    /// Detects the layout of stdout. Without this call, as in a library or a unit test, text is plain.
    pub fn detect_stdout() {
        STDOUT.get_or_init(|| Terminal::detect(&io::stdout(), terminal_size::terminal_size_of(io::stdout())));
    }

    /// Returns the layout of stdout.
    pub fn stdout() -> Terminal {
        *STDOUT.get().unwrap_or(&Terminal::PLAIN)
    }

    /// Returns the layout of stderr.
    pub fn stderr() -> Terminal {
        Terminal::detect(&io::stderr(), terminal_size::terminal_size_of(io::stderr()))
    }

    /// Honors `COLUMNS`, `NO_COLOR` and `CLICOLOR_FORCE`.
    fn detect(stream: &(impl RawStream + IsTerminal), size: Option<(Width, Height)>) -> Terminal {
        let columns = std::env::var("COLUMNS").ok().and_then(|text| text.parse().ok());
        let measured = size.map_or(WIDTH_DEFAULT, |(Width(width), _)| usize::from(width));
        Terminal {
            width: (columns.filter(|&columns| columns > 0))
                .or(IsTerminal::is_terminal(stream).then_some(measured)),
            color: AutoStream::choice(stream) != ColorChoice::Never,
        }
    }

    /// Returns `text` in `style`, or unchanged without color.
    pub fn paint(self, style: Style, text: &str) -> String {
        if self.color {
            format!("{style}{text}{style:#}")
        } else {
            text.to_owned()
        }
    }

    /// Escapes and wraps `text`, which starts at column `start`. Further lines are indented by `indent`.
    ///
    /// Lines break only at spaces outside backticks, so a path or a `` `quoted command` `` stays on one line
    /// even if it is too long. The result has no trailing newline.
    pub fn wrap(self, text: &str, start: usize, indent: usize) -> String {
        let text = Escaped(text).to_string();
        let Some(width) = self.width else { return text };
        let mut is_quoted = false;
        let words = text.split(|character| {
            is_quoted ^= character == '`';
            character == ' ' && !is_quoted
        });
        let (mut wrapped, mut column) = (String::new(), start);
        for (index, word) in words.enumerate() {
            let length = word.chars().count();
            if index > 0 && column + 1 + length > width {
                wrapped.push('\n');
                wrapped.push_str(&" ".repeat(indent));
                column = indent;
            } else if index > 0 {
                wrapped.push(' ');
                column += 1;
            }
            wrapped.push_str(word);
            column += length;
        }
        wrapped
    }

    /// Escapes the control characters in finished output, except for line breaks, tabs and this stream's colors.
    /// The notation is JSON's, because the text can be the JSON output of a container.
    pub(crate) fn printable(self, text: &str) -> String {
        let is_style = |rest: &str| {
            let is_parameter = |it: char| it.is_ascii_digit() || it == ';';
            rest.strip_prefix("\x1b[")
                .is_some_and(|rest| rest.trim_start_matches(is_parameter).starts_with('m'))
        };
        let mut printable = String::with_capacity(text.len());
        for (at, character) in text.char_indices() {
            if !character.is_control()
                || matches!(character, '\n' | '\t')
                || self.color && is_style(&text[at..])
            {
                printable.push(character);
            } else {
                printable += &format!("\\u{:04x}", u32::from(character));
            }
        }
        printable
    }

    /// Returns `text` as an escaped and wrapped paragraph, with a trailing newline.
    pub fn paragraph(self, text: &str) -> String {
        self.wrap(text, 0, 2) + "\n"
    }
}
