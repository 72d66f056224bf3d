//! A broker's file in each stage.

use kraft_bridge_config::keys::{
    BROKER_ID, INTER_BROKER_PROTOCOL_VERSION, LISTENER_SECURITY_PROTOCOL_MAP, LISTENERS, NODE_ID,
    PRINCIPAL_BUILDER_CLASS, PROCESS_ROLES, ZOOKEEPER_METADATA_MIGRATION_ENABLE,
};
use kraft_bridge_config::legacy::DEFAULT_LISTENER;
use kraft_bridge_config::listener_prefix;
use kraft_bridge_metadata::version::KafkaVersion;

use super::broker::Broker;
use super::translate::{self, MESSAGE_FORMAT};
use super::{Context, controllers};
use crate::document::Document;
use crate::{Node, Stage};

const PACKAGE: &str = "org.apache.kafka.common.security.authenticator";

/// Returns the file of a broker or a combined node.
pub(super) fn broker(context: &Context<'_>, broker: &Broker, node: &Node, stage: Stage) -> Document {
    let release = context.releases.brokers[&broker.id];
    let mut document = translate::for_kafka_3(broker, release);
    match stage {
        Stage::Original => {
            document = broker.file.document.clone();
            if !release.is_known || release.earliest >= KafkaVersion(0, 9, 0) {
                translate::allow_id(&mut document, broker);
            }
        }
        Stage::Revert(_) => unreachable!("`Manifest::stages` does not list it"),
        Stage::Upgrade => {
            document.heading("Kafka 3.9 with the protocol of the brokers that are not upgraded yet");
            document.set(INTER_BROKER_PROTOCOL_VERSION, &release.protocol.protocol_name());
            // The message format must not be newer than the protocol.
            if release.protocol < KafkaVersion(0, 11, 0) && broker.written.get(MESSAGE_FORMAT).is_none() {
                document.set(MESSAGE_FORMAT, &release.protocol.protocol_name());
            }
        }
        Stage::Rollback => {
            document.heading("The protocol version cannot be lowered after migration mode");
            document.set(
                INTER_BROKER_PROTOCOL_VERSION,
                &context.releases.migration.protocol_name(),
            );
        }
        Stage::Migration => {
            translate::add_dynamic_configs(&mut document, broker);
            migration_mode(&mut document, context, broker);
            connect_to_controllers(&mut document, context, broker, stage);
        }
        Stage::Kraft | Stage::Final => {
            translate::add_dynamic_configs(&mut document, broker);
            translate::leave_zookeeper_mode(&mut document, broker);
            if stage == Stage::Final {
                translate::for_release(&mut document, context.options.release);
            }
            document.heading("KRaft mode");
            document.replace(BROKER_ID, NODE_ID, &broker.id.to_string());
            let roles = node.controller.as_ref().map_or("broker", |_| "broker,controller");
            document.set(PROCESS_ROLES, roles);
            controllers::set_cluster_id(&mut document, context);
            connect_to_controllers(&mut document, context, broker, stage);
            context.quorum.disable_unused_acls(&mut document);
            add_controller_role(&mut document, context, broker, node);
        }
    }
    document
}

fn migration_mode(document: &mut Document, context: &Context<'_>, broker: &Broker) {
    document.heading("Migration mode");
    document.set(ZOOKEEPER_METADATA_MIGRATION_ENABLE, "true");
    document.set(
        INTER_BROKER_PROTOCOL_VERSION,
        &context.releases.migration.protocol_name(),
    );
    let id = broker.id.to_string();
    if broker.resolved.get(BROKER_ID) != Some(&id) {
        document.set(BROKER_ID, &id);
        translate::allow_id(document, broker);
    }
}

fn connect_to_controllers(document: &mut Document, context: &Context<'_>, broker: &Broker, stage: Stage) {
    let quorum = &context.quorum;
    quorum.add_addresses(document, &context.manifest, broker.id, stage);
    // The key replaces a default, which maps each protocol's name to itself.
    if document
        .values()
        .non_empty(LISTENER_SECURITY_PROTOCOL_MAP)
        .is_none()
    {
        for (name, protocol) in &broker.protocols {
            document.push(LISTENER_SECURITY_PROTOCOL_MAP, ',', &format!("{name}:{protocol}"));
        }
    }
    document.push(LISTENER_SECURITY_PROTOCOL_MAP, ',', &quorum.listener.map_entry());
    let prefix = listener_prefix(&quorum.listener.name);
    if quorum.listener.uses_tls() {
        let inter_broker = listener_prefix(&broker.listener);
        let own = broker.written.with_prefix(&inter_broker);
        for (key, value) in own.filter(|(key, _)| super::clients::is_tls_key(key)) {
            document.set(&format!("{prefix}{key}"), value);
        }
    }
    quorum.add_credentials(document);
    let handler = "sasl.client.callback.handler.class";
    if quorum.listener.uses_sasl() && broker.written.non_empty(handler).is_some() {
        document.set(
            &format!("{prefix}{handler}"),
            &format!("{PACKAGE}.SaslClientCallbackHandler"),
        );
    }
    quorum.add_super_users(document, broker);
}

/// Makes the broker a combined node, if it is one of the controllers.
fn add_controller_role(document: &mut Document, context: &Context<'_>, broker: &Broker, node: &Node) {
    let Some(endpoint) = &node.controller else {
        return;
    };
    let quorum = &context.quorum;
    document.heading("The controller role");
    if document.values().non_empty(LISTENERS).is_none() {
        document.set(LISTENERS, DEFAULT_LISTENER);
    }
    controllers::add_listener(document, context, broker, node, endpoint);
    quorum.accept_credentials(document);
    // A custom builder might not return the principal that is in `super.users`.
    if document.values().non_empty(PRINCIPAL_BUILDER_CLASS).is_some() {
        let key = format!(
            "{}{PRINCIPAL_BUILDER_CLASS}",
            listener_prefix(&quorum.listener.name)
        );
        document.set(&key, &format!("{PACKAGE}.DefaultKafkaPrincipalBuilder"));
    }
    context.shared.add_to(document, broker.id, true);
    quorum.add_super_users(document, broker);
}
