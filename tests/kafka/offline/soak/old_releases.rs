//! Offline migration from releases before 0.11, which the tools and clients of the other scenarios cannot
//! populate. The release's own tools and clients write the data.

use kraft_bridge_harness::{OldTools, Properties, Tool, Znodes};
use serde_json::Value;

use super::broker_dirs::cluster::{Cluster, records};

/// The topic configs of Kafka 0.8.2, except `cleanup.policy`, each with another value than its default.
const CONFIGS: [&str; 15] = [
    "delete.retention.ms=1000",
    "file.delete.delay.ms=1000",
    "flush.messages=5000",
    "flush.ms=5000",
    "index.interval.bytes=512",
    "max.message.bytes=2000000",
    "min.cleanable.dirty.ratio=0.25",
    "min.insync.replicas=2",
    "retention.bytes=1000000000",
    "retention.ms=900000000",
    "segment.bytes=2000000",
    "segment.index.bytes=100000",
    "segment.jitter.ms=1000",
    "segment.ms=900000000",
    "unclean.leader.election.enable=false",
];

/// A running cluster of an old release.
struct OldCluster {
    cluster: Cluster,
    tools: OldTools,
    is_0_8: bool,
}

/// Populates a cluster of this release, migrates it to the newest one, and checks that nothing has changed.
pub(super) fn migrate_and_check(version: &'static str) {
    let old = OldCluster::start(version);
    let contents = old.fill();
    let OldCluster {
        mut cluster, is_0_8, ..
    } = old;
    cluster.stop(&[2]);
    cluster.stop(&[1]);
    let markers = Znodes::new(&cluster.zookeeper.address).children("/admin/delete_topics");
    assert_eq!(markers.unwrap().concat(), if is_0_8 { "marked" } else { "" });
    assert_eq!(cluster.path("data/1/meta.properties").exists(), !is_0_8);

    migrate_from_each_source(&mut cluster);
    cluster.start(&[1, 2]);

    // One consumer cannot read both `a.b` and `a_b`, because the names of its metrics would collide.
    let first = cluster.witness(&["await 2 120 isr", "contents a_b b marked orders"]);
    assert_eq!(first + &cluster.witness(&["contents a[.]b"]), contents);
    assert_verifies(&cluster, is_0_8);
    let configs = cluster.tool(Tool::Configs, "--describe --entity-type topics");
    for config in CONFIGS.iter().chain(&["cleanup.policy=compact"]) {
        assert!(configs.contains(&format!("  {config} ")), "{config} in {configs}");
    }
    let resumed = cluster.witness(&["resume half-way orders"]);
    assert_eq!(
        resumed.matches("100 records, offsets 100 to 199").count(),
        4,
        "{resumed}"
    );
    let offsets = cluster.run(&["offsets", "--group=high-level"], 0);
    assert!(offsets.contains("orders,3,100"), "{offsets}");

    // Transactions need idempotence, and with it the first producer ids that this cluster allocates.
    let client = Properties::new().with("bootstrap.servers", cluster.address(1));
    client.write(&cluster.path("client.properties")).unwrap();
    let after = cluster.witness(&[
        "produce marked 5 100 5",
        "transactions orders 10",
        "await 2 120 isr",
        "contents a[.]b",
    ]);
    assert_eq!(
        (records(&after, "marked"), records(&after, "orders")),
        (2 * 25, 4 * 210)
    );
    assert_cleanup_deletes_the_znodes(&cluster);
}

impl OldCluster {
    fn start(version: &'static str) -> OldCluster {
        // The last broker cannot move its leaderships, and would retry for 15 s.
        let settings = Properties::new()
            .with("controlled.shutdown.retry.backoff.ms", 100)
            .with("transaction.state.log.num.partitions", 1)
            .with("transaction.state.log.replication.factor", 2);
        let mut cluster = Cluster::new(version, version, &settings, &settings);
        cluster.start(&[1, 2]);
        OldCluster {
            tools: OldTools::new(version, &cluster.path("")).unwrap(),
            cluster,
            is_0_8: version.starts_with("0.8."),
        }
    }

    /// Creates everything that the release supports. Returns the digests of all records.
    fn fill(&self) -> String {
        let create = |name: &str, partitions: u32, rest: &str| {
            self.admin(
                "TopicCommand",
                &format!("--create --topic {name} --partitions {partitions} {rest}"),
            );
        };
        create(
            "orders",
            4,
            &format!("--replication-factor 2 --config {}", CONFIGS.join(" --config ")),
        );
        create("a.b", 2, "--replication-factor 2 --config cleanup.policy=compact");
        create("marked", 2, "--replication-factor 2");
        // Later releases reject a name that collides with `a.b`.
        let single = if self.is_0_8 { "a_b" } else { "b" };
        create(single, 2, "--replication-factor 1");
        // Kafka 0.8.0 created topics without this znode.
        let zookeeper = &self.cluster.zookeeper.address;
        Znodes::new(zookeeper)
            .delete(&format!("/config/topics/{single}"))
            .unwrap();
        if !self.is_0_8 {
            self.admin(
                "ConfigCommand",
                "--alter --entity-type clients --entity-name app --add-config producer_byte_rate=1024",
            );
            let acl = format!(
                "--authorizer-properties zookeeper.connect={zookeeper} --add --allow-principal User:alice --operation Read --topic orders"
            );
            self.tools.run("kafka.admin.AclCommand", acl.split(' ')).unwrap();
        }
        self.client(&[
            "produce orders 100 none",
            "consume orders 400 half-way kafka",
            "consume orders 400 high-level zookeeper",
            "produce marked 10 none",
        ]);
        self.admin("TopicCommand", "--delete --topic marked");
        self.client(&[
            "produce a.b 50 gzip",
            &format!("produce {single} 50 snappy"),
            "produce marked 10 none",
            "produce orders 100 none",
            "consume a.b 100 all zookeeper",
            &format!("consume {single} 100 all zookeeper"),
            "consume marked 40 all zookeeper",
            "consume orders 800 all zookeeper",
        ])
    }

    fn admin(&self, class: &str, arguments: &str) {
        let arguments = format!("--zookeeper {} {arguments}", self.cluster.zookeeper.address);
        self.tools
            .run(&format!("kafka.admin.{class}"), arguments.split(' '))
            .unwrap();
    }

    fn client(&self, commands: &[&str]) -> String {
        let addresses = [&*self.cluster.zookeeper.address, &self.cluster.address(1)];
        self.tools
            .run("OldClient", [&addresses, commands].concat())
            .unwrap()
    }
}

/// Reads the live ensemble for the controller, a capture for broker 1 and the data directory for broker 2.
/// The brokers can register only if all three give the same cluster id.
fn migrate_from_each_source(cluster: &mut Cluster) {
    let live = cluster.source[0].clone();
    let source = |from: &str, id: usize| vec![from.to_owned(), format!("--old-config=old-{id}.properties")];
    cluster.source = source(&live, 1);
    cluster.run(&["preflight"], 0);
    cluster.record_offsets();
    cluster.migrate();
    cluster.run(&["capture", "--output=cluster.capture"], 0);
    for (id, from) in [(1, "--from=cluster.capture"), (2, "--from=zookeeper")] {
        cluster.source = source(from, id);
        cluster.prepare(id, &["--apply"]);
        cluster.prepare(id, &["--check"]);
    }
    cluster.source = source(&live, 1);
}

/// Asserts that `verify` finds the metadata equal, and no message or committed offset missing.
fn assert_verifies(cluster: &Cluster, is_0_8: bool) {
    let quorum = format!("--target=kafka://{}", cluster.address(0));
    let brokers = format!("--bootstrap-server={}", cluster.address(1));
    let output = cluster.run(
        &[
            "verify",
            "--json",
            "--settle=1s",
            "--offsets=offsets",
            &quorum,
            &brokers,
        ],
        0,
    );
    let report: Value = serde_json::from_str(&output).unwrap();
    assert_eq!(report["verdict"], "equal", "{output}");
    assert_eq!(report["data"]["groupOffsets"], 4, "{output}");
    let secured = u64::from(!is_0_8);
    for (kind, count) in [
        ("cluster-id", 1),
        ("topics", 5),
        ("acls", secured),
        ("quotas", secured),
    ] {
        for side in ["zookeeper", "kraft"] {
            assert_eq!(report["totals"][kind][side], count, "{kind} in {side}: {output}");
        }
    }
}

fn assert_cleanup_deletes_the_znodes(cluster: &Cluster) {
    let quorum = format!("kafka://{}", cluster.address(0));
    let preview: Value = serde_json::from_str(&cluster.run(&["cleanup", "--json", &quorum], 0)).unwrap();
    let confirm = format!("--confirm={}", preview["clusterId"].as_str().unwrap());
    cluster.run(
        &["cleanup", "--apply", "--delete-unmigrated", &confirm, &quorum],
        0,
    );
    assert_eq!(
        Znodes::new(&cluster.zookeeper.address).children("/").unwrap(),
        ["zookeeper"]
    );
}
