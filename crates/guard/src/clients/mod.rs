//! Predicts which clients fail after the migration.
//!
//! ```text
//! exporter, Jolokia, JmxTool ─▶ Metrics ─┐
//!                            request log ┴─▶ Evidence ─assess─▶ findings
//! ```

mod evidence;
mod failures;
mod formats;
mod judge;
mod metrics;
mod request_log;
mod table;
#[cfg(test)]
mod tests;
mod versions;

pub use evidence::Evidence;
pub use failures::topic_findings;
pub use formats::FormatError;
pub use judge::{Assessment, assess};
pub use metrics::{MBEANS, Metrics};
pub use table::{FAILURES, Failure, REMOVED, Removed, Sign};

/// The location of the findings.
const PATH: &str = "clients";

/// Returns a name without case and separators, which differ between sources.
fn normalized(name: &str) -> String {
    name.replace(|it: char| !it.is_ascii_alphanumeric(), "")
        .to_ascii_lowercase()
}
