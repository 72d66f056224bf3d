//! Detects files of the plan that were edited while `apply` was paused.

use std::fs;

use anyhow::{Context, ensure};
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Launch, Scope};
use kraft_bridge_plan::{Replaced, Stage, quoted};

use super::{Driver, files, operations};

impl Driver<'_> {
    /// Keeps a copy of the file that each node is started with.
    pub(super) fn keep_started_files(&self, launches: &[Launch]) -> anyhow::Result<()> {
        for service in self.services(launches)? {
            let copy = self.plan.started_with(service.node.id);
            atomic_file::replace_with_mode(&copy, &files::read(&service.config)?, FILE_MODE)?;
        }
        Ok(())
    }

    /// Checks the plan again if a file was edited since it last passed, or if the record of that is lost.
    ///
    /// # Errors
    ///
    /// Fails if there are blockers, or if a node is running with an earlier version of its file: the edit would take
    /// effect, untested, at some later restart. The changes of `plan --refresh` are exempt.
    pub(super) fn check_edits(&mut self) -> anyhow::Result<()> {
        let (plan, path) = (self.plan, files::checked_digest(self.plan));
        let checked = if_exists(fs::read_to_string(&path)).map_err(FileError::at(&path, "read"))?;
        let digest = files::config_digest(plan)?;
        // A plan that has not started runs `preflight` as its first step.
        if checked.map_or(!plan.started().exists(), |checked| checked == digest) {
            return Ok(());
        }
        let seen = self.observer.observe(Scope::Nodes);
        let launches = self.position()?.running.into_values();
        // The other nodes restart again, and are compared with their next file then.
        for launch in launches.filter(|launch| launch.stage == Stage::Final && seen.is_running(launch.node)) {
            let file = plan.config(self.node(launch.node)?, launch.stage);
            let copy = plan.started_with(launch.node);
            let replaced = Replaced::load(plan, launch.node)?;
            ensure!(
                !copy.exists()
                    || replaced.explains(Document::load(&copy)?.values(), Document::load(&file)?.values()),
                "node {} is running with an earlier version of {}; restore that with `cp {} {}`, and make the change \
                 after the migration. If the node has not become ready since its start, stop it instead",
                launch.node,
                file.display(),
                quoted(&copy),
                quoted(&file)
            );
        }
        operations::preflight(plan, &mut self.console.findings)
            .context("files of the plan were edited, or have not been checked")
    }
}
