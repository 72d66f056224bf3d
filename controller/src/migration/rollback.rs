//! Going back to ZooKeeper from a migration that is not final.
//!
//! ```text
//!  PRE_MIGRATION ─┐            ┌─ brokers come and go,          ZooKeeper has everything,            NONE, and never
//!                 ├─ go_back ─▶│  nothing else is decided ────▶ and its brokers the role ─ let_go ─▶ anything else
//!  MIGRATION ─────┘            └─ here any more
//! ```
//!
//! The log says so before anything is done, so that whichever controller leads next goes on from there. Kafka's own
//! controllers know no such step: KIP-866 has the operator stop them, and delete znodes by hand.

use kraft_bridge_metadata::image::Features;
use kraft_bridge_metadata::records::MigrationState;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::batch::BatchBuilder;

use super::{Mode, in_mode, list, record, state};
use crate::controller::Controller;
use crate::draft::Draft;

/// Why nothing of some names is made while [`Draft::may_go_back`].
pub(crate) const NO_ZNODE: &str = "ZooKeeper can hold nothing of this name, and the cluster may still go back to it: \
                                    add it once the migration is finalized";

/// Why a cluster does not go back to ZooKeeper. Nothing has changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotGoneBack {
    /// There is no way back.
    #[error("the log is in state {}: only a cluster that is being migrated can go back", .0.name())]
    State(MigrationState),
    /// These brokers would be left without a controller.
    #[error(
        "brokers run in KRaft mode ({}): restart each of them in migration mode first, or unregister it if it is gone",
        list(.0)
    )]
    BrokersMoved(Vec<NodeId>),
}

impl Controller {
    /// From now on the cluster is changed in ZooKeeper alone. Returns no batch if that was decided before.
    ///
    /// # Errors
    ///
    /// [`NotGoneBack`], with nothing changed.
    pub fn go_back(&mut self) -> Result<Vec<BatchBuilder>, NotGoneBack> {
        self.decide(go_back)
    }

    /// Takes note that a cluster which goes back has left this quorum: ZooKeeper's brokers have the controller role again.
    ///
    /// # Errors
    ///
    /// [`NotGoneBack`] if it does not go back.
    pub fn let_go(&mut self) -> Result<Vec<BatchBuilder>, NotGoneBack> {
        self.decide(let_go)
    }
}

fn go_back(draft: &mut Draft<'_>) -> Result<(), NotGoneBack> {
    if draft.image.features.goes_back() {
        return Ok(());
    }
    let (state, moved) = (state(draft.image), in_mode(draft.image, Mode::Kraft));
    if !matches!(state, MigrationState::PreMigration | MigrationState::Migration) {
        return Err(NotGoneBack::State(state));
    }
    if !moved.is_empty() {
        return Err(NotGoneBack::BrokersMoved(moved));
    }
    draft.push(Features::going_back());
    Ok(())
}

fn let_go(draft: &mut Draft<'_>) -> Result<(), NotGoneBack> {
    if !draft.image.features.goes_back() {
        return Err(NotGoneBack::State(state(draft.image)));
    }
    draft.push(record(MigrationState::None));
    Ok(())
}
