//! BrokerRegistration: registers a broker incarnation, initially fenced.
//!
//! Source: KIP-631; KAFKA-16952, KAFKA-17305; KIP-966 (unclean shutdown detection).

use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_metadata::image::{BrokerRegistration, METADATA_VERSION};
use kraft_bridge_metadata::records::{ListenerRecord, RegisterBrokerRecord};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{BrokerRegistrationRequest, BrokerRegistrationResponse, ErrorCode};
use kraft_bridge_protocol::{BrokerEpoch, Offset};

use super::{Sessions, fence};
use crate::draft::Draft;
use crate::partitions::DirectoryTracker;
use crate::{migration, partitions, registrations};

/// The version of BrokerRegistration that Kafka 3.9 introduced (KAFKA-17011).
const VERSION_OF_3_9: i16 = 4;

/// Handles BrokerRegistration.
pub(crate) fn register(
    draft: &mut Draft<'_>,
    (sessions, dirs): (&mut Sessions, &mut DirectoryTracker),
    now: Duration,
    version: i16,
    request: &BrokerRegistrationRequest,
) -> Result<BrokerRegistrationResponse, ErrorCode> {
    let registered = |broker_epoch| BrokerRegistrationResponse {
        broker_epoch,
        ..Default::default()
    };
    if request.cluster_id != draft.settings.cluster_id {
        return Err(ErrorCode::InconsistentClusterId);
    }
    migration::check_broker(draft, request)?;
    check_directories(draft, request)?;
    check_features(draft, version, request)?;
    let end_points =
        registrations::listeners(&request.listeners).map_err(|_| ErrorCode::InvalidRegistration)?;
    let id = request.broker_id;
    let previous = draft.image.brokers.get(&id).cloned();
    if let Some(previous) = &previous
        && previous.incarnation_id == request.incarnation_id
    {
        // Same incarnation: update the registration but keep its fencing state (KAFKA-16952).
        let record = record(draft, request, end_points, previous.broker_epoch);
        draft.push(RegisterBrokerRecord {
            fenced: previous.fenced,
            in_controlled_shutdown: previous.in_controlled_shutdown,
            ..record
        });
        return Ok(registered(previous.broker_epoch));
    }
    if let Some(previous) = &previous
        && !previous.fenced
    {
        // A broker in controlled shutdown may have been killed and restarted immediately (KAFKA-19047).
        if !previous.in_controlled_shutdown && sessions.is_live(id, previous.broker_epoch, now) {
            return Err(ErrorCode::DuplicateBrokerRegistration);
        }
        fence(draft, id);
    }
    handle_restart(draft, dirs, previous.as_ref(), request);
    let epoch = BrokerEpoch(draft.next_offset().0);
    let record = record(draft, request, end_points, epoch);
    draft.push(record);
    sessions.end(id);
    sessions.touch(id, epoch, Offset(-1), now);
    Ok(registered(epoch))
}

/// Removes a restarted broker from ISRs and ELRs where it may have lost records, and tracks the replicas that
/// it recreates.
fn handle_restart(
    draft: &mut Draft<'_>,
    dirs: &mut DirectoryTracker,
    previous: Option<&BrokerRegistration>,
    request: &BrokerRegistrationRequest,
) {
    let (id, log_dirs) = (request.broker_id, &request.log_dirs);
    let clean_shutdown = previous.filter(|previous| previous.broker_epoch == request.previous_broker_epoch);
    if draft.is_elr_enabled() {
        match previous {
            Some(_) if clean_shutdown.is_some() => {
                partitions::remove_from_lost_dirs(draft, id, &|directory| {
                    dirs.is_gone(log_dirs, clean_shutdown, directory)
                });
            }
            Some(_) => partitions::remove_unclean(draft, id),
            // ISR entries of an unregistered broker predate this log and are kept; ELR entries are stale.
            None => partitions::remove_from_elrs(draft, id),
        }
    }
    dirs.record_restart(draft.image, id, log_dirs, clean_shutdown);
}

fn record(
    draft: &Draft<'_>,
    request: &BrokerRegistrationRequest,
    end_points: Vec<ListenerRecord>,
    broker_epoch: BrokerEpoch,
) -> RegisterBrokerRecord {
    let mut log_dirs = Vec::new();
    if draft.metadata_version() >= MetadataVersion::DIRECTORIES {
        log_dirs.clone_from(&request.log_dirs);
    }
    RegisterBrokerRecord {
        broker_id: request.broker_id,
        is_migrating_zk_broker: request.is_migrating_zk_broker,
        incarnation_id: request.incarnation_id,
        broker_epoch,
        end_points,
        features: registrations::features(&request.features),
        rack: request.rack.clone(),
        fenced: true,
        log_dirs,
        ..Default::default()
    }
}

/// Checks that the directory ids are valid, unique and not registered to another broker.
fn check_directories(draft: &Draft<'_>, request: &BrokerRegistrationRequest) -> Result<(), ErrorCode> {
    if draft.metadata_version() < MetadataVersion::DIRECTORIES {
        return Ok(());
    }
    let directories = &request.log_dirs;
    let is_claimed = |directory| {
        let others = draft.image.brokers.values();
        others
            .filter(|other| other.broker_id != request.broker_id)
            .any(|other| other.log_dirs.contains(directory))
    };
    let is_invalid = directories
        .iter()
        .any(|directory| directory.is_reserved_directory() || is_claimed(directory));
    if directories.is_empty() || is_invalid || !directories.iter().all_unique() {
        return Err(ErrorCode::InvalidRegistration);
    }
    Ok(())
}

/// Checks that the broker supports every finalized feature level. An omitted feature supports only level 0.
fn check_features(
    draft: &Draft<'_>,
    version: i16,
    request: &BrokerRegistrationRequest,
) -> Result<(), ErrorCode> {
    let range = |name: &str| {
        let supported = request.features.iter().find(|feature| feature.name == name)?;
        // In migration mode, a broker reports its protocol version instead of the levels of its release. Unlike Kafka's
        // controller, this one accepts an older protocol from Kafka 3.9, so that one restart can also upgrade a broker.
        let is_bridge =
            name == METADATA_VERSION && request.is_migrating_zk_broker && version >= VERSION_OF_3_9;
        let highest = if is_bridge {
            MetadataVersion::LAST_WITH_ZOOKEEPER.0
        } else {
            supported.max_version
        };
        Some(supported.min_version..=highest)
    };
    if range(METADATA_VERSION).is_none() {
        return Err(ErrorCode::InvalidRegistration);
    }
    let mut finalized = draft.image.features.levels.iter();
    if finalized.all(|(name, level)| range(name).unwrap_or(0..=0).contains(level)) {
        Ok(())
    } else {
        Err(ErrorCode::UnsupportedVersion)
    }
}
