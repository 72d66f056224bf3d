//! ElectLeaders, and the periodic preferred and unclean leader elections.
//!
//! Source: KIP-183, KIP-460; KAFKA-12670 (periodic unclean elections).

use kraft_bridge_metadata::image::Partition;
use kraft_bridge_metadata::records::PartitionChangeRecord;
use kraft_bridge_protocol::rpc::{
    ElectLeadersRequest, ElectLeadersResponse, ErrorCode, PartitionElectionResult, ReplicaElectionResult,
};
use kraft_bridge_protocol::{PartitionId, Uuid};

use super::{Election, PartitionChangeBuilder};
use crate::decision::{ApiError, invalid_request};
use crate::draft::{BATCH_RECORDS_MAX, Draft, Size};

/// Maximum number of changes in one periodic run, so that requests are not delayed.
const ELECTIONS_PER_RUN_MAX: usize = 1000;

const PREFERRED: i8 = 0;
const UNCLEAN: i8 = 1;

/// Handles ElectLeaders. A request for all partitions returns only those that needed an election.
pub(crate) fn elect(draft: &mut Draft<'_>, request: &ElectLeadersRequest) -> ElectLeadersResponse {
    let election = match request.election_type {
        PREFERRED => Election::Preferred,
        UNCLEAN => Election::Unclean,
        other => {
            let message = format!("Unknown election type {other}");
            return rejected(request, &invalid_request(message));
        }
    };
    let requested: Vec<(String, Vec<PartitionId>)> = match &request.topic_partitions {
        Some(topics) => topics
            .iter()
            .map(|requested| (requested.topic.clone(), requested.partitions.clone()))
            .collect(),
        None => all_needing_election(draft, election),
    };
    if let Err(error) = check_size(draft, &requested, election) {
        return rejected(request, &error);
    }
    let results = requested
        .into_iter()
        .map(|(topic, partitions)| ReplicaElectionResult {
            partition_result: partitions
                .into_iter()
                .map(|index| elect_one(draft, &topic, index, election))
                .collect(),
            topic,
            ..Default::default()
        });
    ElectLeadersResponse {
        replica_election_results: results.collect(),
        ..Default::default()
    }
}

/// Checks that the elections need no more records than Kafka allows for one request.
fn check_size(
    draft: &mut Draft<'_>,
    requested: &[(String, Vec<PartitionId>)],
    election: Election,
) -> Result<(), ApiError> {
    let partitions = requested
        .iter()
        .flat_map(|(topic, indexes)| indexes.iter().map(move |index| (topic, *index)));
    if partitions.clone().count() <= BATCH_RECORDS_MAX {
        return Ok(());
    }
    let records = partitions.filter_map(|(topic, index)| plan(draft, topic, index, election).ok());
    let size: Size = records.map(|_| Size::record(0)).sum();
    draft.reserve(std::iter::once(size))
}

/// Returns the response that rejects the whole request, with the error repeated for each partition in the
/// request.
fn rejected(request: &ElectLeadersRequest, error: &ApiError) -> ElectLeadersResponse {
    let topics = request
        .topic_partitions
        .iter()
        .flatten()
        .map(|topic| ReplicaElectionResult {
            topic: topic.topic.clone(),
            partition_result: topic
                .partitions
                .iter()
                .map(|index| result(*index, Some(error.clone())))
                .collect(),
            ..Default::default()
        });
    ElectLeadersResponse {
        error_code: error.code,
        replica_election_results: topics.collect(),
        ..Default::default()
    }
}

/// Returns true if the partition needs an election of this type.
fn needs_election(partition: &Partition, election: Election) -> bool {
    match election {
        Election::Preferred => partition.leader.as_ref() != partition.replicas.first(),
        Election::Online | Election::Unclean => partition.leader.is_none(),
    }
}

fn all_needing_election(draft: &Draft<'_>, election: Election) -> Vec<(String, Vec<PartitionId>)> {
    let topics = draft.image.topics.iter().map(|(name, topic)| {
        let partitions = topic.partitions.iter();
        let needing = partitions.filter(|(_, partition)| needs_election(partition, election));
        (
            name.to_owned(),
            needing.map(|(index, _)| *index).collect::<Vec<_>>(),
        )
    });
    topics.filter(|(_, indexes)| !indexes.is_empty()).collect()
}

fn elect_one(
    draft: &mut Draft<'_>,
    topic: &str,
    partition_id: PartitionId,
    election: Election,
) -> PartitionElectionResult {
    let elected = plan(draft, topic, partition_id, election).map(|record| draft.push(record));
    result(partition_id, elected.err())
}

fn result(partition_id: PartitionId, error: Option<ApiError>) -> PartitionElectionResult {
    PartitionElectionResult {
        partition_id,
        error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code),
        error_message: error.and_then(|error| error.message),
        ..Default::default()
    }
}

/// Returns the record that elects the partition's new leader.
fn plan(
    draft: &Draft<'_>,
    name: &str,
    index: PartitionId,
    election: Election,
) -> Result<PartitionChangeRecord, ApiError> {
    let unknown = |message: String| ApiError::new(ErrorCode::UnknownTopicOrPartition, message);
    let topic = draft
        .image
        .topics
        .get(name)
        .ok_or_else(|| unknown(format!("No such topic as {name}")))?;
    let partition = topic
        .partitions
        .get(&index)
        .ok_or_else(|| unknown(format!("No such partition as {name}-{index}")))?;
    if !needs_election(partition, election) {
        return Err(ErrorCode::ElectionNotNeeded.into());
    }
    let change = PartitionChangeBuilder::new(draft, topic.id, index, election);
    let record = change
        .and_then(PartitionChangeBuilder::build)
        .ok_or(match election {
            Election::Preferred => ErrorCode::PreferredLeaderNotAvailable,
            Election::Online | Election::Unclean => ErrorCode::EligibleLeadersNotAvailable,
        })?;
    Ok(record)
}

/// Elects preferred leaders where possible, and leaders for partitions that a failed controller left without
/// one. Returns true if work may remain.
pub(crate) fn balance(draft: &mut Draft<'_>) -> bool {
    let is_due = |_: &Draft<'_>, _: &str, partition: &Partition| {
        let preferred = partition.replicas.first();
        let can_lead = preferred.is_some_and(|id| partition.isr.contains(id));
        partition.leader.is_none() || needs_election(partition, Election::Preferred) && can_lead
    };
    run_elections(draft, Election::Preferred, is_due)
}

/// Elects unclean leaders for leaderless partitions whose topic allows it. Returns true if work may remain.
pub(crate) fn elect_unclean(draft: &mut Draft<'_>) -> bool {
    run_elections(draft, Election::Unclean, |draft, topic, partition| {
        partition.leader.is_none() && draft.election(topic) == Election::Unclean
    })
}

fn run_elections(
    draft: &mut Draft<'_>,
    election: Election,
    is_due: impl Fn(&Draft<'_>, &str, &Partition) -> bool,
) -> bool {
    let partitions = draft.image.topics.partitions();
    let due = partitions.filter(|(topic, _, partition)| is_due(draft, &topic.name, partition));
    let due: Vec<(Uuid, PartitionId)> = due.map(|(topic, index, _)| (topic.id, index)).collect();
    let mut changed = 0;
    for (topic_id, index) in due {
        if changed == ELECTIONS_PER_RUN_MAX {
            return true;
        }
        let change = PartitionChangeBuilder::new(draft, topic_id, index, election);
        if let Some(record) = change.and_then(PartitionChangeBuilder::build) {
            draft.push(record);
            changed += 1;
        }
    }
    false
}
