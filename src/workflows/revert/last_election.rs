//! Detects brokers that have run in ZooKeeper mode since the KRaft cluster stopped.
//!
//! Leader epochs do not always show that: they are lower than the export's if the tree came from an older export.

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_migration::online::dual_write::ZnodeInventory;
use kraft_bridge_migration::znode::{SinkError, Znode, ZnodeSink, rfc3339};
use kraft_bridge_protocol::Timestamp;

/// An inventory, and the latest change of a partition's leader or ISR.
#[derive(Debug, Default)]
pub(super) struct LastElection {
    pub(super) inventory: ZnodeInventory,
    latest: Option<(Timestamp, String)>,
}

impl LastElection {
    /// Returns a blocker if a partition changed after `last_record`, the time of the metadata log's last record.
    pub(super) fn check(&self, last_record: Option<Timestamp>) -> Option<Finding> {
        let ((changed, path), last_record) = self.latest.as_ref().zip(last_record)?;
        (*changed > last_record).then(|| {
            let (changed, last_record) = (rfc3339(*changed), rfc3339(last_record));
            let problem =
                format!("a broker wrote it at {changed}, but the metadata log ends at {last_record}");
            Code::RevertZookeeperAhead.at(path, problem)
        })
    }
}

impl ZnodeSink for LastElection {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        let is_state = znode.path.starts_with("/brokers/topics/") && znode.path.ends_with("/state");
        let modified = Timestamp(znode.stat.mtime);
        // A revert and its undo only create states.
        if is_state && znode.stat.version > 0 && self.latest.as_ref().is_none_or(|(time, _)| *time < modified)
        {
            self.latest = Some((modified, znode.path.to_owned()));
        }
        self.inventory.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.inventory.deleted(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.inventory.unreadable(path, reason)
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::znode::Stat;

    use super::*;

    #[test]
    fn only_a_state_that_was_rewritten_after_the_last_record_is_a_blocker() {
        for (version, mtime, is_blocked) in [(1, 101, true), (1, 100, false), (0, 101, false)] {
            let mut chroot = LastElection::default();
            let (path, data) = ("/brokers/topics/t/partitions/0/state", b"{}".as_slice());
            let stat = Stat {
                version,
                mtime,
                ..Stat::default()
            };
            chroot.znode(&Znode { path, data, stat }).unwrap();
            assert_eq!(chroot.check(Some(Timestamp(100))).is_some(), is_blocked);
            assert_eq!(chroot.check(None), None);
        }
    }
}
