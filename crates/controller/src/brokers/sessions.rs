//! Broker sessions. They are not stored in the log, so they restart when the active controller changes.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_metadata::image::BrokerRegistration;
use kraft_bridge_protocol::{BrokerEpoch, NodeId, Offset};

/// A broker's session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Session {
    epoch: BrokerEpoch,
    last_contact: Duration,
    /// True until the broker contacts this controller.
    is_inherited: bool,
    /// Highest metadata offset that the broker has applied, from its last heartbeat.
    pub(crate) metadata_offset: Offset,
    /// Offset of the last record written when its controlled shutdown began.
    pub(crate) shutdown_offset: Option<Offset>,
}

/// The sessions of all brokers.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    timeout: Duration,
    by_broker: BTreeMap<NodeId, Session>,
}

impl Sessions {
    /// Creates the sessions on activation. Every unfenced broker gets one that starts at `now`.
    pub(crate) fn new<'a>(
        timeout: Duration,
        brokers: impl Iterator<Item = &'a BrokerRegistration>,
        now: Duration,
    ) -> Sessions {
        let mut sessions = Sessions {
            timeout,
            ..Sessions::default()
        };
        for broker in brokers.filter(|broker| !broker.fenced && !mutant!(SkipsInitialSessions)) {
            sessions
                .touch(broker.broker_id, broker.broker_epoch, Offset(-1), now)
                .is_inherited = true;
        }
        sessions
    }

    /// Starts or renews a broker's session.
    pub(crate) fn touch(
        &mut self,
        broker: NodeId,
        epoch: BrokerEpoch,
        metadata_offset: Offset,
        now: Duration,
    ) -> &mut Session {
        let new_session = || Session {
            epoch,
            last_contact: now,
            is_inherited: false,
            metadata_offset,
            shutdown_offset: None,
        };
        let session = self.by_broker.entry(broker).or_insert_with(new_session);
        if session.epoch != epoch {
            *session = new_session();
        }
        if !mutant!(IgnoresHeartbeats) {
            session.last_contact = now;
        }
        session.is_inherited = false;
        session.metadata_offset = metadata_offset;
        session
    }

    /// Records the start of a controlled shutdown. `last` is the offset of its last leadership change.
    pub(crate) fn begin_shutdown(&mut self, broker: NodeId, epoch: BrokerEpoch, last: Offset) {
        let session = self.by_broker.get_mut(&broker);
        if let Some(session) = session.filter(|session| session.epoch == epoch) {
            session.shutdown_offset = Some(last);
        }
    }

    /// Returns the session for this broker epoch.
    pub(crate) fn get(&self, broker: NodeId, epoch: BrokerEpoch) -> Option<&Session> {
        self.by_broker
            .get(&broker)
            .filter(|session| session.epoch == epoch)
    }

    /// Returns true if this broker epoch has an unexpired session.
    pub(crate) fn is_live(&self, broker: NodeId, epoch: BrokerEpoch, now: Duration) -> bool {
        let session = self.get(broker, epoch);
        session.is_some_and(|session| now < session.last_contact + self.timeout)
    }

    /// Returns the brokers that have a session only because they were unfenced on activation.
    pub(crate) fn inherited(&self) -> Vec<NodeId> {
        let sessions = self.by_broker.iter().filter(|(_, session)| session.is_inherited);
        sessions.map(|(broker, _)| *broker).collect()
    }

    /// Removes a broker's session.
    pub(crate) fn end(&mut self, broker: NodeId) {
        self.by_broker.remove(&broker);
    }

    /// Returns the broker with the oldest session, if that session has expired.
    pub(crate) fn expired(&self, now: Duration) -> Option<NodeId> {
        let (broker, session) = self
            .by_broker
            .iter()
            .min_by_key(|(_, session)| session.last_contact)?;
        (session.last_contact + self.timeout <= now).then_some(*broker)
    }

    /// Returns the time at which the next session expires.
    pub(crate) fn deadline(&self) -> Option<Duration> {
        let contacts = self.by_broker.values().map(|session| session.last_contact);
        contacts.min().map(|contact| contact + self.timeout)
    }
}
