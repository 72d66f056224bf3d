//! Text output of `revert-broker`.

use std::fmt;

use kraft_bridge_diagnostics::count_blockers;
use kraft_bridge_log_dir::revert::{DirectorySummary, Stage, size_text};
use kraft_bridge_protocol::text::{counted, short_list};
use kraft_bridge_raft::storage::file_names::ASIDE_PREFIX;
use kraft_bridge_terminal::{Diagnostic, FindingsText, Terminal};

use super::{RevertOutput, UndoOutput};

impl fmt::Display for RevertOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let terminal = Terminal::stdout();
        let (node, cluster, release) = (self.node_id, &self.cluster_id, self.release);
        let heading = format!("broker {node} of cluster {cluster}, for Kafka {release} in ZooKeeper mode");
        writeln!(f, "{}", terminal.paragraph(&heading))?;
        for directory in &self.directories {
            f.write_str(&terminal.paragraph(&format!("{}:", directory.path.display())))?;
            for step in steps(directory) {
                writeln!(f, "  {}", terminal.wrap(&step, 2, 4))?;
            }
            writeln!(f)?;
        }
        FindingsText::new(&self.findings).fmt(f)?;
        if let Some(backups) = self.backups.as_ref().filter(|backups| backups.files > 0) {
            let (files, size) = (
                counted(backups.files, "file is", "files are"),
                size_text(backups.bytes),
            );
            f.write_str(&terminal.paragraph(&format!(
                "{files} set aside ({size}). Remove them once the cluster is verified in ZooKeeper mode:"
            )))?;
            // Not wrapped, so that it can be copied.
            writeln!(f, "  {}\n", backups.remove_command)?;
        }
        Ok(())
    }
}

impl RevertOutput {
    /// Returns the result and the next step of a manual revert.
    pub fn conclusion(&self) -> Diagnostic {
        let is_interrupted = self.directories.iter().any(|it| it.stage == Stage::InProgress);
        match count_blockers(&self.findings) {
            blockers @ 1.. => Diagnostic::blocked(blockers),
            0 if self.backups.is_some() => Diagnostic::ok(
                "the broker is ready for ZooKeeper mode; --undo restores its directories until it starts",
            )
            .line("next", "start it once every broker is reverted"),
            0 if is_interrupted => {
                Diagnostic::warning("an earlier run was interrupted, and the broker cannot start").line(
                    "next",
                    "use --apply to finish the revert, or --undo to return to KRaft mode",
                )
            }
            0 if self.cluster_is_running => Diagnostic::ok(
                "preview of a live cluster; nothing was changed. --apply requires the broker to be stopped, and \
                 the exports of stopped controllers",
            ),
            0 => Diagnostic::ok("no blockers; nothing was changed")
                .line("next", "use --apply to make these changes"),
        }
    }
}

impl fmt::Display for UndoOutput {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        FindingsText::new(&self.findings).fmt(f)?;
        let node = self.node_id;
        let conclusion = match (self.findings.len(), self.directories.len()) {
            (0, 0) => Diagnostic::ok(format!("broker {node}: nothing to undo")),
            (0, restored) => {
                let restored = counted(restored, "log directory", "log directories");
                Diagnostic::ok(format!("broker {node}: restored {restored} for KRaft mode"))
            }
            (blockers, _) => Diagnostic::blocked(blockers),
        };
        conclusion.fmt(f)
    }
}

/// Describes the changes to a directory, one per line.
fn steps(directory: &DirectorySummary) -> Vec<String> {
    if directory.stage == Stage::Reverted {
        return vec!["already reverted".to_owned()];
    }
    let mut lines = Vec::new();
    if directory.converted_segments > 0 {
        let segments = counted(directory.converted_segments, "segment", "segments");
        let size = size_text(directory.converted_bytes);
        lines.push(format!("convert {segments} of the coordinators' topics ({size})"));
    }
    if directory.files_set_aside > 0 {
        let files = counted(directory.files_set_aside, "file", "files");
        lines.push(format!("move {files} aside, to {ASIDE_PREFIX}…"));
    }
    if !directory.removed_directories.is_empty() {
        let names = short_list(&directory.removed_directories);
        lines.push(format!("remove {names} after moving the files aside"));
    }
    lines.push("write meta.properties with version 0".to_owned());
    lines
}
