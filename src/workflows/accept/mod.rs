//! `--accept`: operator overrides for blockers, by code or by znode.

mod codes;

use std::str::FromStr;

use codes::Policy;
use kraft_bridge_migration::finding::{Finding, Severity};

/// An operator override for a blocker, parsed from `CODE` or `CODE@/znode` as for `--accept`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acceptance {
    code: String,
    /// The znode; `None` for all znodes.
    path: Option<String>,
}

impl FromStr for Acceptance {
    type Err = String;

    fn from_str(text: &str) -> Result<Acceptance, String> {
        let (code, path) = match text.split_once('@') {
            Some((code, path)) => (code, Some(path)),
            None => (text, None),
        };
        let policy = codes::policy(code).ok_or_else(|| {
            format!(
                "unknown blocker code {code:?}; valid codes: {}",
                codes::acceptable().join(", ")
            )
        })?;
        match (policy, path) {
            (Policy::Never(reason), _) => return Err(format!("{code} cannot be accepted: {reason}")),
            (Policy::PerZnode, None) => {
                return Err(format!("specify each znode to skip: {code}@/path"));
            }
            (Policy::PerZnode, Some(path)) if holds_leader_epochs(path) => {
                return Err(
                    "partitions cannot be migrated without their leader epochs; restore the znode or make \
                     it readable"
                        .to_owned(),
                );
            }
            _ => {}
        }
        Ok(Acceptance {
            code: code.to_owned(),
            path: path.map(str::to_owned),
        })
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
    pub(crate) fn covers_code(&self, code: &str) -> bool {
        self.code == code && self.path.is_none()
    }

    fn covers(&self, finding: &Finding) -> bool {
        self.code == finding.code && self.path.as_ref().is_none_or(|path| *path == finding.path)
    }
}

/// Downgrades the accepted blockers to warnings, keeping their suggested fix.
pub(crate) fn accept(findings: &mut [Finding], accepted: &[Acceptance]) {
    for finding in findings {
        let covered = accepted.iter().any(|acceptance| acceptance.covers(finding));
        if covered && finding.severity == Severity::Blocker {
            finding.severity = Severity::Warning;
            let effect = match codes::policy(finding.code) {
                Some(Policy::PerZnode) => "the unreadable data is not migrated",
                _ => "the problem remains",
            };
            finding.action = format!(
                "accepted with --accept {}, and {effect}. Otherwise: {}",
                finding.code,
                finding.action.trim_start_matches("refused: ")
            );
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

    fn blocker(path: &str, code: &'static str) -> Finding {
        Finding {
            severity: Severity::Blocker,
            path: path.to_owned(),
            code,
            problem: "odd".to_owned(),
            action: "refused: fix it".to_owned(),
        }
    }

    fn remaining_blockers(accepted: &str) -> Vec<String> {
        let mut findings = [
            blocker("/brokers/ids", "brokers-running"),
            blocker("/config/users/a", "undecodable"),
            blocker("/config/users/b", "undecodable"),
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
        let mut findings = [blocker("/brokers/ids", "brokers-running")];
        accept(&mut findings, &["brokers-running".parse().unwrap()]);
        assert_eq!(
            findings[0].action,
            "accepted with --accept brokers-running, and the problem remains. Otherwise: fix it"
        );
    }

    #[test]
    fn blockers_that_risk_silent_data_loss_are_rejected() {
        for text in [
            "no-cluster-id",
            "duplicate-topic-id",
            "topic-config-refused",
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
