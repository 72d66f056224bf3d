//! Codes about hosts with systemd.

macro_rules! hosts { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Hosts", DEFAULT:

    HostNotReady = "host-not-ready", Blocker(Never("a node would not start")),
        summary: "a host cannot be reached, or a node cannot be installed or started on it",
        impact: "the migration would fail after it has begun",
        fix: "correct the cause that the finding names";
    NodeNotConfirmed = "node-not-confirmed", Blocker(ByCode),
        summary: "a process looks like a node of the cluster, but contradicts the other nodes or is not registered",
        impact: "if another service has started it, that service would choose the settings of the plan",
        fix: "stop any process that is not part of the cluster, and wait for a broker that is starting. If all are the \
            cluster's nodes, add `--accept node-not-confirmed`",
        note: "`plan` writes nothing until the doubt is resolved. It compares the users and `zookeeper.connect` of the \
            nodes before it connects, and then the brokers' ports with their registrations",
        is_for_one_run: true;
    UnitNeedsReview = "unit-needs-review", Blocker(ByCode),
        summary: "a broker's unit runs scripts whose effects are unknown",
        impact: "the broker may fail at a later start, such as after a reboot or once ZooKeeper is stopped",
        fix: "move what a start script prepares to ExecStartPre, and remove waits for ZooKeeper. If a command edits the \
            old configuration file, put its result into that file and remove the command. Then run \
            `systemctl daemon-reload` and `kraft-bridge plan --refresh PLAN`, or accept this blocker";
    UnitKeepsCommand = "unit-keeps-command", Info,
        summary: "a broker's unit has a command that will still run after the migration",
        impact: "if the command fails, for example without ZooKeeper or the old release, the broker may not start",
        fix: "none, unless the command depends on them";
    HostIsManaged = "host-is-managed", Warning,
        summary: "a host shows signs of configuration management",
        impact: "its next run can remove the files of the migration, and restart a broker with the old release",
        fix: "pause it on all hosts before `apply`, as with `puppet agent --disable`. Resume it once it has the files in \
            the plan's state/changed-on-hosts.txt";
    NextStartDiffers = "next-start-differs", Blocker(ByCode),
        summary: "the next start of a node by systemd would not run what the node runs now",
        impact: "after a restart or a reboot, the node would not start, or would run a release that serves nothing",
        fix: "pause the configuration management or other tool that has changed the files, and run the command again",
        note: "a run checks this before each confirmation and at its end, and restores the files that are lost",
        is_for_one_run: true;
    NextStartNotChecked = "next-start-not-checked", Warning,
        summary: "the command of the next start of a node could not be read from systemd",
        impact: "if another tool has changed the node's unit, the node fails at its next restart",
        fix: "correct the cause, and run the command again",
        is_inconclusive: true;
    LogsMoved = "logs-moved", Warning,
        summary: "a broker writes its application logs or its GC log to the directory of the old release",
        impact: "the new release logs to /var/log, and a log shipper that reads the old directory gets no more lines",
        fix: "add the new directory to any log shipper and rotation. To choose another one, set LOG_DIR in the unit, \
            restart the broker, and run `kraft-bridge plan --refresh PLAN`";
    OldReleaseNeeded = "old-release-needed", Warning,
        summary: "a node needs data, a key store or another file that is in the old release, or behind a link to it",
        impact: "deleting the old release, or pointing the link at another one, would break the node or delete its data",
        fix: "keep the old release and its link. To remove them, first stop the node, move the file elsewhere, change \
            the setting that names it, and start the node; during a migration, then run `kraft-bridge plan --refresh PLAN`",
        note: "the node gets its own copies of the Log4j file, the JAAS file, agents and plugins. Any other file \
            stays where it is, because other tools may renew it";
    CodeFromBroker = "code-from-broker", Blocker(ByCode),
        summary: "a broker has plugins, agents or JVM options that a controller outside its host or container does not get",
        impact: "plugins, agents and options can run any code, so with them a compromised broker would compromise the \
            controller",
        fix: "none if the controller can run without them. If you trust that broker, give them to the controller with \
            `kraft-bridge plan --refresh PLAN --accept code-from-broker`. Otherwise, place the controller on a broker's host \
            with --controller",
        note: "it is a blocker only if the controller's settings need a plugin or a variable, and otherwise a warning";
    LogDirTemporary = "log-dir-temporary", Warning,
        summary: "a broker keeps its data in a directory for temporary files",
        impact: "a reboot or a periodic cleanup can delete the data. In KRaft mode, the broker then does not start \
            until its directory is formatted",
        fix: "stop the broker, move the directory to a permanent place, set log.dirs, start the broker, and run \
            `kraft-bridge plan --refresh PLAN`";
    JarsNotMigrated = "jars-not-migrated", Warning,
        summary: "a broker's installation has jars that are not part of Apache Kafka, and that its settings do not name",
        impact: "the new release gets only the jars with a class that the settings name, so a plugin may lack a library",
        fix: "run `kraft-bridge rehearse`. If a jar is needed, add it to `libs` in the archive, and pass that to \
            `kraft-bridge plan --refresh PLAN --kafka-archive FILE`";
    ClockDiffers = "clock-differs", Blocker(ByCode),
        summary: "the clock of a broker's host differs from the others' by more than 5 minutes",
        impact: "retention would delete records too early, on all replicas",
        fix: "correct that host's clock, for example with `chronyc makestep`, and run the command again. If this host's \
            clock is the wrong one, correct that";
    ClockNotChecked = "clock-not-checked", Warning,
        summary: "the clock of a broker's host could not be read",
        impact: "with a wrong clock, retention would delete records too early",
        fix: "compare the output of `date -u` on the brokers' hosts",
        is_inconclusive: true;
    HostNotCleanedUp = "host-not-cleaned-up", Warning,
        summary: "the temporary files of the migration were not removed from a host",
        impact: "a reboot of that host can start ZooKeeper or an obsolete controller",
        fix: "correct the cause, and run the same command again";
}}}
