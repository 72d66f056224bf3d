//! The ZooKeeper side of a comparison: read once and, for a live ensemble, kept up to date.

use std::collections::BTreeSet;

use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_protocol::Timestamp;

use super::ZookeeperInput;
use crate::capture::{AclFilterSink, Capture, CaptureError, CaptureSummary};
use crate::diff::{Scope, ScopeTracker};
use crate::legacy::Decoder;
use crate::zk::{ConnectOptions, WatchedEnsemble};
use crate::znode::{ZnodeSink, piped};

/// Root znodes of the authorizer's ACLs.
const ACL_ROOTS: [&str; 2] = ["/kafka-acl", "/kafka-acl-extended"];

/// The decoded ZooKeeper metadata and its source.
pub struct ZkMetadata {
    decoder: Decoder,
    findings: Vec<Finding>,
    summary: CaptureSummary,
    live: Option<LiveEnsembles>,
}

/// Connections to the live ensembles.
struct LiveEnsembles {
    cluster: WatchedEnsemble,
    /// The authorizer's ensemble, if ACLs are stored separately.
    acls: Option<WatchedEnsemble>,
}

impl ZkMetadata {
    /// Reads a data directory, snapshot or capture file.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the read fails.
    pub fn from_files(
        mut decoder: Decoder,
        now: Timestamp,
        read: impl FnOnce(&mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError>,
    ) -> Result<ZkMetadata, CaptureError> {
        let summary = piped(&mut decoder, read)?;
        let mut findings = decoder.findings();
        // The comparison is with the state that was read, so a possibly stale source does not make it
        // inconclusive.
        let staleness = summary.staleness(Timestamp(decoder.last_modified()), now);
        findings.extend(staleness.map(|finding| finding.with_severity(Severity::Warning)));
        Ok(ZkMetadata {
            findings,
            decoder,
            summary,
            live: None,
        })
    }

    /// Marks the ACLs as not compared, because they are in `store`, which was not read.
    pub fn without_acls(mut self, store: &str) -> ZkMetadata {
        let problem = format!("the authorizer stores its ACLs in {store}, which was not read");
        let fix = "pass the broker's server.properties, or a capture created from it, as --from, or use \
                   --only to compare the rest";
        for path in ACL_ROOTS {
            let finding = Code::AclStoreNotRead.at(path, &problem);
            self.findings
                .push(finding.with_advice("ACLs were not compared", fix));
        }
        self
    }

    /// Connects to the live ensembles and reads them.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if connecting or reading fails.
    pub fn connect(
        mut decoder: Decoder,
        cluster: ConnectOptions,
        acls: Option<ConnectOptions>,
        read: impl FnOnce(&mut dyn Capture, &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError>,
    ) -> Result<ZkMetadata, CaptureError> {
        let mut live = LiveEnsembles {
            cluster: WatchedEnsemble::open(cluster)?,
            acls: acls.map(WatchedEnsemble::open).transpose()?,
        };
        let summary = piped(&mut decoder, |sink| read(&mut live, sink))?;
        Ok(ZkMetadata {
            findings: decoder.findings(),
            decoder,
            summary,
            live: Some(live),
        })
    }

    /// Returns true for a live ensemble.
    pub(crate) fn is_live(&self) -> bool {
        self.live.is_some()
    }

    /// Reads the changed znodes and those in `reread`, and adds the changed scopes to `scopes`.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the read fails. The source must then be reopened.
    pub(crate) fn catch_up(
        &mut self,
        reread: &BTreeSet<String>,
        scopes: &mut BTreeSet<Scope>,
    ) -> Result<(), CaptureError> {
        let Some(live) = &mut self.live else { return Ok(()) };
        let mut touched = ScopeTracker::new(&mut self.decoder, scopes);
        self.summary = live.catch_up(reread, &mut touched)?;
        if let Some(findings) = self.decoder.changed_findings() {
            self.findings = findings;
        }
        Ok(())
    }

    /// Returns the ZooKeeper side of a parity comparison.
    pub fn observed(&self) -> ZookeeperInput<'_> {
        ZookeeperInput {
            cluster: self.decoder.cluster(),
            findings: &self.findings,
            summary: &self.summary,
            last_modified: Timestamp(self.decoder.last_modified()),
        }
    }

    /// Closes the ZooKeeper sessions.
    pub(crate) fn close(&mut self) {
        if let Some(LiveEnsembles { cluster, acls }) = self.live.take() {
            cluster.close();
            acls.into_iter().for_each(WatchedEnsemble::close);
        }
    }
}

impl Capture for LiveEnsembles {
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let Some(acls) = &mut self.acls else {
            return self.cluster.read(sink);
        };
        let summary = self.cluster.read(&mut AclFilterSink::new(sink, false))?;
        Ok(summary.with_acl_store(&acls.read(&mut AclFilterSink::new(sink, true))?))
    }
}

impl LiveEnsembles {
    fn catch_up(
        &mut self,
        reread: &BTreeSet<String>,
        sink: &mut dyn ZnodeSink,
    ) -> Result<CaptureSummary, CaptureError> {
        let Some(acls) = &mut self.acls else {
            return self.cluster.catch_up(reread, sink);
        };
        let summary = self
            .cluster
            .catch_up(reread, &mut AclFilterSink::new(sink, false))?;
        Ok(summary.with_acl_store(&acls.catch_up(reread, &mut AclFilterSink::new(sink, true))?))
    }
}
