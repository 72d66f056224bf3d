//! End-to-end tests of the command line that need no JVM, root or network.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod acl_store;
mod apply;
mod canaries;
mod captures;
mod cidr_acls;
mod clients;
mod combined_voters;
mod crash;
mod crash_capture;
mod dump;
mod export_metadata;
mod feature_levels;
mod finalize;
mod format;
mod full_disk;
mod kafka_logs;
mod kerberos;
mod layering;
mod messages;
mod migrate;
mod mistakes;
mod newest_release;
mod oauth;
mod old_cluster;
mod owner;
mod plan;
mod plan_containers;
mod preflight;
mod prepare_broker;
mod private_files;
mod readme;
mod record_offsets;
mod recovery_tasks;
mod revert_broker;
mod revert_plan;
mod serve;
mod snapshot_source;
mod support;
mod support_matrix;
mod terminal_output;
mod threads;
mod trust;
mod verify;
mod verify_report;
