//! Runs `fixtures/differences/`: one file per kind of difference, with the expected report lines.
//!
//! ```text
//! One-sentence description of the case.
//! copied to 3.9 and to 4.3, dual write         how the KRaft side is created; each is tested
//!
//! in KRaft: /config/users/alice                 the side and the znode to change; KRaft's records are built
//! - 12.5                                        from the changed znodes. An edit replaces text (`-`, `+`),
//! + 13                                          or is `gone`, `new PAYLOAD` or `version N`
//!
//! quotas user alice: request_percentage, …      the exact list of expected differences
//! ```

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use kraft_bridge_metadata::release::Release;

use crate::diff::Kind;
use crate::parity::Verdict;
use crate::testing::{ClusterPair, KraftOrigin, Znodes};

/// A test case, loaded from one fixture file.
struct Case {
    name: String,
    sides: Vec<KraftOrigin>,
    zookeeper: Znodes,
    kraft: Znodes,
    expected: BTreeSet<String>,
}

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../fixtures/differences")
}

/// Returns the base cluster that every case modifies.
pub(super) fn cluster() -> Znodes {
    Znodes::parse(&std::fs::read_to_string(directory().join("cluster.znodes")).unwrap())
}

fn cases() -> Vec<Case> {
    let files = std::fs::read_dir(directory())
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = files
        .filter(|path| path.extension().is_some_and(|it| it == "txt"))
        .collect();
    files.sort();
    files.iter().map(|path| case(path)).collect()
}

fn case(path: &Path) -> Case {
    let text = std::fs::read_to_string(path).unwrap();
    let mut paragraphs = text.trim_end().split("\n\n");
    let head = paragraphs.next().unwrap();
    let sides_line = head.lines().nth(1).unwrap();
    let sides = [
        ("3.9", KraftOrigin::Copied(Release::V3_9)),
        ("4.3", KraftOrigin::Copied(Release::V4_3)),
        ("dual write", KraftOrigin::DualWrite),
    ];
    let mut case = Case {
        name: path.file_stem().unwrap().to_string_lossy().into_owned(),
        sides: sides
            .into_iter()
            .filter(|(word, _)| sides_line.contains(word))
            .map(|(_, side)| side)
            .collect(),
        zookeeper: cluster(),
        kraft: cluster(),
        expected: BTreeSet::new(),
    };
    for paragraph in paragraphs {
        if let Some(edit) = paragraph.strip_prefix("in KRaft: ") {
            apply(&mut case.kraft, edit);
        } else if let Some(edit) = paragraph.strip_prefix("in ZooKeeper: ") {
            apply(&mut case.zookeeper, edit);
        } else {
            case.expected = paragraph.lines().map(str::to_owned).collect();
        }
    }
    case
}

fn apply(znodes: &mut Znodes, edit: &str) {
    let mut lines = edit.lines();
    let path = lines.next().unwrap();
    let lines: Vec<&str> = lines.collect();
    match lines.as_slice() {
        ["gone"] => drop(znodes.0.remove(path).unwrap()),
        [line] if line.starts_with("new ") => znodes.set(path, &line[4..], 0),
        [line] if line.starts_with("version ") => {
            znodes.0.get_mut(path).unwrap().1 = line[8..].parse().unwrap()
        }
        [old, new] => {
            let (old, new) = (
                old.strip_prefix("- ").unwrap(),
                new.strip_prefix('+').unwrap().trim_start(),
            );
            let data = &mut znodes.0.get_mut(path).unwrap().0;
            assert_eq!(data.matches(old).count(), 1, "{path}: {old}");
            *data = data.replace(old, new);
        }
        other => panic!("{path}: invalid edit {other:?}"),
    }
}

#[test]
fn each_case_reports_exactly_the_expected_differences() {
    for case in cases() {
        assert!(
            !case.sides.is_empty() && !case.expected.is_empty(),
            "{}",
            case.name
        );
        for side in &case.sides {
            let report = ClusterPair::new(&case.zookeeper, &case.kraft, *side).compare();
            let lines: Vec<String> = report.differences.iter().map(ToString::to_string).collect();
            let expected: Vec<String> = case.expected.iter().cloned().collect();
            let mut sorted = lines.clone();
            sorted.sort();
            assert_eq!(sorted, expected, "{}, {side:?}", case.name);
            assert_eq!(report.verdict, Verdict::Different, "{}", case.name);
        }
    }
}

#[test]
fn unmodified_cluster_is_equal() {
    for side in [
        KraftOrigin::Copied(Release::V3_9),
        KraftOrigin::Copied(Release::V4_3),
        KraftOrigin::DualWrite,
    ] {
        let report = ClusterPair::equal(&cluster(), side).compare();
        assert_eq!(report.differences, [], "{side:?}");
        assert_eq!(report.verdict, Verdict::Equal, "{side:?}");
    }
}

#[test]
fn every_kind_has_at_least_two_cases() {
    let cases = cases();
    assert!(cases.len() >= 40, "{}", cases.len());
    for kind in Kind::ALL {
        let prefix = format!("{kind} ");
        let matching = cases
            .iter()
            .filter(|case| case.expected.iter().any(|line| line.starts_with(&prefix)));
        // KRaft-only configs are always explained, and decisions differ only together with their ACLs.
        let exempt = [Kind::OtherConfigs, Kind::AclDecisions].contains(kind);
        assert!(exempt || matching.count() >= 2, "{kind}");
    }
}
