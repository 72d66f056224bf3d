//! Capture and write tests against real ZooKeeper servers, from the oldest used with Kafka to the newest.

#![expect(clippy::unwrap_used, reason = "a panic is how a test fails")]

mod changes;
mod claims;
mod common;
mod consistency;
mod controller;
mod errors;
mod follow;
mod limits;
mod losses;
mod lost_responses;
mod sasl;
mod tls;
mod unwatched;
mod witness;
mod writes;
