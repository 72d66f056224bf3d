//! Keys and values of the coordinators' records.
//!
//! A key starts with the record type, and a value with its version, each as an int16. In `__consumer_offsets`,
//! every key continues with the group id. Tagged fields that a revert does not need are not declared.
//!
//! Source: the message schemas of `kafka-group-coordinator` and `kafka-transaction-coordinator` 4.4.0.

use kraft_bridge_protocol::messages::{EncodeError, Message, UnknownTag};
use kraft_bridge_protocol::wire::{Blob, Reader, Wire, WireError, WireFormat};
use kraft_bridge_protocol::{LeaderEpoch, Offset, PartitionId, ProducerId, Timestamp, messages};

/// The value of a producer id field that is not set.
pub(super) const NO_PRODUCER_ID: ProducerId = ProducerId(-1);
/// The tag of the struct in a [`ConsumerMemberValue`] that is null unless the member uses the classic protocol.
const CLASSIC_MEMBER_TAG: u32 = 0;
/// The epoch of a static member that has closed, and keeps its assignment until its session times out.
const CLOSED_MEMBER_EPOCH: i32 = -2;

messages! {
    /// A committed offset.
    OffsetCommitValue (versions 0..=4, flexible since 4) {
        /// Offset of the next record to consume.
        offset: Offset, since 0;
        /// Leader epoch of the last consumed record.
        leader_epoch: LeaderEpoch = LeaderEpoch(-1), since 3 or dropped;
        /// Text that the client committed with the offset.
        metadata: Option<String>, since 0;
        /// Time of the commit.
        commit_timestamp: Timestamp, since 0;
        /// Fixed expiry time.
        expire_timestamp: Timestamp = Timestamp(-1), since 1, until 1 or dropped;
    }

    /// A classic group after a rebalance.
    GroupMetadataValue (versions 0..=4, flexible since 4) {
        /// `consumer`, `connect` or similar; empty for a group that only stores offsets.
        protocol_type: String, since 0;
        /// Generation id.
        generation: i32, since 0;
        /// Name of the assignor.
        protocol: Option<String>, since 0;
        /// Member id of the leader.
        leader: Option<String>, since 0;
        /// Time of the last state change.
        current_state_timestamp: Timestamp = Timestamp(-1), since 2 or dropped;
        /// The members.
        members: Vec<MemberMetadata>, since 0;
    }

    /// A member of a classic group.
    MemberMetadata (versions 0..=4, flexible since 4) {
        /// Member id.
        member_id: String, since 0;
        /// `group.instance.id` of a static member.
        group_instance_id: Option<String>, since 3 or dropped;
        /// `client.id`
        client_id: String, since 0;
        /// Address of the client.
        client_host: String, since 0;
        /// Rebalance timeout in milliseconds.
        rebalance_timeout: i32 = -1, since 1;
        /// Session timeout in milliseconds.
        session_timeout: i32, since 0;
        /// Subscription, as the client encoded it.
        subscription: Blob, since 0;
        /// Assignment, as the leader encoded it.
        assignment: Blob, since 0;
    }

    /// A member of a consumer group.
    ConsumerMemberValue (versions 0..=0, flexible since 0) {
        /// `group.instance.id` of a static member.
        instance_id: Option<String>, since 0;
        /// `client.rack`
        rack_id: Option<String>, since 0;
        /// `client.id`
        client_id: String, since 0;
        /// Address of the client.
        client_host: String, since 0;
        /// Names of the subscribed topics.
        topic_names: Vec<String>, since 0;
        /// Pattern of the subscribed topics.
        topic_regex: Option<String>, since 0;
        /// Rebalance timeout in milliseconds.
        rebalance_timeout: i32, since 0;
        /// `group.remote.assignor`
        server_assignor: Option<String>, since 0;
    }

    /// The state of a transactional id.
    TransactionLogValue (versions 0..=1, flexible since 1) {
        /// Current producer id.
        producer_id: ProducerId, since 0;
        /// Current producer epoch.
        producer_epoch: i16, since 0;
        /// Transaction timeout in milliseconds.
        timeout_ms: i32, since 0;
        /// Id of the `TransactionState`.
        status: i8, since 0;
        /// Partitions of the transaction.
        partitions: Option<Vec<TransactionPartitions>>, since 0;
        /// Time of the last update.
        last_update_timestamp: Timestamp, since 0;
        /// Start of the transaction.
        start_timestamp: Timestamp, since 0;
        /// Producer id of the last committed transaction.
        previous_producer_id: ProducerId = NO_PRODUCER_ID, since 1 or dropped, tag 0;
        /// Producer id that replaces the current one when the transaction completes.
        next_producer_id: ProducerId = NO_PRODUCER_ID, since 1 or dropped, tag 1;
        /// Transaction version of the producer's last request (KIP-890).
        client_transaction_version: i16, since 1 or dropped, tag 2;
    }

    /// The partitions of one topic in a transaction.
    TransactionPartitions (versions 0..=1, flexible since 1) {
        /// Topic name.
        topic: String, since 0;
        /// Partition indexes.
        partition_ids: Vec<PartitionId>, since 0;
    }
}

/// The protocol of a group that is not a classic group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupType {
    Consumer,
    Share,
    Streams,
}

/// The type of a record in `__consumer_offsets`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupRecord {
    OffsetCommit,
    ClassicGroup,
    /// The group epoch, which exists as long as the group does.
    Epoch(GroupType),
    /// A member. The key continues with the member id.
    Member(GroupType),
    /// The epoch and the current assignment of a member. The key continues with the member id.
    MemberEpoch,
    /// Target assignments, subscriptions and other details of a [`GroupType`].
    Detail,
    /// A type that is newer than Kafka 4.4.
    Unknown(i16),
}

impl GroupRecord {
    /// Reads the type from the start of a key.
    pub(crate) fn read(key: &mut Reader<'_>) -> Result<GroupRecord, WireError> {
        Ok(match i16::read(key, "record type")? {
            0 | 1 => GroupRecord::OffsetCommit,
            2 => GroupRecord::ClassicGroup,
            3 => GroupRecord::Epoch(GroupType::Consumer),
            5 => GroupRecord::Member(GroupType::Consumer),
            10 => GroupRecord::Member(GroupType::Share),
            11 => GroupRecord::Epoch(GroupType::Share),
            17 => GroupRecord::Epoch(GroupType::Streams),
            19 => GroupRecord::Member(GroupType::Streams),
            8 | 14 | 22 => GroupRecord::MemberEpoch,
            4 | 6 | 7 | 9 | 12 | 13 | 15 | 16 | 18 | 20 | 21 | 23 => GroupRecord::Detail,
            other => GroupRecord::Unknown(other),
        })
    }
}

/// Reads a string of a key.
pub(crate) fn key_string(key: &mut Reader<'_>) -> Result<String, WireError> {
    let form = WireFormat {
        version: 0,
        flexible: false,
    };
    String::read_in(form, key, "key")
}

/// Returns the version and the content of a value.
pub(crate) fn decode<M: Message>(value: &[u8]) -> Result<(i16, M), WireError> {
    // The members of a large group exceed the memory budget of a plain reader.
    let value = &mut Reader::for_frame(value);
    let version = i16::read(value, "value version")?;
    Ok((version, M::decode(version, value)?))
}

/// Returns the value that contains `message` at `version`.
pub(super) fn encode(message: &impl Message, version: i16) -> Result<Vec<u8>, EncodeError> {
    let mut value = version.to_be_bytes().to_vec();
    message.encode(version, &mut value)?;
    Ok(value)
}

/// Returns the client id and host in the value of a [`GroupRecord::Member`]; `None` for an unknown version.
pub(super) fn member_client(group: GroupType, value: &[u8]) -> Result<Option<(String, String)>, WireError> {
    let value = &mut Reader::new(value);
    if i16::read(value, "value version")? != 0 {
        return Ok(None);
    }
    if group != GroupType::Share {
        Option::<String>::read(value, "instance id")?;
    }
    Option::<String>::read(value, "rack id")?;
    Ok(Some((
        String::read(value, "client id")?,
        String::read(value, "client host")?,
    )))
}

/// Returns true if the value of a [`GroupRecord::Member`] shows the classic protocol. A consumer group has such
/// members while its clients change their protocol.
pub(super) fn is_classic_member(group: GroupType, value: &[u8]) -> bool {
    // Kafka also writes the tag for null. A struct that is present starts with 1.
    let is_present = |field: &UnknownTag| field.tag == CLASSIC_MEMBER_TAG && field.bytes.0.starts_with(&[1]);
    group == GroupType::Consumer
        && decode::<ConsumerMemberValue>(value)
            .is_ok_and(|(_, member)| member.unknown_tags.iter().any(is_present))
}

/// Returns true if the value of a [`GroupRecord::MemberEpoch`] shows a static member that has closed.
pub(super) fn is_closed_member(value: &[u8]) -> Result<bool, WireError> {
    let value = &mut Reader::new(value);
    Ok(i16::read(value, "value version")? == 0 && i32::read(value, "member epoch")? == CLOSED_MEMBER_EPOCH)
}
