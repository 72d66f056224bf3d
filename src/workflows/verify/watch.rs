//! `verify --watch`: prints one line per pass, and the full report whenever the differences change.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use kraft_bridge_migration::parity::{
    CompareOptions, DifferenceKey, Notice, ParitySummary, Verdict, Verification,
};
use kraft_bridge_migration::znode::{Zxid, rfc3339};
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_observe::metadata::KraftMetadata;
use kraft_bridge_observe::report_time;
use kraft_bridge_observe::source::Source;
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_terminal::{Output, error_message};
use serde::Serialize;

use crate::VerifyOptions;
use crate::report::ReportWriter;

/// Schedule of the passes.
pub(crate) struct Watch {
    pub(crate) interval: Duration,
    /// Number of passes; `None` for no limit.
    pub(crate) passes: Option<u64>,
}

/// Output line for a completed pass.
#[derive(Serialize)]
#[serde(rename_all = "camelCase", tag = "kind", rename = "pass")]
struct PassLine {
    time: String,
    verdict: Verdict,
    last_zxid: Zxid,
    end_offset: Offset,
    differences: u64,
    settled: u64,
    /// Seconds since the last clean pass; `None` if there has been none.
    #[serde(skip_serializing_if = "Option::is_none")]
    parity_age_seconds: Option<u64>,
}

/// Output line for a failed pass.
#[derive(Serialize, derive_more::Display)]
#[serde(rename_all = "camelCase", tag = "kind", rename = "failed")]
#[display("not compared: {problem}; {}", age_text(*parity_age_seconds))]
struct FailedLine {
    problem: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    parity_age_seconds: Option<u64>,
}

/// State kept between passes.
#[derive(Default)]
struct WatchState {
    last_clean: Option<Clock>,
    /// The differences and uncompared items in the last full report.
    reported: Option<(BTreeSet<DifferenceKey>, Vec<Notice>)>,
}

impl Watch {
    /// Runs passes until the limit is reached or stdout is closed (`verify --watch | head`). Returns the
    /// result of the last pass.
    ///
    /// # Errors
    ///
    /// Fails if the last pass fails, or if ZooKeeper or KRaft cannot be read initially.
    pub(crate) fn run(
        self,
        source: &Source,
        verify: &VerifyOptions,
        writer: &ReportWriter,
        out: &mut Output,
    ) -> anyhow::Result<ParitySummary> {
        let mut options = verify.compare_options(source)?;
        let open = || verify.open(source);
        let mut state = WatchState::default();
        let mut verification = Some(open()?);
        let must_reopen = source.is_data_directory()?;
        let mut pass = 0;
        loop {
            pass += 1;
            options.now = report_time()?;
            let result = state.pass(open, &mut verification, &options, writer, out);
            let is_last = self.passes == Some(pass);
            let has_reader = match &result {
                Ok((line, _)) => out.print_line(line)?,
                Err(_) if is_last => true,
                Err(error) => out.print_line(&state.failed(error))?,
            };
            if is_last || !has_reader {
                drop(verification.map(Verification::close));
                return result.map(|(_, summary)| summary);
            }
            // Reopen after a failure, and always for a data directory, which does not report changes.
            if result.is_err() {
                verification = None;
            } else if must_reopen {
                drop(verification.take().map(Verification::close));
            }
            pause(self.interval);
        }
    }
}

impl WatchState {
    fn pass(
        &mut self,
        open: impl FnOnce() -> anyhow::Result<Verification<KraftMetadata>>,
        verification: &mut Option<Verification<KraftMetadata>>,
        options: &CompareOptions,
        writer: &ReportWriter,
        out: &mut Output,
    ) -> anyhow::Result<(PassLine, ParitySummary)> {
        let verification = match verification {
            Some(verification) => verification,
            None => verification.insert(open()?),
        };
        let confirmed = verification.pass(options)?;
        let summary = verification.summary(options, &confirmed);
        if summary.verdict == Verdict::Equal {
            self.last_clean = Some(Clock::start());
        }
        let (last_zxid, end_offset) = verification.positions();
        let line = PassLine {
            time: rfc3339(options.now),
            verdict: summary.verdict,
            last_zxid,
            end_offset,
            differences: confirmed.keys.len() as u64,
            settled: confirmed.settling.settled,
            parity_age_seconds: self.parity_age_seconds(),
        };
        // A report traverses all metadata, so print it only when the result changes.
        let current = (confirmed.keys.clone(), summary.not_compared.clone());
        if self.reported.as_ref() != Some(&current) {
            writer.write(&verification.report(options, &confirmed), out)?;
            self.reported = Some(current);
        }
        Ok((line, summary))
    }

    fn failed(&self, error: &anyhow::Error) -> FailedLine {
        FailedLine {
            parity_age_seconds: self.parity_age_seconds(),
            problem: error_message(error),
        }
    }

    fn parity_age_seconds(&self) -> Option<u64> {
        Some(self.last_clean?.elapsed().as_secs())
    }
}

impl fmt::Display for PassLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let differences = counted(self.differences, "difference", "differences");
        write!(
            f,
            "{}  {}: {differences} at zxid {} and offset {}",
            self.time, self.verdict, self.last_zxid, self.end_offset
        )?;
        if self.settled > 0 {
            write!(f, ", {} settled", self.settled)?;
        }
        write!(f, "; {}", age_text(self.parity_age_seconds))
    }
}

/// Formats the time since the last clean pass.
fn age_text(seconds: Option<u64>) -> String {
    match seconds {
        Some(seconds) => format!("last clean pass {seconds} s ago"),
        None => "no clean pass yet".to_owned(),
    }
}
