//! The commands, grouped by task, and their examples. Help, man pages and `docs/reference/commands.md` use these tables.

/// The headings of the top-level help, each with its commands in the order of use. Other commands are hidden.
#[rustfmt::skip]
pub(super) const GROUPS: [(&str, &[&str]); 3] = [
    ("Migrate a cluster", &["plan", "preflight", "rehearse", "apply", "status", "verify", "finalize", "explain"]),
    ("Return to ZooKeeper", &["rollback", "revert"]),
    ("Building blocks", &["migrate", "serve", "step", "tool"]),
];

/// The purpose of an invocation, and the arguments that follow the command's name.
pub(super) type Example = (&'static str, &'static str);

/// The examples by the full name of their command.
#[rustfmt::skip]
pub(super) const EXAMPLES: &[(&str, &[Example])] = &[
    ("plan", &[
        ("Plan an online migration of hosts with systemd",
         "--ssh broker-1 --kafka-archive kafka_2.13-4.4.0.tgz --method online --output plan"),
        ("Plan an online migration of two brokers from their files",
         "--broker-config b1.properties b2.properties --controller 3000@c1:9093 3001@c2:9093 3002@c3:9093 \
          --method online --output plan"),
        ("Plan an offline migration of one container, which also becomes the controller",
         "--broker-config kafka.env --controller 1@kafka:9093 --method offline --output plan"),
        ("Plan an offline migration of a Docker Compose project", "--compose compose.yaml --method offline --output plan"),
        ("Plan an online migration of a StatefulSet", "--statefulset kafka --namespace kafka --method online --output plan"),
        ("Update a plan after brokers were added or their settings have changed", "--refresh plan"),
        ("Remove a broker whose host is lost", "--refresh plan --remove-broker 3"),
        ("Replace the lost plan of a migration in progress",
         "--broker-config b1.properties b2.properties --output plan"),
    ]),
    ("preflight", &[
        ("Check a plan after editing its files", "plan"),
        ("Check a live cluster", "--from zk://zk1:2181/kafka"),
        ("Take the connection settings and static configs from a broker", "--from server.properties"),
        ("Check the controllers of an online migration before restarting brokers",
         "--from server.properties --target kafka://c1:9093,c2:9093"),
    ]),
    ("rehearse", &[
        ("Boot the new cluster on this host", "plan"),
        ("Rehearse a plan from --broker-config", "plan --kafka-home /opt/kafka-4.4"),
    ]),
    ("apply", &[
        ("Migrate hosts with systemd, a Compose project or a StatefulSet", "plan"),
        ("Migrate with your own scripts, without the question",
         "plan --hook ./service.sh --node-hook ./ssh.sh --yes"),
    ]),
    ("status", &[
        ("Follow the migration of a plan", "plan --watch"),
        ("Wait until broker 2 can be restarted", "plan --wait safe-to-restart=2 --timeout 30m"),
        ("Show the quorum and the migration", "kafka://c1:9093,c2:9093"),
        ("Connect with TLS or SASL, and print JSON",
         "kafka://c1:9093 --command-config admin.properties --json"),
    ]),
    ("verify", &[
        ("Verify the migration of a plan", "plan --html report.html"),
        ("Compare ZooKeeper with a controller's log directory",
         "--from server.properties --target c1.properties"),
        ("Compare every minute during an online migration",
         "--from server.properties --target kafka://c1:9093,c2:9093 --watch --interval 1m"),
        ("After an offline migration, also check messages and write an HTML report",
         "--from cluster.capture --target kafka://c1:9093 --offsets offsets --bootstrap-server b1:9092 \
          --html report.html"),
    ]),
    ("finalize", &[
        ("Complete a plan that is paused at the confirmation", "plan --apply"),
        ("List the blockers, or get the confirmation token", "kafka://c1:9093,c2:9093"),
        ("Finalize with that token", "kafka://c1:9093,c2:9093 --apply --confirm TOKEN"),
    ]),
    ("explain", &[
        ("Explain one code", "cidr-acl"),
    ]),
    ("rollback", &[
        ("List and rehearse the steps that revert a plan", "plan"),
        ("Run them", "plan --apply"),
        ("Check whether rollback is possible", "kafka://c1:9093,c2:9093"),
        ("Also rehearse it on a copy of ZooKeeper", "kafka://c1:9093,c2:9093 --from server.properties"),
        ("Roll back", "kafka://c1:9093,c2:9093 --apply"),
    ]),
    ("revert", &[
        ("Check a revert while the cluster runs, and list its steps", "plan"),
        ("Revert to the release that the cluster came from", "plan --apply"),
        ("Revert to Kafka 3.9", "plan --to 3.9 --apply"),
        ("Return to KRaft mode after a step has failed", "plan --undo"),
    ]),
    ("migrate", &[
        ("Write the log directories of three controllers",
         "--from server.properties --config c1.properties --config c2.properties --config c3.properties"),
        ("Try it out: create one controller's data and configuration in ./kraft",
         "--from cluster.capture --output kraft"),
    ]),
    ("serve", &[
        ("Run a controller with its status page and metrics",
         "--config controller.properties --metrics 127.0.0.1:9404"),
    ]),
    ("step capture", &[
        ("Save an encrypted copy of the metadata",
         "--from server.properties --output cluster.capture --encrypt-with passphrase.txt"),
    ]),
    ("step format", &[
        ("Format a controller for an online migration", "--config controller.properties"),
        ("Format the only controller of a new cluster",
         "--config controller.properties --cluster-id CLUSTER_ID --standalone"),
    ]),
    ("step prepare-broker", &[
        ("Show what an offline migration changes on this broker",
         "--from cluster.capture --config kraft-broker.properties"),
        ("Make the changes; the broker must be stopped",
         "--from cluster.capture --config kraft-broker.properties --apply"),
        ("Revert them", "--config kraft-broker.properties --undo"),
    ]),
    ("step record-offsets", &[
        ("Record this broker's offsets in ./offsets", "--config server.properties --output offsets"),
    ]),
    ("step export-metadata", &[("Save the metadata of a stopped controller", "--config controller.properties --output exports")]),
    ("step revert-metadata", &[
        ("Show what is written to ZooKeeper", "--from exports --to 2.8 --old-config b1.properties b2.properties"),
        ("Write it", "--from exports --to 2.8 --old-config b1.properties b2.properties --apply"),
    ]),
    ("step revert-broker", &[
        ("Show what a revert to Kafka 2.8 changes on this broker",
         "--config kraft-broker.properties --old-config server.properties --from exports --to 2.8"),
        ("Make the changes; the broker and the controllers must be stopped",
         "--config kraft-broker.properties --old-config server.properties --from exports --to 2.8 --apply"),
        ("Undo them", "--config kraft-broker.properties --undo"),
    ]),
    ("step cleanup", &[
        ("List the znodes that would be deleted", "kafka://c1:9093 --from zk://zk1:2181/kafka"),
        ("List them for a plan", "plan"),
        ("Delete them", "kafka://c1:9093 --from zk://zk1:2181/kafka --apply --confirm CLUSTER_ID"),
    ]),
    ("tool dump", &[
        ("Print a log segment", "__cluster_metadata-0/00000000000000000000.log"),
        ("Print metadata records as they are committed", "kafka://c1:9093 --follow"),
    ]),
    ("tool offsets", &[
        ("Export one group's offsets", "--from server.properties --group billing > billing.csv"),
    ]),
    ("tool verify-report", &[
        ("Check that a report is unmodified and signed with this key", "report.html --key public.pem"),
    ]),
    ("tool random-uuid", &[("Create a cluster id", "")]),
    ("tool completions", &[
        ("Install completion for bash", "bash > /etc/bash_completion.d/kraft-bridge"),
    ]),
    ("tool man", &[("Install the man pages", "/usr/local/share/man/man1")]),
    ("run-task", &[("Run a request that `apply` wrote", "< request-1.json > response-1.json")]),
];
