//! Capture and write tests against real ZooKeeper servers, from the oldest used with Kafka to the newest.

mod changes;
mod cidr_acls;
mod claims;
pub(crate) mod common;
mod consistency;
mod controller;
mod errors;
mod follow;
mod limits;
mod losses;
mod lost_responses;
mod revert;
mod sasl;
mod tls;
mod unwatched;
mod witness;
mod writes;
