//! Validates, alters and describes the configs of topics, brokers, groups and client metrics subscriptions.

mod broker;
mod client_metrics;
mod definitions;
mod describe;
mod effective;
mod group;
mod incremental;
mod known;
mod legacy_alter;
mod remote_storage;
mod resource;
mod topic;
mod value;
mod zk_compat;

pub use broker::{BrokerConfig, broker_config_history, is_sensitive_broker_config};
pub(crate) use client_metrics::check_client_metrics;
pub use definitions::{ConfigDefinition, config_definitions};
pub use describe::ConfigDescriber;
pub(crate) use effective::MIN_INSYNC_REPLICAS;
pub use effective::{broker_synonyms, inherited_keys, inheriting_topic_config};
pub(crate) use group::check_group;
pub use group::group_limit_keys;
pub(crate) use incremental::alter;
pub(crate) use known::config_release;
pub use known::{is_broker_config, is_public_config, is_topic_config};
pub(crate) use legacy_alter::replace;
pub use topic::is_accepted_by_brokers;
pub(crate) use topic::{check_not_removed, check_topic, topic_configs};
