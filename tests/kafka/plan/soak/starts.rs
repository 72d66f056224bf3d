//! Stops and starts that a port does not show: proxies, nodes that exit, and a leader that no longer changes its ISRs.

use std::fs;
use std::process::Command;

use kraft_bridge_harness::hooked::config::STORE_PASSWORD;
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Proxy, Tool, Tools, free_port};

use crate::fresh_dir;
use crate::plan::migration::{APPLY, Migration};

const ROLLBACK: &str = "rollback plan --apply --timeout 4m";

fn options(brokers: usize) -> HookedOptions {
    HookedOptions {
        is_populated: false,
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, brokers)
    }
}

#[test]
#[ignore = "soak test"]
fn broker_behind_a_proxy_migrates_and_rolls_back() {
    let address = format!("127.0.0.1:{}", free_port().unwrap());
    let proxy = Proxy::start(&address).unwrap();
    let listeners = |address: &str| format!("INTERNAL://@HOST@:@INTERNAL_PORT@,EXTERNAL://{address}");
    let mut options = options(1).with_inter_broker_tls();
    options.additional = options
        .additional
        .with("listeners", listeners(&address))
        .with("advertised.listeners", listeners(&proxy.address));
    let migration = Migration::start("plan-proxy", options, &[3000]);
    migration.cluster.hook.use_host_files().unwrap();

    migration.plan("online", "");
    assert!(migration.run(&format!("{APPLY} --limit 1"), 1).contains("paused"));
    migration.run(ROLLBACK, 0);

    fs::remove_dir_all(migration.cluster.dir.join("plan")).unwrap();
    migration.plan("offline", "");
    assert!(
        migration
            .run(&format!("{APPLY} --until Write"), 1)
            .contains("paused")
    );
    migration.run(ROLLBACK, 0);
    migration.apply();
}

#[test]
#[ignore = "soak test"]
fn failed_start_is_reported_with_its_own_cause() {
    let migration = Migration::start("plan-exits", options(1), &[1]);
    migration.plan("offline", "");
    let programs = migration.cluster.dir.join("programs");
    fs::rename(programs.join("kafka-new"), programs.join("real")).unwrap();
    let apply = |script: &str, status| {
        let header = "#!/bin/sh\ncd \"${0%/*}\"";
        migration.write_script("programs/kafka-new", &format!("{header}\n{script}\n"));
        let output = migration.run(&format!("{APPLY} --yes"), status);
        assert!(!output.contains("timed out"));
        output
    };

    let output = apply("JDK_JAVA_OPTIONS=-XX:+NoSuchOption exec ./real \"$1\"", 1);
    assert!(output.contains("node 1 exited") && output.contains("Unrecognized VM option"));

    let invalid = format!("(cat \"$1\"; echo num.io.threads={STORE_PASSWORD}) >invalid");
    let output = apply(
        &format!("{invalid}; while [ -e invalid ]; do ./real invalid; done"),
        1,
    );
    assert!(output.contains("Invalid value [redacted] for configuration num.io.threads"));
    assert!(!output.contains("NoSuchOption"));
    fs::remove_file(programs.join("invalid")).unwrap();
    migration.cluster.hook.stop(&[1]).unwrap();

    apply("echo waiting for a mount; sleep 10; exec ./real \"$1\"", 0);
}

#[test]
#[ignore = "soak test"]
fn rollback_restarts_a_stalled_leader() {
    let agent = fresh_dir("plan-stalled-agent");
    fs::create_dir_all(&agent).unwrap();
    fs::write(agent.join("StopChannel.java"), include_str!("StopChannel.java")).unwrap();
    let build =
        "javac *.java && echo 'Premain-Class: StopChannel' >manifest && jar cfm agent.jar manifest *.class";
    assert!(
        Command::new("sh")
            .args(["-c", build])
            .current_dir(&agent)
            .status()
            .unwrap()
            .success()
    );
    let (agent, mut options) = (agent.display(), options(2));
    options.old_jvm_arguments = vec![format!("-javaagent:{agent}/agent.jar={agent}/stall-")];
    let migration = Migration::start("plan-stalled", options, &[3000]);
    let create = migration
        .cluster
        .clients
        .admin(Tool::Topics, "--create --topic events");
    Tools::new(KAFKA_3_9).unwrap().run(&[create]).unwrap();
    migration.plan("online", "");
    migration.run(&format!("{APPLY} --limit 2"), 1);
    migration.run("status plan --wait dual-write --timeout 2m", 0);
    // The first start of the rollback stalls the other broker, which then leads every partition.
    let stall = format!("[ $1 = start ] && mkdir {agent}/once && touch {agent}/stall-$((3 - $2))");
    migration.write_script(
        "stalling",
        &format!("#!/bin/sh\n{stall}\nexec \"${{0%/*}}/hook\" \"$@\"\n"),
    );

    let output = migration.run(&format!("{ROLLBACK} --hook ./stalling"), 0);

    assert_eq!(output.matches("restarting it now").count(), 1);
    assert_eq!([1, 2].map(|id| migration.starts_of(id).len()), [3, 3]);
}
