//! The configuration keys that several modules use. Each constant is named after its key.

macro_rules! keys {
    ($( $name:ident = $key:literal; )*) => {
        $( #[doc = concat!("The key `", $key, "`.")] pub const $name: &str = $key; )*
    };
}

keys! {
    ADVERTISED_HOST_NAME = "advertised.host.name";
    ADVERTISED_LISTENERS = "advertised.listeners";
    ADVERTISED_PORT = "advertised.port";
    AUTHORIZER_CLASS_NAME = "authorizer.class.name";
    AUTHORIZER_ZOOKEEPER_URL = "authorizer.zookeeper.url";
    BROKER_ID = "broker.id";
    BROKER_ID_GENERATION_ENABLE = "broker.id.generation.enable";
    BROKER_SESSION_TIMEOUT_MS = "broker.session.timeout.ms";
    CONFIG_PROVIDERS = "config.providers";
    CONTROL_PLANE_LISTENER_NAME = "control.plane.listener.name";
    CONTROLLER_LISTENER_NAMES = "controller.listener.names";
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS = "controller.quorum.bootstrap.servers";
    CONTROLLER_QUORUM_VOTERS = "controller.quorum.voters";
    DELEGATION_TOKEN_MASTER_KEY = "delegation.token.master.key";
    DELEGATION_TOKEN_SECRET_KEY = "delegation.token.secret.key";
    HOST_NAME = "host.name";
    INITIAL_BROKER_REGISTRATION_TIMEOUT_MS = "initial.broker.registration.timeout.ms";
    INTER_BROKER_LISTENER_NAME = "inter.broker.listener.name";
    INTER_BROKER_PROTOCOL_VERSION = "inter.broker.protocol.version";
    KRAFT_BRIDGE_METRICS_ADDRESS = "kraft.bridge.metrics.address";
    LISTENER_SECURITY_PROTOCOL_MAP = "listener.security.protocol.map";
    LISTENERS = "listeners";
    LOG_DIR = "log.dir";
    LOG_DIRS = "log.dirs";
    METADATA_LOG_DIR = "metadata.log.dir";
    MIN_INSYNC_REPLICAS = "min.insync.replicas";
    NODE_ID = "node.id";
    PRINCIPAL_BUILDER_CLASS = "principal.builder.class";
    PROCESS_ROLES = "process.roles";
    PRODUCER_ID_EXPIRATION_MS = "producer.id.expiration.ms";
    REMOTE_LOG_STORAGE_SYSTEM_ENABLE = "remote.log.storage.system.enable";
    SASL_ENABLED_MECHANISMS = "sasl.enabled.mechanisms";
    SASL_JAAS_CONFIG = "sasl.jaas.config";
    SASL_MECHANISM = "sasl.mechanism";
    SASL_MECHANISM_CONTROLLER_PROTOCOL = "sasl.mechanism.controller.protocol";
    SASL_MECHANISM_INTER_BROKER_PROTOCOL = "sasl.mechanism.inter.broker.protocol";
    SECURITY_INTER_BROKER_PROTOCOL = "security.inter.broker.protocol";
    SECURITY_PROTOCOL = "security.protocol";
    SSL_CLIENT_AUTH = "ssl.client.auth";
    SSL_ENDPOINT_IDENTIFICATION_ALGORITHM = "ssl.endpoint.identification.algorithm";
    SSL_KEYSTORE_CERTIFICATE_CHAIN = "ssl.keystore.certificate.chain";
    SSL_KEYSTORE_KEY = "ssl.keystore.key";
    SSL_KEYSTORE_LOCATION = "ssl.keystore.location";
    SSL_TRUSTSTORE_CERTIFICATES = "ssl.truststore.certificates";
    SSL_TRUSTSTORE_LOCATION = "ssl.truststore.location";
    SUPER_USERS = "super.users";
    TRANSACTIONAL_ID_EXPIRATION_MS = "transactional.id.expiration.ms";
    UNCLEAN_LEADER_ELECTION_ENABLE = "unclean.leader.election.enable";
    ZOOKEEPER_CONNECT = "zookeeper.connect";
    ZOOKEEPER_METADATA_MIGRATION_ENABLE = "zookeeper.metadata.migration.enable";
    ZOOKEEPER_SET_ACL = "zookeeper.set.acl";
}

/// Returns the prefix of a listener's own keys.
pub fn listener_prefix(listener: &str) -> String {
    format!("listener.name.{}.", listener.to_lowercase())
}

/// Returns the key of a listener's login module for a SASL mechanism.
pub fn jaas_key(listener: &str, mechanism: &str) -> String {
    let mechanism = mechanism.to_lowercase();
    format!("{}{mechanism}.{SASL_JAAS_CONFIG}", listener_prefix(listener))
}

/// The system property that names the JAAS file.
pub const JAAS_FILE: &str = "java.security.auth.login.config";
