//! Controllers that require mutual TLS.

use kraft_bridge_harness::Voters;

use crate::mixed_quorum::broker::Broker;
use crate::mixed_quorum::faults::{VOTERS, kill_and_restart};
use crate::mixed_quorum::quorum::{Case, Quorum, Release};
use crate::mixed_quorum::security::{authorized, stores};
use crate::mixed_quorum::teardown::stop_and_verify;

/// Restarts every voter of a quorum in which both sides of each connection present a certificate.
pub(crate) fn mutual_tls_works(release: Release, voters: Voters) {
    let mut case = Case::new(release, voters, 1);
    case.protocol = "SSL";
    case.settings = stores()
        .and(authorized("User:CN=broker"))
        .with("listener.name.controller.ssl.client.auth", "required");
    case.client = stores().with("security.protocol", "SSL");
    let mut quorum = Quorum::start(case);
    let broker = Broker::start(&quorum);
    broker.smoke_test(&quorum, "before");
    for id in VOTERS {
        kill_and_restart(&mut quorum, id);
    }
    broker.smoke_test(&quorum, "after");
    stop_and_verify(&mut quorum, Some(broker));
}
