//! Differential tests of the kraft-bridge and Apache Kafka controllers. Both receive the same generated
//! sequence of valid and invalid requests. After each request, the error codes, messages and metadata (except
//! random values) must match.
//!
//! `./test soak differential` runs more requests with more seeds.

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
mod soak;
mod tokens;

const REQUESTS: u32 = 400;

#[test]
fn responses_and_metadata_match_kafka_3_9() {
    comparison::compare(&side::V3_9, 1, REQUESTS);
}

#[test]
fn responses_and_metadata_match_newest_kafka() {
    comparison::compare(&side::NEWEST, 2, REQUESTS);
}

#[test]
fn authorization_errors_match_kafka_3_9() {
    authorization::compare(&side::V3_9);
}

#[test]
fn authorization_errors_match_newest_kafka() {
    authorization::compare(&side::NEWEST);
}
