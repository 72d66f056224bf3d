//! Brokers that run with other settings than the plan's files.

use std::fs;

use kraft_bridge_harness::tools::{Tool, WITNESS};
use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{HookedOptions, Tools};

use crate::plan::migration::{APPLY, Migration};

impl Migration {
    pub(super) fn edit(&self, from: &str, to: &str, (old, new): (&str, &str)) {
        let text = fs::read_to_string(self.cluster.dir.join(from)).unwrap();
        assert!(text.contains(old), "{from} has no {old}");
        fs::write(self.cluster.dir.join(to), text.replace(old, new)).unwrap();
    }

    fn edit_plan(&self, stages: &[&str], change: (&str, &str)) {
        for file in stages
            .iter()
            .map(|stage| format!("plan/nodes/1/{stage}.properties"))
        {
            self.edit(&file, &file, change);
        }
    }

    pub(super) fn restart_broker(&self, id: i32, program: &str, file: &str) {
        let hook = &self.cluster.hook;
        hook.stop(&[id]).unwrap();
        hook.start(id, program, &self.cluster.dir.join(file)).unwrap();
        hook.wait_until_started(id).unwrap();
    }

    /// Asserts that a command reports a difference, and stops no node.
    fn assert_blocked(&self, arguments: &str, expected: &str) {
        let history = self.history();
        let output = itertools::join(self.run(arguments, 1).split_whitespace(), " ");
        assert!(
            output.contains("error[restart-changes-setting]") && output.contains(expected),
            "{expected}"
        );
        assert_eq!(self.history(), history);
    }

    fn assert_broker_has(&self, setting: &str) {
        let call = self
            .cluster
            .clients
            .admin(Tool::Configs, "--describe --broker 1 --all");
        let output = Tools::new(WITNESS).unwrap().run(&[call]).unwrap().concat();
        assert!(output.contains(&format!(" {setting} ")), "{output}");
    }
}

#[test]
#[ignore = "soak test"]
fn overrides_of_the_old_broker_are_kept() {
    let mut options = HookedOptions::new("1.1.1", 1);
    options.zookeeper_version = Some("3.4.14");
    options.additional = options
        .additional
        .with("authorizer.class.name", "kafka.security.auth.SimpleAclAuthorizer");
    let migration = Migration::start("plan-overrides", options, &[3000]);
    let overrides = "\"$1\" --override log.retention.hours=-1 --override num.partitions=4 \
                     --override 'super.users=User:admin;User:broker;User:backup'";
    migration.edit("programs/kafka-old", "programs/kafka-old", ("\"$1\"", overrides));
    migration.edit(
        "broker-1.properties",
        "broker-1.properties",
        ("num.partitions=4", ""),
    );
    migration.restart_broker(1, "kafka-old", "broker-1.properties");
    migration.plan("offline", "");

    // Only the broker's host shows this value.
    migration.assert_blocked(APPLY, "node 1: super.users would no longer contain User:backup");
    let users = ("User:broker", "User:broker;User:backup");
    migration.edit("broker-1.properties", "broker-1.properties", users);
    fs::remove_dir_all(migration.cluster.dir.join("plan")).unwrap();
    migration.plan("offline", "");
    assert!(migration.run(APPLY, 1).contains("error[settings-not-checked]"));
    migration.restart_broker(1, "kafka-old", "broker-1.properties");
    let (plain, overriding) = ("\"$1\"", "\"$1\" --override log.retention.hours=24");
    migration.edit("programs/kafka-new", "programs/kafka-new", (plain, overriding));
    migration.assert_blocked(
        APPLY,
        "log.retention.hours=-1 would become log.retention.hours=24, from --override",
    );
    // The hook's check does not show this value.
    let hidden = "\"$1\" --override log.retention.hours=${HOURS-24}";
    migration.edit("programs/kafka-new", "programs/kafka-new", (overriding, hidden));
    let output = migration.run(&format!("{APPLY} --yes"), 1);
    assert!(output.contains("warning[running-value-used]"));
    assert!(output.contains("node 3000 runs with log.retention.hours=24"));
    migration.cluster.hook.stop(&[3000]).unwrap();
    migration.edit("programs/kafka-new", "programs/kafka-new", (hidden, plain));
    migration.apply();

    migration.assert_broker_has("log.retention.hours=-1");
    migration.cluster.clients.check_unchanged().unwrap();
}

#[test]
#[ignore = "soak test"]
fn retention_that_was_raised_on_the_host_is_kept_in_every_direction() {
    let migration = Migration::start("plan-settings", HookedOptions::new(KAFKA_3_9, 1), &[3000]);
    // In this order, a restart of the broker follows the confirmation in both directions.
    migration.plan("online", "--upgrade-after-finalize");
    assert!(migration.run(APPLY, 1).contains("paused"));

    let raised = ("log.retention.hours=72", "log.retention.hours=720");
    migration.edit("plan/nodes/1/kraft.properties", "host.properties", raised);
    migration.restart_broker(1, "kafka-old", "host.properties");
    for command in [
        "apply plan --yes",
        "finalize plan",
        "rollback plan",
        "rollback plan --apply",
    ] {
        migration.assert_blocked(
            command,
            "node 1: log.retention.hours=720 would become log.retention.hours=72",
        );
    }
    let accept = "--accept restart-changes-setting@log.retention.hours";
    assert!(
        migration
            .run(&format!("rollback plan {accept}"), 0)
            .contains(&format!("--apply {accept}"))
    );
    assert!(
        migration
            .run(&format!("finalize plan --apply {accept}"), 1)
            .contains("paused")
    );
    migration.assert_blocked("finalize plan", "log.retention.hours=720");
    migration.edit_plan(&["original", "migration", "kraft", "server"], raised);
    migration.apply();
    migration.assert_broker_has(raised.1);

    revert_keeps_a_later_change(&migration);
}

fn revert_keeps_a_later_change(migration: &Migration) {
    let raised = ("log.retention.hours=720", "log.retention.hours=-1");
    migration.edit("plan/nodes/1/server.properties", "host.properties", raised);
    migration.restart_broker(1, "kafka-new", "host.properties");
    for command in ["revert plan", "revert plan --apply --yes"] {
        migration.assert_blocked(
            command,
            "node 1: log.retention.hours=-1 would become log.retention.hours=720",
        );
    }
    migration.edit_plan(&["original"], raised);

    let (secure, plain) = ("EXTERNAL:SASL_SSL", "EXTERNAL:SASL_PLAINTEXT");
    migration.edit_plan(&["original"], (secure, plain));
    migration.assert_blocked("revert plan", &format!("from {secure} to {plain}"));
    migration.edit_plan(&["original"], (plain, secure));

    let (stop, failing) = ("  stop) stop", "  stop) [ \"$2\" = 1 ] || exit 1; stop");
    migration.edit("hook", "hook", (stop, failing));
    migration.run("revert plan --apply --yes", 1);
    migration.assert_running(&[1], None);
    migration.edit("hook", "hook", (failing, stop));
    let edited = ("num.io.threads=4", "num.io.threads=5");
    migration.edit("host.properties", "host.properties", edited);
    for command in ["revert plan", "revert plan --undo"] {
        migration.assert_blocked(command, "num.io.threads=5 would become num.io.threads=4");
    }
    migration.edit_plan(&["original", "server"], edited);
    migration.run("revert plan --undo", 0);
    migration.assert_broker_has(raised.1);

    migration.run("revert plan --apply --yes", 0);
    migration.assert_broker_has(raised.1);
    migration.cluster.clients.check_unchanged().unwrap();
}
