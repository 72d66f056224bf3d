//! Last step of an offline migration: compares the written metadata with the source, field by field, in both
//! directions.

use kraft_bridge_migration::parity::{
    self, CompareOptions, KraftInput, ParityCheck, Verdict, ZookeeperInput,
};

use super::read_back::REMOVE_OUTPUT;

/// Maximum number of differences listed in the error.
const PROBLEMS_MAX: usize = 5;

/// Compares the metadata that was read back with the source. Returns the number of entities compared.
///
/// # Errors
///
/// Fails if there is an unexplained difference or the comparison is inconclusive.
pub(crate) fn verify_written(
    observed: ZookeeperInput<'_>,
    written: KraftInput<'_>,
    options: &CompareOptions,
) -> anyhow::Result<u64> {
    let check = parity::check(observed, written, options);
    anyhow::ensure!(
        check.summary.verdict == Verdict::Equal,
        "{}: the metadata that was just written does not match the source ({}): {}; {REMOVE_OUTPUT}, and report \
         this as a bug in kraft-bridge",
        written.target,
        check.summary.verdict,
        problems(&check).join("; ")
    );
    Ok(check.entities)
}

/// Describes the first differences, and what could not be compared.
pub fn problems(check: &ParityCheck) -> Vec<String> {
    let differences = check.differences.iter().map(ToString::to_string);
    let not_compared = check.summary.not_compared.iter();
    let not_compared = not_compared.map(|notice| format!("{}: {}", notice.path, notice.problem));
    differences.chain(not_compared).take(PROBLEMS_MAX).collect()
}
