//! Plans the migration of a whole cluster, and decides the order of its steps.
//!
//! ```text
//! server.properties… ─generate─▶ Plan ─check─▶ findings
//!                                 │
//!                  observations ─▶ Sequencer ─▶ actions, journal entries
//! ```
//!
//! The crate opens no connection, starts no process and writes no file. `kraft-bridge apply` does that.

mod alerts;
pub mod check;
mod confirmed;
mod controller_keys;
mod controller_kind;
mod cost;
mod directory;
pub mod document;
pub mod generate;
mod host;
mod lists;
mod manifest;
pub mod removal;
mod replaced;
pub mod restart;
mod revert_target;
mod runbook;
mod running;
pub mod sequencer;
pub mod zookeeper;

pub use alerts::alert_rules;
pub use confirmed::ConfirmedResources;
pub use controller_kind::{Behavior, ControllerKind};
pub use cost::{Cost, batch_list};
pub use directory::{Plan, PlanError, quoted};
pub use host::{Host, ParseHostError};
pub use manifest::{Form, Manifest, Method, Node, Program, Stage, Upgrade};
pub use replaced::Replaced;
pub use revert_target::RevertTargetError;
pub use runbook::runbook;
pub use running::RunningConfig;
