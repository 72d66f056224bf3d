//! Shared benchmark driver. Each measurement runs in its own process, because peak memory is per process.

pub mod pair;
pub mod peak;
pub mod server;

use std::error::Error;
use std::process::Command;

/// Runs `prepare` for each partition count (the arguments, or 10k, 100k and 1M by default). In a child
/// started by [`run_in_child`], runs `measure` with the mode and the source instead.
pub fn main(
    prepare: impl Fn(&str) -> Result<(), Box<dyn Error>>,
    measure: impl Fn(&str, &str) -> Result<(), Box<dyn Error>>,
) -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args()
        .skip(1)
        .filter(|argument| argument != "--bench")
        .collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    match arguments.as_slice() {
        [mode, source] if mode.parse::<u32>().is_err() => measure(mode, source),
        [] => ["10000", "100000", "1000000"].into_iter().try_for_each(prepare),
        sizes => sizes.iter().copied().try_for_each(prepare),
    }
}

/// Runs one measurement of `source` in a child process.
pub fn run_in_child(mode: &str, source: &str) -> Result<(), Box<dyn Error>> {
    let status = Command::new(std::env::current_exe()?)
        .args([mode, source])
        .status()?;
    if status.success() {
        return Ok(());
    }
    Err(format!("{mode}: {status}").into())
}
