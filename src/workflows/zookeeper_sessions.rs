//! Reports the applications that are connected to a cluster's ZooKeeper ensemble.

use std::time::Duration;

use anyhow::bail;
use kraft_bridge_diagnostics::{Code, Finding, downgrade_blockers};
use kraft_bridge_migration::zk::Clients;
use kraft_bridge_observe::source::{Source, SourceLocation};

use super::quorum::ControllerReports;

/// The name of the check.
pub(crate) const CHECK: &str = "other ZooKeeper sessions";
/// The codes of the check's findings, most relevant first.
pub(crate) const CODES: [Code; 3] = [
    Code::ZookeeperInUse,
    Code::ZookeeperSessionsNotChecked,
    Code::ZookeeperSessionsChecked,
];
/// Shorter than usual, because the ensemble may have been shut down after the migration.
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the findings about the sessions other than those of the brokers, the `controllers` and this process.
pub(crate) fn findings(source: &Source, controllers: &ControllerReports) -> Vec<Finding> {
    read(source, controllers).unwrap_or_else(|error| {
        let finding = Code::ZookeeperSessionsNotChecked.at(
            "ZooKeeper",
            format!("cannot list the ZooKeeper sessions: {error}"),
        );
        vec![
            finding
                .with_fix("unless the ensemble was shut down, run this command again when it is reachable"),
        ]
    })
}

/// Returns the [`findings`] with warnings in place of blockers: the sessions block only the deletion of the znodes.
pub(crate) fn warnings(source: &Source, controllers: &ControllerReports) -> Vec<Finding> {
    let mut findings = findings(source, controllers);
    downgrade_blockers(&mut findings);
    findings
}

fn read(source: &Source, controllers: &ControllerReports) -> anyhow::Result<Vec<Finding>> {
    let (SourceLocation::Live { mut cluster, acls }, broker) = source.locate()? else {
        bail!("the source is not a live cluster");
    };
    cluster.connection_timeout = CONNECTION_TIMEOUT;
    // Another authorizer may have no session, and excluding one would then hide an application.
    let has_authorizer = broker
        .and_then(|broker| broker.authorizer)
        .is_some_and(|class| class.starts_with("kafka.security."))
        && acls.is_none_or(|acls| acls.servers == cluster.servers);
    let sessions = controllers
        .values()
        .flatten()
        .flat_map(|report| &report.zookeeper_sessions);
    Ok(Clients::read(&cluster)?.findings(&Vec::from_iter(sessions.copied()), has_authorizer))
}
