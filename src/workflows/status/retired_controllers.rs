//! The part of `status` that reports the registrations of retired controllers.
//!
//! An Apache Kafka controller checks a feature upgrade against every registration, also that of a controller
//! that has left the quorum (KAFKA-20295). Removing one requires metadata version 4.4-IV2 (KIP-1312).

use kraft_bridge_admin::QuorumStatus;
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::Diagnostic;
use serde::Serialize;

/// A controller that has left the quorum and is still registered.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RetiredController {
    node_id: NodeId,
    /// The command that must run first, or `None` if the metadata version allows unregistering.
    upgrade_command: Option<String>,
    unregister_command: String,
}

impl RetiredController {
    /// Returns the quorum's retired controllers. `tool_options` connect Kafka's tools to the quorum.
    pub(super) fn find(quorum: &QuorumStatus, tool_options: &str) -> Vec<RetiredController> {
        let required = MetadataVersion::CONTROLLER_UNREGISTRATION;
        let upgrade_command = (quorum.metadata_version < Some(required)).then(|| {
            format!(
                "kafka-features.sh {tool_options} upgrade --feature metadata.version={}",
                required.0
            )
        });
        let retired = quorum.retired_controllers().map(|node_id| RetiredController {
            node_id,
            upgrade_command: upgrade_command.clone(),
            unregister_command: format!(
                "kafka-cluster.sh unregister-controller {tool_options} --id {node_id}"
            ),
        });
        retired.collect()
    }

    /// Returns the warning with its fix.
    pub(super) fn warning(&self) -> Diagnostic {
        let (id, unregister) = (self.node_id, &self.unregister_command);
        let warning = Diagnostic::warning(format!(
            "controller {id} is registered, but is neither a voter nor a running observer. Apache Kafka \
             controllers reject an upgrade to any feature level that it did not support"
        ));
        let Some(upgrade) = &self.upgrade_command else {
            return warning.line("fix", format!("if it is permanently removed, run `{unregister}`"));
        };
        let release = MetadataVersion::CONTROLLER_UNREGISTRATION.first_release();
        warning
            .line("fix", format!("once all nodes run Kafka {release} or later, run `{upgrade}`"))
            .line("", format!("then run `{unregister}`"))
            .line(
                "help",
                format!(
                    "if controller {id} blocks that upgrade, first run `kraft-bridge serve` once as an observer \
                     with node.id={id}; see \"Unregister a retired controller\" in docs/guides/serve.md"
                ),
            )
    }
}
