//! The operating system's random number generator, for the I/O layer only.

use std::io;

/// Returns cryptographically secure random bytes.
///
/// # Errors
///
/// Fails if the operating system provides none.
pub fn random_bytes<const N: usize>() -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|error| {
        io::Error::other(format!(
            "cannot get random bytes from the operating system: {error}"
        ))
    })?;
    Ok(bytes)
}
