//! The claim with which an offline migration stops all brokers at once.
//!
//! ```text
//! claim ─▶ shrink each ISR to its leader ─▶ the brokers stop ─▶ the session closes
//! ```
//!
//! In a plain stop, the last broker inherits every leadership, and retries its controlled shutdown for 10 to 15 seconds
//! while it rejects `acks=all` writes. Without a controller, all brokers make those retries together, and keep their
//! leaderships and the ISRs in their memory until they exit.
//!
//! A follower that exits before its leader lacks the last records, so it must not be elected afterwards. The ISRs in
//! ZooKeeper are therefore shrunk before the stop. No state needs a repair: `/controller` is ephemeral, and if the brokers
//! elect a controller again, the leaders expand their ISRs as usual.

use kraft_bridge_protocol::{Epoch, LeaderEpoch, NodeId, Timestamp};

use super::ControllerSession;
use super::claim::Guard;
use super::ensemble::Ensemble;
use super::error::WriteError;
use super::multi::Multi;
use crate::legacy::paths::state_path;
use crate::legacy::topics::encode_state;
use crate::legacy::{ControllerZnode, LegacyCluster, PartitionState};
use crate::znode::{ZkTransaction, ZnodeOp};

/// The id in `/controller` while the brokers stop. It is one less than that of a revert.
pub const STOP_CONTROLLER: NodeId = NodeId(i32::MAX - 1);

/// A claim for the stop of all brokers.
#[derive(Clone, Copy, Debug)]
pub struct StopClaim {
    controller_epoch: i32,
    /// The version of `/controller_epoch` that the claim has written.
    version: i32,
}

impl<E: Ensemble> ControllerSession<E> {
    /// Claims ZooKeeper controller leadership from a broker, or from an interrupted run. The ensemble must create
    /// ephemeral znodes.
    ///
    /// # Errors
    ///
    /// [`WriteError`], also if a KRaft controller holds the leadership. Close the session afterwards.
    pub async fn claim_for_stop(&mut self, now: Timestamp) -> Result<StopClaim, WriteError> {
        let znodes = self.read_znodes().await?;
        znodes.check_epoch(Epoch(0))?;
        let holder = ControllerZnode {
            node: STOP_CONTROLLER,
            kraft_epoch: None,
        };
        let step = znodes.replace_controller(holder, now);
        let multi = Multi {
            guard: step.guard,
            migration: None,
            txns: &[step.txn],
        };
        multi.send_once(&self.ensemble).await?;
        Ok(StopClaim {
            controller_epoch: znodes.controller_epoch.value + 1,
            version: znodes.controller_epoch.version + 1,
        })
    }

    /// Removes the followers from the ISRs of a `cluster` that was read after the `claim`.
    ///
    /// # Errors
    ///
    /// [`WriteError::Fenced`] if the claim has ended, and the errors of a write. Some ISRs may have been shrunk.
    pub async fn shrink_isrs(&mut self, claim: StopClaim, cluster: &LegacyCluster) -> Result<(), WriteError> {
        let mut txns = Vec::<ZkTransaction>::new();
        for (name, topic) in &cluster.topics {
            for (id, partition) in topic.partitions.scan() {
                // Also an ISR without a follower is written, because a leader with an old protocol version would
                // otherwise expand it in ZooKeeper itself (KIP-497).
                let state = partition.state.as_ref().filter(|_| partition.replicas.len() > 1);
                if let Some(state) = state.and_then(only_leader) {
                    let data = encode_state(&state, claim.controller_epoch);
                    txns.push(vec![ZnodeOp::set(state_path(name, id), data)]);
                }
            }
        }
        self.write_guarded(Guard::Check(claim.version), &txns).await
    }
}

/// Returns the state with only the leader in the ISR; `None` if there is no leader.
fn only_leader(state: &PartitionState) -> Option<PartitionState> {
    let leader = state.leader.filter(|leader| state.isr.contains(leader))?;
    Some(PartitionState {
        isr: [leader].into_iter().collect(),
        // A running leader ignores a controller's state unless it has a later epoch.
        leader_epoch: LeaderEpoch(state.leader_epoch.0.saturating_add(1)),
        ..state.clone()
    })
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::rc::Rc;

    use super::*;
    use crate::online::rollback_preview::{MemoryWriter, SharedZooKeeper};
    use crate::testing::{NOW, ZooKeeper, poll_once};
    use crate::zk::controller::claim::CONTROLLER;

    const STATES: [&str; 3] = [
        r#"{"leader":2,"leader_epoch":9,"isr":[1,2]}"#,
        r#"{"leader":1,"leader_epoch":4,"isr":[1]}"#,
        r#"{"leader":-1,"leader_epoch":4,"isr":[1,2]}"#,
    ];

    fn zookeeper(controller: &str) -> (SharedZooKeeper, ControllerSession<MemoryWriter>) {
        let mut zookeeper = ZooKeeper::default();
        zookeeper.put("/controller_epoch", b"7", 6);
        zookeeper.put(CONTROLLER, controller.as_bytes(), 0);
        let topic = br#"{"version":1,"partitions":{"0":[1,2],"1":[1],"2":[1,2],"3":[1,2]}}"#;
        zookeeper.put("/brokers/topics/t", topic, 0);
        for (id, state) in STATES.iter().enumerate() {
            zookeeper.put(
                &format!("/brokers/topics/t/partitions/{id}/state"),
                state.as_bytes(),
                0,
            );
        }
        let shared = Rc::new(RefCell::new(zookeeper));
        (shared.clone(), ControllerSession::new(MemoryWriter(shared)))
    }

    fn states(zookeeper: &SharedZooKeeper) -> Vec<String> {
        let zookeeper = zookeeper.borrow();
        let states = zookeeper.iter().filter(|(path, _)| path.ends_with("/state"));
        Vec::from_iter(states.map(|(_, data)| String::from_utf8_lossy(data).into_owned()))
    }

    #[test]
    fn only_followers_leave_the_isrs() {
        let (zookeeper, mut session) = zookeeper(r#"{"version":1,"brokerid":1,"timestamp":"1"}"#);

        let claim = poll_once(session.claim_for_stop(NOW)).unwrap();
        let cluster = zookeeper.borrow().cluster(None);
        poll_once(session.shrink_isrs(claim, &cluster)).unwrap();

        assert_eq!(cluster.controller.unwrap().node, STOP_CONTROLLER);
        assert!(!cluster.has_kraft_controller());
        let shrunk = r#"{"version":1,"controller_epoch":8,"leader":2,"leader_epoch":10,"isr":[2]}"#;
        assert_eq!(states(&zookeeper), [shrunk, STATES[1], STATES[2]]);
    }

    #[test]
    fn claim_that_has_ended_shrinks_nothing() {
        let (zookeeper, mut session) = zookeeper("");
        let first = poll_once(session.claim_for_stop(NOW)).unwrap();
        let cluster = zookeeper.borrow().cluster(None);

        poll_once(session.claim_for_stop(NOW)).unwrap();

        let result = poll_once(session.shrink_isrs(first, &cluster));
        assert!(matches!(result, Err(WriteError::Fenced)), "{result:?}");
        assert_eq!(states(&zookeeper), STATES);
    }

    #[test]
    fn kraft_controller_keeps_its_claim() {
        let (_, mut session) =
            zookeeper(r#"{"version":2,"brokerid":3000,"timestamp":"1","kraftControllerEpoch":3}"#);
        let result = poll_once(session.claim_for_stop(NOW));
        assert!(matches!(result, Err(WriteError::Superseded { .. })), "{result:?}");
    }
}
