//! `kraft-bridge tool verify-report`

use std::path::PathBuf;

use clap::Args;
use kraft_bridge_terminal::Output;

use super::Outcome;
use crate::report::{PrivateKey, PublicKey};
use crate::workflows::verify_report::{sign_report, verify_report};

/// Check or add the signature of a report of `apply` or `verify`.
///
/// Exit status: 0 if the signature is valid, 1 if the report is modified, unsigned or signed with another
/// key, 2 if the file is not a report.
#[derive(Debug, Args)]
pub(crate) struct VerifyReport {
    /// The report, as JSON or HTML.
    file: PathBuf,
    /// Public key (PEM) of the expected signer.
    #[arg(long, value_name = "PUBLIC.pem")]
    key: Option<PathBuf>,
    /// First sign the unsigned report, in place, with this Ed25519 private key (PEM).
    #[arg(long, value_name = "PRIVATE.pem", conflicts_with = "key")]
    sign: Option<PathBuf>,
    /// Also write the report and its signature as an HTML page, unless the signature is invalid.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

impl VerifyReport {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let key = match &self.sign {
            Some(private) => Some(sign_report(&self.file, &PrivateKey::read(private)?)?),
            None => self.key.as_deref().map(PublicKey::read).transpose()?,
        };
        let output = verify_report(&self.file, key, self.html.as_deref())?;
        out.print(&output)?;
        Ok(Outcome::from_success(output.is_verified))
    }
}
