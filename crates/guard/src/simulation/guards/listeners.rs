//! One TLS listener on each broker, whose key store can change during a restart.

use std::collections::BTreeMap;

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_network::client::{Handshake, Reach};
use kraft_bridge_network::tls::CertificateSummary;
use kraft_bridge_plan::Method;
use kraft_bridge_plan::sequencer::{Action, Goal};
use kraft_bridge_protocol::{NodeId, Timestamp};

use crate::listeners::{Listener, Listeners, judge};
use crate::simulation::driver::Driver;
use crate::{Expected, Verdict};

#[derive(Clone, Default)]
pub(super) struct ListenerModel {
    records: BTreeMap<NodeId, Listeners>,
    /// The self-signed certificate that a broker presents after a start. Before the first one, it is the default.
    next_certificate: String,
    certificates: BTreeMap<NodeId, String>,
}

impl ListenerModel {
    pub(super) fn record(&mut self, brokers: &[NodeId]) -> Verdict {
        self.records.extend(self.connect(brokers));
        Verdict::default()
    }

    pub(super) fn check(&mut self, expected: Expected<'_>, brokers: &[NodeId]) -> Verdict {
        self.certificates
            .extend(brokers.iter().map(|&id| (id, self.next_certificate.clone())));
        judge::verdict(
            expected,
            brokers,
            [&self.records, &self.connect(brokers)],
            Timestamp(0),
        )
    }

    fn connect(&self, brokers: &[NodeId]) -> BTreeMap<NodeId, Listeners> {
        let listeners = |&id: &NodeId| {
            let certificate = CertificateSummary {
                fingerprint: self.certificates.get(&id).cloned().unwrap_or_default(),
                ..CertificateSummary::default()
            };
            let handshake = Handshake {
                reach: Reach::Responded,
                chain: vec![certificate],
                ..Handshake::default()
            };
            let address = format!("broker-{id}:9093");
            (id, [("SSL".to_owned(), Listener::new(address, handshake))].into())
        };
        brokers.iter().map(listeners).collect()
    }
}

#[test]
fn other_certificate_ends_every_run_at_the_first_broker() {
    let mut driver = Driver::standard(Method::Online);
    driver.guards.listeners.next_certificate = "other".to_owned();

    for goal in [Goal::Migrate, Goal::Migrate, Goal::RollBack] {
        driver.fail(goal);
        assert!(
            driver
                .guards
                .reported
                .contains(&(Code::ListenerChanged, Severity::Blocker))
        );
    }

    let stops = Vec::from_iter(
        driver
            .executed()
            .filter(|action| matches!(action, Action::Stop(_))),
    );
    assert!(stops.iter().all(|stop| *stop == stops[0]), "{stops:?}");
    driver.guards.listeners.next_certificate.clear();
    driver.assert_reaches(Goal::RollBack);
}
