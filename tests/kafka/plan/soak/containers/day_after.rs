//! The ordinary actions of a project's owner after a migration.

use kraft_bridge_harness::versions::KAFKA_3_9;

use super::compose::{
    UP, ZOOKEEPER_IMAGE, assert_clone_starts, assert_result_survives_down, assert_version, start_times,
};
use super::traffic::{SENDS, Traffic, assert_served};
use super::{APPLY, Host, REVERT, WAIT_IN_SYNC, assert_contains, wait_for_output};

const PLAN_OFFLINE: &str = "plan --compose compose.yaml --method offline --output plan";
const ZOOKEEPER_STAYS: &str = "it stays, because a service refers to it or an application is connected";

#[test]
#[ignore = "soak test"]
fn bitnami_project_keeps_its_passwords_and_its_shared_zookeeper() {
    let host = Host::start("compose-bitnami-sasl", "bitnami-sasl");
    let sends = Traffic::start(&host, "before", SENDS).finish();
    let base = host.read_public("base.yaml");
    assert_contains(&host.kraft_bridge(PLAN_OFFLINE, 0), "`extends` is replaced");

    let output = host.kraft_bridge(&format!("{APPLY} --yes"), 0);

    assert!(!output.contains("[values-copied]") && !output.contains("[changed-by-restart]"));
    assert_contains(&output, ZOOKEEPER_STAYS);
    assert_contains(&host.run_log(), "KAFKA_CFG_ZOOKEEPER_CONNECT: only for ZooKeeper");
    let file = reviewed_file(&host);
    assert_eq!(
        (
            file.matches("tracked-password").count(),
            host.read_public("base.yaml")
        ),
        (2, base)
    );
    assert_contains(&file, "test: bash -c '</dev/tcp/localhost/9092'");
    host.shell("test ! -e kafka-private && ! grep -qF \"$(docker compose exec -T kafka cat /var/tmp/controller-password)\" compose.yaml");
    assert_up_restarts_nothing(&host);

    host.shell(&format!(
        "sed -i '/^CLIENT_PASSWORD=/s/$/-2/' .env && {UP} --wait"
    ));
    assert_served(&host, &[sends]);
    assert_clone_starts(&host, ".env", "1");

    // The advice for ZooKeeper, once nothing needs it.
    host.shell("sed -i '/^  zookeeper:/,/^$/d; /# Like ClickHouse/,/^$/d' compose.yaml");
    assert_result_survives_down(&host);
    host.kraft_bridge("plan --refresh plan", 0);
    host.kraft_bridge(REVERT, 0);
    assert_version(&host, &["kafka"], KAFKA_3_9);
    assert_served(&host, &[sends]);
}

#[test]
#[ignore = "soak test"]
fn bitnami_project_keeps_reading_its_secrets_from_files() {
    let host = Host::start("compose-bitnami-files", "bitnami-files");
    let sends = Traffic::start(&host, "before", SENDS).finish();
    assert_contains(
        &host.kraft_bridge(PLAN_OFFLINE, 0),
        "with the mount at /bitnami/kafka/passwords/client, the broker cannot create its log directory",
    );

    let output = host.kraft_bridge(&format!("{APPLY} --yes"), 0);

    assert!(!output.contains("[values-copied]") && !output.contains("[changed-by-restart]"));
    assert!(!reviewed_file(&host).contains("BEGIN"));
    host.shell("test ! -e kafka-private");
    // The broker has not read this password, so the plan must keep the old one.
    host.shell("docker compose exec -T kafka sed -i s/of-broker/pending/ /tmp/jaas.conf");
    host.kraft_bridge("plan --refresh plan", 0);
    host.shell("grep -q pending plan/containers/brokers/1/tmp/jaas.conf");
    // The advice for the mount.
    host.shell("sed -i 's|/bitnami/kafka/passwords|/passwords|' compose.yaml");
    // The clients now have another password, and trust only a new certificate.
    host.shell(&format!(
        "./create-secrets && {UP} --force-recreate --remove-orphans"
    ));
    assert_served(&host, &[sends]);
    assert_clone_starts(&host, ".env secrets", "1");

    host.run(&format!("{UP} --wait"));
    host.kraft_bridge("plan --refresh plan", 0);
    host.kraft_bridge(REVERT, 0);
    assert_version(&host, &["kafka"], KAFKA_3_9);
    assert_served(&host, &[sends]);
}

#[test]
#[ignore = "soak test"]
fn wurstmeister_project_keeps_the_expression_of_its_address() {
    let host = Host::start("compose-host-ip", "wurstmeister-host-ip");
    let sends = Traffic::start(&host, "before", SENDS).finish();
    let output = host.kraft_bridge(PLAN_OFFLINE, 0);
    assert_contains(&output, "KAFKA_CREATE_TOPICS is removed");
    assert!(!output.contains("[unknown-config]"));

    host.kraft_bridge(&format!("{APPLY} --yes"), 0);

    assert!(!reviewed_file(&host).contains("zookeeper"));
    host.shell(&format!("echo HOST_IP=127.0.0.1 >>.env && {UP} --remove-orphans"));
    assert_served(&host, &[sends]);
    assert_contains(
        &host.script("client config 1001 advertised.listeners"),
        "PLAINTEXT://127.0.0.1:9092",
    );
    assert_clone_starts(&host, "", "1001");
}

#[test]
#[ignore = "soak test"]
fn project_on_the_hosts_network_migrates_online() {
    let host = Host::start("compose-host-network", "cp-host-network");
    // No Compose file shows this client of ZooKeeper.
    host.run(&format!(
        "docker run --detach --interactive --network host --name other {ZOOKEEPER_IMAGE}:1 \
         java -Xmx64m -cp /conf:/usr/lib/jars/libs/* org.apache.zookeeper.ZooKeeperMain"
    ));
    let traffic = Traffic::start(&host, "migration", SENDS);
    let plan = "plan --compose compose.yaml --method online --output plan";
    assert_contains(&host.kraft_bridge(plan, 0), "[zookeeper-in-use]");
    host.run(&format!(
        "docker run --detach --network host {ZOOKEEPER_IMAGE}:1 nc -ll -p 9093 -e true"
    ));
    assert_contains(&host.kraft_bridge(APPLY, 1), "error[address-unusable]");
    host.run("rm -r plan");
    host.kraft_bridge(plan, 0);

    let output = host.kraft_bridge(&format!("{APPLY} --yes"), 0);

    let sends = traffic.finish();
    assert_contains(&output, ZOOKEEPER_STAYS);
    assert_contains(&reviewed_file(&host), ZOOKEEPER_IMAGE);
    assert_up_restarts_nothing(&host);
    assert_clone_starts(&host, "", "1 2");
    assert_result_survives_down(&host);
    assert_served(&host, &[sends]);
}

#[test]
#[ignore = "soak test"]
fn further_pod_of_a_chart_advertises_the_address_of_its_host() {
    let host = Host::start("kubernetes-host-ip", "cp-chart");
    host.shell(
        "sed -i -e '/KAFKA_ADVERTISED_LISTENERS/s|$|,OUTSIDE://$HOST_IP:$((31090 + KAFKA_BROKER_ID))|' \
           -e '/^          env:/a\\            - {name: HOST_IP, valueFrom: {fieldRef: {fieldPath: status.hostIP}}}' \
           -e '/^          env:/a\\            - {name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, value: \"PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT\"}' \
           kafka.yaml
        kubectl apply -f kafka.yaml && kubectl rollout status statefulset/cp-kafka",
    );
    let sends = Traffic::start(&host, "before", SENDS).finish();
    let plan = "plan --statefulset cp-kafka --method offline --output plan";
    assert_contains(&host.kraft_bridge(plan, 1), "error[pod-placement-in-config]");
    host.kraft_bridge("plan --refresh plan --accept pod-placement-in-config", 0);

    host.kraft_bridge(&format!("{APPLY} --yes"), 0);

    host.kraft_bridge(WAIT_IN_SYNC, 0);
    let address = host.run("kubectl get pod cp-kafka-0 -o jsonpath={.status.hostIP}");
    let template = host.run("kubectl get statefulset cp-kafka -o jsonpath={.spec.template}");
    assert!(!template.contains(&address), "{template}");
    // Each pod of this chart has its own rack.
    host.shell(
        "kubectl get statefulset cp-kafka -o json | sed 's/cp-kafka-1) export/cp-kafka-[12]) export/' | kubectl replace -f -
        kubectl scale statefulset cp-kafka --replicas 3 && kubectl rollout status statefulset/cp-kafka",
    );
    wait_for_output("0 1 2", || host.script("client brokers"));
    assert_contains(
        &host.script("client config 2 advertised.listeners"),
        &format!("OUTSIDE://{address}:31092"),
    );
    assert_served(&host, &[sends]);
}

/// Returns the Compose file, which must have nothing that a reviewer would strike.
fn reviewed_file(host: &Host) -> String {
    let file = host.read_public("compose.yaml");
    let redundant = [
        "TLS_TYPE",
        "MAX_REQUEST_SIZE",
        "KAFKA_NUM_PARTITIONS",
        "RETENTION_HOURS",
    ];
    for text in redundant
        .into_iter()
        .chain(["kraft-bridge/", "external:", "hostname:", "/proc/net"])
    {
        assert!(!file.contains(text), "{text} in {file}");
    }
    let volumes = file.split_once("\nvolumes:").unwrap().1;
    let mut words = volumes.split(|char: char| !char.is_ascii_hexdigit());
    assert!(words.all(|word| word.len() < 12), "{volumes}");
    file
}

fn assert_up_restarts_nothing(host: &Host) {
    let before = start_times(host);
    host.run(&format!("{UP} --remove-orphans"));
    assert_eq!(start_times(host), before);
}
