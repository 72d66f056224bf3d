//! Quorum settings: `controller.quorum.voters` (static) or `controller.quorum.bootstrap.servers`.

use std::collections::BTreeMap;

use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::{Endpoint, ParseEndpointError};

use crate::keys::{CONTROLLER_QUORUM_BOOTSTRAP_SERVERS, CONTROLLER_QUORUM_VOTERS};
use crate::{ConfigError, Properties};

/// The configured controller addresses. At least one of the two lists is non-empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumSettings {
    /// Static voters (kraft.version 0); empty if the voters are dynamic (kraft.version 1).
    pub voters: BTreeMap<NodeId, Endpoint>,
    /// Addresses for discovering the controllers.
    pub bootstrap_servers: Vec<Endpoint>,
}

impl QuorumSettings {
    /// Parses both keys.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if an entry is malformed, a voter is listed twice, or neither key is set.
    pub(crate) fn decode(properties: &Properties) -> Result<QuorumSettings, ConfigError> {
        let quorum = QuorumSettings {
            voters: voters(properties)?,
            bootstrap_servers: bootstrap_servers(properties)?,
        };
        if quorum.voters.is_empty() && quorum.bootstrap_servers.is_empty() {
            return Err(properties.missing(
                CONTROLLER_QUORUM_VOTERS,
                "list every controller as id@host:port, or (from Kafka 3.9) set \
                 controller.quorum.bootstrap.servers",
            ));
        }
        Ok(quorum)
    }

    /// Returns whether more than one controller is listed.
    pub fn has_peers(&self) -> bool {
        self.voters.len() > 1 || self.bootstrap_servers.len() > 1
    }

    /// Returns whether the voter set is stored in the log (kraft.version 1) instead of the configuration.
    pub fn is_dynamic(&self) -> bool {
        self.voters.is_empty()
    }
}

fn voters(properties: &Properties) -> Result<BTreeMap<NodeId, Endpoint>, ConfigError> {
    let mut voters = BTreeMap::new();
    for entry in properties.list(CONTROLLER_QUORUM_VOTERS)? {
        let (id, address) = entry
            .split_once('@')
            .and_then(|(id, address)| Some((id.parse().ok().filter(|id| *id >= 0)?, address.parse().ok()?)))
            .ok_or_else(|| {
                properties.invalid(
                    CONTROLLER_QUORUM_VOTERS,
                    format!("{entry:?} is not of the form id@host:port"),
                )
            })?;
        if voters.insert(NodeId(id), address).is_some() {
            return Err(properties.invalid(
                CONTROLLER_QUORUM_VOTERS,
                format!("controller {id} is listed twice"),
            ));
        }
    }
    Ok(voters)
}

fn bootstrap_servers(properties: &Properties) -> Result<Vec<Endpoint>, ConfigError> {
    let parse = |entry: &str| {
        entry.parse().map_err(|ParseEndpointError| {
            properties.invalid(
                CONTROLLER_QUORUM_BOOTSTRAP_SERVERS,
                format!("{entry:?} is not of the form host:port"),
            )
        })
    };
    properties
        .list(CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)?
        .into_iter()
        .map(parse)
        .collect()
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn decode(text: &str) -> Result<QuorumSettings, ConfigError> {
        QuorumSettings::decode(&Properties::decode(Path::new("c.properties"), text.as_bytes()).unwrap())
    }

    #[test]
    fn static_voters_have_ids_and_addresses() {
        let quorum = decode("controller.quorum.voters=3000@c1:9093, 3001@[::1]:9094\n").unwrap();

        let formatted: Vec<_> = quorum
            .voters
            .iter()
            .map(|(id, address)| format!("{id}@{address}"))
            .collect();
        assert_eq!(formatted, ["3000@c1:9093", "3001@[::1]:9094"]);
        assert!(!quorum.is_dynamic());
    }

    #[test]
    fn bootstrap_servers_alone_mean_dynamic_voters() {
        let quorum = decode("controller.quorum.bootstrap.servers=c1:9093,c2:9093\n").unwrap();

        assert!(quorum.is_dynamic());
        assert_eq!(quorum.bootstrap_servers.len(), 2);
    }

    #[test]
    fn voters_or_bootstrap_servers_are_required() {
        assert!(matches!(decode(""), Err(ConfigError::Missing { .. })));
    }

    #[test]
    fn malformed_voter_error_names_the_entry() {
        for (value, expected) in [
            ("c1:9093", "\"c1:9093\""),
            ("x@c1:9093", "\"x@c1:9093\""),
            ("-1@c1:9093", "\"-1@c1:9093\""),
            ("1@c1", "\"1@c1\""),
            ("1@:9093", "\"1@:9093\""),
            ("1@c1:70000", "\"1@c1:70000\""),
            ("1@::1:9093", "\"1@::1:9093\""),
            ("1@a:1,1@b:1", "controller 1 is listed twice"),
        ] {
            let error = decode(&format!("controller.quorum.voters={value}\n")).unwrap_err();
            assert!(error.to_string().contains(expected), "{error}");
        }
    }
}
