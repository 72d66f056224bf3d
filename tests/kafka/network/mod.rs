//! The `network` crate's client and listener, each with Apache Kafka on the other side.

mod handler;
mod listener;
mod peer_pool;
