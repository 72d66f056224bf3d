//! UpdateFeatures: levels of the metadata are the controller's to decide upon, `kraft.version` is the quorum's.
//!
//! ```text
//!  whether the quorum would ─▶ the controller does ─▶ committed ─▶ kraft.version raised
//! ```
//!
//! In this order, because `kraft.version` 1 needs a `metadata.version` that keeps older brokers out. Whatever is wrong with the
//! request is found before anything is written.
//!
//! Source: KIP-584, KIP-853; Kafka 4.1, which raises both by one request.

use kraft_bridge_metadata::image::{METADATA_VERSION, MetadataImage, supported_levels};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_network::listener::Caller;
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, ErrorCode, FeatureUpdate, UpdateFeaturesRequest, UpdateFeaturesResponse,
    UpdatedFeature,
};
use kraft_bridge_protocol::{Epoch, NodeId, Offset};
use kraft_bridge_raft::quorum::NotUpgraded;
use tokio::sync::oneshot;

use super::Answering;
use super::wait::once_whole;
use crate::controller::event_loop::Reply;
use crate::controller::registration::KRAFT_VERSION;
use crate::raft::Status;
use crate::raft::driver::Event;

impl Answering {
    /// Answers a request for other levels; nothing if the node stops before.
    pub(super) async fn update_features(
        &self,
        caller: &Caller,
        version: i16,
        request: UpdateFeaturesRequest,
    ) -> Option<Reply> {
        // What one request rests on, another must not change meanwhile.
        let _turn = self.updating_features.lock().await;
        let status = *self.status.borrow();
        let Some(epoch) = self.leads_and_knows_all(&status).await else {
            return Some(not_controller());
        };
        let forbids = |image| lets_older_brokers_in(image, status.kraft_version, &request.feature_updates);
        if forbids(self.published().replay.image()) {
            let (least, level) = (MetadataVersion::DYNAMIC_VOTERS, MetadataVersion::DYNAMIC_VOTERS.0);
            return Some(refused(format!(
                "{KRAFT_VERSION} 1 needs {METADATA_VERSION} {least}, which is {level}, or more: brokers of earlier releases \
                 cannot read the voters in the log, and would delete what they host"
            )));
        }
        let updates = request.feature_updates.iter().cloned();
        let (of_quorum, of_metadata): (Vec<FeatureUpdate>, Vec<FeatureUpdate>) =
            updates.partition(|update| update.feature == KRAFT_VERSION);
        let Some(update) = of_quorum.last() else {
            return self.decide(caller, version, request).await;
        };
        let level = update.max_version_level;
        if let Some(broker) = broker_without(self.published().replay.image(), level) {
            return Some(refused(format!(
                "broker {broker} does not support {KRAFT_VERSION} {level}: upgrade it, or unregister it if it is gone for good"
            )));
        }
        if let Err(problem) = self.upgrade(epoch, level, true).await? {
            return Some(not_raised(&problem));
        }
        let validate_only = request.validate_only;
        let metadata = UpdateFeaturesRequest {
            feature_updates: of_metadata,
            ..request
        };
        let decided = self.decide(caller, version, metadata).await?;
        if validate_only || !is_done(&decided) {
            return Some(with_result(decided));
        }
        Some(match self.upgrade(epoch, level, false).await? {
            Ok(()) => with_result(decided),
            Err(problem) => not_raised(&problem),
        })
    }

    /// The epoch that this node leads, once the image holds what was committed at that moment.
    async fn leads_and_knows_all(&self, status: &Status) -> Option<Epoch> {
        let epoch = status.leads(self.own)?;
        let known = || match self.published().is_current(status) {
            true => Ok(Some(epoch)),
            false => Err(None),
        };
        once_whole(known).await
    }

    async fn decide(&self, caller: &Caller, version: i16, request: UpdateFeaturesRequest) -> Option<Reply> {
        let request = AnyRequest::UpdateFeatures(request);
        self.decisions
            .ask(Box::new(caller.clone()), version, request)
            .await
    }

    /// Raises `kraft.version`, and waits until that is committed or this node leads no more.
    async fn upgrade(
        &self,
        epoch: Epoch,
        version: i16,
        validate_only: bool,
    ) -> Option<Result<(), NotUpgraded>> {
        let (reply, outcome) = oneshot::channel();
        let event = Event::UpgradeKRaftVersion {
            epoch,
            version,
            validate_only,
            reply,
        };
        self.events.0.send(event).await.ok()?;
        let end: Offset = match outcome.await.ok()? {
            Ok((_, end)) => end,
            Err(problem) => return Some(Err(problem)),
        };
        let mut status = self.status.clone();
        let is_over = |leads: Option<Epoch>| leads != Some(epoch);
        let reached = status
            .wait_for(|status| status.high_watermark >= end || is_over(status.leads(self.own)))
            .await
            .ok()?;
        match reached.high_watermark >= end {
            true => Some(Ok(())),
            false => Some(Err(NotUpgraded::NotLeader)),
        }
    }
}

/// Whoever leads now may do it: what is done already stands in nobody's way.
fn not_controller() -> Reply {
    Reply::NotController(AnyResponse::UpdateFeatures(UpdateFeaturesResponse {
        error_code: ErrorCode::NotController,
        ..Default::default()
    }))
}

fn not_raised(problem: &NotUpgraded) -> Reply {
    match problem {
        NotUpgraded::NotLeader => not_controller(),
        problem => refused(problem.to_string()),
    }
}

fn refused(why: String) -> Reply {
    Reply::Decided(AnyResponse::UpdateFeatures(UpdateFeaturesResponse {
        error_code: ErrorCode::InvalidUpdateVersion,
        error_message: Some(why),
        ..Default::default()
    }))
}

/// A broker that would not understand the quorum's records of this level. With one of 3.5 to 3.7 that would cost messages: it takes
/// a checkpoint that lists voters for an empty one, and all that it hosts for strays.
fn broker_without(image: &MetadataImage, level: i16) -> Option<NodeId> {
    let mut brokers = image.brokers.iter();
    let without =
        brokers.find(|(_, broker)| !supported_levels(&broker.features, KRAFT_VERSION).contains(&level));
    without.map(|(id, _)| *id)
}

/// Whether brokers could run from now on that cannot read the voters in the log, because `metadata.version` is one that they know.
fn lets_older_brokers_in(image: &MetadataImage, kraft_version: i16, updates: &[FeatureUpdate]) -> bool {
    let wanted = |feature| {
        let update = updates.iter().rfind(|update| update.feature == feature);
        update.map(|update| update.max_version_level)
    };
    let (metadata, quorum) = (wanted(METADATA_VERSION), wanted(KRAFT_VERSION));
    let level = metadata
        .map(MetadataVersion)
        .or(image.features.metadata_version());
    (metadata.is_some() || quorum > Some(kraft_version))
        && quorum.unwrap_or(kraft_version) > 0
        && level < Some(MetadataVersion::DYNAMIC_VOTERS)
}

fn is_done(reply: &Reply) -> bool {
    matches!(reply, Reply::Decided(AnyResponse::UpdateFeatures(answer)) if answer.error_code == ErrorCode::None)
}

/// The same, with a word on `kraft.version` where each feature has one.
fn with_result(reply: Reply) -> Reply {
    match reply {
        Reply::Decided(AnyResponse::UpdateFeatures(mut response)) => {
            if response.error_code == ErrorCode::None {
                response.results.push(UpdatedFeature {
                    feature: KRAFT_VERSION.to_owned(),
                    ..Default::default()
                });
            }
            Reply::Decided(AnyResponse::UpdateFeatures(response))
        }
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::{FeatureLevelRecord, FeatureRangeRecord, RegisterBrokerRecord};
    use kraft_bridge_network::listener::Rights;
    use kraft_bridge_protocol::OffsetAndEpoch;
    use kraft_bridge_raft::quorum::LeaderAndEpoch;
    use tokio::sync::{mpsc, watch};

    use super::*;
    use crate::controller::event_loop::Receiver;
    use crate::loader::Image;
    use crate::testing::started;

    const LEADS: Status = Status {
        leader: LeaderAndEpoch {
            epoch: Epoch(3),
            leader: Some(NodeId(1)),
            epoch_start: Some(Offset(0)),
        },
        high_watermark: Offset(2),
        is_high_watermark_told: true,
        kraft_version: 0,
        is_checkpoint_doubted: false,
    };

    /// Replays the next record of the log, which sets `metadata.version`.
    fn set_metadata_version(image: &Image, feature_level: i16) -> Offset {
        let level = FeatureLevelRecord {
            name: METADATA_VERSION.to_owned(),
            feature_level,
            ..Default::default()
        };
        let mut published = image.write().unwrap();
        let at = published.end.map_or(Offset(1), |end| end.offset);
        published.replay.push(at, level.into()).unwrap();
        let offset = Offset(at.0 + 1);
        let epoch = Epoch(3);
        published.end = Some(OffsetAndEpoch { epoch, offset });
        offset
    }

    /// Does all that it is asked, and notes what that was. The quorum does not follow if it is not `able`.
    async fn play(
        (mut asked, mut happened): (Receiver, mpsc::Receiver<Event>),
        status: watch::Sender<Status>,
        image: Image,
        able: bool,
        done: &std::cell::RefCell<Vec<String>>,
    ) {
        loop {
            tokio::select! {
                Some((request, reply)) = asked.next() => {
                    let AnyRequest::UpdateFeatures(request) = request else { panic!("{request:?}") };
                    for update in request.feature_updates.iter().filter(|_| !request.validate_only) {
                        done.borrow_mut().push(format!("{} {}", update.feature, update.max_version_level));
                        let end = set_metadata_version(&image, update.max_version_level);
                        status.send_modify(|status| status.high_watermark = end);
                    }
                    let answer = AnyResponse::UpdateFeatures(UpdateFeaturesResponse::default());
                    reply.send(Reply::Decided(answer)).unwrap();
                }
                Some(event) = happened.recv() => {
                    let Event::UpgradeKRaftVersion { version, validate_only, reply, .. } = event else {
                        panic!("another event")
                    };
                    if able && !validate_only {
                        done.borrow_mut().push(format!("{KRAFT_VERSION} {version}"));
                        status.send_modify(|status| status.kraft_version = version);
                    }
                    let end = status.borrow().high_watermark;
                    reply.send(if able { Ok((end, end)) } else { Err(NotUpgraded::NotYet) }).unwrap();
                }
            }
        }
    }

    /// What becomes of these requests, made at once of a cluster at this `metadata.version`: their errors, and what was done.
    async fn become_of(
        metadata_version: i16,
        able: bool,
        requests: [&[(&str, i16)]; 2],
    ) -> ([ErrorCode; 2], Vec<String>) {
        let (told, status) = watch::channel(LEADS);
        let (node, asked, happened) = started(status);
        set_metadata_version(&node.image, metadata_version);
        let caller = Caller::at_controller("User:ANONYMOUS", Rights::Unlimited);
        let ask = async |updates: &[(&str, i16)]| {
            let updates = updates.iter().map(|(feature, level)| FeatureUpdate {
                feature: (*feature).to_owned(),
                max_version_level: *level,
                ..Default::default()
            });
            let request = UpdateFeaturesRequest {
                feature_updates: updates.collect(),
                ..Default::default()
            };
            match node.update_features(&caller, 1, request).await {
                Some(Reply::Decided(AnyResponse::UpdateFeatures(answer))) => answer.error_code,
                other => panic!("{other:?}"),
            }
        };
        let done = Default::default();
        let [one, other] = requests;
        let errors = tokio::select! {
            (one, other) = async { tokio::join!(ask(one), ask(other)) } => [one, other],
            () = play((asked, happened), told, node.image.clone(), able, &done) => unreachable!(),
        };
        (errors, done.into_inner())
    }

    const DONE: ErrorCode = ErrorCode::None;
    const REFUSED: ErrorCode = ErrorCode::InvalidUpdateVersion;

    #[tokio::test]
    async fn kraft_version_is_raised_once_metadata_version_is_or_neither() {
        let both = [(KRAFT_VERSION, 1), (METADATA_VERSION, 21)];

        let (errors, done) = become_of(17, true, [&both, &[]]).await;
        assert_eq!(errors, [DONE, DONE]);
        assert_eq!(done, ["metadata.version 21", "kraft.version 1"]);

        let (errors, done) = become_of(17, false, [&both, &[]]).await;
        assert_eq!(errors, [REFUSED, DONE]);
        assert!(done.is_empty(), "{done:?}");
    }

    #[tokio::test]
    async fn of_two_requests_that_exclude_each_other_one_is_refused_though_they_come_at_once() {
        let (lower, raise) = ([(METADATA_VERSION, 18)], [(KRAFT_VERSION, 1)]);

        assert_eq!(become_of(21, true, [&lower, &raise]).await.0, [DONE, REFUSED]);
        assert_eq!(become_of(21, true, [&raise, &lower]).await.0, [DONE, REFUSED]);
    }

    #[test]
    fn a_broker_that_could_not_read_the_voters_in_the_log_is_in_the_way() {
        let range = FeatureRangeRecord {
            name: KRAFT_VERSION.to_owned(),
            min_supported_version: 0,
            max_supported_version: 1,
            ..Default::default()
        };
        let mut image = MetadataImage::default();
        for (id, features) in [(1, vec![range]), (2, Vec::new())] {
            assert_eq!(broker_without(&image, 1), None);
            let broker = RegisterBrokerRecord {
                broker_id: NodeId(id),
                features,
                ..Default::default()
            };
            image.replay(broker.into()).unwrap();
        }
        assert_eq!(broker_without(&image, 1), Some(NodeId(2)));
        assert_eq!(broker_without(&image, 0), None);
    }

    #[test]
    fn voters_are_in_the_log_only_while_metadata_version_keeps_out_who_cannot_read_them() {
        let is_refused = |metadata_version, kraft_version, updates: &[(&str, i16)]| {
            let mut image = MetadataImage::default();
            let level = FeatureLevelRecord {
                name: METADATA_VERSION.to_owned(),
                feature_level: metadata_version,
                ..Default::default()
            };
            image.replay(level.into()).unwrap();
            let updates = updates.iter().map(|(feature, level)| FeatureUpdate {
                feature: (*feature).to_owned(),
                max_version_level: *level,
                ..Default::default()
            });
            lets_older_brokers_in(&image, kraft_version, &updates.collect::<Vec<_>>())
        };
        let (metadata, quorum) = (METADATA_VERSION, KRAFT_VERSION);

        assert!(is_refused(21, 1, &[(metadata, 17)]));
        assert!(is_refused(17, 0, &[(quorum, 1)]));
        assert!(is_refused(21, 0, &[(quorum, 1), (metadata, 17)]));

        assert!(!is_refused(21, 0, &[(metadata, 17)]));
        assert!(!is_refused(25, 1, &[(metadata, 21)]));
        assert!(!is_refused(17, 0, &[(quorum, 1), (metadata, 21)]));
        assert!(!is_refused(17, 1, &[("group.version", 1)]));
    }
}
