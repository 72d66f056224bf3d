//! UpdateFeatures: other levels of the cluster's features, all that are asked for or none.
//!
//! Source: KIP-584, KIP-778; KIP-919 (controllers tell what they know); KIP-966 (what goes with eligible leaders).

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use kraft_bridge_metadata::image::{METADATA_VERSION, supported_levels};
use kraft_bridge_metadata::records::{
    ConfigRecord, ConfigResource, FeatureLevelRecord, MetadataRecord, MigrationState,
};
use kraft_bridge_metadata::release::{ELR_FEATURE, MetadataVersion, Release};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{
    ErrorCode, FeatureUpdate, UpdateFeaturesRequest, UpdateFeaturesResponse, UpdatedFeature,
};

use crate::configs::{KAFKA_4, MIN_INSYNC_REPLICAS};
use crate::decision::Refusal;
use crate::draft::Draft;
use crate::partitions;

/// 3.3-IV3: the lowest level that can be asked for.
const LOWEST: i16 = 7;
/// Levels that brought something new to be written: going back behind one would lose it.
const WRITE_MORE: [i16; 9] = [7, 8, 11, 13, 14, 15, 17, 23, 30];

const UPGRADE: i8 = 1;
const SAFE_DOWNGRADE: i8 = 2;
const UNSAFE_DOWNGRADE: i8 = 3;

/// The nodes that replicate the metadata log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Quorum {
    /// Those that vote.
    pub voters: Vec<NodeId>,
    /// Those that do not, and have fetched of late: brokers, and controllers that may vote one day.
    pub observers: Vec<NodeId>,
}

/// Sets levels, or says why not.
pub(crate) fn update(
    draft: &mut Draft<'_>,
    quorum: &Quorum,
    request: &UpdateFeaturesRequest,
) -> UpdateFeaturesResponse {
    let refusal = try_update(draft, quorum, request).err();
    let results = match refusal {
        // They are the message's only if there is nothing to say of the whole.
        Some(_) => Vec::new(),
        None => request
            .feature_updates
            .iter()
            .map(|update| UpdatedFeature {
                feature: update.feature.clone(),
                ..Default::default()
            })
            .collect(),
    };
    UpdateFeaturesResponse {
        error_code: refusal.as_ref().map_or(ErrorCode::None, |refusal| refusal.error),
        error_message: refusal.and_then(|refusal| refusal.message).map(|reason| {
            match draft.level() >= KAFKA_4 {
                true => format!(
                    "The update failed for all features since the following feature had an error: {reason}"
                ),
                false => reason,
            }
        }),
        results,
        ..Default::default()
    }
}

fn try_update(
    draft: &mut Draft<'_>,
    quorum: &Quorum,
    request: &UpdateFeaturesRequest,
) -> Result<(), Refusal> {
    let mut wanted = BTreeMap::new();
    for update in &request.feature_updates {
        let invalid = |why: String| invalid_update(&update.feature, update.max_version_level, &why);
        check(draft, quorum, update).map_err(invalid)?;
        if update.feature == METADATA_VERSION {
            check_metadata_version(draft, update)
                .map_err(|why| Refusal::new(ErrorCode::InvalidUpdateVersion, why))?;
        }
        if wanted
            .insert(&*update.feature, update.max_version_level)
            .is_some()
        {
            return Err(invalid("The feature is named twice.".to_owned()));
        }
    }
    let level_of = |feature| {
        wanted
            .get(feature)
            .copied()
            .unwrap_or_else(|| level(draft, feature))
    };
    let needed = MetadataVersion::ELIGIBLE_LEADER_REPLICAS.0;
    if let Some(&elr) = wanted
        .get(ELR_FEATURE)
        .filter(|elr| **elr > 0 && level_of(METADATA_VERSION) < needed)
    {
        let why = format!(
            "{ELR_FEATURE} could not be set to {elr} because it depends on {METADATA_VERSION} level {needed}"
        );
        return Err(invalid_update(ELR_FEATURE, elr, &why));
    }
    if !request.validate_only {
        let elr_begins = wanted.get(ELR_FEATURE) == Some(&1) && level(draft, ELR_FEATURE) == 0;
        for (name, feature_level) in wanted {
            draft.push(FeatureLevelRecord {
                name: name.to_owned(),
                feature_level,
                ..Default::default()
            });
        }
        if elr_begins {
            settle_min_insync_replicas(draft);
            partitions::forget_eligible(draft, "");
        }
    }
    Ok(())
}

fn invalid_update(feature: &str, level: i16, why: &str) -> Refusal {
    Refusal::new(
        ErrorCode::InvalidUpdateVersion,
        format!("Invalid update version {level} for feature {feature}. {why}"),
    )
}

/// The `metadata.version` that records say.
pub(crate) fn level_of(records: &[MetadataRecord]) -> MetadataVersion {
    let levels = records.iter().filter_map(|record| match record {
        MetadataRecord::FeatureLevel(record) if record.name == METADATA_VERSION => Some(record.feature_level),
        _ => None,
    });
    levels
        .map(MetadataVersion)
        .next_back()
        .unwrap_or(MetadataVersion::UNTOLD)
}

fn level(draft: &Draft<'_>, feature: &str) -> i16 {
    draft.image.features.levels.get(feature).copied().unwrap_or(0)
}

fn check(draft: &Draft<'_>, quorum: &Quorum, update: &FeatureUpdate) -> Result<(), String> {
    let (feature, wanted) = (&*update.feature, update.max_version_level);
    if ![UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE].contains(&update.upgrade_type) {
        return Err("The controller does not support the given upgrade type.".to_owned());
    }
    if wanted < 0 {
        return Err("A feature version cannot be less than 0.".to_owned());
    }
    check_supported(draft, quorum, feature, wanted)?;
    let now = level(draft, feature);
    match update.upgrade_type {
        UPGRADE if wanted < now => {
            return Err(
                "Can't downgrade the version of this feature without setting the upgrade type to either safe or \
                 unsafe downgrade."
                    .to_owned(),
            );
        }
        SAFE_DOWNGRADE | UNSAFE_DOWNGRADE if wanted > now => {
            return Err("Can't downgrade to a newer version.".to_owned());
        }
        _ => {}
    }
    Ok(())
}

/// Whether every broker, every controller that takes part and this node know the level. A controller that was removed and is
/// gone stays registered, and nobody could ever upgrade it.
fn check_supported(draft: &Draft<'_>, quorum: &Quorum, feature: &str, wanted: i16) -> Result<(), String> {
    let check = |who: String, levels: RangeInclusive<i16>| match levels.end() {
        _ if levels.contains(&wanted) => Ok(()),
        0 => Err(format!("{who} does not support this feature.")),
        highest => Err(format!(
            "{who} only supports versions {}-{highest}",
            levels.start()
        )),
    };
    let own = Release::NEWEST.supported_features().get(feature).copied();
    let (lowest, highest) = own.unwrap_or((0, 0));
    check(
        format!("Local controller {}", draft.settings.node_id),
        lowest..=highest,
    )?;
    if own.is_none() {
        return Err(format!("Feature {feature} not found."));
    }
    for (id, broker) in draft.image.brokers.iter() {
        check(
            format!("Broker {id}"),
            supported_levels(&broker.features, feature),
        )?;
    }
    if draft.level() < MetadataVersion::CONTROLLER_REGISTRATIONS {
        return Ok(());
    }
    let others = |id: &NodeId| *id != draft.settings.node_id;
    let takes_part = |id: &NodeId| quorum.voters.contains(id) || quorum.observers.contains(id);
    let controllers = draft.image.controllers.iter();
    for (id, controller) in controllers.filter(|(id, _)| others(id) && takes_part(id)) {
        check(
            format!("Controller {id}"),
            supported_levels(&controller.features, feature),
        )?;
    }
    let unknown = |id: &&NodeId| others(id) && !draft.image.controllers.contains_key(id);
    match quorum.voters.iter().find(unknown) {
        Some(id) => Err(format!(
            "controller {id} has not registered, and may not support this feature"
        )),
        None => Ok(()),
    }
}

fn check_metadata_version(draft: &Draft<'_>, update: &FeatureUpdate) -> Result<(), String> {
    let (now, wanted) = (level(draft, METADATA_VERSION), update.max_version_level);
    let invalid = |why: &str| Err(format!("Invalid metadata.version {wanted}. {why}"));
    let is_migrating = matches!(
        draft.image.features.migration_state,
        Some(MigrationState::PreMigration | MigrationState::Migration)
    );
    if is_migrating {
        return invalid("Unable to modify metadata.version while a ZK migration is in progress.");
    }
    if wanted < LOWEST {
        return invalid(&format!(
            "Unable to set a metadata.version less than {}",
            MetadataVersion(LOWEST)
        ));
    }
    if WRITE_MORE.iter().any(|level| (wanted + 1..=now).contains(level)) {
        let why = match update.upgrade_type {
            UNSAFE_DOWNGRADE => "Unsafe metadata downgrade is not supported in this version.",
            _ => "Refusing to perform the requested downgrade because it might delete metadata information.",
        };
        return match draft.level() >= KAFKA_4 {
            true => Err(format!(
                "Unsupported metadata.version downgrade from {now} to {wanted}. {why}"
            )),
            false => invalid(why),
        };
    }
    Ok(())
}

/// With eligible leaders every controller must count the same replicas as enough: what this one's file says is said in
/// the log, unless the log says so already, and no broker has a number of its own. Without eligible leaders nothing is done.
pub(crate) fn settle_min_insync_replicas(draft: &mut Draft<'_>) {
    if level(draft, ELR_FEATURE) == 0 {
        return;
    }
    let brokers = draft.image.configs.of(ConfigResource::Broker);
    let (of_all, of_some): (Vec<_>, Vec<_>) = brokers
        .filter(|(_, configs)| configs.contains_key(MIN_INSYNC_REPLICAS))
        .map(|(name, _)| name.to_owned())
        .partition(String::is_empty);
    if of_all.is_empty() {
        let value = draft.settings.inherited.get(MIN_INSYNC_REPLICAS);
        let value = value.map_or("1", String::as_str).to_owned();
        draft.push(min_insync_replicas(String::new(), Some(value)));
    }
    for broker in of_some {
        draft.push(min_insync_replicas(broker, None));
    }
}

fn min_insync_replicas(resource_name: String, value: Option<String>) -> ConfigRecord {
    ConfigRecord {
        resource_type: ConfigResource::Broker,
        resource_name,
        name: MIN_INSYNC_REPLICAS.to_owned(),
        value,
        ..Default::default()
    }
}
