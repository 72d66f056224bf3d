//! Broker registration, liveness and fencing.
//!
//! ```text
//!               registration                  requests unfencing and is caught up
//!  unknown ───────────────────▶ fenced ───────────────────────────────────▶ active
//!                                 ▲  ▲   requests fencing, or session expires   │ │
//!                                 │  └──────────────────────────────────────────┘ │ requests shutdown
//!                                 └──────── shutdown allowed ◀── shutting down ◀──┘
//! ```
//!
//! Source: KIP-631, KIP-841 (controlled shutdown in the log), KIP-858 (directories), KIP-966 (unclean
//! shutdowns).

mod fencing;
mod heartbeat;
mod registration;
mod sessions;
mod unregistration;

pub(crate) use fencing::{fence, unfence};
pub use heartbeat::fast_heartbeat_response;
pub(crate) use heartbeat::heartbeat;
use kraft_bridge_protocol::rpc::ErrorCode;
use kraft_bridge_protocol::{BrokerEpoch, NodeId};
pub(crate) use registration::register;
pub(crate) use sessions::Sessions;
pub(crate) use unregistration::unregister;

use crate::draft::Draft;

/// Checks that the broker is registered with this broker epoch.
pub(crate) fn check_epoch(draft: &Draft<'_>, broker: NodeId, epoch: BrokerEpoch) -> Result<(), ErrorCode> {
    let registration = draft.image.brokers.get(&broker);
    let is_known = registration
        .is_some_and(|registration| registration.broker_epoch == epoch || mutant!(AcceptsStaleBrokerEpoch));
    is_known.then_some(()).ok_or(ErrorCode::StaleBrokerEpoch)
}
