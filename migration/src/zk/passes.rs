//! Takes a consistent capture of a changing tree by walking it until a pass proves consistency.
//!
//! ```text
//!  pass 1   delivers everything; suffices if nothing in it is newer than a zxid from before the pass
//!  pass 2…  delivers new, changed and deleted znodes, until there are none or PASSES_MAX is reached
//! ```
//!
//! The first pass is a consistent cut if no stat in it has a zxid above some Z that was committed before the
//! pass began. Reads never go back in time (the session syncs after each reconnect), so each znode was read
//! at Z or later. Creating a znode or changing its data or children leaves the zxid in its stat, so each
//! znode was still as at Z. Its children may have changed after its stat was read. But a new child has a zxid
//! above Z, and otherwise a deleted child shortens the list or is missing when it is read. An unreadable
//! znode has no stat, and needs a second pass. Only `aversion` may be newer than Z, because setting an ACL
//! leaves no zxid.
//!
//! A later pass without changes proves a consistent cut. Let T be the time at which it starts. Every znode
//! was read before T and is read again after T with the same stat. A transaction that changes a znode or its
//! list of children leaves its zxid or a higher version in the stat, and no transaction reverts that. So each
//! znode had the delivered contents between its two reads, and therefore at T. The list of children is no
//! older than the first stat and was read before T, so it is also the list at T. The capture is therefore one
//! state of the ensemble: the state at the newest zxid in any stat, because later transactions before T
//! changed nothing in the tree.
//!
//! A later pass considers only Kafka's znodes. Znodes of other programs in the same chroot are delivered too,
//! but they count neither as changes nor toward the newest zxid.
//!
//! If the last pass does see a change, the capture contains all transactions up to the newest one seen before
//! that pass, and some of the later ones. It is then marked as not being a consistent cut.

use super::outline::{Outline, PassComparison};
use super::walk::{ReadResult, WalkStep};
use crate::capture::CaptureSummary;
use crate::legacy::is_foreign;
use crate::znode::{SinkError, ZnodeSink, Zxid};

/// Maximum number of passes. After that, the capture is accepted even if it is inconsistent.
pub(crate) const PASSES_MAX: u32 = 5;

/// The passes of one capture.
#[derive(Debug, Default)]
pub(crate) struct Passes {
    comparison: PassComparison,
    /// Number of completed passes.
    completed: u32,
    /// The newest zxid seen before the current pass.
    before: Zxid,
    newest: Zxid,
    changes: u64,
    /// The newest zxid of this pass, including other programs' znodes.
    newest_of_all: Zxid,
    /// True if a znode of this pass was missing or unreadable, or its stat was stale.
    lacks_stat: bool,
    reread: u64,
    znodes: u64,
    data_bytes: u64,
}

impl Passes {
    /// Handles the next step of the current pass, and delivers any change to `sink`.
    ///
    /// # Errors
    ///
    /// Returns the sink's error.
    pub(crate) fn handle(&mut self, step: &WalkStep, sink: &mut dyn ZnodeSink) -> Result<(), SinkError> {
        let path = step.path.as_str();
        if let ReadResult::Read { data, stat, .. } = &step.result {
            if stat.last_zxid() > self.newest && !is_foreign(path) {
                self.newest = stat.last_zxid();
            }
            self.newest_of_all = self.newest_of_all.max(stat.last_zxid());
            self.znodes += 1;
            self.data_bytes += data.len() as u64;
        }
        self.lacks_stat |= step.is_stat_stale || !matches!(step.result, ReadResult::Read { .. });
        let Some(fingerprint) = step.result.fingerprint() else {
            // Deleted after its parent was read. The next pass sees the parent without it.
            self.changes += u64::from(!is_foreign(path));
            return Ok(());
        };
        let changes = &mut self.changes;
        let is_new = self.comparison.advance(path, fingerprint, |path| {
            *changes += u64::from(!is_foreign(path));
            sink.deleted(path)
        })?;
        let has_changed = is_new && self.completed > 0;
        self.changes += u64::from(has_changed && !is_foreign(path));
        self.reread += u64::from(has_changed);
        if is_new {
            step.result.deliver(path, sink)?;
        }
        Ok(())
    }

    /// Ends the current pass. Returns `None` and starts the next pass if another is needed.
    ///
    /// `committed` is a zxid that was committed before the first pass began. With `None`, one pass never
    /// suffices.
    ///
    /// # Errors
    ///
    /// Returns the sink's error.
    pub(crate) fn end_pass(
        &mut self,
        source: &str,
        chroot: &str,
        committed: Option<Zxid>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<Option<CaptureSummary>, SinkError> {
        let changes = &mut self.changes;
        let seen: Outline = std::mem::take(&mut self.comparison).finish(|path| {
            *changes += u64::from(!is_foreign(path));
            sink.deleted(path)
        })?;
        self.completed += 1;
        let is_first = self.completed == 1;
        let is_older = !self.lacks_stat && committed.is_some_and(|committed| self.newest_of_all <= committed);
        let is_consistent = if is_first { is_older } else { self.changes == 0 };
        if is_consistent || self.completed == PASSES_MAX {
            return Ok(Some(CaptureSummary {
                source: source.to_owned(),
                chroot: chroot.to_owned(),
                first_zxid: if is_first { self.newest } else { self.before },
                last_zxid: self.newest,
                consistent_cut: is_consistent,
                znodes: self.znodes,
                reread: self.reread,
                data_bytes: self.data_bytes,
            }));
        }
        if is_first {
            tracing::info!(
                znodes = self.znodes,
                "Read all znodes; reading again to check for changes"
            );
        } else {
            tracing::info!(
                changes = self.changes,
                "ZooKeeper changed during the read; reading again"
            );
        }
        *self = Passes {
            comparison: PassComparison::new(seen),
            completed: self.completed,
            before: self.newest,
            newest: self.newest,
            reread: self.reread,
            ..Passes::default()
        };
        Ok(None)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::znode::{Stat, Znode};

    /// A sink that records each call as a verb and a path.
    #[derive(Default)]
    struct Recorder(Vec<String>);

    impl ZnodeSink for Recorder {
        fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
            self.0.push(format!("znode {}", znode.path));
            Ok(())
        }

        fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
            self.0.push(format!("gone {path}"));
            Ok(())
        }

        fn unreadable(&mut self, path: &str, _: &str) -> Result<(), SinkError> {
            self.0.push(format!("unreadable {path}"));
            Ok(())
        }
    }

    fn znode(path: &str, mzxid: i64) -> WalkStep {
        let stat = Stat {
            mzxid: Zxid(mzxid),
            ..Stat::default()
        };
        let (data, children) = (vec![0; 10], 0);
        step(path, ReadResult::Read { data, stat, children })
    }

    fn step(path: &str, result: ReadResult) -> WalkStep {
        WalkStep::new(path.to_owned(), result)
    }

    fn run(passes: &mut Passes, steps: &[WalkStep]) -> (Vec<String>, Option<CaptureSummary>) {
        run_after(passes, steps, None)
    }

    fn run_after(
        passes: &mut Passes,
        steps: &[WalkStep],
        committed: Option<Zxid>,
    ) -> (Vec<String>, Option<CaptureSummary>) {
        let mut calls = Recorder::default();
        steps
            .iter()
            .for_each(|step| passes.handle(step, &mut calls).unwrap());
        let summary = passes.end_pass("zk://x", "/", committed, &mut calls).unwrap();
        (calls.0, summary)
    }

    #[test]
    fn first_pass_without_newer_zxid_has_summary_of_two_passes() {
        let steps = [znode("/", 3), znode("/brokers", 9), znode("/storm", 12)];
        let mut passes = Passes::default();
        run(&mut passes, &steps);
        let expected = run(&mut passes, &steps).1.unwrap();
        for committed in [12, 13] {
            let (_, summary) = run_after(&mut Passes::default(), &steps, Some(Zxid(committed)));
            assert_eq!(summary.as_ref(), Some(&expected));
        }
    }

    #[test]
    fn first_pass_does_not_suffice_if_a_znode_may_be_newer() {
        let stale = WalkStep {
            is_stat_stale: true,
            ..znode("/config", 9)
        };
        for doubtful in [
            znode("/config", 10),
            znode("/storm", 10),
            step("/config", ReadResult::Missing),
            step("/config", ReadResult::Unreadable("denied".to_owned())),
            stale,
        ] {
            let steps = [znode("/", 3), doubtful];
            let (_, summary) = run_after(&mut Passes::default(), &steps, Some(Zxid(9)));
            assert_eq!(summary, None, "{steps:?}");
        }
    }

    #[test]
    fn second_pass_without_changes_is_consistent_cut() {
        let mut passes = Passes::default();
        let steps = [
            znode("/", 3),
            znode("/brokers", 9),
            step("/config", ReadResult::Unreadable("denied".to_owned())),
        ];
        let (calls, summary) = run(&mut passes, &steps);
        assert_eq!(calls, ["znode /", "znode /brokers", "unreadable /config"]);
        assert_eq!(summary, None);
        let (calls, summary) = run(&mut passes, &steps);
        assert_eq!(calls, Vec::<String>::new());
        let summary = summary.unwrap();
        assert!(summary.consistent_cut);
        assert_eq!((summary.first_zxid, summary.last_zxid), (Zxid(9), Zxid(9)));
        assert_eq!((summary.znodes, summary.reread, summary.data_bytes), (2, 0, 20));
    }

    #[test]
    fn changes_are_redelivered_until_a_pass_sees_none() {
        let mut passes = Passes::default();
        run(
            &mut passes,
            &[znode("/", 1), znode("/brokers", 2), znode("/config", 3)],
        );
        let (calls, summary) = run(&mut passes, &[znode("/", 5), znode("/config", 4)]);
        assert_eq!(calls, ["znode /", "gone /brokers", "znode /config"]);
        assert_eq!(summary, None);
        let (calls, summary) = run(&mut passes, &[znode("/", 5), znode("/config", 4)]);
        assert_eq!(calls, Vec::<String>::new());
        let summary = summary.unwrap();
        assert!(summary.consistent_cut);
        assert_eq!(
            (summary.znodes, summary.reread, summary.last_zxid),
            (2, 2, Zxid(5))
        );
    }

    #[test]
    fn znode_deleted_after_parent_was_read_is_a_change() {
        let mut passes = Passes::default();
        run(&mut passes, &[znode("/", 1)]);
        let (_, summary) = run(
            &mut passes,
            &[znode("/", 1), step("/brokers", ReadResult::Missing)],
        );
        assert_eq!(summary, None);
    }

    #[test]
    fn changes_by_other_programs_are_ignored() {
        let mut passes = Passes::default();
        run(
            &mut passes,
            &[znode("/", 1), znode("/config", 2), znode("/storm", 3)],
        );
        let (calls, summary) = run(
            &mut passes,
            &[znode("/", 1), znode("/config", 2), znode("/storm", 9)],
        );
        assert_eq!(calls, ["znode /storm"]);
        let summary = summary.unwrap();
        assert!(summary.consistent_cut);
        assert_eq!(summary.last_zxid, Zxid(2));
    }

    #[test]
    fn constant_changes_yield_inconsistent_cut_with_zxid_range() {
        let mut passes = Passes::default();
        for pass in 1..i64::from(PASSES_MAX) {
            assert_eq!(run(&mut passes, &[znode("/", pass)]).1, None);
        }
        let summary = run(&mut passes, &[znode("/", 100)]).1.unwrap();
        assert!(!summary.consistent_cut);
        assert_eq!((summary.first_zxid, summary.last_zxid), (Zxid(4), Zxid(100)));
        assert_eq!(summary.reread, u64::from(PASSES_MAX) - 1);
    }
}
