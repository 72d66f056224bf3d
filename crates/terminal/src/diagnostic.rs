//! Messages in the style of compiler diagnostics.
//!
//! ```text
//! error[segment-bytes-too-small]: 2 topics set segment.bytes below 1048576
//!   topics: audit, clicks
//!   impact: brokers do not start
//!   fix:    kafka-configs.sh --alter --topic audit --add-config segment.bytes=1048576
//! ```

use std::fmt::Display;

use anstyle::{AnsiColor, Style};
use kraft_bridge_diagnostics::Severity;
use kraft_bridge_protocol::text::{Escaped, counted};

use super::Terminal;

/// The first word of a diagnostic, which also selects its color.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// A failure or a blocker.
    Error,
    /// Something that the operator should review.
    Warning,
    /// Something that needs no action.
    Info,
    /// The final line of a command that succeeded.
    Ok,
}

impl Level {
    fn name_and_color(self) -> (&'static str, AnsiColor) {
        match self {
            Level::Error => ("error", AnsiColor::Red),
            Level::Warning => ("warning", AnsiColor::Yellow),
            Level::Info => ("info", AnsiColor::Cyan),
            Level::Ok => ("ok", AnsiColor::Green),
        }
    }
}

impl From<Severity> for Level {
    fn from(severity: Severity) -> Level {
        match severity {
            Severity::Blocker => Level::Error,
            Severity::Warning => Level::Warning,
            Severity::Info => Level::Info,
        }
    }
}

/// A headline with labelled lines. All text is escaped. `Display` renders it for stdout.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{}", self.render(Terminal::stdout()))]
pub struct Diagnostic {
    level: Level,
    /// The text before the colon.
    title: String,
    headline: String,
    /// Pairs of label and text.
    lines: Vec<(&'static str, String)>,
}

impl Diagnostic {
    /// Creates a diagnostic without a code or labelled lines.
    pub fn new(level: impl Into<Level>, headline: impl Display) -> Diagnostic {
        let level = level.into();
        Diagnostic {
            level,
            title: level.name_and_color().0.to_owned(),
            headline: headline.to_string(),
            lines: Vec::new(),
        }
    }

    /// Creates a diagnostic for a failure or a blocker.
    pub fn error(headline: impl Display) -> Diagnostic {
        Diagnostic::new(Level::Error, headline)
    }

    /// Creates the final line of a command that changed nothing because of blockers.
    pub fn blocked(blockers: usize) -> Diagnostic {
        Diagnostic::error(counted(blockers, "blocker", "blockers") + "; nothing was changed")
    }

    /// Creates a warning.
    pub fn warning(headline: impl Display) -> Diagnostic {
        Diagnostic::new(Level::Warning, headline)
    }

    /// Creates the final line of a command that succeeded.
    pub fn ok(headline: impl Display) -> Diagnostic {
        Diagnostic::new(Level::Ok, headline)
    }

    /// Sets the code, which is shown in brackets.
    pub fn code(self, code: impl Display) -> Diagnostic {
        let title = format!("{}[{code}]", self.title);
        self.title(title)
    }

    /// Replaces the name of the level, for example with a verdict.
    pub fn title(mut self, title: impl Display) -> Diagnostic {
        self.title = Escaped(&title.to_string()).to_string();
        self
    }

    /// Appends a labelled line; an empty label continues the previous one. Put a command in backticks to keep
    /// it on one line.
    pub fn line(mut self, label: &'static str, text: impl Display) -> Diagnostic {
        self.lines.push((label, text.to_string()));
        self
    }

    /// Appends a labelled line for each of `texts`.
    pub fn lines(self, label: &'static str, texts: impl IntoIterator<Item = impl Display>) -> Diagnostic {
        texts.into_iter().fold(self, |all, text| all.line(label, text))
    }

    /// Removes the labelled lines.
    pub(crate) fn headline(mut self) -> Diagnostic {
        self.lines.clear();
        self
    }

    /// Returns the diagnostic as laid out for `terminal`, with a trailing newline.
    pub fn render(&self, terminal: Terminal) -> String {
        let bold = Style::new().bold();
        let (title, (_, color)) = (&self.title, self.level.name_and_color());
        let headline = terminal.wrap(&self.headline, title.len() + 2, 4);
        let mut text = format!(
            "{}: {}\n",
            terminal.paint(color.on_default().bold(), title),
            terminal.paint(bold, &headline)
        );
        let indent = self.lines.iter().map(|(label, _)| label.len()).max().unwrap_or(0) + 4;
        for (label, line) in &self.lines {
            text += &if label.is_empty() {
                " ".repeat(indent)
            } else {
                let padding = " ".repeat(indent - 3 - label.len());
                format!("  {}:{padding}", terminal.paint(bold, label))
            };
            text += &terminal.wrap(line, indent, indent);
            text.push('\n');
        }
        text
    }
}
