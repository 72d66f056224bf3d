//! The checks that guard a run, with one module for each subject. The sequencer's schedule decides when they run.

pub mod activity;
pub mod clients;
pub mod data;
pub mod transactions;
