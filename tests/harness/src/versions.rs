//! The Kafka and ZooKeeper versions that the tests run against and that the fixtures come from.
//!
//! The script `tests/harness/versions` prints each `KAFKA_` constant that is set to a string literal here, so
//! keep them in order, oldest first.

use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

/// The last release with ZooKeeper mode.
pub const KAFKA_3_9: &str = "3.9.2";
/// The tested patch release of the newest release that kraft-bridge supports.
pub const KAFKA_NEWEST: &str = "4.4.0";

/// [`KAFKA_NEWEST`] without its patch number, for `--release-version`.
pub const NEWEST_RELEASE: &str = {
    let mut last_dot = KAFKA_NEWEST.len() - 1;
    while KAFKA_NEWEST.as_bytes()[last_dot] != b'.' {
        last_dot -= 1;
    }
    KAFKA_NEWEST.split_at(last_dot).0
};

/// The newest ZooKeeper release. `./test kafka` installs it.
pub const ZOOKEEPER_NEWEST: &str = "3.10.0";

/// Returns the versions of an API that a controller of this Kafka version advertises, or `None` if it does
/// not serve the API.
///
/// # Panics
///
/// If `fixtures/rpc` has no list for the Kafka version.
pub fn controller_api_versions(kafka: &str, api_key: u32) -> Option<RangeInclusive<i16>> {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../fixtures/rpc/apis-{kafka}.txt"));
    let list = fs::read_to_string(path).expect("fixtures/rpc/make has written the list");
    // Each line is `key name lowest highest flexible`.
    let prefix = format!("{api_key} ");
    let fields: Vec<&str> = list
        .lines()
        .find(|line| line.starts_with(&prefix))?
        .split(' ')
        .collect();
    let version = |index: usize| fields[index].parse().expect("a version is a number");
    Some(version(2)..=version(3))
}
