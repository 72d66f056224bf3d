//! The files that the operator has passed for a cluster whose other files come from its nodes.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::keys::SASL_JAAS_CONFIG;

/// The contents of `--command-config` and `--zookeeper-jaas`. A plan merges them with settings from the nodes, so a
/// setting is the operator's only while it equals the one here.
#[derive(Clone, Default, Serialize, Deserialize, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
pub struct OperatorFiles {
    #[debug(skip)]
    pub(crate) client: BTreeMap<String, String>,
    #[debug(skip)]
    pub(crate) jaas: Option<String>,
    /// True if the files may instead have been generated from a node's.
    pub(crate) may_be_generated: bool,
}

impl OperatorFiles {
    pub(super) fn is_jaas_file(&self, text: &str) -> bool {
        self.jaas.as_deref() == Some(text)
    }

    /// Returns the keys of a client's file that are the operator's. The SASL keys count only together, because one
    /// names the credentials, and another the server that receives them.
    pub(super) fn client_keys(&self, values: &BTreeMap<String, String>) -> Vec<String> {
        let is_own = |key: &String| {
            self.client
                .get(key)
                .is_some_and(|own| own.trim() == values[key].trim())
        };
        let (mut sasl, mut keys): (Vec<_>, Vec<_>) =
            values.keys().cloned().partition(|key| key.starts_with("sasl."));
        keys.retain(is_own);
        if !sasl.is_empty() && sasl.iter().all(is_own) {
            // Without this key, the credentials are in the JAAS file that KAFKA_OPTS names.
            sasl.push(SASL_JAAS_CONFIG.to_owned());
            keys.append(&mut sasl);
        }
        keys
    }
}
