//! The keys that a controller reads. `docs/reference/configuration.md` is generated from this table.

/// A key, its default (empty if it has none) and its effect. A key that ends in `*` stands for a prefix.
pub(super) type Key = (&'static str, &'static str, &'static str);

/// The supported keys by topic, with or without a listener prefix, in addition to topic defaults and group
/// limits.
#[rustfmt::skip]
pub(super) const SUPPORTED_KEYS: &[(&str, &[Key])] = &[
    ("Node and directories", &[
        ("process.roles", "", "Must be `controller`"),
        ("node.id", "", "Id of this node; must differ from every broker's"),
        ("metadata.log.dir", "", "Directory of the metadata log; if not set, the first of `log.dirs`"),
        ("log.dirs", "", "Log directories"),
        ("log.dir", "", "Used if `log.dirs` is not set"),
        ("config.providers", "", "Names of config providers: Kafka's for files, directories and variables"),
        ("config.providers.*", "", "Their classes and parameters"),
    ]),
    ("Quorum", &[
        ("controller.quorum.voters", "", "Voters of a static quorum"),
        ("controller.quorum.bootstrap.servers", "", "Controllers of a dynamic quorum"),
        ("controller.quorum.auto.join.enable", "false", "Join a dynamic quorum as a voter automatically"),
        ("controller.quorum.election.timeout.ms", "1000", "Time until an undecided election is retried"),
        ("controller.quorum.election.backoff.max.ms", "1000", "Longest delay before a new election"),
        ("controller.quorum.fetch.timeout.ms", "2000", "Time without a fetch until the leader is replaced"),
        ("controller.quorum.request.timeout.ms", "2000", "Timeout of a request to another controller"),
        ("controller.quorum.retry.backoff.ms", "20", "Delay before a failed request is retried"),
        ("controller.quorum.fetch.max.bytes", "1048576", "Size limit of one fetch of the log"),
        ("controller.quorum.fetch.snapshot.max.bytes", "1048576", "Size limit of one fetch of a snapshot"),
    ]),
    ("Metadata log", &[
        ("metadata.log.segment.bytes", "1073741824", "Size at which a segment is rolled"),
        ("metadata.log.segment.ms", "604800000", "Age at which a segment is rolled"),
        ("metadata.max.retention.bytes", "104857600", "Size of log and snapshots to keep; -1 for no limit"),
        ("metadata.max.retention.ms", "604800000", "Time to keep log and snapshots; -1 for no limit"),
        ("metadata.log.max.record.bytes.between.snapshots", "20971520", "Log growth that starts a snapshot"),
        ("metadata.log.max.snapshot.interval.ms", "3600000", "Time between snapshots; 0 to disable"),
        ("metadata.max.idle.interval.ms", "500", "Time between no-op records; 0 to disable"),
    ]),
    ("Listeners", &[
        ("listeners", "", "Addresses to listen on"),
        ("advertised.listeners", "", "Addresses that other nodes connect to, if they differ"),
        ("controller.listener.names", "", "Controller listeners; the first is used between controllers"),
        ("listener.security.protocol.map", "", "`PLAINTEXT`, `SSL`, `SASL_PLAINTEXT` or `SASL_SSL`"),
        ("max.connections", "", "Connection limit; all listeners share at most half of `ulimit -Hn`"),
        ("max.connections.per.ip", "2048", "Connection limit per address; Apache Kafka's default is none"),
        ("connections.max.idle.ms", "600000", "Time until an idle connection is closed; -1 for no limit"),
        ("socket.request.max.bytes", "104857600", "Size limit of one request"),
        ("queued.max.request.bytes", "-1", "Memory for requests; -1 for twice `socket.request.max.bytes`"),
    ]),
    ("Security", &[
        ("ssl.*", "", "TLS: JKS, PKCS12 and PEM stores, client authentication, protocols, ciphers, principals"),
        ("sasl.*", "", "SASL: `PLAIN`, `SCRAM-SHA-256`, `SCRAM-SHA-512`, `GSSAPI` and `OAUTHBEARER`"),
        ("connection.failed.authentication.delay.ms", "100", "Delay before closing after a failed attempt"),
        ("connections.max.reauth.ms", "0", "Time until a SASL client must re-authenticate; 0 for no limit"),
        ("authorizer.class.name", "", "Kafka's `StandardAuthorizer`, to enforce ACLs"),
        ("super.users", "", "Must list all controllers' principals, or a restarted quorum elects no leader"),
        ("allow.everyone.if.no.acl.found", "false", "Allow access to resources that have no ACL"),
        ("delegation.token.secret.key", "", "Enables delegation tokens; the same as on the brokers"),
        ("delegation.token.master.key", "", "Former name of `delegation.token.secret.key`"),
        ("delegation.token.max.lifetime.ms", "604800000", "Time after which a token cannot be renewed"),
        ("delegation.token.expiry.time.ms", "86400000", "Time until a token must be renewed"),
        ("delegation.token.expiry.check.interval.ms", "3600000", "Time between removals of expired tokens"),
    ]),
    ("Brokers and topics", &[
        ("broker.session.timeout.ms", "9000", "Time without a heartbeat until a broker is fenced"),
        ("broker.heartbeat.interval.ms", "2000", "Only sets when the metrics count a heartbeat as late"),
        ("num.partitions", "1", "Default number of partitions of a new topic"),
        ("default.replication.factor", "1", "Default replication factor of a new topic"),
        ("delete.topic.enable", "true", "Allow topic deletion"),
        ("auto.leader.rebalance.enable", "true", "Move leadership back to preferred replicas"),
        ("leader.imbalance.check.interval.seconds", "300", "Time between those moves"),
        ("unclean.leader.election.interval.ms", "300000", "Time between checks for unclean elections"),
        ("remote.log.storage.system.enable", "false", "Allow topics to use tiered storage"),
        ("group.streams.assignors", "sticky", "Assignors that streams groups may select; any, if one is a class name"),
    ]),
    ("Monitoring", &[
        ("kraft.bridge.metrics.address", "", "`IP:PORT` of the status page and the metrics; `--metrics` overrides it"),
    ]),
    ("Online migration", &[
        ("zookeeper.*", "", "`zookeeper.metadata.migration.enable`, `zookeeper.set.acl` and the connection"),
        ("password.encoder.*", "", "Secrets that encrypt passwords in ZooKeeper, as on the brokers; `password.encoder.broker.ID.secret` for one broker's"),
        ("control.plane.listener.name", "", "Brokers' listener for control requests, if they have one"),
        ("inter.broker.listener.name", "", "Brokers' listener for control requests otherwise"),
        ("security.inter.broker.protocol", "PLAINTEXT", "Selects that listener if neither name is set"),
        ("controller.socket.timeout.ms", "30000", "Timeout of a control request"),
    ]),
];
