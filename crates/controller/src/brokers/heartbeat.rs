//! BrokerHeartbeat: renews a broker's session and handles fencing, unfencing and controlled shutdown.
//!
//! Source: KIP-631; KAFKA-14292 (when a broker may shut down), KAFKA-15019 (late heartbeats still renew the
//! session), KIP-858 (failed directories), KIP-1066 (cordoned directories).

use std::time::Duration;

use kraft_bridge_metadata::image::{BrokerRegistration, MetadataImage};
use kraft_bridge_metadata::records::{BrokerRegistrationChangeRecord, ControlledShutdownChange};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::rpc::{BrokerHeartbeatRequest, BrokerHeartbeatResponse, ErrorCode};
use kraft_bridge_protocol::{NodeId, Offset, Uuid};

use super::{Sessions, check_epoch, fence, unfence};
use crate::draft::Draft;
use crate::partitions;

/// A broker's state, as seen by the controller.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Fenced,
    Active,
    ShuttingDown,
    /// Fenced and allowed to shut down.
    ShutdownNow,
}

/// Handles a heartbeat: renews the session and applies the broker's state transition.
pub(crate) fn heartbeat(
    draft: &mut Draft<'_>,
    sessions: &mut Sessions,
    now: Duration,
    request: &BrokerHeartbeatRequest,
) -> Result<BrokerHeartbeatResponse, ErrorCode> {
    let id = request.broker_id;
    check_epoch(draft, id, request.broker_epoch)?;
    let offset = request.current_metadata_offset;
    let session = sessions.touch(id, request.broker_epoch, offset, now);
    let state = state(&draft.image.brokers[&id]);
    if state == State::ShuttingDown && session.shutdown_offset.is_none() {
        // The shutdown began under a previous controller, which may not have moved all leaderships.
        move_leaders(draft, sessions, id);
    }
    let next = next_state(draft, sessions, state, request);
    transition(draft, sessions, id, state, next);
    update_directories(draft, request);
    Ok(BrokerHeartbeatResponse {
        is_caught_up: is_caught_up(request),
        is_fenced: matches!(next, State::Fenced | State::ShutdownNow),
        should_shut_down: next == State::ShutdownNow,
        ..Default::default()
    })
}

/// Returns the response to an active broker's heartbeat if it changes no metadata, and `None` otherwise. The
/// controller must receive the heartbeat in either case, or the session expires.
pub fn fast_heartbeat_response(
    image: &MetadataImage,
    request: &BrokerHeartbeatRequest,
) -> Option<BrokerHeartbeatResponse> {
    let broker = image.brokers.get(&request.broker_id)?;
    let is_same_epoch = broker.broker_epoch == request.broker_epoch;
    let stays_active = !request.want_fence && !request.want_shut_down;
    let is_unchanged = is_same_epoch
        && stays_active
        && state(broker) == State::Active
        && DirectoryChanges::from_heartbeat(image, broker, request).is_none();
    is_unchanged.then(|| BrokerHeartbeatResponse {
        is_caught_up: is_caught_up(request),
        is_fenced: false,
        ..Default::default()
    })
}

fn state(broker: &BrokerRegistration) -> State {
    match broker {
        _ if broker.fenced => State::Fenced,
        _ if broker.in_controlled_shutdown => State::ShuttingDown,
        _ => State::Active,
    }
}

/// Returns true if the broker has replayed its registration, whose offset is the broker epoch.
fn is_caught_up(request: &BrokerHeartbeatRequest) -> bool {
    request.current_metadata_offset.0 >= request.broker_epoch.0 || mutant!(UnfencesBeforeCatchUp)
}

fn next_state(
    draft: &Draft<'_>,
    sessions: &Sessions,
    state: State,
    request: &BrokerHeartbeatRequest,
) -> State {
    let is_leader = || partitions::leads_any(draft, request.broker_id);
    match state {
        State::Fenced if request.want_shut_down => State::ShutdownNow,
        State::Fenced if !request.want_fence && is_caught_up(request) => State::Active,
        State::Fenced | State::ShutdownNow => State::Fenced,
        State::Active if request.want_shut_down && (request.want_fence || !is_leader()) => State::ShutdownNow,
        State::Active if request.want_shut_down => State::ShuttingDown,
        State::Active if request.want_fence => State::Fenced,
        State::Active => State::Active,
        State::ShuttingDown if is_leader() || !others_are_caught_up(draft, sessions, request) => {
            State::ShuttingDown
        }
        State::ShuttingDown => State::ShutdownNow,
    }
}

/// Returns true if every active broker has replayed this broker's leadership changes.
fn others_are_caught_up(draft: &Draft<'_>, sessions: &Sessions, request: &BrokerHeartbeatRequest) -> bool {
    let own = sessions.get(request.broker_id, request.broker_epoch);
    let shutdown_offset = own.and_then(|session| session.shutdown_offset);
    let mut others = draft
        .image
        .brokers
        .values()
        .filter(|broker| state(broker) == State::Active);
    others.all(|broker| {
        let session = sessions.get(broker.broker_id, broker.broker_epoch);
        session.is_none_or(|session| Some(session.metadata_offset) >= shutdown_offset)
    })
}

fn transition(draft: &mut Draft<'_>, sessions: &mut Sessions, id: NodeId, state: State, next: State) {
    match (state, next) {
        (State::Fenced, State::Active) => unfence(draft, id),
        (State::Active | State::ShuttingDown, State::Fenced | State::ShutdownNow) => {
            fence(draft, id);
        }
        (State::Active, State::ShuttingDown) => begin_shutdown(draft, sessions, id),
        _ => {}
    }
}

fn begin_shutdown(draft: &mut Draft<'_>, sessions: &mut Sessions, id: NodeId) {
    let epoch = draft.image.brokers[&id].broker_epoch;
    if draft.metadata_version() >= MetadataVersion::CONTROLLED_SHUTDOWN {
        draft.push(BrokerRegistrationChangeRecord {
            broker_id: id,
            broker_epoch: epoch,
            in_controlled_shutdown: ControlledShutdownChange::Begin,
            ..Default::default()
        });
    }
    move_leaders(draft, sessions, id);
}

/// Moves the broker's leaderships to other replicas, where possible.
fn move_leaders(draft: &mut Draft<'_>, sessions: &mut Sessions, id: NodeId) {
    let epoch = draft.image.brokers[&id].broker_epoch;
    partitions::remove_from_isrs(draft, id);
    let end = draft.next_offset();
    sessions.begin_shutdown(id, epoch, Offset(end.0 - 1));
}

/// Records the broker's failed and cordoned directories.
fn update_directories(draft: &mut Draft<'_>, request: &BrokerHeartbeatRequest) {
    let id = request.broker_id;
    let Some(DirectoryChanges { failed, cordoned }) =
        DirectoryChanges::from_heartbeat(draft.image, &draft.image.brokers[&id], request)
    else {
        return;
    };
    partitions::take_offline(draft, id, &failed);
    let broker = &draft.image.brokers[&id];
    let mut log_dirs = Vec::new();
    if !failed.is_empty() {
        log_dirs.clone_from(&broker.log_dirs);
        log_dirs.retain(|directory| !failed.contains(directory));
    }
    let change = BrokerRegistrationChangeRecord {
        broker_id: id,
        broker_epoch: broker.broker_epoch,
        log_dirs,
        cordoned_log_dirs: cordoned,
        ..Default::default()
    };
    draft.push(change);
}

/// New information about log directories in a heartbeat.
struct DirectoryChanges {
    failed: Vec<Uuid>,
    /// All cordoned directories, or `None` if the list is unchanged.
    cordoned: Option<Vec<Uuid>>,
}

impl DirectoryChanges {
    fn from_heartbeat(
        image: &MetadataImage,
        broker: &BrokerRegistration,
        request: &BrokerHeartbeatRequest,
    ) -> Option<DirectoryChanges> {
        if image.metadata_version() < MetadataVersion::DIRECTORIES {
            return None;
        }
        let known = broker.log_dirs.iter().copied();
        let failed: Vec<Uuid> = known
            .filter(|directory| request.offline_log_dirs.contains(directory))
            .collect();
        let cordoned = request.cordoned_log_dirs.clone().filter(|directories| {
            image.metadata_version() >= MetadataVersion::CORDONED_DIRECTORIES
                && broker.cordoned_log_dirs.as_ref() != Some(directories)
        });
        (!failed.is_empty() || cordoned.is_some()).then_some(DirectoryChanges { failed, cordoned })
    }
}
