//! Migrates a real, secured cluster online. It is the only test of plain `./test` that needs a JVM.

use std::io::{self, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Stdio;

use assert_cmd::assert::OutputAssertExt;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedCluster, HookedOptions, free_port};

const CONTROLLER: i32 = 3000;

#[test]
fn plan_apply_and_verify_migrate_a_cluster_online() -> anyhow::Result<()> {
    // The nodes' logs remain after a failure.
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("smoke");
    if dir.exists() {
        std::fs::remove_dir_all(&dir)?;
    }
    let program = Path::new(env!("CARGO_BIN_EXE_kraft-bridge"));
    let cluster = HookedCluster::start(&dir, program, HookedOptions::new(KAFKA_3_9, 1))?;

    let plan = cluster.plan_arguments("online", &[CONTROLLER])?;
    let page = format!("127.0.0.1:{}", free_port()?);
    cluster
        .command(&format!("{plan} --metrics {page}"))
        .assert()
        .success();
    // Without a confirmation, the cluster stays in dual write.
    cluster
        .command("apply plan --hook ./hook")
        .stdin(Stdio::null())
        .assert()
        .code(1);
    let mut stream = TcpStream::connect(&page)?;
    stream.write_all(b"GET /status HTTP/1.0\r\n\r\n")?;
    let status = io::read_to_string(stream)?;
    assert!(status.contains(r#""phase":"dual-write""#), "{status}");
    assert_eq!(cluster.hook.program(1)?.as_deref(), Some("kafka-new"));

    let [applied, _] = ["apply plan --hook ./hook --yes", "verify plan"].map(|arguments| {
        let run = cluster.command(arguments).assert().success();
        let text =
            Vec::from_iter(String::from_utf8_lossy(&run.get_output().stdout).split_whitespace()).join(" ");
        for part in ["committed offsets of 1 group", "compared the segment files"] {
            assert!(
                text.contains(part) && !text.contains("data-not-checked"),
                "{text}"
            );
        }
        text
    });
    for part in [
        "requests with timeout 0: passed",
        "Kafka no longer uses ZooKeeper, and",
    ] {
        assert!(applied.contains(part), "{applied}");
    }
    // The controller's sessions were open during the first checks of this run.
    assert!(!applied.contains("[zookeeper-in-use]"), "{applied}");

    for id in [1, CONTROLLER] {
        assert_eq!(cluster.hook.program(id)?.as_deref(), Some("kafka-new"));
    }
    cluster.clients.check_upgraded()?;
    cluster.clients.check_unchanged()
}
