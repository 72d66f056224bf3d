//! The node's threads.
//!
//! [`Workers`] use the shared Tokio runtime. They are stopped and joined before that runtime shuts down,
//! because a timer of a runtime that is shutting down panics.

use std::io;
use std::thread::{self, JoinHandle};

use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};

/// A set of threads that each run one future. Dropping it cancels the futures and joins the threads.
pub(super) struct Workers {
    stop: watch::Sender<bool>,
    threads: Vec<JoinHandle<()>>,
    panics: (mpsc::Sender<()>, mpsc::Receiver<()>),
}

/// Reports a panic of the thread that owns it.
struct PanicGuard(mpsc::Sender<()>);

impl Drop for PanicGuard {
    fn drop(&mut self) {
        if thread::panicking() {
            // A full queue already contains a report.
            let _ = self.0.try_send(());
        }
    }
}

/// Signal that the [`Workers`] are being dropped.
pub(super) struct StopSignal(watch::Receiver<bool>);

impl StopSignal {
    /// Runs `work` until it completes or the signal arrives.
    pub(super) async fn run_until_stopped(mut self, work: impl Future<Output = ()>) {
        tokio::select! {
            biased;
            _ = self.0.wait_for(|is_stopped| *is_stopped) => {}
            () = work => {}
        }
    }
}

impl Workers {
    /// Creates an empty set.
    pub(super) fn new() -> Workers {
        Workers {
            stop: watch::Sender::new(false),
            threads: Vec::new(),
            panics: mpsc::channel(1),
        }
    }

    /// Starts a thread. `work` receives the current runtime, and must return when the signal arrives.
    pub(super) fn spawn(
        &mut self,
        name: &str,
        work: impl FnOnce(Handle, StopSignal) + Send + 'static,
    ) -> io::Result<()> {
        let (runtime, stop) = (Handle::current(), StopSignal(self.stop.subscribe()));
        let guard = PanicGuard(self.panics.0.clone());
        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
            let _guard = guard;
            work(runtime, stop);
        })?;
        self.threads.push(thread);
        Ok(())
    }

    /// Waits until one of the threads has panicked.
    pub(super) async fn panicked(&mut self) {
        self.panics.1.recv().await;
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        self.stop.send_replace(true);
        for thread in self.threads.drain(..) {
            // The panic hook has printed the cause of a failed thread.
            drop(thread.join());
        }
    }
}

/// Receives a thread's result. Closes without a value if the thread panics.
pub(super) type ThreadExit<T> = oneshot::Receiver<T>;

/// Runs work that does not use the shared runtime on its own thread, which is never joined.
pub(super) fn start_thread<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<ThreadExit<T>> {
    let (sender, receiver) = oneshot::channel();
    thread::Builder::new().name(name.to_owned()).spawn(move || {
        // The receiver may have been dropped.
        drop(sender.send(work()));
    })?;
    Ok(receiver)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::runtime::Runtime;
    use tokio::time::sleep;

    use super::*;

    #[test]
    fn drop_ends_a_thread_that_waits_on_a_timer() {
        let runtime = Runtime::new().unwrap();
        let _context = runtime.enter();
        let (ended, has_ended) = std::sync::mpsc::channel();
        let mut workers = Workers::new();
        let work = move |runtime: Handle, stop: StopSignal| {
            runtime.block_on(stop.run_until_stopped(async { sleep(Duration::from_hours(1)).await }));
            ended.send(()).unwrap();
        };
        workers.spawn("sleeping", work).unwrap();

        drop(workers);

        assert_eq!(has_ended.try_recv(), Ok(()));
    }

    #[tokio::test]
    async fn panic_of_a_thread_is_reported() {
        let mut workers = Workers::new();
        workers.spawn("failing", |_, _| panic!("injected panic")).unwrap();
        let reported = tokio::time::timeout(Duration::from_mins(1), workers.panicked()).await;
        assert!(reported.is_ok());
    }
}
