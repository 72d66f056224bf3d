//! Limits on the explored state space.

use clap::{Args, ValueEnum};

/// Limits on the search. Every behavior within them is explored.
#[derive(Args, Clone, Debug)]
pub struct Bounds {
    /// Number of nodes. All of them are voters.
    #[arg(long, default_value_t = 3)]
    pub voters: usize,
    /// Maximum epoch.
    #[arg(long, default_value_t = 2)]
    pub epochs: i32,
    /// Maximum number of elections or pre-votes started.
    #[arg(long, default_value_t = 3)]
    pub elections: u8,
    /// Maximum number of leader discovery requests delivered for nodes without a known leader.
    #[arg(long, default_value_t = 0)]
    pub lookups: u8,
    /// Maximum number of records that clients append.
    #[arg(long, default_value_t = 1)]
    pub records: u8,
    /// Maximum number of crashes, each followed by a restart.
    #[arg(long, default_value_t = 0)]
    pub crashes: u8,
    /// Maximum number of broken connections and of requests abandoned while still in flight.
    #[arg(long, default_value_t = 0)]
    pub losses: u8,
    /// Maximum number of duplicated requests and repeated leader announcements.
    #[arg(long, default_value_t = 0)]
    pub duplicates: u8,
    /// Maximum number of voluntary leader resignations.
    #[arg(long, default_value_t = 0)]
    pub resignations: u8,
    /// Number of nodes without pre-vote support. They get the highest ids.
    #[arg(long, default_value_t = 0)]
    pub older: usize,
    /// Complete flushes asynchronously instead of immediately.
    #[arg(long)]
    pub slow_flushes: bool,
    /// Inject a bug into the nodes to check that it is detected.
    #[arg(long)]
    pub injected_bug: Option<InjectedBug>,
}

/// A bug injected into the nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum InjectedBug {
    /// Votes are not persisted.
    ForgetsVotes,
    /// Appends are reported as flushed immediately.
    CountsUnflushed,
}

impl Default for Bounds {
    /// Two consecutive elections and one record.
    fn default() -> Bounds {
        Bounds {
            voters: 3,
            epochs: 2,
            elections: 3,
            lookups: 0,
            records: 1,
            crashes: 0,
            losses: 0,
            duplicates: 0,
            resignations: 0,
            older: 0,
            slow_flushes: false,
            injected_bug: None,
        }
    }
}
