//! The current time, as commands record it in reports and logs.

use std::time::SystemTime;

use anyhow::Context;
use kraft_bridge_protocol::Timestamp;

/// Returns the current wall-clock time.
///
/// # Errors
///
/// Fails if the system clock is before 1970 or does not fit into a [`Timestamp`].
#[expect(
    clippy::disallowed_methods,
    reason = "the I/O layer reads the clock and passes the time in"
)]
pub fn now() -> anyhow::Result<Timestamp> {
    let since_epoch = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    let millis = since_epoch
        .context("the system clock is set to before 1970")?
        .as_millis();
    Ok(Timestamp(
        i64::try_from(millis).context("the system clock is set too far in the future")?,
    ))
}

/// Returns the current time, or `SOURCE_DATE_EPOCH` if set, which makes reports reproducible.
///
/// # Errors
///
/// Fails like [`now`], or if the variable is not a number of seconds.
pub fn report_time() -> anyhow::Result<Timestamp> {
    let Ok(text) = std::env::var("SOURCE_DATE_EPOCH") else {
        return now();
    };
    let seconds: i64 = text
        .parse()
        .with_context(|| format!("SOURCE_DATE_EPOCH={text} is not a number of seconds"))?;
    Ok(Timestamp(seconds.saturating_mul(1000)))
}
