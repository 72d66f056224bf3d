//! The output of `plan`.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_config::keys::KRAFT_BRIDGE_METRICS_ADDRESS;
use kraft_bridge_health::Phase;
use kraft_bridge_plan::generate::Generated;
use kraft_bridge_plan::sequencer::MigrationState;
use kraft_bridge_plan::{Cost, Manifest, Method, Upgrade, batch_list, quoted};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_terminal::{Diagnostic, FindingsText, Terminal};
use serde::Serialize;

use super::changes::Change;
use super::write::RUNBOOK;
use crate::workflows::plan_check::PlanReport;

/// A plan that was written. Serializes as `kraft-bridge plan --json`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Summary {
    /// Absolute path of the plan directory.
    pub(super) path: PathBuf,
    pub(super) manifest: Manifest,
    /// True if the migration had begun without this plan.
    pub(super) is_adopted: bool,
    /// The phase of that migration, and its state unless it is finalized.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) phase: Option<Phase>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) migration: Option<MigrationState>,
    /// The way forward if one of its controllers is stuck.
    #[serde(skip)]
    pub(super) rescue: Option<String>,
    /// The reason why Apache Kafka's controllers were chosen.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) required_plugin: Option<String>,
    #[serde(skip)]
    pub(super) rehearse_command: String,
    /// The cost of the whole migration, including any steps before an adoption.
    pub(super) cost: Cost,
    pub(super) status_pages: BTreeMap<NodeId, String>,
    /// The time at which the target release starts, and the reason; `None` for an offline migration.
    pub(super) order: Option<String>,
    pub(super) changes: Vec<Change>,
    #[serde(flatten)]
    pub(crate) report: PlanReport,
}

/// Returns the URL of each kraft-bridge controller's status page, as seen from its host.
pub(super) fn status_pages(generated: &Generated) -> BTreeMap<NodeId, String> {
    let pages = generated.configs.iter().filter_map(|((id, _), document)| {
        let address = document.values().get(KRAFT_BRIDGE_METRICS_ADDRESS)?;
        Some((*id, format!("http://{address}/")))
    });
    pages.collect()
}

impl Summary {
    fn fields(&self) -> Vec<(&'static str, String)> {
        let manifest = &self.manifest;
        let (from, to) = (&manifest.source_release, manifest.release);
        let upgrade = match manifest.upgrade {
            Upgrade::None => "",
            Upgrade::Reversible => ", with 3.9 in migration mode",
            Upgrade::Permanent => {
                ", with 3.9 in migration mode. A rollback from KRaft mode stays on 3.9; if the brokers run 3.4.1, \
                 --source-release 3.4.1 avoids that"
            }
            Upgrade::Separate => ", after an upgrade to 3.9. A rollback from migration mode stays on 3.9",
        };
        let program = if manifest.keeps_controllers {
            "kraft-bridge"
        } else if manifest.method == Method::Online && !manifest.migrates_with_apache() {
            "kraft-bridge and then Apache Kafka"
        } else {
            "Apache Kafka"
        };
        let quorum = if manifest.has_dynamic_quorum {
            "dynamic"
        } else {
            "static"
        };
        let controllers = if self.report.hosts.is_empty() {
            manifest.controllers().map(|node| node.id).join(", ")
        } else {
            manifest
                .voters()
                .iter()
                .map(|(id, endpoint)| format!("{id}@{endpoint}"))
                .join(", ")
        };
        let mut fields = vec![
            ("cluster:", manifest.cluster_id.clone()),
            (
                "migration:",
                format!("{}, from Kafka {from} to {to}{upgrade}", manifest.method),
            ),
            ("brokers:", self.brokers()),
            (
                "controllers:",
                format!("{controllers} ({program}, {quorum} quorum)"),
            ),
        ];
        if manifest.migrates_with_apache() {
            let reason = self
                .required_plugin
                .iter()
                .map(|it| format!(", because {it}"))
                .join("");
            fields.push(("dual write:", format!("by {}{reason}", manifest.controller_kind)));
        }
        fields.extend(self.phase.map(|phase| ("phase:", phase.to_string())));
        fields.extend(
            self.migration
                .iter()
                .flat_map(|it| &it.blockers)
                .map(|it| ("waiting:", it.clone())),
        );
        fields.extend(
            self.order
                .iter()
                .map(|order| ("upgrade:", format!("Kafka {to} {order}"))),
        );
        fields.extend(self.report.images.iter().map(|it| ("image:", it.clone())));
        fields.extend((!self.is_adopted).then(|| ("restarts:", self.restarts())));
        fields.extend(
            manifest
                .describe_hand_over()
                .map(|it| ("hand-over:", it.to_owned())),
        );
        fields.extend(self.rounds().map(|rounds| ("rounds:", rounds)));
        fields.extend(self.interval().map(|interval| ("interval:", interval)));
        fields.extend(self.java().map(|java| ("java:", java)));
        let pause =
            "pause any configuration management before `apply`; it would undo the changes to the hosts";
        fields.extend((!self.report.hosts.is_empty()).then(|| ("hosts:", pause.to_owned())));
        fields.extend(self.ports().map(|ports| ("ports:", ports)));
        let pages = manifest
            .controllers()
            .filter_map(|node| Some((self.status_pages.get(&node.id)?, &node.host)));
        let pages = BTreeMap::from_iter(pages.into_group_map()).into_iter();
        let pages = pages
            .map(|(url, hosts)| format!("{url} on {}", hosts.iter().join(", ")))
            .join("; ");
        fields.extend((!pages.is_empty()).then_some(("status page:", pages)));
        fields
    }

    /// Lists the brokers. On hosts, their units and users show whether `plan` has found the right processes.
    fn brokers(&self) -> String {
        let brokers = self.manifest.brokers();
        let groups = brokers.chunk_by(|node| self.report.hosts.service(node.id));
        let mut texts = groups.into_iter().map(|(service, nodes)| {
            let ids = nodes.map(|node| node.id).join(", ");
            service.map_or(ids.clone(), |service| format!("{ids} {service}"))
        });
        texts.join("; ")
    }

    /// Describes a change of the brokers' Java. An image has its own.
    fn java(&self) -> Option<String> {
        let release = self.manifest.release;
        if !self.report.hosts.is_empty() {
            return self.report.hosts.java_changes();
        }
        (self.report.images.is_empty() && release.is_at_least_4())
            .then(|| format!("Kafka {release} needs Java 17 or later on every node"))
    }

    /// Describes the connections that a firewall must newly allow.
    fn ports(&self) -> Option<String> {
        let controllers = self.manifest.voters().values().join(", ");
        let targets = match self.manifest.method {
            Method::Online => "ZooKeeper and the brokers",
            Method::Offline => "the brokers",
        };
        (self.report.images.is_empty() && !self.is_adopted).then(|| {
            format!("open {controllers} to all nodes and this host, and {targets} to the controllers")
        })
    }

    fn has_one_broker(&self) -> bool {
        self.manifest.brokers().count() == 1
    }

    fn restarts(&self) -> String {
        let brokers = counted(self.cost.broker_restarts, "broker restart", "broker restarts");
        let controllers = counted(
            self.cost.controller_restarts,
            "controller restart",
            "controller restarts",
        );
        match self.manifest.method {
            Method::Offline if self.manifest.hands_over() => {
                format!("{brokers}: in one outage of all topics, and in the hand-over")
            }
            Method::Offline => format!("{brokers}, in one outage of all topics"),
            Method::Online if self.has_one_broker() => {
                format!("{brokers}, each an outage of all topics, and {controllers}")
            }
            Method::Online => format!("{brokers} and {controllers}, rolling"),
        }
    }

    /// Describes the effect of `--parallel rack`, if it has one.
    fn rounds(&self) -> Option<String> {
        let cost = &self.cost;
        (!self.is_adopted && cost.rack_batches.iter().any(|batch| batch.len() > 1)).then(|| {
            let (single, rack, batches) = (
                cost.broker_restarts,
                cost.rack_rounds,
                batch_list(&cost.rack_batches),
            );
            format!("{single}, or {rack} with `apply --parallel rack`, in {batches}")
        })
    }

    /// Describes the default of `--interval`, if two batches cover all brokers.
    fn interval(&self) -> Option<String> {
        let option = if self.manifest.brokers().count() == 2 {
            ""
        } else {
            " with `--parallel rack`"
        };
        (self.cost.rack_batches.len() == 2).then(|| {
            format!("5 min between restarts{option}, so that clients learn that a broker is back; see `--interval`")
        })
    }

    fn unavailable_topics(&self) -> Option<Diagnostic> {
        let topics = &self.cost.unavailable_topics;
        let fix = if self.has_one_broker() {
            "one broker cannot stay available; `--method offline` restarts it less often"
        } else {
            "add replicas with `kafka-reassign-partitions.sh`, or lower min.insync.replicas below their number with \
             `kafka-configs.sh`"
        };
        (!topics.is_empty()).then(|| {
            let count = counted(topics.len(), "topic", "topics");
            Diagnostic::warning(format!(
                "{count} will be unavailable during restarts: {}",
                short_list(topics)
            ))
            .line(
                "impact",
                "while its broker restarts, a partition with one replica is offline, and one with no more \
                     replicas than min.insync.replicas rejects writes with acks=all",
            )
            .line("fix", fix)
        })
    }

    fn conclusion(&self) -> Diagnostic {
        let (path, is_finalized) = (quoted(&self.path), self.phase == Some(Phase::Finalized));
        let purpose = if is_finalized {
            "to run the last checks and any step that remains"
        } else {
            "to continue the migration"
        };
        let conclusion = match self.report.blockers {
            0 if self.is_adopted => Diagnostic::ok(format!(
                "adopted the migration, and wrote the plan to {path}; it contains secrets"
            ))
            .line("next", format!("{purpose}, `kraft-bridge apply {path}`")),
            0 => Diagnostic::ok(format!(
                "wrote the plan to {path}; it contains secrets. Its {RUNBOOK} lists the steps and the changes"
            ))
            .line("next", format!("`{}`", self.rehearse_command))
            .line("next", format!("`kraft-bridge apply {path}`")),
            blockers => {
                let blockers = counted(blockers, "blocker", "blockers");
                Diagnostic::error(format!("wrote the plan to {path}, but it has {blockers}")).line(
                    "next",
                    format!(
                        "after the fixes, `kraft-bridge plan --refresh {path}`; other options need a new plan"
                    ),
                )
            }
        };
        if self.is_adopted {
            let rescue = self
                .rescue
                .iter()
                .map(|it| format!("`apply` first restarts that controller. If that does not help: {it}"));
            with_reversal(conclusion.lines("stuck", rescue), &path, is_finalized)
        } else {
            conclusion
        }
    }
}

/// Adds the command that returns to ZooKeeper. `path` is the plan directory, quoted for a shell.
pub(super) fn with_reversal(conclusion: Diagnostic, path: &str, is_finalized: bool) -> Diagnostic {
    let (label, command) = if is_finalized {
        ("revert", format!("revert {path}"))
    } else {
        ("roll back", format!("rollback {path} --apply"))
    };
    conclusion.line(
        label,
        format!("to return to ZooKeeper instead, `kraft-bridge {command}`"),
    )
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", Terminal::stdout().fields(self.fields()))?;
        write!(f, "{}", self.report.table())?;
        if let Some(warning) = self.unavailable_topics() {
            writeln!(f, "{warning}")?;
        }
        let findings = FindingsText::for_plan(&self.report.findings);
        write!(f, "{findings}{}", self.report.qualify(self.conclusion()))
    }
}
