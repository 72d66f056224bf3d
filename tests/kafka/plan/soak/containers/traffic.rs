//! `Traffic.java` in the scenario's container `clients`.

use std::time::Duration;

use kraft_bridge_harness::Process;
use kraft_bridge_harness::process::tail;

use super::Host;

/// The writer for an offline migration or a revert, which require that transactional producers are stopped.
pub(super) const SENDS: &[&str] = &["send"];
const TIMEOUT: Duration = Duration::from_mins(6);

/// A consumer group, and some of the writers `send`, `transaction` and `change`.
pub(super) struct Traffic<'a> {
    host: &'a Host,
    name: &'static str,
    writers: &'a [&'a str],
    process: Process,
}

/// The sends of a finished run, each with one record per partition.
#[derive(Clone, Copy)]
pub(super) struct Acknowledged {
    name: &'static str,
    sends: usize,
}

impl<'a> Traffic<'a> {
    /// Starts the clients, and waits for their progress. Each run on a cluster needs its own name.
    pub(super) fn start(host: &'a Host, name: &'static str, writers: &'a [&'a str]) -> Traffic<'a> {
        let process = host.spawn(name, &format!("client traffic {name} {}", writers.join(",")));
        let mut traffic = Traffic {
            host,
            name,
            writers,
            process,
        };
        traffic.wait_for_progress();
        traffic
    }

    /// Waits until each writer has one more acknowledgement.
    pub(super) fn wait_for_progress(&mut self) {
        let before = self.process.output().unwrap();
        for writer in self.writers {
            let has_progressed = |output: &str| Ok(count(output, writer) > count(&before, writer));
            self.process.wait_until(TIMEOUT, has_progressed).unwrap();
        }
    }

    /// Waits for progress and stops the clients, which check that nothing acknowledged is lost or duplicated.
    pub(super) fn finish(mut self) -> Acknowledged {
        self.wait_for_progress();
        self.host.script(&format!("client stop {}", self.name));
        let status = self.process.wait_for_exit(TIMEOUT).unwrap();
        let output = self.process.output().unwrap();
        assert!(
            status.success(),
            "the clients exited with {status}:\n{}",
            tail(&output)
        );
        let sends = count(&output, "send");
        println!("{}: {sends} sends were acknowledged", self.name);
        Acknowledged {
            name: self.name,
            sends,
        }
    }
}

/// Asserts that the cluster still serves every record that earlier runs sent.
pub(super) fn assert_served(host: &Host, runs: &[Acknowledged]) {
    let records = host.script("client print");
    for &Acknowledged { name, sends } in runs {
        for (send, partition) in itertools::iproduct!(1..=sends, 0..2) {
            let record = format!("{name} plain {send} in partition {partition}\n");
            assert!(records.contains(&record), "lost: {record}");
        }
    }
}

fn count(output: &str, writer: &str) -> usize {
    output.matches(&format!("ok {writer}")).count()
}
