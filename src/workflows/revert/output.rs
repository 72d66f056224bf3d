//! The result of `revert-metadata`.

use std::fmt;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Finding, count_blockers};
use kraft_bridge_metadata::image::MetadataImage;
use kraft_bridge_metadata::records::ConfigResource;
use kraft_bridge_migration::online::dual_write::ZnodeInventory;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::revert::CommittedMetadata;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::{Diagnostic, FindingsText, Terminal};
use serde::Serialize;

use super::{MetadataRevert, Mode};

/// The tree that a revert writes.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct TreeSummary {
    cluster_id: String,
    release: ZkRelease,
    controller_id: NodeId,
    end_offset: i64,
    is_live: bool,
    zookeeper: String,
    /// The number of Kafka's znodes that the chroot had.
    replaced_znodes: usize,
    pub(crate) backup: PathBuf,
    topics: usize,
    partitions: usize,
    configs: usize,
    acls: usize,
    credentials: usize,
    quotas: usize,
    tokens: usize,
}

/// The findings and the outcome of a revert of the metadata.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct MetadataOutput {
    mode: Mode,
    pub(crate) summary: TreeSummary,
    pub(crate) findings: Vec<Finding>,
    blockers: usize,
    /// The number of entities that match the metadata log; `None` if no tree was written.
    pub(super) verified: Option<u64>,
    /// True if the backup was restored.
    pub(super) is_restored: bool,
}

impl TreeSummary {
    pub(super) fn new(
        metadata: &CommittedMetadata,
        wanted: &MetadataImage,
        options: &MetadataRevert,
        zookeeper: String,
        chroot: &ZnodeInventory,
    ) -> TreeSummary {
        let configs =
            [ConfigResource::Topic, ConfigResource::Broker].map(|kind| wanted.configs.by_type(kind));
        TreeSummary {
            cluster_id: metadata.cluster_id.clone(),
            release: options.release,
            controller_id: metadata.controller,
            end_offset: metadata.end.offset.0,
            is_live: metadata.is_live,
            zookeeper,
            replaced_znodes: chroot.removal().iter().map(Vec::len).sum(),
            backup: options.backup.clone(),
            topics: wanted.topics.iter().len(),
            partitions: wanted
                .topics
                .iter()
                .map(|(_, topic)| topic.partitions.len())
                .sum(),
            configs: configs
                .into_iter()
                .flatten()
                .map(|(_, configs)| configs.len())
                .sum(),
            acls: wanted.acls.values().count(),
            credentials: wanted.scram.iter().count(),
            quotas: wanted.client_quotas.0.values().map(|quotas| quotas.len()).sum(),
            tokens: wanted.tokens.len(),
        }
    }
}

impl MetadataOutput {
    pub(super) fn new(mode: Mode, summary: TreeSummary, findings: Vec<Finding>) -> MetadataOutput {
        MetadataOutput {
            mode,
            summary,
            blockers: count_blockers(&findings),
            findings,
            verified: None,
            is_restored: false,
        }
    }

    /// Returns true if there are no blockers.
    pub(crate) fn is_clear(&self) -> bool {
        self.blockers == 0
    }

    fn conclusion(&self) -> Diagnostic {
        let backup = self.summary.backup.display();
        if !self.is_clear() {
            return Diagnostic::blocked(self.blockers)
                .line("next", "fix the errors above, then run the command again");
        }
        match (self.mode, self.verified) {
            (Mode::Undo, _) if self.is_restored => {
                Diagnostic::ok(format!("restored the znodes from {backup}"))
            }
            (Mode::Undo, _) => Diagnostic::ok(format!("there is nothing to undo: {backup} does not exist")),
            (_, Some(verified)) => {
                let verified = counted(verified, "entity matches", "entities match");
                Diagnostic::ok(format!(
                    "wrote the new tree and read it back; {verified} the metadata log"
                ))
                .line(
                    "next",
                    "copy zookeeper.written from the --from directory to every broker's, run `kraft-bridge \
                     step revert-broker --apply` there, and then start the brokers",
                )
            }
            (_, None) => {
                let next = if self.summary.is_live {
                    "stop all brokers and controllers, export the metadata again, and add --apply"
                } else {
                    "run `kraft-bridge step revert-broker` on every broker; if all pass, add --apply here"
                };
                Diagnostic::ok("the metadata can be reverted; nothing was changed").line("next", next)
            }
        }
    }
}

impl fmt::Display for TreeSummary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let state = if self.is_live { "running" } else { "stopped" };
        let source = format!(
            "controller {} up to offset {} ({state})",
            self.controller_id, self.end_offset
        );
        let entities = [
            (self.topics, "topic", "topics"),
            (self.partitions, "partition", "partitions"),
            (self.configs, "config", "configs"),
            (self.acls, "ACL", "ACLs"),
            (self.credentials, "SCRAM credential", "SCRAM credentials"),
            (self.quotas, "quota", "quotas"),
            (self.tokens, "token", "tokens"),
        ];
        let entities = entities
            .iter()
            .map(|(count, one, many)| counted(*count, one, many))
            .join(", ");
        let replaced = match self.replaced_znodes {
            0 => "nothing".to_owned(),
            znodes => format!(
                "{}, with a backup in {}",
                counted(znodes, "znode", "znodes"),
                self.backup.display()
            ),
        };
        f.write_str(&Terminal::stdout().fields([
            ("cluster id:", self.cluster_id.clone()),
            ("from:", source),
            ("to:", format!("{}, for Kafka {}", self.zookeeper, self.release)),
            ("writes:", entities),
            ("replaces:", replaced),
        ]))
    }
}

impl fmt::Display for MetadataOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.mode != Mode::Undo {
            writeln!(f, "{}", self.summary)?;
        }
        write!(f, "{}{}", FindingsText::new(&self.findings), self.conclusion())
    }
}
