//! Real ZooKeeper servers, from the oldest that Kafka still meets to the newest: captured, and written to.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod changes;
mod claims;
mod common;
mod controlling;
mod follow;
mod limits;
mod logins;
mod losses;
mod lost_answers;
mod refused;
mod same;
mod tls;
mod unwatched;
mod witness;
mod writes;
