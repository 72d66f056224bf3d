use super::*;
use crate::Stage::Final;

const FILE: &str = "KAFKA_BROKER_ID=1\nKAFKA_ZOOKEEPER_CONNECT=zk\nKAFKA_ADVERTISED_LISTENERS=PLAINTEXT://b1:9092\n\
                    KAFKA_HEAP_OPTS=-Xmx1g\nKAFKA_LOG_DIRS=/data\n";

#[test]
fn final_files_keep_other_variables_and_get_the_cluster_id() {
    let generated = Setup::new(&[FILE]).online().generate();

    for line in [
        "KAFKA_NODE_ID=1\n",
        "KAFKA_HEAP_OPTS=-Xmx1g\n",
        "\nCLUSTER_ID=id\n",
        "KAFKA_LOG_DIRS=/data\n",
    ] {
        assert!(generated.text(1, Final).contains(line), "{line}");
    }
    assert!(generated.text(3000, Final).contains("\nCLUSTER_ID=id\n"));
}

#[test]
fn key_without_a_variable_is_rejected() {
    let setup = Setup::new(&[FILE]).dynamic(Some(1), "listener.name.plaintext.ssl.camelCase", "1");

    assert!(setup.error().contains("camelCase, which no variable can set"));
}

#[test]
fn advertised_port_does_not_become_the_bound_port() {
    let file =
        "KAFKA_BROKER_ID=1\nKAFKA_LOG_DIRS=/data\nKAFKA_ADVERTISED_HOST_NAME=b1\nKAFKA_ADVERTISED_PORT=32000";

    let generated = Setup::new(&[file]).release("2.8").generate();

    generated.assert(
        1,
        Final,
        &[
            "listeners=PLAINTEXT://:9092",
            "advertised.listeners=PLAINTEXT://b1:32000",
        ],
    );
}

#[test]
fn dynamic_quorum_is_rejected_if_an_image_would_start_the_controllers() {
    let dynamic = |controller| {
        let mut setup = Setup::new(&[FILE]).controllers(&[controller]);
        setup.options.has_dynamic_quorum = true;
        setup
    };
    for controller in [(1, "b1:9093"), (3000, "c1:9093")] {
        assert!(
            dynamic(controller)
                .error()
                .contains("environment file; omit --dynamic-quorum")
        );
    }

    let mut kept = dynamic((3000, "c1:9093"));
    kept.options.keeps_controllers = true;
    assert!(kept.generate().manifest.has_dynamic_quorum);
}

#[test]
fn cluster_id_adds_no_line_to_a_file() {
    let mut setup = Setup::new(&[PLAIN]);
    setup.cluster.cluster_id = Some("id\nadded=1".to_owned());
    assert!(!setup.generate().text(3000, Final).contains("\nadded"));

    setup.files = vec![FILE.to_owned()];
    assert!(setup.error().contains("cannot set the cluster id"));
}
