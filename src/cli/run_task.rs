//! `kraft-bridge run-task`

use std::io::{self, IsTerminal, Write};

use anyhow::{Context, ensure};
use clap::Args;
use kraft_bridge_node::host;
use kraft_bridge_node::task::{Request, probe};

use super::Outcome;

/// Run one step of `apply` on a node's host.
///
/// `apply` runs this command itself, through SSH, Ansible or --node-hook, or prints it for you. It reads a request
/// from stdin, which contains all the files that it needs, and prints the response as one line of JSON. Run it as
/// Kafka's user or as root.
///
/// Exit status: 0 if a response was printed, even if it reports a failure; 2 if the request is invalid.
#[derive(Debug, Args)]
pub(crate) struct RunTask {
    /// Send this text to the clients of the listening socket on stdin. A task starts this process.
    #[arg(long, hide = true, value_name = "GREETING")]
    probe: Option<String>,
    /// Run a task for systemd, which needs no plan.
    #[arg(long, hide = true)]
    host: bool,
}

impl RunTask {
    pub(crate) fn run(self) -> anyhow::Result<Outcome> {
        if let Some(greeting) = self.probe {
            probe::serve(greeting)?;
            return Ok(Outcome::Done);
        }
        ensure!(
            !io::stdin().is_terminal(),
            "stdin is a terminal; redirect it from the request file that `kraft-bridge apply` names"
        );
        if self.host {
            writeln!(
                io::stdout(),
                "{}",
                serde_json::to_string(&host::run(io::stdin().lock())?)?
            )?;
            return Ok(Outcome::Done);
        }
        let request: Request = serde_json::from_reader(io::stdin().lock()).context(
            "stdin is not a request of this kraft-bridge build; pass the file that `apply` wrote unchanged, and \
             install the same build on all hosts",
        )?;
        let response = serde_json::to_string(&request.run(crate::apply::BUILD)?)?;
        writeln!(io::stdout(), "{response}")?;
        Ok(Outcome::Done)
    }
}
