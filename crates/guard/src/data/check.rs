//! The checks of a restart: records a broker's replicas before its stop, and compares them after its start.

use std::collections::BTreeMap;

use itertools::Itertools;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_plan::sequencer::Next;
use kraft_bridge_protocol::NodeId;

use super::judge::{self, gap};
use super::peers::Differences;
use super::read::{NOT_COMPARED, checker, read_segments};
use super::steps::list_segments;
use super::{BrokerRecord, Listing, ReplicaChanges, Restart};
use crate::{Context, Origin, Store, Verdict};

/// Records the replicas of running brokers.
///
/// # Errors
///
/// Fails if a record is invalid or cannot be written.
pub fn record_replicas(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let store = context.store();
    // The operator may have started one of them after a failed run.
    let is_pending = |id: &NodeId| store.pending_replicas(*id).exists();
    let unchecked = brokers.iter().copied().filter(is_pending).collect_vec();
    let mut earlier = Verdict::default();
    if !unchecked.is_empty() {
        earlier = check_replicas(context, &unchecked)?.without_halt();
    }
    // That comparison has failed, or the run repeats this check after a restoration.
    if brokers.iter().any(is_pending) {
        return Ok(earlier);
    }
    context.complete(earlier, |context, verdict| {
        let restart = Restart {
            brokers,
            listing: &read_segments(context, brokers)?,
            records: &read_records(store, &context.broker_ids())?,
        };
        let (records, findings) = match checker(context.plan)?.record_replicas(&restart) {
            Ok(recording) => recording,
            Err(error) => (
                BTreeMap::new(),
                vec![gap("the replicas were not recorded", &error)],
            ),
        };
        let own = judge::recording(context.expected, findings);
        let is_blocked = own.is_blocked();
        verdict.add(own);
        for (&broker, record) in records.iter().filter(|_| !is_blocked) {
            store.pending_replicas(broker).write(record)?;
        }
        Ok(())
    })
}

/// Reports the losses that would spread. It needs no node task, which can take many seconds.
///
/// # Errors
///
/// Fails if a record is invalid.
pub fn check_log_starts(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let restart = Restart {
        brokers,
        listing: &Listing::default(),
        records: &read_records(context.store(), brokers)?,
    };
    // `check_replicas` repeats the requests, and reports their failure.
    let changes = checker(context.plan)?
        .compare_replicas(&restart)
        .unwrap_or_default();
    Ok(judge::spreading(context.expected, changes.spreading))
}

/// Reports all differences in the replicas of brokers that have caught up, and what the run has to restore.
///
/// # Errors
///
/// Fails if a record is invalid or cannot be renamed.
pub fn check_replicas(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let (store, expected) = (context.store(), context.expected);
    let records = &read_records(store, brokers)?;
    let (listing, changes) = examine(context, brokers, records)?;
    let restart = Restart {
        brokers,
        listing: &listing,
        records,
    };
    let exposed = changes.differences.exposed.values().flatten();
    let has_loss = changes
        .findings
        .iter()
        .chain(exposed)
        .any(|finding| finding.code == Code::SegmentLost);
    let is_copy_expected =
        expected.position.is_in_hand_over() && brokers.iter().any(|&id| context.site.has_copied_data(id));
    let verdict = judge::comparison(expected, &restart, changes, is_copy_expected);
    if matches!(verdict.next, Next::Halt(..)) {
        // Nothing may delay or prevent the stop of a harmful broker.
        return Ok(verdict);
    }
    context.complete(verdict, |context, verdict| {
        // A revert has its own listings.
        if !records.is_empty() && !expected.is_revert() {
            update_listing(context, listing, has_loss)?;
        }
        // After a restoration, that action passes the records.
        if !verdict.is_blocked() && verdict.next == Next::Continue {
            store.pass_replicas(brokers)?;
        }
        Ok(())
    })
}

/// Stops those `brokers` that Kafka would elect with a damaged replica, and otherwise reports nothing. It protects the
/// consumers while [`check_replicas`] is not yet due.
///
/// # Errors
///
/// Fails if a record is invalid.
pub fn check_damage(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let records = &read_records(context.store(), brokers)?;
    let recorded = records.keys().copied().collect_vec();
    let (_, changes) = examine(context, &recorded, records)?;
    Ok(judge::damage(context.expected, changes))
}

/// Adds [`check_damage`] if `verdict` ends the run, and would leave started `brokers` unchecked.
///
/// # Errors
///
/// Same as [`check_damage`].
pub fn with_damage(
    context: &mut Context<'_>,
    verdict: Verdict,
    brokers: &[NodeId],
) -> anyhow::Result<Verdict> {
    context.complete(verdict, |context, verdict| {
        if matches!(verdict.next, Next::Fail(_)) {
            verdict.add(check_damage(context, brokers)?);
        }
        Ok(())
    })
}

/// Lists the segments of started `brokers`, and compares their replicas with their `records` and their peers.
fn examine(
    context: &mut Context<'_>,
    brokers: &[NodeId],
    records: &BTreeMap<NodeId, BrokerRecord>,
) -> anyhow::Result<(Listing, ReplicaChanges)> {
    if records.is_empty() {
        return Ok(Default::default());
    }
    let listing = read_segments(context, brokers)?;
    let restart = Restart {
        brokers,
        listing: &listing,
        records,
    };
    let suspects = context.store().suspects().read()?.unwrap_or_default();
    let changes = checker(context.plan)?.examine_replicas(&restart, &suspects);
    let changes = changes.unwrap_or_else(|error| ReplicaChanges {
        findings: vec![gap("the replicas were not checked", &error)],
        ..ReplicaChanges::default()
    });
    keep_suspects(context, &changes.differences);
    Ok((listing, changes))
}

/// Compares the replicas of the `running` cluster with each other, before its first stop.
pub(super) fn check_peers(context: &mut Context<'_>, running: &Listing) -> anyhow::Result<Verdict> {
    let suspects = context.store().suspects().read()?.unwrap_or_default();
    match checker(context.plan)?.examine_cluster(&context.broker_ids(), running, &suspects) {
        Ok(differences) => {
            keep_suspects(context, &differences);
            Ok(judge::peers(context.expected, differences).without_halt())
        }
        Err(error) => Ok(context
            .expected
            .verdict(Origin::Step, vec![gap(NOT_COMPARED, &error)])),
    }
}

/// Stores the offsets at which replicas differ. A failure must not prevent the stop of a harmful broker.
fn keep_suspects(context: &mut Context<'_>, differences: &Differences) {
    let record = context.store().suspects();
    let update = || {
        let mut suspects = record.read()?.unwrap_or_default();
        for (&broker, replicas) in &differences.suspects {
            suspects.entry(broker).or_default().extend(replicas.clone());
        }
        record.write(&suspects)
    };
    if !differences.suspects.is_empty()
        && let Err(error) = update()
    {
        context.note_gap(gap("the next run may not find these differences again", &error));
    }
}

/// Gives `verify PLAN` the listing of `restarted` brokers, so that it sees a loss, and later its repair.
fn update_listing(context: &mut Context<'_>, restarted: Listing, has_loss: bool) -> anyhow::Result<()> {
    let directory = context.store().data();
    match directory.latest().read()? {
        Some(mut latest) => {
            latest.brokers.extend(restarted.brokers);
            directory.latest().write(&latest)
        }
        None if has_loss => list_segments(context, &directory),
        None => Ok(()),
    }
}

/// Reads the last record of those `brokers` that have one.
fn read_records(store: Store<'_>, brokers: &[NodeId]) -> anyhow::Result<BTreeMap<NodeId, BrokerRecord>> {
    let mut records = BTreeMap::new();
    for &broker in brokers {
        let record = match store.pending_replicas(broker).read()? {
            None => store.passed_replicas(broker).read()?,
            pending => pending,
        };
        records.extend(record.map(|record| (broker, record)));
    }
    Ok(records)
}
