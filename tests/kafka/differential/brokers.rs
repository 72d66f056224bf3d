//! Generates broker lifecycle requests.

use kraft_bridge_protocol::rpc::{
    AllocateProducerIdsRequest, AnyRequest, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    RegisteredListener, SupportedFeature, UnregisterBrokerRequest,
};
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset, Uuid};

use super::generator::{BROKERS, Generator, RequestBuilder};
use super::side::{Release, Side, newest_metadata_version};
use crate::CLUSTER_ID;

/// The only broker that shuts down when brokers cannot be re-registered (Kafka 4).
const LAST_BROKER: i32 = *BROKERS.end();

/// Generates a broker's requests. A heartbeat follows each registration change, because Kafka's controller
/// resets the broker's metadata offset on each one.
pub(crate) fn generate(generator: &mut Generator<'_>) -> Vec<RequestBuilder> {
    let id = generator.rng.i32(BROKERS);
    let known = generator.image.brokers.get(&NodeId(id));
    if known.is_some_and(|broker| broker.fenced && broker.in_controlled_shutdown) {
        return restart(generator, id);
    }
    if known.is_some_and(|broker| broker.in_controlled_shutdown) {
        // The broker only waits for permission to shut down.
        let wants_stop = generator.chance(80);
        return vec![heartbeat(generator, id, wants_stop)];
    }
    match generator.rng.u32(0..20) {
        0..3 => vec![register_again(generator, id), unfence(id), unfence(id)],
        3 if !generator.release.is_4 => vec![unregister(id)],
        4 => {
            let is_stale = generator.chance(20);
            vec![Box::new(move |side| {
                AnyRequest::AllocateProducerIds(AllocateProducerIdsRequest {
                    broker_id: NodeId(id),
                    broker_epoch: epoch(side, id, is_stale),
                    ..Default::default()
                })
            })]
        }
        5..8 if !generator.release.is_4 || id == LAST_BROKER => vec![heartbeat(generator, id, true)],
        8..11 => vec![heartbeat(generator, id, false), unfence(id), unfence(id)],
        _ => vec![unfence(id), unfence(id)],
    }
}

/// Builds the heartbeat of a caught-up broker that wants to be unfenced.
pub(crate) fn unfence(id: i32) -> RequestBuilder {
    Box::new(move |side| {
        AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
            broker_id: NodeId(id),
            broker_epoch: epoch(side, id, false),
            current_metadata_offset: Offset(side.end.0 - 1),
            ..Default::default()
        })
    })
}

/// Unregisters a stopped broker and registers a new incarnation; without unregistering, the result depends on
/// timing. Skipped for Kafka 4.3, which resigns when unregistering a broker that was in the ELR of a deleted
/// topic.
fn restart(generator: &mut Generator<'_>, id: i32) -> Vec<RequestBuilder> {
    if generator.release.is_4 {
        return generate(generator);
    }
    let generation = generator.rng.u64(10..1_000_000);
    vec![
        unregister(id),
        register_incarnation(generator, id, generation),
        unfence(id),
        unfence(id),
    ]
}

/// Returns the broker's epoch on this side, or a stale epoch.
pub(crate) fn epoch(side: &Side, id: i32, is_stale: bool) -> BrokerEpoch {
    let broker = side.image().brokers.get(&NodeId(id));
    let epoch = broker.map_or(BrokerEpoch(5), |broker| broker.broker_epoch);
    BrokerEpoch(epoch.0 - i64::from(is_stale))
}

/// Builds a random heartbeat, which may request shutdown or report an offline directory.
fn heartbeat(generator: &mut Generator<'_>, id: i32, wants_stop: bool) -> RequestBuilder {
    let wants_fence = generator.chance(25);
    let (lags, is_stale) = (generator.chance(8), generator.chance(4));
    // Kafka changes a partition twice from the same state if a broker loses a directory while stopping.
    let offline = !wants_stop && !wants_fence && generator.chance(8);
    let cordons = generator.release.is_4 && generator.chance(30);
    let cordoned: Vec<Uuid> = if generator.chance(30) {
        vec![directory(id, 0)]
    } else {
        Vec::new()
    };
    Box::new(move |side| {
        let offset = if lags { 0 } else { side.end.0 - 1 };
        AnyRequest::BrokerHeartbeat(BrokerHeartbeatRequest {
            broker_id: NodeId(id),
            broker_epoch: epoch(side, id, is_stale),
            current_metadata_offset: Offset(offset),
            want_fence: wants_fence,
            want_shut_down: wants_stop,
            offline_log_dirs: if offline {
                vec![directory(id, 1)]
            } else {
                Vec::new()
            },
            cordoned_log_dirs: cordons.then(|| cordoned.clone()),
            ..Default::default()
        })
    })
}

/// Returns the id of one of a broker's two log directories.
pub(crate) fn directory(id: i32, number: u128) -> Uuid {
    Uuid::from_u128(1_000_000 + 10 * u128::try_from(id).unwrap() + number)
}

/// Builds the registration of a broker incarnation.
pub(crate) fn register(release: &Release, id: i32, generation: u64, previous: BrokerEpoch) -> AnyRequest {
    let feature = |name: &str, lowest, highest| SupportedFeature::new(name, lowest, highest);
    let (lowest, highest) = if release.is_4 {
        (7, newest_metadata_version())
    } else {
        (1, 21)
    };
    let mut features = vec![feature("metadata.version", lowest, highest)];
    if release.is_4 {
        features.push(feature("eligible.leader.replicas.version", 0, 1));
        features.push(feature("group.version", 0, 1));
        features.push(feature("transaction.version", 0, 2));
        features.push(feature("share.version", 0, 2));
        features.push(feature("streams.version", 0, 1));
    }
    AnyRequest::BrokerRegistration(BrokerRegistrationRequest {
        broker_id: NodeId(id),
        cluster_id: CLUSTER_ID.to_owned(),
        incarnation_id: Uuid::from_u128(u128::from(generation) * 100 + u128::try_from(id).unwrap()),
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            ..Default::default()
        }],
        features,
        rack: (id % 2 == 0).then(|| "r2".to_owned()),
        log_dirs: vec![directory(id, 0), directory(id, 1)],
        previous_broker_epoch: previous,
        ..Default::default()
    })
}

/// Registers an unregistered broker, or repeats an existing registration. Whether a new incarnation is
/// accepted would depend on the time of the last heartbeat.
fn register_again(generator: &mut Generator<'_>, id: i32) -> RequestBuilder {
    match generator.image.brokers.get(&NodeId(id)) {
        Some(broker) => {
            let (release, incarnation) = (generator.release, broker.incarnation_id);
            Box::new(move |side| {
                let mut request = register(release, id, 0, epoch(side, id, false));
                if let AnyRequest::BrokerRegistration(request) = &mut request {
                    request.incarnation_id = incarnation;
                }
                request
            })
        }
        None => {
            let generation = generator.rng.u64(10..1_000_000);
            register_incarnation(generator, id, generation)
        }
    }
}

fn register_incarnation(generator: &mut Generator<'_>, id: i32, generation: u64) -> RequestBuilder {
    let (release, is_clean) = (generator.release, generator.chance(50));
    Box::new(move |side| {
        let previous = if is_clean {
            epoch(side, id, false)
        } else {
            BrokerEpoch(-1)
        };
        register(release, id, generation, previous)
    })
}

fn unregister(id: i32) -> RequestBuilder {
    Box::new(move |_| {
        AnyRequest::UnregisterBroker(UnregisterBrokerRequest {
            broker_id: NodeId(id),
            ..Default::default()
        })
    })
}
