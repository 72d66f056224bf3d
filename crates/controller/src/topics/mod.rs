//! Topic creation and deletion, partition creation, and replica placement.

mod create;
mod create_partitions;
mod delete;
mod names;
mod placement;

pub(crate) use create::{check_replicas, create};
pub(crate) use create_partitions::create_partitions;
pub(crate) use delete::delete;
pub(crate) use names::check_name;
