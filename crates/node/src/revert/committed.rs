//! Chooses the export that contains every committed record.

use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::{FileError, list_names};
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_migration::parity::KraftInput;
use kraft_bridge_protocol::{NodeId, OffsetAndEpoch, Timestamp};

use super::export::{MetadataExport, SUFFIX, invalid};

/// The metadata of the most up-to-date log among a majority of the voters. Any majority has a member that holds
/// all committed records, and an election would choose that log too.
#[derive(Debug)]
pub struct CommittedMetadata {
    /// The cluster id in the exports.
    pub cluster_id: String,
    /// The controller whose export was chosen.
    pub controller: NodeId,
    /// The path of that export.
    pub path: PathBuf,
    /// The end of its log.
    pub end: OffsetAndEpoch,
    /// The time at which it was written.
    pub time: Timestamp,
    /// True if any controller was running during its export.
    pub is_live: bool,
    /// The time of the last record; `None` if the log has only a snapshot.
    pub last_record_time: Option<Timestamp>,
    replay: Replay,
}

impl CommittedMetadata {
    /// Reads the exports in `directory`.
    ///
    /// # Errors
    ///
    /// Fails if an export is invalid, if they belong to different clusters, or if they are not from a majority.
    pub fn load(directory: &Path) -> anyhow::Result<CommittedMetadata> {
        let names = list_names(directory).map_err(FileError::at(directory, "list"));
        let names = names.context("--from must be the directory that `export-metadata` wrote to")?;
        let names = names.iter().filter(|name| name.ends_with(SUFFIX)).sorted();
        let load = |path: PathBuf| Ok((MetadataExport::load(&path)?, path));
        let exports: anyhow::Result<Vec<_>> = names.map(|name| load(directory.join(name))).collect();
        let (exports, paths): (Vec<MetadataExport>, Vec<PathBuf>) = exports?.into_iter().unzip();
        let index = choose(&exports).with_context(|| directory.display().to_string())?;
        let (export, path) = (&exports[index], paths[index].clone());
        Ok(CommittedMetadata {
            cluster_id: export.cluster_id.clone(),
            controller: export.controller,
            end: export.end(),
            time: export.time,
            last_record_time: export.last_record_time,
            is_live: exports.iter().any(|export| export.is_live),
            replay: export.replay().with_context(|| invalid(&path))?,
            path,
        })
    }

    /// Returns the metadata.
    pub fn image(&self) -> &MetadataImage {
        self.replay.image()
    }

    /// Returns the KRaft side of a comparison.
    pub fn input(&self) -> KraftInput<'_> {
        KraftInput {
            replay: &self.replay,
            target: "the controllers' logs",
            cluster_id: Some(&self.cluster_id),
            end: self.end,
            is_live: false,
        }
    }

    /// Fails unless the metadata is final.
    ///
    /// # Errors
    ///
    /// Fails if a controller was running during its export.
    pub fn require_stopped(&self) -> anyhow::Result<()> {
        ensure!(
            !self.is_live,
            "{}: a controller was running during its export, which may therefore lack committed records; stop \
             all brokers and controllers, and run `kraft-bridge step export-metadata` again on every controller",
            self.path.parent().unwrap_or(&self.path).display()
        );
        Ok(())
    }
}

/// Returns the index of the most up-to-date export.
fn choose(exports: &[MetadataExport]) -> anyhow::Result<usize> {
    let newest = exports.iter().position_max_by_key(|export| export.end());
    let newest =
        newest.context("no export was found; run `kraft-bridge step export-metadata` on every controller")?;
    let clusters = exports
        .iter()
        .map(|export| &export.cluster_id)
        .unique()
        .collect_vec();
    ensure!(
        clusters.len() == 1,
        "the exports belong to different clusters ({}); remove those of the other cluster",
        clusters.iter().join(", ")
    );
    let voters = &exports[newest].voters;
    let is_exported = |voter: &&NodeId| exports.iter().any(|export| export.controller == **voter);
    let (exported, missing): (Vec<&NodeId>, Vec<&NodeId>) = voters.iter().partition(is_exported);
    ensure!(
        exported.len() > voters.len() / 2,
        "the exports are from {} of {} voters, which is not a majority, so they may lack committed records; run \
         `kraft-bridge step export-metadata` on the other controllers ({})",
        exported.len(),
        voters.len(),
        missing.iter().join(", ")
    );
    Ok(newest)
}

#[cfg(test)]
mod tests {
    use kraft_bridge_protocol::{Epoch, Offset};

    use super::*;

    /// Returns the export of one of the voters 1 to 3.
    fn export(controller: i32, epoch: i32, offset: i64) -> MetadataExport {
        let end = OffsetAndEpoch {
            epoch: Epoch(epoch),
            offset: Offset(offset),
        };
        let image = MetadataImage::default();
        let mut export = MetadataExport::new("c", NodeId(controller), &image, end, Timestamp(0)).unwrap();
        export.voters = [1, 2, 3].map(NodeId).to_vec();
        export
    }

    #[test]
    fn later_epoch_wins_over_longer_log() {
        assert_eq!(
            choose(&[export(1, 4, 90), export(2, 5, 80), export(3, 5, 79)]).unwrap(),
            1
        );
    }

    #[test]
    fn majority_of_distinct_voters_is_required() {
        assert!(choose(&[export(1, 4, 90), export(3, 4, 90)]).is_ok());
        for other in [1, 7] {
            let error = choose(&[export(1, 4, 90), export(other, 4, 90)]).unwrap_err();
            assert!(error.to_string().contains("other controllers (2, 3)"), "{error}");
        }
        assert!(choose(&[]).is_err());
    }

    #[test]
    fn exports_of_two_clusters_are_rejected() {
        let mut other = export(2, 4, 90);
        other.cluster_id = "other".to_owned();
        let error = choose(&[export(1, 4, 90), other]).unwrap_err();
        assert!(error.to_string().contains("different clusters"), "{error}");
    }

    #[test]
    fn one_running_controller_makes_the_metadata_live() {
        let directory = tempfile::tempdir().unwrap();
        let mut running = export(2, 4, 80);
        running.is_live = true;
        export(1, 4, 90).write_into(directory.path()).unwrap();
        running.write_into(directory.path()).unwrap();
        let metadata = CommittedMetadata::load(directory.path()).unwrap();
        assert_eq!(metadata.controller, NodeId(1));
        assert!(metadata.require_stopped().is_err());
    }
}
