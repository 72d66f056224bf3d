//! Text output of `prepare-broker`. Per-replica steps are summarized as counts.

use std::fmt;

use kraft_bridge_diagnostics::count_blockers;
use kraft_bridge_log_dir::{DirectoryPlan, FileChange, FileStep, HIGH_WATERMARKS};
use kraft_bridge_protocol::text::counted;
use kraft_bridge_raft::storage::file_names::{
    ASIDE_PREFIX, LEADER_EPOCHS, METADATA_PARTITION, PARTITION_METADATA,
};
use kraft_bridge_terminal::{Diagnostic, FindingsText, Terminal};

use super::{PrepareOutput, UndoOutput};

impl fmt::Display for PrepareOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let terminal = Terminal::stdout();
        let heading = format!("broker {} of cluster {}", self.node_id, self.cluster_id);
        writeln!(f, "{}", terminal.paragraph(&heading))?;
        for directory in &self.plan.directories {
            let replicas = counted(directory.replicas, "replica", "replicas");
            f.write_str(&terminal.paragraph(&format!("{}: {replicas}", directory.path.display())))?;
            for step in steps(directory) {
                writeln!(f, "  {}", terminal.wrap(&step, 2, 4))?;
            }
            writeln!(f)?;
        }
        FindingsText::new(&self.plan.findings).fmt(f)?;
        self.conclusion().fmt(f)
    }
}

impl PrepareOutput {
    /// Returns the result and the next step.
    fn conclusion(&self) -> Diagnostic {
        let blockers = count_blockers(&self.plan.findings);
        if blockers > 0 {
            Diagnostic::blocked(blockers).line("next", "fix the errors above, then run prepare-broker again")
        } else if self.failed_check {
            Diagnostic::error("the broker is not prepared; do not start it in KRaft mode")
                .line("next", "use --apply to make these changes")
        } else if self.dual_write {
            let next = "start the broker with this file unless it already uses it";
            Diagnostic::ok("the online migration has reached dual write, so --apply is not needed")
                .line("next", next)
        } else if self.cluster_is_running {
            Diagnostic::ok(
                "preview of a live cluster; nothing was changed. --apply requires the broker to be stopped",
            )
        } else if self.plan.is_empty() {
            Diagnostic::ok("nothing to do")
        } else if self.applied && self.plan.restores_strays {
            Diagnostic::ok("restored the stray directories").line(
                "next",
                "leave the controllers unchanged. Before starting any broker, run this command on every \
                 other broker, then run `prepare-broker --check-offsets` on all of them",
            )
        } else if self.applied {
            Diagnostic::ok("the broker is prepared for KRaft mode; --undo reverts the changes")
        } else {
            Diagnostic::ok("no blockers; nothing was changed")
                .line("next", "use --apply to make these changes")
        }
    }
}

impl fmt::Display for UndoOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for directory in &self.undone.directories {
            let steps = counted(directory.steps.len(), "step", "steps");
            let undone = format!("{}: {steps} undone", directory.path.display());
            f.write_str(&Terminal::stdout().paragraph(&undone))?;
        }
        for kept in &self.undone.kept {
            let warning = Diagnostic::warning(format!("{} was written by `migrate`", kept.display()));
            let fix = "remove it and the bootstrap.checkpoint next to it before starting the old Kafka";
            warning.line("fix", fix).fmt(f)?;
        }
        let headline = format!("broker {}: all changes of --apply were reverted", self.node_id);
        write!(f, "{}", Diagnostic::ok(headline))
    }
}

fn is_in_replica(file: &str) -> bool {
    file.split_once('/')
        .is_some_and(|(directory, _)| directory != METADATA_PARTITION)
}

/// Describes the steps of a directory, one per line.
fn steps(directory: &DirectoryPlan) -> Vec<String> {
    if directory.steps.is_empty() {
        return vec!["nothing to do".to_owned()];
    }
    let mut lines = Vec::new();
    let [mut ids, mut set_aside, mut epochs, mut indexes, mut discarded] = [0_u64; 5];
    for FileStep { file, change } in &directory.steps {
        match change {
            FileChange::Write { .. } if file.ends_with(PARTITION_METADATA) => ids += 1,
            FileChange::Write { .. } if file == HIGH_WATERMARKS => {
                lines.push(format!("write {file}: high watermarks of restored replicas"))
            }
            FileChange::Write { after, .. } => lines.push(format!("write {file}: {after}")),
            FileChange::SetAside { .. } if is_in_replica(file) && file.ends_with(LEADER_EPOCHS) => {
                epochs += 1
            }
            FileChange::SetAside { .. } if is_in_replica(file) => indexes += 1,
            FileChange::SetAside { .. } => set_aside += 1,
            FileChange::Discard { .. } => discarded += 1,
            FileChange::Restore { to, end_offset } => lines.push(format!(
                "restore {to} with log end offset {end_offset} from {file}"
            )),
            FileChange::RemoveDirectory => lines.push(format!("remove {file} after moving its files aside")),
        }
    }
    let files = |count: u64| (count > 0).then(|| counted(count, "file", "files"));
    let replicas = |count: u64| (count > 0).then(|| counted(count, "replica", "replicas"));
    let summaries = [
        files(set_aside)
            .map(|n| format!("move {n} from an earlier start in KRaft mode aside, to {ASIDE_PREFIX}…")),
        replicas(discarded).map(|n| format!("discard the empty replicas that strays replace ({n})")),
        files(indexes).map(|n| format!("move aside preallocated indexes, which Kafka rebuilds ({n})")),
        replicas(epochs).map(|n| {
            format!("move aside {LEADER_EPOCHS} where the last batch has message format v0 or v1 ({n})")
        }),
        replicas(ids).map(|n| format!("write {PARTITION_METADATA} with the topic id to {n}")),
    ];
    lines.extend(summaries.into_iter().flatten());
    lines
}
