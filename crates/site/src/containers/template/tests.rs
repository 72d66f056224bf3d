use super::*;
use crate::containers::hand_over::tests::variables;
use crate::containers::model::NamedFile;

fn broker(declared: &str, reported: &str, files: &[(&str, Storage)]) -> Broker {
    let file = |&(path, storage): &(&str, Storage)| {
        (
            path.into(),
            NamedFile {
                storage,
                is_indirect: true,
                content: Vec::new(),
            },
        )
    };
    Broker {
        declared: Some(Declared {
            variables: variables(declared),
            ..Declared::default()
        }),
        environment: variables(reported),
        files: files.iter().map(file).collect(),
        ..Broker::default()
    }
}

#[test]
fn controller_gets_what_the_definition_confirms() {
    let declared = "KAFKA_OPTS=-javaagent:/jmx/a.jar=7071:/jmx/a.yml -Dmade.up=1\nKAFKA_JMX_PORT=9\nCLASSPATH=/plugins/*";
    let reported =
        "KAFKA_OPTS=-javaagent:/jmx/a.jar=7071:/jmx/a.yml -Dmade.up=1 -Djava.security.auth.login.config=/jaas
        KAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote.ssl=false -Dcom.sun.management.jmxremote.rmi.port=9
        KAFKA_HEAP_OPTS=-Xmx1G
        JMX_PORT=9
        CLASSPATH=/plugins/*
        STORE_PASSWORD=made-up";
    let with_log4j = format!("{reported}\nKAFKA_LOG4J_OPTS=-Dlog4j.configuration=file:/log4j.properties");
    let files = [
        ("/jmx/a.jar", Storage::OtherVolume),
        ("/jaas", Storage::Container),
        ("/log4j.properties", Storage::Container),
        ("/earlier/log4j.properties", Storage::Container),
    ];

    let reduced = reduce(&broker(declared, &with_log4j, &files)).unwrap();

    assert_eq!(reduced.broker.environment, variables(reported));
    assert_eq!(
        reduced.broker.files.keys().collect_vec(),
        ["/jaas", "/jmx/a.jar"].map(Path::new)
    );
    assert!(reduced.optional.is_empty() && reduced.required.is_empty());
}

#[test]
fn controller_gets_no_code_that_only_the_broker_reports() {
    let reported = "KAFKA_OPTS=-javaagent:/a.jar -Dmade.up=1 -Xss1m\nJMX_PORT=9\nCLASSPATH=/b\nLD_MADE_UP=c";
    let files = [
        ("/a.jar", Storage::Container),
        ("/tmp/../usr/bin/d", Storage::Container),
    ];

    let reduced = reduce(&broker("", reported, &files)).unwrap();

    assert_eq!(reduced.broker.environment, variables("KAFKA_OPTS=-Xss1m"));
    assert!(reduced.broker.files.is_empty());
    assert_eq!(
        reduced.optional,
        ["JMX_PORT", "-javaagent", "-Dmade.up", "LD_MADE_UP"]
    );
    assert_eq!(reduced.required, ["CLASSPATH", "/tmp/../usr/bin/d"]);
}

#[test]
fn jmx_port_needs_the_declared_authentication() {
    let declared = "JMX_PORT=9\nKAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote.authenticate=true";
    let reported = declared.replace("true", "false");
    assert!(
        reduce(&broker(declared, &reported, &[]))
            .unwrap()
            .broker
            .environment
            .is_empty()
    );
}

#[test]
fn copied_agent_must_equal_the_file_of_the_image() {
    let directory = tempfile::tempdir().unwrap();
    let jar = directory.path().join("a.jar");
    let options = format!("KAFKA_OPTS=-javaagent:{}", jar.display());
    for (content, is_kept) in [("", true), ("other", false)] {
        std::fs::write(&jar, content).unwrap();
        let mut broker = broker(&options, &options, &[(jar.to_str().unwrap(), Storage::Container)]);

        broker.compare_with_image(&Exec::new(["env"])).unwrap();

        assert_eq!(reduce(&broker).unwrap().optional.is_empty(), is_kept);
    }
}

#[test]
fn broker_of_an_earlier_plan_is_not_reduced() {
    let mut json = serde_json::to_value(broker("", "LD_MADE_UP=a", &[])).unwrap();
    crate::containers::json::remove(&mut json, &["declared", "declaredUser"]);
    assert!(reduce(&serde_json::from_value(json).unwrap()).is_none());
}

#[test]
fn paths_of_kraft_bridge_are_recognized() {
    let paths = [
        "/etc/kraft-bridge-jaas.conf",
        "/a/../opt/kraft-bridge/b",
        "/var/lib/kafka-controller/c",
        "/etc/kafka/d",
    ];
    assert_eq!(
        paths.map(|path| is_own_path(Path::new(path))),
        [true, true, true, false]
    );
}
