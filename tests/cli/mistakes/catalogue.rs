//! Reads `fixtures/mistakes.txt`, and tries each mistake on a plan. Independent of the other test modules.
//!
//! | column | content |
//! |---|---|
//! | plan has | the properties in [`features`] that the mistake needs |
//! | file | `broker/NAME` or `controller/NAME` for the first such node, or a file at the top, without extension |
//! | edit | `set KEY=VALUE`, `append KEY=VALUE`, `remove KEY`, `rename KEY NEW`, `replace TEXT NEW` or `delete` |
//! | code, key | the blocker's code, and text that it must contain besides the file's path |

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use kraft_bridge_config::{Properties, View};
use kraft_bridge_plan::{Method, Plan, Stage, Upgrade};
use serde_json::Value;

const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures");

/// One row of the catalogue.
#[derive(Debug)]
struct Mistake<'a> {
    needs: &'a str,
    file: &'a str,
    action: &'a str,
    argument: &'a str,
    code: &'a str,
    key: &'a str,
}

impl<'a> Mistake<'a> {
    fn parse(row: &'a str) -> Mistake<'a> {
        let columns: Vec<&str> = row.split('|').map(str::trim).collect();
        let (action, argument) = columns[2].split_once(' ').unwrap_or((columns[2], ""));
        Mistake {
            needs: columns[0],
            file: columns[1],
            action,
            argument,
            code: columns[3],
            key: columns.get(4).copied().or(argument.split('=').next()).unwrap(),
        }
    }

    fn path(&self, plan: &Plan) -> PathBuf {
        let manifest = &plan.manifest;
        let name = match self.file.split_once('/') {
            Some(("broker", name)) => format!("nodes/{}/{name}", manifest.brokers().next().unwrap().id),
            Some((_, name)) => format!("nodes/{}/{name}", manifest.controllers().next().unwrap().id),
            None => self.file.to_owned(),
        };
        plan.path.join(name + ".properties")
    }

    fn apply(&self, plan: &Plan, path: &Path, text: &str) {
        let old = Properties::load(&plan.old_config(), &View::LOCAL).unwrap();
        let broker = plan
            .manifest
            .brokers()
            .find_map(|node| node.broker.as_ref())
            .unwrap();
        let argument = (self.argument.replace("@FIXTURES@", FIXTURES))
            .replace("@BROKER@", &broker.to_string())
            .replace("@BROKER_DIR@", old.get("log.dirs").unwrap());
        let (from, to) = argument.split_once(' ').unwrap_or_default();
        let edited = match self.action {
            "delete" => return fs::remove_file(path).unwrap(),
            "append" => format!("{text}\n{argument}\n"),
            "set" => format!(
                "{}\n{argument}\n",
                without(path, argument.split('=').next().unwrap())
            ),
            "remove" => without(path, &argument),
            "rename" => text.replacen(&format!("\n{from}="), &format!("\n{to}="), 1),
            "replace" => text.replacen(from, to, 1),
            other => panic!("unknown edit {other}"),
        };
        assert_ne!(edited, text, "{self:?} changes nothing");
        fs::write(path, edited).unwrap();
    }
}

/// Returns the text of a file without the lines of one key.
fn without(path: &Path, key: &str) -> String {
    let text = fs::read_to_string(path).unwrap();
    let prefix = format!("{key}=");
    let mut is_removed = false;
    let lines = text.split_inclusive('\n').filter(|line| {
        let is_dropped = is_removed || line.starts_with(&prefix);
        is_removed = is_dropped && line.trim_end().ends_with('\\');
        !is_dropped
    });
    lines.collect()
}

/// Returns the properties of a plan that a mistake can need.
fn features(plan: &Plan) -> Vec<&'static str> {
    let manifest = &plan.manifest;
    let controller = Properties::load(
        &plan.config(manifest.controllers().next().unwrap(), Stage::Final),
        &View::LOCAL,
    )
    .unwrap();
    let protocol = controller.get("listener.security.protocol.map").unwrap();
    let features = [
        ("online", manifest.method == Method::Online),
        ("upgrade", manifest.upgrade == Upgrade::Separate),
        ("static", !manifest.has_dynamic_quorum),
        ("dynamic", manifest.has_dynamic_quorum),
        ("peers", manifest.controllers().count() > 2),
        ("sasl", protocol.contains("SASL")),
        ("tls", protocol.ends_with("SSL")),
    ];
    features
        .into_iter()
        .filter(|(_, has)| *has)
        .map(|(name, _)| name)
        .collect()
}

/// Returns the blockers in the output of `preflight PLAN --json`, each as `[code] path: problem`.
pub(crate) fn blockers(output: &Output) -> Vec<String> {
    let report: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"));
    let findings = report["findings"]
        .as_array()
        .unwrap_or_else(|| panic!("{report}"));
    let text = |finding: &Value, field: &str| finding[field].as_str().unwrap().to_owned();
    let blockers = findings.iter().filter(|finding| finding["severity"] == "blocker");
    let blockers: Vec<String> = blockers
        .map(|it| {
            format!(
                "[{}] {}: {}",
                text(it, "code"),
                text(it, "path"),
                text(it, "problem")
            )
        })
        .collect();
    assert_eq!(output.status.code(), Some(i32::from(!blockers.is_empty())));
    blockers
}

/// Asserts that `preflight`, which runs `preflight PLAN --json`, passes the unedited plan and catches each mistake
/// that applies to it. Restores the plan, and returns the number of mistakes.
pub(crate) fn assert_all_are_caught(plan: &Plan, preflight: impl Fn() -> Output) -> usize {
    assert_eq!(blockers(&preflight()), [""; 0]);
    let catalogue = fs::read_to_string(format!("{FIXTURES}/mistakes.txt")).unwrap();
    let rows = catalogue
        .lines()
        .filter(|row| !row.is_empty() && !row.starts_with('#'));
    let (features, mut mistakes) = (features(plan), rows.map(Mistake::parse).collect::<Vec<_>>());
    mistakes.retain(|mistake| {
        mistake
            .needs
            .split_whitespace()
            .all(|need| features.contains(&need))
    });
    let mut missed = Vec::new();
    for mistake in &mistakes {
        let path = mistake.path(plan);
        let text = fs::read_to_string(&path).unwrap();
        mistake.apply(plan, &path, &text);
        let output = preflight();
        fs::write(&path, text).unwrap();

        let found = blockers(&output);
        let expected = [
            &format!("[{}]", mistake.code),
            path.to_str().unwrap(),
            mistake.key,
        ];
        if !found
            .iter()
            .any(|blocker| expected.iter().all(|part| blocker.contains(part)))
        {
            missed.push(format!("{mistake:?}: {found:#?}"));
        }
        // Every password in the brokers' file and in the catalogue ends like this.
        assert!(
            !String::from_utf8_lossy(&output.stdout).contains("-password"),
            "{mistake:?}: {found:#?}"
        );
    }
    assert!(missed.is_empty(), "{}", missed.join("\n"));
    mistakes.len()
}
