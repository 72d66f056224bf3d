//! Stores each broker's replicas before its stop, and reports their differences after its start.
//!
//! ```text
//! state/data/replicas-ID.pending.json    a record that awaits its comparison
//! state/data/replicas-ID.passed.json     the last record whose comparison has passed
//! ```

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::{FileError, rename};
use kraft_bridge_guard::data::{BrokerRecord, Expected, Listing, Restart};
use kraft_bridge_plan::Plan;
use kraft_bridge_plan::document::Document;
use kraft_bridge_plan::sequencer::{Goal, Harm, Next};
use kraft_bridge_protocol::NodeId;

use super::data::{self, gap};
use super::{Driver, files, plain_text};

const PENDING: &str = "pending";
const PASSED: &str = "passed";

impl Driver<'_> {
    /// Records the replicas of running brokers.
    ///
    /// # Errors
    ///
    /// Fails if a record is invalid or cannot be written.
    pub(super) fn record_replicas(&mut self, goal: Goal, brokers: &[NodeId]) -> anyhow::Result<()> {
        let plan = self.plan;
        // The operator may have started one of them after a failed run.
        let unchecked = pending(plan, brokers);
        if !unchecked.is_empty() {
            self.compare_replicas(goal, &unchecked)?;
        }
        if !pending(plan, brokers).is_empty() {
            return Ok(());
        }
        let (listing, records) = (
            &self.read_segments(brokers)?,
            &read_records(plan, &self.broker_ids())?,
        );
        let result = data::checker(plan)?.record_replicas(&Restart {
            brokers,
            listing,
            records,
        });
        let (records, findings) = result.unwrap_or_else(|error| {
            (
                BTreeMap::new(),
                vec![gap("the replicas were not recorded", &error)],
            )
        });
        let findings = self.expected(goal, brokers)?.judge_record(findings);
        if self.note(findings) {
            let directory = files::data(plan);
            fs::create_dir_all(&directory).map_err(FileError::at(&directory, "create"))?;
            for (broker, record) in records {
                files::write_json(&path(plan, broker, PENDING), &record)?;
            }
        }
        Ok(())
    }

    /// Reports the losses that would spread. It needs no node task, which can take many seconds.
    pub(super) fn check_log_starts(&mut self, brokers: &[NodeId]) -> anyhow::Result<Next> {
        let restart = Restart {
            brokers,
            listing: &Listing::default(),
            records: &read_records(self.plan, brokers)?,
        };
        // `check_replicas` repeats the requests, and reports their failure.
        let changes = data::checker(self.plan)?.compare_replicas(&restart, false);
        let harmful = self.note_spreading(changes.map(|it| it.spreading).unwrap_or_default());
        self.conclude_start(harmful, Harm::LostRecords)
    }

    /// Reports all differences in the replicas of brokers that have caught up.
    pub(super) fn check_replicas(&mut self, goal: Goal, brokers: &[NodeId]) -> anyhow::Result<Next> {
        match self.compare_replicas(goal, brokers) {
            Ok(harmful) => self.conclude_start(harmful, Harm::LostRecords),
            Err(error) => self.conclude(Err(error)),
        }
    }

    /// Compares the replicas of brokers that have started with their records, and restores lost log start offsets
    /// and leaderships. Returns the brokers that must stop, because their losses would spread.
    ///
    /// # Errors
    ///
    /// Fails if a record is invalid or cannot be renamed.
    fn compare_replicas(&mut self, goal: Goal, brokers: &[NodeId]) -> anyhow::Result<Vec<NodeId>> {
        let (plan, records) = (self.plan, &read_records(self.plan, brokers)?);
        let unrecorded = brokers.iter().filter(|id| !records.contains_key(id));
        let problem = "its replicas were not checked: they were not recorded before its stop";
        let mut findings = unrecorded
            .map(|id| Code::DataNotChecked.at(format!("broker {id}"), problem))
            .collect_vec();
        let is_revert = matches!(goal, Goal::Revert(_) | Goal::UndoRevert);
        let (mut harmful, mut leaderships) = (Vec::new(), BTreeMap::new());
        if !records.is_empty() {
            let listing = self.read_segments(brokers)?;
            let restart = Restart {
                brokers,
                listing: &listing,
                records,
            };
            match data::checker(plan)?.compare_replicas(&restart, !self.is_dry_run) {
                Ok(changes) => {
                    findings.extend(changes.findings);
                    leaderships = changes.leaderships;
                    harmful = self.note_spreading(changes.spreading);
                }
                Err(error) => findings.push(gap("the replicas were not checked", &error)),
            }
            // Nothing may delay the stop of a harmful broker. A revert has its own listings.
            if harmful.is_empty() && !is_revert {
                self.update_listing(listing, findings.iter().any(|it| it.code == Code::SegmentLost))?;
            }
        }
        let findings = self.expected(goal, brokers)?.judge_comparison(findings);
        if self.note(findings) && harmful.is_empty() {
            if !self.is_dry_run
                && !leaderships.is_empty()
                && rebalances_leaders(plan)?
                && let Err(error) = data::checker(plan)?.elect(&leaderships)
            {
                self.note(vec![Code::LeadersNotRestored.at("brokers", plain_text(&error))]);
            }
            for broker in pending(plan, brokers) {
                rename(&path(plan, broker, PENDING), &path(plan, broker, PASSED))?;
            }
        }
        Ok(harmful)
    }

    /// Reports the losses that would spread, and returns the brokers with one that is not accepted.
    fn note_spreading(&mut self, losses: BTreeMap<NodeId, Vec<Finding>>) -> Vec<NodeId> {
        let unaccepted = |(broker, findings)| (!self.note(findings)).then_some(broker);
        losses.into_iter().filter_map(unaccepted).collect()
    }

    fn expected(&self, goal: Goal, brokers: &[NodeId]) -> anyhow::Result<Expected> {
        let is_in_hand_over = self.position()?.is_in_hand_over();
        Ok(Expected {
            goal,
            method: self.plan.manifest.method,
            copies_volumes: is_in_hand_over && brokers.iter().any(|&id| self.site.has_copied_data(id)),
        })
    }
}

/// Returns false if a node's file leaves the elections to the operator. The key cannot be set dynamically.
fn rebalances_leaders(plan: &Plan) -> anyhow::Result<bool> {
    for node in &plan.manifest.nodes {
        for stage in plan.manifest.stages(node) {
            let file = Document::load(&plan.config(node, stage))?;
            let value = file.values().get("auto.leader.rebalance.enable");
            if value.is_some_and(|it| !it.eq_ignore_ascii_case("true")) {
                return Ok(false);
            }
        }
    }
    Ok(true)
}

fn path(plan: &Plan, broker: NodeId, state: &str) -> PathBuf {
    files::data(plan).join(format!("replicas-{broker}.{state}.json"))
}

fn pending(plan: &Plan, brokers: &[NodeId]) -> Vec<NodeId> {
    brokers
        .iter()
        .copied()
        .filter(|&id| path(plan, id, PENDING).exists())
        .collect()
}

/// Reads the last record of those `brokers` that have one.
fn read_records(plan: &Plan, brokers: &[NodeId]) -> anyhow::Result<BTreeMap<NodeId, BrokerRecord>> {
    let read = |&id: &NodeId| {
        let record = [PENDING, PASSED]
            .iter()
            .find_map(|state| files::read_json(&path(plan, id, state)).transpose());
        Some(record?.map(|record| (id, record)))
    };
    brokers.iter().filter_map(read).collect()
}
