//! Continuous client load: records are produced and consumed, and all kinds of metadata change.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use kraft_bridge_harness::churn::{acknowledged, contradictions};
use kraft_bridge_harness::{Brokers, Churn, Load, Tool, witness};

const TOPIC: &str = "under-load";
/// Duration of a churn round. Each round starts a new client with its own names.
const ROUND_DURATION: Duration = Duration::from_secs(30);
/// Number of acknowledged changes that every run needs. A slow machine makes the rest after the migration.
const CHANGES_MIN: usize = 500;

/// Running clients.
pub(crate) struct Traffic {
    brokers: Brokers,
    load: Load,
    churn_thread: JoinHandle<Vec<String>>,
    stop_guard: StopOnDrop,
}

/// Stops the metadata changes on drop, so also when a test fails.
struct StopOnDrop(Arc<AtomicBool>);

impl Drop for StopOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::SeqCst);
    }
}

impl Traffic {
    pub(crate) fn start(brokers: &Brokers) -> Traffic {
        let create = format!("create {TOPIC} 3 3 min.insync.replicas=2");
        witness(brokers, "admin", &create).unwrap();
        let load = Load::start_as("admin", brokers, TOPIC).unwrap();
        let stop = Arc::new(AtomicBool::new(false));
        let (thread_stop, thread_brokers) = (Arc::clone(&stop), brokers.clone());
        Traffic {
            brokers: brokers.clone(),
            load,
            churn_thread: std::thread::spawn(move || run_churn(&thread_brokers, &thread_stop)),
            stop_guard: StopOnDrop(stop),
        }
    }

    /// Stops the clients and asserts that no acknowledged record or change was lost.
    pub(crate) fn stop_and_verify(self) {
        drop(self.stop_guard);
        let changes = self.churn_thread.join().unwrap();
        std::fs::write(self.brokers.dir.join("changes.out"), changes.join("\n")).unwrap();
        let produced = self.load.finish().unwrap();
        let known = acknowledged(&changes);
        println!(
            "{} records and {known} changes acknowledged, {} changes with unknown outcome; longest gap \
             between acknowledgements {:?}",
            produced.acknowledged.len(),
            changes.len() - known,
            produced.longest_pause
        );
        produced.assert_no_loss();
        let list = format!("{} --list", self.brokers.connection());
        let listed = self.brokers.tools().unwrap().call(Tool::Topics, &list).unwrap();
        assert_eq!(contradictions(&changes, &listed), Vec::<String>::new());
        assert!(produced.acknowledged.len() > 1000 && known >= CHANGES_MIN);
    }
}

/// Runs churn rounds until stopped, and then until there are [`CHANGES_MIN`] acknowledged changes or a round
/// adds none.
fn run_churn(brokers: &Brokers, stop: &AtomicBool) -> Vec<String> {
    let mut changes = Vec::new();
    for seed in 1.. {
        let round = Churn {
            duration: ROUND_DURATION,
            seed,
            faults: true,
            ..Churn::default()
        };
        let made = round.run(brokers).unwrap();
        let is_stalled = acknowledged(&made) == 0;
        changes.extend(made);
        if stop.load(Ordering::SeqCst) && (acknowledged(&changes) >= CHANGES_MIN || is_stalled) {
            break;
        }
    }
    changes
}
