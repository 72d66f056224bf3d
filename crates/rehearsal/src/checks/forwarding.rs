//! Checks that brokers can forward requests. The principal builder of the client's listener serializes the principal,
//! and that of the controller listener deserializes it.

use std::collections::BTreeMap;

use kraft_bridge_config::SaslCredentials;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::rpc::{CreateTopicsRequest, ErrorCode};

use super::listeners::client_for;
use super::probes::UNNAMED;
use super::topic::{create_topic, creation_request};
use super::{Cluster, node_list};
use crate::client::Connection;
use crate::report::{Check, Status};
use crate::sandbox::{LOOPBACK, PrincipalBuilder, SandboxNode, principal_builders};

pub(super) const NAME: &str = "forwarding";

/// Results that a controller returns only after it has deserialized the principal.
const DECISIONS: [ErrorCode; 6] = [
    ErrorCode::None,
    ErrorCode::InvalidReplicationFactor,
    ErrorCode::PolicyViolation,
    ErrorCode::ThrottlingQuotaExceeded,
    ErrorCode::TopicAlreadyExists,
    ErrorCode::TopicAuthorizationFailed,
];
/// Part of the stack trace of a broker that cannot serialize a principal.
const SERIALIZATION_ERROR: &str = "buildEnvelopeRequest";
/// Logged by a controller that cannot deserialize a principal.
const DESERIALIZATION_ERROR: &str = "PrincipalDeserializationException";

impl Cluster<'_> {
    /// Returns one check for each principal builder and outcome.
    pub(super) async fn check_forwarding(&self) -> anyhow::Result<Vec<Check>> {
        let (mut checks, mut passed) = (Vec::new(), BTreeMap::<String, Vec<NodeId>>::new());
        for broker in self.brokers() {
            for builder in principal_builders(broker.planned) {
                match self.forwarding_problem(broker, &builder).await? {
                    Some(check) => checks.push(check),
                    None => passed
                        .entry(builder.to_string())
                        .or_default()
                        .push(broker.planned.id()),
                }
            }
        }
        checks.extend(passed.into_iter().map(|(builder, ids)| {
            let message = format!("{} forwarded a request with {builder}", node_list(ids));
            Check::new(NAME, Status::Passed, message)
        }));
        checks.extend(self.differing_controllers()?);
        Ok(checks)
    }

    async fn forwarding_problem(
        &self,
        broker: &SandboxNode<'_>,
        builder: &PrincipalBuilder,
    ) -> anyhow::Result<Option<Check>> {
        let (id, controller) = (broker.planned.id(), self.leader()?);
        let not_checked = |reason: &str| {
            let message = format!("node {id} forwarded no request with {builder}: {reason}");
            Ok(Some(Check::new(NAME, Status::NotChecked, message)))
        };
        if !controller.has_planned_controller_builder() {
            return not_checked(
                "the controllers' own builder was replaced along with Kerberos or OAUTHBEARER",
            );
        }
        let results = self.forward(broker, builder).await?;
        if results.is_empty() {
            return not_checked("none of its listeners responded to a client with the credentials at hand");
        }
        let Some(error) = results.iter().find(|error| !DECISIONS.contains(error)) else {
            return Ok(None);
        };
        let failed = format!("a request that node {id} forwards with {builder} fails with {error}");
        let check = if self.output(controller)?.contains(DESERIALIZATION_ERROR) {
            let fix =
                "set a principal.builder.class with the same serialization on every controller listener";
            self.failure(
                NAME,
                controller,
                format!("{failed}, because the controller cannot deserialize the principal; {fix}"),
            )
        } else if self.output(broker)?.contains(SERIALIZATION_ERROR) {
            let fix = "install a build of the class that implements KafkaPrincipalSerde";
            self.failure(
                NAME,
                broker,
                format!("{failed}, because the class cannot serialize the principal; {fix}"),
            )
        } else {
            self.request_failure(NAME, controller, failed)
        };
        check.map(Some)
    }

    /// Returns the result of a request on each listener of a builder that responds. The check `listeners` reports
    /// the others.
    async fn forward(
        &self,
        broker: &SandboxNode<'_>,
        builder: &PrincipalBuilder,
    ) -> anyhow::Result<Vec<ErrorCode>> {
        let (config, mut results) = (broker.planned.effective_config()?, Vec::new());
        for listener in &builder.listeners {
            // Other credentials would be sent to a KDC or an identity provider.
            if let Ok(mut client) = client_for(&config, listener)
                && matches!(client.credentials, None | Some(SaslCredentials::Password(_)))
            {
                if let Some(tls) = &mut client.tls {
                    tls.verify_host_name = false;
                }
                let port = self.sandbox.port(config.node_id, listener);
                results.extend(validate_topic(Connection::open(LOOPBACK, port, &client).await).await);
            }
        }
        // Unlike a broker's user, this one is no super user, so the controller's authorizer must decide.
        if results.is_empty() || builder.is_default() {
            results
                .extend(validate_topic(self.connect(broker, &builder.added_listener, UNNAMED).await).await);
        }
        Ok(results)
    }

    /// Reports controllers whose builder is not that of the leader, which received all requests.
    fn differing_controllers(&self) -> anyhow::Result<Option<Check>> {
        let leader = self.leader()?;
        let other = self
            .controllers()
            .find(|node| node.planned_controller_builder() != leader.planned_controller_builder());
        Ok(other.map(|node| {
            let (id, leader) = (node.planned.id(), leader.planned.id());
            let message = format!(
                "controllers {id} and {leader} differ in principal.builder.class; set the same class on all"
            );
            Check::failed(NAME, message, node.planned.file())
        }))
    }
}

/// Sends a request that brokers forward and that changes nothing. Returns `None` if there is no response.
async fn validate_topic(connection: anyhow::Result<Connection>) -> Option<ErrorCode> {
    let request = CreateTopicsRequest {
        validate_only: true,
        ..creation_request()
    };
    let result = async { create_topic(connection?, &request).await }.await;
    let result =
        result.inspect_err(|error| tracing::debug!(?error, "Received no response to a forwarded request"));
    result.ok().map(|topic| topic.error_code)
}
