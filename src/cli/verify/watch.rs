//! `verify --watch`: pass after pass, a line for each, and the whole report whenever what differs has changed.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use std::{fmt, io};

use kraft_bridge_migration::parity::{Belief, Notice, Place, Standing, Terms, Verdict, Verification};
use kraft_bridge_migration::znode::{Zxid, rfc3339};
use kraft_bridge_network::clock::pause;
use kraft_bridge_protocol::Offset;
use serde::Serialize;

use super::{Verify, outcome};
use crate::cli::Outcome;
use crate::clock;
use crate::output::Output;
use crate::report::Delivery;
use crate::verify::Kraft;

/// How often, and how many times.
pub(super) struct Watch {
    pub(super) every: Duration,
    /// No end if `None`.
    pub(super) passes: Option<u64>,
}

/// What one pass found.
#[derive(Serialize)]
#[serde(rename_all = "camelCase", tag = "kind", rename = "pass")]
struct PassLine {
    time: String,
    verdict: Verdict,
    last_zxid: Zxid,
    end_offset: Offset,
    differences: u64,
    settled: u64,
    /// Seconds since the last pass that was clean; absent until there was one.
    #[serde(skip_serializing_if = "Option::is_none")]
    clean_seconds_ago: Option<u64>,
}

/// A pass that could not be made.
#[derive(Serialize)]
#[serde(rename_all = "camelCase", tag = "kind", rename = "failed")]
struct FailedLine {
    problem: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    clean_seconds_ago: Option<u64>,
}

/// What is known from pass to pass.
#[derive(Default)]
struct State {
    last_clean: Option<Instant>,
    /// Where it differed, and what could not be compared, when the whole report was given last.
    reported: Option<(BTreeSet<Place>, Vec<Notice>)>,
}

impl Watch {
    /// Goes on until the passes are through, or nobody reads any more (`verify --watch | head`); the last one decides how the
    /// command ends.
    ///
    /// # Errors
    ///
    /// When the last pass could not be made, or the first one could not even begin.
    pub(super) fn run(
        self,
        verify: &Verify,
        mut terms: Terms,
        delivery: &Delivery,
        out: &mut Output,
    ) -> anyhow::Result<Outcome> {
        let mut state = State::default();
        let mut verification = Some(verify.open()?);
        let changes_unseen = verify.source.is_data_directory()?;
        let mut pass = 0;
        loop {
            pass += 1;
            terms.now = clock::report_time()?;
            let ended = state.pass(verify, &mut verification, &terms, delivery, out);
            let is_last = self.passes == Some(pass);
            let is_read = match &ended {
                Ok((line, _)) => one_line(out, line)?,
                Err(_) if is_last => true,
                Err(error) => one_line(out, &state.failed(error))?,
            };
            if is_last || !is_read {
                verification.into_iter().for_each(Verification::close);
                let (_, standing) = ended?;
                return outcome(standing.verdict, &standing.not_compared);
            }
            // What failed in the middle is read anew, from the start; and so is what tells no changes.
            if ended.is_err() {
                verification = None;
            } else if changes_unseen {
                verification.take().into_iter().for_each(Verification::close);
            }
            pause(self.every);
        }
    }
}

impl State {
    fn pass(
        &mut self,
        verify: &Verify,
        verification: &mut Option<Verification<Kraft>>,
        terms: &Terms,
        delivery: &Delivery,
        out: &mut Output,
    ) -> anyhow::Result<(PassLine, Standing)> {
        let verification = match verification {
            Some(verification) => verification,
            None => verification.insert(verify.open()?),
        };
        let belief = verification.pass(terms)?;
        let standing = verification.standing(terms, &belief);
        if standing.verdict == Verdict::Equal {
            self.last_clean = Some(now());
        }
        let line = PassLine::new(verification, terms, &belief, &standing, self.clean_seconds_ago());
        // A report takes a walk through both sides; what has not changed need not be told again.
        let found = (belief.places.clone(), standing.not_compared.clone());
        if self.reported.as_ref() != Some(&found) {
            delivery.deliver(&verification.report(terms, &belief), out)?;
            self.reported = Some(found);
        }
        Ok((line, standing))
    }

    fn failed(&self, error: &anyhow::Error) -> FailedLine {
        FailedLine {
            problem: format!("{error:#}"),
            clean_seconds_ago: self.clean_seconds_ago(),
        }
    }

    fn clean_seconds_ago(&self) -> Option<u64> {
        Some(now().duration_since(self.last_clean?).as_secs())
    }
}

impl PassLine {
    fn new(
        verification: &Verification<Kraft>,
        terms: &Terms,
        belief: &Belief,
        standing: &Standing,
        clean_seconds_ago: Option<u64>,
    ) -> PassLine {
        let (last_zxid, end_offset) = verification.seen();
        PassLine {
            time: rfc3339(terms.now),
            verdict: standing.verdict,
            last_zxid,
            end_offset,
            differences: belief.places.len() as u64,
            settled: belief.settling.settled,
            clean_seconds_ago,
        }
    }
}

impl fmt::Display for PassLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let PassLine {
            time,
            verdict,
            last_zxid,
            end_offset,
            differences,
            settled,
            ..
        } = self;
        write!(
            f,
            "{time}  {verdict}: {differences} differences at zxid {last_zxid} and offset {end_offset}"
        )?;
        if *settled > 0 {
            write!(f, ", {settled} settled")?;
        }
        write!(f, "; {}", Age(self.clean_seconds_ago))
    }
}

impl fmt::Display for FailedLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "not compared: {}; {}",
            self.problem,
            Age(self.clean_seconds_ago)
        )
    }
}

/// Age of the last clean result.
struct Age(Option<u64>);

impl fmt::Display for Age {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Some(seconds) => write!(f, "last clean {seconds} s ago"),
            None => f.write_str("never clean so far"),
        }
    }
}

/// Returns whether somebody reads on.
fn one_line(out: &mut Output, line: &(impl Serialize + fmt::Display)) -> io::Result<bool> {
    let mut lines = out.lines();
    let shown = lines.line(line).and_then(|()| lines.flush());
    match lines.are_enough() {
        true => Ok(false),
        false => shown.map(|()| true),
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "the age of a result is told in real time"
)]
fn now() -> Instant {
    Instant::now()
}
