//! The findings of a goal's steps. They outlive a run, so that a later run's confirmation shows all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_guard::Origin;
use kraft_bridge_plan::sequencer::{Failure, Remedy};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::short_list;

use super::files;

/// A finding and the node that reported it; `None` for this host.
type Reported = (Finding, Option<NodeId>);

/// The latest findings of each step or check.
#[derive(Clone, Debug, Default)]
pub(super) struct Findings {
    path: PathBuf,
    /// The findings by the title of their step, or by the name of a check that several steps run.
    by_source: BTreeMap<String, BTreeSet<Reported>>,
    /// The title of the current step.
    step: String,
    /// The findings that this run has added.
    added: BTreeSet<Reported>,
    /// The [`identity`] of the findings that this run has printed.
    printed: BTreeSet<Reported>,
    /// The findings that an earlier run of this attempt has printed.
    earlier: BTreeSet<Reported>,
    /// The blockers since the last [`Findings::take_failure`].
    blockers: BTreeSet<Finding>,
    /// The blockers of the current step.
    step_blockers: BTreeSet<Reported>,
    /// The codes and paths that each check with [`Origin::Counters`] has last reported.
    counted: BTreeMap<&'static str, Vec<(Code, String)>>,
    /// The remedies for the blockers of this run.
    pub(super) remedies: BTreeSet<Remedy>,
}

impl Findings {
    /// Reads the findings of earlier runs, if there were any.
    pub(super) fn load(path: &Path) -> anyhow::Result<Findings> {
        Ok(Findings {
            path: path.to_owned(),
            by_source: files::read_json(path)?.unwrap_or_default(),
            ..Findings::default()
        })
    }

    pub(super) fn save(&self) -> anyhow::Result<()> {
        files::write_json(&self.path, &self.by_source)
    }

    /// Treats the findings of earlier runs as printed, until another attempt begins.
    pub(super) fn skip_earlier(&mut self) {
        self.earlier = self.by_source.values().flatten().cloned().collect();
    }

    /// Drops the earlier findings of a step that runs again. The first step drops those of an earlier attempt.
    pub(super) fn begin_step(&mut self, number: usize, title: &str) {
        self.by_source.retain(|source, _| number > 1 && source != title);
        self.earlier.retain(|_| number > 1);
        self.step = title.to_owned();
        self.step_blockers.clear();
    }

    /// Returns the title of the current step; empty before the first one.
    pub(super) fn step(&self) -> &str {
        &self.step
    }

    /// Adds findings to the current step.
    pub(super) fn add(&mut self, node: Option<NodeId>, findings: impl IntoIterator<Item = Finding>) {
        for finding in findings {
            self.insert(self.step.clone(), (finding, node));
        }
    }

    /// Adds the findings of a guard.
    pub(super) fn record(&mut self, groups: Vec<(Origin, Vec<Finding>)>) {
        for (origin, findings) in groups {
            match origin {
                Origin::Step => self.add(None, findings),
                Origin::Node(node) => self.add(Some(node), findings),
                Origin::Repeated(codes) => {
                    self.forget(codes);
                    self.add(None, findings);
                }
                Origin::Check(check) => self.replace(&check, findings),
                Origin::Counters(check) => self.replace_counted(check, findings),
            }
        }
    }

    /// Like [`Findings::replace`], unless only the counts in the findings have changed. A blocker must fail each check.
    fn replace_counted(&mut self, check: &'static str, findings: Vec<Finding>) {
        let subject = |finding: &Finding| (finding.code, finding.path.clone());
        let is_new_blocker = |finding: &Finding| {
            finding.severity == Severity::Blocker
                && self
                    .blockers
                    .iter()
                    .all(|other| subject(other) != subject(finding))
        };
        let has_new_blocker = findings.iter().any(is_new_blocker);
        let subjects = Vec::from_iter(findings.iter().map(subject));
        let last = self.counted.insert(check, subjects.clone()).unwrap_or_default();
        if last != subjects || has_new_blocker {
            self.replace(check, findings);
        }
    }

    /// Replaces the findings of a check, whichever step ran it before.
    pub(super) fn replace(&mut self, check: &str, findings: impl IntoIterator<Item = Finding>) {
        self.by_source.remove(check);
        for finding in findings {
            self.insert(check.to_owned(), (finding, None));
        }
    }

    /// Drops the findings with these codes, because their check runs again.
    pub(super) fn forget(&mut self, codes: &[Code]) {
        let is_kept = |(finding, _): &Reported| !codes.contains(&finding.code);
        self.added.retain(is_kept);
        for findings in self.by_source.values_mut() {
            findings.retain(is_kept);
        }
    }

    fn insert(&mut self, source: String, reported: Reported) {
        self.added.insert(reported.clone());
        // A node's finding is no reason to recommend that the operator skips a check.
        let is_allowed = |remedy: &Remedy| reported.1.is_none() || *remedy == Remedy::Refresh;
        self.remedies
            .extend(Remedy::for_finding(&reported.0).filter(is_allowed));
        if reported.0.severity == Severity::Blocker {
            self.step_blockers.insert(reported.clone());
            self.blockers.insert(reported.0);
        } else {
            self.by_source.entry(source).or_default().insert(reported);
        }
    }

    /// Returns the blockers of the current step.
    pub(super) fn step_blockers(&self) -> Vec<Finding> {
        merge(self.step_blockers.iter().cloned().collect())
    }

    /// Returns the failure for the blockers that were added since the last call; `None` if there are none.
    pub(super) fn take_failure(&mut self) -> Option<Failure> {
        let count = std::mem::take(&mut self.blockers).len();
        (count > 0).then_some(Failure::Blockers(count))
    }

    /// Returns the findings of this run that have not been printed.
    pub(super) fn take_new(&mut self) -> Vec<Finding> {
        let new = self
            .added
            .iter()
            .filter(|reported| !self.earlier.contains(reported) && self.printed.insert(identity(reported)));
        merge(new.cloned().collect())
    }

    /// Returns the findings of all steps so far: those that were not printed, and the others.
    pub(super) fn take_all(&mut self) -> [Vec<Finding>; 2] {
        let blockers = self.added.iter().filter(|(it, _)| self.blockers.contains(it));
        let all = self.by_source.values().flatten().chain(blockers).cloned();
        let (earlier, new): (Vec<_>, Vec<_>) = all.partition(|reported| {
            self.earlier.contains(reported) || self.printed.contains(&identity(reported))
        });
        self.printed.extend(new.iter().chain(&self.added).map(identity));
        [new, earlier].map(merge)
    }

    /// Returns the findings of all steps so far, and those that this run has added and replaced.
    pub(super) fn seen(&self) -> Vec<Finding> {
        merge(
            self.by_source
                .values()
                .flatten()
                .chain(&self.added)
                .cloned()
                .collect(),
        )
    }
}

/// Returns a finding without the details that differ whenever its check runs.
fn identity(reported: &Reported) -> Reported {
    let (mut finding, node) = reported.clone();
    let varies = [
        Code::ActivityChecked,
        Code::ActivityNotChecked,
        Code::PartitionStopped,
        Code::GroupStopped,
        Code::ClientsStopped,
        Code::LeadersNotRestored,
    ];
    if varies.contains(&finding.code) {
        finding.problem.clear();
    }
    // The report has it for each restart.
    if finding.code == Code::ReplicasSampled {
        finding = finding.code.summary_at("");
    }
    (finding, node)
}

/// Returns each finding once. One that only nodes have reported names them.
fn merge(reported: Vec<Reported>) -> Vec<Finding> {
    let mut is_own = BTreeMap::<Finding, bool>::new();
    let mut senders = BTreeMap::<Finding, BTreeSet<NodeId>>::new();
    for (finding, node) in reported {
        senders.entry(subject(&finding)).or_default().extend(node);
        *is_own.entry(finding).or_default() |= node.is_none();
    }
    let attribute = |(mut finding, is_own): (Finding, bool)| {
        if !is_own {
            let ids = &senders[&subject(&finding)];
            let noun = if ids.len() == 1 { "node" } else { "nodes" };
            let prefix = format!("{noun} {}: ", short_list(ids));
            if !finding.problem.starts_with(&prefix) {
                finding.problem.insert_str(0, &prefix);
            }
        }
        finding
    };
    is_own.into_iter().map(attribute).collect()
}

/// Returns the part of a finding whose senders are named together, so that equal problems remain one group. It includes
/// the path of a file, because the nodes' hosts use the same paths.
fn subject(finding: &Finding) -> Finding {
    let mut subject = finding.clone();
    if !subject.path.starts_with('/') {
        subject.path.clear();
    }
    subject
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;

    fn warning(path: &str, problem: &str) -> Finding {
        Code::OldFormatRetention.at(path, problem)
    }

    fn problems(findings: Vec<Finding>) -> Vec<String> {
        findings
            .into_iter()
            .map(|finding| finding.problem)
            .sorted()
            .collect()
    }

    #[test]
    fn node_is_named_once() {
        let reported = (warning("/data/a-0", "node 1: v0"), Some(NodeId(1)));
        assert_eq!(problems(merge(vec![reported])), ["node 1: v0"]);
    }

    #[test]
    fn finding_of_several_nodes_is_printed_once() {
        let mut findings = Findings::default();
        for id in [1, 2] {
            findings.add(
                Some(NodeId(id)),
                [warning("/data/a-0", "v0"), warning("topic/a", "v1")],
            );
        }
        assert_eq!(
            problems(findings.take_new()),
            ["nodes 1, 2: v0", "nodes 1, 2: v1"]
        );
        assert!(findings.take_new().is_empty());
        assert_eq!(findings.take_all().map(|it| it.len()), [0, 2]);
    }

    #[test]
    fn resumed_run_keeps_the_findings_of_steps_that_it_skips() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("findings.json");
        let mut first = Findings::load(&path).unwrap();
        for (number, title) in [(1, "prepare"), (2, "verify")] {
            first.begin_step(number, title);
            first.add(None, [warning("a", title)]);
        }
        first.save().unwrap();

        let mut second = Findings::load(&path).unwrap();
        second.begin_step(2, "verify");
        assert_eq!(problems(second.take_all().concat()), ["prepare"]);
        second.begin_step(1, "export");
        assert!(second.take_all().concat().is_empty());
    }

    #[test]
    fn warning_is_printed_once_in_an_attempt() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("findings.json");
        for (step, expected) in [(1, 1), (2, 0), (1, 1)] {
            let mut run = Findings::load(&path).unwrap();
            run.skip_earlier();
            run.begin_step(step, "check");

            run.add(None, [warning("a", "v0")]);

            assert_eq!(run.take_new().len(), expected);
            assert_eq!(run.take_all().map(|findings| findings.len()), [0, 1]);
            run.save().unwrap();
        }
    }

    #[test]
    fn blocker_fails_only_the_action_that_found_it() {
        let mut findings = Findings::default();
        findings.add(None, [Code::RevertCompression.at("a", "zstd")]);
        assert_eq!(findings.take_failure(), Some(Failure::Blockers(1)));
        assert_eq!(findings.take_failure(), None);
    }

    #[test]
    fn new_count_repeats_a_blocker_but_no_warning() {
        let mut findings = Findings::default();
        for (count, expected) in [("1 request", 1), ("2 requests", 0)] {
            findings.record(vec![(Origin::Counters("clients"), vec![warning("a", count)])]);
            assert_eq!(findings.take_new().len(), expected);
        }
        for count in ["1 request", "2 requests"] {
            let blocker = Code::RequestVersionRemoved.at("a", count);
            findings.record(vec![(Origin::Counters("clients"), vec![blocker])]);
            assert_eq!(findings.take_failure(), Some(Failure::Blockers(1)));
        }
    }

    #[test]
    fn repeated_check_prints_its_warning_once() {
        let mut findings = Findings::default();
        for expected in [1, 0] {
            findings.forget(&[Code::OldFormatRetention]);
            findings.add(None, [warning("a", "v0")]);
            assert_eq!(findings.take_new().len(), expected);
        }
    }

    #[test]
    fn finding_of_a_node_names_it_at_any_path() {
        let mut findings = Findings::default();
        for id in [1, 2] {
            findings.add(
                Some(NodeId(id)),
                [Code::RevertCompression.at(format!("a-{id}"), "zstd")],
            );
        }

        for reported in [findings.step_blockers(), findings.take_new()] {
            assert_eq!(problems(reported), ["nodes 1, 2: zstd"; 2]);
        }
    }

    #[test]
    fn finding_of_a_node_recommends_no_acceptance() {
        for (node, is_own) in [(Some(NodeId(1)), false), (None, true)] {
            let mut findings = Findings::default();

            findings.add(node, [Code::SettingsNotChecked.at("a", "b")]);

            assert_eq!(findings.remedies.contains(&Remedy::AcceptUnknownSettings), is_own);
        }
    }
}
