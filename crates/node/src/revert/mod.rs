//! A node's part of a revert: exporting a controller's metadata, and converting a broker's directories.

pub mod broker;
mod committed;
mod export;
mod receipt;

pub use committed::CommittedMetadata;
pub use export::{MetadataExport, export_file};
pub use receipt::receipt_file;
