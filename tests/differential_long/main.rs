//! The `differential` tests with more requests and seeds, plus request size limits. Slow, so run separately:
//!
//! ```text
//! cargo test --test differential_long
//! DIFFERENTIAL_SEED=7 cargo test --test differential_long    one seed
//! ```

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "request counts are shown with --nocapture")]

#[path = "../differential/admin_client.rs"]
mod admin_client;
#[path = "../differential/administration.rs"]
mod administration;
#[path = "../differential/authorization.rs"]
mod authorization;
#[path = "../differential/brokers.rs"]
mod brokers;
#[path = "../differential/comparison.rs"]
mod comparison;
#[path = "../differential/configs.rs"]
mod configs;
#[path = "../differential/generator.rs"]
mod generator;
mod limits;
#[path = "../differential/messages.rs"]
mod messages;
#[path = "../differential/metadata.rs"]
mod metadata;
#[path = "../differential/outcome.rs"]
mod outcome;
#[path = "../differential/partitions.rs"]
mod partitions;
#[path = "../differential/rejections.rs"]
mod rejections;
#[path = "../differential/side.rs"]
mod side;
#[path = "../differential/tokens.rs"]
mod tokens;

const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");
const REQUESTS: u32 = 2500;

fn seeds() -> Vec<u64> {
    let variable = std::env::var("DIFFERENTIAL_SEED");
    variable.map_or_else(|_| (10..14).collect(), |seed| vec![seed.parse().unwrap()])
}

#[test]
fn responses_and_metadata_match_kafka_3_9() {
    for seed in seeds() {
        comparison::compare(&side::V3_9, seed, REQUESTS);
    }
}

#[test]
fn responses_and_metadata_match_kafka_4_3() {
    for seed in seeds() {
        comparison::compare(&side::V4_3, seed, REQUESTS);
    }
}

#[test]
fn authorization_errors_match_kafka() {
    for release in [&side::V3_9, &side::V4_3] {
        authorization::compare(release);
    }
}

#[test]
fn size_limits_match_kafka_3_9() {
    limits::compare(&side::V3_9);
}

#[test]
fn size_limits_match_kafka_4_3() {
    limits::compare(&side::V4_3);
}

#[test]
fn size_limits_match_kafka_4_4() {
    limits::compare(&limits::V4_4);
}
