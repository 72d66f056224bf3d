//! Compares the evidence with the target release, and reports how much it covers.

use std::collections::BTreeMap;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Code, Finding, downgrade_blockers, name_brokers};
use kraft_bridge_plan::Plan;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::span;

use super::evidence::Broker;
use super::{Evidence, PATH, failures, versions};
use crate::{Expected, Origin, Verdict};

/// The uptime below which the counters can miss a daily job.
const DAY_MS: i64 = 24 * 3_600_000;

/// The comparison of the evidence with the target release.
#[derive(Debug)]
pub struct Assessment {
    /// The failing clients, and the extent of the check. No blocker is accepted yet.
    pub findings: Vec<Finding>,
    /// The uptime that the counters cover; `None` unless all brokers were checked.
    pub uptime: Option<String>,
}

/// Judges an assessment during a migration.
pub(crate) fn verdict(expected: Expected<'_>, assessment: Assessment) -> Verdict {
    let mut findings = expected.accept(assessment.findings);
    // A client must not keep a stopped broker down. A rolling restart is blocked before its next stop.
    let mut brokers = expected.manifest.brokers();
    if brokers.any(|node| expected.position.down.contains(&node.id)) {
        downgrade_blockers(&mut findings);
    }
    expected.verdict(Origin::Counters(PATH), findings)
}

/// Reports the clients that will fail. `files` are the brokers' original configurations.
pub(crate) fn assess(plan: &Plan, files: &[Properties], evidence: &Evidence) -> Assessment {
    let mut findings = versions::findings(plan, files, evidence);
    findings.extend(failures::findings(&plan.manifest, files, evidence));
    let (mut checked, mut gaps) = (BTreeMap::new(), BTreeMap::<&str, Vec<NodeId>>::new());
    for id in plan.manifest.brokers().map(|node| node.id) {
        let reason = match evidence.brokers.get(&id) {
            Some(broker) if broker.is_checked => {
                checked.insert(id, broker);
                continue;
            }
            Some(broker) => broker
                .gap
                .as_deref()
                .unwrap_or("a restart has reset the counters"),
            None => "no metrics were read",
        };
        gaps.entry(reason).or_default().push(id);
    }
    let (uptime, is_complete) = (uptime(&checked), gaps.is_empty());
    for (reason, ids) in gaps {
        findings.push(Code::ClientsNotChecked.at(
            PATH,
            format!("the clients of {} were not checked: {reason}", brokers(ids)),
        ));
    }
    let mut report = |code: Code, key, applies: fn(&Broker) -> bool, problem: &str| {
        let ids = Vec::from_iter(checked.iter().filter(|(_, it)| applies(it)).map(|(id, _)| *id));
        if !ids.is_empty() {
            findings.push(code.at_key(PATH, key, format!("the metrics of {} {problem}", brokers(ids))));
        }
    };
    let compared = format!("were compared with Kafka {} ({uptime})", plan.manifest.release);
    report(Code::ClientsChecked, "requests", |_| true, &compared);
    let recent = format!("may lack clients that run once a day ({uptime})");
    report(
        Code::ClientsPartlyChecked,
        "uptime",
        |it| it.uptime < Some(DAY_MS),
        &recent,
    );
    let unnamed = "lack clientSoftwareVersion, which shows old releases of librdkafka";
    report(
        Code::ClientsPartlyChecked,
        "software",
        |it| !it.has_software,
        unnamed,
    );
    let saved = "are from a file, which lacks the requests since it was saved";
    report(Code::ClientsPartlyChecked, "file", |it| it.is_saved, saved);
    Assessment {
        findings,
        uptime: is_complete.then_some(uptime),
    }
}

fn uptime(checked: &BTreeMap<NodeId, &Broker>) -> String {
    let uptimes = || checked.values().map(|broker| broker.uptime);
    let [shortest, longest] = [uptimes().min(), uptimes().max()].map(|it| it.flatten().map(span));
    match shortest.zip(longest) {
        Some((shortest, longest)) if shortest != longest => format!("uptime {shortest} to {longest}"),
        Some((uptime, _)) => format!("uptime {uptime}"),
        None => "uptime unknown".to_owned(),
    }
}

pub(super) fn brokers(ids: impl IntoIterator<Item = NodeId>) -> String {
    name_brokers(&Vec::from_iter(ids))
}
