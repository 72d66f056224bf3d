//! Soak tests of the online migration.

mod full_cluster;
mod single_broker;
