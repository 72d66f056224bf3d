//! Checks the links, the length and the `kraft-bridge` command lines in every Markdown file of the repository.

use std::fs;
use std::path::{Path, PathBuf};

use clap::Parser;
use clap::error::ErrorKind;
use regex::Regex;

use super::Cli;

/// A Markdown file, split at its code fences.
struct Document {
    path: PathBuf,
    /// The text outside code blocks.
    prose: String,
    /// The content of the `sh` code blocks.
    scripts: String,
}

impl Document {
    fn read(path: &Path) -> Document {
        let (mut prose, mut scripts) = (String::new(), String::new());
        let text = fs::read_to_string(path).unwrap();
        let mut language = None;
        for line in text.split_inclusive('\n') {
            match (line.trim().strip_prefix("```"), language) {
                (Some(opened), None) => language = Some(opened),
                (Some(_), Some(_)) => language = None,
                (None, None) => prose.push_str(line),
                (None, Some("sh")) => scripts.push_str(line),
                (None, Some(_)) => {}
            }
        }
        Document {
            path: path.to_owned(),
            prose,
            scripts: scripts.replace("\\\n", " "),
        }
    }

    /// Returns whether a heading has this anchor, as GitHub derives it.
    fn has_anchor(&self, anchor: &str) -> bool {
        let mut headings = self.prose.lines().filter(|line| line.starts_with('#'));
        headings.any(|heading| {
            let mut title = heading.trim_start_matches('#').trim().to_lowercase();
            title.retain(|c| c.is_alphanumeric() || " -_".contains(c));
            title.replace(' ', "-") == anchor
        })
    }

    /// Returns whether a relative link in this document names an existing file and heading.
    fn resolves(&self, link: &str) -> bool {
        let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
        if file.is_empty() {
            return self.has_anchor(anchor);
        }
        let target = self.path.with_file_name(file);
        target.exists() && (anchor.is_empty() || Document::read(&target).has_anchor(anchor))
    }
}

/// Returns the Markdown files below `directory`, except in hidden and build directories.
///
/// Files below `src` are templates, whose links are checked in the generated pages.
fn documents(directory: &Path) -> Vec<Document> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let name = entry.file_name().to_string_lossy().into_owned();
        let is_skipped = name.starts_with('.') || name == "target" || name == "src";
        if name.ends_with(".md") {
            found.push(Document::read(&entry.path()));
        } else if entry.file_type().unwrap().is_dir() && !is_skipped {
            found.extend(documents(&entry.path()));
        }
    }
    found
}

/// Asserts that `pattern` occurs in the documents, and that `check` accepts the first group of each match.
fn check_all(
    part: fn(&Document) -> &str,
    pattern: &str,
    check: impl Fn(&Document, &str) -> Result<(), String>,
) {
    let pattern = Regex::new(pattern).unwrap();
    let (mut checked, mut failures) = (0, Vec::new());
    for document in documents(Path::new(env!("CARGO_MANIFEST_DIR"))) {
        for found in pattern.captures_iter(part(&document)) {
            checked += 1;
            if let Err(reason) = check(&document, &found[1]) {
                failures.push(format!("{}: {}: {reason}", document.path.display(), &found[1]));
            }
        }
    }
    assert!(checked > 0, "no document matches {pattern}");
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Parses the arguments, and returns the error unless it is a request for help or the version.
fn parse_error(arguments: &str) -> Option<clap::Error> {
    let word = Regex::new(r#""[^"]*"|\S+"#).unwrap();
    let words = word.find_iter(arguments).map(|found| found.as_str());
    let words = ["kraft-bridge"].into_iter().chain(words);
    Cli::try_parse_from(words).err().filter(clap::Error::use_stderr)
}

#[test]
fn relative_links_and_anchors_resolve() {
    check_all(
        |document| &document.prose,
        r"\]\(([^):\s]+)\)",
        |document, link| document.resolves(link).then_some(()).ok_or("broken link".into()),
    );
}

#[test]
fn command_lines_in_scripts_parse() {
    check_all(
        |document| &document.scripts,
        r"(?m)^ *(?:\w+=\S+ )*(?:kraft-bridge|cargo run --) ([^\n#>|&]+)",
        |_, arguments| parse_error(arguments).map_or(Ok(()), |error| Err(error.to_string())),
    );
}

/// A command in running text may omit required arguments or use placeholders.
#[test]
fn commands_and_flags_in_text_exist() {
    let unknown = [ErrorKind::InvalidSubcommand, ErrorKind::UnknownArgument];
    check_all(
        |document| &document.prose,
        r"`kraft-bridge ([a-z][^`…]*)`",
        |_, arguments| match parse_error(arguments) {
            Some(error) if unknown.contains(&error.kind()) => Err(error.to_string()),
            _ => Ok(()),
        },
    );
}
