//! Codes about the applications that use the cluster.

macro_rules! applications { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Applications: compatibility", DEFAULT:

    RequestVersionRemoved = "request-version-removed", Blocker(ByCode),
        summary: "a client sends a request version that the target release has removed",
        impact: "the broker closes the connection, and some clients report no error",
        fix: "upgrade or reconfigure the client, or plan with `--release-version 3.9`. The count never falls, so \
            accept this version once it has stopped rising",
        note: "`--accept request-version-removed@OffsetCommit-v1` accepts one version. This is a warning if brokers \
            or current clients also send the version to this cluster. See docs/guides/clients.md";
    ClientIncompatible = "client-incompatible", Blocker(ByCode),
        summary: "a client is known to fail after the migration, whichever request versions it has sent",
        impact: "the symptom depends on the client",
        impact_detail: "each finding describes it",
        fix: "upgrade or reconfigure the client",
        note: "this is a warning if the failure depends on how the client is used. See \
            docs/reference/clients.md";
    ClientNotIdentified = "client-not-identified", Info,
        summary: "metrics do not name the clients that send removed request versions",
        impact: "a broker's request log has their client ids, addresses and principals. At DEBUG it has every \
            request, so enable it only briefly",
        fix: "enable the log with the printed commands, and pass it as `--request-log`";
    ClientsChecked = "clients-checked", Info,
        summary: "the brokers' request counters were compared with the target release",
        impact: "a client that has sent nothing since the brokers started is not covered",
        fix_detail: "compare the clients that run only occasionally with docs/reference/clients.md";
    ClientsPartlyChecked = "clients-partly-checked", Warning,
        summary: "the brokers' metrics can miss clients that will fail",
        impact: "such clients are not reported",
        fix: "compare your clients with docs/reference/clients.md",
        is_inconclusive: true;
    ClientsNotChecked = "clients-not-checked", Warning,
        summary: "the request versions that clients send to a broker are unknown",
        impact: "applications can fail after the migration, some without an error",
        fix: "before a broker restarts, pass `--broker-metrics SOURCE` to `plan` or `plan --refresh`, as \
            docs/guides/clients.md describes",
        is_inconclusive: true;

    "Applications: ZooKeeper and controllers", DEFAULT:
    ZookeeperInUse = "zookeeper-in-use", Blocker(ByCode),
        summary: "other applications are connected to ZooKeeper",
        impact: "after the migration, one that reads Kafka's znodes finds no brokers and outdated topics, and its \
            writes have no effect",
        fix: "identify each application. Switch it to the Kafka protocol if it uses this cluster's znodes, and \
            otherwise keep the ensemble running for it. A running `kraft-bridge status` or `verify` also counts",
        note: "this blocks only `cleanup`, and is a warning elsewhere. ZooKeeper does not know a session's chroot, so \
            all clients of a shared ensemble are listed, by host. So are the sessions of a broker's plugins",
        is_for_one_run: true;
    ZookeeperSessionsNotChecked = "zookeeper-sessions-not-checked", Warning,
        summary: "not all ZooKeeper sessions could be listed",
        impact: "other applications may depend on Kafka's znodes",
        fix: "make every server reachable from this host, with `srvr,cons,dump` in its 4lw.commands.whitelist, or run \
            `ss -tn` on its host. Once Kafka has disconnected, `srvr` suffices, so `apply` checks again at its end",
        is_inconclusive: true;
    ZookeeperSessionsChecked = "zookeeper-sessions-checked", Info,
        summary: "no other application is connected to ZooKeeper",
        impact: "this does not cover tools that connect only occasionally",
        fix_detail: "search your scripts and scheduled jobs for ZooKeeper's address";
    ZeroTimeoutRequest = "zero-timeout-request", Blocker(ByCode),
        summary: "a client sends CreateTopics, DeleteTopics or CreatePartitions with timeout 0",
        impact: "ZooKeeper mode and kraft-bridge controllers perform these requests. Apache Kafka controllers do \
            not, and the client can still report success",
        fix: "set a timeout in the client (librdkafka: `operation_timeout`, or upgrade to 1.6.0). The counts \
            remain, so accept this finding once the time of the last request no longer advances",
        note: "a negative timeout counts too. This is only a warning if the plan keeps kraft-bridge controllers";
    ZeroTimeoutNotChecked = "zero-timeout-not-checked", Warning,
        summary: "a controller's counts of topic requests with timeout 0 are missing or incomplete",
        impact: "Apache Kafka controllers do not perform such requests, and the client can still report success",
        fix: "search that controller's log for \"Received a topic request with timeout 0\"",
        is_inconclusive: true;
    ZeroTimeoutChecked = "zero-timeout-checked", Info,
        summary: "the controllers have received no topic request with timeout 0",
        impact: "this covers only the clients that have managed topics during dual write since then",
        fix_detail: "check that the tools which rarely manage topics set a timeout";
    MetricsNotScraped = "metrics-not-scraped", Warning,
        summary: "no monitoring system collects a controller's metrics",
        impact: "after the takeover, alerts on the brokers' controller metrics are blind: offline partitions read 0",
        fix: "add the scrape configuration and the rules in the plan's alerts.yml. The runbook lists the alerts that \
            change";

    "Applications: activity", DEFAULT:

    ListenerChanged = "listener-changed", Blocker(ByCode),
        summary: "a listener of a restarted broker no longer responds as it did before the stop",
        impact: "its clients may be unable to connect, also to each broker that restarts later",
        fix: "a broker reads its key stores at each start, so check those of every broker for a change. Restore them, \
            stop this broker, and run the command again, which starts it. If the change is intended and a client \
            connects to this listener, accept this finding";
    ListenerNotChecked = "listener-not-checked", Warning,
        summary: "a listener of a restarted broker could not be compared with its state before the stop",
        impact: "its clients may be unable to connect",
        fix: "connect to it with one of its clients, or run the command on a host that reaches it",
        is_inconclusive: true;
    PartitionStopped = "partition-stopped", Blocker(ByCode),
        summary: "a topic received records at a steady rate until a restarted broker became its leader",
        impact: "its producer may be failing, possibly without an error",
        fix: "read the producer's log. On Kafka 4, search the brokers' logs for \"unsupported version\", and upgrade \
            such a client. Repair the cause and continue, or roll back",
        note: "if the whole topic is silent after less than ten minutes of uninterrupted traffic, and the restarted brokers \
            serve three times as many other topics, it is reported as `client-silent` instead";
    GroupStopped = "group-stopped", Blocker(ByCode),
        summary: "a group committed offsets at a steady rate until a restarted broker took over",
        impact: "its consumers may be failing. If only their commits fail, they process the records again after \
            their next rebalance",
        fix: "read the consumers' logs. On Kafka 4, search the brokers' logs for \"unsupported version\", and upgrade \
            such a client. Repair the cause and continue, or roll back";
    ClientsStopped = "clients-stopped", Blocker(ByCode),
        summary: "most topics or groups that had steady traffic are silent",
        impact: "their clients may be unable to connect or to authenticate",
        fix: "read the log of one of these applications. Repair the cause and continue, or roll back";
    ClientSilent = "client-silent", Warning,
        summary: "a topic or a group that had steady traffic is silent, without evidence that a restarted broker is the cause",
        impact: "its application may have finished, paused or failed",
        fix: "check these applications";
    ActivityNotChecked = "activity-not-checked", Warning,
        summary: "the activity of some clients could not be compared with that before the restarts",
        impact: "a client that has stopped may go unnoticed",
        fix: "check the applications yourself",
        note: "a longer `apply --watch` covers slower clients",
        is_inconclusive: true;
    ActivityChecked = "activity-checked", Info,
        summary: "clients that were active before the restarts are still active",
        impact: "a failing client remains unnoticed if a working one shares its topic or its group",
        fix_detail: "check the logs of the applications that share a topic or a group";
}}}
