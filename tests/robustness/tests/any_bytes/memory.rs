//! Measures the memory used for parsing. The limit is twice the input size plus 1 MiB.
//!
//! | input | size that counts |
//! |---|---|
//! | a file | its length; a capture frame, batch or payload is held once, with room for decompression |
//! | an encrypted capture | 19 MiB more for key derivation, which makes guessing expensive |
//! | Kerberos principal rules | 32 MiB more for compiling regular expressions, which the `regex` crate limits |
//! | a compressed snapshot | the length of its longest payload, which is delivered in one buffer |
//! | a payload decoded into the legacy model | see `model.rs`: the model is the requested output |
//! | a data directory | its files, plus a number per znode and the paths that the logs touch (`model.rs`) |
//!
//! Only Rust allocations are counted. zstd allocates about 150 KB per frame in addition.

use std::sync::{Mutex, MutexGuard, PoisonError};

use kraft_bridge_robustness::InputKind;
use peak_alloc::PeakAlloc;

/// Counting allocator. A growing buffer counts twice during reallocation, as if it always moved.
#[global_allocator]
static HEAP: PeakAlloc = PeakAlloc;

const MEBIBYTE: usize = 1024 * 1024;

/// Serializes the measuring tests, because the allocation counter is global.
pub(crate) fn measurement_lock() -> MutexGuard<'static, ()> {
    static LOCK: Mutex<()> = Mutex::new(());
    LOCK.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Returns the peak additional allocation during `run`, in bytes.
///
/// Test harness threads allocate and free concurrently, so the difference can be negative for a tiny `run`;
/// it saturates at zero.
pub(crate) fn peak(run: impl FnOnce()) -> usize {
    HEAP.reset_peak_usage();
    let before = HEAP.current_usage();
    run();
    HEAP.peak_usage().saturating_sub(before)
}

/// Returns the memory limit for an input of `input` bytes.
pub(crate) fn allowed(kind: &InputKind, input: usize) -> usize {
    let fixed = match kind.name {
        "encrypted_capture" => 19 * MEBIBYTE,
        "principal_rules" => 32 * MEBIBYTE,
        _ => 0,
    };
    // Requests have many small elements.
    let expansion = if kind.name == "request" { 9 } else { 2 };
    expansion * input + MEBIBYTE + fixed
}
