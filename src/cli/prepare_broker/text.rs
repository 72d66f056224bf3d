//! The answers of `prepare-broker` for people: counts where there are thousands.

use std::fmt;

use kraft_bridge_raft::storage::file_names::{LEADER_EPOCHS, METADATA_PARTITION, PARTITION_METADATA};

use super::{PlanAnswer, UndoAnswer};
use crate::broker_dir::{ASIDE_PREFIX, Change, DirectoryPlan, HIGH_WATERMARKS, Step};
use crate::cli::findings::{FindingsText, blockers};

impl fmt::Display for PlanAnswer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "broker {} of cluster {}", self.node_id, self.cluster_id)?;
        for directory in &self.plan.directories {
            write_directory(f, directory)?;
        }
        writeln!(f)?;
        write!(f, "{}", FindingsText(&self.plan.findings))?;
        let blockers = blockers(&self.plan.findings);
        match () {
            () if blockers > 0 => writeln!(f, "{blockers} blockers: nothing was changed"),
            () if self.dual_write => writeln!(
                f,
                "the online migration has reached dual write, so --apply is not needed; start the broker with this file \
                 unless it already uses it"
            ),
            () if self.cluster_is_running => writeln!(
                f,
                "preview of a running cluster: nothing was changed; --apply needs the broker stopped"
            ),
            () if self.plan.is_empty() => writeln!(f, "nothing to do"),
            () if self.applied && self.plan.restores_strays => writeln!(
                f,
                "done; keep the controllers as they are. Before any broker starts, run this on every other broker, and then \
                 prepare-broker --check-offsets on all of them"
            ),
            () if self.applied => writeln!(f, "done; --undo restores what was there"),
            () => writeln!(f, "nothing was changed yet: --apply does it"),
        }
    }
}

impl fmt::Display for UndoAnswer {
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
        for left in &self.undone.left {
            writeln!(
                f,
                "{}: `migrate` wrote it; remove it, and bootstrap.checkpoint beside it, before the old Kafka starts",
                left.display()
            )?;
        }
        writeln!(f, "everything is as it was before --apply")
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
    for Step { file, change } in &directory.steps {
        match change {
            Change::Write { .. } if file.ends_with(PARTITION_METADATA) => ids += 1,
            Change::Write { .. } if file == HIGH_WATERMARKS => {
                writeln!(f, "  write {file}: high watermarks of restored replicas")?;
            }
            Change::Write { after, .. } => writeln!(f, "  write {file}: {after}")?,
            Change::SetAside { .. } if is_in_replica(file) && file.ends_with(LEADER_EPOCHS) => epochs += 1,
            Change::SetAside { .. } if is_in_replica(file) => indexes += 1,
            Change::SetAside { .. } => set_aside += 1,
            Change::Discard { .. } => discarded += 1,
            Change::Restore { to, end_offset } => {
                writeln!(f, "  restore {to} with log end offset {end_offset} from {file}")?;
            }
            Change::RemoveDirectory => writeln!(f, "  remove {file} when its files are set aside")?,
        }
    }
    if set_aside > 0 {
        writeln!(
            f,
            "  set aside {set_aside} files of an earlier start in KRaft mode: {ASIDE_PREFIX}…"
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
            "  set aside preallocated indexes, which Kafka rebuilds (files: {indexes})"
        )?;
    }
    if epochs > 0 {
        writeln!(
            f,
            "  set aside {LEADER_EPOCHS} where the last batch has message format v0 or v1 (replicas: {epochs})"
        )?;
    }
    if ids > 0 {
        writeln!(
            f,
            "  write {PARTITION_METADATA} with the topic's id into {ids} replicas"
        )?;
    }
    Ok(())
}
