//! The slow tests of whole migrations: `./test soak plan`.

#[path = "../../../cli/mistakes/catalogue.rs"]
mod mistakes;
mod offline;
mod online;
