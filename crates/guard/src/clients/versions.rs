//! Findings about removed request versions.

use itertools::Itertools;
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::INTER_BROKER_PROTOCOL_VERSION;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_plan::{Node, Plan, quoted};
use kraft_bridge_protocol::text::{counted, grouped, shell_quoted, span};

use super::evidence::{Counter, QUIET_MS_MIN, version_subject};
use super::judge::brokers;
use super::{Evidence, FAILURES, PATH, REMOVED, Removed, Sign};

/// The requests that followers send in the version of their protocol, and that metrics do not count separately.
const OF_FOLLOWERS: [&str; 2] = ["ListOffsets", "OffsetForLeaderEpoch"];

pub(super) fn findings(plan: &Plan, files: &[Properties], evidence: &Evidence) -> Vec<Finding> {
    let manifest = &plan.manifest;
    let source: Option<KafkaVersion> = manifest.source_release.parse().ok();
    let protocols = files
        .iter()
        .filter_map(|file| file.get(INTER_BROKER_PROTOCOL_VERSION)?.trim().parse().ok());
    let protocol = protocols.chain(source).min();
    let (mut findings, mut unidentified) = (Vec::new(), None);
    let rows = REMOVED.iter().filter(|row| row.since <= manifest.release);
    for (row, version) in rows.flat_map(|row| (0..row.lowest).map(move |version| (row, version))) {
        let Some(mut finding) = describe(plan, evidence, row, version) else {
            continue;
        };
        let subject = version_subject(row.request, version);
        let (counters, is_logged) = (
            evidence.counters(&subject),
            evidence.senders.contains_key(&subject),
        );
        let lacks_newer = |release: Option<KafkaVersion>| release.is_some_and(|it| it < row.introduced);
        if !is_logged && OF_FOLLOWERS.contains(&row.request) && lacks_newer(protocol) {
            finding.severity = Severity::Warning;
            finding.problem += ". The brokers themselves send it with their inter.broker.protocol.version";
        } else if counters.is_empty() && lacks_newer(source) {
            finding.severity = Severity::Warning;
            finding.problem += ". Current clients send it too, if the broker supports no later version";
        } else if !is_logged {
            unidentified = unidentified.or(counters.keys().find_map(|id| manifest.node(*id)));
        }
        findings.push(finding);
    }
    findings.extend(unidentified.and_then(|node| log_commands(plan, node, source?)));
    findings
}

/// Returns the blocker for a version, or `None` if no client has sent it.
fn describe(plan: &Plan, evidence: &Evidence, row: &Removed, version: i16) -> Option<Finding> {
    let (request, release, subject) = (
        row.request,
        plan.manifest.release,
        version_subject(row.request, version),
    );
    let counters = evidence.counters(&subject);
    let mut facts = Vec::new();
    if !counters.is_empty() {
        let total = counters.values().map(|it| it.total).fold(0, u64::saturating_add);
        let trend = trend(&counters.values().copied().collect_vec());
        facts.push(format!(
            "{} on {}, {trend}",
            counted(total, "request", "requests"),
            brokers(counters.into_keys())
        ));
    }
    facts.extend(
        evidence
            .libraries
            .get(&subject)
            .map(|it| format!("from {}", it.iter().join(", "))),
    );
    facts.extend(evidence.sent_by(&subject));
    if facts.is_empty() {
        return None;
    }
    let problem = format!(
        "Kafka {release} rejects {request} v{version}: {}",
        facts.join("; ")
    );
    let mut finding = Code::RequestVersionRemoved.at_key(PATH, &evidence.key(&subject), problem);
    let mut impact = format!("every such {request} request fails: {}", finding.impact);
    for failure in FAILURES {
        if matches!(failure.sign, Sign::Sends(sent) if sent.contains(&(request, version))) {
            impact += &format!(". If it is {}, {}", failure.client, failure.symptom);
            *finding.fix.to_mut() += &format!(". For {}, {}", failure.client, failure.remedy);
        }
    }
    finding.impact = impact.into();
    Some(finding)
}

fn trend(counters: &[&Counter]) -> String {
    let recent = counters.iter().filter(|it| it.unchanged_for < QUIET_MS_MIN);
    let increase = recent.map(|it| it.increase).fold(0, u64::saturating_add);
    match counters.iter().map(|it| it.unchanged_for).min() {
        _ if increase > 0 => format!(
            "still rising ({} more than at an earlier read)",
            grouped(increase)
        ),
        Some(quiet @ 1..) => format!("unchanged for {}", span(quiet)),
        _ => "with an unknown trend after one read".to_owned(),
    }
}

/// Returns the commands that switch a broker's request log on and off.
fn log_commands(plan: &Plan, node: &Node, source: KafkaVersion) -> Option<Finding> {
    let server = shell_quoted(&node.broker.as_ref()?.to_string());
    let (id, client) = (node.id, quoted(&plan.broker_client()));
    let set = |level| {
        if source.line() < (2, 4) {
            format!(
                "`setLogLevel(kafka.request.logger, {level})` on broker {id}'s MBean `kafka:type=kafka.Log4jController`"
            )
        } else {
            format!(
                "`kafka-configs.sh --bootstrap-server {server} --command-config {client} --alter --entity-type \
                 broker-loggers --entity-name {id} --add-config kafka.request.logger={level}`"
            )
        }
    };
    // At INFO, Kafka 3.9 logs only the versions that Kafka 4 has removed.
    let (on, off) = (
        set(if source.line() < (3, 9) { "DEBUG" } else { "INFO" }),
        set("WARN"),
    );
    Some(Code::ClientNotIdentified.summary_at(PATH).with_fix(format!(
        "switch the log on with {on} and, once the count has risen, off with {off}. Then run `kraft-bridge plan \
         --refresh {} --request-log kafka-request.log`",
        quoted(&plan.path)
    )))
}
