//! The checks around the takeover by Apache Kafka's controllers, and their rollback.
//!
//! ```text
//! state/takeover.capture    ZooKeeper before the restart that begins the takeover, until it has been compared
//! state/takeover.json       the findings of that comparison
//! ```

mod rollback;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, bail};
use kraft_bridge_admin::BrokerClient;
use kraft_bridge_config::{KafkaConfig, Properties, listener_prefix};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_guard::{Store, data};
use kraft_bridge_health::Phase;
use kraft_bridge_migration::diff::Kind;
use kraft_bridge_migration::online::control_requests::{broker_probes, probe_error_code};
use kraft_bridge_migration::parity::KraftSource;
use kraft_bridge_migration::parity::ParityReport;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::generate::Draft;
use kraft_bridge_plan::sequencer::{Operation, Scope, Sequencer};
use kraft_bridge_plan::{Node, Plan, Stage};
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse};

use super::operations::{capture, preflight};
use super::{Driver, files, plain_text};
use crate::VerifyOptions;
use crate::workflows::apache::{read_log, rejected_topic_configs};

/// The entities that the restart of a broker does not change.
const COPIED: [Kind; 7] = [
    Kind::Topics,
    Kind::TopicConfigs,
    Kind::BrokerConfigs,
    Kind::Quotas,
    Kind::Scram,
    Kind::Acls,
    Kind::Tokens,
];

impl Driver<'_> {
    /// Records the baseline of the data check for a migration that was begun by hand, if its restarts are ahead.
    pub(super) fn record_adopted_data(&mut self, sequencer: &Sequencer) -> anyhow::Result<()> {
        let is_migrating = sequencer.plans(Operation::VerifyCopy) && !sequencer.plans(Operation::Preflight);
        if self.is_dry_run
            || Store::new(self.plan).data().path().exists()
            || !(is_migrating || sequencer.plans(Operation::CheckRelease))
        {
            return Ok(());
        }
        self.guard(data::record_adopted_cluster).map(drop)
    }

    /// Checks what the controllers would not check before their takeover, and captures ZooKeeper.
    pub(super) fn check_takeover(&mut self) -> anyhow::Result<()> {
        let plan = self.plan;
        if self.observer.observe(Scope::Nodes).phase == Some(Phase::DualWrite) {
            return Ok(());
        }
        preflight(plan, &mut self.console.findings)?;
        for node in plan.manifest.controllers() {
            self.note(probe_brokers(plan, node).unwrap_or_else(|error| {
                let problem = format!(
                    "its connections to the brokers were not tried: {}",
                    plain_text(&error)
                );
                vec![
                    Code::ConnectionNotChecked
                        .at(format!("controller {}", node.id), problem)
                        .with_fix("check that the brokers accept its credentials"),
                ]
            }));
        }
        let problem = "Apache Kafka's controllers do not count topic requests with timeout 0";
        let finding = Code::ZeroTimeoutNotChecked
            .at("controllers", problem)
            .with_fix("to find such clients, pass --request-log to `plan --refresh`");
        self.console.findings.replace("zero timeouts", [finding]);
        capture(plan, &takeover_file(plan, "capture"))
    }

    /// Reports the differences from the capture. A later run repeats that result, because clients change the metadata.
    pub(super) fn verify_copy(&mut self) -> anyhow::Result<()> {
        let plan = self.plan;
        let [capture, result] = ["capture", "json"].map(|extension| takeover_file(plan, extension));
        if capture.exists() {
            let report = compare_capture(plan, &capture)?;
            let changes = report
                .differences
                .iter()
                .map(|it| Code::ChangedInTakeover.at(&it.path, it.to_string()));
            let gaps = report
                .not_compared
                .iter()
                .filter(|it| !it.is(Code::NothingCompared))
                .map(|it| Code::CopyNotChecked.at(&it.path, &it.problem));
            files::write_json(&result, &Vec::from_iter(changes.chain(gaps)))?;
            files::remove(&capture)?;
        }
        let findings =
            files::read_json(&result)?.unwrap_or_else(|| vec![Code::CopyNotChecked.summary_at("/")]);
        self.console.findings.replace("takeover", findings);
        Ok(())
    }

    /// Reports the topic configs in the metadata log with which a broker of the target release cannot start.
    pub(super) fn check_topics(&mut self) -> anyhow::Result<()> {
        let findings = rejected_topic_configs(self.plan)?;
        self.console.findings.replace("topic configs", findings);
        Ok(())
    }
}

/// Compares an earlier capture with the controllers' current log, apart from the states of the partitions.
pub(super) fn compare_capture(plan: &Plan, capture: &Path) -> anyhow::Result<ParityReport> {
    let options = VerifyOptions {
        only: COPIED.to_vec(),
        settle: Duration::ZERO,
        ..VerifyOptions::for_plan(plan)
    };
    crate::verify(&Source::for_plan_from(plan, capture.to_string_lossy()), &options)
}

fn takeover_file(plan: &Plan, extension: &str) -> PathBuf {
    plan.state().join("takeover").with_extension(extension)
}

/// Fails if `file` has credentials for `listener` that the operator has not confirmed for this host.
fn require_confirmed(plan: &Plan, file: &Properties, listener: &str) -> anyhow::Result<()> {
    let (own, prefix) = (
        Draft::load(plan)?.confirmed_resources(),
        listener_prefix(listener),
    );
    let is_used = |key: &str| {
        ["ssl.", "sasl.", &prefix]
            .iter()
            .any(|start| key.starts_with(start))
    };
    let mut settings = file.with_prefix("");
    if let Some((key, _)) = settings.find(|(key, value)| is_used(key) && !own.allows(key, value)) {
        bail!("its {key} names a file or a config provider that the brokers' files do not name");
    }
    Ok(())
}

/// Sends a control request without effect to the brokers in migration mode, with a controller's credentials.
fn probe_brokers(plan: &Plan, controller: &Node) -> anyhow::Result<Vec<Finding>> {
    let file = plan.config(controller, Stage::Migration);
    let (listener, config) =
        KafkaConfig::decode(plan.load_config(controller, Stage::Migration)?)?.broker_client()?;
    require_confirmed(plan, Document::load(&file)?.values(), &listener)?;
    let (mut client, mut findings) = (BrokerClient::new(&config)?, Vec::new());
    for probe in broker_probes(read_log(plan)?.wanted().replay.image(), &listener, controller.id)? {
        let (broker, AnyRequest::UpdateMetadata(request)) = (probe.broker, probe.request) else {
            continue;
        };
        let endpoint = plan.manifest.node(broker).and_then(|it| it.broker.as_ref());
        let rejection = match client.send(
            endpoint.with_context(|| format!("the plan has no broker {broker}"))?,
            &request,
        ) {
            Ok(response) => probe_error_code(&AnyResponse::UpdateMetadata(response)).map(|it| it.to_string()),
            Err(error) if error.is_permanent() => Some(error.to_string()),
            Err(error) => return Err(error.into()),
        };
        findings.extend(rejection.map(|cause| {
            Code::CredentialsRejected
                .at_file(
                    &file,
                    format!("broker {broker} rejects control requests with these credentials: {cause}"),
                )
                .with_advice(
                    "after the takeover, the broker would learn of no new leader",
                    "correct the credentials, or grant their principal ClusterAction on the cluster",
                )
        }));
    }
    Ok(findings)
}
