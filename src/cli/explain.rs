//! `kraft-bridge explain`

use std::collections::BTreeMap;
use std::fmt;

use anyhow::ensure;
use clap::Args;
use kraft_bridge_diagnostics::{BlockerCode, Class, Code, CodeInfo};
use kraft_bridge_migration::diff::Rule;
use kraft_bridge_terminal::{Diagnostic, Output};
use serde::{Serialize, Serializer};

use super::Outcome;

/// Explain a finding's code: its impact and its fix.
#[derive(Debug, Args)]
pub(crate) struct Explain {
    /// The code in brackets, as in `error[no-cluster-id]`.
    code: String,
}

impl Explain {
    pub(super) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        out.print(&Explanations(find(&self.code)?))?;
        Ok(Outcome::Done)
    }
}

/// Returns the rows of a code, which may be written as in a finding or in `--accept`.
fn find(text: &str) -> anyhow::Result<Vec<CodeInfo>> {
    let code = text.split(['[', ']']).nth(1).unwrap_or(text);
    let code = code.split_once('@').map_or(code, |(code, _)| code);
    let findings = Code::ALL.iter().map(|code| code.info());
    let rows = findings.chain(BlockerCode::ALL.iter().map(|code| code.info()));
    let rules = Rule::ALL.iter().copied().map(rule_row);
    // No partial match: `rehearse` prints `error[quorum]`, and the fix of `other-quorum` deletes znodes.
    let found: Vec<_> = rows
        .copied()
        .chain(rules)
        .filter(|row| row.name == code)
        .collect();
    ensure!(
        !found.is_empty(),
        "{code:?} is not the code of a finding. The checks of `rehearse` are in docs/guides/rehearse.md"
    );
    Ok(found)
}

/// Returns a row for a rule, which reports print like the code of a finding.
fn rule_row(rule: Rule) -> CodeInfo {
    let fix = match rule {
        Rule::NotRepresentable => "before a rollback, remove the entry or give the resource another name",
        Rule::AuthorizerDifference => Code::WildcardAclNotEnforced.info().fix,
        Rule::LeaderFenced => "start the brokers in KRaft mode, and verify again",
        Rule::PendingDeletion => Code::TopicPendingDeletion.info().fix,
        Rule::NoState => Code::PartitionWithoutState.info().fix,
        _ => "",
    };
    CodeInfo {
        name: rule.name(),
        class: Class::Info,
        summary: "a rule with which `verify` explains a difference",
        impact: "the difference is listed as explained, and the verdict can still be `equal`",
        fix,
        note: rule.text(),
        ..CodeInfo::DEFAULT
    }
}

struct Explanations(Vec<CodeInfo>);

impl fmt::Display for Explanations {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let diagnostics = self.0.iter().map(|row| {
            let headline = Diagnostic::new(row.class.severity(), row.summary).title(row.name);
            row.explanation()
                .fold(headline, |all, (label, text)| all.line(label, text))
        });
        f.write_str(&itertools::join(diagnostics, "\n"))
    }
}

impl Serialize for Explanations {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(|row| {
            let headline = [("code", row.name.to_owned()), ("summary", row.summary.to_owned())];
            row.explanation().chain(headline).collect::<BTreeMap<_, _>>()
        }))
    }
}
