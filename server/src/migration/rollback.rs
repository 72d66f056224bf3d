//! Going back to ZooKeeper: what `kraft-bridge rollback --apply` orders.
//!
//! ```text
//!  both sides hold the same ─▶ the log says that the cluster goes back: changes are refused from now on
//!   ─▶ ZooKeeper gets what was committed before ─▶ brokers get the controller role ─▶ the log says that it is done
//! ```
//!
//! Once the log says so, whichever controller leads goes on by itself.

use std::time::Duration;

use kraft_bridge_migration::online::status::Standing;
use kraft_bridge_protocol::rpc::{MigrationPhase, OnlineMigrationResponse};
use tokio::time::timeout;

use super::api::{Orders, Progress};
use crate::controller::event_loop::Migration;

/// How long an operator waits for the brokers to have the role. It goes on after that.
const RELEASING: Duration = Duration::from_secs(15);

impl Orders {
    /// Has the cluster go back, and waits for it.
    ///
    /// # Errors
    ///
    /// As of [`Orders::finalize`].
    pub(super) async fn go_back(&self) -> Result<(), Option<String>> {
        if self.phase() == MigrationPhase::GoneBack {
            return Ok(());
        }
        let Some(progress) = &self.progress else {
            return Err(None);
        };
        // Above all if ZooKeeper may have lost its data: then this log is all that is left of the cluster.
        if progress.borrow().driven.refusal.is_some() {
            return Err(None);
        }
        if self.phase() == MigrationPhase::Migration {
            self.settle(progress).await?;
            // Brokers in KRaft mode are for the controller to refuse: it also knows those that register just now.
            let told = OnlineMigrationResponse {
                kraft_brokers: Vec::new(),
                ..self.tell()
            };
            if !Standing::to_go_back(told).obstacles.is_empty() {
                return Err(None);
            }
        }
        let decided = self.decisions.migrate(Migration::GoBack).await;
        decided.map_err(|error| error.to_string())?;
        let mut progress = progress.clone();
        let has_gone = |_: &Progress| self.phase() == MigrationPhase::GoneBack;
        match timeout(RELEASING, progress.wait_for(has_gone)).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(Some(format!(
                "the cluster goes back, and ZooKeeper has not got everything after {RELEASING:?}: it goes on by itself, ask \
                 again"
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::records::{MigrationState, ZkMigrationStateRecord};
    use kraft_bridge_migration::online::driver;
    use kraft_bridge_migration::online::driver::NotMigrated;
    use kraft_bridge_protocol::rpc::{MigrationOrder, OnlineMigrationRequest};
    use kraft_bridge_protocol::{NodeId, Offset};
    use tokio::sync::watch;

    use super::*;
    use crate::testing::{started, status};

    /// Why a leader that is in step with ZooKeeper does not go back. Its controller has stopped, which shows if it is asked.
    async fn refusal(untold: Vec<NodeId>) -> String {
        let mut leading = status(Some(NodeId(1)));
        leading.leader.epoch_start = Some(Offset(0));
        leading.high_watermark = Offset(1);
        let mut orders = started(watch::channel(leading).1).0.migration;
        let copied = ZkMigrationStateRecord {
            zk_migration_state: MigrationState::Migration,
            ..Default::default()
        };
        orders
            .image
            .write()
            .unwrap()
            .replay
            .push(Offset(0), copied.into())
            .unwrap();
        let driven = driver::Progress {
            is_in_step: true,
            ..Default::default()
        };
        let (_driver, progress) = watch::channel(Progress {
            driven,
            untold,
            ..Default::default()
        });
        orders.progress = Some(progress);
        let request = OnlineMigrationRequest {
            order: MigrationOrder::GoBack,
            ..Default::default()
        };
        Standing::to_go_back(orders.answer(&request).await)
            .obstacles
            .concat()
    }

    #[tokio::test]
    async fn the_controller_is_not_asked_to_go_back_before_every_broker_has_acknowledged_what_it_hosts() {
        let refused = refusal(vec![NodeId(3)]).await;
        assert!(
            refused.starts_with("brokers 3 have not acknowledged"),
            "{refused}"
        );
        assert_eq!(refusal(Vec::new()).await, NotMigrated::NotController.to_string());
    }
}
