//! The sequencer: a state machine without I/O that takes a cluster through a plan, or back.

mod action;
mod observation;

pub use action::{Action, Launch, Operation, Task};
pub use observation::{ControllerState, MigrationState, Observation, Scope};
