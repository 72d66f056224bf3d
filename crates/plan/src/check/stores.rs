//! Key stores, trust stores and the values of config providers, which may exist only on the node's host.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::rc::Rc;
use std::slice;

use kraft_bridge_config::keys::{
    CONFIG_PROVIDERS, LISTENERS, SSL_KEYSTORE_CERTIFICATE_CHAIN, SSL_KEYSTORE_KEY, SSL_KEYSTORE_LOCATION,
    SSL_TRUSTSTORE_CERTIFICATES, SSL_TRUSTSTORE_LOCATION, ZOOKEEPER_CONNECT,
};
use kraft_bridge_config::keystore::{
    KeyMaterial, KeyMaterialError, KeyMaterialKind, load_key_store, load_trust_store,
};
use kraft_bridge_config::providers::{self, Provider};
use kraft_bridge_config::{ClientTls, ConfigError, FileRef, Properties, legacy_control_listener};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_health::StaticConfig;

use super::addresses;
use super::context::{Context, Scope};
use super::file::{File, error_finding};

/// The kind of a store.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Store {
    Key,
    Trust,
}

type Opened = Rc<Result<String, KeyMaterialError>>;
/// A store's kind, path, whether it is PEM, and its two passwords.
type StoreId = (Store, FileRef, bool, [Option<String>; 2]);

/// The stores that were opened. Most files name the same ones, and deriving a key from a password is slow.
#[derive(Default)]
pub(super) struct StoreCache(RefCell<BTreeMap<StoreId, Opened>>);

impl Store {
    /// Returns the key that has the path of the store.
    pub(super) fn path_key(self) -> &'static str {
        match self {
            Store::Key => SSL_KEYSTORE_LOCATION,
            Store::Trust => SSL_TRUSTSTORE_LOCATION,
        }
    }

    /// Returns the key that has the content of the store, in place of a path.
    fn inline_key(self) -> &'static str {
        match self {
            Store::Key => SSL_KEYSTORE_KEY,
            Store::Trust => SSL_TRUSTSTORE_CERTIFICATES,
        }
    }

    /// Returns the keys that identify and open the store.
    fn keys(self) -> &'static [&'static str] {
        match self {
            Store::Key => &[
                SSL_KEYSTORE_LOCATION,
                SSL_KEYSTORE_KEY,
                SSL_KEYSTORE_CERTIFICATE_CHAIN,
                "ssl.keystore.type",
                "ssl.keystore.password",
                "ssl.key.password",
            ],
            Store::Trust => &[
                SSL_TRUSTSTORE_LOCATION,
                SSL_TRUSTSTORE_CERTIFICATES,
                "ssl.truststore.type",
                "ssl.truststore.password",
            ],
        }
    }
}

/// The TLS settings of one listener or client.
pub(super) struct Stores<'a> {
    /// The file, with the listener's prefix applied.
    pub(super) properties: Properties,
    /// True if the settings will be used on this host.
    pub(super) is_local: bool,
    pub(super) context: &'a Context<'a>,
}

impl Stores<'_> {
    /// Returns the certificates of a store in PEM; `None` if it is not set, not here or cannot be opened.
    pub(super) fn certificates(&self, store: Store) -> Option<String> {
        let material = self.material(store).ok()?.filter(|_| self.is_here(store))?;
        self.open(store, &material).as_ref().as_ref().ok().cloned()
    }

    /// Returns the key that sets the location or the content of a store.
    pub(super) fn location_key(&self, store: Store) -> String {
        let key = if self.is_inline(store) {
            store.inline_key()
        } else {
            store.path_key()
        };
        self.properties.effective_key(key)
    }

    /// Returns the name of a store for messages; `None` if it is not set.
    pub(super) fn location(&self, store: Store) -> Option<&str> {
        let inline = self.is_inline(store).then_some("the inline store");
        self.properties.non_empty(store.path_key()).or(inline)
    }

    fn is_inline(&self, store: Store) -> bool {
        self.properties.non_empty(store.inline_key()).is_some()
    }

    fn material(&self, store: Store) -> Result<Option<KeyMaterial>, ConfigError> {
        let tls = ClientTls::decode(&self.properties)?;
        Ok(if store == Store::Key {
            tls.identity
        } else {
            tls.trust
        })
    }

    /// Returns whether a plan opens this store in another way than any old broker does.
    fn is_edited(&self, store: Store) -> bool {
        let is_new = |key: &&str| {
            self.properties
                .get(key)
                .is_some_and(|value| !self.context.had_value(key, value) && !self.context.had_reference(key))
        };
        self.context.scope == Scope::Plan && store.keys().iter().any(is_new)
    }

    /// Returns whether a file on this host is the one that the node will open.
    fn is_here(&self, store: Store) -> bool {
        self.is_local || self.is_inline(store) || self.is_edited(store)
    }

    fn open(&self, store: Store, material: &KeyMaterial) -> Opened {
        let passwords = [&material.password, &material.key_password];
        let passwords = passwords.map(|password| password.value.as_ref().map(|secret| secret.0.clone()));
        let id = (
            store,
            material.file.clone(),
            material.kind == KeyMaterialKind::Pem,
            passwords,
        );
        let load = || match store {
            Store::Key => load_key_store(material).map(|(chain, _)| chain),
            Store::Trust => load_trust_store(material),
        };
        Rc::clone(
            self.context
                .stores
                .0
                .borrow_mut()
                .entry(id)
                .or_insert_with(|| Rc::new(load())),
        )
    }

    /// Reports the stores that do not open, or that cannot be checked.
    pub(super) fn findings(&self) -> Vec<Finding> {
        [Store::Key, Store::Trust]
            .into_iter()
            .filter_map(|store| self.finding(store))
            .collect()
    }

    fn finding(&self, store: Store) -> Option<Finding> {
        let (path, location) = (self.properties.path(), self.location(store)?);
        let at =
            |code: Code, problem: String| code.at_key(path.display(), &self.location_key(store), problem);
        let has_factory = self.properties.non_empty("ssl.engine.factory.class").is_some();
        // `references` reports these.
        if store
            .keys()
            .iter()
            .any(|key| self.properties.get(key).is_some_and(|value| value.contains("${")))
        {
            return None;
        }
        if !self.is_here(store) {
            let finding = at(
                Code::NotCheckedHere,
                format!("{location} belongs to another host"),
            );
            return Some(match self.context.scope {
                Scope::Plan => finding,
                Scope::Files | Scope::Host | Scope::Restart => finding.with_advice("not checked", ""),
            });
        }
        let is_edited = self.is_edited(store);
        let unsupported = |problem: String| {
            at(Code::TlsStoreUnreadable, problem)
                .with_severity(Severity::Warning)
                .with_advice(
                    "not checked, because kraft-bridge supports fewer formats than Apache Kafka",
                    "",
                )
        };
        let material = match self.material(store) {
            _ if has_factory => return Some(unsupported(format!("a custom class opens {location}"))),
            Ok(material) => material?,
            Err(error) if self.properties.is_about_reference(&error) => {
                let problem = format!("{location} was not opened, because a TLS setting is unresolved");
                return Some(at(Code::ValueNotChecked, problem));
            }
            Err(error) if is_edited => return Some(error_finding(Code::TlsStoreUnreadable, path, &error)),
            Err(error) => {
                return Some(unsupported(
                    error_finding(Code::TlsStoreUnreadable, path, &error).problem,
                ));
            }
        };
        let opened = self.open(store, &material);
        let error = opened.as_ref().as_ref().err()?.cause();
        let unreadable = at(Code::TlsStoreUnreadable, error.to_string());
        Some(match (error, self.context.scope) {
            // A task checks the file on the node. A client has no other place for it.
            _ if material.file.lacks_copy() && !self.is_local => at(
                Code::NotCheckedHere,
                format!("{location} belongs to another host"),
            ),
            _ if is_edited => unreadable,
            (KeyMaterialError::Io { .. }, Scope::Plan) => at(Code::NotCheckedHere, error.to_string()),
            (KeyMaterialError::Io { .. }, Scope::Files) => unreadable.with_severity(Severity::Warning),
            (KeyMaterialError::Io { .. } | KeyMaterialError::WrongPassword { .. }, _) => unreadable,
            _ => unsupported(error.to_string()),
        })
    }
}

/// Returns the TLS settings of one of a node's listeners, or for its connections to that listener.
pub(super) fn of_listener<'a>(file: &File<'_>, listener: &str, context: &'a Context<'a>) -> Stores<'a> {
    Stores {
        properties: file.properties.for_listener(listener),
        is_local: file.is_local,
        context,
    }
}

pub(super) fn findings(file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let properties = &file.properties;
    let bound = addresses::parse(properties.get(LISTENERS).unwrap_or_default());
    let mut listeners: BTreeSet<String> = bound.into_iter().map(|(name, _)| name).collect();
    listeners.extend(
        file.config
            .iter()
            .map(|config| config.listeners.controller_names[0].clone()),
    );
    if properties.get(ZOOKEEPER_CONNECT).is_some() {
        listeners.insert(legacy_control_listener(properties));
    }
    listeners.retain(|name| addresses::protocol(properties, name).ends_with("SSL"));
    let stores = listeners
        .iter()
        .flat_map(|name| of_listener(file, name, context).findings());
    stores
        .chain(references(properties, Some(file), context))
        .collect()
}

/// Reports an unresolved reference in a value that kraft-bridge reads on this host.
pub(super) fn required_here(path: &Path, error: &ConfigError) -> Finding {
    error_finding(Code::UnresolvedReference, path, error)
        .with_advice("`apply` needs this value on this host", "")
}

/// Reports an unresolved reference in the settings of a broker that determine whether a restart is safe.
pub(super) fn restart_settings(old: &Properties, release: &str) -> Option<Finding> {
    let error = StaticConfig::decode(slice::from_ref(old), release).err()?;
    old.is_about_reference(&error)
        .then(|| required_here(old.path(), &error))
}

/// Reports the `${provider:…}` references that were not resolved when the file was loaded. `node` is `None` for a client.
pub(super) fn references(
    properties: &Properties,
    node: Option<&File<'_>>,
    context: &Context<'_>,
) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (key, value) in properties.with_prefix("") {
        let at = |code: Code, problem: String| code.at_key(properties.path().display(), key, problem);
        // A controller may need another provider than the brokers have.
        let may_differ = node.is_some_and(|file| !file.is_broker) && context.had_reference(key);
        for (name, reference) in providers::references(value) {
            let provider = properties.provider(name);
            if provider == Some(Provider::Custom) && node.is_some_and(|file| file.is_kraft_bridge) {
                let problem = format!("{key} refers to config provider {name}, which is a custom Java class");
                findings.push(at(Code::UnresolvedReference, problem).with_advice(
                    "a kraft-bridge controller cannot run that class, and would not start",
                    "in each file of this controller, set the value directly or use one of Kafka's own config providers; \
                     or plan without --controllers and --keep-controllers",
                ));
                continue;
            }
            let code = match provider {
                Some(provider) => Some(reference_code(
                    provider,
                    context.scope,
                    may_differ || context.mentions(reference),
                )),
                None => (!is_literal(context, name, reference)).then_some(Code::UnresolvedReference),
            };
            let problem =
                format!("config provider {name} does not resolve a reference in {key} on this host");
            findings.extend(code.map(|code| at(code, problem)));
        }
    }
    findings
}

/// Returns true if the old cluster had no provider for a reference either. Kafka then takes the text literally.
fn is_literal(context: &Context<'_>, provider: &str, reference: &str) -> bool {
    context.originals.is_empty()
        || context.mentions(reference) && !context.had_key(&format!("{CONFIG_PROVIDERS}.{provider}.class"))
}

fn reference_code(provider: Provider, scope: Scope, is_expected: bool) -> Code {
    let reads_files = matches!(provider, Provider::File | Provider::Directory);
    match scope {
        Scope::Plan if !is_expected => Code::UnresolvedReference,
        Scope::Host if reads_files => Code::UnresolvedReference,
        Scope::Plan if reads_files => Code::NotCheckedHere,
        // Only the node's process has the environment variables and the custom providers.
        _ => Code::ValueNotChecked,
    }
}

#[cfg(test)]
mod tests {
    use super::super::{on_host, testing};
    use super::*;

    const MISSING: &str = "ssl.keystore.location=/no/such.jks\n";

    fn kinds(findings: &[Finding]) -> Vec<(Severity, Code)> {
        findings
            .iter()
            .map(|found| (found.severity, found.code))
            .collect()
    }

    #[test]
    fn missing_store_is_a_blocker_only_on_the_host() {
        for keys in [MISSING, "listener.name.c.ssl.truststore.location=/no/such.jks"] {
            assert_eq!(
                kinds(&testing::broker_findings(keys, keys)),
                [(Severity::Warning, Code::TlsStoreUnreadable)]
            );
            assert_eq!(
                kinds(&on_host(&testing::new(keys))),
                [(Severity::Blocker, Code::TlsStoreUnreadable)]
            );
        }
    }

    #[test]
    fn inline_store_is_opened() {
        let keys = "ssl.truststore.type=PEM\nssl.truststore.certificates=hush";

        let found = on_host(&testing::new(keys));

        assert!(
            found
                .iter()
                .any(|finding| finding.code == Code::TlsStoreUnreadable)
        );
        assert!(!format!("{found:?}").contains("hush"), "{found:?}");
    }

    #[test]
    fn wrong_password_is_reported_without_its_value() {
        // An empty JKS store whose digest does not match the password.
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(
            &file,
            [&[0xFE, 0xED, 0xFE, 0xED, 0, 0, 0, 2][..], &[0; 24]].concat(),
        )
        .unwrap();
        let keys = format!(
            "ssl.keystore.location={}\nssl.keystore.password=hush",
            file.path().display()
        );

        let found = format!("{:?}", on_host(&testing::new(&keys)));

        assert!(
            found.contains("check ssl.keystore.password") && !found.contains("hush"),
            "{found}"
        );
    }

    #[test]
    fn what_only_kafka_can_read_is_not_checked() {
        for (keys, code) in [
            ("ssl.keystore.type=PKCS11", Code::TlsStoreUnreadable),
            (
                "ssl.engine.factory.class=org.example.Factory",
                Code::TlsStoreUnreadable,
            ),
            (
                "config.providers=v\nconfig.providers.v.class=a.Vault\nssl.key.password=${v:kafka:key}",
                Code::ValueNotChecked,
            ),
        ] {
            assert_eq!(
                kinds(&on_host(&testing::new(&format!("{MISSING}{keys}")))),
                [(Severity::Warning, code)]
            );
        }
    }

    #[test]
    fn missing_provider_file_is_a_blocker_on_the_host() {
        let keys = "config.providers=f\nssl.key.password=${f:/no/such:key}\n\
            config.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider";
        assert_eq!(
            kinds(&on_host(&testing::new(keys))),
            [(Severity::Blocker, Code::UnresolvedReference)]
        );
    }
}
