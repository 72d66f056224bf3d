use std::path::Path;

use kraft_bridge_config::Properties;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_plan::sequencer::testing::manifest;
use kraft_bridge_plan::{Method, Plan};
use kraft_bridge_protocol::{NodeId, Timestamp};

use super::*;

/// Adds a read of broker 1 with these requests, versions and counts.
fn read(evidence: &mut Evidence, second: i64, is_reset: bool, counts: &[(&str, i16, u64)]) {
    let lines = counts.iter().chain(&[("ApiVersions", 3, 1)]).map(|(request, version, count)| {
        format!("kafka_network_requestmetrics_requests_total{{request=\"{request}\",version=\"{version}\"}} {count}")
    });
    let metrics = Metrics::decode(&itertools::join(lines, "\n"), Timestamp(second * 1000));
    evidence.add_metrics(NodeId(1), metrics.unwrap(), is_reset);
}

fn evidence_of(text: &str) -> Evidence {
    let mut evidence = Evidence::default();
    evidence.add_metrics(NodeId(1), Metrics::decode(text, Timestamp(0)).unwrap(), false);
    evidence
}

fn findings(evidence: &Evidence, config: &str, code: Code) -> Vec<Finding> {
    let plan = Plan {
        view: Default::default(),
        path: "plan".into(),
        manifest: manifest(Method::Online, 1, &[9]),
    };
    let file = Properties::decode(Path::new("server.properties"), config.as_bytes()).unwrap();
    let mut findings = assess(&plan, &[file], evidence).findings;
    findings.retain(|finding| finding.code == code);
    findings
}

#[track_caller]
fn assert_blocker(evidence: &Evidence, expected: &str) {
    let found = findings(evidence, "", Code::RequestVersionRemoved);
    assert!(
        matches!(&found[..], [it] if it.severity == Severity::Blocker && it.problem.contains(expected)),
        "{found:?}"
    );
}

#[test]
fn count_is_found_in_every_naming_and_format() {
    let mbean = "kafka.network:name=RequestsPerSec,request=Fetch,type=RequestMetrics,version=3";
    let series = |rest: &str| format!("kafka_network_requestmetrics_{rest} 1.2E1");
    for text in [
        series(r#"Count{name="RequestsPerSec",request="Fetch",version="3"}"#),
        series(r#"requests_total{request="Fetch",version="3",}"#),
        series(r#"requestspersec{request="Fetch",version="3"}"#),
        series(r#"requestspersec_count{request="Fetch, version=3"}"#),
        format!("{mbean}:Count=12\n{mbean}:MeanRate=99"),
        format!("{mbean}:Count,\"12\""),
        format!("{mbean}:Count\t12"),
        format!("\"time\",\"{mbean}:Count\"\n1,11\n2,12\n"),
        format!(r#"{{"request":{{"mbean":"{mbean}","attribute":"Count"}},"value":12}}"#),
        format!(r#"[{{"status":404}},{{"value":{{"{mbean}":{{"Count":12}}}}}}]"#),
    ] {
        let evidence = evidence_of(&text);
        assert_blocker(&evidence, "Fetch v3: 12 requests on broker 1");
        // A source with only some requests proves nothing about the others.
        assert_eq!(findings(&evidence, "", Code::ClientsNotChecked).len(), 1);
    }
}

#[test]
fn request_with_responses_but_no_counter_shows_a_gap() {
    let evidence = evidence_of(
        "kafka_network_requestmetrics_errors_total{error=\"NONE\",request=\"Produce\"} 9\n\
         kafka_network_requestmetrics_requests_total{request=\"ApiVersions\",version=\"0\"} 1",
    );
    assert_eq!(findings(&evidence, "", Code::ClientsNotChecked).len(), 1);
}

#[test]
fn unusable_output_is_an_error() {
    for text in [
        "",
        "<html>",
        "{",
        r#"{"status":403}"#,
        "jmx_scrape_error 1.0",
        "\"time\",\"a\"\n",
    ] {
        assert!(Metrics::decode(text, Timestamp(0)).is_err(), "{text}");
    }
}

#[test]
fn count_has_a_trend_and_survives_restarts() {
    let mut evidence = Evidence::default();
    for (second, count, expected) in [
        (0, 5, "unknown trend"),
        (6, 8, "still rising (3 more"),
        (7, 8, "still rising"),
        (66, 8, "unchanged for 1 min"),
        (126, 0, "8 requests on broker 1, unchanged for 2 min"),
        (130, 8, "16 requests on broker 1, still rising"),
    ] {
        read(&mut evidence, second, false, &[("OffsetCommit", 1, count)]);
        assert_blocker(&evidence, expected);
    }
}

#[test]
fn version_that_rises_again_needs_another_acceptance() {
    let mut evidence = Evidence::default();
    for (second, count, key) in [
        (0, 5, "Fetch-v3"),
        (6, 8, "Fetch-v3"),
        (60, 8, "Fetch-v3"),
        (70, 9, "Fetch-v3-again-1"),
        (80, 10, "Fetch-v3-again-1"),
    ] {
        read(&mut evidence, second, false, &[("Fetch", 3, count)]);
        assert_eq!(
            findings(&evidence, "", Code::RequestVersionRemoved)[0].key(),
            Some(key)
        );
    }
}

#[test]
fn read_after_a_restart_adds_blockers_but_completes_no_check() {
    let mut evidence = evidence_of("kafka_network_requestmetrics_requests_total{request=\"ApiVersions\"} 1");
    read(&mut evidence, 1, true, &[("Produce", 2, 1), ("Produce", 3, 1)]);
    assert_blocker(&evidence, "Produce v2");
    assert_eq!(findings(&evidence, "", Code::ClientsNotChecked).len(), 1);
}

#[test]
fn requests_of_brokers_are_no_blocker() {
    let mut evidence = Evidence::default();
    let counts = [
        ("Fetch", 3, 9),
        ("FetchFollower", 3, 8),
        ("OffsetForLeaderEpoch", 1, 1),
        ("WriteTxnMarkers", 0, 1),
    ];
    read(&mut evidence, 0, false, &counts);
    let found = findings(
        &evidence,
        "inter.broker.protocol.version=2.0",
        Code::RequestVersionRemoved,
    );
    assert!(matches!(&found[..], [it] if it.severity == Severity::Warning));
    assert_blocker(&evidence, "OffsetForLeaderEpoch v1");
}

#[test]
fn old_librdkafka_is_a_blocker_only_if_it_must_use_scram() {
    for (version, protocol, mechanisms, expected) in [
        ("2.6.0", "SASL_SSL", "SCRAM-SHA-512", Some(Severity::Blocker)),
        (
            "2.6.0",
            "SASL_SSL",
            "PLAIN, SCRAM-SHA-512",
            Some(Severity::Warning),
        ),
        ("2.6.0", "SSL", "SCRAM-SHA-512", None),
        ("2.10.0", "SASL_SSL", "SCRAM-SHA-512", None),
        ("2.0.0-rdkafka-1.7.0", "SSL", "", Some(Severity::Warning)),
    ] {
        let evidence = evidence_of(&format!(
            r#"c{{client_software_name="librdkafka",client_software_version="{version}",listener="A"}} 0"#
        ));
        let config = format!(
            "listener.security.protocol.map=A:{protocol}\nlistener.name.a.sasl.enabled.mechanisms={mechanisms}"
        );
        let found = findings(&evidence, &config, Code::ClientIncompatible);
        assert_eq!(
            found.first().map(|it| it.severity),
            expected,
            "{version} {config}"
        );
    }
}

#[test]
fn text_log_names_the_clients_and_shows_timeout_zero() {
    let mut evidence = Evidence::default();
    for id in ["kraft-bridge", "shop"] {
        assert!(evidence.add_log_line(&format!(
            "Completed request:RequestHeader(apiKey=DELETE_TOPICS, apiVersion=0, clientId={id}, correlationId=1) -- \
             {{topics=[a],timeout=0}},response:{{}} from connection 10.0.0.1:9092-10.0.0.7:4000-3;totalTime:1,\
             principal:User:CN=a,O=b,listener:SSL (kafka.request.logger)"
        )));
    }
    assert_blocker(&evidence, "has client id \"shop\" at 10.0.0.7 as User:CN=a,O=b");
    assert_eq!(
        findings(&evidence, "", Code::ClientIncompatible)[0].key(),
        Some("timeout-0")
    );
}

#[test]
fn mirror_maker_is_reported_only_for_kafka_4() {
    let topics = ["mm2-offset-syncs.b.internal".to_owned()];
    assert_eq!(topic_findings(Release::V4_0, topics.iter()).len(), 1);
    assert!(topic_findings(Release::V3_9, topics.iter()).is_empty());
}

#[test]
fn reader_of_the_offsets_topic_is_reported() {
    for (text, expected) in [
        (
            "kafka.server:name=BytesOutPerSec,topic=TOPIC,type=BrokerTopicMetrics:Count=7",
            1,
        ),
        (
            r#"kafka_server_brokertopicmetrics_bytesout_total{topic="TOPIC"} 7"#,
            1,
        ),
        (
            r#"kafka_server_brokertopicmetrics_bytesout_total{topic="TOPIC"} 0"#,
            0,
        ),
        (
            r#"kafka_server_brokertopicmetrics_bytesin_total{topic="TOPIC"} 7"#,
            0,
        ),
        (
            r#"kafka_server_brokertopicmetrics_bytesout_total{topic="orders"} 7"#,
            0,
        ),
    ] {
        let evidence = evidence_of(&text.replace("TOPIC", "__consumer_offsets"));
        assert_eq!(
            findings(&evidence, "", Code::ClientIncompatible).len(),
            expected,
            "{text}"
        );
    }
}
