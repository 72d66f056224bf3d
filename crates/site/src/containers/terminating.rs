//! Corrects an observation for the brokers that the platform is about to stop.

use kraft_bridge_plan::sequencer::Observation;
use kraft_bridge_protocol::NodeId;
use kraft_bridge_terminal::error_message;

use super::Deployment;

impl Deployment {
    /// Treats the replicas in terminating pods as out of sync, so that no restart relies on them.
    pub fn exclude_terminating(&self, seen: &mut Observation) {
        exclude(seen, || {
            let pods = self.location.platform().terminating()?;
            let brokers = self.brokers.iter().filter(|(_, it)| pods.contains(&it.name));
            Ok(brokers.map(|(id, _)| *id).collect())
        });
    }
}

fn exclude(seen: &mut Observation, terminating: impl FnOnce() -> anyhow::Result<Vec<NodeId>>) {
    let Some(health) = seen.health.as_mut().filter(|it| it.partitions.is_some()) else {
        return;
    };
    match terminating() {
        Ok(ids) => {
            for id in ids.iter().filter(|id| health.brokers.contains_key(id)) {
                seen.problems
                    .push(format!("the pod of broker {id} is terminating"));
                for partition in health.partitions.iter_mut().flatten() {
                    partition.isr.retain(|replica| replica != id);
                }
            }
        }
        Err(error) => {
            health.partitions = None;
            seen.problems
                .push(format!("cannot list the pods: {}", error_message(&error)));
        }
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_health::{BrokerMode, ClusterHealth, LiveBroker, PartitionHealth, Phase};

    use super::*;

    #[test]
    fn no_restart_is_safe_while_a_pod_may_be_terminating() {
        let is_safe = |terminating| {
            let ids = [NodeId(0), NodeId(1)];
            let broker = LiveBroker {
                host: String::new(),
                rack: None,
                mode: BrokerMode::Kraft,
                version: None,
            };
            let partition = PartitionHealth {
                replicas: ids.into(),
                isr: ids.into(),
                leader: Some(ids[0]),
                ..Default::default()
            };
            let health = ClusterHealth {
                brokers: ids.map(|id| (id, broker.clone())).into(),
                partitions: Some(vec![partition]),
            };
            let mut seen = Observation {
                health: Some(health),
                ..Default::default()
            };
            exclude(&mut seen, || terminating);
            seen.health
                .unwrap()
                .next_to_restart(Phase::DualWrite, None)
                .is_ok()
        };

        assert!(is_safe(Ok(Vec::new())));
        assert!(!is_safe(Ok(vec![NodeId(1)])));
        assert!(!is_safe(Err(anyhow::anyhow!("timeout"))));
    }
}
