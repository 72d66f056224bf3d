//! Listeners: where a node listens, what it advertises, how each is secured, and which are for controllers.

use std::collections::BTreeMap;
use std::fmt;

use kraft_bridge_metadata::records::SecurityProtocol;

use crate::{ConfigError, HostPort, Properties};

pub(super) const LISTENERS: &str = "listeners";
const ADVERTISED: &str = "advertised.listeners";
const CONTROLLER_NAMES: &str = "controller.listener.names";
pub(super) const SECURITY_MAP: &str = "listener.security.protocol.map";

/// One listener, `NAME://host:port`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listener {
    /// Name, in capitals as Kafka compares it.
    pub name: String,
    /// Host, IPv6 without brackets; `None` where the file leaves it open (all interfaces).
    pub(crate) host: Option<String>,
    /// Port.
    pub(crate) port: u16,
}

/// Where other nodes reach a controller: what a voter's record names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Endpoint {
    /// Name of the listener.
    pub name: String,
    /// Host, IPv6 without brackets.
    pub host: String,
    /// Port.
    pub port: u16,
}

/// All that the file says of listeners, Kafka's defaults filled in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listeners {
    /// `listeners`, by default `PLAINTEXT://:9092`.
    pub listeners: Vec<Listener>,
    /// `advertised.listeners`; empty if the file has none.
    pub(crate) advertised: Vec<Listener>,
    /// `controller.listener.names`; a broker uses the first to talk to the controllers.
    pub controller_names: Vec<String>,
    /// `listener.security.protocol.map` by name, or Kafka's defaults.
    pub security: BTreeMap<String, SecurityProtocol>,
}

impl Listeners {
    /// Reads the keys.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if a listener is malformed, listed twice or has no security protocol, or if the
    /// controllers' listener has no name.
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
            advertised: listener_list(properties, ADVERTISED)?,
            listeners,
            controller_names,
            security,
        };
        all.check_security(properties)?;
        Ok(all)
    }

    /// Whether `name` is one of the controllers' listeners.
    pub fn is_controller_listener(&self, name: &str) -> bool {
        self.controller_names.iter().any(|controller| controller == name)
    }

    /// Where this controller is reached, one endpoint per controller listener: as advertised, else as it listens; if that is
    /// everywhere, where `controller.quorum.voters` has it.
    ///
    /// # Errors
    ///
    /// [`ConfigError::Invalid`] if a listener names no host that another node could connect to.
    pub(super) fn controller_endpoints(
        &self,
        properties: &Properties,
        voter: Option<&HostPort>,
    ) -> Result<Vec<Endpoint>, ConfigError> {
        self.listeners
            .iter()
            .filter(|listener| self.is_controller_listener(&listener.name))
            .map(|listener| self.endpoint(listener, properties, voter))
            .collect()
    }

    fn endpoint(
        &self,
        listener: &Listener,
        properties: &Properties,
        voter: Option<&HostPort>,
    ) -> Result<Endpoint, ConfigError> {
        let advertised = self.advertised.iter().find(|other| other.name == listener.name);
        let shown = advertised.unwrap_or(listener);
        let host = shown
            .host
            .as_deref()
            .filter(|host| !matches!(*host, "0.0.0.0" | "::"));
        let of_voter = voter.filter(|_| advertised.is_none());
        let is_first = self.controller_names.first() == Some(&shown.name);
        let reached = match (host, of_voter) {
            (Some(host), _) => Some((host, shown.port)),
            // The port may be a mapped one, too.
            (None, Some(voter)) if is_first => Some((&*voter.host, voter.port)),
            (None, voter) => voter.map(|voter| (&*voter.host, shown.port)),
        };
        match reached {
            Some((host, port)) => Ok(Endpoint {
                name: shown.name.clone(),
                host: host.to_owned(),
                port,
            }),
            None => Err(properties.invalid(
                if advertised.is_some() { ADVERTISED } else { LISTENERS },
                format!(
                    "other controllers cannot connect to {shown}: give {} a host name in advertised.listeners",
                    shown.name
                ),
            )),
        }
    }

    fn check_security(&self, properties: &Properties) -> Result<(), ConfigError> {
        let names = self.listeners.iter().map(|listener| &listener.name);
        for name in names.chain(&self.controller_names) {
            if !self.security.contains_key(name) {
                return Err(properties.invalid(
                    SECURITY_MAP,
                    format!(
                        "listener {name} has no security protocol: {}",
                        protocol_advice(name, name)
                    ),
                ));
            }
        }
        Ok(())
    }
}

impl fmt::Display for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let host = self.host.as_deref().unwrap_or("");
        if host.contains(':') {
            write!(f, "{}://[{host}]:{}", self.name, self.port)
        } else {
            write!(f, "{}://{host}:{}", self.name, self.port)
        }
    }
}

fn controller_names(properties: &Properties) -> Result<Vec<String>, ConfigError> {
    let names: Vec<String> = properties
        .list(CONTROLLER_NAMES)?
        .into_iter()
        .map(str::to_owned)
        .collect();
    match names.iter().find(|name| **name != name.to_uppercase()) {
        Some(name) => Err(properties.invalid(
            CONTROLLER_NAMES,
            format!(
                "Kafka turns listener names into capitals: write {}",
                name.to_uppercase()
            ),
        )),
        None if names.is_empty() => Err(properties.missing(
            CONTROLLER_NAMES,
            "name the listener of the controllers, usually CONTROLLER",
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
            return Err(properties.invalid(key, format!("listener {} is there twice", listener.name)));
        }
        listeners.push(listener);
    }
    Ok(listeners)
}

/// A name may stand twice: once for IPv4 and once for IPv6.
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

/// Kafka's default map; in KRaft mode the controllers' listeners are plaintext by default, unless some listener
/// bears the name of a protocol that is not.
fn security_map(
    properties: &Properties,
    controller_names: &[String],
    listeners: &[Listener],
) -> Result<BTreeMap<String, SecurityProtocol>, ConfigError> {
    let mut map = BTreeMap::new();
    for entry in properties.list(SECURITY_MAP)? {
        let (name, protocol) = entry
            .split_once(':')
            .and_then(|(name, protocol)| Some((name.trim(), parse_protocol(protocol.trim())?)))
            .ok_or_else(|| {
                let problem = match entry.split_once(':') {
                    Some((name, protocol)) => format!(
                        "{entry:?} has no security protocol of Apache Kafka: {}",
                        protocol_advice(name.trim(), protocol.trim())
                    ),
                    None => format!("{entry:?} is not of the form NAME:PROTOCOL"),
                };
                properties.invalid(SECURITY_MAP, problem)
            })?;
        map.insert(name.to_uppercase(), protocol);
    }
    if map.is_empty() {
        map = PROTOCOLS
            .iter()
            .map(|(name, protocol)| ((*name).to_owned(), *protocol))
            .collect();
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

/// Returns advice for a listener's map entry. Suggests a protocol only if `hint` implies one: a guess could disable authentication.
fn protocol_advice(listener: &str, hint: &str) -> String {
    match protocol_of_listener_name(hint) {
        Some(protocol) => format!("use the entry {listener}:{protocol}"),
        None => format!("map {listener} to the protocol that its clients use"),
    }
}

const PROTOCOLS: [(&str, SecurityProtocol); 4] = [
    ("PLAINTEXT", SecurityProtocol::Plaintext),
    ("SSL", SecurityProtocol::Ssl),
    ("SASL_PLAINTEXT", SecurityProtocol::SaslPlaintext),
    ("SASL_SSL", SecurityProtocol::SaslSsl),
];

/// The security protocol of that name, in letters of either kind.
pub(super) fn parse_protocol(name: &str) -> Option<SecurityProtocol> {
    let known = PROTOCOLS
        .iter()
        .find(|(known, _)| known.eq_ignore_ascii_case(name));
    known.map(|(_, protocol)| *protocol)
}

/// Returns Apache Kafka's name for the security protocol that a listener is named after; `None` for any other name.
pub fn protocol_of_listener_name(name: &str) -> Option<&'static str> {
    match name.to_uppercase().as_str() {
        "PLAINTEXT" => Some("PLAINTEXT"),
        "SSL" => Some("SSL"),
        "SASL_SSL" => Some("SASL_SSL"),
        // The second is the name in Hortonworks Data Platform.
        "SASL_PLAINTEXT" | "PLAINTEXTSASL" => Some("SASL_PLAINTEXT"),
        _ => None,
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

    fn endpoints(text: &str, voter: Option<&HostPort>) -> Result<Vec<String>, ConfigError> {
        let properties = properties(text);
        let endpoints = Listeners::decode(&properties)?.controller_endpoints(&properties, voter)?;
        Ok(endpoints
            .iter()
            .map(|at| format!("{} {} {}", at.name, at.host, at.port))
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
            let text =
                format!("controller.listener.names=C\nlisteners={name}://:9092\n{SECURITY_MAP}=C:SSL{entry}");
            let error = decode(&text).unwrap_err().to_string();
            assert!(error.ends_with(advice), "{error}");
        }
    }

    #[test]
    fn a_controller_is_reached_where_it_advertises_itself_else_where_it_listens() {
        let listens = "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093\n";
        let advertises = format!("{listens}advertised.listeners=CONTROLLER://[2001:db8::1]:19093\n");

        assert_eq!(endpoints(listens, None).unwrap(), ["CONTROLLER c1 9093"]);
        assert_eq!(
            endpoints(&advertises, None).unwrap(),
            ["CONTROLLER 2001:db8::1 19093"]
        );
    }

    #[test]
    fn a_controller_that_listens_everywhere_and_is_named_nowhere_is_refused() {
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
            // Releases before 3.9 let no controller advertise anything: there the list of voters says it.
            let voter: HostPort = "c1:19093".parse().unwrap();
            assert_eq!(endpoints(&text, Some(&voter)).unwrap(), ["CONTROLLER c1 19093"]);
        }
    }

    #[test]
    fn without_a_map_controller_listeners_are_plaintext() {
        let listeners =
            decode("controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093\n").unwrap();

        assert_eq!(listeners.security["CONTROLLER"], SecurityProtocol::Plaintext);
    }

    #[test]
    fn without_a_map_nothing_is_assumed_beside_a_secured_listener() {
        let text = "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093,SSL://c1:9092\n";

        assert!(matches!(
            decode(text),
            Err(ConfigError::Invalid {
                key: SECURITY_MAP,
                ..
            })
        ));
    }

    #[test]
    fn a_map_replaces_the_defaults() {
        let text = "controller.listener.names=CONTROLLER\nlisteners=CONTROLLER://c1:9093,INSIDE://:9092\n\
                    listener.security.protocol.map=CONTROLLER:SASL_SSL,inside:SASL_PLAINTEXT\n";
        let listeners = decode(text).unwrap();

        assert_eq!(listeners.security["CONTROLLER"], SecurityProtocol::SaslSsl);
        assert_eq!(listeners.security["INSIDE"], SecurityProtocol::SaslPlaintext);
    }

    #[test]
    fn a_listener_name_may_stand_twice_only_for_two_address_families() {
        let text = |hosts: &str| format!("controller.listener.names=CONTROLLER\nlisteners={hosts}\n");

        assert!(decode(&text("PLAINTEXT://1.2.3.4:9092,PLAINTEXT://[::1]:9092")).is_ok());
        assert!(decode(&text("PLAINTEXT://a:9092,PLAINTEXT://b:9093")).is_err());
    }

    #[test]
    fn malformed_listeners_are_refused() {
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
    fn the_controllers_listener_needs_a_name_in_capitals() {
        assert!(matches!(
            decode("node.id=1\n"),
            Err(ConfigError::Missing {
                key: CONTROLLER_NAMES,
                ..
            })
        ));
        assert!(matches!(
            decode("controller.listener.names=controller\n"),
            Err(ConfigError::Invalid {
                key: CONTROLLER_NAMES,
                ..
            })
        ));
    }
}
