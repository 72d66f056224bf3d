//! `plan --ssh` and `plan --ansible` on hosts that have only the old Kafka, through real sshd, sudo and systemd. The
//! suite must run as root.

mod by_hand;
mod changes;
mod cluster;
mod day_after;
mod early_errors;
mod files;
mod first_checks;
mod hooks;
mod offline;
mod online;
mod playbook;
mod process;
mod rollback;
mod trust;
mod zookeeper;

use super::assert_contains;

/// `apply` without `--yes`. Its gates expire early, so that a stuck migration fails the test.
const APPLY: &str = "apply plan --interval 0s --watch 1s --timeout 4m";
const ROLLBACK: &str = "rollback plan --apply --timeout 4m";

const CONTROLLER_UNIT: &str = "kafka-controller";
