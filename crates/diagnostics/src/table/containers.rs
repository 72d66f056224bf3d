//! Codes about clusters in containers.

macro_rules! containers { ($($earlier:tt)*) => { codes! { $($earlier)*
    "Containers", DEFAULT:

    DataNotOnVolume = "data-not-on-volume",
        Blocker(Never("the migration replaces the container, which deletes the broker's messages")),
        summary: "a log directory is on no volume that outlives its container",
        impact: "the broker's messages would be lost",
        fix: "do not recreate the container or delete the pod. For Docker's writable layer, run `docker stop -t \
            300`, copy the directory out with `docker cp`, restore its owner, mount the copy at the same path, and \
            set log.dirs to that path. A tmpfs or a pod loses the data when it stops: add brokers with persistent \
            volumes, and move the replicas to them with kafka-reassign-partitions.sh";
    ImageUnusable = "image-unusable", Blocker(Never("the broker would stay down")),
        summary: "an image of the plan is missing, or cannot run a broker with its user, data and files",
        impact: "a broker would not start",
        fix: "correct the cause, or choose another image with `kraft-bridge plan --refresh PLAN --image IMAGE`. An \
            image of another release needs a new plan";
    ContainerAddressInConfig = "container-address-in-config", Blocker(ByCode),
        summary: "a setting contains the IP address of the broker's container",
        impact: "a new container gets another address, so the broker would not start or not be reachable",
        fix: "put 0.0.0.0 into listeners and the DNS name of the service or pod into advertised.listeners, which most \
            images take from KAFKA_LISTENERS and KAFKA_ADVERTISED_LISTENERS, and restart the broker. Accept this \
            blocker if the address is static, or that of a host which the container cannot leave";
    UserNotConfirmed = "user-not-confirmed", Blocker(ByCode),
        summary: "a broker's container reports a user or groups that its definition does not explain",
        impact: "its new container, and others that are modeled on it, would run with those ids",
        fix: "restart that container from its definition, and run `kraft-bridge plan --refresh PLAN`. Accept this \
            blocker if the ids are intended";
    ComposeUnsupported = "compose-unsupported",
        Blocker(Never("kraft-bridge could not recreate the containers as they are defined")),
        summary: "the Compose project uses a feature that kraft-bridge cannot preserve",
        impact: "a recreated container could lose its data, its address or its phase",
        fix: "change the Compose file as the finding describes, and run `docker compose up -d`";
    ComposeFileDiffers = "compose-file-differs",
        Blocker(Never("a recreated broker could start without its data or its address")),
        summary: "a container differs from its definition in the Compose files",
        impact: "the recreated container would have other data, ports or settings",
        fix: "export the variables with which you run `docker compose`, and undo or apply the edits that the \
            container does not have yet";
    AnonymousVolume = "anonymous-volume", Warning,
        summary: "a service keeps data in an anonymous volume",
        impact: "`docker compose down` detaches the volume until `apply` has added its name to the Compose file. \
            `docker volume prune` deletes it whenever the project is down. Once the names are in the file, \
            `docker compose up` restarts the services that `apply` has not restarted yet, all at once",
        fix: "do not run `docker compose down` before `apply`, and do not prune volumes while the project is down";
    HealthCheckReplaced = "health-check-replaced", Warning,
        summary: "a broker's health check is replaced by a check of its port",
        impact: "the old check may need ZooKeeper, or the tools and variables of the old image",
        fix: "after the migration, adapt the old check to the new image if you need more than a check of the port";
    ControllerNotInCertificate = "controller-not-in-certificate", Blocker(ByCode),
        summary: "a controller uses a broker's certificate, which does not name the controller",
        impact: "the nodes could not connect to the controller",
        fix: "run `plan --refresh` with `--accept controller-not-in-certificate`, which turns off only host name \
            verification, and only on the controller listener. Or reissue the certificate first; or, with Compose, \
            pass `--controller` with unused names that it covers";
    BrokerOnLoopback = "broker-on-loopback",
        Blocker(Never("the broker would have no controller after the takeover")),
        summary: "a broker advertises a loopback address to the other nodes",
        impact: "a controller in another container cannot connect to the broker",
        fix: "plan with `--method offline`, or first give the broker an inter-broker listener with the name of its \
            service or pod";
    HandOverUnavailable = "hand-over-unavailable", Blocker(ByCode),
        summary: "the image's entrypoint would not start a node with the plan's settings",
        impact: "the nodes keep starting from kraft-bridge's files, and ignore `KAFKA_*` variables",
        fix: "correct the cause, or choose an image that is based on apache/kafka or cp-kafka with `kraft-bridge plan \
            --refresh PLAN --image IMAGE`. Accept this blocker to end the migration without the hand-over";
    ValuesCopied = "values-copied", Warning,
        summary: "the new definition has a copy of a secret or file that the old image's scripts provided",
        impact: "a new password or a renewed certificate at its origin no longer reaches the node",
        fix: "change the copy too, in kafka-private or in the Secret; or point the setting at the origin";
    ComposeFeatureLost = "compose-feature-lost", Warning,
        summary: "a part of a broker's definition has no equivalent after the migration",
        impact: "the cluster keeps its current settings, but a later start or change no longer has the same effect",
        fix: "if you rely on it, add a replacement to the Compose file after the hand-over";
    ZookeeperStillReferenced = "zookeeper-still-referenced", Warning,
        summary: "a container's definition still refers to ZooKeeper",
        impact: "Kafka's metadata in ZooKeeper is outdated, and the container may fail once ZooKeeper is stopped",
        fix: "if it reads that metadata, configure it with the brokers' addresses. If it has its own data in \
            ZooKeeper, keep ZooKeeper running";
} } }
