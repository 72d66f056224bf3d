//! The znodes that identify a cluster from before Kafka 0.10.1, which has no `/cluster/id`.
//!
//! The first controller creates `/controller_epoch`, and later ones only set its data. Its czxid and ctime
//! are therefore the same on every server of the ensemble and in every capture, and `cleanup` deletes it
//! last.

use std::collections::BTreeSet;

use kraft_bridge_protocol::Timestamp;

use crate::znode::{Stat, Zxid};

const CONTROLLER_EPOCH: &str = "/controller_epoch";

/// Znodes that only releases with a cluster id create.
const NEWER_ZNODES: [&str; 6] = [
    "/cluster",
    "/cluster/id",
    "/feature",
    "/latest_producer_id_block",
    "/log_dir_event_notification",
    "/migration",
];

/// The evidence of when a cluster was created, and of whether it has had an id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Origin {
    /// Transaction and time of the first controller election; `None` if there was none.
    pub(crate) first_election: Option<(Zxid, Timestamp)>,
    /// The existing znodes that only Kafka 0.10.1 and later create.
    pub(crate) newer_znodes: BTreeSet<&'static str>,
}

impl Origin {
    /// Returns the paths of the znodes that the evidence consists of.
    pub fn paths() -> impl Iterator<Item = &'static str> {
        NEWER_ZNODES.into_iter().chain([CONTROLLER_EPOCH])
    }

    /// Records that a znode exists. `stat` is `None` if the znode is unreadable.
    pub(super) fn insert(&mut self, path: &str, stat: Option<&Stat>) {
        if path == CONTROLLER_EPOCH {
            self.first_election = stat.map(|stat| (stat.czxid, Timestamp(stat.ctime)));
        }
        let newer = NEWER_ZNODES.into_iter().find(|newer| *newer == path);
        self.newer_znodes.extend(newer);
    }

    /// Records that a znode was deleted.
    pub(super) fn remove(&mut self, path: &str) {
        if path == CONTROLLER_EPOCH {
            self.first_election = None;
        }
        self.newer_znodes.remove(path);
    }
}
