//! Groups whose clients must change, or whose progress a revert would lose.

use std::collections::{BTreeMap, BTreeSet};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_protocol::wire::Reader;

use super::Conversion;
use super::schemas::{
    GroupMetadataValue, GroupRecord, GroupType, decode, is_classic_member, is_closed_member, key_string,
    member_client,
};
use super::upgraded::GroupTombstones;
use super::values::Versions;
use crate::groups::{Commit, GroupReplay};
use crate::records::{Record, RecordError};

/// Time after which a coordinator has certainly removed an expired offset, in milliseconds. It is six times the
/// default of `offsets.retention.check.interval.ms`.
const CLEANUP_DELAY_MS: i64 = 60 * 60 * 1000;

/// State of the replay of one partition of `__consumer_offsets`.
#[derive(Debug, Default)]
pub(super) struct GroupState {
    offsets: GroupReplay,
    tombstones: GroupTombstones,
    /// Classic groups that have a protocol type.
    classic: BTreeMap<String, ClassicGroup>,
    /// Consumer, share and streams groups, which an old coordinator does not load.
    modern: BTreeMap<String, ModernGroup>,
    unknown_types: BTreeSet<i16>,
}

#[derive(Debug)]
struct ClassicGroup {
    has_members: bool,
    /// The clients of the static members.
    static_members: BTreeSet<String>,
    /// Time of the last state change; `None` before version 2 of the value.
    changed_at: Option<Timestamp>,
}

#[derive(Debug)]
struct ModernGroup {
    kind: GroupType,
    /// The members by id.
    members: BTreeMap<String, Member>,
    /// Time of the last change of the members or the group epoch.
    changed_at: Timestamp,
}

#[derive(Debug, Default)]
struct Member {
    client: String,
    /// True if the client uses the classic protocol, and can therefore join the group after the revert.
    is_classic: bool,
    /// True for a static member that has closed.
    is_closed: bool,
}

impl GroupState {
    /// Applies the next record of the partition, which was written at `time`.
    pub(super) fn apply(&mut self, record: Record<'_>, time: Timestamp) -> Result<(), RecordError> {
        self.offsets.apply(record)?;
        self.tombstones.apply(record)?;
        if record.is_control {
            return Ok(());
        }
        let key = &mut Reader::new(record.key.unwrap_or_default());
        match (GroupRecord::read(key)?, record.value) {
            (GroupRecord::ClassicGroup, value) => self.apply_classic(key_string(key)?, value)?,
            (GroupRecord::Epoch(kind), Some(_)) => {
                self.touch(key_string(key)?, kind, time);
            }
            (GroupRecord::Epoch(_), None) => {
                self.modern.remove(&key_string(key)?);
            }
            (GroupRecord::Member(kind), Some(value)) => {
                let (group, member) = (key_string(key)?, key_string(key)?);
                let name = member_client(kind, value)?
                    .map_or_else(|| member.clone(), |(id, host)| client(&id, &host));
                let member = self.touch(group, kind, time).members.entry(member).or_default();
                (member.client, member.is_classic) = (name, is_classic_member(kind, value));
            }
            (GroupRecord::MemberEpoch, Some(value)) => {
                if let Some(group) = self.modern.get_mut(&key_string(key)?)
                    && let Some(member) = group.members.get_mut(&key_string(key)?)
                {
                    member.is_closed = is_closed_member(value)?;
                }
            }
            (GroupRecord::Member(_), None) => {
                if let Some(group) = self.modern.get_mut(&key_string(key)?) {
                    group.members.remove(&key_string(key)?);
                    group.changed_at = time;
                }
            }
            (GroupRecord::Unknown(record_type), Some(_)) => {
                self.unknown_types.insert(record_type);
            }
            (
                GroupRecord::OffsetCommit
                | GroupRecord::MemberEpoch
                | GroupRecord::Detail
                | GroupRecord::Unknown(_),
                _,
            ) => {}
        }
        Ok(())
    }

    fn apply_classic(&mut self, id: String, value: Option<&[u8]>) -> Result<(), RecordError> {
        // In Kafka 4, this record replaces a group of any type.
        self.modern.remove(&id);
        let value = value.map(decode::<GroupMetadataValue>).transpose()?;
        let Some((_, value)) = value.filter(|(_, value)| !value.protocol_type.is_empty()) else {
            self.classic.remove(&id);
            return Ok(());
        };
        let static_members = value
            .members
            .iter()
            .filter(|member| member.group_instance_id.is_some());
        let group = ClassicGroup {
            has_members: !value.members.is_empty(),
            static_members: static_members
                .map(|member| client(&member.client_id, &member.client_host))
                .collect(),
            changed_at: Some(value.current_state_timestamp).filter(|time| time.0 >= 0),
        };
        self.classic.insert(id, group);
        Ok(())
    }

    /// Records a change of a group. After compaction, a member's record can precede the group's.
    fn touch(&mut self, id: String, kind: GroupType, changed_at: Timestamp) -> &mut ModernGroup {
        let members = BTreeMap::new();
        let group = self.modern.entry(id).or_insert(ModernGroup {
            kind,
            members,
            changed_at,
        });
        (group.kind, group.changed_at) = (kind, changed_at);
        group
    }

    /// Returns [`GroupTombstones::upgraded`].
    pub(super) fn upgraded(&self) -> BTreeSet<String> {
        self.tombstones.upgraded(&self.offsets)
    }

    /// Returns the findings for the groups, and for the unknown records of the replica at `path`.
    pub(super) fn findings(&self, path: &str, conversion: &Conversion) -> Vec<Finding> {
        let mut findings: Vec<Finding> = self.modern.iter().map(|(id, group)| group.finding(id)).collect();
        if Versions::of(conversion.release).group_metadata < 3 {
            for (id, group) in self
                .classic
                .iter()
                .filter(|(_, group)| !group.static_members.is_empty())
            {
                let problem = format!("static members: {}", short_list(&group.static_members));
                findings.push(Code::RevertStaticMembers.at(group_path(id), problem));
            }
        }
        for (id, commits) in &self.offsets.commits().chunk_by(|(id, _)| *id) {
            let expiries = commits.filter_map(|(_, commit)| self.early_expiry(id, commit, conversion));
            findings.extend(expiry_finding(id, &expiries.collect_vec(), conversion));
        }
        if !self.unknown_types.is_empty() {
            let problem = format!("unknown record types: {}", short_list(&self.unknown_types));
            findings.push(Code::RevertUnknownRecords.at(path, problem));
        }
        findings
    }

    /// Returns the time at which the old coordinator expires an offset, if that is imminent and the coordinator
    /// in KRaft mode would keep the offset.
    fn early_expiry(&self, id: &str, commit: &Commit, conversion: &Conversion) -> Option<Timestamp> {
        let expiry = self.old_expiry(id, commit, conversion)?;
        let left_ms = expiry.0.saturating_sub(conversion.now.0);
        // The clients need time to change their configuration and to reconnect.
        let is_imminent = left_ms < conversion.retention_ms() / 10;
        // An idle group expires in both modes, unless the retention is longer in KRaft mode.
        let was_retained = left_ms < -CLEANUP_DELAY_MS;
        (was_retained || is_imminent && self.is_active(id, conversion)).then_some(expiry)
    }

    /// Returns the time at which the old coordinator expires an offset (KIP-211); `None` if the retention starts
    /// only with the revert or later.
    fn old_expiry(&self, id: &str, commit: &Commit, conversion: &Conversion) -> Option<Timestamp> {
        let has_fixed_expiry = Versions::of(conversion.release).offset_commit == 1;
        let start = match self.classic.get(id) {
            _ if commit.expires_at.is_some() => return commit.expires_at,
            _ if has_fixed_expiry && commit.version > 1 => return None,
            _ if has_fixed_expiry => commit.committed_at,
            Some(group) if group.has_members => return None,
            Some(group) => group.changed_at.unwrap_or(commit.committed_at),
            None => commit.committed_at,
        };
        Some(conversion.retained_until(start))
    }

    /// Returns true if the group has members, or had some until about the time of the revert.
    fn is_active(&self, id: &str, conversion: &Conversion) -> bool {
        let is_recent =
            |time: Timestamp| conversion.now.0.saturating_sub(time.0) < conversion.retention_ms() / 2;
        let (classic, modern) = (self.classic.get(id), self.modern.get(id));
        classic.is_some_and(|group| group.has_members || group.changed_at.is_some_and(is_recent))
            || modern.is_some_and(|group| !group.members.is_empty() || is_recent(group.changed_at))
    }
}

impl ModernGroup {
    fn finding(&self, id: &str) -> Finding {
        let stopped = self
            .members
            .values()
            .filter(|member| !member.is_classic && !member.is_closed);
        let clients: BTreeSet<&String> = stopped.map(|member| &member.client).collect();
        let code = match self.kind {
            GroupType::Share => Code::RevertShareGroup,
            _ if clients.is_empty() => Code::RevertGroupProtocol,
            _ => Code::RevertGroupRunning,
        };
        let kind = match self.kind {
            GroupType::Consumer => "group.protocol=consumer",
            GroupType::Streams => "group.protocol=streams",
            GroupType::Share => "the share protocol",
        };
        let problem = match clients.len() {
            0 => format!("the group has used {kind}, but no such client is running now"),
            _ => format!("the group uses {kind}; clients: {}", short_list(clients)),
        };
        code.at(group_path(id), problem)
    }
}

fn expiry_finding(id: &str, expiries: &[Timestamp], conversion: &Conversion) -> Option<Finding> {
    let Timestamp(first) = *expiries.iter().min()?.max(&conversion.now);
    let first = jiff::Timestamp::from_millisecond(first).unwrap_or(jiff::Timestamp::MAX);
    let offsets = counted(expiries.len(), "committed offset", "committed offsets");
    let problem = format!(
        "Kafka {} would expire {offsets} from {first:.0} on",
        conversion.release
    );
    Some(Code::RevertOffsetsExpire.at(group_path(id), problem))
}

fn group_path(id: &str) -> String {
    format!("group/{id}")
}

/// Formats a client. Kafka writes the host as `/ADDRESS`.
fn client(id: &str, host: &str) -> String {
    format!("{id} at {}", host.trim_start_matches('/'))
}
