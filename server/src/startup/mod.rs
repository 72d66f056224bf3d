//! Validation of the configuration and the log directory before the server starts.

pub(crate) mod bootstrap;
mod identity;
pub(crate) mod settings;
pub(crate) mod supported_keys;

pub(crate) use identity::DirectoryIdentity;
