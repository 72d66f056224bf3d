//! The online migration with Apache Kafka's controllers.

macro_rules! apache { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Apache controllers", DEFAULT:

    PluginNotLoaded = "plugin-not-loaded", Warning,
        summary: "the cluster has a plugin that must run in a controller, but the plan has kraft-bridge controllers",
        impact: "while they are active, a policy is not enforced, and requests that need another plugin fail",
        fix: "create a plan without --controllers and --keep-controllers";
    TakeoverImpossible = "takeover-impossible",
        Blocker(Never("Apache Kafka's controllers would wait indefinitely, or delete all topics from \
            ZooKeeper")),
        summary: "Apache Kafka's controllers would not copy the metadata",
        impact: "the takeover never begins, or it deletes the topics",
        fix: "reassign the replicas of brokers that are gone, and remove what an earlier attempt has left";
    CopiedAsValid = "copied-as-valid", Blocker(ByCode),
        summary: "Apache Kafka's controllers would copy a quota or a topic config that the brokers ignore",
        impact: "the quota takes effect, or the topic's other configs can no longer be changed",
        fix: "remove it before the takeover";
    NewTokensRejected = "new-tokens-rejected", Warning,
        summary: "the brokers accept delegation tokens, and the plan has Apache Kafka's controllers",
        impact: "a token that is created in dual write cannot authenticate at a broker in migration mode until \
            that broker restarts",
        fix: "create the tokens before the last restart in migration mode, and start no job that creates its \
            own until all brokers run in KRaft mode",
        note: "existing tokens remain valid";
    ChangedInTakeover = "changed-in-takeover", Warning,
        summary: "the metadata differs from the capture that was taken before the takeover",
        impact: "unless a client has made this change, Apache Kafka's copy is wrong, and so is ZooKeeper now",
        fix: "if the change is not yours, restore the value with Kafka's tools";
    CopyNotChecked = "copy-not-checked", Warning,
        summary: "there is no capture from before the takeover",
        impact: "not checked: a mistake in Apache Kafka's copy would also be in ZooKeeper now",
        fix: "if you have a backup of ZooKeeper, compare it with `kraft-bridge verify --from BACKUP --target QUORUM`",
        is_inconclusive: true;
    WriterStuck = "writer-stuck", Blocker(STALE_ZOOKEEPER),
        summary: "the active controller is not writing to ZooKeeper",
        impact: "further changes reach neither ZooKeeper nor the brokers in migration mode",
        fix: "read the active controller's log, and restart it. If it is Apache Kafka's, `kraft-bridge apply PLAN` does that",
        note: "`verify` reports it if `/migration` does not reach the end of the metadata log. `apply` also \
            reports it before it restarts an Apache Kafka controller, if a tool has written a topic znode \
            without a topic id. A restart does not help in that case: first repair the znode as the finding \
            describes";
    RollbackLosesMetadata = "rollback-loses-metadata", Blocker(ByCode),
        summary: "a rollback cannot write a part of the metadata log to ZooKeeper",
        impact: "it is lost in the rollback",
        fix: "remove or rename it with Kafka's tools, or accept this blocker";
}}}
