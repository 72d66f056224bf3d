//! Ctrl-C and SIGTERM during a run. The first signal requests a pause, and the second one exits.
//!
//! A closed terminal also requests a pause. It never counts as a second signal: both the kernel and the shell send SIGHUP.

use std::fmt::Display;
use std::io::{self, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::{process, thread};

use kraft_bridge_plan::sequencer::Sequencer;
use kraft_bridge_terminal::signal::{hangup, terminations};
use kraft_bridge_tunnel::Route;

/// The exit status of a run that is paused.
const PAUSED: i32 = 1;

static IS_REQUESTED: AtomicBool = AtomicBool::new(false);
static IS_DETACHED: AtomicBool = AtomicBool::new(false);

/// Returns true once the first signal has arrived, or the terminal is closed.
pub(super) fn is_requested() -> bool {
    IS_REQUESTED.load(Ordering::Relaxed) || IS_DETACHED.load(Ordering::Relaxed)
}

/// Passes the requests so far to the sequencer.
pub(super) fn forward(sequencer: &mut Sequencer) {
    if IS_REQUESTED.load(Ordering::Relaxed) {
        sequencer.interrupt();
    } else if is_requested() {
        sequencer.close_terminal();
    }
}

/// Records that the operator no longer sees the output.
pub(super) fn close_terminal() {
    if !IS_DETACHED.swap(true, Ordering::Relaxed) {
        print("\nthe terminal is closed, or stdout cannot be written; pausing after the current restart");
    }
}

/// Prints to stderr. If that fails too, there is no other place to report it.
pub(super) fn print(text: impl Display) {
    drop(writeln!(io::stderr(), "{text}"));
}

/// Handles the signals until the process exits. `summary` returns the last output after the second one. SIGHUP
/// still ends a run that `is_manual`, which cannot complete a restart without its operator.
///
/// # Errors
///
/// Fails if the handlers or their thread cannot be created.
pub(super) fn install(
    is_manual: bool,
    route: Route,
    summary: impl FnOnce() -> String + Send + 'static,
) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_io()
        .build()?;
    let mut termination = runtime.block_on(async {
        if !is_manual {
            let hangup = hangup()?;
            tokio::spawn(async { hangup.await.map(|()| close_terminal()) });
        }
        terminations()
    })?;
    let mut wait = move || runtime.block_on(termination());
    thread::Builder::new().spawn(move || {
        wait();
        IS_REQUESTED.store(true, Ordering::Relaxed);
        print("\npausing after the current restart or task; press Ctrl-C again to exit at once");
        wait();
        print(summary());
        // `exit` runs no destructor that would remove the gateway.
        route.close();
        process::exit(PAUSED);
    })?;
    Ok(())
}
