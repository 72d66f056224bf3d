//! The findings about clients that come from the controllers, from ZooKeeper and from the journal.

use kraft_bridge_diagnostics::{Code, Finding, accept, downgrade_blockers};
use kraft_bridge_observe::cluster::Observer;
use kraft_bridge_observe::journal;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::{Goal, Timeline};
use kraft_bridge_plan::{Plan, Program};
use kraft_bridge_site::ZookeeperUsers;

use super::{Driver, Findings, files};
use crate::workflows::quorum::{ControllerReports, reports_of_plan};
use crate::workflows::zero_timeouts::since_takeover;
use crate::workflows::zookeeper_sessions;

impl Driver<'_> {
    /// Names the clients that can fail if this run returns a broker from Kafka 4 to an older release.
    pub(super) fn warn_about_downgrade(&mut self) -> anyhow::Result<()> {
        let running = self.position()?.running;
        let is_upgraded = |id| running.get(&id).is_some_and(|it| it.program == Program::KafkaNew);
        let is_downgrade = matches!(self.goal, Goal::RollBack | Goal::Revert(_))
            && self.plan.manifest.release.is_at_least_4()
            && self.broker_ids().into_iter().any(is_upgraded);
        let text = "franz-go before 1.21.0 keeps sending the request versions of Kafka 4, and reports a SASL error; \
                    restart such clients afterwards";
        self.warn(is_downgrade.then(|| text.to_owned()));
        Ok(())
    }
}

/// Reports the controllers whose metrics no client has fetched. The gates report one that does not respond.
pub(super) fn check_monitoring(plan: &Plan, findings: &mut Findings) {
    let mut reports = reports_of_plan(plan);
    reports.retain(|_, it| it.as_ref().is_ok_and(|it| it.was_never_scraped));
    let finding =
        |id| Code::MetricsNotScraped.at(format!("controller {id}"), "no client has fetched /metrics");
    findings.replace("monitoring", reports.keys().map(finding));
}

/// Reports the topic requests with timeout 0. They are no blockers if the plan keeps its controllers.
///
/// # Errors
///
/// Fails if the plan cannot be read or written.
pub(super) fn zero_timeouts(plan: &Plan) -> anyhow::Result<Vec<Finding>> {
    // The logs are the only files that a dry run keeps.
    let file = files::logs(plan).join("zero-timeouts.json");
    let takeover = Timeline::new(&plan.manifest, &journal::read(plan)?)?.dual_write_began;
    let mut findings = since_takeover(
        &reports_of_plan(plan),
        takeover,
        files::read_json(&file)?.unwrap_or_default(),
    );
    files::write_json(&file, &findings)?;
    if plan.manifest.keeps_controllers {
        downgrade_blockers(&mut findings);
    }
    accept(&mut findings, &plan.manifest.accepted);
    Ok(findings)
}

impl Driver<'_> {
    /// Lists the sessions that remain in ZooKeeper once Kafka has left it. Adds the findings if `is_reported` is true.
    ///
    /// # Errors
    ///
    /// Fails if the findings cannot be saved.
    pub(super) fn check_sessions(&mut self, is_reported: bool) -> anyhow::Result<ZookeeperUsers> {
        // A server that only counts its connections would include the observer's. A new observer has none yet.
        self.observer = Observer::new(self.plan)?;
        // The controllers' final files have no ZooKeeper settings.
        let found = zookeeper_sessions::warnings(&Source::for_plan(self.plan), &ControllerReports::new());
        self.sessions = zookeeper_sessions::CODES
            .into_iter()
            .find(|code| found.iter().any(|finding| finding.code == *code));
        if is_reported {
            let findings = &mut self.console.findings;
            findings.forget(&zookeeper_sessions::CODES);
            findings.replace(zookeeper_sessions::CHECK, found);
            findings.save()?;
        }
        Ok(match self.sessions {
            Some(Code::ZookeeperInUse) => ZookeeperUsers::Others,
            _ => ZookeeperUsers::None,
        })
    }
}
