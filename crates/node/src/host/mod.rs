//! Node tasks on a host with systemd: they find the brokers, install software, and stop and start units.
//!
//! ```text
//! /proc ─survey─▶ Broker ─▶ Definition ─render─▶ files ─▶ Ledger ─▶ /etc, systemctl
//! ```
//!
//! They run as root, as `kraft-bridge run-task --host`, and need no plan. A request is one line of JSON, which an
//! archive can follow. Every task can be repeated after an interruption.

mod account;
pub mod archive;
mod check;
mod class_path;
mod dependencies;
pub mod environment;
mod install;
mod java;
mod ledger;
mod management;
mod model;
mod next_start;
mod old_release;
mod process;
mod render;
mod restrict;
mod service;
mod superseded;
mod survey;
mod systemctl;
#[cfg(test)]
mod tests;
mod unit;
mod validate;

use std::collections::BTreeSet;
use std::io::BufRead;
use std::path::PathBuf;

use anyhow::Context;
use kraft_bridge_terminal::error_message;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::account::Account;
pub use self::check::{Check, Readiness};
pub use self::install::Install;
pub use self::ledger::LEDGER;
pub use self::model::{
    Broker, Content, Controller, Definition, KnownController, Role, Software, Unit, VARIABLES_PREFIX,
};
pub use self::next_start::{CheckNextStart, NextStart};
pub use self::restrict::Restricted;
pub use self::service::{Finish, Start, Stop};
pub use self::survey::{Locate, ReadConfig, Survey, Surveyed, SurveyedNode};
pub use self::validate::Validate;
use crate::kafka::validation::Validation;

/// A task with its input.
pub trait HostTask: Into<HostRequest> {
    /// Its result.
    type Output: DeserializeOwned;
}

macro_rules! tasks {
    ($input:ident; $($name:ident($($rest:ident)?) -> $output:ty;)*) => {
        /// Any task. It can contain secrets.
        #[derive(Serialize, Deserialize, derive_more::From)]
        pub enum HostRequest {
            $(#[doc = concat!("See [`", stringify!($name), "`].")] $name($name),)*
        }

        $(impl HostTask for $name {
            type Output = $output;
        })*

        fn dispatch(request: HostRequest, $input: impl BufRead) -> anyhow::Result<Value> {
            Ok(match request {
                $(HostRequest::$name(task) => serde_json::to_value::<$output>(task.run($($rest)?)?)?,)*
            })
        }
    };
}

tasks! {
    input;
    Survey() -> Surveyed;
    Locate() -> bool;
    ReadConfig() -> Option<Content>;
    Check() -> Vec<Readiness>;
    Install(input) -> ();
    Validate() -> Vec<Validation>;
    Stop() -> ();
    Start() -> ();
    CheckNextStart() -> NextStart;
    Finish() -> BTreeSet<PathBuf>;
}

/// Runs the task in `input`, and returns its output or the reason why it failed.
///
/// # Errors
///
/// Fails if the request is invalid.
pub fn run(mut input: impl BufRead) -> anyhow::Result<Result<Value, String>> {
    // Kafka's user must be able to read what is installed, whatever the umask of the login.
    rustix::process::umask(rustix::fs::Mode::from_raw_mode(0o022));
    let mut line = String::new();
    input.read_line(&mut line)?;
    let request = serde_json::from_str(&line).context("stdin is not a request of this kraft-bridge build")?;
    Ok(dispatch(request, input).map_err(|error| error_message(&error)))
}
