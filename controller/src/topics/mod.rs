//! Topics: made, grown, deleted, and where their replicas go.

mod create;
mod create_partitions;
mod delete;
mod names;
mod placement;

pub(crate) use create::{check_replicas, create};
pub(crate) use create_partitions::grow;
pub(crate) use delete::delete;
pub(crate) use names::check_name;
