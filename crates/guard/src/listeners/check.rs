//! Records a broker's listeners before its stop, and compares them after its start.

use std::collections::BTreeMap;
use std::time::Duration;

use kraft_bridge_network::clock::{Clock, pause, wall};
use kraft_bridge_protocol::NodeId;

use super::read::connect;
use super::{Listeners, judge};
use crate::{Context, Store, Verdict};

/// The time for a load balancer or a name server to notice that a broker is back.
const RETURN_TIMEOUT: Duration = Duration::from_secs(60);
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Records the listeners of running brokers.
///
/// # Errors
///
/// Fails if a record is invalid or cannot be written.
pub fn record(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let store = context.store();
    for (id, listeners) in connect(context, brokers, &read_records(store, brokers)?)? {
        store.listeners(id).write(&listeners)?;
    }
    Ok(Verdict::default())
}

/// Reports the listeners of restarted brokers that clients may no longer be able to use.
///
/// # Errors
///
/// Fails if a record is invalid or cannot be written.
pub fn check(context: &mut Context<'_>, brokers: &[NodeId]) -> anyhow::Result<Verdict> {
    let (before, clock) = (read_records(context.store(), brokers)?, Clock::start());
    loop {
        let after = connect(context, brokers, &before)?;
        let verdict = judge::verdict(context.expected, brokers, [&before, &after], wall());
        if !verdict.is_blocked() {
            return context.complete(verdict, |context, _| mark_outdated(context.store(), before));
        }
        let may_improve = judge::has_failed_connection(&before, &after);
        if !may_improve || clock.elapsed() >= RETURN_TIMEOUT || (context.is_interrupted)() {
            return Ok(verdict);
        }
        pause(RETRY_INTERVAL);
    }
}

fn mark_outdated(store: Store<'_>, records: BTreeMap<NodeId, Listeners>) -> anyhow::Result<()> {
    for (id, mut listeners) in records {
        for listener in listeners.values_mut() {
            listener.is_outdated = true;
        }
        store.listeners(id).write(&listeners)?;
    }
    Ok(())
}

/// Reads the record of those `brokers` that have one.
fn read_records(store: Store<'_>, brokers: &[NodeId]) -> anyhow::Result<BTreeMap<NodeId, Listeners>> {
    let mut records = BTreeMap::new();
    for &id in brokers {
        records.extend(store.listeners(id).read()?.map(|listeners| (id, listeners)));
    }
    Ok(records)
}
