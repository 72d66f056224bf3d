//! Repeated comparison of ZooKeeper and KRaft, either of which may be changing.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_protocol::Offset;

use super::zk_side::ZkMetadata;
use super::{
    CompareOptions, ConfirmedDifferences, DifferenceTracker, KraftInput, ParityReport, ParitySummary,
};
use crate::capture::CaptureError;
use crate::diff::{Relation, Scope, relation};
use crate::legacy::LegacyCluster;
use crate::parity;
use crate::znode::Zxid;

/// Interval between rereads of the differing entities.
const REREAD_INTERVAL: Duration = Duration::from_millis(500);
/// Maximum duration of a pass, in settle windows, if differences keep changing.
const WINDOWS_MAX: u32 = 6;
/// Minimum time that the active controller has to write a committed record to ZooKeeper.
const WRITE_TIMEOUT: Duration = Duration::from_secs(10);

/// Failure of a comparison pass.
#[derive(Debug, thiserror::Error)]
pub enum PassError<E> {
    /// ZooKeeper cannot be read.
    #[error(transparent)]
    Zookeeper(#[from] CaptureError),
    /// The metadata log cannot be read.
    #[error(transparent)]
    Kraft(E),
}

/// The KRaft side of a [`Verification`].
pub trait KraftSource {
    /// The error of a failed read.
    type Error;

    /// True if a pass must see ZooKeeper being written. The active controller knows its own lag.
    const AWAITS_WRITER: bool = false;

    /// Returns the metadata as it was last read.
    fn wanted(&self) -> KraftInput<'_>;

    /// Reads the records committed since the last call, and adds the entities that they change to `scopes`.
    ///
    /// # Errors
    ///
    /// After an error, the source must be opened again.
    fn catch_up(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<(), Self::Error>;
}

/// A comparison of ZooKeeper and KRaft that can be repeated.
pub struct Verification<K> {
    zookeeper: ZkMetadata,
    kraft: K,
    settle: DifferenceTracker,
    /// True if either side can change.
    is_live: bool,
    window: Duration,
    /// Origin of the relative times passed to `settle`.
    start: Instant,
    /// Relation between ZooKeeper and KRaft in the last round; `None` before the first.
    relation: Option<Relation>,
}

impl<K: KraftSource> Verification<K> {
    /// Creates a comparison of two freshly read sides. If one is live, a difference must persist for
    /// `window`.
    #[expect(
        clippy::disallowed_methods,
        reason = "this I/O layer reads the clock and passes the time in"
    )]
    pub fn new(zookeeper: ZkMetadata, kraft: K, window: Duration) -> Self {
        let is_live = zookeeper.is_live() || kraft.wanted().is_live;
        let window = if is_live { window } else { Duration::ZERO };
        let settle = DifferenceTracker::new(window);
        Verification {
            zookeeper,
            kraft,
            settle,
            is_live,
            window,
            start: Instant::now(),
            relation: None,
        }
    }

    /// Runs a single pass and builds its report.
    ///
    /// # Errors
    ///
    /// See [`Verification::pass`].
    pub fn run_once(&mut self, options: &CompareOptions) -> Result<ParityReport, PassError<K::Error>> {
        // Between files, every difference counts, so the diff of the report is enough.
        let confirmed = self.is_live.then(|| self.pass(options)).transpose()?;
        let (observed, wanted) = (self.zookeeper.observed(), self.kraft.wanted());
        Ok(parity::compare(observed, wanted, options, confirmed.as_ref()))
    }

    /// Catches up and compares the changed scopes until every difference is confirmed or resolved.
    ///
    /// # Errors
    ///
    /// [`PassError`] if a read fails. ZooKeeper and KRaft must then be reopened.
    pub fn pass(&mut self, options: &CompareOptions) -> Result<ConfirmedDifferences, PassError<K::Error>> {
        let started = self.start.elapsed();
        let mut rounds = 0;
        self.round(options)?;
        let committed = self.kraft.wanted().end.offset;
        loop {
            let now = self.start.elapsed();
            if now - started > self.window {
                self.settle.narrow();
            }
            let is_writer_stuck = self.is_unwritten(committed);
            let is_settled = !self.settle.has_pending() || now - started > self.window * WINDOWS_MAX;
            if is_settled
                && (!is_writer_stuck || rounds > 0 && now - started > self.window.max(WRITE_TIMEOUT))
            {
                return Ok(ConfirmedDifferences {
                    is_writer_stuck,
                    ..self.settle.confirm(rounds)
                });
            }
            #[expect(clippy::disallowed_methods, reason = "the sources send no change events")]
            thread::sleep(if is_settled {
                REREAD_INTERVAL
            } else {
                REREAD_INTERVAL.min(self.window)
            });
            self.round(options)?;
            rounds += 1;
        }
    }

    /// Returns true if a live quorum in dual write has not recorded `committed` in a live ZooKeeper.
    fn is_unwritten(&self, committed: Offset) -> bool {
        let (wanted, cluster) = (self.kraft.wanted(), self.zookeeper.observed().cluster);
        let is_writing = wanted.replay.image().features.migration_state == Some(ZkMigrationState::Migration);
        K::AWAITS_WRITER
            && wanted.is_live
            && self.zookeeper.is_live()
            && is_writing
            && cluster.has_kraft_controller()
            && cluster
                .migration
                .and_then(|it| it.log_end())
                .is_none_or(|end| end.offset < committed)
    }

    fn round(&mut self, options: &CompareOptions) -> Result<(), PassError<K::Error>> {
        let (began, mut scopes) = (self.start.elapsed(), self.settle.scopes());
        if self.relation.is_some() {
            self.zookeeper.catch_up(&self.settle.paths(), &mut scopes)?;
            self.kraft.catch_up(&mut scopes).map_err(PassError::Kraft)?;
        }
        let (observed, wanted) = (self.zookeeper.observed(), self.kraft.wanted());
        let relation = relation(observed.cluster, wanted.replay.image());
        if self.relation.replace(relation) != Some(relation) {
            // The relation determines which differences are explained, even in unchanged scopes.
            scopes.insert(Scope::All);
            self.settle.widen();
        }
        let found = parity::unexplained(observed, wanted, options, &scopes);
        self.settle
            .record_pass(began..self.start.elapsed(), &scopes, found);
        Ok(())
    }

    /// Returns the summary of a pass, without building the report.
    pub fn summary(&self, options: &CompareOptions, confirmed: &ConfirmedDifferences) -> ParitySummary {
        parity::summarize(self.zookeeper.observed(), self.kraft.wanted(), options, confirmed)
    }

    /// Returns the last zxid and the end offset that were read.
    pub fn positions(&self) -> (Zxid, Offset) {
        (
            self.zookeeper.observed().summary.last_zxid,
            self.kraft.wanted().end.offset,
        )
    }

    /// Builds the full report from the state that was last read.
    pub fn report(&self, options: &CompareOptions, confirmed: &ConfirmedDifferences) -> ParityReport {
        parity::compare(
            self.zookeeper.observed(),
            self.kraft.wanted(),
            options,
            Some(confirmed),
        )
    }

    /// Returns the ZooKeeper side as it was last read.
    pub fn source(&self) -> &LegacyCluster {
        self.zookeeper.observed().cluster
    }

    /// Closes the ZooKeeper sessions, and returns the metadata of both sides, which takes a while to free.
    pub fn close(mut self) -> (ZkMetadata, K) {
        self.zookeeper.close();
        (self.zookeeper, self.kraft)
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use kraft_bridge_metadata::image::Replay;
    use kraft_bridge_metadata::records::{
        MetadataRecord, ProducerIdsRecord, ZkMigrationState, ZkMigrationStateRecord,
    };
    use kraft_bridge_protocol::{Epoch, OffsetAndEpoch, ProducerId, Timestamp};

    use super::*;
    use crate::capture::CaptureSummary;
    use crate::diff::Kind;
    use crate::legacy::Decoder;
    use crate::znode::{Stat, Znode};

    /// Returns a ZooKeeper with producer ids allocated up to 999, and dual write at `offset`.
    fn zookeeper(offset: i64) -> ZkMetadata {
        let block = r#"{"version":1,"broker":1,"block_start":"0","block_end":"999"}"#;
        let migration = format!(
            r#"{{"version":0,"kraft_controller_id":9,"kraft_controller_epoch":1,"kraft_metadata_epoch":1,"kraft_metadata_offset":{offset}}}"#
        );
        let znodes = [("/latest_producer_id_block", block), ("/migration", &migration)];
        let read = ZkMetadata::from_files(Decoder::new(), Timestamp(0), |sink| {
            for (path, data) in znodes {
                let (data, stat) = (data.as_bytes(), Stat::default());
                sink.znode(&Znode { path, data, stat })?;
            }
            Ok(CaptureSummary {
                source: "made up".to_owned(),
                chroot: "/".to_owned(),
                consistent_cut: true,
                ..CaptureSummary::default()
            })
        });
        read.unwrap()
    }

    struct FixedLog(Replay);

    impl KraftSource for FixedLog {
        type Error = Infallible;

        fn wanted(&self) -> KraftInput<'_> {
            let (epoch, offset) = (Epoch(1), Offset(2));
            KraftInput {
                replay: &self.0,
                target: "the log",
                cluster_id: None,
                end: OffsetAndEpoch { epoch, offset },
                is_live: true,
            }
        }

        fn catch_up(&mut self, _: &mut BTreeSet<Scope>) -> Result<(), Infallible> {
            Ok(())
        }
    }

    /// Returns the log of an online migration with a later producer id block.
    fn kraft() -> FixedLog {
        let records: [MetadataRecord; 2] = [
            ZkMigrationStateRecord {
                zk_migration_state: ZkMigrationState::Migration,
                ..Default::default()
            }
            .into(),
            ProducerIdsRecord {
                next_producer_id: ProducerId(5000),
                ..Default::default()
            }
            .into(),
        ];
        let mut replay = Replay::default();
        for (offset, record) in (0..).zip(records) {
            replay.push(Offset(offset), record).unwrap();
        }
        FixedLog(replay)
    }

    #[test]
    fn explained_difference_is_rechecked_when_dual_write_starts() {
        let options = CompareOptions {
            kinds: BTreeSet::from([Kind::ProducerIds]),
            ..CompareOptions::new(Timestamp(0), [0; 32])
        };
        let mut verification = Verification::new(zookeeper(-1), kraft(), Duration::ZERO);
        let mut differences = || verification.pass(&options).unwrap().keys.len();
        assert_eq!([differences(), differences()], [0, 0]);

        verification.zookeeper = zookeeper(1);

        assert_eq!(verification.pass(&options).unwrap().keys.len(), 1);
    }
}
