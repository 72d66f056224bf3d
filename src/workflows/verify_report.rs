//! Checks the signature of a report, or adds one.

use std::fs;
use std::path::Path;

use anyhow::{Context, ensure};
use kraft_bridge_terminal::Diagnostic;
use serde::Serialize;

use crate::report::{
    ParsedReport, PrivateKey, PublicKey, Report, ReportDocument, embedded_json, is_page, page, write_json,
    write_page,
};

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
    /// The page differs, either because it was modified or because another version rendered it.
    OtherVersion,
}

/// The result of [`verify_report`].
#[derive(Serialize, derive_more::Display)]
#[serde(rename_all = "camelCase")]
#[display("{report}{}", self.conclusion())]
pub(crate) struct VerifyReportOutput<'a> {
    file: &'a Path,
    signature: SignatureStatus,
    #[serde(skip_serializing_if = "Option::is_none")]
    page: Option<PageStatus>,
    report: Report,
    /// True if the report is signed, unmodified, and not signed with another key than the given one.
    #[serde(skip)]
    pub(crate) is_verified: bool,
}

/// Checks the report in `file`, and writes it as the page `html` unless it is invalid.
///
/// # Errors
///
/// Fails if `file` is not a report, or if the page cannot be written.
pub(crate) fn verify_report<'a>(
    file: &'a Path,
    expected: Option<PublicKey>,
    html: Option<&Path>,
) -> anyhow::Result<VerifyReportOutput<'a>> {
    let name = || file.display().to_string();
    let text = fs::read_to_string(file).with_context(name)?;
    let parsed = parse(&text).with_context(name)?;
    let signature = SignatureStatus::check(&parsed, expected);
    let page = is_page(&text)
        .then(|| PageStatus::check(&text, &parsed))
        .transpose()?;
    let is_valid = !matches!(
        signature,
        SignatureStatus::Invalid { .. } | SignatureStatus::OtherKey { .. }
    ) && page != Some(PageStatus::Differs);
    if let Some(path) = html.filter(|_| is_valid) {
        write_page(path, &parsed.document())?;
    }
    Ok(VerifyReportOutput {
        is_verified: is_valid
            && signature != SignatureStatus::NotSigned
            && page != Some(PageStatus::OtherVersion),
        file,
        signature,
        page,
        report: parsed.report,
    })
}

/// Replaces an unsigned report with the signed one, in the same format. Returns the signer's key.
///
/// # Errors
///
/// Fails if `file` is signed, modified or from another version, or if it cannot be read or written.
pub(crate) fn sign_report(file: &Path, key: &PrivateKey) -> anyhow::Result<PublicKey> {
    let name = file.display();
    let text = fs::read_to_string(file).with_context(|| name.to_string())?;
    let parsed = parse(&text).with_context(|| name.to_string())?;
    let version = parsed.report.view().tool_version();
    ensure!(
        parsed.signature.is_none(),
        "{name} is already signed; omit --sign to check it"
    );
    // This version would drop the fields that it does not know.
    ensure!(
        version == env!("CARGO_PKG_VERSION"),
        "{name} was written by kraft-bridge {version}; sign it with that version"
    );
    let document = ReportDocument::new(parsed.report.view(), Some(key))?;
    if is_page(&text) {
        ensure!(
            PageStatus::check(&text, &parsed)? == PageStatus::Matches,
            "{name} does not match its embedded data; sign the original page or the JSON report"
        );
        write_page(file, &document)?;
    } else {
        write_json(file, &document)?;
    }
    Ok(key.public_key())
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
        Ok(if page(&parsed.document())? == text {
            PageStatus::Matches
        } else if parsed.report.view().tool_version() != env!("CARGO_PKG_VERSION") {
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
            _ if self.page == Some(PageStatus::OtherVersion) => Diagnostic::error(format!(
                "the data in {file} is signed, but the page may display something else"
            )),
            SignatureStatus::UnknownKey { .. } => {
                Diagnostic::warning(format!("{file} is validly signed, but the signer is unverified"))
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
                "created by kraft-bridge {}; check it with that version, or pass --html FILE and read that page",
                self.report.view().tool_version()
            ),
        });
        conclusion.lines("page", page)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_page_of_another_version_is_not_verified() {
        let dir = tempfile::tempdir().unwrap();
        let [edited, rendered] = ["edited.html", "rendered.html"].map(|name| dir.path().join(name));
        let json = fs::read_to_string("fixtures/reports/small.json").unwrap();
        let parsed = parse(&json.replace(env!("CARGO_PKG_VERSION"), "0.0.1")).unwrap();
        let key = PrivateKey::read(Path::new("fixtures/reports/signer.pem")).unwrap();
        let text = page(&ReportDocument::new(parsed.report.view(), Some(&key)).unwrap()).unwrap();
        fs::write(&edited, text.replace("KRaft differ", "KRaft are equal")).unwrap();

        let output = verify_report(&edited, Some(key.public_key()), Some(&rendered)).unwrap();

        assert_eq!(
            (output.page, output.is_verified),
            (Some(PageStatus::OtherVersion), false)
        );
        assert!(verify_report(&rendered, None, None).unwrap().is_verified);
    }
}
