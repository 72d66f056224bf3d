//! Listener settings: bound and advertised addresses, security protocols and controller listener names.

use std::collections::BTreeMap;

use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_protocol::control::VoterEndpoint;
use kraft_bridge_protocol::endpoint::Endpoint;

use crate::keys::{
    ADVERTISED_LISTENERS, CONTROLLER_LISTENER_NAMES, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS,
};
use crate::{ConfigError, Properties};

/// One listener, `NAME://host:port`.
#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{name}://{}", Endpoint { host: host.clone().unwrap_or_default(), port: *port })]
pub struct Listener {
    /// Listener name, normalized to upper case as in Kafka.
    pub name: String,
    /// Host, or `None` for all interfaces. IPv6 addresses have no brackets.
    pub host: Option<String>,
    /// Port.
    pub port: u16,
}

/// All listener settings, with Kafka's defaults applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listeners {
    /// `listeners`, by default `PLAINTEXT://:9092`.
    pub listeners: Vec<Listener>,
    /// `advertised.listeners`; empty if not set.
    pub(crate) advertised: Vec<Listener>,
    /// `controller.listener.names`. Outgoing connections to controllers use the first.
    pub controller_names: Vec<String>,
    /// `listener.security.protocol.map` by name, or Kafka's defaults.
    pub security: BTreeMap<String, SecurityProtocol>,
}

impl Listeners {
    /// Parses and validates the listener keys.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if a listener is malformed, duplicated or has no security protocol, or if
    /// `controller.listener.names` is not set.
    pub(crate) fn decode(properties: &Properties) -> Result<Listeners, ConfigError> {
        let controller_names = controller_names(properties)?;
        let mut listeners = listener_list(properties, LISTENERS)?;
        if listeners.is_empty() {
            listeners.push(Listener {
                name: "PLAINTEXT".to_owned(),
                host: None,
                port: 9092,
            });
        }
        let security = security_map(properties, &controller_names, &listeners)?;
        let all = Listeners {
            advertised: listener_list(properties, ADVERTISED_LISTENERS)?,
            listeners,
            controller_names,
            security,
        };
        all.check_security(properties)?;
        Ok(all)
    }

    /// Returns whether `name` is in `controller.listener.names`.
    pub fn is_controller_listener(&self, name: &str) -> bool {
        self.controller_names.iter().any(|controller| controller == name)
    }

    /// Returns whether the listener `name` uses SASL.
    pub fn uses_sasl(&self, name: &str) -> bool {
        self.security.get(name).is_some_and(|it| uses_tls_and_sasl(*it).1)
    }

    /// Returns the listeners that are in `controller.listener.names`.
    pub(crate) fn controller_listeners(&self) -> impl Iterator<Item = &Listener> + Clone {
        let listeners = self.listeners.iter();
        listeners.filter(|listener| self.is_controller_listener(&listener.name))
    }

    /// Returns one endpoint per controller listener: the advertised address, else the bound address, else
    /// (for a wildcard) the address in `controller.quorum.voters`.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if a listener has no host that other nodes can connect to.
    pub(super) fn controller_endpoints(
        &self,
        properties: &Properties,
        voter: Option<&Endpoint>,
    ) -> Result<Vec<VoterEndpoint>, ConfigError> {
        self.controller_listeners()
            .map(|listener| self.endpoint(listener, properties, voter))
            .collect()
    }

    fn endpoint(
        &self,
        listener: &Listener,
        properties: &Properties,
        voter: Option<&Endpoint>,
    ) -> Result<VoterEndpoint, ConfigError> {
        let advertised = self.advertised.iter().find(|other| other.name == listener.name);
        let effective = advertised.unwrap_or(listener);
        let host = effective
            .host
            .as_deref()
            .filter(|host| !matches!(*host, "0.0.0.0" | "::"));
        let voter_address = voter.filter(|_| advertised.is_none());
        let is_first = self.controller_names.first() == Some(&effective.name);
        let address = match (host, voter_address) {
            (Some(host), _) => Some((host, effective.port)),
            // Use the voter's port too, since it may be forwarded.
            (None, Some(voter)) if is_first => Some((&*voter.host, voter.port)),
            (None, voter) => voter.map(|voter| (&*voter.host, effective.port)),
        };
        let name = effective.name.clone();
        let Some((host, port)) = address else {
            let key = advertised.map_or(LISTENERS, |_| ADVERTISED_LISTENERS);
            let problem = format!(
                "other controllers cannot connect to {effective}; set a host name for {name} in \
                 advertised.listeners"
            );
            return Err(properties.invalid(key, problem));
        };
        let host = host.to_owned();
        Ok(VoterEndpoint {
            name,
            host,
            port,
            ..Default::default()
        })
    }

    fn check_security(&self, properties: &Properties) -> Result<(), ConfigError> {
        let names = self.listeners.iter().map(|listener| &listener.name);
        for name in names.chain(&self.controller_names) {
            if !self.security.contains_key(name) {
                let advice = protocol_advice(name, name);
                let problem = format!("listener {name} has no security protocol: {advice}");
                return Err(properties.invalid(LISTENER_SECURITY_PROTOCOL_MAP, problem));
            }
        }
        Ok(())
    }
}

fn controller_names(properties: &Properties) -> Result<Vec<String>, ConfigError> {
    let names: Vec<String> = properties
        .list(CONTROLLER_LISTENER_NAMES)?
        .into_iter()
        .map(str::to_owned)
        .collect();
    match names.iter().find(|name| **name != name.to_uppercase()) {
        Some(name) => Err(properties.invalid(
            CONTROLLER_LISTENER_NAMES,
            format!(
                "Kafka converts listener names to upper case; use {}",
                name.to_uppercase()
            ),
        )),
        None if names.is_empty() => Err(properties.missing(
            CONTROLLER_LISTENER_NAMES,
            "set it to the controller listener's name, usually CONTROLLER",
        )),
        None => Ok(names),
    }
}

pub(super) fn listener_list(
    properties: &Properties,
    key: &'static str,
) -> Result<Vec<Listener>, ConfigError> {
    let mut listeners: Vec<Listener> = Vec::new();
    for entry in properties.list(key)? {
        let listener = parse_listener(entry).ok_or_else(|| {
            properties.invalid(key, format!("{entry:?} is not of the form NAME://host:port"))
        })?;
        if listeners
            .iter()
            .any(|other| other.name == listener.name && same_family(other, &listener))
        {
            return Err(properties.invalid(key, format!("listener {} is listed twice", listener.name)));
        }
        listeners.push(listener);
    }
    Ok(listeners)
}

/// Returns whether both use the same IP version. A name may appear once for IPv4 and once for IPv6.
fn same_family(a: &Listener, b: &Listener) -> bool {
    let is_ipv6 = |listener: &Listener| listener.host.as_deref().is_some_and(|host| host.contains(':'));
    is_ipv6(a) == is_ipv6(b)
}

fn parse_listener(text: &str) -> Option<Listener> {
    let (name, address) = text.split_once("://")?;
    let (host, port) = address.rsplit_once(':')?;
    let bracketed = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let host = match bracketed {
        Some(host) => host,
        None if host.contains([':', '[', ']']) => return None,
        None => host,
    };
    Some(Listener {
        name: name.trim().to_uppercase(),
        host: (!host.is_empty()).then(|| host.to_owned()),
        port: port.parse().ok()?,
    })
    .filter(|listener| !listener.name.is_empty())
}

/// Parses the protocol map. If it is not set, Kafka's default applies, in which controller listeners are
/// plaintext unless any listener is named after a secure protocol.
fn security_map(
    properties: &Properties,
    controller_names: &[String],
    listeners: &[Listener],
) -> Result<BTreeMap<String, SecurityProtocol>, ConfigError> {
    let mut map = BTreeMap::new();
    for entry in properties.list(LISTENER_SECURITY_PROTOCOL_MAP)? {
        let invalid = |problem: &str| {
            properties.invalid(LISTENER_SECURITY_PROTOCOL_MAP, format!("{entry:?} {problem}"))
        };
        let Some((name, protocol)) = entry.split_once(':') else {
            return Err(invalid("is not of the form NAME:PROTOCOL"));
        };
        let (name, protocol) = (name.trim(), protocol.trim());
        let Some(protocol) = parse_protocol(protocol) else {
            let advice = protocol_advice(name, protocol);
            return Err(invalid(&format!("has an unknown security protocol: {advice}")));
        };
        map.insert(name.to_uppercase(), protocol);
    }
    if map.is_empty() {
        let protocols = SecurityProtocol::ALL.iter().copied();
        map.extend(protocols.map(|protocol| (protocol_name(protocol).to_owned(), protocol)));
        let secured = |name: &String| matches!(name.as_str(), "SSL" | "SASL_SSL" | "SASL_PLAINTEXT");
        let mut names = controller_names
            .iter()
            .chain(listeners.iter().map(|listener| &listener.name));
        if !names.any(secured) {
            for name in controller_names {
                map.entry(name.clone()).or_insert(SecurityProtocol::Plaintext);
            }
        }
    }
    Ok(map)
}

/// Returns advice for a listener's map entry. Suggests a protocol only if `hint` implies one: a guess could
/// disable authentication.
fn protocol_advice(listener: &str, hint: &str) -> String {
    match protocol_for_listener_name(hint) {
        Some(protocol) => format!("use the entry {listener}:{protocol}"),
        None => format!("map {listener} to the protocol that its clients use"),
    }
}

/// Returns the name of a protocol in configuration files.
pub fn protocol_name(protocol: SecurityProtocol) -> &'static str {
    match protocol {
        SecurityProtocol::Plaintext => "PLAINTEXT",
        SecurityProtocol::Ssl => "SSL",
        SecurityProtocol::SaslPlaintext => "SASL_PLAINTEXT",
        SecurityProtocol::SaslSsl => "SASL_SSL",
    }
}

/// Returns whether a security protocol uses TLS, and whether it uses SASL.
pub fn uses_tls_and_sasl(protocol: SecurityProtocol) -> (bool, bool) {
    use SecurityProtocol::{SaslPlaintext, SaslSsl, Ssl};
    (
        matches!(protocol, Ssl | SaslSsl),
        matches!(protocol, SaslPlaintext | SaslSsl),
    )
}

/// Parses a security protocol name, ignoring case.
pub(super) fn parse_protocol(name: &str) -> Option<SecurityProtocol> {
    let mut protocols = SecurityProtocol::ALL.iter().copied();
    protocols.find(|protocol| protocol_name(*protocol).eq_ignore_ascii_case(name))
}

/// Returns Apache Kafka's name for the security protocol that a listener is named after; `None` for any other
/// name.
pub fn protocol_for_listener_name(name: &str) -> Option<&'static str> {
    match name.to_uppercase().as_str() {
        // Hortonworks Data Platform uses this name.
        "PLAINTEXTSASL" => Some("SASL_PLAINTEXT"),
        name => parse_protocol(name).map(protocol_name),
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn properties(text: &str) -> Properties {
        Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap()
    }

    fn decode(text: &str) -> Result<Listeners, ConfigError> {
        Listeners::decode(&properties(text))
    }

    fn endpoints(text: &str, voter: Option<&Endpoint>) -> Result<Vec<String>, ConfigError> {
        let properties = properties(text);
        let endpoints = Listeners::decode(&properties)?.controller_endpoints(&properties, voter)?;
        Ok(endpoints
            .iter()
            .map(|endpoint| format!("{} {} {}", endpoint.name, endpoint.host, endpoint.port))
            .collect())
    }

    #[test]
    fn protocol_is_suggested_only_if_the_name_implies_it() {
        for (name, entry, advice) in [
            ("PLAINTEXTSASL", "", "use the entry PLAINTEXTSASL:SASL_PLAINTEXT"),
            ("A", ",A:PLAINTEXTSASL", "use the entry A:SASL_PLAINTEXT"),
            ("SASL_SSL", "", "use the entry SASL_SSL:SASL_SSL"),
            (
                "EXTERNAL",
                "",
                "map EXTERNAL to the protocol that its clients use",
            ),
        ] {
            let text = format!(
                "controller.listener.names=C\nlisteners={name}://:9092\n{LISTENER_SECURITY_PROTOCOL_MAP}=C:SSL{entry}"
            );
            let error = decode(&text).unwrap_err().to_string();
            assert!(error.ends_with(advice), "{error}");
        }
    }

    #[test]
    fn advertised_address_takes_precedence_over_bound_address() {
        let bound = "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093\n";
        let advertised = format!("{bound}advertised.listeners=CONTROLLER://[2001:db8::1]:19093\n");

        assert_eq!(endpoints(bound, None).unwrap(), ["CONTROLLER c1 9093"]);
        assert_eq!(
            endpoints(&advertised, None).unwrap(),
            ["CONTROLLER 2001:db8::1 19093"]
        );
    }

    #[test]
    fn wildcard_listener_requires_a_voter_address() {
        for address in [
            "CONTROLLER://:9093",
            "CONTROLLER://0.0.0.0:9093",
            "CONTROLLER://[::]:9093",
        ] {
            let text = format!("controller.listener.names=CONTROLLER\nlisteners={address}\n");
            assert!(
                matches!(
                    endpoints(&text, None),
                    Err(ConfigError::Invalid { key: LISTENERS, .. })
                ),
                "{address}"
            );
            // Before Kafka 3.9, controllers cannot advertise listeners, so the voter list has the address.
            let voter: Endpoint = "c1:19093".parse().unwrap();
            assert_eq!(endpoints(&text, Some(&voter)).unwrap(), ["CONTROLLER c1 19093"]);
        }
    }

    #[test]
    fn controller_listener_defaults_to_plaintext() {
        let listeners =
            decode("controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093\n").unwrap();

        assert_eq!(listeners.security["CONTROLLER"], SecurityProtocol::Plaintext);
    }

    #[test]
    fn no_plaintext_default_alongside_a_secure_listener() {
        let text = "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093,SSL://c1:9092\n";

        assert!(matches!(
            decode(text),
            Err(ConfigError::Invalid {
                key: LISTENER_SECURITY_PROTOCOL_MAP,
                ..
            })
        ));
    }

    #[test]
    fn protocol_map_replaces_the_defaults() {
        let text = "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093,INSIDE://:9092\n\
                    listener.security.protocol.map=CONTROLLER:SASL_SSL,inside:SASL_PLAINTEXT\n";
        let listeners = decode(text).unwrap();

        assert_eq!(listeners.security["CONTROLLER"], SecurityProtocol::SaslSsl);
        assert_eq!(listeners.security["INSIDE"], SecurityProtocol::SaslPlaintext);
    }

    #[test]
    fn duplicate_name_requires_different_ip_versions() {
        let text = |hosts: &str| format!("controller.listener.names=CONTROLLER\nlisteners={hosts}\n");

        assert!(decode(&text("PLAINTEXT://1.2.3.4:9092,PLAINTEXT://[::1]:9092")).is_ok());
        assert!(decode(&text("PLAINTEXT://a:9092,PLAINTEXT://b:9093")).is_err());
    }

    #[test]
    fn malformed_listeners_are_rejected() {
        for entry in [
            "c1:9093",
            "CONTROLLER://c1",
            "CONTROLLER://c1:x",
            "CONTROLLER://::1:9093",
            "://c1:1",
        ] {
            let text = format!("controller.listener.names=CONTROLLER\nlisteners={entry}\n");
            assert!(
                matches!(decode(&text), Err(ConfigError::Invalid { key: LISTENERS, .. })),
                "{entry}"
            );
        }
    }

    #[test]
    fn controller_listener_name_is_required_in_upper_case() {
        assert!(matches!(
            decode("node.id=1\n"),
            Err(ConfigError::Missing {
                key: CONTROLLER_LISTENER_NAMES,
                ..
            })
        ));
        assert!(matches!(
            decode("controller.listener.names=controller\n"),
            Err(ConfigError::Invalid {
                key: CONTROLLER_LISTENER_NAMES,
                ..
            })
        ));
    }
}
