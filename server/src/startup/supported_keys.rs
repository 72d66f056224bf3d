//! Keys of the configuration file: those that a controller follows, and those that it cannot.

use kraft_bridge_config::{ConfigError, KafkaConfig, Mechanism, Properties};
use kraft_bridge_controller::{group_limit_keys, inherited_keys};

/// What a controller follows, besides `ssl.*`, `sasl.*`, what topics inherit, and how far groups may go; of one listener alone, too.
const FOLLOWED: &[&str] = &[
    "advertised.listeners",
    "allow.everyone.if.no.acl.found",
    "authorizer.class.name",
    "auto.leader.rebalance.enable",
    "broker.heartbeat.interval.ms",
    "broker.session.timeout.ms",
    "connection.failed.authentication.delay.ms",
    "connections.max.idle.ms",
    "connections.max.reauth.ms",
    "control.plane.listener.name",
    "controller.listener.names",
    "controller.quorum.auto.join.enable",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.election.backoff.max.ms",
    "controller.quorum.election.timeout.ms",
    "controller.quorum.fetch.max.bytes",
    "controller.quorum.fetch.snapshot.max.bytes",
    "controller.quorum.fetch.timeout.ms",
    "controller.quorum.request.timeout.ms",
    "controller.quorum.retry.backoff.ms",
    "controller.quorum.voters",
    "controller.socket.timeout.ms",
    "default.replication.factor",
    "delegation.token.expiry.check.interval.ms",
    "delegation.token.expiry.time.ms",
    "delegation.token.master.key",
    "delegation.token.max.lifetime.ms",
    "delegation.token.secret.key",
    "delete.topic.enable",
    "inter.broker.listener.name",
    "leader.imbalance.check.interval.seconds",
    "listener.security.protocol.map",
    "listeners",
    "log.dir",
    "log.dirs",
    "max.connections",
    "max.connections.per.ip",
    "metadata.log.dir",
    "metadata.log.max.record.bytes.between.snapshots",
    "metadata.log.max.snapshot.interval.ms",
    "metadata.log.segment.bytes",
    "metadata.log.segment.ms",
    "metadata.max.idle.interval.ms",
    "metadata.max.retention.bytes",
    "metadata.max.retention.ms",
    "node.id",
    "num.partitions",
    "process.roles",
    "queued.max.request.bytes",
    "remote.log.storage.system.enable",
    "security.inter.broker.protocol",
    "socket.request.max.bytes",
    "super.users",
    "unclean.leader.election.interval.ms",
];

/// Classes that would have a say in what is decided, and cannot be run here.
const CLASSES: [&str; 2] = ["alter.config.policy.class.name", "create.topic.policy.class.name"];

/// Whether the file is of a controller and nothing else.
///
/// # Errors
///
/// [`ConfigError`] if it is of a broker as well: nobody would serve its partitions.
pub(crate) fn check_roles(config: &KafkaConfig) -> Result<(), ConfigError> {
    match config.roles.broker {
        false => Ok(()),
        true => Err(config.properties.invalid(
            "process.roles",
            "only a controller can be run here, and this node's partitions would be served by nobody: leave it to stock \
             Kafka, or give a controller a node.id, a directory and a file of its own, with process.roles=controller",
        )),
    }
}

/// Whether a node that leads can do what the file asks for.
///
/// # Errors
///
/// [`ConfigError`] names a key that it cannot follow although what it decides would be another.
pub(crate) fn check(properties: &Properties) -> Result<(), ConfigError> {
    for key in CLASSES {
        if properties.plain(key)?.is_some() {
            return Err(properties.invalid(
                key,
                "a class of Java cannot be run here, and without it topics and configs would be let through that it \
                 refuses: remove the key, or have stock controllers lead (--hand-over)",
            ));
        }
    }
    Ok(())
}

/// Keys of the file that change nothing here: brokers' own, those of other programs, and typing errors.
pub(crate) fn without_effect(properties: &Properties) -> Vec<&str> {
    let is_followed = |key: &str| {
        let key = of_all_listeners(key);
        let prefixes = [
            "config.providers",
            "ssl.",
            "sasl.",
            "password.encoder.",
            "zookeeper.",
        ];
        prefixes.iter().any(|prefix| key.starts_with(prefix))
            || FOLLOWED.contains(&key)
            || inherited_keys()
                .chain(group_limit_keys())
                .any(|known| known == key)
    };
    properties.keys().filter(|key| !is_followed(key)).collect()
}

/// The key that says of all listeners what this one says of one, or of one mechanism there.
fn of_all_listeners(key: &str) -> &str {
    let of_one = key
        .strip_prefix("listener.name.")
        .and_then(|key| key.split_once('.'));
    let Some((_, key)) = of_one else {
        return key;
    };
    let is_mechanism = |name: &str| {
        let mut known = Mechanism::ALL.into_iter();
        known.any(|mechanism| mechanism.name().eq_ignore_ascii_case(name))
    };
    match key.split_once('.') {
        Some((name, key)) if is_mechanism(name) => key,
        _ => key,
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn properties(text: &str) -> Properties {
        Properties::decode(Path::new("controller.properties"), text.as_bytes()).unwrap()
    }

    #[test]
    fn a_class_that_would_decide_stops_the_start() {
        for key in CLASSES {
            let error = check(&properties(&format!("{key}=x.Y"))).unwrap_err().to_string();
            assert!(error.contains(key) && error.contains("remove the key"), "{error}");
        }
        assert!(check(&properties("node.id=1")).is_ok());
    }

    #[test]
    fn a_node_that_is_a_broker_as_well_is_left_to_kafka() {
        let check = |roles: &str, listeners: &str| {
            let file = format!(
                "node.id=1\nprocess.roles={roles}\ncontroller.listener.names=CONTROLLER\n\
                 controller.quorum.voters=1@c1:9093\nlisteners={listeners}"
            );
            check_roles(&KafkaConfig::decode(properties(&file)).unwrap())
        };
        assert!(check("controller", "CONTROLLER://c1:9093").is_ok());
        let both = check("broker,controller", "CONTROLLER://c1:9093,PLAINTEXT://c1:9092");
        let error = both.unwrap_err().to_string();
        assert!(
            error.contains("process.roles=broker,controller: only a controller"),
            "{error}"
        );
    }

    #[test]
    fn keys_that_change_nothing_are_told() {
        let file = "node.id=1\nssl.protocol=TLSv1.3\nlistener.name.c.ssl.protocol=TLSv1.3\nnum.io.threads=8\nlog.dri=/x\n\
                    log.retention.hours=9\nmin.insync.replicas=2\ngroup.share.max.session.timeout.ms=90000\n\
                    max.connections.per.ip=9\nmax.connections.per.ip.overrides=10.0.0.1:0\n\
                    listener.name.c.scram-sha-512.sasl.jaas.config=x\nlistener.name.c.max.connection.creation.rate=9";
        let without = [
            "listener.name.c.max.connection.creation.rate",
            "log.dri",
            "max.connections.per.ip.overrides",
            "num.io.threads",
        ];
        assert_eq!(without_effect(&properties(file)), without);
    }
}
