//! `kraft-bridge verify-report`

use std::path::{Path, PathBuf};
use std::{fmt, fs};

use anyhow::Context;
use clap::Args;
use kraft_bridge_migration::parity::ParityReport;
use serde::Serialize;

use super::Outcome;
use crate::output::{Diagnostic, Output};
use crate::report::{ParsedReport, PublicKey, ReportSummary, embedded_json, is_page, page, write_page};

/// Check the signature of a report written by `verify --sign`.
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
    /// Also write the report and its signature as an HTML page, unless the signature is invalid.
    #[arg(long, value_name = "FILE")]
    html: Option<PathBuf>,
}

/// Result of checking the signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "result")]
enum SignatureStatus {
    /// Valid, and made with the `--key` key.
    Trusted { fingerprint: String },
    /// Valid, but no `--key` was given.
    UnknownKey { fingerprint: String },
    /// Valid, but made with a different key than `--key`.
    OtherKey { fingerprint: String, expected: String },
    /// There is no signature.
    NotSigned,
    /// The signature is invalid.
    Invalid { problem: String },
}

/// Result of comparing an HTML page with its embedded report data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum PageStatus {
    /// Rendering the data gives exactly this page.
    Matches,
    /// Rendering the data gives a different page.
    Differs,
    /// Another version rendered the page, so it cannot be compared.
    OtherVersion,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct VerifyReportOutput<'a> {
    file: &'a Path,
    signature: SignatureStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    page: Option<PageStatus>,
    report: &'a ParityReport,
}

impl VerifyReport {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let expected = self.key.as_deref().map(PublicKey::read).transpose()?;
        let file = self.file.display().to_string();
        let text = fs::read_to_string(&self.file).with_context(|| file.clone())?;
        let parsed = parse(&text).with_context(|| file.clone())?;
        let signature = SignatureStatus::check(&parsed, expected);
        let page = is_page(&text)
            .then(|| PageStatus::check(&text, &parsed))
            .transpose()?;
        let is_valid = !matches!(
            signature,
            SignatureStatus::Invalid { .. } | SignatureStatus::OtherKey { .. }
        ) && page != Some(PageStatus::Differs);
        if let Some(path) = self.html.as_deref().filter(|_| is_valid) {
            write_page(path, &parsed.document())?;
        }
        let output = VerifyReportOutput {
            file: &self.file,
            signature,
            page,
            report: &parsed.report,
        };
        out.print(&output)?;
        let is_signed = output.signature != SignatureStatus::NotSigned;
        Ok(Outcome::from_success(is_valid && is_signed))
    }
}

fn parse(text: &str) -> anyhow::Result<ParsedReport> {
    if is_page(text) {
        let data = embedded_json(text).context("the HTML page contains no parity report")?;
        return Ok(ParsedReport::from_json(data)?);
    }
    Ok(ParsedReport::from_json(text)?)
}

impl SignatureStatus {
    fn check(parsed: &ParsedReport, expected: Option<PublicKey>) -> SignatureStatus {
        match (parsed.signer(), expected) {
            (Err(error), _) => SignatureStatus::Invalid {
                problem: error.to_string(),
            },
            (Ok(None), _) => SignatureStatus::NotSigned,
            (Ok(Some(signer)), None) => SignatureStatus::UnknownKey {
                fingerprint: signer.fingerprint(),
            },
            (Ok(Some(signer)), Some(expected)) if signer == expected => SignatureStatus::Trusted {
                fingerprint: signer.fingerprint(),
            },
            (Ok(Some(signer)), Some(expected)) => SignatureStatus::OtherKey {
                fingerprint: signer.fingerprint(),
                expected: expected.fingerprint(),
            },
        }
    }
}

impl PageStatus {
    fn check(text: &str, parsed: &ParsedReport) -> anyhow::Result<PageStatus> {
        if parsed.report.tool_version != env!("CARGO_PKG_VERSION") {
            return Ok(PageStatus::OtherVersion);
        }
        Ok(if page(&parsed.document())? == text {
            PageStatus::Matches
        } else if parsed.earlier.is_some() {
            PageStatus::OtherVersion
        } else {
            PageStatus::Differs
        })
    }
}

impl VerifyReportOutput<'_> {
    fn conclusion(&self) -> Diagnostic {
        let file = self.file.display();
        let invalid = |problem: &str| Diagnostic::error(format!("{file} is not valid: {problem}"));
        let conclusion = match &self.signature {
            SignatureStatus::Invalid { problem } => invalid(problem),
            SignatureStatus::OtherKey { .. } => invalid("signed with a different key"),
            _ if self.page == Some(PageStatus::Differs) => invalid("the page was modified"),
            SignatureStatus::NotSigned => Diagnostic::error(format!(
                "{file} is not signed, so its integrity cannot be verified"
            )),
            SignatureStatus::UnknownKey { .. } => {
                Diagnostic::warning(format!("{file} is validly signed, but the signer is unverified"))
            }
            SignatureStatus::Trusted { .. } if self.page == Some(PageStatus::OtherVersion) => {
                Diagnostic::warning(format!(
                    "the data in {file} is signed with the given key, but the page may display something else"
                ))
            }
            SignatureStatus::Trusted { .. } => {
                Diagnostic::ok(format!("{file} is valid, signed with the given key"))
            }
        };
        let conclusion = match &self.signature {
            SignatureStatus::Trusted { fingerprint } => conclusion.line("key", fingerprint),
            SignatureStatus::UnknownKey { fingerprint } => conclusion
                .line("key", fingerprint)
                .line("fix", "pass --key, or compare this fingerprint with the signer's"),
            SignatureStatus::OtherKey {
                fingerprint,
                expected,
            } => conclusion.line("key", fingerprint).line("given", expected),
            SignatureStatus::NotSigned | SignatureStatus::Invalid { .. } => conclusion,
        };
        let page = self.page.map(|page| match page {
            PageStatus::Matches => "matches its embedded data".to_owned(),
            PageStatus::Differs => "does not match its embedded data".to_owned(),
            PageStatus::OtherVersion => format!(
                "created by kraft-bridge {}; its embedded data was checked, but not the displayed content",
                self.report.tool_version
            ),
        });
        conclusion.lines("page", page)
    }
}

impl fmt::Display for VerifyReportOutput<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", ReportSummary(self.report), self.conclusion())
    }
}
