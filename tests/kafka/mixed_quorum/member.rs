//! One controller of a mixed quorum, and its output across restarts.

use std::path::PathBuf;
use std::process::Command;

use kraft_bridge_harness::{Process, kafka, process};

use crate::serve;

/// The implementation that runs a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Implementation {
    /// kraft-bridge.
    Bridge {
        /// False if the node runs with `--resign-when-elected`.
        keeps_leadership: bool,
    },
    /// Apache Kafka of this version.
    Kafka(&'static str),
}

impl Implementation {
    /// Returns true if the node stays leader once it is elected.
    pub(crate) fn stays_leader(self) -> bool {
        self != Implementation::Bridge {
            keeps_leadership: false,
        }
    }
}

/// A controller, running or stopped.
#[derive(Debug)]
pub(crate) struct Member {
    pub(crate) id: i32,
    pub(crate) kind: Implementation,
    pub(crate) port: u16,
    pub(crate) config: PathBuf,
    /// `log.dirs`
    pub(crate) dir: PathBuf,
    running: Option<Process>,
    paused: bool,
    is_terminating: bool,
    /// Output of earlier runs: kraft-bridge's at index 0, Kafka's at index 1.
    past_output: [String; 2],
}

impl Member {
    /// Creates a stopped member.
    pub(crate) fn new(id: i32, kind: Implementation, port: u16, config: PathBuf, dir: PathBuf) -> Member {
        Member {
            id,
            kind,
            port,
            config,
            dir,
            running: None,
            paused: false,
            is_terminating: false,
            past_output: Default::default(),
        }
    }

    /// Starts the process without waiting for it.
    pub(crate) fn spawn(&mut self) {
        assert!(self.running.is_none(), "node {} is already running", self.id);
        self.running = Some(kafka::spawn(self.command(), &self.config).unwrap());
    }

    fn command(&self) -> Command {
        match self.kind {
            Implementation::Kafka(version) => kafka::command(version, &self.config, &[]).unwrap(),
            Implementation::Bridge { keeps_leadership } => {
                let mut command = serve(&self.config);
                if !keeps_leadership {
                    command.arg("--resign-when-elected");
                }
                command.env("RUST_LOG", "info,kraft_bridge_raft=debug");
                command
            }
        }
    }

    /// Waits until the listener accepts connections.
    pub(crate) fn wait_until_listening(&mut self) {
        let port = self.port;
        self.process().wait_until_listening(port).unwrap();
    }

    /// Waits until the node has logged `text`.
    pub(crate) fn wait_until_logged(&mut self, text: &str) {
        self.process().wait_until_logged(text).unwrap();
    }

    fn process(&mut self) -> &mut Process {
        let id = self.id;
        self.running
            .as_mut()
            .unwrap_or_else(|| panic!("node {id} is not running"))
    }

    /// Returns true if the node is running and not paused.
    pub(crate) fn is_up(&self) -> bool {
        self.running.is_some() && !self.paused
    }

    /// Returns true if the node is running, even if paused.
    pub(crate) fn is_started(&self) -> bool {
        self.running.is_some()
    }

    /// Suspends the node (SIGSTOP).
    pub(crate) fn pause(&mut self) {
        self.process().signal("STOP").unwrap();
        self.paused = true;
    }

    /// Resumes the node (SIGCONT).
    pub(crate) fn resume(&mut self) {
        self.process().signal("CONT").unwrap();
        self.paused = false;
    }

    /// Sends SIGTERM unless it was already sent. [`Member::stop`] waits for the exit.
    pub(crate) fn terminate(&mut self) {
        if !std::mem::replace(&mut self.is_terminating, true) {
            self.assert_running();
            self.process().signal("TERM").unwrap();
        }
    }

    /// Shuts the node down and asserts that it exits cleanly.
    pub(crate) fn stop(&mut self) {
        self.terminate();
        self.is_terminating = false;
        let process = self.running.take().unwrap();
        let status = process.stop().unwrap();
        self.save_output();
        let index = usize::from(matches!(self.kind, Implementation::Kafka(_)));
        let tail = process::tail(&self.past_output[index]);
        let clean = match self.kind {
            Implementation::Bridge { .. } => status.success(),
            // A JVM exits with 128 + 15 on SIGTERM.
            Implementation::Kafka(_) => status.success() || status.code() == Some(143),
        };
        assert!(clean, "node {} exited with {status}:\n{tail}", self.id);
    }

    /// Kills the node (SIGKILL).
    pub(crate) fn kill(&mut self) {
        self.assert_running();
        self.running.take().unwrap().kill().unwrap();
        self.save_output();
    }

    /// Asserts that the process has not exited.
    pub(crate) fn assert_running(&mut self) {
        let id = self.id;
        let process = self.process();
        assert!(
            process.is_running().unwrap(),
            "node {id} exited unexpectedly:\n{}",
            process::tail(&process.output().unwrap())
        );
    }

    fn save_output(&mut self) {
        let logged = std::fs::read(self.config.with_extension("out")).unwrap();
        let index = usize::from(matches!(self.kind, Implementation::Kafka(_)));
        self.past_output[index] += &String::from_utf8_lossy(&logged);
    }

    /// Returns the output of all finished runs as Kafka, or as kraft-bridge.
    pub(crate) fn log(&self, is_kafka: bool) -> &str {
        &self.past_output[usize::from(is_kafka)]
    }
}
