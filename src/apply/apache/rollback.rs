//! Returns ZooKeeper controller leadership from Apache Kafka's controllers to the brokers.
//!
//! They acknowledge a change before it is in ZooKeeper, and do not write the rest when they stop. The migration driver
//! therefore runs once on this host, with the most up-to-date of their logs.

use std::path::Path;

use anyhow::{Context, bail, ensure};
use itertools::Itertools;
use kraft_bridge_admin::{BrokerClient, runtime};
use kraft_bridge_config::ClientConfig;
use kraft_bridge_config::keys::ZOOKEEPER_SET_ACL;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::records::ZkMigrationState;
use kraft_bridge_migration::diff::Difference;
use kraft_bridge_migration::legacy::{Decoder, LegacyCluster};
use kraft_bridge_migration::online::rollback_preview::{LiveSessions, Rollback, Sessions};
use kraft_bridge_migration::parity::{self, CompareOptions, ParityReport};
use kraft_bridge_migration::zk::{ControllerSession, Ensemble, HealthReader, QuorumLeader};
use kraft_bridge_network::clock::wall;
use kraft_bridge_network::random_bytes;
use kraft_bridge_node::revert::{CommittedMetadata, MetadataExport};
use kraft_bridge_node::task::ExportLog;
use kraft_bridge_observe::default_compare_options;
use kraft_bridge_observe::source::{Source, SourceLocation};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::sequencer::Scope;
use kraft_bridge_protocol::rpc::MetadataRequest;
use kraft_bridge_protocol::{Epoch, NodeId};

use super::{COPIED, takeover_file};
use crate::apply::{Driver, direct_writes, files, plain_text};
use crate::workflows::rollback::ZookeeperCopy;

/// Under a KRaft controller, a broker names a random broker instead, so one matching response proves little.
const METADATA_REQUESTS: usize = 20;

impl Driver<'_> {
    /// Checks everything that [`Driver::release`] needs, before the cluster loses its controller.
    pub(in crate::apply) fn check_release(&mut self) -> anyhow::Result<()> {
        let zookeeper = Zookeeper::read(self.plan)?;
        if zookeeper.claim().is_none() {
            return self.check_abandoned_logs();
        }
        // A stop that failed on one host could leave the quorum without a majority.
        self.find_processes(self.plan.manifest.voters().into_keys().collect())?;
        runtime()?.block_on(async {
            let mut client = zookeeper.sessions.connect().await?;
            let result = client.check_ownership().await;
            client.close().await;
            anyhow::Ok(result?)
        })?;
        let copy = ZookeeperCopy::read(&Source::for_plan(self.plan))?;
        if let Some(log) = copied(self.export_logs(false)?)? {
            self.note(direct_writes::before_rollback(&self.compare(&log)?));
            let result = copy.roll_back(log.input(), true)?;
            ensure!(result.blockers.is_empty(), result.blockers.iter().join("\n"));
            let lost = result.parity.iter().flat_map(|report| &report.differences);
            self.note(
                lost.map(|it| Code::RollbackLosesMetadata.at(&it.path, it.to_string()))
                    .collect(),
            );
        }
        Ok(())
    }

    /// Writes the missing changes, and deletes `/controller` and `/migration`. Succeeds if that is already done.
    pub(in crate::apply) fn release(&mut self) -> anyhow::Result<()> {
        let (plan, zookeeper) = (self.plan, Zookeeper::read(self.plan)?);
        if let Some(leader) = zookeeper.claim() {
            self.write_missing_changes(&zookeeper, leader).context(
                "the cluster has no controller until this step succeeds. The controllers may be started again only \
                 while the znode /controller names one of them",
            )?;
        }
        // Without a claim, this epoch is too low to release one that is made meanwhile.
        let leader = zookeeper.claim().unwrap_or(QuorumLeader {
            node: NodeId(-1),
            epoch: Epoch(-1),
        });
        runtime()?.block_on(async {
            let mut session = ControllerSession::new(zookeeper.sessions.connect().await?);
            let result = session.release(leader, true, async || true).await;
            session.close().await;
            anyhow::Ok(result?)
        })?;
        for extension in ["capture", "json"] {
            files::remove(&takeover_file(plan, extension))?;
        }
        Ok(direct_writes::forget(plan)?)
    }

    fn write_missing_changes(&mut self, zookeeper: &Zookeeper, leader: QuorumLeader) -> anyhow::Result<()> {
        let Some(log) = copied(self.export_logs(true)?)? else {
            return Ok(());
        };
        let rollback = Rollback {
            cluster_id: &log.cluster_id,
            image: log.image(),
            end: log.end,
            password_encoder: Source::for_plan(self.plan)
                .legacy_broker()?
                .and_then(|it| it.password_encoder),
            entropy: random_bytes()?,
            now: wall(),
            allow_mass_delete: true,
        };
        let blockers = runtime()?.block_on(rollback.run(zookeeper.sessions.clone(), leader));
        ensure!(blockers.is_empty(), blockers.iter().join("\n"));
        Ok(())
    }

    /// Reports what a rollback by hand has lost. A broker is the controller, so nothing may be written.
    fn check_abandoned_logs(&mut self) -> anyhow::Result<()> {
        match self.export_logs(false) {
            Ok(log) => {
                if let Some(log) = copied(log)? {
                    let report = self.compare(&log)?;
                    let finding = |it: &Difference| {
                        Code::RollbackLosesMetadata
                            .at(&it.path, it.to_string())
                            .with_advice(
                                "ZooKeeper is already the source of truth, so its value remains",
                                "accept this blocker, and repeat any lost change after the rollback",
                            )
                    };
                    self.note(report.differences.iter().map(finding).collect());
                }
            }
            Err(error) => self.warn(Some(format!(
                "ZooKeeper was not compared with the metadata log: {error}"
            ))),
        }
        Ok(())
    }

    /// Compares ZooKeeper with `log`, apart from the states of the partitions.
    fn compare(&self, log: &CommittedMetadata) -> anyhow::Result<ParityReport> {
        let options = CompareOptions {
            kinds: COPIED.into(),
            ..default_compare_options()?
        };
        let zookeeper = Source::for_plan(self.plan).read()?;
        Ok(parity::compare(zookeeper.observed(), log.input(), &options, None))
    }

    /// Reads the controllers' logs on their hosts. Those of a majority are enough.
    fn export_logs(&mut self, is_final: bool) -> anyhow::Result<CommittedMetadata> {
        let (nodes, directory) = (
            self.plan.manifest.controllers().collect_vec(),
            tempfile::tempdir_in(self.plan.state())?,
        );
        let results = match self.send(&nodes, |_| ExportLog(is_final)) {
            Err(_) if nodes.len() > 1 => nodes
                .iter()
                .map(|node| self.send(&[node], |_| ExportLog(is_final)))
                .collect(),
            result => vec![result],
        };
        let mut exports = Vec::new();
        for result in results.into_iter().flatten_ok() {
            let export = result.and_then(|(node, export)| {
                if let Some(export) = &export {
                    export.require_origin(node.id, &self.plan.manifest.cluster_id)?;
                }
                Ok(export)
            });
            match export {
                Ok(export) => exports.extend(export),
                Err(error) => self.warn(Some(plain_text(&error))),
            }
        }
        committed(directory.path(), &exports, nodes.len())
            .context("cannot read the metadata logs of a majority of the controllers")
    }

    /// Fails while a running broker does not name the controller that the brokers have elected.
    pub(in crate::apply) fn check_controller(&mut self) -> anyhow::Result<()> {
        let (plan, seen) = (self.plan, self.observer.observe(Scope::Nodes));
        let registered = seen.zookeeper_brokers.context("ZooKeeper does not respond")?;
        let mut client = BrokerClient::new(&ClientConfig::load(&plan.broker_client(), &plan.view)?)?;
        let request = MetadataRequest {
            topics: Some(Vec::new()),
            ..Default::default()
        };
        let running = plan
            .manifest
            .brokers()
            .filter(|it| registered.contains(&it.id) && seen.listening.contains(&it.id));
        for (id, endpoint) in running.filter_map(|it| Some((it.id, it.broker.as_ref()?))) {
            let controller = seen.zookeeper_controller.context("no broker is the controller")?;
            for _ in 0..METADATA_REQUESTS {
                let named = client
                    .send(endpoint, &request)
                    .with_context(|| format!("broker {id} at {endpoint}"))?
                    .controller_id;
                ensure!(
                    named == Some(controller),
                    "broker {id} does not know that broker {controller} is the controller"
                );
            }
        }
        Ok(())
    }
}

/// Returns the most up-to-date of the exports of distinct controllers, and writes them to `directory`.
///
/// The quorum of such a migration is static, so the plan has the number of `voters`, whichever an export lists.
fn committed(
    directory: &Path,
    exports: &[MetadataExport],
    voters: usize,
) -> anyhow::Result<CommittedMetadata> {
    ensure!(
        exports.len() > voters / 2,
        "the exports are from {} of {voters} voters, so they may lack committed records",
        exports.len()
    );
    for export in exports {
        export.write_into(directory)?;
    }
    CommittedMetadata::load(directory)
}

/// Returns the log if it is the source of truth, and `None` before the takeover.
fn copied(log: CommittedMetadata) -> anyhow::Result<Option<CommittedMetadata>> {
    match log.image().features.migration_state {
        Some(ZkMigrationState::PreMigration) | None => Ok(None),
        Some(ZkMigrationState::Migration) => Ok(Some(log)),
        Some(_) => bail!(
            "the log of controller {} shows that the migration is finalized; start the controllers if they are \
             stopped, and run `kraft-bridge apply PLAN` or `kraft-bridge revert PLAN`",
            log.controller
        ),
    }
}

/// The plan's ensemble, with the znodes that name the cluster and its controller.
struct Zookeeper {
    sessions: LiveSessions,
    cluster: LegacyCluster,
}

impl Zookeeper {
    fn read(plan: &Plan) -> anyhow::Result<Zookeeper> {
        let (SourceLocation::Live { cluster: options, .. }, Some(broker)) =
            Source::for_plan(plan).locate()?
        else {
            bail!("{} names no ensemble", plan.old_config().display());
        };
        let mut decoder = Decoder::new();
        runtime()?.block_on(async {
            let mut reader = HealthReader::open((*options).clone()).await?;
            let result = reader.read_nodes(&mut decoder).await;
            reader.close().await;
            result
        })?;
        let (cluster, expected) = (decoder.finish().0, &plan.manifest.cluster_id);
        ensure!(
            cluster.cluster_id.as_ref() == Some(expected),
            "ZooKeeper does not contain cluster {expected}; restore its data"
        );
        let sessions = LiveSessions {
            options: *options,
            sets_acls: broker.properties.flag(ZOOKEEPER_SET_ACL)?,
        };
        let zookeeper = Zookeeper { sessions, cluster };
        if let Some(QuorumLeader { node, .. }) = zookeeper.claim() {
            ensure!(
                plan.manifest.voters().contains_key(&node),
                "/controller names controller {node}, which is not in the plan; adopt its migration with a new plan"
            );
        }
        Ok(zookeeper)
    }

    /// Returns the KRaft controller in `/controller`, if there is one.
    fn claim(&self) -> Option<QuorumLeader> {
        let holder = self.cluster.controller?;
        Some(QuorumLeader {
            node: holder.node,
            epoch: Epoch(holder.kraft_epoch?),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::apply::revert::tests::export;

    #[test]
    fn voters_of_an_export_do_not_lower_the_majority() {
        let directory = tempfile::tempdir().unwrap();
        let exports = [serde_json::from_str(&export(9, "c")).unwrap()];

        let error = committed(directory.path(), &exports, 3).unwrap_err();

        assert!(error.to_string().contains("1 of 3 voters"), "{error}");
    }
}
