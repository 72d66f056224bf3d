//! The steps of a run that record the whole cluster before its first stop, and compare it afterwards.

use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_files::atomic_file::replace;
use kraft_bridge_log_dir::listing::BrokerListing;
use kraft_bridge_log_dir::offsets_file;
use kraft_bridge_migration::parity::{DataCheck, Notice};
use kraft_bridge_network::clock::wall;
use kraft_bridge_node::task::Recorded;
use kraft_bridge_observe::source::Source;
use kraft_bridge_plan::{Method, Plan};
use kraft_bridge_protocol::Timestamp;
use kraft_bridge_site::Outputs;
use kraft_bridge_site::files::recreate;
use serde::{Deserialize, Serialize};

use super::check::check_peers;
use super::judge::{self, gap};
use super::read::{checker, common_options, listing, read_segments};
use super::{DataCheckOptions, Listing, Listings};
use crate::{Context, DataDirectory, Origin, Store, Verdict};

const NOT_CHECKED: &str = "the messages, segments and group offsets were not checked";

/// The saved result of a data check.
#[derive(Debug, Serialize, Deserialize)]
pub struct DataResult {
    /// The time of the check.
    pub time: Timestamp,
    /// The scope and the problems.
    pub check: DataCheck,
    /// The items that could not be compared.
    pub gaps: Vec<Notice>,
    /// The differences that are explained.
    pub notices: Vec<Notice>,
}

/// Replaces the recordings with those of the `running` cluster, unless that would hide a known loss, or a difference
/// between replicas.
///
/// # Errors
///
/// Fails if a file cannot be written.
pub fn record_cluster(context: &mut Context<'_>, running: &Listing) -> anyhow::Result<Verdict> {
    let (store, losses) = (context.store(), remaining_losses(context, running)?);
    let verdict = context.expected.verdict(Origin::Step, losses);
    let verdict = context.complete(verdict, |context, verdict| {
        if !verdict.is_blocked() {
            verdict.add(check_peers(context, running)?);
        }
        Ok(())
    })?;
    if verdict.is_blocked() {
        return Ok(verdict);
    }
    context.complete(verdict, |context, verdict| {
        store.data_result().remove()?;
        recreate(store.data().path())?;
        store.data().running().write(running)?;
        let problem = record_offsets(context.plan)?;
        verdict.add(context.expected.verdict(Origin::Step, Vec::from_iter(problem)));
        record_purges(context)
    })
}

/// Like [`record_cluster`], for a migration that was begun by hand, and whose segments no step has listed.
///
/// # Errors
///
/// Same as [`record_cluster`].
pub fn record_adopted_cluster(context: &mut Context<'_>) -> anyhow::Result<Verdict> {
    let running = read_segments(context, &context.broker_ids())?;
    record_cluster(context, &running)
}

/// Records the offsets, and sends the requests of the final check while the cluster is still unchanged.
fn record_offsets(plan: &Plan) -> anyhow::Result<Option<Finding>> {
    let mut checker = checker(plan)?;
    let recording = checker.record(|| Ok(Source::for_plan(plan).read()?.cluster));
    if let Some(recording) = recording.as_ref().ok().filter(|found| !found.has_no_offsets()) {
        Store::new(plan).data().offsets().write(recording)?;
    }
    let tried = recording.and_then(|found| Ok((found.is_complete(), checker.try_requests(found)?)));
    Ok(match (tried, plan.manifest.method) {
        (Ok((_, Some(error))), method) => {
            let code = match method {
                Method::Offline => Code::DataCheckUnavailable,
                Method::Online => Code::DataNotChecked,
            };
            Some(code.at("brokers", format!("a request of the data check fails: {error}")))
        }
        (Ok((false, _)), Method::Online) => Some(Code::DataNotChecked.at(
            "brokers",
            "the offsets of some partitions or groups could not be recorded",
        )),
        (Err(error), Method::Online) => Some(gap("the offsets could not be recorded", &error)),
        // Offline, only a rollback needs these offsets, and it reports those that are missing.
        _ => None,
    })
}

/// Stores the topics that have been purged before or since the recording.
pub(crate) fn record_purges(context: &mut Context<'_>) -> anyhow::Result<()> {
    let store = context.store();
    match options(context.plan, None, &store.data())?
        .prepare()?
        .find_purged()
    {
        Ok(topics) if topics.is_empty() => {}
        Ok(topics) => store.purged_topics().write(&topics)?,
        Err(error) => context.note_gap(gap("the purged topics are unknown", &error)),
    }
    Ok(())
}

/// Repeats the data check of an earlier attempt if it has found [losses](judge::losses).
fn remaining_losses(context: &mut Context<'_>, segments: &Listing) -> anyhow::Result<Vec<Finding>> {
    let store = context.store();
    let last = store.data_result().read()?;
    let earlier = last.map_or_else(Vec::new, |result| judge::losses(&result.check));
    if earlier.is_empty() {
        return Ok(earlier);
    }
    let mut options = options(context.plan, None, &store.data())?;
    options.plan.listings.latest = segments.clone();
    match options.prepare()?.run_online(true) {
        Ok(now) => Ok(judge::remaining_losses(earlier, now, segments)),
        Err(error) => {
            context.note_gap(gap("the earlier losses were not checked again", &error));
            Ok(earlier)
        }
    }
}

/// Reports the segments that stopped brokers have lost.
///
/// # Errors
///
/// Fails if a stored listing is invalid.
pub fn check_stopped(
    context: &mut Context<'_>,
    segments: Outputs<'_, Option<BrokerListing>>,
) -> anyhow::Result<Verdict> {
    let listings = Listings {
        latest: listing(segments),
        ..context.store().data().listings()?
    };
    Ok(context.expected.verdict(Origin::Step, listings.check_stopped()))
}

/// Lists the brokers' segments for the next comparison with the recordings in `directory`.
///
/// # Errors
///
/// Fails if the listing cannot be written.
pub fn list_segments(context: &mut Context<'_>, directory: &DataDirectory) -> anyhow::Result<()> {
    if !directory.running().exists() && !directory.stopped().exists() {
        let problem = "the segments were not checked: their recording is missing";
        context.note_gap(Code::StateMissing.at_file(directory.path(), problem));
        return Ok(());
    }
    let latest = read_segments(context, &context.broker_ids())?;
    directory.latest().write(&latest)
}

/// Runs the data check of an online migration, or of a rollback.
///
/// # Errors
///
/// Fails if a file of the plan is invalid or cannot be written.
pub fn check_cluster(context: &mut Context<'_>) -> anyhow::Result<Verdict> {
    let (store, expected) = (context.store(), context.expected);
    let directory = store.data();
    let finding = if directory.offsets().exists() {
        list_segments(context, &directory)?;
        let checker = options(context.plan, None, &directory)?.prepare();
        match checker.and_then(|checker| checker.run_online(judge::is_rolled_back(expected))) {
            Ok(comparison) => {
                let result = DataResult {
                    time: wall(),
                    check: comparison.check,
                    gaps: comparison.gaps,
                    notices: comparison.notices,
                };
                let verdict = judge::cluster(expected, &result);
                return context.complete(verdict, |_, _| store.data_result().write(&result));
            }
            Err(error) => gap(NOT_CHECKED, &error),
        }
    } else {
        Code::StateMissing.at_file(
            directory.path(),
            format!("{NOT_CHECKED}: no offsets are recorded"),
        )
    };
    // An earlier result must not stand for a check that could not run.
    let verdict = expected.verdict(Origin::Step, vec![finding]);
    context.complete(verdict, |_, _| Ok(store.data_result().remove()?))
}

/// Returns the inputs of a check against the brokers' files in `offsets` and the recordings in `directory`.
///
/// # Errors
///
/// Fails if one of those recordings is invalid.
pub fn options(
    plan: &Plan,
    offsets: Option<PathBuf>,
    directory: &DataDirectory,
) -> anyhow::Result<DataCheckOptions> {
    let mut options = common_options(plan)?;
    options.plan.listings = directory.listings()?;
    match offsets {
        Some(offsets) => options.offsets.push(offsets),
        None => options.plan.online = directory.offsets().read()?,
    }
    Ok(options)
}

/// Writes the offsets files of stopped brokers to `offsets`, and adds their segments to the recording in `directory`.
///
/// # Errors
///
/// Fails if the file is invalid or cannot be written.
pub fn store_stopped(
    offsets: &Path,
    directory: &DataDirectory,
    brokers: Outputs<'_, Recorded>,
) -> anyhow::Result<()> {
    for (node, recorded) in &brokers {
        replace(&offsets_file(offsets, node.id), recorded.offsets.as_bytes())?;
    }
    let segments = brokers
        .into_iter()
        .map(|(node, recorded)| (node, recorded.segments));
    let mut stopped = listing(segments);
    if stopped.brokers.is_empty() {
        return Ok(());
    }
    // Combined nodes are prepared before the other brokers.
    for (broker, replicas) in directory.stopped().read()?.unwrap_or_default().brokers {
        stopped.brokers.entry(broker).or_insert(replicas);
    }
    directory.stopped().write(&stopped)
}
