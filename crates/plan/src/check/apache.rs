//! The metadata with which Apache Kafka's controllers would stall a migration, or change the cluster.

use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::PRINCIPAL_BUILDER_CLASS;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::legacy::LegacyCluster;
use kraft_bridge_migration::preflight::content_blockers;
use kraft_bridge_migration::translate::target::Target;
use kraft_bridge_protocol::NodeId;

use super::{Mode, known_brokers};
use crate::controller_keys::{AUTHORIZATION, BOTH_ROLES, CONTROLLERS_ONLY, POLICIES};
use crate::{Manifest, RunningConfig};

/// Adds the blockers of their takeover to the `findings` about ZooKeeper, if the plan has that takeover ahead.
pub fn takeover(manifest: &Manifest, zookeeper: &LegacyCluster, findings: &mut Vec<Finding>) {
    if !manifest.migrates_with_apache() || zookeeper.has_kraft_controller() {
        return;
    }
    for finding in findings.iter_mut() {
        let (impact, fix) = match finding.code {
            Code::IgnoredQuota => (
                "Apache Kafka would copy these quotas, and the brokers would enforce them",
                "delete the znode, or accept this blocker",
            ),
            Code::UnknownConfig if finding.path.starts_with("/config/topics/") => (
                "Apache Kafka would copy this key, and then reject every change to the topic's other configs",
                "remove the key with `kafka-configs.sh --alter --topic TOPIC --delete-config KEY`",
            ),
            _ => continue,
        };
        *finding = Code::CopiedAsValid
            .at(&finding.path, &finding.problem)
            .with_advice(impact, fix);
    }
    let absent = known_brokers(zookeeper)
        .into_iter()
        .filter(|id| manifest.node(*id).is_none() && !zookeeper.brokers.contains_key(id));
    findings.extend(absent.map(|id| {
        Code::TakeoverImpossible
            .at(
                format!("/brokers/ids/{id}"),
                format!("broker {id} has replicas, but is not in the plan"),
            )
            .with_advice(
                "Apache Kafka's controllers would wait for it indefinitely",
                "reassign its replicas, or add it to the plan",
            )
    }));
    if zookeeper.migration.is_some_and(|znode| znode.log_end().is_some()) {
        findings.push(Code::TakeoverImpossible.at("/migration", "it records the copy of an earlier attempt").with_advice(
            "Apache Kafka's controllers would skip their copy, and delete all topics from ZooKeeper (KAFKA-17146)",
            "if controllers are running, run `kraft-bridge rollback PLAN --apply`; otherwise delete that znode",
        ));
    }
}

/// Reports the topic configs with which a broker of `release` cannot start. Controllers of Kafka 3.9 accept them.
pub fn rejected_topic_configs(cluster: &LegacyCluster, release: Release) -> Vec<Finding> {
    let mut findings = content_blockers(
        cluster,
        &Target {
            release,
            min_insync_replicas: None,
        },
    );
    findings.retain(|finding| finding.code == Code::TopicConfigRejected);
    findings
}

/// Reports the brokers' settings that a controller in migration mode has in its `file`, but not in its process. Those of
/// a migration that was begun by hand often lack the topic defaults.
pub fn unapplied_settings(id: NodeId, running: &RunningConfig, file: &Properties) -> Vec<Finding> {
    if !Mode::new(&running.properties()).uses_zookeeper {
        return Vec::new();
    }
    let keys = [
        &BOTH_ROLES[..],
        &CONTROLLERS_ONLY,
        &POLICIES,
        &AUTHORIZATION,
        &[PRINCIPAL_BUILDER_CLASS, "zookeeper.set.acl"],
    ]
    .concat();
    let findings = running.differences(Code::FileNotInEffect, id, file).into_iter();
    findings
        .filter(|it| it.key().is_some_and(|key| keys.contains(&key)))
        .map(|it| {
            it.with_advice(
                "from the takeover on, requests are handled with the running value",
                "`apply` first restarts the controller; check the topics that were created meanwhile",
            )
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use kraft_bridge_migration::legacy::{ControllerZnode, MigrationZnode};

    use super::*;
    use crate::sequencer::testing::manifest;
    use crate::{ControllerKind, Method};

    #[test]
    fn earlier_copy_and_ignored_values_block_until_the_takeover() {
        let manifest = Manifest {
            controller_kind: ControllerKind::Apache,
            ..manifest(Method::Online, 1, &[3000])
        };
        let codes = |cluster: &LegacyCluster| {
            let mut findings = vec![
                Code::IgnoredQuota.summary_at("/config/users/a"),
                Code::UnknownConfig.summary_at("/config/topics/a"),
                Code::UnknownConfig.summary_at("/config/brokers/1"),
            ];
            takeover(&manifest, cluster, &mut findings);
            Vec::from_iter(findings.iter().map(|it| it.code))
        };
        let migration = Some(MigrationZnode {
            kraft_metadata_offset: 7,
            kraft_metadata_epoch: 1,
            ..MigrationZnode::INITIAL
        });
        let mut cluster = LegacyCluster {
            migration,
            ..LegacyCluster::default()
        };
        assert_eq!(
            codes(&cluster),
            [
                Code::CopiedAsValid,
                Code::CopiedAsValid,
                Code::UnknownConfig,
                Code::TakeoverImpossible
            ]
        );

        cluster.controller = Some(ControllerZnode {
            node: NodeId(3000),
            kraft_epoch: Some(1),
        });
        assert_eq!(
            codes(&cluster),
            [Code::IgnoredQuota, Code::UnknownConfig, Code::UnknownConfig]
        );
    }
}
