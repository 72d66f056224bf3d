//! Errors as diagnostics.

use super::{Diagnostic, Terminal};

/// Returns an error followed by its causes, each once.
///
/// The workspace's error types include their cause in their message, so that they are complete when logged,
/// and many also return it as their source. Such a source is skipped.
pub fn error_message(error: &anyhow::Error) -> String {
    let mut message = error.to_string();
    for cause in error.chain().skip(1).map(ToString::to_string) {
        if !message.contains(&cause) {
            message = format!("{message}: {cause}");
        }
    }
    message
}

/// Like [`error_message`], without the colors of the reports that the error quotes.
pub fn plain_text(error: &anyhow::Error) -> String {
    anstream::adapter::strip_str(&error_message(error)).to_string()
}

/// Lays out an error. Where text is wrapped, the fix in `problem; fix` gets a line of its own; in a file or a
/// pipe, the message stays whole.
pub(super) fn render(error: &anyhow::Error, terminal: Terminal) -> String {
    let message = error_message(error);
    let mut lines = message.lines();
    let first = lines.next().unwrap_or_default();
    // A fix starts with a word, unlike the next item of a list of servers.
    let is_fix = |text: &str| {
        text.bytes()
            .take_while(|byte| *byte != b' ')
            .all(|byte| byte.is_ascii_lowercase())
    };
    let parts = first.split_once("; ").filter(|(_, rest)| is_fix(rest));
    let diagnostic = match parts {
        Some((problem, fix)) if terminal.width.is_some() => Diagnostic::error(problem).line("help", fix),
        _ => Diagnostic::error(first),
    };
    diagnostic.lines("", lines.map(str::trim)).render(terminal)
}

#[cfg(test)]
mod tests {
    use std::io;

    use kraft_bridge_config::ConfigError;
    use kraft_bridge_files::PathError;

    use super::*;

    #[test]
    fn each_cause_appears_once() {
        let error = ConfigError::Io(PathError {
            path: "c1.properties".into(),
            source: io::Error::other("disk failed"),
        });
        let error = anyhow::Error::from(error).context("cannot start");
        assert_eq!(error_message(&error), "cannot start: c1.properties: disk failed");
    }

    #[test]
    fn fix_has_its_own_line_only_when_wrapping() {
        let error = anyhow::anyhow!("node.id is missing; set it");
        let wrapping = Terminal {
            width: Some(80),
            color: false,
        };
        assert_eq!(
            render(&error, wrapping),
            "error: node.id is missing\n  help: set it\n"
        );
        assert_eq!(
            render(&error, Terminal::PLAIN),
            "error: node.id is missing; set it\n"
        );
        let list = anyhow::anyhow!("c1:9093 is down; c2:9093 is down");
        assert_eq!(render(&list, wrapping), format!("error: {list}\n"));
    }
}
