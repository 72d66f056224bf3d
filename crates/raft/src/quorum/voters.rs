//! The current voter set, and the earlier ones that a truncation can restore.
//!
//! A static quorum (kraft.version 0) takes its voters from the configuration. A dynamic quorum (kraft.version
//! 1) uses the latest Voters record, which takes effect when it is appended, even before it is committed.
//!
//! Source: KIP-595, KIP-853.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_protocol::control::{
    ControlRecord, KRaftVersionRange, Voter as VoterRecord, VoterEndpoint, Voters,
};
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::{NodeId, Offset, Uuid};

/// A node id and the id of the directory that holds its log and its vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaKey {
    /// The node id.
    pub id: NodeId,
    /// The directory id, or zero if it is unknown.
    pub directory: Uuid,
}

/// A listener of a voter.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Listener {
    /// The listener name.
    pub name: String,
    /// The advertised host and port.
    pub endpoint: Endpoint,
}

/// A voter's entry in the voter set.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Voter {
    /// The directory id. Zero matches any directory.
    pub directory: Uuid,
    /// The voter's listeners, in no particular order.
    pub listeners: Vec<Listener>,
    /// The minimum and maximum supported `kraft.version`.
    pub kraft_versions: (i16, i16),
}

/// Returns the endpoint of the listener called `name`, ignoring case.
pub(super) fn endpoint_at<'a>(listeners: &'a [Listener], name: &str) -> Option<&'a Endpoint> {
    let found = listeners
        .iter()
        .find(|listener| listener.name.eq_ignore_ascii_case(name));
    Some(&found?.endpoint)
}

impl Voter {
    /// Returns the endpoint of this listener, or of the first listener if there is no match.
    pub fn endpoint(&self, listener: &str) -> Option<&Endpoint> {
        let first = || Some(&self.listeners.first()?.endpoint);
        endpoint_at(&self.listeners, listener).or_else(first)
    }

    /// Returns true if the entries are equal apart from the order of their listeners.
    pub fn is_equivalent(&self, other: &Voter) -> bool {
        (self.directory, self.kraft_versions) == (other.directory, other.kraft_versions)
            && self.listeners.iter().sorted().eq(other.listeners.iter().sorted())
    }
}

/// The voters, by node id.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VoterSet {
    voters: BTreeMap<NodeId, Voter>,
}

impl VoterSet {
    /// Creates a set of these voters.
    pub fn new(voters: impl IntoIterator<Item = (NodeId, Voter)>) -> VoterSet {
        VoterSet {
            voters: voters.into_iter().collect(),
        }
    }

    /// Returns the node ids in ascending order.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> {
        self.voters.keys().copied()
    }

    /// Returns the voters in ascending order of node id.
    pub fn iter(&self) -> impl Iterator<Item = (NodeId, &Voter)> {
        self.voters.iter().map(|(id, voter)| (*id, voter))
    }

    /// Returns the replica keys in ascending order of node id.
    pub fn keys(&self) -> impl Iterator<Item = ReplicaKey> {
        self.iter().map(|(id, voter)| ReplicaKey {
            id,
            directory: voter.directory,
        })
    }

    /// Returns the number of voters.
    pub fn len(&self) -> usize {
        self.voters.len()
    }

    /// Returns true if there are no voters.
    pub fn is_empty(&self) -> bool {
        self.voters.is_empty()
    }

    /// Returns the size of the smallest majority.
    pub fn majority(&self) -> usize {
        self.len() / 2 + 1
    }

    /// Returns the voter with this id, regardless of its directory.
    pub fn get(&self, id: NodeId) -> Option<&Voter> {
        self.voters.get(&id)
    }

    /// Returns true if `replica` is a voter. The directory ids must match unless the voter's is zero.
    pub fn contains(&self, replica: ReplicaKey) -> bool {
        self.get(replica.id).is_some_and(|voter| {
            let is_any = voter.directory == Uuid::ZERO || mutant!(IgnoresDirectoryIds);
            is_any || voter.directory == replica.directory
        })
    }

    /// Returns a copy with this voter added or replaced.
    #[must_use]
    pub fn with(&self, id: NodeId, voter: Voter) -> VoterSet {
        let mut set = self.clone();
        set.voters.insert(id, voter);
        set
    }

    /// Returns a copy without this voter.
    #[must_use]
    pub fn without(&self, id: NodeId) -> VoterSet {
        let mut set = self.clone();
        set.voters.remove(&id);
        if mutant!(RemovesTwoVoters) {
            set.voters.pop_first();
        }
        set
    }

    /// Returns the Voters control record for this set.
    pub fn record(&self) -> ControlRecord {
        let voters = self.iter().map(|(id, voter)| VoterRecord {
            voter_id: id,
            voter_directory_id: voter.directory,
            endpoints: voter.listeners.iter().map(Listener::to_wire).collect(),
            kraft_version_feature: KRaftVersionRange {
                min_supported_version: voter.kraft_versions.0,
                max_supported_version: voter.kraft_versions.1,
                ..Default::default()
            },
            ..Default::default()
        });
        ControlRecord::Voters(Voters {
            voters: voters.collect(),
            ..Default::default()
        })
    }
}

impl From<&Voters> for VoterSet {
    fn from(record: &Voters) -> VoterSet {
        VoterSet::new(record.voters.iter().map(|voter| {
            let range = &voter.kraft_version_feature;
            let entry = Voter {
                directory: voter.voter_directory_id,
                listeners: voter.endpoints.iter().map(Listener::from).collect(),
                kraft_versions: (range.min_supported_version, range.max_supported_version),
            };
            (voter.voter_id, entry)
        }))
    }
}

impl Listener {
    /// Converts to the form used in records and requests.
    pub(super) fn to_wire(&self) -> VoterEndpoint {
        VoterEndpoint {
            name: self.name.clone(),
            host: self.endpoint.host.clone(),
            port: self.endpoint.port,
            ..Default::default()
        }
    }
}

impl From<&VoterEndpoint> for Listener {
    fn from(endpoint: &VoterEndpoint) -> Listener {
        Listener {
            name: endpoint.name.clone(),
            endpoint: Endpoint {
                host: endpoint.host.clone(),
                port: endpoint.port,
            },
        }
    }
}

/// The history of a value that control records set.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Timeline<T> {
    /// Pairs of record offset and value, in ascending order of offset.
    values: Vec<(Offset, T)>,
}

impl<T> Timeline<T> {
    fn set(&mut self, offset: Offset, value: T) {
        self.values.push((offset, value));
    }

    fn latest(&self) -> Option<&(Offset, T)> {
        self.values.last()
    }

    /// Removes the values set at or after `end`.
    fn truncate(&mut self, end: Offset) {
        self.values.retain(|(offset, _)| *offset < end);
    }

    /// Returns the last value set before `end`.
    fn before(&self, end: Offset) -> Option<&T> {
        let after = self.values.partition_point(|(offset, _)| *offset < end);
        Some(&self.values[after.checked_sub(1)?].1)
    }
}

/// The voter sets and `kraft.version` levels, by log offset.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct VoterHistory {
    /// The static voters; empty for a dynamic quorum.
    configured: VoterSet,
    sets: Timeline<VoterSet>,
    versions: Timeline<i16>,
}

impl VoterHistory {
    /// Creates a history that starts with the static voters, which are empty for a dynamic quorum.
    pub fn new(configured: VoterSet) -> VoterHistory {
        VoterHistory {
            configured,
            ..VoterHistory::default()
        }
    }

    /// Applies the control record at `offset`. A snapshot's records use its end offset minus 1.
    pub fn replay(&mut self, offset: Offset, record: &ControlRecord) {
        match record {
            ControlRecord::Voters(voters) => self.sets.set(offset, VoterSet::from(voters)),
            ControlRecord::KRaftVersion(version) => self.versions.set(offset, version.kraft_version),
            _ => {}
        }
    }

    /// Returns the current voter set.
    pub fn current(&self) -> &VoterSet {
        self.sets.latest().map_or(&self.configured, |(_, set)| set)
    }

    /// Returns the offset of the latest Voters record.
    pub fn latest_offset(&self) -> Option<Offset> {
        self.sets.latest().map(|(offset, _)| *offset)
    }

    /// Returns the current `kraft.version`.
    pub fn kraft_version(&self) -> i16 {
        self.versions.latest().map_or(0, |(_, version)| *version)
    }

    /// Returns the `kraft.version` and voter set of a log that ends at `end`, as a snapshot there must record
    /// them.
    pub fn before(&self, end: Offset) -> (i16, &VoterSet) {
        let version = self.versions.before(end).copied().unwrap_or(0);
        (version, self.sets.before(end).unwrap_or(&self.configured))
    }

    /// Returns the voter set of a log that ends at `end`, followed by all later ones.
    pub fn since(&self, end: Offset) -> impl Iterator<Item = &VoterSet> {
        let later = self.sets.values.iter().filter(move |(offset, _)| *offset >= end);
        [self.before(end).1].into_iter().chain(later.map(|(_, set)| set))
    }

    /// Removes the entries at or after `end`.
    pub fn truncate(&mut self, end: Offset) {
        self.sets.truncate(end);
        self.versions.truncate(end);
    }

    /// Removes all entries except the static voters.
    pub fn clear(&mut self) {
        self.truncate(Offset(i64::MIN));
    }
}
