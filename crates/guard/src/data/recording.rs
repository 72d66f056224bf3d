//! Reads the files that `record-offsets` wrote.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use kraft_bridge_log_dir::{BrokerOffsets, OFFSETS_SUFFIX, OFFSETS_VERSION};
use kraft_bridge_migration::parity::Recording;
use kraft_bridge_protocol::NodeId;
use sha2::{Digest, Sha256};

/// The files of all brokers.
#[derive(Debug, Default)]
pub(super) struct Recordings {
    pub(super) brokers: BTreeMap<NodeId, BrokerOffsets>,
    /// Identity of each file for the report, by broker id.
    pub(super) evidence: Vec<Recording>,
}

impl Recordings {
    /// Reads the given files, and the offsets files in the given directories.
    ///
    /// # Errors
    ///
    /// Fails if a file is invalid, a directory contains none, or two files belong to the same broker.
    pub(super) fn read(paths: &[PathBuf]) -> anyhow::Result<Recordings> {
        let mut recordings = Recordings::default();
        for path in paths {
            for file in files(path).with_context(|| path.display().to_string())? {
                recordings
                    .add(&file)
                    .with_context(|| file.display().to_string())?;
            }
        }
        recordings.evidence.sort_by_key(|recording| recording.broker_id);
        Ok(recordings)
    }

    fn add(&mut self, file: &Path) -> anyhow::Result<()> {
        let bytes = fs::read(file)?;
        let offsets: BrokerOffsets = serde_json::from_slice(&bytes)
            .context("not a file written by `kraft-bridge step record-offsets`")?;
        let (version, broker_id) = (offsets.version, offsets.broker_id);
        ensure!(
            version == OFFSETS_VERSION,
            "unsupported format version {version}; use the release of kraft-bridge that wrote the file"
        );
        self.evidence.push(Recording {
            broker_id,
            time: offsets.time.clone(),
            digest: format!("{:x}", Sha256::digest(&bytes)),
        });
        let earlier = self.brokers.insert(broker_id, offsets);
        ensure!(
            earlier.is_none(),
            "duplicate file for broker {broker_id}; pass only the one that was recorded after the last \
             shutdown"
        );
        Ok(())
    }

    /// Fails if a file names another cluster.
    pub(super) fn check_cluster(&self, expected: Option<&str>) -> anyhow::Result<()> {
        for (broker_id, offsets) in &self.brokers {
            if let (Some(found), Some(expected)) = (offsets.cluster_id.as_deref(), expected)
                && found != expected
            {
                bail!(
                    "the offsets file of broker {broker_id} belongs to cluster {found}, but --from is \
                     cluster {expected}"
                );
            }
        }
        Ok(())
    }
}

fn files(path: &Path) -> anyhow::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
    let mut files = entries.collect::<anyhow::Result<Vec<_>>>()?;
    files.retain(|file| file.to_string_lossy().ends_with(OFFSETS_SUFFIX));
    ensure!(
        !files.is_empty(),
        "the directory contains no *{OFFSETS_SUFFIX}; copy the files from \
         `kraft-bridge step record-offsets` into it"
    );
    Ok(files)
}
