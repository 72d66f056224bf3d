//! Convergence after healing: all brokers unfenced, all replicas in sync, and all acknowledged changes
//! present.

use std::time::Duration;

use super::brokers::Phase;
use super::{Cluster, partitions};
use crate::host::Host;
use crate::invariants::Violation;
use crate::world::World;

impl World {
    /// Ends all broker faults.
    pub(crate) fn heal_cluster(&mut self) {
        let Some(mut cluster) = self.cluster.take() else {
            return;
        };
        for index in 0..cluster.brokers.len() {
            let broker = &mut cluster.brokers[index];
            broker.paused_until = Duration::ZERO;
            self.start_broker(&mut cluster, index);
        }
        self.cluster = Some(cluster);
    }

    /// Returns the first convergence condition that is not met yet.
    pub(crate) fn unmet_cluster_condition(&self) -> Option<String> {
        let cluster = self.cluster.as_ref()?;
        let controllers = self.hosts.iter().filter_map(Host::controller);
        if controllers.filter(|active| active.is_idle()).count() != 1 {
            return Some("there is not exactly one idle active controller".to_owned());
        }
        cluster.unmet_condition()
    }

    /// Checks the final state against all acknowledged changes.
    ///
    /// # Errors
    ///
    /// Returns the first [`Violation`].
    pub(crate) fn check_cluster(&self) -> Result<(), Violation> {
        let Some(cluster) = &self.cluster else {
            return Ok(());
        };
        for client in 0..cluster.clients.len() {
            cluster.check_client(client)?;
        }
        for host in &self.hosts {
            let Some(process) = &host.process else { continue };
            let image = process.replica.metadata().image();
            let is_caught_up = process.replica.end.offset >= cluster.log.end;
            let active = process.controller.as_ref().filter(|active| active.is_idle());
            let controller_image = active.map(|active| active.controller().image());
            if is_caught_up
                && (image != cluster.log.image()
                    || controller_image.is_some_and(|controller_image| controller_image != image))
            {
                let problem = format!("the image of host{} differs from the log", host.index);
                return Err(Violation::new("all nodes have the same image", problem));
            }
        }
        Ok(())
    }
}

impl Cluster {
    fn unmet_condition(&self) -> Option<String> {
        let image = self.log.image();
        for broker in &self.brokers {
            let registration = image.brokers.get(&broker.id);
            let is_unfenced = registration
                .is_some_and(|known| broker.phase == Phase::Registered(known.broker_epoch) && !known.fenced);
            if !is_unfenced {
                return Some(format!("broker {} is fenced or not registered", broker.id));
            }
        }
        let unhealthy = partitions(image).find(|(_, partition)| {
            let in_sync = partition.replicas.iter().all(|id| partition.isr.contains(id));
            partition.leader.is_none() || !in_sync || partition.reassignment.is_some()
        });
        unhealthy.map(|(key, partition)| format!("{key:?} is {partition:?}"))
    }

    /// Returns the number of records acknowledged to producers.
    pub(crate) fn acknowledged(&self) -> u64 {
        self.acked.count
    }

    /// Returns the number of records in the metadata log.
    pub(crate) fn records(&self) -> u64 {
        self.log.records.len() as u64
    }
}
