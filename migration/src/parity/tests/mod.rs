//! Tests of what a comparison does and does not report.

mod catalogue;
mod equal_pairs;
mod mutations;
mod packing;
mod reports;
mod rules;
mod shadow;
