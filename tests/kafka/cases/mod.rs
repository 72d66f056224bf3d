//! Runs the cases in `fixtures/cases` through the command line, against a real ZooKeeper.

mod broker;
mod expect;
mod runner;
mod zookeeper;

use std::collections::BTreeSet;
use std::fs;

/// Defines one test per case. A case's directory has the test's name, with dashes for underscores.
macro_rules! cases {
    ($($name:ident,)* [soak] $($slow:ident,)*) => {
        const CASES: &[&str] = &[$(stringify!($name),)* $(stringify!($slow),)*];
        $(
            #[test]
            fn $name() {
                runner::run(&stringify!($name).replace('_', "-"));
            }
        )*
        mod soak {
            $(
                #[test]
                #[ignore = "starts many JVMs: ./test soak cases"]
                fn $slow() {
                    super::runner::run(&stringify!($slow).replace('_', "-"));
                }
            )*
        }
    };
}

cases! {
    broker_file_authorizer,
    certificate_of_version_1,
    cleanup_delete_unmigrated,
    cleanup_offsets_in_use,
    command_config_without_sasl,
    confluent_observers,
    confluent_tiered_topic,
    controller_name_is_loopback_on_its_host,
    controller_with_broker_id_elsewhere,
    dynamic_config_from_provider,
    empty_migration_znode,
    generated_id_copied_as_advised,
    hortonworks_listener_name,
    image_with_other_log_dir,
    jaas_client_by_plain_module,
    leaders_without_auto_rebalance,
    list_with_trailing_comma,
    listeners_differ_from_registration,
    log_directory_offline,
    long_zookeeper_session,
    migration_znode_after_manual_rollback,
    offline_partition_of_removed_broker,
    old_config_with_stores_elsewhere,
    password_secret_per_broker,
    plugin_keys_on_controllers,
    principal_builder_without_serde,
    quota_under_unescaped_name,
    registration_restored_from_backup,
    setting_outside_the_file,
    store_password_from_provider,
    throttle_left_over,
    tls_error_hidden_by_unknown_release,
    topic_id_dropped_by_tool,
    topic_id_reassigned,
    topic_recreated_over_its_log,
    topic_timestamp_limit,
    zookeeper_log_dir_without_logs,
    zookeeper_of_another_cluster,
    zookeeper_on_localhost,
    [soak]
    plugins_built_for_old_release,
    principal_builder_with_own_format,
    reporter_missing_in_new_release,
}

#[test]
fn every_case_directory_has_a_test() {
    let entries = fs::read_dir(runner::CASES_DIR).unwrap().map(Result::unwrap);
    let directories: BTreeSet<String> = entries
        .filter(|entry| entry.path().is_dir())
        .map(|entry| entry.file_name().into_string().unwrap())
        .collect();
    let tests = CASES.iter().map(|name| name.replace('_', "-")).collect();
    assert_eq!(directories, tests);
}
