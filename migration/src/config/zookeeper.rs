//! A broker's `zookeeper.*` settings: the ensemble, chroot, TLS and timeouts.
//!
//! The authorizer may store its ACLs in another ensemble. Each key has an `authorizer.zookeeper.…` variant
//! that applies only to the authorizer and defaults to the broker's value (KIP-515).

use std::collections::BTreeSet;
use std::time::Duration;

use kraft_bridge_config::keys::{AUTHORIZER_ZOOKEEPER_URL, ZOOKEEPER_CONNECT};
use kraft_bridge_config::keystore::{DefaultStoreType, KeyMaterial, StoreKeys, key_material};
use kraft_bridge_config::{ClientTls, ConfigError, Properties};
use kraft_bridge_protocol::properties::list_elements;

use crate::zk::{ConnectOptions, EnsembleUri};

/// The component that a ZooKeeper connection belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ZkClientRole {
    /// The broker's connection.
    Broker,
    /// The authorizer's connection.
    Authorizer,
}

/// The broker's key and the authorizer's key for one setting.
type Key = [&'static str; 2];

/// Creates the [`Key`] of a setting whose override only adds the prefix `authorizer.`.
macro_rules! key {
    ($name:literal) => {
        [$name, concat!("authorizer.", $name)]
    };
}

const CONNECT: Key = [ZOOKEEPER_CONNECT, AUTHORIZER_ZOOKEEPER_URL];
const SESSION_TIMEOUT: Key = key!("zookeeper.session.timeout.ms");
const CONNECTION_TIMEOUT: Key = key!("zookeeper.connection.timeout.ms");
const SSL_ENABLE: Key = key!("zookeeper.ssl.client.enable");
const CLIENT_SOCKET: Key = key!("zookeeper.clientCnxnSocket");
const IDENTIFICATION: Key = key!("zookeeper.ssl.endpoint.identification.algorithm");
const KEY_STORE: [Key; 3] = [
    key!("zookeeper.ssl.keystore.location"),
    key!("zookeeper.ssl.keystore.type"),
    key!("zookeeper.ssl.keystore.password"),
];
const TRUST_STORE: [Key; 3] = [
    key!("zookeeper.ssl.truststore.location"),
    key!("zookeeper.ssl.truststore.type"),
    key!("zookeeper.ssl.truststore.password"),
];

const DEFAULT_SESSION_TIMEOUT_MS: u64 = 18_000;

/// Adds the TLS settings that a broker takes from the system properties of ZooKeeper's client, unless its file has them.
fn with_system_properties(properties: &Properties) -> Properties {
    let value = |name: &str| properties.view().system_property(name);
    let mut defaults = vec![(SSL_ENABLE[0], value("zookeeper.client.secure"))];
    for (keys, store) in [(KEY_STORE, "keyStore"), (TRUST_STORE, "trustStore")] {
        let names = ["location", "type", "password"].map(|field| format!("zookeeper.ssl.{store}.{field}"));
        defaults.extend(
            keys.iter()
                .zip(names)
                .map(|([key, _], name)| (*key, value(&name))),
        );
    }
    let is_disabled = value("zookeeper.ssl.hostnameVerification").is_some_and(|flag| flag != "true");
    defaults.push((IDENTIFICATION[0], is_disabled.then(String::new)));
    defaults.retain(|(key, _)| properties.get(key).is_none());
    properties.with_overrides(
        defaults
            .iter()
            .filter_map(|(key, value)| Some((*key, value.as_deref()?))),
    )
}

/// Returns true if a broker connects to ZooKeeper with TLS, by its file or by system properties.
pub fn has_zookeeper_tls(properties: &Properties) -> bool {
    with_system_properties(properties).is_true(SSL_ENABLE[0])
}

/// Returns the ZooKeeper connection options from a broker's configuration.
///
/// # Errors
///
/// [`ConfigError`] if `zookeeper.connect` is not set or a value is malformed.
pub(super) fn connect_options(
    properties: &Properties,
    role: ZkClientRole,
) -> Result<ConnectOptions, ConfigError> {
    let properties = &with_system_properties(properties);
    let options = without_tls(properties, role)?;
    let tls = ZkSettings { properties, role }.tls()?;
    Ok(ConnectOptions { tls, ..options })
}

/// Returns [`connect_options`] without reading `zookeeper.ssl.*`, whose stores need not exist on this host.
///
/// # Errors
///
/// [`ConfigError`] if `zookeeper.connect` is not set or a value is malformed.
pub(super) fn without_tls(
    properties: &Properties,
    role: ZkClientRole,
) -> Result<ConnectOptions, ConfigError> {
    let settings = ZkSettings { properties, role };
    let connect = settings.key(CONNECT);
    let Some(text) = properties.string(connect)? else {
        return Err(properties.missing(
            connect,
            "specify the configuration file of a broker in ZooKeeper mode",
        ));
    };
    let (servers, chroot) = split(text).map_err(|problem| properties.invalid(connect, problem))?;
    let milliseconds = |key: Key| properties.parsed::<u64>(settings.key(key), "a number of milliseconds");
    let session_timeout = milliseconds(SESSION_TIMEOUT)?.unwrap_or(DEFAULT_SESSION_TIMEOUT_MS);
    let connection_timeout = milliseconds(CONNECTION_TIMEOUT)?.unwrap_or(session_timeout);
    Ok(ConnectOptions {
        session_timeout: Duration::from_millis(session_timeout),
        connection_timeout: Duration::from_millis(connection_timeout),
        ..ConnectOptions::plain(EnsembleUri { servers, chroot }, properties.view().route.clone())
    })
}

/// Returns the authorizer's own ensemble, if it has one. The result has no TLS settings.
///
/// # Errors
///
/// Same as [`without_tls`].
pub(super) fn acl_store(
    properties: &Properties,
    zookeeper: &ConnectOptions,
) -> Result<Option<ConnectOptions>, ConfigError> {
    let acls = without_tls(properties, ZkClientRole::Authorizer)?;
    Ok(Some(acls).filter(|acls| !is_same_location(acls, zookeeper)))
}

/// Returns whether both have the same chroot and share a server. A file need not list all servers of its
/// ensemble.
fn is_same_location(one: &ConnectOptions, other: &ConnectOptions) -> bool {
    let servers = |options: &ConnectOptions| -> BTreeSet<String> {
        let servers = options.servers.split(',');
        servers
            .map(|server| server.strip_suffix(":2181").unwrap_or(server).to_lowercase())
            .collect()
    };
    one.chroot == other.chroot && !servers(one).is_disjoint(&servers(other))
}

/// Splits `host1:2181,host2:2181/chroot` at the first slash. The chroot defaults to `/`.
fn split(text: &str) -> Result<(String, String), &'static str> {
    let (servers, chroot) = text.split_at(text.find('/').unwrap_or(text.len()));
    let servers: Vec<&str> = list_elements(servers).collect();
    if servers.is_empty() {
        return Err("no servers; expected host1:2181,host2:2181/chroot");
    }
    let chroot = chroot.trim_end_matches('/');
    if chroot.contains("//") {
        return Err("the chroot contains an empty path segment");
    }
    let chroot = if chroot.is_empty() { "/" } else { chroot };
    Ok((servers.join(","), chroot.to_owned()))
}

/// The `zookeeper.*` settings for one role.
struct ZkSettings<'a> {
    properties: &'a Properties,
    role: ZkClientRole,
}

impl ZkSettings<'_> {
    /// Returns the effective key: for the authorizer, its override if that is set.
    fn key(&self, [broker_key, authorizer_key]: Key) -> &'static str {
        if self.role == ZkClientRole::Authorizer && self.properties.get(authorizer_key).is_some() {
            authorizer_key
        } else {
            broker_key
        }
    }

    fn tls(&self) -> Result<Option<ClientTls>, ConfigError> {
        if !self.properties.flag(self.key(SSL_ENABLE))? {
            return Ok(None);
        }
        let socket = self.key(CLIENT_SOCKET);
        if self
            .properties
            .string(socket)?
            .is_some_and(|class| class.ends_with("NIO"))
        {
            return Err(self.properties.invalid(
                socket,
                "this socket class does not encrypt, but zookeeper.ssl.client.enable is true; make the two \
                 settings consistent",
            ));
        }
        let identification = self.properties.get(self.key(IDENTIFICATION));
        Ok(Some(ClientTls {
            trust: self.key_material(TRUST_STORE)?,
            identity: self.key_material(KEY_STORE)?,
            // Only an empty value disables verification.
            verify_host_name: identification.is_none_or(|algorithm| algorithm.eq_ignore_ascii_case("https")),
        }))
    }

    fn key_material(&self, keys: [Key; 3]) -> Result<Option<KeyMaterial>, ConfigError> {
        let [location, kind, password] = keys.map(|key| self.key(key));
        let keys = StoreKeys {
            location,
            kind,
            password,
            key_password: None,
            inline: &[],
        };
        key_material(self.properties, keys, DefaultStoreType::FromExtension)
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use kraft_bridge_config::keystore::{KeyMaterialKind, load_key_store};
    use kraft_bridge_config::{NodeCopies, View};
    use kraft_bridge_protocol::{NodeId, Secret};
    use proptest::prelude::*;

    use super::*;

    const TLS: &str = "zookeeper.connect=z1:2182\nzookeeper.ssl.client.enable=true\n\
                       zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\n";

    fn decode(text: &str, role: ZkClientRole) -> Result<ConnectOptions, ConfigError> {
        let properties = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();
        connect_options(&properties.resolved(&View::LOCAL), role)
    }

    fn tls(extra: &str) -> Result<ClientTls, ConfigError> {
        decode(&format!("{TLS}{extra}"), ZkClientRole::Broker).map(|options| options.tls.unwrap())
    }

    #[test]
    fn tls_settings_default_to_the_system_properties() {
        let options = "-Dzookeeper.client.secure=true -Dzookeeper.ssl.hostnameVerification=false";
        let node = NodeCopies {
            id: NodeId(1),
            root: "/copies".into(),
            variables: Secret([("KAFKA_OPTS".to_owned(), options.to_owned())].into()),
        };
        let view = View::cluster(vec![node], Default::default(), Default::default());
        for (extra, expected) in [("", Some(false)), ("zookeeper.ssl.client.enable=false", None)] {
            let text = format!("zookeeper.connect=z1\n{extra}");
            let file = Properties::decode(Path::new("server.properties"), text.as_bytes()).unwrap();

            let options = connect_options(&file.resolved(&view), ZkClientRole::Broker).unwrap();

            assert_eq!(options.tls.map(|tls| tls.verify_host_name), expected);
        }
    }

    #[test]
    fn chroot_starts_at_first_slash() {
        for (text, servers, chroot) in [
            ("z1:2181", "z1:2181", "/"),
            ("z1:2181, z2:2181/", "z1:2181,z2:2181", "/"),
            ("z1,z2:2182/a/b/", "z1,z2:2182", "/a/b"),
            ("[fd00::1]:2181/kafka", "[fd00::1]:2181", "/kafka"),
        ] {
            assert_eq!(split(text), Ok((servers.to_owned(), chroot.to_owned())), "{text}");
        }
        for text in ["/kafka", ",", "z1/a//b"] {
            assert!(split(text).is_err(), "{text}");
        }
    }

    #[test]
    fn timeouts_default_to_kafka_values() {
        let timeouts = |extra: &str| {
            let options = decode(&format!("zookeeper.connect=z1\n{extra}"), ZkClientRole::Broker).unwrap();
            (
                options.session_timeout.as_millis(),
                options.connection_timeout.as_millis(),
            )
        };
        assert_eq!(timeouts(""), (18_000, 18_000));
        assert_eq!(timeouts("zookeeper.session.timeout.ms=6000"), (6_000, 6_000));
        assert_eq!(timeouts("zookeeper.connection.timeout.ms=500"), (18_000, 500));
    }

    #[test]
    fn jute_maxbuffer_matches_kafka_client() {
        let options = decode("zookeeper.connect=z1", ZkClientRole::Broker).unwrap();
        assert_eq!(options.jute_maxbuffer, 4_194_304);
    }

    #[test]
    fn stores_are_ignored_without_ssl_enable() {
        let options = decode(
            "zookeeper.connect=z1\nzookeeper.ssl.keystore.location=/x.jks",
            ZkClientRole::Broker,
        );
        assert!(options.unwrap().tls.is_none());
    }

    #[test]
    fn store_type_comes_from_key_or_extension() {
        let options = tls(
            "zookeeper.ssl.keystore.location=/k.store\nzookeeper.ssl.keystore.type=pkcs12\n\
             zookeeper.ssl.keystore.password=hush\nzookeeper.ssl.truststore.location=/t.pem\n",
        )
        .unwrap();

        let identity = options.identity.as_ref().unwrap();
        assert_eq!(identity.kind, KeyMaterialKind::JksOrPkcs12);
        assert_eq!(identity.password.value, Some(Secret("hush".to_owned())));
        assert_eq!(options.trust.as_ref().unwrap().kind, KeyMaterialKind::Pem);
        assert!(options.verify_host_name);
        assert!(!format!("{options:?}").contains("hush"));
    }

    #[test]
    fn separate_key_password_error_suggests_keytool() {
        let store = concat!(env!("CARGO_MANIFEST_DIR"), "/../fixtures/jks/java-17.jks");
        let settings = format!(
            "zookeeper.ssl.keystore.location={store}\nzookeeper.ssl.keystore.password=store-password"
        );

        let identity = tls(&settings).unwrap().identity.unwrap();

        let error = load_key_store(&identity).unwrap_err().to_string();
        assert!(
            error.contains("wrong key password; check zookeeper.ssl.keystore.password"),
            "{error}"
        );
        assert!(error.contains("keytool -keypasswd"), "{error}");
    }

    #[test]
    fn unknown_store_type_and_nio_socket_are_rejected() {
        for (extra, expected) in [
            (
                "zookeeper.ssl.keystore.location=/k",
                "zookeeper.ssl.keystore.location=/k: ",
            ),
            (
                "zookeeper.ssl.keystore.location=/k.p12\nzookeeper.ssl.keystore.type=BCFKS",
                "zookeeper.ssl.keystore.type=BCFKS: ",
            ),
            (
                "zookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNIO",
                "zookeeper.clientCnxnSocket=",
            ),
        ] {
            let error = tls(extra).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }

    #[test]
    fn empty_algorithm_disables_hostname_verification() {
        let key = "zookeeper.ssl.endpoint.identification.algorithm";
        assert!(!tls(&format!("{key}=")).unwrap().verify_host_name);
        assert!(tls(&format!("{key}=https")).unwrap().verify_host_name);
    }

    #[test]
    fn authorizer_keys_apply_only_to_authorizer() {
        let file = format!("{TLS}authorizer.zookeeper.ssl.client.enable=false\nauthorizer.zookeeper.url=z9");

        let (broker, authorizer) = (
            decode(&file, ZkClientRole::Broker),
            decode(&file, ZkClientRole::Authorizer),
        );

        let (broker, authorizer) = (broker.unwrap(), authorizer.unwrap());
        assert!(broker.tls.is_some() && authorizer.tls.is_none());
        assert_eq!(
            (broker.servers.as_str(), authorizer.servers.as_str()),
            ("z1:2182", "z9")
        );
    }

    #[test]
    fn zookeeper_connect_is_required() {
        let error = decode("log.dirs=/d", ZkClientRole::Broker)
            .unwrap_err()
            .to_string();
        assert!(error.contains("zookeeper.connect is missing"), "{error}");
    }

    proptest! {
        #[test]
        fn split_yields_valid_parts_or_an_error(text: String) {
            if let Ok((servers, chroot)) = split(&text) {
                prop_assert!(!servers.is_empty() && !servers.contains('/') && chroot.starts_with('/'));
            }
        }
    }
}
