//! A bounded model checker that explores every behavior of a small quorum, using the production Raft state
//! machine.
//!
//! ```text
//!  Bounds ─▶ Quorum ── any Action ──▶ Quorum ── any Action ──▶ …     until no new state is reachable
//!              │
//!              ├─ Member  the state machine and its disk: log, flushed offset, election state
//!              ├─ Message in flight, unordered; delivery is not guaranteed
//!              └─ History past events and the invariants; a violation ends the search
//! ```
//!
//! ```sh
//! cargo run --release -p kraft-bridge-model-check -- --elections 2 --losses 1
//! ```
//!
//! The checker prints the number of states, and a counterexample for each violated invariant. `cargo test`
//! uses bounds that take seconds. The command above takes minutes, as do `--crashes 1` and `--duplicates 1`.
//!
//! Reductions that do not affect the result:
//!
//! - Node steps are memoized, since the same node state and event occur in many quorum states.
//! - A state is skipped if it was already reached using no more of the bounds.
//! - Retries and plain acknowledgements are processed immediately, since their timing affects nothing else.
//!
//! Abstractions and their consequences:
//!
//! - Time is not modeled. Any running timer can fire at any point, in any order. Real clocks allow less, so
//!   within the bounds an invariant holds for every choice of timeouts. States that differ only in times,
//!   request ids or the voters that elected a leader are merged, which greatly reduces their number.
//! - Abandoned requests that their recipient will always ignore are dropped.
//! - A node without a known leader normally picks a random server to query. Here the choice is derived from
//!   the state.
//! - By symmetry, the first node starts the first election. This omits runs in which a node without pre-vote
//!   support starts it.
//! - A step is atomic. Its disk writes complete before its messages are sent, as the state machine requires.
//!   Unflushed appends are either all lost or all kept.
//! - Snapshots and voter changes are not modeled. The simulation covers them.
//!
//! Source: KIP-595, KIP-996; Raft (election safety, log matching, leader completeness).

pub mod bounds;
pub mod digest;
pub mod disk;
pub mod exploration;
pub mod history;
pub mod member;
pub mod model;
pub mod network;
pub mod quorum;
pub mod steps;
pub mod usage;
