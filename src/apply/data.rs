//! The data check in a run: stores the offsets and the listings of segments, and reports the result.
//!
//! ```text
//! state/data/offsets.json    the offsets before the first stop; offline, only a rollback uses them
//! state/data/running.json    the segments before the first stop
//! state/data/purged.json     the topics that were purged before the first start in KRaft mode
//! state/data/stopped.json    offline: the segments during the outage
//! state/data/latest.json     the segments at the last check, which `verify PLAN` reads too
//! state/revert-data/         the last two files for a revert
//! ```

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::{Code, Finding, downgrade_blockers};
use kraft_bridge_files::atomic_file::{FileError, replace};
use kraft_bridge_guard::data::{DataChecker, Listing, Listings};
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_log_dir::offsets_file;
use kraft_bridge_migration::parity::{DataCheck, Notice, summary};
use kraft_bridge_migration::znode::rfc3339;
use kraft_bridge_network::clock::wall;
use kraft_bridge_node::task::{ListSegments, Recorded};
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::sequencer::Goal;
use kraft_bridge_plan::{Method, Node, Plan};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_site::Outputs;

use super::{Driver, files, plain_text, record};
use crate::DataCheckOptions;

const OFFSETS: &str = "offsets.json";
const RUNNING: &str = "running.json";
const PURGED: &str = "purged.json";
const STOPPED: &str = "stopped.json";
const LATEST: &str = "latest.json";
const NOT_CHECKED: &str = "the messages, segments and group offsets were not checked";

type Segments<'a> = Outputs<'a, Option<BrokerListing>>;

impl Driver<'_> {
    /// Replaces the recordings with those of the running cluster, unless that would hide a known loss.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub(super) fn record_data(&mut self, running: &Listing) -> anyhow::Result<()> {
        let (plan, directory) = (self.plan, files::data(self.plan));
        let losses = self.remaining_losses(&directory, running)?;
        if !self.note(losses) {
            return Ok(());
        }
        record::discard_data(plan)?;
        files::recreate(&directory)?;
        files::write_json(&directory.join(RUNNING), running)?;
        self.record_offsets(&directory.join(OFFSETS))?;
        self.record_purges()
    }

    /// Records the offsets, and sends the requests of the final check while the cluster is still unchanged.
    fn record_offsets(&mut self, file: &Path) -> anyhow::Result<()> {
        let (plan, mut checker) = (self.plan, checker(self.plan)?);
        let recording = checker.record(|| Ok(Source::for_plan(plan).read()?.cluster));
        if let Some(recording) = recording.as_ref().ok().filter(|it| !it.has_no_offsets()) {
            files::write_json(file, recording)?;
        }
        let tried = recording.and_then(|it| Ok((it.is_complete(), checker.try_requests(it)?)));
        let finding = match (tried, plan.manifest.method) {
            (Ok((_, Some(error))), method) => {
                let code = if method == Method::Offline {
                    Code::DataCheckUnavailable
                } else {
                    Code::DataNotChecked
                };
                code.at("brokers", format!("a request of the data check fails: {error}"))
            }
            (Ok((false, _)), Method::Online) => Code::DataNotChecked.at(
                "brokers",
                "the offsets of some partitions or groups could not be recorded",
            ),
            (Err(error), Method::Online) => gap("the offsets could not be recorded", &error),
            // Offline, only a rollback needs these offsets, and it reports those that are missing.
            _ => return Ok(()),
        };
        self.note(vec![finding]);
        Ok(())
    }

    /// Stores the topics that have been purged before or since the recording.
    ///
    /// # Errors
    ///
    /// Fails if a file of the plan is invalid or cannot be written.
    pub(super) fn record_purges(&mut self) -> anyhow::Result<()> {
        let directory = files::data(self.plan);
        match options(self.plan, None, &directory)?.prepare()?.find_purged() {
            Ok(topics) if topics.is_empty() => {}
            Ok(topics) => files::write_json(&directory.join(PURGED), &topics)?,
            Err(error) => self.note_failure("the purged topics are unknown", &error),
        }
        Ok(())
    }

    /// Repeats the data check of an earlier attempt if it has found [`losses`].
    fn remaining_losses(&mut self, directory: &Path, segments: &Listing) -> anyhow::Result<Vec<Finding>> {
        let earlier = record::last_data(self.plan)?.map_or_else(Vec::new, |it| losses(&it.check));
        if earlier.is_empty() {
            return Ok(earlier);
        }
        let mut options = options(self.plan, None, directory)?;
        options.plan.listings.latest = segments.clone();
        let now = match options.prepare()?.run_online(true) {
            Ok(now) => now,
            Err(error) => {
                self.note_failure("the earlier losses were not checked again", &error);
                return Ok(earlier);
            }
        };
        let mut gaps = now.gaps;
        gaps.retain(|it| it.is(Code::RequestFailed) || it.is(Code::NotAuthorized));
        gaps.extend(now.notices.into_iter().filter(|it| it.is(Code::DataNotChecked)));
        if !gaps.is_empty() || segments.brokers.is_empty() {
            self.console.note(&Vec::from_iter(not_checked(&gaps)));
            return Ok(earlier);
        }
        // Clients may have deleted records in other partitions since that attempt.
        let damaged = BTreeSet::from_iter(earlier.iter().map(partition_of));
        let mut remaining = losses(&now.check);
        remaining.retain(|it| damaged.contains(&partition_of(it)));
        Ok(remaining)
    }

    /// Reports the segments that stopped brokers have lost.
    ///
    /// # Errors
    ///
    /// Fails if a stored listing is invalid.
    pub(super) fn check_stopped_segments(&mut self, segments: Segments<'_>) -> anyhow::Result<()> {
        let listings = Listings {
            latest: listing(segments),
            ..read_listings(&files::data(self.plan))?
        };
        self.note(listings.check_stopped());
        Ok(())
    }

    /// Lists the brokers' segments for the next comparison with the recordings in `directory`.
    ///
    /// # Errors
    ///
    /// Fails if the listing cannot be written.
    pub(super) fn list_segments(&mut self, directory: &Path) -> anyhow::Result<()> {
        if ![RUNNING, STOPPED]
            .iter()
            .any(|name| directory.join(name).exists())
        {
            let problem = "the segments were not checked: their recording is missing";
            self.console
                .note(&[Code::StateMissing.at_file(directory, problem)]);
            return Ok(());
        }
        files::write_json(&directory.join(LATEST), &self.read_segments(&self.broker_ids())?)
    }

    /// Gives `verify PLAN` the listing of `restarted` brokers, so that it sees a loss, and later its repair.
    ///
    /// # Errors
    ///
    /// Fails if the stored listing is invalid or cannot be written.
    pub(super) fn update_listing(&mut self, restarted: Listing, has_loss: bool) -> anyhow::Result<()> {
        let directory = files::data(self.plan);
        match files::read_json::<Listing>(&directory.join(LATEST))? {
            Some(mut latest) => {
                latest.brokers.extend(restarted.brokers);
                files::write_json(&directory.join(LATEST), &latest)
            }
            None if has_loss => self.list_segments(&directory),
            None => Ok(()),
        }
    }

    /// Lists the segments of `brokers`, or reports why they will not be checked.
    pub(super) fn read_segments(&mut self, brokers: &[NodeId]) -> anyhow::Result<Listing> {
        let brokers = self.nodes(brokers.iter().copied())?;
        let segments = self.send(&brokers, |_| ListSegments).unwrap_or_else(|error| {
            self.note_failure("the segments could not be listed", &error);
            Vec::new()
        });
        Ok(listing(segments))
    }

    /// Runs the data check of an online migration, or of a rollback, which reports losses as warnings.
    ///
    /// # Errors
    ///
    /// Fails if a file of the plan is invalid or cannot be written.
    pub(super) fn check_data(&mut self) -> anyhow::Result<()> {
        let (plan, directory) = (self.plan, files::data(self.plan));
        let is_rollback = self.position()?.goal == Goal::RollBack;
        let finding = if has_online_offsets(plan) {
            self.list_segments(&directory)?;
            match options(plan, None, &directory)?
                .prepare()
                .and_then(|checker| checker.run_online(is_rollback))
            {
                Ok(result) => {
                    let mut findings = findings(&result.check, &result.gaps, &result.notices);
                    if is_rollback {
                        downgrade_blockers(&mut findings);
                    }
                    self.console.note(&findings);
                    return record::save_data(plan, &result.check, result.gaps, result.notices);
                }
                Err(error) => gap(NOT_CHECKED, &error),
            }
        } else {
            Code::StateMissing.at_file(&directory, format!("{NOT_CHECKED}: no offsets are recorded"))
        };
        self.console.note(&[finding]);
        record::discard_data(plan)
    }

    fn note_failure(&mut self, consequence: &str, error: &anyhow::Error) {
        self.console.note(&[gap(consequence, error)]);
    }
}

/// Returns the finding for a part of the data check that `error` has prevented.
pub(super) fn gap(consequence: &str, error: &anyhow::Error) -> Finding {
    Code::DataNotChecked.at("brokers", format!("{consequence}: {}", plain_text(error)))
}

/// Returns the losses that another restart could spread.
fn losses(check: &DataCheck) -> Vec<Finding> {
    let problems = check.problems.iter().filter_map(known);
    Vec::from_iter(problems.filter(|it| [Code::SegmentLost, Code::RecordsDeleted].contains(&it.code)))
}

/// Returns the partition of a finding at `partition a-0` or `replica: a-0/1`.
fn partition_of(finding: &Finding) -> Option<&str> {
    finding.path.split([' ', '/']).nth(1)
}

/// Returns true if the plan has the offsets from before the first stop.
pub(super) fn has_online_offsets(plan: &Plan) -> bool {
    files::data(plan).join(OFFSETS).exists()
}

/// Returns the inputs of a check against the brokers' files in `offsets` and the recordings in `directory`.
///
/// # Errors
///
/// Fails if one of those recordings is invalid.
pub(super) fn options(
    plan: &Plan,
    offsets: Option<PathBuf>,
    directory: &Path,
) -> anyhow::Result<DataCheckOptions> {
    let mut options = common_options(plan)?;
    options.plan.listings = read_listings(directory)?;
    match offsets {
        Some(offsets) => options.offsets.push(offsets),
        None => options.plan.online = files::read_json(&directory.join(OFFSETS))?,
    }
    Ok(options)
}

/// Returns a checker for the plan's brokers that has read no recording.
pub(super) fn checker(plan: &Plan) -> anyhow::Result<DataChecker> {
    common_options(plan)?.prepare()
}

fn common_options(plan: &Plan) -> anyhow::Result<DataCheckOptions> {
    let mut options = DataCheckOptions::for_plan(plan);
    options.plan.purged = files::read_json(&files::data(plan).join(PURGED))?.unwrap_or_default();
    Ok(options)
}

/// Writes the offsets files of stopped brokers to `offsets`, and adds their segments to the recording in `directory`.
///
/// # Errors
///
/// Fails if the file is invalid or cannot be written.
pub(super) fn store_stopped(
    offsets: &Path,
    directory: &Path,
    brokers: Outputs<'_, Recorded>,
) -> anyhow::Result<()> {
    for (node, recorded) in &brokers {
        replace(&offsets_file(offsets, node.id), recorded.offsets.as_bytes())?;
    }
    let mut stopped = listing(brokers.into_iter().map(|(node, it)| (node, it.segments)));
    if stopped.brokers.is_empty() {
        return Ok(());
    }
    // Combined nodes are prepared before the other brokers.
    for (broker, replicas) in read_listing(directory, STOPPED)?.brokers {
        stopped.brokers.entry(broker).or_insert(replicas);
    }
    fs::create_dir_all(directory).map_err(FileError::at(directory, "create"))?;
    files::write_json(&directory.join(STOPPED), &stopped)
}

/// Returns the findings that a run shows for a data check. A gap does not stop the run.
pub(super) fn findings(check: &DataCheck, gaps: &[Notice], notices: &[Notice]) -> Vec<Finding> {
    let shown = [Code::DataNotChecked, Code::DataChanged, Code::LogStartLower];
    let notices = notices.iter().filter(|it| shown.iter().any(|&code| it.is(code)));
    let listed = check
        .problems
        .iter()
        .chain(&check.ignored)
        .chain(notices)
        .filter_map(known);
    let passed = check
        .problems
        .is_empty()
        .then(|| Code::DataChecked.at("brokers", summary::scope(check)));
    listed.chain(not_checked(gaps)).chain(passed).collect()
}

fn not_checked(gaps: &[Notice]) -> impl Iterator<Item = Finding> {
    let gaps = gaps.iter().filter_map(known);
    gaps.map(|gap| Code::DataNotChecked.at(gap.path, gap.problem).with_fix(gap.fix))
}

fn known(notice: &Notice) -> Option<Finding> {
    Finding::try_from(notice.clone()).ok()
}

pub(super) fn listing<'a>(segments: impl IntoIterator<Item = (&'a Node, Option<BrokerListing>)>) -> Listing {
    let brokers = segments.into_iter().filter_map(|(node, it)| Some((node.id, it?)));
    Listing {
        time: rfc3339(wall()),
        brokers: brokers.collect(),
    }
}

fn read_listing(directory: &Path, name: &str) -> anyhow::Result<Listing> {
    Ok(files::read_json(&directory.join(name))?.unwrap_or_default())
}

fn read_listings(directory: &Path) -> anyhow::Result<Listings> {
    Ok(Listings {
        running: read_listing(directory, RUNNING)?,
        stopped: read_listing(directory, STOPPED)?,
        latest: read_listing(directory, LATEST)?,
    })
}

#[cfg(test)]
mod tests {
    use itertools::Itertools;

    use super::*;

    #[test]
    fn gap_is_a_warning_and_a_loss_is_never_a_pass() {
        let gaps = [Code::NotAuthorized.at("group g", "denied").into()];
        let codes = |check: &DataCheck| findings(check, &gaps, &[]).iter().map(|it| it.code).collect_vec();
        let mut check = DataCheck::default();
        assert_eq!(codes(&check), [Code::DataNotChecked, Code::DataChecked]);

        check
            .problems
            .push(Code::RecordsLost.at("partition a-0", "lost").into());
        assert_eq!(codes(&check), [Code::RecordsLost, Code::DataNotChecked]);
    }

    #[test]
    fn loss_stays_known_when_its_replica_becomes_the_leader() {
        let follower = Code::SegmentLost.at_key("replica", "a-0/1", "lost");
        let leader = Code::RecordsDeleted.at("partition a-0", "lost");
        assert_eq!([&follower, &leader].map(partition_of), [Some("a-0"); 2]);
    }

    #[test]
    fn lower_log_start_is_shown_but_retention_is_not() {
        let notices =
            [Code::LogStartLower, Code::LogStartAdvanced].map(|code| code.at("partition a-0", "").into());
        let shown = findings(&DataCheck::default(), &[], &notices);
        assert_eq!(
            shown.iter().map(|it| it.code).collect_vec(),
            [Code::LogStartLower, Code::DataChecked]
        );
    }
}
