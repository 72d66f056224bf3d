//! The machine: which request goes where, and what becomes due.

use std::time::Duration;

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::{
    AbortTransactionRecord, BeginTransactionRecord, EndTransactionRecord, MetadataRecord, NoOpRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};
use kraft_bridge_protocol::{Now, Offset};

use crate::brokers::{self, Sessions};
use crate::decision::Decision;
use crate::draft::{Decided, Draft};
use crate::features::Quorum;
use crate::mutation_quota::Mutations;
use crate::partitions::Disks;
use crate::schedule::{Schedule, Task};
use crate::settings::Settings;
use crate::tokens::TokenIds;
use crate::{
    acls, configs, controllers, features, migration, partitions, producer_ids, quotas, scram, tokens, topics,
};

/// 3.6-IV1: the first level whose readers know transactions.
pub(crate) const TRANSACTIONS: MetadataVersion = MetadataVersion(13);
/// 3.3-IV1: the first level whose readers know a record that says nothing.
const NO_OPS: MetadataVersion = MetadataVersion(5);

/// The active controller, from when it has begun to lead until it leads no more.
pub struct Controller {
    settings: Settings,
    decided: Decided,
    sessions: Sessions,
    disks: Disks,
    schedule: Schedule,
    mutations: Mutations,
    /// Who takes part in the quorum, as far as it was told.
    quorum: Quorum,
    random: fastrand::Rng,
}

impl Controller {
    /// Takes over where the log ends, with the image that it adds up to. Chooses by the seed.
    pub fn new(
        settings: Settings,
        image: MetadataImage,
        next_offset: Offset,
        now: Duration,
        seed: u64,
    ) -> Controller {
        Controller {
            sessions: Sessions::new(settings.session_timeout, image.brokers.values(), now),
            disks: Disks::of(&image),
            schedule: Schedule::new(&settings, now),
            mutations: Mutations::default(),
            quorum: Quorum::default(),
            random: fastrand::Rng::with_seed(seed),
            decided: Decided {
                token_ids: TokenIds::of(&settings, &image),
                image,
                next_offset,
            },
            settings,
        }
    }

    /// Aborts the transaction that an earlier leader left open: everything written behind it would be void as well.
    /// The image must be the one without what the transaction holds.
    pub(crate) fn abort_transaction(&mut self) -> Vec<BatchBuilder> {
        let mut draft = Draft::new(&self.settings, &mut self.decided);
        draft.push(AbortTransactionRecord {
            reason: Some("another controller has become active".to_owned()),
            ..Default::default()
        });
        draft.finish()
    }

    /// Writes the first records of a log that has no `metadata.version` yet, as one transaction where the level knows
    /// of such. The records must be those of an image of their own.
    ///
    /// Source: KIP-868; KIP-966 (what goes with eligible leaders).
    pub(crate) fn bootstrap(&mut self, records: Vec<MetadataRecord>) -> Vec<BatchBuilder> {
        let level = features::level_of(&records);
        let mut draft = Draft::new(&self.settings, &mut self.decided);
        if level >= TRANSACTIONS {
            draft.push(BeginTransactionRecord {
                name: Some("Bootstrap records".to_owned()),
                ..Default::default()
            });
        }
        for record in records {
            draft.push(record);
        }
        features::settle_min_insync_replicas(&mut draft);
        migration::begin(&mut draft);
        if level >= TRANSACTIONS {
            draft.push(EndTransactionRecord::default());
        }
        draft.finish()
    }

    /// Decides upon what no request asks for, or nothing.
    pub(crate) fn decide<E>(
        &mut self,
        decide: impl FnOnce(&mut Draft<'_>) -> Result<(), E>,
    ) -> Result<Vec<BatchBuilder>, E> {
        let mut draft = Draft::new(&self.settings, &mut self.decided);
        decide(&mut draft)?;
        Ok(draft.finish())
    }

    /// The APIs whose requests it decides upon, by Kafka's names.
    pub const APIS: [&str; 22] = [
        "BrokerRegistration",
        "BrokerHeartbeat",
        "UnregisterBroker",
        "ControllerRegistration",
        "AlterPartition",
        "AssignReplicasToDirs",
        "AllocateProducerIds",
        "CreateTopics",
        "DeleteTopics",
        "CreatePartitions",
        "AlterPartitionReassignments",
        "IncrementalAlterConfigs",
        "AlterConfigs",
        "ElectLeaders",
        "CreateAcls",
        "DeleteAcls",
        "AlterUserScramCredentials",
        "AlterClientQuotas",
        "CreateDelegationToken",
        "RenewDelegationToken",
        "ExpireDelegationToken",
        "UpdateFeatures",
    ];

    /// Decides upon a request; `None` for one of an API that is not among [`Controller::APIS`], and for nearly all while
    /// the cluster is changed in ZooKeeper alone: whoever asks is told that this is not the controller.
    ///
    /// `now` never goes back; who asks may make the request as such.
    pub fn handle(
        &mut self,
        now: Now,
        requester: &dyn Requester,
        version: i16,
        request: &AnyRequest,
    ) -> Option<Decision> {
        if migration::is_zookeepers(&self.decided.image) && !migration::is_always_taken(request) {
            return None;
        }
        self.of_what_it_leads(|controller| controller.answer(now, requester, version, request))
    }

    fn answer(
        &mut self,
        now: Now,
        requester: &dyn Requester,
        version: i16,
        request: &AnyRequest,
    ) -> Option<Decision> {
        use AnyRequest as Q;
        use AnyResponse as A;
        let quotas = &self.decided.image.client_quotas;
        let mut allowance = self
            .mutations
            .allowance(quotas, requester, now.elapsed, version, request);
        let allowance = &mut allowance;
        let mut draft = Draft::new(&self.settings, &mut self.decided);
        let (sessions, disks, random) = (&mut self.sessions, &mut self.disks, &mut self.random);
        let answer = match request {
            Q::BrokerRegistration(asked) => A::BrokerRegistration(brokers::register(
                &mut draft,
                (sessions, disks),
                now.elapsed,
                asked,
            )),
            Q::BrokerHeartbeat(asked) => {
                A::BrokerHeartbeat(brokers::heartbeat(&mut draft, sessions, now.elapsed, asked))
            }
            Q::UnregisterBroker(asked) => {
                A::UnregisterBroker(brokers::unregister(&mut draft, sessions, asked))
            }
            Q::ControllerRegistration(asked) => {
                A::ControllerRegistration(controllers::register(&mut draft, asked))
            }
            Q::AlterPartition(asked) => A::AlterPartition(partitions::alter(&mut draft, asked)),
            Q::AssignReplicasToDirs(asked) => {
                A::AssignReplicasToDirs(partitions::assign(&mut draft, disks, asked))
            }
            Q::AllocateProducerIds(asked) => {
                A::AllocateProducerIds(producer_ids::allocate(&mut draft, asked))
            }
            Q::CreateTopics(asked) => {
                A::CreateTopics(topics::create(&mut draft, requester, allowance, random, asked))
            }
            Q::CreatePartitions(asked) => {
                A::CreatePartitions(topics::grow(&mut draft, requester, allowance, random, asked))
            }
            Q::AlterPartitionReassignments(asked) => {
                A::AlterPartitionReassignments(partitions::reassign(&mut draft, asked))
            }
            Q::IncrementalAlterConfigs(asked) => {
                A::IncrementalAlterConfigs(configs::alter(&mut draft, requester, asked))
            }
            Q::AlterConfigs(asked) => A::AlterConfigs(configs::replace(&mut draft, requester, asked)),
            Q::ElectLeaders(asked) => A::ElectLeaders(partitions::elect(&mut draft, asked)),
            Q::CreateAcls(asked) => A::CreateAcls(acls::create(&mut draft, random, asked)),
            Q::DeleteAcls(asked) => A::DeleteAcls(acls::delete(&mut draft, asked)),
            Q::AlterUserScramCredentials(asked) => {
                A::AlterUserScramCredentials(scram::alter(&mut draft, asked))
            }
            Q::AlterClientQuotas(asked) => A::AlterClientQuotas(quotas::alter(&mut draft, asked)),
            Q::CreateDelegationToken(asked) => {
                A::CreateDelegationToken(tokens::create(&mut draft, requester, random, now.wall, asked))
            }
            Q::RenewDelegationToken(asked) => {
                A::RenewDelegationToken(tokens::renew(&mut draft, requester, now.wall, asked))
            }
            Q::ExpireDelegationToken(asked) => {
                A::ExpireDelegationToken(tokens::expire(&mut draft, requester, now.wall, asked))
            }
            Q::UpdateFeatures(asked) => A::UpdateFeatures(features::update(&mut draft, &self.quorum, asked)),
            Q::DeleteTopics(asked) => {
                A::DeleteTopics(topics::delete(&mut draft, requester, allowance, version, asked))
            }
            _ => return None,
        };
        let batches = draft.finish();
        Some(Decision { batches, answer })
    }

    /// Does what has become due.
    pub fn tick(&mut self, now: Now) -> Vec<BatchBuilder> {
        self.of_what_it_leads(|controller| controller.decide_by_time(now))
    }

    fn decide_by_time(&mut self, now: Now) -> Vec<BatchBuilder> {
        let mut draft = Draft::new(&self.settings, &mut self.decided);
        // One at a time: the others' heartbeats are heard before the next (KAFKA-13173).
        if let Some(broker) = self.sessions.expired(now.elapsed) {
            self.sessions.end(broker);
            let registration = draft.image.brokers.get(&broker);
            if registration.is_some_and(|broker| !broker.fenced) {
                brokers::fence(&mut draft, broker);
            }
        } else if let Some(task) = self.schedule.take(now.elapsed) {
            let leaves_more = match task {
                Task::NoOp => write_no_op(&mut draft),
                // What there is may be half of a cluster, or one that was.
                _ if migration::is_zookeepers(draft.image) => false,
                Task::Balance => partitions::balance(&mut draft),
                Task::ElectUnclean => partitions::elect_unclean(&mut draft),
                Task::SweepTokens => tokens::sweep(&mut draft, now.wall),
            };
            if leaves_more {
                self.schedule.soon(task, now.elapsed);
            }
        }
        draft.finish()
    }

    /// A record without a meaning. Once it is committed, nobody else had been elected when this was asked for.
    pub fn say_nothing(&mut self) -> Vec<BatchBuilder> {
        let mut draft = Draft::new(&self.settings, &mut self.decided);
        write_no_op(&mut draft);
        draft.finish()
    }

    /// Has something decided that changes no partition which another controller still leads.
    fn of_what_it_leads<T>(&mut self, decide: impl FnOnce(&mut Controller) -> T) -> T {
        let led_elsewhere = migration::led_elsewhere(&mut self.decided.image);
        let decided = decide(self);
        if let Some(topics) = led_elsewhere {
            self.decided.image.topics = topics;
        }
        decided
    }

    /// When [`Controller::tick`] is due.
    pub fn deadline(&self) -> Duration {
        let next = [self.sessions.deadline(), self.schedule.deadline()];
        next.into_iter().flatten().min().unwrap_or(Duration::MAX)
    }

    /// Takes note of who takes part in the quorum.
    pub fn quorum_is(&mut self, quorum: Quorum) {
        self.quorum = quorum;
    }

    /// Takes note of where the log ends now, which others append to as well.
    pub fn appended(&mut self, end: Offset) {
        let next_offset = &mut self.decided.next_offset;
        *next_offset = end.max(*next_offset);
    }

    /// Everything decided so far.
    pub fn image(&self) -> &MetadataImage {
        &self.decided.image
    }
}

/// Has the log move, so that everybody sees how far they have come. There is never more to do.
fn write_no_op(draft: &mut Draft<'_>) -> bool {
    if draft.level() >= NO_OPS {
        draft.push(MetadataRecord::from(NoOpRecord::default()));
    }
    false
}
