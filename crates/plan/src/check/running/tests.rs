use std::path::Path;

use itertools::Itertools;

use super::*;
use crate::running::tests::described;

const BROKER: &str = "listeners=A://b:1\ninter.broker.listener.name=A\nlog.dirs=/d\n\
    listener.security.protocol.map=A:SASL_SSL,C:SASL_SSL\n";
const KRAFT: &str = "node.id=1\nprocess.roles=broker\ncontroller.listener.names=C\n\
    sasl.mechanism.controller.protocol=PLAIN\nsuper.users=User:a;User:node\n\
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";
const ZOOKEEPER: &str = "broker.id=1\nzookeeper.connect=z\nsuper.users=User:a\n\
    authorizer.class.name=kafka.security.authorizer.AclAuthorizer\n";

fn file(text: &str) -> Properties {
    Properties::decode(Path::new("next"), text.as_bytes()).unwrap()
}

fn node(config: &RunningConfig) -> RunningNode<'_> {
    RunningNode {
        id: NodeId(1),
        config,
        release: (4, 4),
        node_principals: &[],
    }
}

fn problems(running: &str, next: &str, release: ReleaseLine) -> String {
    let (config, principals) = (described(&format!("{BROKER}{running}")), ["User:node".to_owned()]);
    let node = RunningNode {
        node_principals: &principals,
        ..node(&config)
    };
    let mut findings = node.compare(&file(&format!("{BROKER}{next}")), release, None);
    findings.retain(|found| found.code != Code::DefaultChanged);
    findings
        .iter()
        .map(|found| format!("{:?} {}", found.severity, found.problem))
        .join("\n")
}

#[test]
#[rustfmt::skip]
fn revert_reports_each_change_with_both_values() {
    for (running, next, expected) in [
        ("", "", ""),
        ("log.message.timestamp.after.max.ms=9223372036854775807", "", ""),
        ("delegation.token.secret.key=${p:k}", "delegation.token.master.key=${p:k}", ""),
        ("process.roles=broker,controller\nlisteners=A://b:1,C://b:2", "", ""),
        ("log.retention.hours=-1", "", "Blocker node 1: log.retention.hours=-1 would become the default, 604800000"),
        ("", "listener.security.protocol.map=A:SASL_PLAINTEXT", "Blocker node 1: listener.security.protocol.map would change from A:SASL_SSL to A:SASL_PLAINTEXT"),
        ("log.dirs=/d,/e", "", "Blocker node 1: log.dirs would change from /d,/e to /d"),
        ("", "broker.id=2", "Blocker node 1: broker.id would change from 1 to 2"),
        ("", "super.users=User:a;User:b", "Blocker node 1: super.users would also contain User:b"),
        ("super.users=User:a;User:b", "", "Blocker node 1: super.users would no longer contain User:b"),
        ("", "allow.everyone.if.no.acl.found=true", "Blocker node 1: allow.everyone.if.no.acl.found=false would become true"),
        ("", "authorizer.class.name=", "Blocker node 1: org.apache.kafka.metadata.authorizer.StandardAuthorizer would become no authorizer"),
        ("ssl.key.password=a", "ssl.key.password=b", "Blocker node 1: ssl.key.password would differ from its old value"),
        ("ssl.key.password=?", "ssl.key.password=b", "Blocker node 1: ssl.key.password cannot be compared, because a value is hidden or comes from a config provider"),
        ("super.users=?", "", "Blocker node 1: super.users cannot be compared, because a value is hidden or comes from a config provider"),
        ("reporter.url=?", "reporter.url=u", "Warning node 1: reporter.url cannot be compared, because a value is hidden or comes from a config provider"),
        ("group.consumer.max.size=5", "", "Warning node 1: group.consumer.max.size=5 has no equivalent in the next release"),
    ] {
        assert_eq!(problems(&format!("{KRAFT}{running}"), &format!("{ZOOKEEPER}{next}"), (2, 8)), expected);
    }
}

#[test]
fn shorter_default_retention_of_an_old_release_is_a_change() {
    assert_eq!(
        problems(KRAFT, ZOOKEEPER, (1, 1)),
        "Blocker node 1: the default, 10080 would become the default, 1440"
    );
    assert_eq!(problems(KRAFT, ZOOKEEPER, (2, 1)), "");
}

#[test]
fn settings_of_a_mode_are_compared_within_that_mode() {
    for (mode, line) in [
        (KRAFT, "metadata.log.dir=/m"),
        (KRAFT, "listener.name.c.plain.sasl.jaas.config=x;"),
        (ZOOKEEPER, "zookeeper.set.acl=true"),
    ] {
        let running = format!("{mode}{line}");
        for next in [KRAFT, ZOOKEEPER] {
            assert_eq!(
                problems(&running, next, (3, 9)).starts_with("Blocker"),
                next == mode,
                "{line}"
            );
        }
    }
}

#[test]
fn protocol_version_may_only_be_raised() {
    let [low, high] =
        ["2.8", "3.9"].map(|version| format!("{ZOOKEEPER}inter.broker.protocol.version={version}"));
    assert_eq!(problems(&low, &high, (3, 9)), "");
    assert!(problems(&high, &low, (3, 9)).starts_with("Blocker"));
    assert!(problems(&high, ZOOKEEPER, (2, 8)).contains("Blocker node 1: Kafka 2.8 does not support"));
}

#[test]
fn controller_settings_return_to_the_brokers() {
    let controller = "process.roles=controller\nnum.io.threads=1\ndelete.topic.enable=false";
    assert_eq!(
        problems(controller, ZOOKEEPER, (2, 8)),
        "Blocker node 1: delete.topic.enable=false would become the default, true"
    );
}

#[test]
fn accepted_change_of_the_plan_does_not_cover_a_later_one() {
    let [planned, next] = ["log.retention.hours=48", "log.retention.hours=24"].map(file);
    for (running, code) in [
        ("log.retention.hours=48", Code::RetentionReduced),
        ("log.retention.hours=-1", Code::RestartChangesSetting),
    ] {
        assert_eq!(
            node(&described(running)).compare(&next, (3, 9), Some(&planned))[0].code,
            code
        );
    }
}

#[test]
fn edit_without_a_restart_is_reported_unless_the_next_file_has_it() {
    let (config, edited) = (described(""), file("log.retention.hours=-1"));
    assert_eq!(
        config.edits_on_host(NodeId(1), Path::new("f"), &edited, Some(&edited)),
        []
    );
    assert_eq!(
        config.edits_on_host(NodeId(1), Path::new("f"), &edited, Some(&file("")))[0].code,
        Code::FileNotInEffect
    );
}

#[test]
fn same_reference_is_compared_by_its_current_value() {
    let directory = tempfile::tempdir().unwrap();
    let values = directory.path().join("values");
    let next = file(&format!(
        "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n\
         log.retention.ms=${{f:{}:ms}}",
        values.display()
    ));
    for (content, expected) in [
        ("ms=-1", None),
        ("ms=1000", Some(Code::RestartChangesSetting)),
        ("", Some(Code::SettingsNotChecked)),
    ] {
        std::fs::write(&values, content).unwrap();
        let (mut config, mut process) = (described("log.retention.ms=-1"), RunningConfig::from_file(&next));
        process.add_references(&next);
        config.complete(&process);
        assert_eq!(
            node(&config)
                .compare(&next, (4, 4), None)
                .pop()
                .map(|found| found.code),
            expected
        );
    }
}

#[test]
fn override_of_a_start_command_is_reported_if_it_has_an_effect() {
    let config = described("log.retention.hours=9\nlog.retention.ms=1\nnum.io.threads=8\nsuper.users=?");
    let findings = node(&config).overrides(&file("log.retention.hours=9\nsuper.users=User:a"));
    assert_eq!(
        findings.iter().map(|found| &found.problem).join(""),
        "node 1 runs with log.retention.ms=1, but the file has no log.retention.ms"
    );
}

#[test]
fn older_release_has_other_defaults_and_lacks_dynamic_configs() {
    let mut config = described(KRAFT);
    config
        .dynamic
        .insert("max.connections".to_owned(), "500".to_owned());
    let text = node(&config)
        .compare(&file(ZOOKEEPER), (1, 1), None)
        .iter()
        .join("\n");
    for expected in [
        "max.connections=500 has no equivalent",
        "message.max.bytes from 1048588 to 1000012",
    ] {
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn producer_id_expiration_is_lost_only_if_it_differs_from_the_shared_one() {
    let problems = |millis: &str| {
        problems(
            &format!("{KRAFT}producer.id.expiration.ms={millis}"),
            ZOOKEEPER,
            (2, 8),
        )
    };
    assert_eq!(problems("604800000"), "");
    assert!(problems("1000").contains("has no equivalent"));
}

#[test]
fn start_command_must_not_shorten_retention() {
    let (config, next) = (
        RunningConfig::default(),
        file(&format!("{BROKER}{KRAFT}log.retention.hours=72")),
    );
    for (command, expected) in [
        (
            "{ argv[]=start f --override a=b --override log.retention.hours=1 ; }",
            1,
        ),
        ("start f --override \\\n 'log.retention.ms=1000'", 1),
        ("start f --override=log.retention.bytes=1", 1),
        (
            "start f --override log.retention.hours=-1 --override num.partitions=2",
            0,
        ),
        ("start f --override log.retention.hours=${HOURS} --override", 0),
    ] {
        assert_eq!(
            node(&config).shortened_retention(&next, command).len(),
            expected,
            "{command}"
        );
    }
}

#[test]
fn metrics_address_is_never_compared() {
    let lines = [
        "",
        "kraft.bridge.metrics.address=?",
        "kraft.bridge.metrics.address=127.0.0.1:9404",
    ];
    for (running, next) in lines
        .into_iter()
        .cartesian_product(["", "kraft.bridge.metrics.address=0.0.0.0:1"])
    {
        assert_eq!(
            problems(&format!("{KRAFT}{running}"), &format!("{KRAFT}{next}"), (4, 4)),
            ""
        );
        let config = described(running);
        assert!(config.is_complete());
        assert_eq!(node(&config).ineffective_edits(&file(next)), []);
    }
}

#[test]
fn revert_reports_no_default_that_the_node_overrides() {
    let key = "log.message.timestamp.after.max.ms";
    let is_reported = |running: &str| {
        let config = described(&format!("{BROKER}{running}"));
        let findings = node(&config).compare(&file(BROKER), (3, 9), None);
        findings.iter().any(|found| found.problem.contains(key))
    };
    assert!(is_reported(""));
    assert!(!is_reported(&format!("{key}={}", i64::MAX)));
}

#[test]
fn dropped_key_that_shortens_the_retention_is_harmful() {
    let config = described("log.retention.hours=9");
    let findings = node(&config).overrides(&file("log.retention.hours=9\nlog.retention.ms=-1"));
    assert_eq!(
        findings.iter().map(|it| it.code).collect_vec(),
        [Code::RetentionShortened]
    );
}

#[test]
#[rustfmt::skip]
fn dynamic_config_must_stay_in_effect() {
    for (key, dynamic, before, now, expected) in [
        ("log.retention.ms", "-1", "-1", "-1", None),
        ("log.retention.ms", "-1", "-1", "", Some(Code::RetentionShortened)),
        ("log.retention.ms", "1000", "1000", "", Some(Code::ChangedByRestart)),
        ("log.cleanup.policy", "compact", "compact", "delete", Some(Code::RetentionShortened)),
        // It was never in effect.
        ("num.partitions", "9", "1", "1", None),
        // `preflight` reports that Kafka 4 rejects it.
        ("log.segment.bytes", "100", "100", "1073741824", None),
    ] {
        let [before, now] = [before, now].map(|value| {
            let mut config = RunningConfig::default();
            config.in_effect.insert(key.to_owned(), value.to_owned());
            config
        });
        let dynamic = [(key.to_owned(), dynamic.to_owned())].into();
        let findings = node(&now).dropped_dynamic_configs(&dynamic, &before, &file(""));
        assert_eq!(findings.first().map(|it| it.code), expected, "{dynamic:?}");
    }
}

#[test]
fn reference_must_keep_its_value_in_a_restart() {
    let text = |[hours, rack, host]: [&str; 3]| {
        format!("log.retention.hours={hours}\nbroker.rack={rack}\nlisteners=A://{host}:1\n")
    };
    let next = file(&text(["${env:HOURS}", "${env:RACK}", "${env:POD_IP}"]));
    let mut before = described(&text(["720", "a", "10.0.0.1"]));
    before.complete(&RunningConfig::from_file(&next));

    for (values, expected) in [
        (["720", "a", "10.0.0.2"], None),
        (["24", "a", "10.0.0.1"], Some(Code::RetentionShortened)),
        (["720", "b", "10.0.0.1"], Some(Code::ChangedByRestart)),
        (["720", "${env:RACK}", "10.0.0.1"], Some(Code::ChangedByRestart)),
    ] {
        let mut started = described(&text(values));
        let in_effect = file(&text(values));
        started.in_effect = in_effect
            .with_prefix("")
            .map(|(key, value)| (key.into(), value.into()))
            .collect();
        let findings = node(&started).changed_references(&before, &next);
        assert_eq!(findings.iter().map(|it| it.code).at_most_one().unwrap(), expected);
    }
}
