//! Reads the [`OperatorFiles`].

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use kraft_bridge_files::PathError;

use crate::{ConfigError, OperatorFiles, Properties};

impl OperatorFiles {
    /// Reads a client properties file and a JAAS file.
    ///
    /// # Errors
    ///
    /// [`ConfigError`] if one is unreadable, or the former is malformed.
    pub fn load(client: Option<&Path>, jaas: Option<&Path>) -> Result<OperatorFiles, ConfigError> {
        let mut files = OperatorFiles::default();
        if let Some(path) = client {
            files.client = settings(&Properties::read(path)?);
        }
        if let Some(path) = jaas {
            files.jaas = Some(fs::read_to_string(path).map_err(PathError::at(path))?);
        }
        Ok(files)
    }

    /// Reads those of the two files of a plan that are valid. Version 0.3.0 did not record whether they are the
    /// operator's, so their names are looked up as it did: in the copies, and then on this host.
    pub fn of_version_0_3(client: &Path, jaas: &Path) -> OperatorFiles {
        OperatorFiles {
            client: Properties::read(client)
                .as_ref()
                .map(settings)
                .unwrap_or_default(),
            jaas: fs::read_to_string(jaas).ok(),
            may_be_generated: true,
        }
    }
}

fn settings(file: &Properties) -> BTreeMap<String, String> {
    let entries = file.with_prefix("");
    entries
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}
