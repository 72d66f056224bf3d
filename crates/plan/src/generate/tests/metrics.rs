use kraft_bridge_config::keys::KRAFT_BRIDGE_METRICS_ADDRESS;

use super::*;
use crate::Stage::{Final, Migration};

#[test]
fn only_files_of_kraft_bridge_have_the_address_in_every_form() {
    let environment = "KAFKA_BROKER_ID=1\nKAFKA_ZOOKEEPER_CONNECT=zk\nKAFKA_LISTENERS=PLAINTEXT://b1:9092\n\
                       KAFKA_LOG_DIRS=/data\n";
    let enabled = ["kraft.bridge.metrics.address=127.0.0.1:9404"];
    for file in [PLAIN, environment] {
        let mut setup = Setup::new(&[file]).online();
        let generated = setup.generate();
        generated.assert(3000, Migration, &enabled);
        generated.assert(3000, Final, &[KRAFT_BRIDGE_METRICS_ADDRESS]);
        generated.assert(1, Migration, &[KRAFT_BRIDGE_METRICS_ADDRESS]);

        setup.options.keeps_controllers = true;
        setup.generate().assert(3000, Final, &enabled);
    }
}

#[test]
fn controllers_take_no_port_of_another_node() {
    let file = PLAIN.replace(":9092", ":9092,SSL://b1:9405");
    let controllers = [(0, "b1:9406"), (2, "b1:9093"), (3, "c1:9093")];
    let generated = Setup::new(&[&file]).online().controllers(&controllers).generate();

    generated.assert(2, Migration, &["kraft.bridge.metrics.address=127.0.0.1:9408"]);
    assert_eq!(
        Vec::from_iter(generated.metrics_ports.into_values()),
        [9407, 9404, 9408, 9404]
    );
}

#[test]
fn address_must_suit_every_controller() {
    let controllers = [(2, "c1:9093"), (3, "c1:9094"), (4, "c2:9093")];
    let mut setup = Setup::new(&[PLAIN]).online().controllers(&controllers);
    for (address, expected) in [
        ("192.0.2.1:80", "use 0.0.0.0:80"),
        ("0.0.0.0:0", "no port for node 2"),
        ("0.0.0.0:65535", "no port for node 3"),
    ] {
        setup.options.metrics = address.parse().unwrap();
        assert!(setup.error().contains(expected), "{address}");
    }
}
