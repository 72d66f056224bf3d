//! UpdateFeatures: changes finalized feature levels atomically.
//!
//! Source: KIP-584, KIP-778, KIP-919 (controller registration), KIP-966 (eligible leader replicas).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_bridge_metadata::image::{METADATA_VERSION, supported_levels};
use kraft_bridge_metadata::records::{ConfigRecord, ConfigResource, FeatureLevelRecord, MetadataRecord};
use kraft_bridge_metadata::release::{ELR_FEATURE, FEATURE_DEPENDENCIES, MetadataVersion, Release};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    ErrorCode, FeatureUpdate, UpdatableFeatureResult, UpdateFeaturesRequest, UpdateFeaturesResponse,
};

use crate::configs::MIN_INSYNC_REPLICAS;
use crate::decision::ApiError;
use crate::draft::Draft;
use crate::{migration, partitions};

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// The nodes that replicate the metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumMembers {
    /// Ids of the voters.
    pub voters: Vec<NodeId>,
    /// Ids of the observers that fetched recently: brokers, and controllers that may become voters.
    pub observers: Vec<NodeId>,
}

/// Handles UpdateFeatures.
pub(crate) fn update(
    draft: &mut Draft<'_>,
    quorum: &QuorumMembers,
    request: &UpdateFeaturesRequest,
) -> UpdateFeaturesResponse {
    // Per-feature results are returned only if there is no top-level error.
    if let Err(ApiError { code, mut message }) = try_update(draft, quorum, request) {
        if draft.metadata_version() >= MetadataVersion::KAFKA_4 {
            let prefix = "The update failed for all features since the following feature had an error";
            message = message.map(|reason| format!("{prefix}: {reason}"));
        }
        return UpdateFeaturesResponse {
            error_code: code,
            error_message: message,
            ..Default::default()
        };
    }
    let updates = request.feature_updates.iter();
    let results = updates.map(|update| UpdatableFeatureResult {
        feature: update.feature.clone(),
        ..Default::default()
    });
    UpdateFeaturesResponse {
        results: results.collect(),
        ..Default::default()
    }
}

fn try_update(
    draft: &mut Draft<'_>,
    quorum: &QuorumMembers,
    request: &UpdateFeaturesRequest,
) -> Result<(), ApiError> {
    let mut requested = BTreeMap::new();
    for update in &request.feature_updates {
        let invalid = |reason: String| invalid_update(&update.feature, update.max_version_level, &reason);
        check(draft, quorum, update).map_err(invalid)?;
        if update.feature == METADATA_VERSION {
            check_metadata_version(draft, update)
                .map_err(|reason| ApiError::new(ErrorCode::InvalidUpdateVersion, reason))?;
        }
        if requested
            .insert(&*update.feature, update.max_version_level)
            .is_some()
        {
            return Err(invalid(
                "The request contains this feature more than once.".to_owned(),
            ));
        }
    }
    let level_of = |feature| {
        requested
            .get(feature)
            .copied()
            .unwrap_or_else(|| finalized_level(draft, feature))
    };
    for &(feature, level, MetadataVersion(required)) in FEATURE_DEPENDENCIES {
        if requested.get(feature) == Some(&level) && level_of(METADATA_VERSION) < required {
            let reason = format!(
                "{feature} could not be set to {level} because it depends on {METADATA_VERSION} level \
                 {required}"
            );
            return Err(invalid_update(feature, level, &reason));
        }
    }
    if !request.validate_only {
        let enables_elr = requested.get(ELR_FEATURE) == Some(&1) && finalized_level(draft, ELR_FEATURE) == 0;
        for (name, feature_level) in requested {
            draft.push(FeatureLevelRecord::new(name, feature_level));
        }
        if enables_elr {
            normalize_min_insync_replicas(draft);
            partitions::clear_elrs(draft, "");
        }
    }
    Ok(())
}

fn invalid_update(feature: &str, level: i16, reason: &str) -> ApiError {
    ApiError::new(
        ErrorCode::InvalidUpdateVersion,
        format!("Invalid update version {level} for feature {feature}. {reason}"),
    )
}

/// Returns the last `metadata.version` that `records` set.
pub(crate) fn metadata_version_in(records: &[MetadataRecord]) -> MetadataVersion {
    let levels = records.iter().filter_map(|record| match record {
        MetadataRecord::FeatureLevel(record) if record.name == METADATA_VERSION => Some(record.feature_level),
        _ => None,
    });
    levels
        .map(MetadataVersion)
        .next_back()
        .unwrap_or(MetadataVersion::INITIAL)
}

fn finalized_level(draft: &Draft<'_>, feature: &str) -> i16 {
    draft.image.features.levels.get(feature).copied().unwrap_or(0)
}

fn check(draft: &Draft<'_>, quorum: &QuorumMembers, update: &FeatureUpdate) -> Result<(), String> {
    let (feature, requested) = (&*update.feature, update.max_version_level);
    if ![UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE].contains(&update.upgrade_type) {
        return Err("The controller does not support the given upgrade type.".to_owned());
    }
    if requested < 0 {
        return Err("A feature version cannot be less than 0.".to_owned());
    }
    check_supported(draft, quorum, feature, requested)?;
    let current = finalized_level(draft, feature);
    match update.upgrade_type {
        UPGRADE if requested < current => {
            return Err(
                "Can't downgrade the version of this feature without setting the upgrade type to either \
                 safe or unsafe downgrade."
                    .to_owned(),
            );
        }
        SAFE_DOWNGRADE | UNSAFE_DOWNGRADE if requested > current => {
            return Err("Can't downgrade to a newer version.".to_owned());
        }
        // `check_metadata_version` has Kafka's message for that feature.
        UPGRADE
            if requested > current
                && feature != METADATA_VERSION
                && migration::is_in_progress(draft.image) =>
        {
            return Err(
                "Features cannot be upgraded while a ZK migration is in progress, because brokers could not \
                 return to ZooKeeper mode. Finalize the migration first."
                    .to_owned(),
            );
        }
        _ => {}
    }
    Ok(())
}

/// Checks that this node, all brokers and all controllers in the quorum support the level. Other controllers
/// are ignored: a removed controller stays registered and would block upgrades permanently.
fn check_supported(
    draft: &Draft<'_>,
    quorum: &QuorumMembers,
    feature: &str,
    requested: i16,
) -> Result<(), String> {
    let check = |node: String, levels: RangeInclusive<i16>| match levels.end() {
        _ if levels.contains(&requested) => Ok(()),
        0 => Err(format!("{node} does not support this feature.")),
        highest => Err(format!(
            "{node} only supports versions {}-{highest}",
            levels.start()
        )),
    };
    let local = Release::NEWEST.supported_features().get(feature).copied();
    let (lowest, highest) = local.unwrap_or((0, 0));
    check(
        format!("Local controller {}", draft.settings.node_id),
        lowest..=highest,
    )?;
    if local.is_none() {
        return Err(format!("Feature {feature} not found."));
    }
    for (id, broker) in draft.image.brokers.iter() {
        check(
            format!("Broker {id}"),
            supported_levels(&broker.features, feature),
        )?;
    }
    if draft.metadata_version() < MetadataVersion::CONTROLLER_REGISTRATIONS {
        return Ok(());
    }
    let is_other = |id: &NodeId| *id != draft.settings.node_id;
    let is_in_quorum = |id: &NodeId| quorum.voters.contains(id) || quorum.observers.contains(id);
    let controllers = draft.image.controllers.iter();
    for (id, controller) in controllers.filter(|(id, _)| is_other(id) && is_in_quorum(id)) {
        check(
            format!("Controller {id}"),
            supported_levels(&controller.features, feature),
        )?;
    }
    let is_unregistered = |id: &&NodeId| is_other(id) && !draft.image.controllers.contains_key(id);
    match quorum.voters.iter().find(is_unregistered) {
        Some(id) => Err(format!(
            "controller {id} has not registered, and may not support this feature"
        )),
        None => Ok(()),
    }
}

fn check_metadata_version(draft: &Draft<'_>, update: &FeatureUpdate) -> Result<(), String> {
    let (current, requested) = (finalized_level(draft, METADATA_VERSION), update.max_version_level);
    let invalid = |reason: &str| Err(format!("Invalid metadata.version {requested}. {reason}"));
    if migration::is_in_progress(draft.image) {
        return invalid("Unable to modify metadata.version while a ZK migration is in progress.");
    }
    if MetadataVersion(requested) < MetadataVersion::MINIMUM {
        return invalid(&format!(
            "Unable to set a metadata.version less than {}",
            MetadataVersion::MINIMUM
        ));
    }
    if MetadataVersion(current).is_lossy_downgrade(MetadataVersion(requested)) {
        let reason = match update.upgrade_type {
            UNSAFE_DOWNGRADE => "Unsafe metadata downgrade is not supported in this version.",
            _ => "Refusing to perform the requested downgrade because it might delete metadata information.",
        };
        return if draft.metadata_version() >= MetadataVersion::KAFKA_4 {
            Err(format!(
                "Unsupported metadata.version downgrade from {current} to {requested}. {reason}"
            ))
        } else {
            invalid(reason)
        };
    }
    Ok(())
}

/// Gives all controllers the same `min.insync.replicas`, as ELR requires. Sets the cluster-wide default from
/// this node's configuration file if it is unset, and removes per-broker overrides. Does nothing if ELR is
/// disabled.
pub(crate) fn normalize_min_insync_replicas(draft: &mut Draft<'_>) {
    if finalized_level(draft, ELR_FEATURE) == 0 {
        return;
    }
    let brokers = draft.image.configs.by_type(ConfigResource::Broker);
    let (defaults, overrides): (Vec<_>, Vec<_>) = brokers
        .filter(|(_, configs)| configs.contains_key(MIN_INSYNC_REPLICAS))
        .map(|(name, _)| name.to_owned())
        .partition(String::is_empty);
    let record =
        |broker: &str, value| ConfigRecord::new(ConfigResource::Broker, broker, MIN_INSYNC_REPLICAS, value);
    if defaults.is_empty() {
        let value = draft.settings.inherited.get(MIN_INSYNC_REPLICAS);
        let value = value.map_or("1", String::as_str).to_owned();
        draft.push(record("", Some(value)));
    }
    for broker in overrides {
        draft.push(record(&broker, None));
    }
}
