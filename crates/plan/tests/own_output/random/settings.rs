//! The random settings of a cluster's brokers.

use std::collections::BTreeMap;

use fastrand::Rng;
use itertools::Itertools;
use kraft_bridge_config::{SaslMechanism, listener_prefix};
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_plan::generate::Options;
use kraft_bridge_plan::{Form, Method};

const HOST: &str = "broker-{id}";

/// The keys and values of each broker's file, in which `{id}` stands for the broker's id.
pub(super) struct Settings {
    pub(super) values: BTreeMap<String, String>,
    rng: Rng,
    source: KafkaVersion,
    form: Form,
}

impl Settings {
    pub(super) fn random(rng: Rng, source: KafkaVersion, form: Form, options: &Options) -> Settings {
        let mut settings = Settings {
            values: BTreeMap::new(),
            rng,
            source,
            form,
        };
        settings.set("broker.id", "{id}");
        settings.set("zookeeper.connect", "zk-1:2181,zk-2:2181/kafka");
        settings.set_any("log.dirs", &["/data", "/data/", "/data,", "/disk-1, /disk-2"]);
        if source < KafkaVersion(3, 0, 0) && settings.rng.u8(..6) == 0 {
            let key = settings.pick(&["host.name", "advertised.host.name"]);
            settings.set(key, HOST);
            let key = settings.pick(&["port", "advertised.port"]);
            settings.set_any(key, &["9092", "6667"]);
        } else {
            settings.add_listeners();
        }
        if settings.rng.bool() {
            settings.add_authorizer(options.method == Method::Offline && !options.keeps_controllers);
        }
        settings.add_optional();
        settings
    }

    fn add_listeners(&mut self) {
        let mut protocols = vec!["PLAINTEXT", "SSL"];
        // Older brokers need a JAAS file.
        if self.source >= KafkaVersion(1, 1, 0) {
            protocols.extend(["SASL_PLAINTEXT", "SASL_SSL"]);
        }
        self.rng.shuffle(&mut protocols);
        protocols.truncate(self.rng.usize(1..=3));
        let mut names = protocols.clone();
        if self.rng.bool() {
            names = vec![
                "INTERNAL",
                "CLIENT",
                "REPLICATION",
                "CONTROLLER",
                "outside",
                "DOCKER_HOST",
                "TLS-9093",
            ];
            self.rng.shuffle(&mut names);
            names.truncate(protocols.len());
            let entries = names
                .iter()
                .zip(&protocols)
                .map(|(name, protocol)| format!("{name}:{protocol}"));
            self.set_list("listener.security.protocol.map", entries);
            self.set("inter.broker.listener.name", names[0]);
        } else if self.source < KafkaVersion(3, 0, 0) && self.rng.bool() {
            self.set("security.inter.broker.protocol", &names[0].to_lowercase());
        } else {
            self.set("security.inter.broker.protocol", names[0]);
        }
        if names.len() == 3 && self.source >= KafkaVersion(2, 2, 0) && self.rng.bool() {
            self.set("control.plane.listener.name", names[2]);
        }
        self.add_addresses(&names);
        let mechanism = self.pick(&[SaslMechanism::Plain, SaslMechanism::ScramSha512]);
        for (name, protocol) in names.into_iter().zip(protocols) {
            if protocol.ends_with("SSL") {
                self.add_tls(name);
            }
            if protocol.starts_with("SASL") {
                self.add_sasl(name, mechanism);
            }
        }
    }

    fn add_addresses(&mut self, names: &[&str]) {
        let addresses = |host: &'static str| {
            names
                .iter()
                .zip(9092..9100)
                .map(move |(name, port)| format!("{name}://{host}:{port}"))
        };
        let bound = self.pick(&[HOST, HOST, "", "0.0.0.0", "[::]", "10.0.0.{id}"]);
        let is_advertised = bound != HOST || self.rng.bool();
        if is_advertised {
            self.set_list("advertised.listeners", addresses(HOST));
        }
        if !is_advertised || self.form == Form::Properties || self.rng.bool() {
            self.set_list("listeners", addresses(bound));
        }
    }

    fn add_tls(&mut self, listener: &str) {
        let prefix = if self.rng.bool() {
            listener_prefix(listener)
        } else {
            String::new()
        };
        for store in ["keystore", "truststore"] {
            self.set(
                &format!("{prefix}ssl.{store}.location"),
                &format!("/tls/{store}-{{id}}.jks"),
            );
            self.set(&format!("{prefix}ssl.{store}.password"), "made-up");
        }
        self.set_any(
            &format!("{prefix}ssl.client.auth"),
            &["none", "requested", "required"],
        );
        self.set_any(
            &format!("{prefix}ssl.enabled.protocols"),
            &["TLSv1.2", "TLSv1.2,", "TLSv1.2,TLSv1.1,TLSv1"],
        );
    }

    fn add_sasl(&mut self, listener: &str, mechanism: SaslMechanism) {
        let (name, class) = (mechanism.name(), mechanism.login_module());
        self.set("sasl.enabled.mechanisms", name);
        self.set("sasl.mechanism.inter.broker.protocol", name);
        self.set(
            &format!(
                "{}{}.sasl.jaas.config",
                listener_prefix(listener),
                name.to_lowercase()
            ),
            &format!(r#"{class} required username="user" password="made-up" user_user="made-up";"#),
        );
    }

    fn add_authorizer(&mut self, supports_plugins: bool) {
        let classes = [
            (
                self.source < KafkaVersion(3, 0, 0),
                "kafka.security.auth.SimpleAclAuthorizer",
            ),
            (
                self.source >= KafkaVersion(2, 4, 0),
                "kafka.security.authorizer.AclAuthorizer",
            ),
            // The `KafkaConfig` of Kafka 2.8 loads the class.
            (supports_plugins && self.source.0 != 2, "com.example.Authorizer"),
        ];
        let classes = classes
            .into_iter()
            .filter_map(|(exists, class)| exists.then_some(class));
        self.set_any("authorizer.class.name", &classes.collect_vec());
        self.set_any(
            "super.users",
            &[
                "User:ANONYMOUS;User:user",
                "User:user; User:CN=a,O=b;User:ANONYMOUS;",
            ],
        );
    }

    fn add_optional(&mut self) {
        for row in include_str!("optional.txt")
            .lines()
            .filter(|row| !row.starts_with('#'))
        {
            let (first, last, entries) = row.splitn(3, ' ').collect_tuple().unwrap();
            let releases = first.parse::<KafkaVersion>().unwrap()..=last.parse().unwrap();
            if self.rng.u8(..6) == 0 && releases.contains(&KafkaVersion(self.source.0, self.source.1, 0)) {
                for (key, values) in entries
                    .split_whitespace()
                    .map(|entry| entry.split_once('=').unwrap())
                {
                    self.set_any(key, &values.split('|').collect_vec());
                }
            }
        }
    }

    fn set_list(&mut self, key: &str, mut elements: impl Iterator<Item = String>) {
        let list = elements.join(self.pick(&[",", ", "])) + self.pick(&["", "", ","]);
        self.set(key, &list);
    }

    fn set_any(&mut self, key: &str, values: &[&str]) {
        let value = self.pick(values);
        self.set(key, value);
    }

    fn set(&mut self, key: &str, value: &str) {
        self.values.insert(key.to_owned(), value.to_owned());
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        *self.rng.choice(choices).unwrap()
    }
}
