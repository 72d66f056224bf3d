//! Upgrades a static quorum to a dynamic one by raising `kraft.version` from 0 to 1.
//!
//! One batch contains the version and the voter set, with the directory ids that the voters sent in
//! UpdateRaftVoter. Nothing is appended until all voters have sent theirs. From then on the log, not the
//! configuration, defines the voters.
//!
//! Source: KIP-853; Kafka 4.1.

use kraft_bridge_protocol::control::{ControlRecord, KRaftVersion};
use kraft_bridge_protocol::features::KRAFT_VERSIONS;
use kraft_bridge_protocol::{Epoch, NodeId};

use crate::quorum::effects::{AppendId, Effect};
use crate::quorum::roles::{Leader, Role};
use crate::quorum::{Raft, Voter, VoterSet};

/// The reason why a `kraft.version` upgrade was rejected.
#[derive(Clone, Debug, PartialEq, Eq, Hash, thiserror::Error)]
pub enum UpgradeError {
    /// This node is not the leader of the given epoch.
    #[error("this node is no longer the leader")]
    NotLeader,
    /// The epoch has no committed record yet, or a voter change is in progress. Retry later.
    #[error(
        "the leader has not committed a record in its epoch yet, or a voter change is in progress; retry"
    )]
    NotReady,
    /// The feature level is not supported.
    #[error("kraft.version {version} is not supported (supported: {} to {})", KRAFT_VERSIONS.0, KRAFT_VERSIONS.1)]
    UnsupportedVersion {
        /// The requested level.
        version: i16,
    },
    /// The requested level is below the current one.
    #[error("cannot downgrade kraft.version from {current} to {version}")]
    Downgrade {
        /// The current level.
        current: i16,
        /// The requested level.
        version: i16,
    },
    /// At least one voter is not ready for the upgrade.
    #[error("cannot upgrade kraft.version to {version}: {}", format_blockers(blockers))]
    VotersNotReady {
        /// The requested level.
        version: i16,
        /// The voters that are not ready, each with the reason. Never empty.
        blockers: Vec<(NodeId, UpgradeBlocker)>,
    },
}

/// The reason why a voter blocks the upgrade.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, derive_more::Display)]
pub enum UpgradeBlocker {
    /// The voter has not sent its directory id to this leader: it is down, has only just become a follower,
    /// or is older than Kafka 4.
    #[display("has not reported its directory to this leader")]
    NotReported,
    /// The voter supports only this range of levels.
    #[display("supports {_0} to {_1}")]
    UnsupportedRange(i16, i16),
}

fn format_blockers(blockers: &[(NodeId, UpgradeBlocker)]) -> String {
    let messages = blockers
        .iter()
        .map(|(id, blocker)| format!("voter {id} {blocker}"));
    messages.collect::<Vec<_>>().join(", ")
}

impl Raft {
    pub(in crate::quorum) fn handle_upgrade(
        &mut self,
        id: AppendId,
        epoch: Epoch,
        version: i16,
        validate_only: bool,
    ) {
        let outcome = self.validate_upgrade(epoch, version).map(|voters| {
            let base = self.log.end;
            if let Some(voters) = voters.filter(|_| !validate_only) {
                self.write_upgrade(version, &voters);
            }
            (base, self.log.end)
        });
        self.emit(Effect::KRaftVersionUpgraded { id, outcome });
    }

    /// Validates an upgrade and returns the voter set to append, or `None` if the level is already set.
    fn validate_upgrade(&self, epoch: Epoch, version: i16) -> Result<Option<VoterSet>, UpgradeError> {
        let Role::Leader(leader) = &self.role else {
            return Err(UpgradeError::NotLeader);
        };
        if epoch != self.epoch || self.is_shutting_down {
            return Err(UpgradeError::NotLeader);
        }
        let (lowest, highest) = KRAFT_VERSIONS;
        if !(lowest..=highest).contains(&version) {
            return Err(UpgradeError::UnsupportedVersion { version });
        }
        let current = self.voters.kraft_version();
        if version < current {
            return Err(UpgradeError::Downgrade { current, version });
        }
        if version == current {
            return Ok(None);
        }
        self.check_no_change_pending()
            .map_err(|_| UpgradeError::NotReady)?;
        self.reported_voters(leader, version).map(Some)
    }

    fn reported_voters(&self, leader: &Leader, version: i16) -> Result<VoterSet, UpgradeError> {
        let mut voters = VoterSet::default();
        let mut blockers = Vec::new();
        for id in self.voters.current().ids() {
            let reported: Option<Voter> = if id == self.local_id() {
                Some(self.local_entry())
            } else {
                leader.reported.get(&id).cloned()
            };
            match reported {
                None => blockers.push((id, UpgradeBlocker::NotReported)),
                Some(voter) => {
                    let (min, max) = voter.kraft_versions;
                    if !(min..=max).contains(&version) {
                        blockers.push((id, UpgradeBlocker::UnsupportedRange(min, max)));
                    }
                    voters = voters.with(id, voter);
                }
            }
        }
        if blockers.is_empty() {
            Ok(voters)
        } else {
            Err(UpgradeError::VotersNotReady { version, blockers })
        }
    }

    fn write_upgrade(&mut self, kraft_version: i16, voters: &VoterSet) {
        tracing::info!(node = %self.local_id(), offset = %self.log.end, kraft_version, "Upgrading kraft.version");
        let version = KRaftVersion {
            kraft_version,
            ..Default::default()
        };
        self.append_control(&[ControlRecord::KRaftVersion(version), voters.record()]);
    }
}
