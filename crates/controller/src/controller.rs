//! The controller state machine: dispatches requests and runs periodic tasks.

use std::time::Duration;

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, error_response};
use kraft_bridge_protocol::{Now, Offset};

use crate::brokers::{self, Sessions};
use crate::decision::Decision;
use crate::draft::{ControllerState, Draft};
use crate::features::QuorumMembers;
use crate::migration::MissingHeartbeatsError;
use crate::mutation_quota::MutationQuotas;
use crate::partitions::DirectoryTracker;
use crate::schedule::{Schedule, Task};
use crate::settings::ControllerSettings;
use crate::tokens::TokenIds;
use crate::{
    acls, configs, controllers, features, migration, partitions, producer_ids, quotas, scram, tokens, topics,
};

/// State machine of the active controller. It lives for one leader epoch.
pub struct Controller {
    settings: ControllerSettings,
    state: ControllerState,
    sessions: Sessions,
    dirs: DirectoryTracker,
    schedule: Schedule,
    mutation_quotas: MutationQuotas,
    /// Quorum membership, as last set by the caller.
    quorum: QuorumMembers,
    random: fastrand::Rng,
}

impl Controller {
    /// Creates a controller from the image at the log end offset. `seed` initializes its RNG.
    pub fn new(
        settings: ControllerSettings,
        image: MetadataImage,
        next_offset: Offset,
        now: Duration,
        seed: u64,
    ) -> Controller {
        Controller {
            sessions: Sessions::new(settings.session_timeout, image.brokers.values(), now),
            dirs: DirectoryTracker::from_image(&image),
            schedule: Schedule::new(&settings, now),
            mutation_quotas: MutationQuotas::default(),
            quorum: QuorumMembers::default(),
            random: fastrand::Rng::with_seed(seed),
            state: ControllerState {
                token_ids: TokenIds::new(&settings, &image),
                image,
                next_offset,
            },
            settings,
        }
    }

    /// Aborts a transaction that a previous leader left open; later records would otherwise be part of it.
    /// The image must not include the transaction's records.
    pub(crate) fn abort_transaction(&mut self) -> Vec<BatchBuilder> {
        let mut draft = Draft::new(&self.settings, &mut self.state);
        draft.push(AbortTransactionRecord {
            reason: Some("another controller has become active".to_owned()),
            ..Default::default()
        });
        draft.finish()
    }

    /// Writes the initial records of a log without a `metadata.version`, in one transaction if the version
    /// supports it. `records` must replay cleanly on an empty image.
    ///
    /// Source: KIP-868, KIP-966 (eligible leader replicas).
    pub(crate) fn bootstrap(&mut self, records: Vec<MetadataRecord>) -> Vec<BatchBuilder> {
        let level = features::metadata_version_in(&records);
        let mut draft = Draft::new(&self.settings, &mut self.state);
        if level >= MetadataVersion::TRANSACTIONS {
            draft.push(BeginTransactionRecord {
                name: Some("Bootstrap records".to_owned()),
                ..Default::default()
            });
        }
        for record in records {
            draft.push(record);
        }
        features::normalize_min_insync_replicas(&mut draft);
        migration::begin(&mut draft);
        if level >= MetadataVersion::TRANSACTIONS {
            draft.push(EndTransactionRecord::default());
        }
        draft.finish()
    }

    /// Runs an operation that is not triggered by a request, and returns its batches.
    pub(crate) fn decide<E>(
        &mut self,
        decide: impl FnOnce(&mut Draft<'_>) -> Result<(), E>,
    ) -> Result<Vec<BatchBuilder>, E> {
        let mut draft = Draft::new(&self.settings, &mut self.state);
        decide(&mut draft)?;
        Ok(draft.finish())
    }

    /// Handles a request. Returns `None` if the API table names another handler, and for most APIs while
    /// ZooKeeper is the source of truth; the caller then responds with `NOT_CONTROLLER`.
    ///
    /// `now` must be monotonic, and the caller must already have authorized the request at the API level.
    pub fn handle(
        &mut self,
        now: Now,
        requester: &dyn Requester,
        version: i16,
        request: &AnyRequest,
    ) -> Option<Decision> {
        if migration::is_zk_authoritative(&self.state.image) && !migration::is_always_allowed(request) {
            return None;
        }
        self.with_owned_partitions(|controller| controller.dispatch(now, requester, version, request))
    }

    fn dispatch(
        &mut self,
        now: Now,
        requester: &dyn Requester,
        version: i16,
        request: &AnyRequest,
    ) -> Option<Decision> {
        use AnyRequest as Q;
        use AnyResponse as A;
        let quotas = &self.state.image.client_quotas;
        let mut quota = self
            .mutation_quotas
            .for_request(quotas, requester, now.elapsed, version, request);
        let quota = &mut quota;
        let mut draft = Draft::new(&self.settings, &mut self.state);
        let (sessions, dirs, random) = (&mut self.sessions, &mut self.dirs, &mut self.random);
        let rejected = |error_code| error_response(request, error_code);
        let response = match request {
            Q::BrokerRegistration(body) => {
                brokers::register(&mut draft, (sessions, dirs), now.elapsed, version, body)
                    .map_or_else(rejected, A::BrokerRegistration)
            }
            Q::BrokerHeartbeat(body) => brokers::heartbeat(&mut draft, sessions, now.elapsed, body)
                .map_or_else(rejected, A::BrokerHeartbeat),
            Q::UnregisterBroker(body) => A::UnregisterBroker(brokers::unregister(&mut draft, sessions, body)),
            Q::ControllerRegistration(body) => {
                A::ControllerRegistration(controllers::register(&mut draft, body))
            }
            Q::UnregisterController(body) => {
                A::UnregisterController(controllers::unregister(&mut draft, body))
            }
            Q::AlterPartition(body) => {
                partitions::alter(&mut draft, body).map_or_else(rejected, A::AlterPartition)
            }
            Q::AssignReplicasToDirs(body) => {
                partitions::assign(&mut draft, dirs, body).map_or_else(rejected, A::AssignReplicasToDirs)
            }
            Q::AllocateProducerIds(body) => {
                producer_ids::allocate(&mut draft, body).map_or_else(rejected, A::AllocateProducerIds)
            }
            Q::CreateTopics(body) => {
                A::CreateTopics(topics::create(&mut draft, requester, quota, random, body))
            }
            Q::CreatePartitions(body) => A::CreatePartitions(topics::create_partitions(
                &mut draft, requester, quota, random, body,
            )),
            Q::AlterPartitionReassignments(body) => {
                A::AlterPartitionReassignments(partitions::reassign(&mut draft, body))
            }
            Q::IncrementalAlterConfigs(body) => {
                A::IncrementalAlterConfigs(configs::alter(&mut draft, requester, body))
            }
            Q::AlterConfigs(body) => A::AlterConfigs(configs::replace(&mut draft, requester, body)),
            Q::ElectLeaders(body) => A::ElectLeaders(partitions::elect(&mut draft, body)),
            Q::CreateAcls(body) => A::CreateAcls(acls::create(&mut draft, random, body)),
            Q::DeleteAcls(body) => A::DeleteAcls(acls::delete(&mut draft, body)),
            Q::AlterUserScramCredentials(body) => {
                A::AlterUserScramCredentials(scram::alter(&mut draft, body))
            }
            Q::AlterClientQuotas(body) => A::AlterClientQuotas(quotas::alter(&mut draft, body)),
            Q::CreateDelegationToken(body) => {
                A::CreateDelegationToken(tokens::create(&mut draft, requester, random, now.wall, body))
            }
            Q::RenewDelegationToken(body) => {
                A::RenewDelegationToken(tokens::renew(&mut draft, requester, now.wall, body))
            }
            Q::ExpireDelegationToken(body) => {
                A::ExpireDelegationToken(tokens::expire(&mut draft, requester, now.wall, body))
            }
            Q::UpdateFeatures(body) => A::UpdateFeatures(features::update(&mut draft, &self.quorum, body)),
            Q::DeleteTopics(body) => {
                A::DeleteTopics(topics::delete(&mut draft, requester, quota, version, body))
            }
            _ => return None,
        };
        let batches = draft.finish();
        Some(Decision { batches, response })
    }

    /// Checks that every unfenced broker has sent a registration or a heartbeat to this controller. The
    /// registrations in the log show only that the brokers could reach an earlier one.
    ///
    /// # Errors
    ///
    /// [`MissingHeartbeatsError`] with the other brokers.
    pub fn check_heartbeats(&self) -> Result<(), MissingHeartbeatsError> {
        let silent = self.sessions.inherited();
        if silent.is_empty() {
            return Ok(());
        }
        Err(MissingHeartbeatsError(silent))
    }

    /// Expires broker sessions and runs periodic tasks that are due.
    pub fn tick(&mut self, now: Now) -> Vec<BatchBuilder> {
        self.with_owned_partitions(|controller| controller.run_due_task(now))
    }

    fn run_due_task(&mut self, now: Now) -> Vec<BatchBuilder> {
        let mut draft = Draft::new(&self.settings, &mut self.state);
        // Fence one broker at a time, so that pending heartbeats are processed in between (KAFKA-13173).
        if let Some(broker) = self.sessions.expired(now.elapsed) {
            self.sessions.end(broker);
            let registration = draft.image.brokers.get(&broker);
            if registration.is_some_and(|broker| !broker.fenced) {
                brokers::fence(&mut draft, broker);
            }
        } else if let Some(task) = self.schedule.next_due(now.elapsed) {
            let has_more = match task {
                Task::NoOp => write_no_op(&mut draft),
                // The image may be an incomplete copy, or stale after a rollback.
                _ if migration::is_zk_authoritative(draft.image) => false,
                Task::Balance => partitions::balance(&mut draft),
                Task::ElectUnclean => partitions::elect_unclean(&mut draft),
                Task::SweepTokens => tokens::sweep(&mut draft, now.wall),
            };
            if has_more {
                self.schedule.reschedule_soon(task, now.elapsed);
            }
        }
        draft.finish()
    }

    /// Writes a `NoOpRecord`. Its commit proves that this node was still the leader at the time of the call.
    pub fn write_no_op(&mut self) -> Vec<BatchBuilder> {
        let mut draft = Draft::new(&self.settings, &mut self.state);
        write_no_op(&mut draft);
        draft.finish()
    }

    /// Runs `decide` without the partitions that the ZooKeeper-mode controller still manages.
    fn with_owned_partitions<T>(&mut self, decide: impl FnOnce(&mut Controller) -> T) -> T {
        let zk_topics = migration::take_zk_owned_topics(&mut self.state.image);
        let result = decide(self);
        if let Some(topics) = zk_topics {
            self.state.image.topics = topics;
        }
        result
    }

    /// Returns the time at which [`Controller::tick`] is next due.
    pub fn deadline(&self) -> Duration {
        let next = [self.sessions.deadline(), self.schedule.deadline()];
        next.into_iter().flatten().min().unwrap_or(Duration::MAX)
    }

    /// Updates the quorum membership.
    pub fn set_quorum(&mut self, quorum: QuorumMembers) {
        self.quorum = quorum;
    }

    /// Advances the log end offset, to account for records appended by other writers.
    pub fn advance_log_end(&mut self, end: Offset) {
        let next_offset = &mut self.state.next_offset;
        *next_offset = end.max(*next_offset);
    }

    /// Returns the image, including uncommitted changes.
    pub fn image(&self) -> &MetadataImage {
        &self.state.image
    }
}

/// Appends a `NoOpRecord` so that replicas can measure their lag. Returns false: no work remains.
fn write_no_op(draft: &mut Draft<'_>) -> bool {
    if draft.metadata_version() >= MetadataVersion::NO_OP_RECORDS {
        draft.push(MetadataRecord::from(NoOpRecord::default()));
    }
    false
}
