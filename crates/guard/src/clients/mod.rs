//! Predicts which clients fail after the migration.
//!
//! ```text
//! exporter, Jolokia, JmxTool ─▶ Metrics ─┐
//!                            request log ┴─▶ Evidence ─assess─▶ findings
//! ```

mod check;
mod evidence;
mod failures;
mod formats;
mod jmx;
pub(crate) mod judge;
mod metrics;
mod read;
mod request_log;
mod source;
mod table;
#[cfg(test)]
mod tests;
mod versions;

pub use check::check;
pub use evidence::Evidence;
pub use failures::topic_findings;
pub use formats::FormatError;
pub use judge::Assessment;
pub(crate) use judge::assess;
pub use metrics::{MBEANS, Metrics};
pub use read::{ClientOptions, Clients, reassess};
pub use table::{FAILURES, Failure, REMOVED, Removed, Sign};

/// The location of the findings.
const PATH: &str = "clients";

/// Returns a name without case and separators, which differ between sources.
fn normalized(name: &str) -> String {
    name.replace(|it: char| !it.is_ascii_alphanumeric(), "")
        .to_ascii_lowercase()
}
