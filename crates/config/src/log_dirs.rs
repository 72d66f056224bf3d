//! Checks that a configuration file sets its log directories, so that no command uses Kafka's default below
//! `/tmp`.

use crate::keys::{LOG_DIR, LOG_DIRS, METADATA_LOG_DIR};
use crate::{ConfigError, KafkaConfig};

impl KafkaConfig {
    /// Checks that the file sets every directory of the node.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if neither `log.dirs` nor `log.dir` is set, or if a key that Kafka would use is empty.
    pub fn require_log_dirs(&self) -> Result<(), ConfigError> {
        let file = &self.properties;
        let Some(key) = [LOG_DIRS, LOG_DIR]
            .into_iter()
            .find(|key| file.get(key).is_some())
        else {
            return Err(file.missing(
                LOG_DIRS,
                "Kafka would use a temporary directory that other users can read; set log.dirs to a \
                 persistent directory",
            ));
        };
        if file.list(key)?.is_empty() {
            return Err(file.invalid(key, "the value is empty; set it to a persistent directory"));
        }
        if file.get(METADATA_LOG_DIR) == Some("") {
            return Err(file.invalid(
                METADATA_LOG_DIR,
                "the value is empty; set it to a persistent directory, or remove the line to use the first \
                 of log.dirs",
            ));
        }
        Ok(())
    }

    /// Checks that the file sets the metadata log directory, either directly or as the first of `log.dirs`.
    ///
    /// # Errors
    ///
    /// Same as [`KafkaConfig::require_log_dirs`], unless `metadata.log.dir` has a value.
    pub fn require_metadata_log_dir(&self) -> Result<(), ConfigError> {
        match self.properties.string(METADATA_LOG_DIR)? {
            Some(_) => Ok(()),
            None => self.require_log_dirs(),
        }
    }
}
