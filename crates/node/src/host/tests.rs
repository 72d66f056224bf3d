//! The files for the layouts of public roles, packages and tutorials, and their removal.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use kraft_bridge_protocol::NodeId;

use super::archive::Archive;
use super::ledger::{File, Kind, Ledger};
use super::*;
use crate::kafka::variables::Variables;

const JAAS: &str = "-Djava.security.auth.login.config=/etc/kafka/jaas.conf";
const AGENT: &str = "-javaagent:/opt/jmx-1.0.1.jar=7071:/opt/rules.yml";

fn variables(pairs: &[(&str, &str)]) -> Variables {
    pairs
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_string()))
        .collect()
}

/// Returns a broker whose unit sets some variables, to which scripts add the `exported` ones and further `options`.
fn broker(unit: &[(&str, &str)], exported: &[(&str, &str)], options: &str) -> Definition {
    let all = variables(&[unit, exported, &[("PWD", "/"), ("INVOCATION_ID", "1")]].concat());
    let broker = Broker {
        options: environment::options(&all)
            .chain(options.split_whitespace())
            .map(str::to_owned)
            .collect(),
        variables: all,
        start_script: Some("/k/bin/kafka-server-start.sh".into()),
        unit: Unit {
            variables: variables(unit),
            ..Unit::default()
        },
        ..Broker::default()
    };
    Definition {
        id: NodeId(1),
        unit: "kafka.service".to_owned(),
        cluster_id: "one".to_owned(),
        broker,
        role: Role::Broker {
            adopted: Vec::new(),
            controllers: vec!["kafka-controller.service".to_owned()],
            uses_zookeeper: false,
        },
        software: Software::Release(Archive {
            name: "kafka_2.13-4.4.0".to_owned(),
            ..Archive::default()
        }),
        config: Content::default(),
    }
}

fn controller(broker: Definition, copies: Option<&[&str]>) -> Definition {
    let copies = copies.map(|paths| paths.iter().map(PathBuf::from).collect());
    let role = Role::Controller(Controller {
        port_offset: 10,
        directories: Vec::new(),
        copies,
    });
    Definition {
        role,
        unit: "kafka-controller.service".to_owned(),
        ..broker
    }
}

/// Returns the assignments in the environment file, and the unit or drop-in.
fn render(definition: &Definition, java: &str) -> anyhow::Result<(Vec<String>, String)> {
    let variables = render::variables(definition, java.as_ref(), java != "/usr/bin/java");
    let files = render::files(
        definition,
        &render::command(definition, java.as_ref()),
        &variables,
        false,
    )?;
    let text = |file: &File| String::from_utf8(file.content.clone()).unwrap();
    Ok((
        text(&files[1])
            .lines()
            .skip(1)
            .map(|line| line.replace('"', ""))
            .collect(),
        text(&files[2]),
    ))
}

#[test]
fn only_what_the_old_scripts_supplied_is_written() {
    let definition = broker(
        &[
            ("KAFKA_HEAP_OPTS", "-Xmx6G  -Xms6G"),
            ("KAFKA_OPTS", JAAS),
            ("JMX_PORT", "9990"),
        ],
        &[(
            "KAFKA_LOG4J_OPTS",
            "-Dkafka.logs.dir=/k/bin/../logs -Dlog4j.configuration=file:/k/log4j.properties",
        )],
        "-server -XX:+UseG1GC -Xlog:gc*:file=/k/kafkaServer-gc.log -Dcom.sun.management.jmxremote \
         -Dcom.sun.management.jmxremote.port=9990 -Dcom.sun.management.jmxremote.rmi.port=9990",
    );
    let (variables, drop_in) = render(&definition, "/usr/bin/java").unwrap();
    assert_eq!(
        variables,
        [
            "KAFKA_LOG4J_OPTS=-Dlog4j.configuration=file:/k/log4j.properties",
            "LOG_DIR=/k/bin/../logs"
        ]
    );
    for line in [
        "After=kafka-controller.service",
        "Type=simple",
        "ExecStart=/opt/kafka_2.13-4.4.0/bin/kafka-server-start.sh /etc/kafka/node-1.properties",
        "ExecStop=",
    ] {
        assert!(drop_in.lines().any(|actual| actual == line), "{line}");
    }
}

#[test]
fn options_of_an_edited_script_and_variables_of_a_wrapper_are_kept() {
    let definition = broker(
        &[],
        &[("TOKEN", "made-up")],
        &format!("-Xmx4G {AGENT} --add-opens a/b=C"),
    );
    let options = format!("KAFKA_OPTS={AGENT} --add-opens=a/b=C");
    assert_eq!(
        render(&definition, "/usr/bin/java").unwrap().0,
        ["KAFKA_HEAP_OPTS=-Xmx4G", &options, "TOKEN=made-up"]
    );
}

#[test]
fn options_of_java_8_are_removed_only_for_another_java() {
    let tuning = "-XX:+UseConcMarkSweepGC -XX:+UseParNewGC -XX:MaxPermSize=48m -XX:+PrintGCDateStamps -XX:+UseGCLogFileRotation -Xss1m";
    let definition = broker(&[("KAFKA_JVM_PERFORMANCE_OPTS", tuning)], &[], "");
    assert_eq!(
        render(&definition, "/jvm/17/bin/java").unwrap().0,
        ["JAVA_HOME=/jvm/17", "KAFKA_JVM_PERFORMANCE_OPTS=-Xss1m"]
    );
    assert_eq!(render(&definition, "/usr/bin/java").unwrap().0, [""; 0]);
}

#[test]
fn later_edit_of_the_unit_replaces_the_recorded_options() {
    let old = broker(&[("KAFKA_OPTS", AGENT)], &[("KAFKA_HEAP_OPTS", "-Xmx1G")], "").broker;
    let unit = variables(&[("KAFKA_OPTS", JAAS), ("KAFKA_HEAP_OPTS", "-Xmx2G")]);
    assert_eq!(
        environment::of_broker(&environment::updated(&old, unit.clone())),
        unit
    );
}

#[test]
fn option_that_the_unit_has_lost_stays_removed_after_another_survey() {
    let first = broker(&[("KAFKA_OPTS", AGENT)], &[], "").broker;
    let unit = variables(&[("KAFKA_OPTS", JAAS)]);
    let mut second = first.clone();
    second.unit.variables = unit.clone();

    let recorded = second.after(first);

    for current in [
        environment::updated(&recorded, unit.clone()),
        recorded.with_edits(),
    ] {
        assert_eq!(environment::of_broker(&current), unit);
    }
}

#[test]
fn later_edit_of_the_unit_keeps_the_options_of_a_wrapper() {
    let mut old = broker(
        &[],
        &[("KAFKA_OPTS", "-Djava.security.auth.login.config=jaas.conf")],
        "",
    )
    .broker;
    old.directory = "/etc/kafka".into();
    let new = environment::updated(&old, variables(&[("KAFKA_OPTS", "-Da=b")]));
    assert_eq!(
        environment::of_broker(&new)["KAFKA_OPTS"],
        format!("-Da=b {JAAS}")
    );
    assert!(environment::is_input(&new, "/etc/kafka/jaas.conf".as_ref()));
}

#[test]
fn controller_shares_no_port_heap_or_log_with_its_broker() {
    let options =
        format!("{JAAS} {AGENT} -javaagent:/jolokia.jar=config=/j.properties -Xmx9G -Xloggc:/gc.log");
    let unit = [
        ("KAFKA_OPTS", options.as_str()),
        ("JMX_PORT", "9990"),
        ("KAFKA_LOG4J_OPTS", "-Dlog4j.configuration=a"),
    ];
    let options = format!("KAFKA_OPTS={JAAS} {}", AGENT.replace("7071", "7081"));
    assert_eq!(
        render(&controller(broker(&unit, &[], ""), None), "/usr/bin/java")
            .unwrap()
            .0,
        [
            "JMX_PORT=10000",
            "KAFKA_HEAP_OPTS=-Xmx2G",
            &options,
            "LOG_DIR=/var/log/kafka-controller"
        ]
    );
}

#[test]
fn controller_on_another_host_has_copies_and_not_the_brokers_address() {
    let options = format!("{JAAS} -javaagent:/a.jar=10.0.0.1:7071:/a.yml -Djava.rmi.server.hostname=b1");
    let definition = controller(
        broker(&[("KAFKA_OPTS", &options)], &[], ""),
        Some(&["/etc/kafka/jaas.conf"]),
    );
    assert_eq!(
        render(&definition, "/usr/bin/java").unwrap().0[1],
        "KAFKA_OPTS=-Djava.security.auth.login.config=/etc/kafka/node-1.d/etc/kafka/jaas.conf"
    );
    assert_eq!(
        definition.copy_of("/../../a".as_ref()),
        Path::new("/etc/kafka/node-1.d/a")
    );
}

#[test]
fn controller_on_another_host_gets_only_allowed_options_and_variables() {
    let options = format!("{JAAS} {AGENT} -Dmade.up=secret -XX:+UseG1GC -Dlog4j.configuration=a");
    let unit = [
        ("KAFKA_OPTS", options.as_str()),
        ("JMX_PORT", "9990"),
        ("LD_LIBRARY_PATH", "/made-up"),
        ("UNUSED", "1"),
        ("STORE_PASSWORD", "made-up"),
    ];
    let mut definition = controller(broker(&unit, &[], ""), Some(&[]));
    definition.broker.plugins = vec!["/plugins/*".into()];
    let settings =
        b"config.providers.e.class=a.EnvVarConfigProvider\na=${e:STORE_PASSWORD}\nb=${e:LD_LIBRARY_PATH}";
    let settings = kraft_bridge_protocol::properties::decode(settings).unwrap();

    let restricted = definition.broker.restricted(&settings);

    assert_eq!(
        restricted.omitted,
        ["JMX_PORT", "-javaagent:/opt/jmx-1.0.1.jar", "-Dmade.up"]
    );
    assert_eq!(restricted.required, ["LD_LIBRARY_PATH"]);
    assert!(!environment::is_input(
        &restricted.broker,
        "/plugins/a.jar".as_ref()
    ));
    definition.broker = restricted.broker;
    assert_eq!(
        render(&definition, "/usr/bin/java").unwrap().0,
        [
            "KAFKA_HEAP_OPTS=-Xmx2G",
            &format!("KAFKA_OPTS={JAAS} -XX:+UseG1GC"),
            "LOG_DIR=/var/log/kafka-controller",
            "STORE_PASSWORD=made-up"
        ]
    );
}

#[test]
fn controller_on_another_host_does_not_run_the_brokers_launcher() {
    let home = tempfile::tempdir().unwrap();
    let launcher = home.path().join("bin/java");
    fs::create_dir(home.path().join("bin")).unwrap();
    fs::write(&launcher, "").unwrap();
    fs::write(home.path().join("release"), "JAVA_VERSION=\"17.0.15\"\n").unwrap();
    let mut broker = broker(&[], &[], "");
    (broker.broker.launcher, broker.broker.runtime) = (launcher.clone(), launcher.clone());

    let mut ledger = Ledger::default();
    let is_chosen = |copies, ledger: &Ledger| {
        java::choose(&controller(broker.clone(), copies), ledger).is_ok_and(|java| java == launcher)
    };

    assert!(is_chosen(None, &ledger) && !is_chosen(Some(&[]), &ledger));

    ledger.add_variables(
        "kafka-controller.service",
        variables(&[("JAVA_HOME", home.path().to_str().unwrap())]),
    );
    assert!(is_chosen(Some(&[]), &ledger));
}

#[test]
fn text_of_a_process_adds_no_line_to_a_unit() {
    let mut definition = broker(&[], &[], "");
    definition.broker.output = Some(("/logs/100% $a".into(), false));
    assert!(
        render(&definition, "/usr/bin/java")
            .unwrap()
            .1
            .contains(">'/logs/100%% $$a' 2>&1\"\n")
    );
    definition.broker.unit.directives = vec![("WorkingDirectory".to_owned(), "/a\nb".to_owned())];
    assert!(render(&definition, "/usr/bin/java").is_err());
}

#[test]
fn agents_supply_the_url_of_the_metrics() {
    for (option, expected) in [
        (AGENT, Some("http://{host}:7071/metrics")),
        (
            "-javaagent:/jolokia.jar=port=8778,host=*",
            Some("http://{host}:8778/jolokia"),
        ),
        ("-javaagent:/other.jar", None),
    ] {
        assert_eq!(
            environment::metrics_url(&broker(&[], &[], option).broker).as_deref(),
            expected
        );
    }
}

#[test]
fn runtime_is_kept_if_an_installation_redirects_the_launcher() {
    let root = tempfile::tempdir().unwrap();
    let [old, new] = ["1.8.0_452", "17.0.15"].map(|version| {
        let home = root.path().join(version);
        fs::create_dir_all(home.join("bin")).unwrap();
        fs::write(home.join("release"), format!("JAVA_VERSION=\"{version}\"\n")).unwrap();
        fs::write(home.join("bin/java"), "").unwrap();
        home.join("bin/java")
    });
    let launcher = root.path().join("java");
    symlink(&new, &launcher).unwrap();
    let own = |runtime: &Path| {
        java::own(&Broker {
            launcher: launcher.clone(),
            runtime: runtime.into(),
            ..Broker::default()
        })
    };
    assert_eq!([own(&old), own(&new)], [old.clone(), launcher.clone()]);
}

#[test]
fn ledger_restores_files_and_links_but_keeps_later_edits() {
    let (root, definition) = (tempfile::tempdir().unwrap(), broker(&[], &[], ""));
    let path = |name: &str| root.path().join(name);
    let ledger = || Ledger::at(&path("state/ledger")).unwrap();
    ["unit", "later"]
        .iter()
        .for_each(|name| fs::write(path(name), "old").unwrap());
    fs::set_permissions(path("unit"), fs::Permissions::from_mode(0o640)).unwrap();
    symlink("unit", path("link")).unwrap();
    let edit = |name| {
        File::edit_of(
            &path("unit"),
            path(name),
            "new".to_owned(),
            "\nremoved".to_owned(),
        )
        .unwrap()
    };
    let files = [
        edit("link"),
        edit("unit"),
        edit("later"),
        edit("override"),
        File::new(path("a/b/c"), "", Kind::Secret),
    ];

    for _ in 0..2 {
        ledger().write_all(&definition, &files).unwrap();
    }
    fs::write(path("later"), "edited").unwrap();
    files
        .iter()
        .for_each(|file| ledger().restore(&definition.unit, &file.path).unwrap());
    ledger().prune().unwrap();

    let names = kraft_bridge_files::atomic_file::list_names(root.path()).unwrap();
    assert_eq!(names, ["later", "link", "unit"]);
    assert_eq!(
        ["later", "unit"].map(|name| fs::read_to_string(path(name)).unwrap()),
        ["edited\nremoved", "old"]
    );
    assert!(path("link").is_symlink() && path("unit").metadata().unwrap().mode() & 0o777 == 0o640);
}

#[test]
fn ledger_overwrites_no_file_of_the_operator_or_of_another_cluster() {
    let (root, definition) = (tempfile::tempdir().unwrap(), broker(&[], &[], ""));
    let mut ledger = Ledger::at(&root.path().join("ledger")).unwrap();
    let file = |name: &str| [File::new(root.path().join(name), "", Kind::Public)];
    fs::write(root.path().join("existing"), "").unwrap();
    assert!(ledger.write_all(&definition, &file("existing")).is_err());
    ledger.write_all(&definition, &file("new")).unwrap();
    assert!(
        ledger
            .write_all(
                &Definition {
                    cluster_id: "two".to_owned(),
                    ..definition
                },
                &file("new")
            )
            .is_err()
    );
}

#[test]
fn root_commands_of_a_unit_do_not_get_the_variables() {
    let expected = variables(&[("PASSWORD", r#"a $b `c` "d" \e"#)]);
    let files = render::files(&broker(&[], &[], ""), &["start".to_owned()], &expected, true).unwrap();
    let [file, drop_in] = [1, 2].map(|index| String::from_utf8(files[index].content.clone()).unwrap());

    assert!(!drop_in.contains("EnvironmentFile"), "{drop_in}");
    assert!(
        drop_in.contains("set -a; . /etc/default/kafka-node-1; exec start"),
        "{drop_in}"
    );
    assert_eq!(systemctl::parse_environment_file(&file), expected);
    let script = file + r#"printf %s "$PASSWORD""#;
    assert_eq!(
        systemctl::output("sh", &["-c", &script]).unwrap(),
        expected["PASSWORD"]
    );
}
