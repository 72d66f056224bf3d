//! ZooKeeper as it was last seen: read once, followed, and changed along with what this node writes.

use std::collections::BTreeSet;

use kraft_bridge_protocol::OffsetAndEpoch;

use super::background::Background;
use crate::capture::{CaptureError, Follow};
use crate::diff::{Scope, Touched};
use crate::finding::{Finding, Severity};
use crate::legacy::password_encoder::PasswordEncoder;
use crate::legacy::{Decoder, LegacyCluster};
use crate::online::dual_write::Seen;
use crate::zk::{ControllerSession, Ensemble, WriteError};
use crate::znode::{Operation, SinkError, Unit, Znode, ZnodeSink};

/// To be told of so many writes takes longer than the requests by which they are overlooked.
const BULK: usize = 4_000;

/// What ZooKeeper holds.
pub(super) struct Mirror<F> {
    background: Background<F>,
    known: Known,
    findings: Vec<Finding>,
    /// Znodes that this node has written, and of which something was read that may be newer.
    in_doubt: BTreeSet<String>,
}

/// What changes with each write.
struct Known {
    decoder: Decoder,
    /// What the model does not tell of the tree.
    seen: Seen,
    /// Znodes that this node has written since reading was last begun, one for each write: what is read of them may be older.
    written: Vec<String>,
}

impl Known {
    /// Takes in what this node has written.
    fn wrote(&mut self, units: &[Unit]) {
        for operation in units.iter().flatten() {
            self.seen.wrote(operation);
            // The path of a notification is not known: ZooKeeper numbers it.
            if !matches!(operation, Operation::Notify { .. }) {
                self.written.push(operation.path().to_owned());
            }
            self.decoder.wrote(operation);
        }
    }
}

/// What ZooKeeper has refused to write, because it holds something else than was assumed.
#[derive(Debug, Default)]
pub(super) struct InDoubt {
    /// Znodes that are there, or are not.
    paths: BTreeSet<String>,
    /// Znodes that were to be deleted, whatever is below them.
    deleted: BTreeSet<String>,
}

impl InDoubt {
    /// Adds everything that the units which name this path take for granted. Returns whether any of it is new.
    ///
    /// What was refused before stays: units share a request, and of several that are wrong only one is named each time.
    pub(super) fn add(&mut self, units: &[Unit], path: &str) -> bool {
        let before = self.len();
        if mutant!(ForgetsRefusals) {
            *self = InDoubt::default();
        }
        let concerned = units
            .iter()
            .filter(|unit| unit.iter().any(|operation| operation.path() == path));
        for unit in concerned {
            self.paths
                .extend(Seen::in_doubt(unit).into_iter().map(str::to_owned));
            let deleted = unit.iter().filter_map(|operation| match operation {
                Operation::Delete { path } => Some(path.clone()),
                _ => None,
            });
            self.deleted.extend(deleted);
        }
        self.len() > before
    }

    fn len(&self) -> usize {
        self.paths.len() + self.deleted.len()
    }

    fn concerns(&self, path: &str) -> bool {
        let mut above = path.match_indices('/').skip(1).map(|(at, _)| &path[..at]);
        self.paths.contains(path) || above.any(|above| self.deleted.contains(above))
    }
}

impl<F: Follow> Mirror<F> {
    /// Reads everything, and finds out about what is in doubt.
    pub(super) async fn read(
        mut follower: F,
        password_encoder: Option<PasswordEncoder>,
        in_doubt: &InDoubt,
    ) -> Result<Mirror<F>, CaptureError> {
        let mut decoder = Decoder::new().opening_passwords(password_encoder);
        let mut seen = Seen::default();
        in_doubt.paths.iter().for_each(|path| seen.missing(path));
        let mut noting = Noting {
            sink: &mut decoder,
            in_doubt,
            seen: &mut seen,
        };
        follower.read(&mut noting).await?;
        Ok(Mirror {
            findings: decoder.findings(),
            background: Background::new(follower),
            known: Known {
                decoder,
                seen,
                written: Vec::new(),
            },
            in_doubt: BTreeSet::new(),
        })
    }

    /// Reads what has changed; adds to `scopes` what others have touched.
    pub(super) async fn catch_up(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<(), CaptureError> {
        if self.background.is_busy() {
            // What it has read already may have changed since.
            self.background.finish().await;
            self.take_in(scopes)?;
        }
        self.begin();
        self.background.finish().await;
        self.take_in(scopes).map(drop)
    }

    /// Begins to read what has changed, unless that is under way.
    pub(super) fn begin(&mut self) {
        if !self.background.is_busy() {
            let mut written = std::mem::take(&mut self.known.written);
            if mutant!(ForgetsOwnWrites) {
                written.clear();
            }
            self.background
                .begin(&written, &std::mem::take(&mut self.in_doubt));
        }
    }

    /// Whether it reads, or has read what was not taken in yet.
    pub(super) fn is_busy(&self) -> bool {
        self.background.is_busy()
    }

    /// Reads on until all is read, or something else comes.
    pub(super) async fn read_until(&mut self, other: impl Future<Output = ()>) {
        self.background.finish_before(other).await;
    }

    /// Has `session` write these units, after which ZooKeeper holds the log up to `end`. While ZooKeeper is at work
    /// on some, those before them are taken in, and reading goes on.
    pub(super) async fn write<E: Ensemble>(
        &mut self,
        session: &mut ControllerSession<E>,
        units: &[Unit],
        end: Option<OffsetAndEpoch>,
    ) -> Result<(), WriteError> {
        let take_in = &mut |units: &[Unit]| self.known.wrote(units);
        let mut left = units;
        while let Some(bulk) = Bulk::of(left) {
            if let Some(follower) = self.background.at_rest() {
                let write = async |units: &[Unit]| session.apply_noting(units, None, take_in).await;
                follower.overlook(&left[..bulk.most], write).await?;
                left = &left[bulk.most..];
            } else {
                // Reading that is under way needs the watch, and no write waits for it.
                self.background
                    .beside(session.apply_noting(&left[..bulk.fewest], None, take_in))
                    .await?;
                left = &left[bulk.fewest..];
            }
        }
        self.background
            .beside(session.apply_noting(left, end, take_in))
            .await
    }

    /// Takes in what has been read, if all has; adds to `scopes` as [`Mirror::catch_up`] does.
    pub(super) fn take_in(&mut self, scopes: &mut BTreeSet<Scope>) -> Result<bool, CaptureError> {
        let Some(changes) = self.background.take() else {
            return Ok(false);
        };
        let written = self.known.written.iter().map(String::as_str).collect();
        let mut sink = Touched::new(&mut self.known.decoder, scopes);
        self.in_doubt.append(&mut changes?.deliver(&written, &mut sink)?);
        if let Some(findings) = self.known.decoder.changed_findings() {
            self.findings = findings;
        }
        Ok(true)
    }

    pub(super) fn cluster(&self) -> &LegacyCluster {
        self.known.decoder.cluster()
    }

    /// What its model does not tell.
    pub(super) fn seen(&self) -> &Seen {
        &self.known.seen
    }

    /// What cannot be carried over as it is.
    pub(super) fn blockers(&self) -> impl Iterator<Item = &Finding> {
        let findings = self.findings.iter();
        findings.filter(|finding| finding.severity == Severity::Blocker)
    }

    pub(super) async fn close(self) {
        self.background.close().await;
    }
}

/// How many units, from the first on, are worth being overlooked.
struct Bulk {
    fewest: usize,
    /// Up to the first notification: what ZooKeeper calls that has to be told.
    most: usize,
}

impl Bulk {
    fn of(units: &[Unit]) -> Option<Bulk> {
        let notifies = |operation: &Operation| matches!(operation, Operation::Notify { .. });
        let most = units.iter().take_while(|unit| !unit.iter().any(notifies)).count();
        let mut writes = 0;
        let last = units[..most].iter().position(|unit| {
            writes += unit.len();
            writes >= BULK
        })?;
        Some(Bulk {
            fewest: last + 1,
            most,
        })
    }
}

/// Notes which znodes are there of those in doubt, and of those that the model forgets, on their way to a sink.
struct Noting<'a> {
    sink: &'a mut dyn ZnodeSink,
    in_doubt: &'a InDoubt,
    seen: &'a mut Seen,
}

impl ZnodeSink for Noting<'_> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        if self.in_doubt.concerns(znode.path) || Seen::is_forgotten(znode.path, znode.data) {
            self.seen.there(znode.path);
        }
        self.sink.znode(znode)
    }

    fn gone(&mut self, path: &str) -> Result<(), SinkError> {
        if self.in_doubt.concerns(path) {
            self.seen.missing(path);
        }
        self.sink.gone(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.sink.unreadable(path, reason)
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::future::ready;
    use std::rc::Rc;

    use super::*;
    use crate::online::rehearsal::{Reader, Shared};
    use crate::testing::{Znodes, ZooKeeper, at_once};

    #[test]
    fn what_was_refused_stays_in_doubt_when_another_unit_of_the_request_is_refused() {
        let create = |path: &str| Operation::Create {
            path: path.to_owned(),
            data: Vec::new(),
        };
        let units = [vec![create("/config/clients/a")], vec![create("/config/users/b")]];
        let mut in_doubt = InDoubt::default();
        in_doubt.add(&units, "/config/clients/a");
        in_doubt.add(&units, "/config/users/b");
        assert!(in_doubt.concerns("/config/clients/a"));
        assert!(in_doubt.concerns("/config/users/b"));
    }

    #[test]
    fn what_this_node_writes_counts_though_something_older_was_read_meanwhile() {
        const PATH: &str = "/config/topics/orders";
        let configs =
            |retention: u32| format!(r#"{{"version":1,"config":{{"retention.ms":"{retention}"}}}}"#);
        let znodes = Znodes::parse(&format!("{PATH} {}", configs(0)));
        let zookeeper: Shared = Rc::new(RefCell::new(ZooKeeper::from(&znodes)));
        let put = |retention| zookeeper.borrow_mut().put(PATH, configs(retention).as_bytes(), 0);
        let reader = Reader::new(Rc::clone(&zookeeper));
        let mut mirror = at_once(Mirror::read(reader, None, &InDoubt::default())).unwrap();
        let holds = |mirror: &Mirror<Reader>, retention: u32| {
            let configs = &mirror.cluster().topic_configs["orders"];
            assert_eq!(configs["retention.ms"], retention.to_string());
        };

        put(1);
        mirror.begin();
        at_once(mirror.read_until(ready(())));
        put(2);
        let data = configs(2).into_bytes();
        let path = PATH.to_owned();
        mirror.known.wrote(&[vec![Operation::Set { path, data }]]);
        assert!(mirror.take_in(&mut BTreeSet::new()).unwrap());
        holds(&mirror, 2);

        put(3);
        at_once(mirror.catch_up(&mut BTreeSet::new())).unwrap();
        holds(&mirror, 3);
    }
}
