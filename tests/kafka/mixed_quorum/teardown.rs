//! Final checks of every test: all voters caught up, identical logs, and no logged faults.

use super::broker::Broker;
use super::faults::VOTERS;
use super::quorum::Quorum;
use super::{fault_scan, logs};

/// Stops the broker, if any, and the controllers, and runs the final checks.
pub(crate) fn stop_and_verify(quorum: &mut Quorum, broker: Option<Broker>) {
    if let Some(broker) = broker {
        broker.stop();
    }
    let status = quorum.wait_until_caught_up(&VOTERS);
    quorum.stop_all();
    logs::assert_identical(&quorum.log_dirs(), status.high_watermark);
    fault_scan::assert_no_faults(quorum);
}
