//! `kraft-bridge status`

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use anyhow::ensure;
use clap::Args;
use kraft_bridge_observe::cluster::Observer;
use kraft_bridge_plan::Plan;
use kraft_bridge_terminal::Output;
use serde::Serialize;

use super::Outcome;
use super::target::{Target, TargetArgs};
use super::verify::duration;
use crate::workflows::status::{ClusterStatus, Condition, Subject, quorum_status};

/// ANSI sequence that moves the cursor home and clears the screen.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[2J";

/// Show the phase, the brokers and the controllers.
///
/// Prints the cluster id, the phase, each broker's host, version, mode and in-sync replicas, and the broker
/// that is safe to restart next. With a plan, it also prints the progress of `apply` and the next command,
/// and warns about each group coordinator in KRaft mode that has failed to load its partition.
///
/// With a kafka:// address, it also prints the same data as `kafka-metadata-quorum describe`, and warns about
/// each controller that has left the quorum and is still registered. From Kafka 3.7 on, any one controller is
/// enough; list all of them if the leader may be down. The brokers are then shown only while the metadata log
/// is the source of truth, which requires ClusterAction permission on the cluster.
///
/// During an online migration by kraft-bridge controllers, it also prints ZooKeeper's lag in records, the
/// parity check and whether rollback is possible. This part requires Alter permission on the cluster.
///
/// Exit status: 0 if the status was read, whatever it shows, and 2 if not. With --wait: 0 when the condition
/// holds, 1 on timeout.
#[derive(Debug, Args)]
pub(crate) struct Status {
    #[command(flatten)]
    target: TargetArgs,
    /// Print the status every two seconds. On a terminal, each one replaces the previous one.
    #[arg(long, conflicts_with = "wait")]
    watch: bool,
    /// Wait until a condition holds, even while nothing responds.
    ///
    /// A phase: zookeeper, shadow, dual-write, rolling-back, rolled-back or finalized.
    ///
    /// quorum: the controllers have a leader, and a majority of them is caught up.
    ///
    /// in-sync: all brokers are live, and all replicas are in sync.
    ///
    /// broker=ID: this broker is live, and its replicas are in sync.
    ///
    /// fenced=ID: this broker is not live, so that a new process can register with its id.
    ///
    /// safe-to-restart=ID: all other brokers are live, and their replicas are in sync.
    ///
    /// parity: during dual write, ZooKeeper is being written and the latest parity check has passed.
    #[arg(long, value_name = "CONDITION")]
    wait: Option<Condition>,
    /// Maximum time to wait.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10m", requires = "wait")]
    timeout: Duration,
}

impl Status {
    pub(crate) fn run(self, out: &mut Output) -> anyhow::Result<Outcome> {
        let target = self.target.resolve()?;
        let mut subject = match &target {
            Target::Quorum(quorum) if !self.watch && self.wait.is_none() => {
                out.print(&quorum_status(quorum)?)?;
                return Ok(Outcome::Done);
            }
            Target::Quorum(quorum) => {
                Subject::new(Observer::for_quorum(&quorum.uri, quorum.config()?)?, None)
            }
            Target::Plan(plan) => Subject::new(Observer::new(plan)?, Some(Plan::clone(plan))),
        };
        if let Some(condition) = self.wait {
            let result = subject.wait(condition, self.timeout)?;
            out.print(&result)?;
            return Ok(Outcome::from_success(result.holds));
        }
        if self.watch {
            subject.watch(|status| {
                let time = format!("{:.0}", jiff::Timestamp::now());
                if !out.is_json() && io::stdout().is_terminal() {
                    write!(io::stdout(), "{CLEAR_SCREEN}")?;
                }
                Ok(out.print_line(&Frame { time, status })?)
            })?;
            return Ok(Outcome::Done);
        }
        let status = subject.status()?;
        out.print(&status)?;
        ensure!(
            status.phase.is_some(),
            "the phase is unknown; the output lists the reasons"
        );
        Ok(Outcome::Done)
    }
}

/// One status of `--watch`.
#[derive(Serialize, derive_more::Display)]
#[display("{time}\n{status}")]
struct Frame {
    time: String,
    #[serde(flatten)]
    status: ClusterStatus,
}
