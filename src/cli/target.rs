//! The argument `PLAN|QUORUM` of `status`, `finalize`, `rollback` and `cleanup`.

use std::path::{Path, PathBuf};

use anyhow::ensure;
use clap::Args;
use kraft_bridge_admin::SCHEME;
use kraft_bridge_config::View;

use super::plan_args::{OpenPlan, open_plan};
use crate::workflows::quorum::Quorum;

/// Arguments that specify a plan or a live quorum.
#[derive(Debug, Args)]
pub(super) struct TargetArgs {
    /// A plan directory, or the controller listeners of some or all controllers, as kafka://host:9093,host2:9093.
    #[arg(value_name = "PLAN|QUORUM")]
    target: String,
    /// Kafka client properties file, for a QUORUM that requires TLS or SASL.
    #[arg(long, value_name = "FILE")]
    command_config: Option<PathBuf>,
}

/// The subject of a command.
#[derive(Debug)]
pub(super) enum Target {
    Plan(OpenPlan),
    Quorum(Quorum),
}

impl TargetArgs {
    /// Loads the plan, or parses the address.
    ///
    /// # Errors
    ///
    /// Fails if the argument is neither, or if a plan is combined with `--command-config`.
    pub(super) fn resolve(&self) -> anyhow::Result<Target> {
        let path = Path::new(&self.target);
        if self.target.starts_with(SCHEME) || (self.target.contains(':') && !path.is_dir()) {
            return Ok(Target::Quorum(Quorum {
                view: View::LOCAL,
                uri: self.target.parse()?,
                command_config: self.command_config.clone(),
            }));
        }
        ensure!(
            path.exists(),
            "{} is neither a plan nor a quorum; pass a directory that `kraft-bridge plan` wrote, or controller \
             listeners as kafka://host1:9093,host2:9093",
            path.display()
        );
        let plan = open_plan(path)?;
        ensure!(
            self.command_config.is_none(),
            "--command-config cannot be used with a plan; edit {} instead",
            plan.controller_client().display()
        );
        Ok(Target::Plan(plan))
    }
}
