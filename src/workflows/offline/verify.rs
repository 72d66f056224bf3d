//! Last step of an offline migration: compares the written metadata with the source, field by field, in both
//! directions.

use kraft_bridge_migration::parity::{
    self, CompareOptions, KraftInput, ParityCheck, Verdict, ZookeeperInput,
};

/// Maximum number of differences listed in the error.
const PROBLEMS_MAX: usize = 5;

/// The written metadata does not match the source.
#[derive(Debug, thiserror::Error)]
#[error(
    "{target}: the metadata that was just written does not match the source ({verdict}): {}; {}, and report \
     this as a bug in kraft-bridge",
    problems.join("; "),
    super::read_back::REMOVE_OUTPUT
)]
pub(crate) struct ReadBackMismatchError {
    target: String,
    verdict: Verdict,
    problems: Vec<String>,
}

/// Compares the metadata that was read back with the source. Returns the number of entities compared.
///
/// # Errors
///
/// [`ReadBackMismatchError`] if there is an unexplained difference or the comparison is inconclusive.
pub(crate) fn verify_written(
    observed: ZookeeperInput<'_>,
    written: KraftInput<'_>,
    options: &CompareOptions,
) -> Result<u64, ReadBackMismatchError> {
    let check = parity::check(observed, written, options);
    if check.summary.verdict == Verdict::Equal {
        return Ok(check.entities);
    }
    Err(ReadBackMismatchError {
        target: written.target.to_owned(),
        verdict: check.summary.verdict,
        problems: problems(&check),
    })
}

/// Describes the first differences, and what could not be compared.
pub(crate) fn problems(check: &ParityCheck) -> Vec<String> {
    let differences = check.differences.iter().map(ToString::to_string);
    let not_compared = check.summary.not_compared.iter();
    let not_compared = not_compared.map(|notice| format!("{}: {}", notice.path, notice.problem));
    differences.chain(not_compared).take(PROBLEMS_MAX).collect()
}
