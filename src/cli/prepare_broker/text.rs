//! Text output of `prepare-broker`. Per-replica steps are summarized as counts.

use std::fmt;

use kraft_bridge_raft::storage::file_names::{LEADER_EPOCHS, METADATA_PARTITION, PARTITION_METADATA};

use super::{PrepareOutput, UndoOutput};
use crate::broker_dir::{ASIDE_PREFIX, DirectoryPlan, FileChange, FileStep, HIGH_WATERMARKS};
use crate::cli::findings::FindingsText;
use crate::workflows::accept::count_blockers;

impl fmt::Display for PrepareOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "broker {} of cluster {}", self.node_id, self.cluster_id)?;
        for directory in &self.plan.directories {
            write_directory(f, directory)?;
        }
        writeln!(f)?;
        write!(f, "{}", FindingsText(&self.plan.findings))?;
        let blockers = count_blockers(&self.plan.findings);
        match () {
            () if blockers > 0 => writeln!(f, "{blockers} blockers; nothing was changed"),
            () if self.dual_write => writeln!(
                f,
                "the online migration has reached dual write, so --apply is not needed; start the broker \
                 with this file unless it already uses it"
            ),
            () if self.cluster_is_running => writeln!(
                f,
                "preview of a live cluster; nothing was changed. --apply requires the broker to be stopped"
            ),
            () if self.plan.is_empty() => writeln!(f, "nothing to do"),
            () if self.applied && self.plan.restores_strays => writeln!(
                f,
                "done; leave the controllers unchanged. Before starting any broker, run this command on \
                 every other broker, then run prepare-broker --check-offsets on all of them"
            ),
            () if self.applied => writeln!(f, "done; use --undo to revert the changes"),
            () => writeln!(f, "nothing was changed; use --apply to make these changes"),
        }
    }
}

impl fmt::Display for UndoOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "broker {}", self.node_id)?;
        for directory in &self.undone.directories {
            writeln!(
                f,
                "{}: {} steps undone",
                directory.path.display(),
                directory.steps.len()
            )?;
        }
        for kept in &self.undone.kept {
            writeln!(
                f,
                "{}: written by `migrate`; remove it and the bootstrap.checkpoint next to it before \
                 starting the old Kafka",
                kept.display()
            )?;
        }
        writeln!(f, "all changes of --apply were reverted")
    }
}

fn is_in_replica(file: &str) -> bool {
    file.split_once('/')
        .is_some_and(|(directory, _)| directory != METADATA_PARTITION)
}

fn write_directory(f: &mut fmt::Formatter<'_>, directory: &DirectoryPlan) -> fmt::Result {
    writeln!(f)?;
    writeln!(f, "{}: {} replicas", directory.path.display(), directory.replicas)?;
    if directory.steps.is_empty() {
        return writeln!(f, "  nothing to do");
    }
    let (mut ids, mut set_aside, mut epochs, mut indexes, mut discarded) = (0, 0, 0, 0, 0);
    for FileStep { file, change } in &directory.steps {
        match change {
            FileChange::Write { .. } if file.ends_with(PARTITION_METADATA) => ids += 1,
            FileChange::Write { .. } if file == HIGH_WATERMARKS => {
                writeln!(f, "  write {file}: high watermarks of restored replicas")?;
            }
            FileChange::Write { after, .. } => writeln!(f, "  write {file}: {after}")?,
            FileChange::SetAside { .. } if is_in_replica(file) && file.ends_with(LEADER_EPOCHS) => {
                epochs += 1
            }
            FileChange::SetAside { .. } if is_in_replica(file) => indexes += 1,
            FileChange::SetAside { .. } => set_aside += 1,
            FileChange::Discard { .. } => discarded += 1,
            FileChange::Restore { to, end_offset } => {
                writeln!(f, "  restore {to} with log end offset {end_offset} from {file}")?;
            }
            FileChange::RemoveDirectory => writeln!(f, "  remove {file} after moving its files aside")?,
        }
    }
    if set_aside > 0 {
        writeln!(
            f,
            "  move {set_aside} files from an earlier start in KRaft mode aside, to {ASIDE_PREFIX}…"
        )?;
    }
    if discarded > 0 {
        writeln!(
            f,
            "  discard the empty replicas that strays replace (replicas: {discarded})"
        )?;
    }
    if indexes > 0 {
        writeln!(
            f,
            "  move aside preallocated indexes, which Kafka rebuilds (files: {indexes})"
        )?;
    }
    if epochs > 0 {
        writeln!(
            f,
            "  move aside {LEADER_EPOCHS} where the last batch has message format v0 or v1 (replicas: \
             {epochs})"
        )?;
    }
    if ids > 0 {
        writeln!(
            f,
            "  write {PARTITION_METADATA} with the topic id to {ids} replicas"
        )?;
    }
    Ok(())
}
