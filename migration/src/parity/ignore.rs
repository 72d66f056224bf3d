//! `--ignore FILE`: known differences that the operator wants to suppress.
//!
//! ```text
//! # reason for ignoring these
//! topics test-*
//! partitions orders-3, isr
//! messages scratch-*
//! groups console-consumer-*
//! ```
//!
//! Each line has a kind and a pattern, which is matched against the entity, or the entity and field, as
//! printed in reports. `*` matches anything. Ignored differences are still counted and are listed separately.
//! `messages` and `groups` apply to the data check.

use std::path::{Path, PathBuf};

use wildmatch::WildMatch;

use crate::diff::{CIDR_DECISION, DiffItem, Kind, ParseKindError};

/// A parsed ignore file.
#[derive(Clone, Debug, Default)]
pub struct IgnoreList {
    lines: Vec<Line>,
}

/// The first word of a line: the kind of difference it applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IgnoreSubject {
    /// Metadata of this kind.
    Metadata(Kind),
    /// `messages`: the data check of partitions, matched as `topic-partition`.
    Messages,
    /// `groups`: the data check of consumer groups, matched by group id.
    Groups,
}

impl std::str::FromStr for IgnoreSubject {
    type Err = ParseKindError;

    fn from_str(text: &str) -> Result<IgnoreSubject, ParseKindError> {
        match text {
            "messages" => Ok(IgnoreSubject::Messages),
            "groups" => Ok(IgnoreSubject::Groups),
            kind => kind.parse().map(IgnoreSubject::Metadata),
        }
    }
}

#[derive(Clone, Debug)]
struct Line {
    subject: IgnoreSubject,
    pattern: WildMatch,
    text: String,
}

/// Error while reading an ignore file.
#[derive(Debug, thiserror::Error)]
#[error("{path}, line {line}: {problem}")]
pub struct IgnoreError {
    path: PathBuf,
    /// Line number, starting at 1.
    line: usize,
    problem: String,
}

impl IgnoreList {
    /// Parses the text of an ignore file. `path` is used only in error messages.
    ///
    /// # Errors
    ///
    /// [`IgnoreError`] with the line number.
    pub fn decode(path: &Path, text: &str) -> Result<IgnoreList, IgnoreError> {
        let mut lines = Vec::new();
        for (number, text) in (1..).zip(text.lines()) {
            let text = text.trim();
            if text.is_empty() || text.starts_with('#') {
                continue;
            }
            let invalid = |problem| IgnoreError {
                path: path.to_owned(),
                line: number,
                problem,
            };
            let (kind, pattern) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
            let subject = kind
                .parse()
                .map_err(|error| invalid(format!("{error}; for the data check: messages, groups")))?;
            let pattern = pattern.trim();
            if pattern.is_empty() {
                let problem = "missing pattern after the kind; use * to match every entity";
                return Err(invalid(problem.to_owned()));
            }
            lines.push(Line {
                subject,
                pattern: WildMatch::new(pattern),
                text: text.to_owned(),
            });
        }
        Ok(IgnoreList { lines })
    }

    /// Returns the line that ignores every decision that changes because a CIDR range matches in KRaft.
    pub fn cidr_line() -> String {
        format!("{} *, {CIDR_DECISION}", Kind::AclDecisions)
    }

    /// Returns a list with only [`IgnoreList::cidr_line`], for comparisons that check the copy of the metadata
    /// and not the behaviour of a release.
    pub fn cidr_decisions() -> IgnoreList {
        let line = Line {
            subject: IgnoreSubject::Metadata(Kind::AclDecisions),
            pattern: WildMatch::new(&format!("*, {CIDR_DECISION}")),
            text: IgnoreList::cidr_line(),
        };
        IgnoreList { lines: vec![line] }
    }

    /// Returns whether a line with this subject matches `name`.
    pub fn matches(&self, subject: IgnoreSubject, name: &str) -> bool {
        let mut lines = self.lines.iter();
        lines.any(|line| line.subject == subject && line.pattern.matches(name))
    }

    /// Returns the first line that matches the difference, if any.
    pub fn matching_line(&self, item: &DiffItem) -> Option<&str> {
        let subject = IgnoreSubject::Metadata(item.entity.kind());
        let mut candidates = self
            .lines
            .iter()
            .filter(|line| line.subject == subject)
            .peekable();
        candidates.peek()?;
        let entity = item.entity.to_string();
        let with_field = item.field.map(|field| format!("{entity}, {field}"));
        let matches = |line: &&Line| {
            line.pattern.matches(&entity)
                || with_field
                    .as_deref()
                    .is_some_and(|text| line.pattern.matches(text))
        };
        candidates.find(matches).map(|line| line.text.as_str())
    }
}
