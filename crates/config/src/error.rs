//! Configuration errors. Each names the file, the key and the fix.

use std::path::PathBuf;

use kraft_bridge_files::PathError;

use crate::environment::USE_CONTAINER;

/// An error in a configuration file.
#[derive(Debug, thiserror::Error)]
pub enum ConfigError {
    /// The file cannot be opened or read.
    #[error(transparent)]
    Io(#[from] PathError),
    /// The file is not in Java properties format.
    #[error("{}: invalid properties file: {problem}", path.display())]
    Syntax {
        /// The configuration file.
        path: PathBuf,
        /// The syntax error, with its line number if known.
        problem: String,
    },
    /// A container's environment file is malformed, or has a variable that cannot be translated.
    #[error("{}: cannot use this environment file: {problem}", path.display())]
    Environment {
        /// The environment file.
        path: PathBuf,
        /// The line or variable, the problem and its fix.
        problem: String,
    },
    /// The file defines containers.
    #[error("{}: this is a Compose file or a Kubernetes manifest, not a Kafka configuration; {}", .0.display(), USE_CONTAINER)]
    ContainerDefinition(PathBuf),
    /// A required key is not set.
    #[error("{}: {prefix}{key} is missing: {hint}", path.display())]
    Missing {
        /// The configuration file.
        path: PathBuf,
        /// The `listener.name.…` prefix of a listener-specific key, otherwise empty.
        prefix: String,
        /// The key.
        key: &'static str,
        /// Advice on setting the key.
        hint: String,
    },
    /// A Kerberos login module is missing or invalid.
    #[error("{origin}: {problem}")]
    Login {
        /// The file, and the key or section.
        origin: String,
        /// The problem and its fix.
        problem: String,
    },
    /// A value is malformed or conflicts with another.
    #[error("{}: {prefix}{key}={value}: {problem}", path.display())]
    Invalid {
        /// The configuration file.
        path: PathBuf,
        /// The `listener.name.…` prefix of a listener-specific key, otherwise empty.
        prefix: String,
        /// The key.
        key: &'static str,
        /// The value, `[redacted]` or `[not set]`.
        value: String,
        /// The problem and its fix.
        problem: String,
    },
}
