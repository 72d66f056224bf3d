//! `kraft-bridge relay`

use std::io::{self, IsTerminal};

use anyhow::{Context, ensure};
use clap::Args;

use super::Outcome;

/// Open connections in a container network for another kraft-bridge process.
///
/// kraft-bridge runs this command itself, in a temporary container. It uses stdin and stdout, listens on no port,
/// and exits when stdin ends.
#[derive(Debug, Args)]
pub(crate) struct Relay {}

impl Relay {
    pub(crate) fn run(self) -> anyhow::Result<Outcome> {
        ensure!(
            !io::stdin().is_terminal(),
            "stdin is a terminal; only kraft-bridge itself runs this command"
        );
        kraft_bridge_tunnel::relay().context("cannot serve a tunnel on stdin and stdout")?;
        Ok(Outcome::Done)
    }
}
