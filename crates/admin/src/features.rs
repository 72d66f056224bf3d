//! Upgrades the cluster's feature levels, like `kafka-features.sh upgrade` (KIP-584).

use std::collections::BTreeMap;

use kraft_bridge_config::ClientConfig;
use kraft_bridge_metadata::image::METADATA_VERSION;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{ErrorCode, FeatureUpdate, UpdateFeaturesRequest};

use super::migration::{call, leader_endpoint};
use super::{QuorumError, QuorumUri, describe_quorum};

/// Raises `metadata.version` and the other features in one request. Levels that are already set stay unchanged.
///
/// # Errors
///
/// Fails if the active controller cannot be reached, or rejects a level.
pub fn upgrade_features(
    uri: &QuorumUri,
    config: &ClientConfig,
    metadata_version: MetadataVersion,
    features: BTreeMap<&str, i16>,
) -> Result<(), QuorumError> {
    let levels = [(METADATA_VERSION, metadata_version.0)]
        .into_iter()
        .chain(features);
    let updates = levels.map(|(feature, max_version_level)| FeatureUpdate {
        feature: feature.to_owned(),
        max_version_level,
        ..Default::default()
    });
    let request = UpdateFeaturesRequest {
        feature_updates: updates.collect(),
        ..Default::default()
    };
    let leader = leader_endpoint(&describe_quorum(uri, config)?, uri);
    let response =
        call(&leader, config, &request)?.map_err(|error| QuorumError::Leader(leader.clone(), error))?;
    let results = response.results.into_iter();
    let mut results = results
        .map(|result| (result.error_code, result.error_message))
        .chain([(response.error_code, response.error_message)]);
    match results.find(|(code, _)| *code != ErrorCode::None) {
        Some((code, message)) => Err(QuorumError::UpgradeRejected(
            leader,
            message.unwrap_or(code.to_string()),
        )),
        None => Ok(()),
    }
}
