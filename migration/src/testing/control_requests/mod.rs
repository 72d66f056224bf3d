//! Generated histories of a cluster and of the control requests that its brokers receive.

mod cluster;
mod history;

pub use cluster::Cluster;
pub use history::{History, Step, any_steps};
