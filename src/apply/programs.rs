//! Checks that the programs of the remaining steps can start.

use itertools::Itertools;
use kraft_bridge_migration::finding::{Code, Finding};
use kraft_bridge_plan::sequencer::{Launch, Programs};
use kraft_bridge_protocol::text::short_list;

use super::{Driver, plain_text};

impl Driver<'_> {
    /// Fails if a required program cannot start. Reports the other failures, and what the executor cannot check.
    pub(super) fn check_programs(&mut self, programs: &Programs) -> anyhow::Result<()> {
        let Programs { required, fallback } = programs;
        // One call suffices unless it fails, and each playbook adds seconds to an outage.
        let findings = match self.check_launches(&[required.as_slice(), fallback].concat()) {
            Err(error) if !fallback.is_empty() => self.check_launches(required).map(|mut findings| {
                let mut names = fallback.iter().map(|launch| launch.program).sorted().dedup();
                let problem = plain_text(&error).split_whitespace().join(" ");
                findings.push(Code::FallbackCannotStart.at(names.join(", "), problem));
                findings
            }),
            result => result,
        };
        self.console
            .findings
            .replace("programs", findings.iter().flatten().cloned());
        findings.map(drop).map_err(|error| {
            let problem = plain_text(&error);
            anyhow::anyhow!(
                "a program that the remaining steps need cannot start; install or repair it:\n{problem}"
            )
        })
    }

    /// Returns a finding for each program that the executor did not check.
    fn check_launches(&self, launches: &[Launch]) -> anyhow::Result<Vec<Finding>> {
        let mut unchecked = self.executor.check(self.services(launches)?)?;
        unchecked.sort_by_key(|service| (service.program, service.node.id));
        let findings = unchecked
            .chunk_by(|one, other| one.program == other.program)
            .map(|services| {
                let noun = if services.len() == 1 { "node" } else { "nodes" };
                let nodes = short_list(services.iter().map(|service| service.node.id));
                Code::ProgramNotChecked.summary_at(format!("{} on {noun} {nodes}", services[0].program))
            });
        Ok(findings.collect())
    }
}
