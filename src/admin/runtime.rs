//! The async runtime behind the blocking admin calls.

use std::sync::OnceLock;

use tokio::runtime::{Builder, Runtime};

use super::QuorumError;

/// Returns the runtime that all admin calls share. It runs on the calling thread, only during `block_on`.
///
/// # Errors
///
/// [`QuorumError::Runtime`] if it cannot be created, for example because no file descriptor is left.
pub(crate) fn runtime() -> Result<&'static Runtime, QuorumError> {
    static RUNTIME: OnceLock<Runtime> = OnceLock::new();
    if let Some(runtime) = RUNTIME.get() {
        return Ok(runtime);
    }
    let runtime = Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(QuorumError::Runtime)?;
    Ok(RUNTIME.get_or_init(|| runtime))
}
