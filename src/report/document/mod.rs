//! The report file: plain JSON, a signed JSON envelope, or either one embedded in an HTML page.
//!
//! ```text
//! verify --json                 {"schemaVersion": 2, …}
//! verify --json --sign KEY      {"report": {"schemaVersion": 2, …}, "signature": {…}}
//! verify --html PAGE            either of them, in the element that starts with `html::DATA_BEGIN`
//! apply                         {"kind": "migration", "schemaVersion": 2, …}, and its page
//! ```
//!
//! The format is documented in `docs/reference/parity-report.md` and `docs/reference/parity-report.schema.json`.

mod kinds;

use std::fmt;

use kraft_bridge_migration::parity::SCHEMA_VERSION;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

pub(crate) use self::kinds::{Report, ReportRef};
use super::canonical::canonical;
use super::signature::{PrivateKey, PublicKey, Signature, SignatureError};
use super::text::ReportText;

/// A report, optionally signed, to be written as JSON or text.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum ReportDocument<'a> {
    /// An unsigned report.
    Plain(ReportRef<'a>),
    /// A report with its signature.
    Signed {
        report: ReportRef<'a>,
        signature: Signature,
    },
}

impl<'a> ReportDocument<'a> {
    /// Wraps `report`, and signs it if `key` is given.
    ///
    /// # Errors
    ///
    /// Fails if the report cannot be serialized as JSON.
    pub(crate) fn new(
        report: impl Into<ReportRef<'a>>,
        key: Option<&PrivateKey>,
    ) -> Result<ReportDocument<'a>, serde_json::Error> {
        let report = report.into();
        Ok(match key {
            None => ReportDocument::Plain(report),
            Some(key) => ReportDocument::Signed {
                report,
                signature: key.sign(&canonical(&serde_json::to_string(&report)?)?),
            },
        })
    }

    /// Returns the report.
    pub(super) fn report(&self) -> ReportRef<'a> {
        match self {
            ReportDocument::Plain(report) | ReportDocument::Signed { report, .. } => *report,
        }
    }

    /// Returns the signature, if any.
    pub(super) fn signature(&self) -> Option<&Signature> {
        match self {
            ReportDocument::Plain(_) => None,
            ReportDocument::Signed { signature, .. } => Some(signature),
        }
    }
}

impl fmt::Display for ReportDocument<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.report() {
            ReportRef::Parity(report) => ReportText(report).fmt(f),
            ReportRef::Migration(report) => report.fmt(f),
        }
    }
}

/// Failure to parse a report.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ParseReportError {
    /// The text is not JSON, or does not match the report schema.
    #[error("not a parity report: {0}")]
    Json(#[from] serde_json::Error),
    /// The report has an unsupported schema version.
    #[error(
        "the report has schema version {version}, but this kraft-bridge reads only version \
         {SCHEMA_VERSION}; use kraft-bridge {tool_version}, which wrote it"
    )]
    Schema { version: u64, tool_version: String },
}

/// A report parsed from JSON.
#[derive(Debug)]
pub(crate) struct ParsedReport {
    /// The report.
    pub(crate) report: Report,
    /// The signature; `None` if the report is unsigned.
    pub(crate) signature: Option<Signature>,
    canonical: String,
}

/// The field that distinguishes a signed envelope from a plain report.
#[derive(Deserialize)]
struct Outline<'a> {
    #[serde(borrow)]
    report: Option<&'a RawValue>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Envelope<'a> {
    #[serde(borrow)]
    report: &'a RawValue,
    signature: Signature,
}

/// The fields that every schema version has.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Version {
    /// `None` for a parity report.
    kind: Option<String>,
    schema_version: u64,
    #[serde(default)]
    tool_version: String,
}

impl ParsedReport {
    /// Parses a plain report or a signed envelope.
    ///
    /// # Errors
    ///
    /// [`ParseReportError`] if the JSON is not a report of a supported version.
    pub(crate) fn from_json(json: &str) -> Result<ParsedReport, ParseReportError> {
        let outline: Outline<'_> = serde_json::from_str(json)?;
        let (report, signature) = if outline.report.is_some() {
            let envelope: Envelope<'_> = serde_json::from_str(json)?;
            (envelope.report.get(), Some(envelope.signature))
        } else {
            (json, None)
        };
        let version: Version = serde_json::from_str(report)?;
        if version.schema_version != u64::from(SCHEMA_VERSION) {
            return Err(ParseReportError::Schema {
                version: version.schema_version,
                tool_version: version.tool_version,
            });
        }
        Ok(ParsedReport {
            report: match version.kind.as_deref() {
                Some("migration") => Report::Migration(serde_json::from_str(report)?),
                _ => Report::Parity(serde_json::from_str(report)?),
            },
            signature,
            canonical: canonical(report)?,
        })
    }

    /// Verifies the signature and returns the signer's key; `None` if the report is unsigned.
    ///
    /// # Errors
    ///
    /// [`SignatureError`] if the signature is invalid.
    pub(crate) fn signer(&self) -> Result<Option<PublicKey>, SignatureError> {
        let checked = self.signature.as_ref().map(|it| it.verify(&self.canonical));
        checked.transpose()
    }

    /// Returns the report as a document that can be written again.
    pub(crate) fn document(&self) -> ReportDocument<'_> {
        match &self.signature {
            None => ReportDocument::Plain(self.report.view()),
            Some(signature) => ReportDocument::Signed {
                report: self.report.view(),
                signature: signature.clone(),
            },
        }
    }
}

#[cfg(test)]
mod tests;
