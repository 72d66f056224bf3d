//! Reads ACLs from a separate ensemble, which an authorizer can be configured to use (KIP-515).
//!
//! All other znodes come from the cluster's ensemble. The ACLs are delivered last.

use super::{Capture, CaptureError, CaptureSummary};
use crate::znode::{SinkError, Znode, ZnodeSink};

/// Precedes the ACL source in [`CaptureSummary::source`], which is also stored in capture files.
const WITH_ACLS: &str = ", with the ACLs of ";

impl CaptureSummary {
    /// Returns whether the ACLs were read from a separate authorizer ensemble.
    pub fn has_acl_store(&self) -> bool {
        self.source.contains(WITH_ACLS)
    }

    /// Merges this summary with the summary of the separate ACL ensemble.
    #[must_use]
    pub fn with_acl_store(self, acls: &CaptureSummary) -> CaptureSummary {
        CaptureSummary {
            source: format!("{}{WITH_ACLS}{} below {}", self.source, acls.source, acls.chroot),
            consistent_cut: self.consistent_cut && acls.consistent_cut,
            reread: self.reread + acls.reread,
            ..self
        }
    }
}

/// A source that combines a cluster's ensemble with its authorizer's ensemble.
pub struct WithAclStore {
    /// The cluster's own ensemble.
    cluster: Box<dyn Capture>,
    /// The ensemble that the authorizer uses.
    acls: Box<dyn Capture>,
}

impl WithAclStore {
    /// Creates a source that reads ACLs from `acls` and everything else from `cluster`.
    pub fn new(cluster: Box<dyn Capture>, acls: Box<dyn Capture>) -> WithAclStore {
        WithAclStore { cluster, acls }
    }
}

impl Capture for WithAclStore {
    /// Reports the zxid bounds of the cluster's ensemble, since zxids of different ensembles are unrelated.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let mut cluster_sink = AclFilterSink::new(sink, false);
        let cluster = self.cluster.read(&mut cluster_sink)?;
        let cluster_counts = (cluster_sink.znodes, cluster_sink.data_bytes);
        let mut acl_sink = AclFilterSink::new(sink, true);
        let acls = self.acls.read(&mut acl_sink)?;
        Ok(CaptureSummary {
            znodes: cluster_counts.0 + acl_sink.znodes,
            data_bytes: cluster_counts.1 + acl_sink.data_bytes,
            ..cluster.with_acl_store(&acls)
        })
    }
}

/// A sink adapter that forwards either only the ACL znodes or only the other znodes.
pub struct AclFilterSink<'a> {
    sink: &'a mut dyn ZnodeSink,
    acls: bool,
    znodes: u64,
    data_bytes: u64,
}

impl<'a> AclFilterSink<'a> {
    /// Creates a filter that forwards only ACL znodes if `acls` is true, and only other znodes otherwise.
    pub fn new(sink: &'a mut dyn ZnodeSink, acls: bool) -> AclFilterSink<'a> {
        AclFilterSink {
            sink,
            acls,
            znodes: 0,
            data_bytes: 0,
        }
    }

    fn accepts(&self, path: &str) -> bool {
        let first = path.split('/').nth(1).unwrap_or_default();
        first.starts_with("kafka-acl") == self.acls
    }
}

impl ZnodeSink for AclFilterSink<'_> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        if !self.accepts(znode.path) {
            return Ok(());
        }
        self.znodes += 1;
        self.data_bytes += znode.data.len() as u64;
        self.sink.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        if self.accepts(path) {
            self.sink.deleted(path)
        } else {
            Ok(())
        }
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        if self.accepts(path) {
            self.sink.unreadable(path, reason)
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::legacy::Decoder;
    use crate::znode::Stat;

    struct FakeCapture(&'static [(&'static str, &'static str)]);

    impl Capture for FakeCapture {
        fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
            for (path, data) in self.0 {
                sink.znode(&Znode {
                    path,
                    data: data.as_bytes(),
                    stat: Stat::default(),
                })?;
            }
            Ok(CaptureSummary {
                source: "tree".to_owned(),
                chroot: "/".to_owned(),
                consistent_cut: true,
                ..CaptureSummary::default()
            })
        }
    }

    const ACL: &str = r#"{"version":1,"acls":[{"principal":"User:a","permissionType":"Allow","operation":"Read","host":"*"}]}"#;

    #[test]
    fn only_acls_are_read_from_authorizer_ensemble() {
        let cluster = FakeCapture(&[
            ("/brokers/topics/orders", r#"{"partitions":{"0":[1]}}"#),
            ("/kafka-acl/Topic/forgotten", ACL),
        ]);
        let acls = FakeCapture(&[
            ("/brokers/topics/foreign", r#"{"partitions":{"0":[1]}}"#),
            ("/kafka-acl/Topic/orders", ACL),
        ]);
        let mut decoder = Decoder::new();
        let summary = WithAclStore::new(Box::new(cluster), Box::new(acls))
            .read(&mut decoder)
            .unwrap();
        let (cluster, _) = decoder.finish();
        assert_eq!(cluster.topics.keys().collect::<Vec<_>>(), ["orders"]);
        let resources: Vec<_> = cluster
            .acls
            .keys()
            .map(|resource| resource.name.as_str())
            .collect();
        assert_eq!(resources, ["orders"]);
        assert_eq!(
            (summary.source.as_str(), summary.znodes),
            ("tree, with the ACLs of tree below /", 2)
        );
    }
}
