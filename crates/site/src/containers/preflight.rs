//! The checks of a plan that only containers need.

use itertools::Itertools;
use kraft_bridge_config::keystore::{load_key_store, pem_certificates};
use kraft_bridge_config::legacy::advertised_endpoints;
use kraft_bridge_config::tls::covers_host;
use kraft_bridge_config::{ClientConfig, ClientTls, KafkaConfig, Properties, legacy_control_listener};
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_plan::{Method, Node, Program, Stage, quoted};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::is_loopback;
use kraft_bridge_protocol::text::short_list;
use kraft_bridge_terminal::error_message;

use super::check::check_workload;
use super::inspect::{Inspected, inspect};
use super::{Cluster, Platform, users};
use crate::process::concurrently;

/// Inspects the running brokers among the containers whose names are selected, and orders them by id.
pub fn running_brokers(
    platform: &dyn Platform,
    is_selected: impl Fn(&str) -> bool,
) -> anyhow::Result<Vec<Inspected>> {
    let read = || {
        let mut candidates = platform.candidates()?;
        candidates.retain(|candidate| is_selected(&candidate.name));
        let results = concurrently(&candidates, inspect);
        results
            .into_iter()
            .filter_map(Result::transpose)
            .collect::<anyhow::Result<Vec<_>>>()
    };
    // A container may have exited since it was listed.
    let mut brokers = read().or_else(|error| {
        tracing::info!(error = error_message(&error), "Inspecting the containers again");
        read()
    })?;
    brokers.sort_by_key(|broker| broker.id);
    Ok(brokers)
}

impl Cluster<'_> {
    /// Returns the findings of `plan` and `preflight`. Once the migration has started, `apply` checks the images.
    pub fn findings(&self, is_started: bool) -> anyhow::Result<Vec<Finding>> {
        let (manifest, mut findings) = (&self.plan.manifest, self.live_findings()?);
        if !is_started && !findings.iter().any(prevents_trial) {
            findings.extend(self.unusable_images()?);
        }
        findings.extend(
            manifest
                .controllers()
                .filter_map(|node| self.unnamed_controller(node)),
        );
        findings.extend(self.unconfirmed_code());
        if manifest.method == Method::Online && !self.platform().has_host_network() {
            // The checks of the files report an invalid one.
            let file = |node| self.plan.load_config(node, Stage::Migration).ok();
            findings.extend(
                manifest
                    .brokers()
                    .filter_map(|node| unreachable_broker(node.id, &file(node)?)),
            );
        }
        Ok(findings)
    }

    /// Reports what endangers a stop in any direction, according to the platform and the running containers.
    pub(crate) fn live_findings(&self) -> anyhow::Result<Vec<Finding>> {
        let is_broker = |name: &str| self.deployment.brokers.values().any(|broker| broker.name == name);
        let mut findings = self.platform().check(self)?;
        findings.extend(users::unconfirmed(self.deployment.brokers.values()));
        findings.extend(
            running_brokers(self.platform(), is_broker)?
                .into_iter()
                .flat_map(|it| it.findings),
        );
        Ok(findings)
    }

    /// Returns a description if the nodes' definitions were overwritten.
    pub fn overwritten(&self) -> anyhow::Result<Option<String>> {
        let names = self.platform().overwritten()?;
        Ok((!names.is_empty()).then(|| format!("the definition of {} was overwritten", short_list(names))))
    }

    /// Tries each new image, and the hand-over, for the first broker. `apply` tries them for every node.
    fn unusable_images(&self) -> anyhow::Result<Vec<Finding>> {
        let mut findings = Vec::new();
        for workload in self.upgrades() {
            let workload = workload?;
            if let Err(error) = check_workload(self, &workload) {
                findings.push(image_blocker(&workload.image, &error));
            } else if workload.program == Program::KafkaNew && self.plan.manifest.hands_over() {
                findings.extend(self.check_hand_over(&[workload.node]).1);
            }
        }
        Ok(findings)
    }

    /// Reports a controller whose certificate, which is a broker's, does not name it.
    fn unnamed_controller(&self, node: &Node) -> Option<Finding> {
        let (plan, host) = (self.plan, &node.controller.as_ref()?.host);
        ClientConfig::load(&plan.controller_client(), &plan.view)
            .ok()?
            .tls
            .filter(|tls| tls.verify_host_name)?;
        let file = plan.load_config(node, Stage::Final).ok()?;
        let config = KafkaConfig::decode(file.clone()).ok()?;
        let listener = file.for_listener(config.listeners.controller_names.first()?);
        let finding = missing_name(&listener, *self.template_entry(node.id).0, host)?;
        if !plan.manifest.accepted.iter().any(|it| it.covers(&finding)) {
            return Some(finding);
        }
        // An acceptance has no effect until the files are generated with it.
        let fix = format!("run `kraft-bridge plan --refresh {}`", quoted(&plan.path));
        Some(
            Code::CertificateRejected
                .at(finding.path, finding.problem)
                .with_fix(fix),
        )
    }
}

/// Returns true for a blocker about the permissions, the volumes or the user that a trial needs.
fn prevents_trial(finding: &Finding) -> bool {
    let codes = [
        Code::KubernetesPermissionMissing,
        Code::StatefulSetUnsupported,
        Code::ComposeUnsupported,
        Code::DataNotOnVolume,
        Code::UserNotConfirmed,
    ];
    finding.severity == Severity::Blocker && codes.contains(&finding.code)
}

fn image_blocker(image: &str, error: &anyhow::Error) -> Finding {
    Code::ImageUnusable.at(image, error_message(error).split_whitespace().join(" "))
}

/// Reports that the copy of `broker`'s key store does not name `host`. A node task reports one that does not open.
fn missing_name(listener: &Properties, broker: NodeId, host: &str) -> Option<Finding> {
    let store = ClientTls::decode(listener).ok()?.identity?;
    let is_named = covers_host(pem_certificates(&load_key_store(&store).ok()?.0).first()?, host);
    let problem = format!(
        "the certificate in {} of broker {broker} does not name {host}",
        store.file
    );
    (!is_named).then(|| Code::ControllerNotInCertificate.at(host, problem))
}

/// Reports a broker to which a controller in another container cannot send control requests.
fn unreachable_broker(id: NodeId, file: &Properties) -> Option<Finding> {
    let listener = legacy_control_listener(file);
    let endpoint = advertised_endpoints(file).ok()?.remove(&listener)?;
    let problem = format!("listener {listener}, which controllers connect to, is advertised as {endpoint}");
    is_loopback(&endpoint.host).then(|| Code::BrokerOnLoopback.at(format!("broker {id}"), problem))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use kraft_bridge_config::View;
    use kraft_bridge_config::keys::SSL_KEYSTORE_LOCATION;

    use super::*;

    #[test]
    fn blocker_has_the_reason_of_the_platform_on_one_line() {
        let error = anyhow::anyhow!("`docker pull` failed\n  manifest unknown").context("cannot pull");
        let finding = image_blocker("kafka:4", &error);

        assert_eq!(finding.code, Code::ImageUnusable);
        assert_eq!(
            finding.problem,
            "cannot pull: `docker pull` failed manifest unknown"
        );
    }

    #[test]
    fn warning_about_zookeepers_data_does_not_skip_the_trial() {
        let blocker = Code::DataNotOnVolume.summary_at("service zookeeper");
        assert!(prevents_trial(&blocker) && !prevents_trial(&blocker.with_severity(Severity::Warning)));
    }

    #[test]
    fn certificate_of_the_broker_must_name_the_controller() {
        let directory = tempfile::tempdir().unwrap();
        let key = rcgen::generate_simple_self_signed(["kafka".to_owned()]).unwrap();
        fs::write(
            directory.path().join("key.pem"),
            key.signing_key.serialize_pem() + &key.cert.pem(),
        )
        .unwrap();
        let key = directory.path().join("key.pem");
        let keys = [
            (SSL_KEYSTORE_LOCATION, key.to_str().unwrap()),
            ("ssl.keystore.type", "PEM"),
        ];
        let file = Properties::default().with_overrides(keys).resolved(&View::LOCAL);
        let code = |host| missing_name(&file, NodeId(1), host).map(|finding| finding.code);

        assert_eq!(code("kafka"), None);
        assert_eq!(code("controller-3000"), Some(Code::ControllerNotInCertificate));
    }

    #[test]
    fn only_the_inter_broker_listener_must_not_be_on_loopback() {
        let code = |listener| {
            let file = Properties::default().with_overrides([
                (
                    "advertised.listeners",
                    "INSIDE://kafka:9092,HOST://localhost:9094",
                ),
                ("inter.broker.listener.name", listener),
            ]);
            unreachable_broker(NodeId(1), &file).map(|it| it.code)
        };

        assert_eq!(code("INSIDE"), None);
        assert_eq!(code("HOST"), Some(Code::BrokerOnLoopback));
    }
}
