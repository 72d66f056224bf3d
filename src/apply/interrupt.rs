//! Ctrl-C and SIGTERM during a run. The first signal requests a pause, and the second one exits.
//!
//! SIGHUP keeps its disposition, so that `nohup` works.

use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{process, thread};

use tokio::signal::unix::{SignalKind, signal};

/// The exit status of a run that is paused.
const PAUSED: i32 = 1;

static IS_REQUESTED: AtomicBool = AtomicBool::new(false);

/// Returns true once the first signal has arrived.
pub(super) fn is_requested() -> bool {
    IS_REQUESTED.load(Ordering::Relaxed)
}

/// Handles the signals until the process exits. `summary` returns the last output after the second one.
///
/// # Errors
///
/// Fails if the handlers or their thread cannot be created.
pub(super) fn install(summary: impl FnOnce() -> String + Send + 'static) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()?;
    let (mut interrupt, mut terminate) = {
        let _context = runtime.enter();
        (signal(SignalKind::interrupt())?, signal(SignalKind::terminate())?)
    };
    let mut wait = move || {
        runtime.block_on(async {
            tokio::select! {
                _ = interrupt.recv() => {}
                _ = terminate.recv() => {}
            }
        });
    };
    // Ctrl-C also ends a `tee` that reads stderr, and there is no other place to report that.
    let print = |text: &str| drop(writeln!(io::stderr(), "{text}"));
    thread::Builder::new().spawn(move || {
        wait();
        IS_REQUESTED.store(true, Ordering::Relaxed);
        print("\npausing after the current restart or task; press Ctrl-C again to exit at once");
        wait();
        print(&summary());
        kraft_bridge_site::containers::detach();
        process::exit(PAUSED);
    })?;
    Ok(())
}
