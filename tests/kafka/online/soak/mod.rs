//! Soak tests of the online migration.

mod full_cluster;
mod rolling;
mod secured;
mod single_broker;
