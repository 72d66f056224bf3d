//! Kerberos, with a real KDC. The tests run the binary, because each process needs its own environment.

mod errors;
mod kafka;
mod realm;
mod rules;
mod soak;
mod tickets;
mod zookeeper;
