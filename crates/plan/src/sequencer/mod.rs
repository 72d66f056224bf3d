//! The sequencer: a state machine without I/O that takes a cluster through a plan, or back.
//!
//! ```text
//! Manifest ─▶ steps ─┐
//! journal ─▶ History ─┼─▶ Situation ─decide─▶ wait, execute an action, finish the step, or fail
//!        Observation ─┘
//! ```
//!
//! Every decision follows from the journal and from a new observation, so a resumed run takes the same path
//! as the run that was interrupted. An action is recorded before it is executed, and its success is never taken
//! as proof that a node has stopped or started.
//!
//! `step.rs` lists the steps, and `schedule/mod.rs` the checks around each stop and start.
//!
//! The cluster overrules the journal. [`catch_up`] records the progress that the journal lacks, and a run repairs
//! the nodes that have fallen behind before it takes its next step.

mod action;
pub(crate) mod apache;
mod attempt;
mod batch;
mod catch_up;
mod comparisons;
mod drift;
mod effect;
mod gates;
mod hand_over;
mod header;
mod history;
mod journal;
mod later_gates;
mod machine;
mod mismatch;
mod next;
mod observation;
mod outage;
mod pace;
mod policy;
mod procedure;
mod processes;
mod programs;
mod remedy;
mod repair;
mod revert;
mod rolling;
mod row;
mod schedule;
mod situation;
mod stalled;
pub(crate) mod step;
mod table;
#[cfg(any(test, feature = "testing"))]
pub mod testing;
mod timeline;

pub use action::{Action, ByTopic, Launch, Restoration};
pub use catch_up::catch_up;
pub use comparisons::Restart;
pub use effect::{Effect, Ending, Goal, Input, Options, Progress};
pub use journal::{Entry, Position, Rejection, RevertState, position, require_no_revert};
pub use machine::Sequencer;
pub use next::{Failure, Halt, Harm, Next};
pub use observation::{
    ApacheProcess, ControllerState, MigrationState, NodeState, NodeStates, Observation, ProcessReport,
    ProcessReports, Scope, StartReport,
};
pub use pace::Pace;
pub use programs::Programs;
pub use remedy::Remedy;
pub use row::{Capture, Row};
pub use schedule::{Check, Extent};
pub use stalled::{CaughtUp, Followers};
pub use step::{Group, Setup};
pub use table::{Operation, RevertOperation, RevertTask, Task};
pub use timeline::{Milestone, MilestoneKind, Outage, Timeline};
