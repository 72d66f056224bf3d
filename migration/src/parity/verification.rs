//! One pass after the other over two sides that may be moving.

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use kraft_bridge_protocol::Offset;

use super::zk_side::Zookeeper;
use super::{Belief, Report, Settle, Standing, Terms, Wanted};
use crate::capture::CaptureError;
use crate::diff::{Relation, Scope, relation};
use crate::legacy::LegacyCluster;
use crate::parity;
use crate::znode::Zxid;

/// Pauses between two readings of what differs.
const PAUSE: Duration = Duration::from_millis(500);
/// For so many windows a difference may change its values before it is given up.
const WINDOWS_MAX: u32 = 6;

/// Why a pass could not be made.
#[derive(Debug, thiserror::Error)]
pub enum PassError<E> {
    /// The ZooKeeper side can't be read.
    #[error(transparent)]
    Zookeeper(#[from] CaptureError),
    /// The KRaft side can't be read.
    #[error(transparent)]
    Kraft(E),
}

/// The KRaft side of a [`Verification`].
pub trait KraftSource {
    /// The error of a failed read.
    type Error;

    /// Returns the metadata as it was last read.
    fn wanted(&self) -> Wanted<'_>;

    /// Reads the records committed since the last call, and adds the entities that they change to `scopes`.
    ///
    /// # Errors
    ///
    /// After an error, the source must be opened again.
    fn catch_up(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<(), Self::Error>;
}

/// Two sides that are compared, once or again and again.
pub struct Verification<K> {
    zookeeper: Zookeeper,
    kraft: K,
    settle: Settle,
    window: Duration,
    /// The moment that times count from.
    start: Instant,
    /// How the sides stood to each other when they were looked at last; `None` before the first time.
    relation: Option<Relation>,
}

impl<K: KraftSource> Verification<K> {
    /// Compares two sides that have just been read. What differs on a side that runs must stay for `window`.
    #[expect(
        clippy::disallowed_methods,
        reason = "the edge, from which the time is passed in"
    )]
    pub fn new(zookeeper: Zookeeper, kraft: K, window: Duration) -> Self {
        let window = if zookeeper.is_live() || kraft.wanted().is_live {
            window
        } else {
            Duration::ZERO
        };
        let settle = Settle::new(window);
        Verification {
            zookeeper,
            kraft,
            settle,
            window,
            start: Instant::now(),
            relation: None,
        }
    }

    /// Brings both sides up to date and looks at what was touched, until whatever differs has stayed or is gone.
    ///
    /// # Errors
    ///
    /// [`PassError`]: then both sides must be read anew.
    pub fn pass(&mut self, terms: &Terms) -> Result<Belief, PassError<K::Error>> {
        let begun = self.start.elapsed();
        let mut rounds = 0;
        self.round(terms)?;
        loop {
            let now = self.start.elapsed();
            if !self.settle.is_open(now) || now - begun > self.window * WINDOWS_MAX {
                return Ok(self.settle.belief(now, rounds));
            }
            #[expect(clippy::disallowed_methods, reason = "the sources send no change events")]
            thread::sleep(PAUSE.min(self.window));
            self.round(terms)?;
            rounds += 1;
        }
    }

    fn round(&mut self, terms: &Terms) -> Result<(), PassError<K::Error>> {
        let mut scopes = self.settle.scopes();
        if self.relation.is_some() {
            self.zookeeper.catch_up(&self.settle.paths(), &mut scopes)?;
            self.kraft.catch_up(&mut scopes).map_err(PassError::Kraft)?;
        }
        let (observed, wanted) = (self.zookeeper.observed(), self.kraft.wanted());
        let relation = relation(observed.cluster, wanted.replay.image());
        if self.relation.replace(relation) != Some(relation) {
            // It decides what is explained, also where nothing was touched.
            scopes.insert(Scope::All);
        }
        let found = parity::unexplained(observed, wanted, terms, &scopes);
        self.settle.pass(self.start.elapsed(), &scopes, found);
        Ok(())
    }

    /// How both sides stand after a pass, without the report.
    pub fn standing(&self, terms: &Terms, belief: &Belief) -> Standing {
        parity::standing(self.zookeeper.observed(), self.kraft.wanted(), terms, belief)
    }

    /// Where both sides were seen last.
    pub fn seen(&self) -> (Zxid, Offset) {
        (
            self.zookeeper.observed().summary.last_zxid,
            self.kraft.wanted().end.offset,
        )
    }

    /// The whole report, of both sides as they were read last.
    pub fn report(&self, terms: &Terms, belief: &Belief) -> Report {
        parity::compare(
            self.zookeeper.observed(),
            self.kraft.wanted(),
            terms,
            Some(belief),
        )
    }

    /// Returns the ZooKeeper side as it was last read.
    pub fn source(&self) -> &LegacyCluster {
        self.zookeeper.observed().cluster
    }

    /// Ends what is open.
    pub fn close(self) {
        self.zookeeper.close();
    }
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;

    use kraft_bridge_metadata::image::Replay;
    use kraft_bridge_metadata::records::{
        MetadataRecord, MigrationState, ProducerIdsRecord, ZkMigrationStateRecord,
    };
    use kraft_bridge_protocol::{Epoch, OffsetAndEpoch, ProducerId, Timestamp};

    use super::*;
    use crate::capture::Summary;
    use crate::diff::Kind;
    use crate::legacy::Decoder;
    use crate::znode::{Stat, Znode};

    /// The producer ids up to 999 were given out, and the log is in ZooKeeper up to this offset.
    fn zookeeper(offset: i64) -> Zookeeper {
        let block = r#"{"version":1,"broker":1,"block_start":"0","block_end":"999"}"#;
        let migration = format!(
            r#"{{"version":0,"kraft_controller_id":9,"kraft_controller_epoch":1,"kraft_metadata_epoch":1,"kraft_metadata_offset":{offset}}}"#
        );
        let znodes = [("/latest_producer_id_block", block), ("/migration", &migration)];
        let read = Zookeeper::still(Decoder::new(), Timestamp(0), |sink| {
            for (path, data) in znodes {
                let (data, stat) = (data.as_bytes(), Stat::default());
                sink.znode(&Znode { path, data, stat })?;
            }
            Ok(Summary {
                source: "made up".to_owned(),
                chroot: "/".to_owned(),
                consistent_cut: true,
                ..Summary::default()
            })
        });
        read.unwrap()
    }

    struct FixedLog(Replay);

    impl KraftSource for FixedLog {
        type Error = Infallible;

        fn wanted(&self) -> Wanted<'_> {
            let (epoch, offset) = (Epoch(1), Offset(2));
            Wanted {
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

    /// A log of a migration that runs, in which the producer ids have moved on.
    fn kraft() -> FixedLog {
        let records: [MetadataRecord; 2] = [
            ZkMigrationStateRecord {
                zk_migration_state: MigrationState::Migration,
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
    fn what_was_explained_before_dual_write_is_looked_at_again_when_it_begins() {
        let terms = Terms {
            kinds: BTreeSet::from([Kind::ProducerIds]),
            ..Terms::whole(Timestamp(0), [0; 32])
        };
        let mut verification = Verification::new(zookeeper(-1), kraft(), Duration::ZERO);
        let mut differences = || verification.pass(&terms).unwrap().places.len();
        assert_eq!([differences(), differences()], [0, 0]);

        verification.zookeeper = zookeeper(1);

        assert_eq!(verification.pass(&terms).unwrap().places.len(), 1);
    }
}
