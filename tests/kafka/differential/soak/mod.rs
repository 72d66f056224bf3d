//! The `differential` tests with more requests and seeds, plus request size limits. Slow, so run separately:
//!
//! ```text
//! ./test soak differential
//! DIFFERENTIAL_SEED=7 ./test soak differential    one seed
//! ```

mod acl_hosts;
mod limits;

use crate::differential::{comparison, side};

const REQUESTS: u32 = 2500;

fn seeds() -> Vec<u64> {
    let variable = std::env::var("DIFFERENTIAL_SEED");
    variable.map_or_else(|_| (10..14).collect(), |seed| vec![seed.parse().unwrap()])
}

#[test]
#[ignore = "soak test"]
fn responses_and_metadata_match_kafka_3_9() {
    for seed in seeds() {
        comparison::compare(&side::V3_9, seed, REQUESTS);
    }
}

#[test]
#[ignore = "soak test"]
fn responses_and_metadata_match_newest_kafka() {
    for seed in seeds() {
        comparison::compare(&side::NEWEST, seed, REQUESTS);
    }
}

#[test]
#[ignore = "soak test"]
fn size_limits_match_kafka_3_9() {
    limits::compare(&side::V3_9);
}

#[test]
#[ignore = "soak test"]
fn size_limits_match_newest_kafka() {
    limits::compare(&side::NEWEST);
}
