//! `kraft-bridge tool completions`

use clap::Args;
use clap_complete::Shell;
use kraft_bridge_terminal::Output;
use serde::Serialize;

use super::{Outcome, help};

/// Print a shell completion script.
#[derive(Debug, Args)]
pub(crate) struct Completions {
    /// The shell that will load the script.
    shell: Shell,
}

#[derive(Serialize, derive_more::Display)]
struct CompletionsOutput {
    script: String,
}

impl Completions {
    pub(super) fn run(&self, out: &mut Output) -> anyhow::Result<Outcome> {
        let mut script = Vec::new();
        clap_complete::generate(self.shell, &mut help::command(), "kraft-bridge", &mut script);
        let script = String::from_utf8(script)?;
        out.print(&CompletionsOutput { script })?;
        Ok(Outcome::Done)
    }
}
