//! `--accept`: operator overrides for blockers, by code or by znode.

use std::str::FromStr;

use kraft_bridge_migration::finding::{Accept, Class, Code, Finding, Severity};
use kraft_bridge_plan::Manifest;

/// An operator override for a blocker, parsed from `CODE`, `CODE@/znode` or `CODE@KEY` as for `--accept`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acceptance {
    code: Code,
    /// The znode, file or configuration key; `None` for all.
    path: Option<String>,
}

impl FromStr for Acceptance {
    type Err = String;

    fn from_str(text: &str) -> Result<Acceptance, String> {
        let (code, path) = match text.split_once('@') {
            Some((code, path)) => (code, Some(path)),
            None => (text, None),
        };
        let known = Code::from_name(code).and_then(|code| Some((code, policy(code)?)));
        let (code, policy) = known.ok_or_else(|| {
            let acceptable = Code::ALL
                .iter()
                .filter(|code| matches!(policy(**code), Some(Accept::ByCode | Accept::PerZnode)));
            let names: Vec<&str> = acceptable.map(|code| code.name()).collect();
            format!("unknown blocker code {code:?}; valid codes: {}", names.join(", "))
        })?;
        match (policy, path) {
            (Accept::Never(reason), _) => return Err(format!("{code} cannot be accepted: {reason}")),
            (Accept::PerZnode, None) => {
                return Err(format!("specify each znode to skip: {code}@/path"));
            }
            (Accept::PerZnode, Some(path)) if holds_leader_epochs(path) => {
                return Err(
                    "partitions cannot be migrated without their leader epochs; restore the znode or make \
                     it readable"
                        .to_owned(),
                );
            }
            _ => {}
        }
        Ok(Acceptance {
            code,
            path: path.map(str::to_owned),
        })
    }
}

/// Parses the blockers that a plan accepts.
///
/// # Errors
///
/// Fails if `plan.json` has an entry that `--accept` would reject.
pub(crate) fn parse_accepted(manifest: &Manifest) -> anyhow::Result<Vec<Acceptance>> {
    let accepted: Result<_, String> = manifest.accepted.iter().map(|text| text.parse()).collect();
    accepted.map_err(|error| anyhow::anyhow!("plan.json: {error}"))
}

/// Returns how a blocker can be accepted; `None` if the code is not a blocker.
fn policy(code: Code) -> Option<Accept> {
    match code.info().class {
        Class::Blocker(accept) => Some(accept),
        Class::Warning | Class::Info => None,
    }
}

/// Returns true if partition states are at or below `path`. A topic can only be skipped as a whole.
fn holds_leader_epochs(path: &str) -> bool {
    let mut segments = path.split('/').filter(|segment| !segment.is_empty());
    match (segments.next(), segments.next(), segments.next()) {
        (Some("brokers"), None | Some("topics"), None) => true,
        (Some("brokers"), Some("topics"), Some(_)) => segments.next().is_some(),
        _ => false,
    }
}

impl Acceptance {
    /// Returns true if all blockers with this code are accepted.
    pub(crate) fn covers_code(&self, code: Code) -> bool {
        self.code == code && self.path.is_none()
    }

    fn covers(&self, finding: &Finding) -> bool {
        let is_at = |path: &String| *path == finding.path || Some(path.as_str()) == finding.key();
        self.code == finding.code && self.path.as_ref().is_none_or(is_at)
    }
}

/// Downgrades the accepted blockers to warnings, keeping their suggested fix.
pub(crate) fn accept(findings: &mut [Finding], accepted: &[Acceptance]) {
    for finding in findings {
        let covered = accepted.iter().any(|acceptance| acceptance.covers(finding));
        if covered && finding.severity == Severity::Blocker {
            finding.severity = Severity::Warning;
            let effect = match policy(finding.code) {
                Some(Accept::PerZnode) => "the unreadable data is not migrated",
                _ => "the problem remains",
            };
            finding.fix = format!(
                "accepted with --accept {}, and {effect}. Otherwise: {}",
                finding.code, finding.fix
            )
            .into();
        }
    }
}

/// Returns the number of blockers.
pub(crate) fn count_blockers(findings: &[Finding]) -> usize {
    findings
        .iter()
        .filter(|finding| finding.severity == Severity::Blocker)
        .count()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn remaining_blockers(accepted: &str) -> Vec<String> {
        let mut findings = [
            Code::BrokersRunning.at("/brokers/ids", "problem"),
            Code::Undecodable.at("/config/users/a", "problem"),
            Code::Undecodable.at("/config/users/b", "problem"),
        ];
        accept(&mut findings, &[accepted.parse().unwrap()]);
        let remaining = findings
            .iter()
            .filter(|finding| finding.severity == Severity::Blocker);
        remaining.map(|finding| finding.path.clone()).collect()
    }

    #[test]
    fn code_accepts_all_znodes_and_path_only_one() {
        assert_eq!(
            remaining_blockers("brokers-running"),
            ["/config/users/a", "/config/users/b"]
        );
        assert_eq!(
            remaining_blockers("undecodable@/config/users/b"),
            ["/brokers/ids", "/config/users/a"]
        );
    }

    #[test]
    fn accepted_finding_keeps_its_remedy() {
        let mut findings = [Code::BrokersRunning.at("/brokers/ids", "problem")];
        accept(&mut findings, &["brokers-running".parse().unwrap()]);
        let fix = Code::BrokersRunning.info().fix;
        assert_eq!(
            findings[0].fix,
            format!("accepted with --accept brokers-running, and the problem remains. Otherwise: {fix}")
        );
    }

    #[test]
    fn blockers_that_risk_silent_data_loss_are_rejected() {
        for text in [
            "no-cluster-id",
            "duplicate-topic-id",
            "topic-config-rejected",
            "config-value-too-long",
            "undecodable",
            "unreadable",
            "undecodable@/brokers/topics/orders/partitions/0/state",
            "unreadable@/brokers/topics/orders/partitions/0",
            "unreadable@/brokers/topics/orders/partitions",
            "unreadable@/brokers/topics",
            "unreadable@/brokers",
        ] {
            assert!(text.parse::<Acceptance>().is_err(), "{text}");
        }
        for text in ["undecodable@/brokers/topics/orders", "unreadable@/brokers/seqid"] {
            assert!(text.parse::<Acceptance>().is_ok(), "{text}");
        }
    }
}
