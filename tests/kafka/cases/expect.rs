//! The format of `expect.json`, and the check of a command's output against it. An unknown key is an error.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use anyhow::{Context, ensure};
use kraft_bridge_diagnostics::Severity;
use regex::Regex;
use serde::Deserialize;
use serde_json::{Map, Value};

/// The content of `expect.json`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Case {
    /// Znodes that only the ZooKeeper user `kafka` can read.
    #[serde(default)]
    pub(crate) login: Vec<String>,
    /// Znodes of `znodes.json` that are ephemeral, like the registration of a running broker.
    #[serde(default)]
    pub(crate) ephemeral: Vec<String>,
    steps: Vec<Map<String, Value>>,
}

/// One step of a case.
#[derive(Debug, Deserialize)]
#[serde(untagged, deny_unknown_fields)]
pub(crate) enum Step {
    /// Runs the command in the key `run` with `--json` and the variables in `env`. The step's other keys are the
    /// [`Expectation`].
    #[serde(skip)]
    Run {
        command: String,
        env: BTreeMap<String, String>,
        expected: Box<Expectation>,
    },
    /// Starts a ZooKeeper-mode broker of `release`, by default 3.9. `kafka` has its file and further arguments. The
    /// case's `*.java` files are compiled against that release into `classes`, which is on the broker's class path.
    Kafka { kafka: String, release: Option<String> },
    /// Starts a controller with the configuration file `serve` and registers a broker with it.
    Serve { serve: String, broker: i32 },
    /// Appends lines to files, by path.
    Append { append: BTreeMap<String, Vec<String>> },
    /// Writes znodes.
    Set { set: BTreeMap<String, Value> },
    /// Checks that znodes exist.
    Stays { stays: Vec<String> },
    /// Checks that znodes do not exist.
    Gone { gone: Vec<String> },
}

/// The expected result of a command. Every key that is present must hold.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Expectation {
    /// Allowed exit codes. The default is 0 or 1.
    exit: Option<Vec<i32>>,
    /// A regex that matches stdout or stderr.
    says: Option<String>,
    /// A regex that matches neither.
    says_not: Option<String>,
    finding: Option<FindingPattern>,
    no_finding: Option<FindingPattern>,
    record: Option<RecordPattern>,
    no_record: Option<RecordPattern>,
    /// For each path, a regex that matches a line of the file.
    #[serde(default)]
    file: BTreeMap<String, String>,
    /// For each path, a regex that matches no line of the file. The file must exist.
    #[serde(default)]
    no_file: BTreeMap<String, String>,
    /// Alternatives, of which at least one must hold.
    any: Option<Vec<Expectation>>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct FindingPattern {
    /// The minimum severity.
    severity: Severity,
    /// A regex for the path and the problem.
    #[serde(default)]
    about: String,
    /// A regex for the problem and the action.
    #[serde(default)]
    says: String,
}

/// A record in the snapshot that the command wrote to `--output`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RecordPattern {
    r#type: String,
    /// Some of the record's fields.
    data: Map<String, Value>,
}

/// The actual result of a command.
#[derive(Debug)]
pub(crate) struct Actual {
    /// The working directory.
    pub(crate) dir: PathBuf,
    pub(crate) exit: i32,
    /// Stdout, followed by stderr.
    pub(crate) text: String,
    pub(crate) findings: Vec<Value>,
    /// The lines of `dump --json`.
    pub(crate) records: Vec<Value>,
}

impl Case {
    /// Parses the steps.
    pub(crate) fn steps(&self) -> serde_json::Result<Vec<Step>> {
        let parse = |mut keys: Map<String, Value>| match keys.remove("run") {
            Some(command) => Ok(Step::Run {
                command: serde_json::from_value(command)?,
                env: serde_json::from_value(keys.remove("env").unwrap_or_else(|| Map::new().into()))?,
                expected: serde_json::from_value(keys.into())?,
            }),
            None => serde_json::from_value(keys.into()),
        };
        self.steps.iter().cloned().map(parse).collect()
    }
}

impl Expectation {
    /// Returns an error that names the first key that does not hold.
    pub(crate) fn check(&self, actual: &Actual) -> anyhow::Result<()> {
        if let Some(alternatives) = &self.any {
            let holds = alternatives
                .iter()
                .any(|alternative| alternative.check(actual).is_ok());
            ensure!(holds, "no alternative holds: {alternatives:?}");
        }
        if self.exit.is_some() || self.any.is_none() {
            let allowed = self.exit.as_deref().unwrap_or(&[0, 1]);
            ensure!(allowed.contains(&actual.exit), "exit code is not in {allowed:?}");
        }
        for (files, is_required) in [(&self.file, true), (&self.no_file, false)] {
            for (path, regex) in files {
                let text = fs::read_to_string(actual.dir.join(path))
                    .with_context(|| format!("cannot read {path}"))?;
                let is_present = text.lines().any(|line| is_match(regex, line));
                let problem = if is_required { "missing" } else { "unexpected" };
                ensure!(is_present == is_required, "{problem} in {path}: {regex}\n{text}");
            }
        }
        presence(&self.says, &self.says_not, |regex| is_match(regex, &actual.text))?;
        presence(&self.finding, &self.no_finding, |pattern| {
            actual.findings.iter().any(|finding| pattern.matches(finding))
        })?;
        presence(&self.record, &self.no_record, |pattern| {
            actual.records.iter().any(|record| pattern.matches(record))
        })
    }
}

impl FindingPattern {
    fn matches(&self, finding: &Value) -> bool {
        let [path, problem, action] = ["path", "problem", "action"].map(|key| finding[key].as_str().unwrap());
        Severity::deserialize(&finding["severity"]).unwrap() >= self.severity
            && is_match(&self.about, &format!("{path} {problem}"))
            && is_match(&self.says, &format!("{problem} {action}"))
    }
}

impl RecordPattern {
    fn matches(&self, record: &Value) -> bool {
        // A quota is written as 1024.0 and expected as 1024.
        let equal = |a: &Value, b: &Value| a == b || (a.is_number() && a.as_f64() == b.as_f64());
        let mut fields = self.data.iter();
        record["type"] == self.r#type && fields.all(|(key, value)| equal(value, &record["data"][key]))
    }
}

fn presence<P: std::fmt::Debug>(
    required: &Option<P>,
    forbidden: &Option<P>,
    is_present: impl Fn(&P) -> bool,
) -> anyhow::Result<()> {
    ensure!(required.as_ref().is_none_or(&is_present), "missing: {required:?}");
    ensure!(
        !forbidden.as_ref().is_some_and(&is_present),
        "unexpected: {forbidden:?}"
    );
    Ok(())
}

fn is_match(regex: &str, text: &str) -> bool {
    Regex::new(regex).unwrap().is_match(text)
}

#[test]
fn unknown_keys_are_rejected() {
    let parse = |text: &str| serde_json::from_str::<Case>(text)?.steps();
    assert!(parse(r#"{"steps":[{"run":"preflight","any":[{"exit":[0]}]},{"stays":[]}]}"#).is_ok());
    for text in [
        r#"{"steps":[],"logins":[]}"#,
        r#"{"steps":[{"run":"preflight","exits":[0]}]}"#,
        r#"{"steps":[{"run":"preflight","any":[{"exits":[0]}]}]}"#,
        r#"{"steps":[{"run":"preflight","finding":{"severity":"info","about":"","code":""}}]}"#,
        r#"{"steps":[{"stays":[],"exit":[0]}]}"#,
    ] {
        assert!(parse(text).is_err(), "{text}");
    }
}
