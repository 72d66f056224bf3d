//! Live brokers: `/brokers/ids/<id>`, payload versions 1 to 5.

use std::collections::BTreeMap;

use kraft_bridge_config::{protocol_for_listener_name, protocol_name};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::records::SecurityProtocol;
use kraft_bridge_protocol::{BrokerEpoch, endpoint};
use serde_json::{Map, Value};

use super::finding_sink::FindingSink;
use super::json::{self, int, required};
use crate::znode::Stat;

/// One advertised listener of a broker.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Endpoint {
    /// Host name or address; IPv6 addresses have no brackets.
    pub host: String,
    /// Port.
    pub port: u16,
    /// Security protocol of the listener.
    pub security_protocol: SecurityProtocol,
}

impl Endpoint {
    /// Returns the host and the port.
    pub fn address(&self) -> endpoint::Endpoint {
        let (host, port) = (self.host.clone(), self.port);
        endpoint::Endpoint { host, port }
    }
}

/// A broker that was registered at the time of the capture.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Broker {
    /// Version of its payload, 1 to 5.
    pub payload_version: i32,
    /// Listeners by name.
    pub endpoints: BTreeMap<String, Endpoint>,
    /// `broker.rack`.
    pub rack: Option<String>,
    /// Epoch in ZooKeeper mode: the czxid of its znode.
    pub epoch: BrokerEpoch,
}

pub(super) fn decode(data: &[u8], stat: &Stat, sink: &mut FindingSink<'_>) -> Option<Broker> {
    let object = json::object(data, sink)?;
    let payload_version = required(&object, "version", int, sink)?;
    let endpoints = match object.get("endpoints") {
        Some(endpoints) => decode_endpoints(endpoints, &object, sink),
        None => decode_v1_endpoint(&object, sink),
    };
    Some(Broker {
        payload_version,
        endpoints,
        rack: object.get("rack").and_then(Value::as_str).map(str::to_owned),
        epoch: BrokerEpoch(stat.czxid.0),
    })
}

/// Versions 2 to 5: `LISTENER://host:port`; before version 4 the listener is named after its protocol.
fn decode_endpoints(
    endpoints: &Value,
    object: &Map<String, Value>,
    sink: &mut FindingSink<'_>,
) -> BTreeMap<String, Endpoint> {
    let mut listeners = BTreeMap::new();
    for endpoint in endpoints.as_array().into_iter().flatten() {
        match decode_endpoint(endpoint, object) {
            Ok((name, endpoint)) => {
                listeners.insert(name.to_owned(), endpoint);
            }
            Err(problem) => sink.add(Code::MalformedEndpoint, problem),
        }
    }
    listeners
}

/// Returns the listener's name and endpoint, or the problem.
fn decode_endpoint<'a>(
    endpoint: &'a Value,
    object: &Map<String, Value>,
) -> Result<(&'a str, Endpoint), String> {
    let parts = endpoint.as_str().and_then(|text| {
        let (name, address) = text.split_once("://")?;
        let (host, port) = address.rsplit_once(':')?;
        Some((name, host, port.parse().ok()?))
    });
    let (name, host, port) =
        parts.ok_or_else(|| format!("endpoint {endpoint} is not of the form LISTENER://host:port"))?;
    let protocol = object
        .get("listener_security_protocol_map")
        .and_then(|map| map.get(name)?.as_str())
        .unwrap_or(name);
    let security_protocol = security_protocol(protocol).ok_or_else(|| {
        let hint = protocol_for_listener_name(protocol)
            .map(|known| format!(": the Apache Kafka name for {protocol} is {known}"));
        format!(
            "unknown security protocol for listener {name}{}",
            hint.unwrap_or_default()
        )
    })?;
    let endpoint = Endpoint {
        host: host.trim_start_matches('[').trim_end_matches(']').to_owned(),
        port,
        security_protocol,
    };
    Ok((name, endpoint))
}

/// Decodes version 1, which has a single plaintext listener.
fn decode_v1_endpoint(object: &Map<String, Value>, sink: &mut FindingSink<'_>) -> BTreeMap<String, Endpoint> {
    let host = required(object, "host", Value::as_str, sink);
    let port = required(object, "port", |port| int(port)?.try_into().ok(), sink);
    let endpoint = host.zip(port).map(|(host, port)| Endpoint {
        host: host.to_owned(),
        port,
        security_protocol: SecurityProtocol::Plaintext,
    });
    BTreeMap::from_iter(endpoint.map(|endpoint| ("PLAINTEXT".to_owned(), endpoint)))
}

fn security_protocol(name: &str) -> Option<SecurityProtocol> {
    let mut protocols = SecurityProtocol::ALL.iter().copied();
    protocols.find(|protocol| protocol_name(*protocol) == name)
}
