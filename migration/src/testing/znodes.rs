//! A text format for znodes, one per line.
//!
//! ```text
//! # a comment
//! /cluster/id {"version":"1","id":"…"}
//! /brokers/topics/orders/partitions/0/state @57 {"leader":2,"leader_epoch":9,"isr":[2,3]}
//! /admin/delete_topics/doomed
//! ```
//!
//! `@57` is the znode's version, which defaults to 0.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::Finding;

use crate::legacy::{Decoder, LegacyCluster};
use crate::online::rollback_preview::ZooKeeper;
use crate::znode::{Stat, Znode, ZnodeSink, Zxid};

/// Payload and version of znodes by path.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Znodes(
    /// Payload and version, by path.
    pub BTreeMap<String, (String, i32)>,
);

/// Creates the znodes together with all their parents.
impl From<&Znodes> for ZooKeeper {
    fn from(znodes: &Znodes) -> ZooKeeper {
        let mut zookeeper = ZooKeeper::default();
        for (path, (data, version)) in &znodes.0 {
            zookeeper.put(path, data.as_bytes(), *version);
        }
        zookeeper
    }
}

impl Znodes {
    /// Parses the text format.
    ///
    /// # Panics
    ///
    /// If a version is not a number or has no payload after it.
    pub fn parse(text: &str) -> Znodes {
        let mut znodes = Znodes::default();
        for line in text.lines().filter(|line| line.starts_with('/')) {
            let (path, rest) = line.split_once(' ').unwrap_or((line, ""));
            let (version, data) = match rest.strip_prefix('@') {
                Some(rest) => rest.split_once(' ').expect("a payload follows the version"),
                None => ("0", rest),
            };
            znodes.set(path, data, version.parse().expect("a version is a number"));
        }
        znodes
    }

    /// Creates or replaces a znode.
    pub fn set(&mut self, path: impl Into<String>, data: impl Into<String>, version: i32) {
        self.0.insert(path.into(), (data.into(), version));
    }

    /// Returns a stat with this version. Its czxid is non-zero, because zero marks a missing znode.
    pub fn stat(version: i32) -> Stat {
        Stat {
            czxid: Zxid(1),
            version,
            ..Stat::default()
        }
    }

    /// Decodes the znodes into a cluster and its findings.
    ///
    /// # Panics
    ///
    /// Never: the decoder accepts any input.
    pub fn decode(&self) -> (LegacyCluster, Vec<Finding>) {
        let mut decoder = Decoder::new();
        for (path, (data, version)) in &self.0 {
            let (data, stat) = (data.as_bytes(), Znodes::stat(*version));
            decoder
                .znode(&Znode { path, data, stat })
                .expect("the decoder accepts any input");
        }
        decoder.finish()
    }
}
