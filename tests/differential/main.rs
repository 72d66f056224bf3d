//! Differential tests of the kraft-bridge and Apache Kafka controllers. Both receive the same generated
//! sequence of valid and invalid requests. After each request, the error codes, messages and metadata (except
//! random values) must match.
//!
//! `cargo test --test differential_long` runs more requests with more seeds.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "request counts are shown with --nocapture")]

mod admin_client;
mod administration;
mod authorization;
mod brokers;
mod comparison;
mod configs;
mod generator;
mod messages;
mod metadata;
mod outcome;
mod partitions;
mod rejections;
mod side;
mod tokens;

const PROGRAM: &str = env!("CARGO_BIN_EXE_kraft-bridge");
const REQUESTS: u32 = 400;

#[test]
fn responses_and_metadata_match_kafka_3_9() {
    comparison::compare(&side::V3_9, 1, REQUESTS);
}

#[test]
fn responses_and_metadata_match_kafka_4_3() {
    comparison::compare(&side::V4_3, 2, REQUESTS);
}

#[test]
fn authorization_errors_match_kafka_3_9() {
    authorization::compare(&side::V3_9);
}

#[test]
fn authorization_errors_match_kafka_4_3() {
    authorization::compare(&side::V4_3);
}
