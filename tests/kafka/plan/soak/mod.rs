//! The slow tests of whole migrations: `./test soak plan`.

mod offline;
mod online;
