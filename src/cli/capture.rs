//! `kraft-bridge step capture`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_migration::capture::file::SecretsMode;
use kraft_bridge_network::random_bytes;
use kraft_bridge_observe::source::{Source, passphrase};
use kraft_bridge_terminal::Output;

use super::Outcome;
use super::source::SourceArgs;
use crate::workflows::capture::capture;

/// Save a cluster's ZooKeeper metadata to a file.
///
/// Other commands accept the file as --from, on any host and without access to ZooKeeper. It contains
/// credentials unless you pass --without-secrets; protect them with --encrypt-with.
///
/// Exits with 1 if znodes could not be read. The file is written, but cannot be migrated.
#[derive(Debug, Args)]
pub(crate) struct Capture {
    /// File to create; must not exist.
    #[arg(long, value_name = "FILE")]
    output: PathBuf,
    /// Omit SCRAM credentials and passwords. Such a capture can be inspected but not migrated.
    #[arg(long, conflicts_with = "encrypt_with")]
    without_secrets: bool,
    /// Encrypt the capture with the passphrase on the first line of this file.
    #[arg(long, value_name = "FILE")]
    encrypt_with: Option<PathBuf>,
    #[command(flatten)]
    source: SourceArgs,
}

impl Capture {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let encrypt_with = self.encrypt_with.as_deref().map(passphrase).transpose()?;
        let secrets = match &encrypt_with {
            Some(passphrase) => SecretsMode::Encrypted {
                passphrase,
                salt: random_bytes()?,
            },
            None if self.without_secrets => SecretsMode::Redacted,
            None => SecretsMode::Included,
        };
        let output = capture(&Source::from(&self.source), &self.output, secrets)?;
        out.print(&output)?;
        Ok(Outcome::from_success(output.unreadable.is_empty()))
    }
}
