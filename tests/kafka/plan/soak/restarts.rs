//! Brokers that differ after a restart from what they were before it.

use std::fs;

use itertools::Itertools;
use kraft_bridge_harness::tools::{Tool, WITNESS};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Tools};

use crate::plan::migration::{APPLY, Migration};

const LAUNCHER: &str = "programs/kafka-old";
const AGENT: &str = "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:0";

/// Edits of the start command, each with the report that it must cause.
#[rustfmt::skip]
const DAMAGE: [&[(&str, &str, &str)]; 3] = [
    &[
        ("-Xmx512m", "-Xmx400m", "the maximum heap size was 512 MiB, and is now 400 MiB"),
        ("exec ", "ulimit -n 1000; exec ", "and is now 1000"),
        (AGENT, "-Dother", "no longer has the agent jdwp"),
        ("-Xlog:gc:file=", "-Dfile=", "no longer writes"),
        ("-Dsite.owner=payments", "-Dother", "no longer has the JVM option -Dsite.owner"),
    ],
    &[
        ("exec ", "grep -v ^num.io.threads $1 >$0.properties; set $0.properties; exec ", "runs with no num.io.threads"),
        ("\"$1\"", "\"$1\" --override 'super.users=User:admin;User:broker;User:guest'", "super.users"),
    ],
    &[("\"$1\"", "\"$1\" --override log.dirs=$0.data", "kafka-old.data, but the file has log.dirs=")],
];

fn options() -> HookedOptions {
    HookedOptions {
        min_isr: 1,
        ..HookedOptions::new(KAFKA_3_9, 2)
    }
}

impl Migration {
    /// Like [`Migration::run`], but returns the output without its line breaks.
    fn run_unwrapped(&self, arguments: &str, status: i32) -> String {
        self.run(arguments, status).split_whitespace().join(" ")
    }

    fn last_stopped(&self) -> i32 {
        let line = self.history().into_iter().rfind(|line| line.starts_with("stop"));
        line.unwrap().split(' ').nth(1).unwrap().parse().unwrap()
    }

    fn set_dynamic_defaults(&self, settings: &[&str]) {
        let call = |setting| {
            let arguments = format!("--alter --broker-defaults --add-config {setting}");
            self.cluster.clients.admin(Tool::Configs, &arguments)
        };
        for setting in settings {
            Tools::new(WITNESS).unwrap().run(&[call(setting)]).unwrap();
        }
    }
}

#[test]
#[ignore = "soak test"]
fn damaged_broker_is_reported_before_the_next_one_stops() {
    let mut options = options();
    options.old_jvm_arguments = [AGENT, "-Dsite.owner=payments", "-Xlog:gc:file=$0-%p.log"]
        .map(String::from)
        .into();
    let migration = Migration::start("plan-damaged-start", options, &[3000]);
    migration.plan("online", "");
    let original = fs::read_to_string(migration.cluster.dir.join(LAUNCHER)).unwrap();

    let mut damaged = None;
    for edits in DAMAGE {
        migration.write_script(LAUNCHER, &original);
        for (old, new, _) in edits {
            migration.edit(LAUNCHER, LAUNCHER, (old, new));
        }
        if let Some(id) = damaged {
            migration.restart_broker(id, "kafka-old", &format!("plan/nodes/{id}/migration.properties"));
        }
        // The second run must not take the damaged broker for the reference.
        for _ in 0..2 {
            let output = migration.run_unwrapped(APPLY, 1);
            assert!(output.contains("error[changed-by-restart]"));
            edits
                .iter()
                .for_each(|(.., report)| assert!(output.contains(report), "{report}"));
        }
        let id = *damaged.get_or_insert(migration.last_stopped());
        assert_eq!(migration.starts_of(3 - id).len(), 1);
    }

    migration.write_script(LAUNCHER, &original.replace("-Xmx512m", "-Xmx400m"));
    assert!(
        migration
            .run("rollback plan --apply", 0)
            .contains("warning[changed-by-restart]")
    );
    migration.cluster.clients.check_unchanged().unwrap();
}

/// KAFKA-20890: a KRaft broker rejects all dynamic configs if one more than doubles a thread count of its file.
#[test]
#[ignore = "soak test"]
fn retention_survives_changes_between_the_restarts() {
    let options = HookedOptions {
        is_populated: false,
        ..options()
    };
    let migration = Migration::start("plan-threads", options, &[3000]);
    migration.plan("online", "");
    migration.set_dynamic_defaults(&["log.retention.ms=-1"]);
    migration.run(&format!("{APPLY} --limit 3"), 1);
    let next = 3 - migration.last_stopped();
    migration.set_dynamic_defaults(&["num.replica.fetchers=2", "num.replica.fetchers=4"]);

    let history = migration.history();
    assert!(migration.run(APPLY, 1).contains("error[dynamic-threads]"));
    assert_eq!(migration.history(), history);

    let output = migration.run_unwrapped(&format!("{APPLY} --accept dynamic-threads"), 1);
    assert!(output.contains("error[retention-shortened]"));
    assert!(output.contains("has not applied the dynamic config log.retention.ms=-1"));
    migration.assert_running(&[next], None);

    migration.run("plan --refresh plan", 0);
    let file = format!("plan/nodes/{next}/server.properties");
    let raised = (
        "log.retention.ms=-1",
        "log.retention.ms=-1\noffsets.retention.minutes=99999",
    );
    migration.edit(&file, "host.properties", raised);
    migration.reach_confirmation("");
    migration.restart_broker(next, "kafka-new", "host.properties");

    let output = migration.run_unwrapped("finalize plan --apply --yes", 0);
    assert!(output.contains(&format!("node {next} runs with offsets.retention.minutes=99999")));
    assert!(output.contains("do NOT deploy") && !output.contains("into your configuration management"));
    migration.run("plan --refresh plan", 0);
    assert!(
        migration
            .run_unwrapped(APPLY, 0)
            .contains("into your configuration management")
    );
}
