//! Checks the requested changes to the set of nodes against the live cluster.

use std::collections::BTreeMap;

use anyhow::{Context, anyhow, bail, ensure};
use itertools::Itertools;
use kraft_bridge_admin::ReplicaStatus;
use kraft_bridge_observe::cluster::once::{QuorumState, broker_responds, controller_responds, voter_address};
use kraft_bridge_plan::check::known_brokers;
use kraft_bridge_plan::sequencer::{Goal, Position};
use kraft_bridge_plan::{Method, Plan, Stage, quoted};
use kraft_bridge_protocol::NodeId;
use kraft_bridge_protocol::endpoint::Endpoint;
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_tunnel::Route;

use super::RefreshRequest;
use super::read::Seen;

/// Milliseconds since its last fetch for which a voter counts as running.
const FETCH_AGE_MAX_MS: i64 = 3_000;

type Voters = BTreeMap<NodeId, Endpoint>;

/// Fails unless each broker to remove is known and down.
pub(super) fn check_removed(
    plan: &Plan,
    request: &RefreshRequest,
    position: &Position,
    seen: &Seen,
) -> anyhow::Result<()> {
    for id in &request.removed {
        ensure!(
            request.from.is_none() || !position.is_past_rollback || position.revert.is_some(),
            "--remove-broker {id}: only the controllers have its current partitions; omit --from"
        );
        if let Some(reason) = &seen.outdated {
            bail!(
                "the partitions of broker {id} are unknown: {reason}; start the controllers, and run this command again"
            );
        }
        let node = plan.manifest.node(*id);
        let is_known = node.is_some()
            || plan.manifest.removed_brokers.contains(id)
            || seen
                .quorum
                .iter()
                .any(|quorum| quorum.image.brokers.contains_key(id))
            || known_brokers(&seen.cluster).contains(id);
        ensure!(
            is_known,
            "--remove-broker {id}: neither the plan nor the cluster has this broker"
        );
        // A new broker may have taken over the address.
        let others = seen
            .cluster
            .brokers
            .values()
            .flat_map(|broker| broker.endpoints.values());
        let address = node.and_then(|node| node.broker.as_ref());
        let address = address.filter(|own| {
            !others
                .clone()
                .any(|it| it.host == own.host && it.port == own.port)
        });
        let is_running = seen.cluster.brokers.contains_key(id)
            || request.from.is_none() && address.is_some_and(|it| broker_responds(plan, it));
        ensure!(
            !is_running,
            "--remove-broker {id}: the broker is running; move its replicas and stop it, or wait until its \
             session has expired"
        );
    }
    Ok(())
}

/// Returns the controllers of the refreshed plan.
pub(super) fn controllers(
    plan: &Plan,
    request: &RefreshRequest,
    position: &Position,
    seen: &Seen,
) -> anyhow::Result<Voters> {
    let (given, planned) = (&request.controllers, plan.manifest.voters());
    let mut voters = match &seen.quorum {
        Some(quorum) => actual_voters(quorum, &planned, given, &plan.view.route)?,
        None => planned,
    };
    let moved = voters
        .iter()
        .filter(|(id, old)| given.get(id).is_some_and(|new| new != *old))
        .collect_vec();
    let is_new_set = given.keys().any(|id| !voters.contains_key(id));
    if moved.is_empty() && !is_new_set {
        return Ok(voters);
    }
    let runs = |id: NodeId, old: &Endpoint| {
        request.from.is_none() && is_running(seen, id, old, given.get(&id), plan)
    };
    let is_rolled_back = position.goal == Goal::RollBack && position.next.is_none();
    let has_started =
        seen.quorum.is_some() || seen.outdated.is_some() || plan.started().exists() && !is_rolled_back;
    if is_new_set {
        ensure!(
            !has_started && !voters.iter().any(|(id, old)| runs(*id, old)),
            "the quorum has the voters {}, and --controller can only move those; give the new host the id of the \
             controller that it replaces",
            voters.keys().join(", ")
        );
        return Ok(given.clone());
    }
    // Until then, another program may have the port.
    if let Some((id, old)) = moved.iter().find(|(id, old)| has_started && runs(**id, old)) {
        bail!("controller {id} still runs at {old}; stop it before you move it");
    }
    // While ZooKeeper has all metadata, a rollback recovers from any loss, and needs the new hosts in the plan.
    if let Some(reason) = &seen.outdated
        && !can_roll_back_offline(plan, position, seen)
    {
        return Err(no_leader(reason, moved.len() * 2 >= voters.len()));
    }
    voters.extend(given.clone());
    ensure!(
        voters.values().sorted().dedup().count() == voters.len(),
        "--controller has the address of another controller; give each its own"
    );
    Ok(voters)
}

/// Returns the quorum's voters. Each keeps its address in the plan, unless it runs at another one.
fn actual_voters(
    quorum: &QuorumState,
    planned: &Voters,
    given: &Voters,
    route: &Route,
) -> anyhow::Result<Voters> {
    let voter = |voter: &ReplicaStatus| {
        let id = voter.node_id;
        let address = voter_address(voter, planned.get(&id), route).or(given.get(&id).cloned());
        Ok((
            id,
            address.with_context(|| {
                format!("the address of voter {id} is unknown; pass --controller {id}@HOST:PORT")
            })?,
        ))
    };
    quorum.status.voters.iter().map(voter).collect()
}

/// If the old host does not respond to this one, the leader shows whether the controller fetches.
fn is_running(seen: &Seen, id: NodeId, old: &Endpoint, new: Option<&Endpoint>, plan: &Plan) -> bool {
    let fetch_age = || {
        let status = &seen.quorum.as_ref()?.status;
        let voter = status.voters.iter().find(|voter| voter.node_id == id)?;
        Some(
            status
                .leader_time()?
                .0
                .saturating_sub(voter.last_fetch_timestamp?.0),
        )
    };
    let is_open = plan.view.route.probe(&old.host, old.port);
    is_open
        .filter(|&is_open| !is_open || controller_responds(plan, old))
        .unwrap_or_else(|| {
            fetch_age().is_some_and(|age| age <= FETCH_AGE_MAX_MS)
                && !new.is_some_and(|it| controller_responds(plan, it))
        })
}

/// Returns true if no broker of an offline migration is known to have run in KRaft mode. The rollback checks that.
fn can_roll_back_offline(plan: &Plan, position: &Position, seen: &Seen) -> bool {
    plan.manifest.method == Method::Offline
        && position.revert.is_none()
        && (seen.outdated.is_none() || position.is_start_in_doubt)
}

/// Returns true if a moved controller can only get its metadata log in another attempt, because there is no leader.
pub(super) fn needs_rollback(plan: &Plan, voters: &Voters, position: &Position, seen: &Seen) -> bool {
    can_roll_back_offline(plan, position, seen)
        && position.goal == Goal::Migrate
        && !position.down.is_empty()
        && seen.quorum.is_none()
        && *voters != plan.manifest.voters()
}

/// Returns the error for a move after which empty controllers could elect a leader that lacks committed metadata.
fn no_leader(reason: &str, is_majority_lost: bool) -> anyhow::Error {
    const RECOVERY: &str = "see \"A majority of the controllers is lost\" in docs/guides/troubleshooting.md";
    if is_majority_lost {
        anyhow!(
            "the quorum has lost its majority: the latest changes to topics, leaders, configs and ACLs are gone if \
             only the lost controllers had them. The brokers still have the messages; {RECOVERY}"
        )
    } else {
        anyhow!(
            "a controller can only move while the quorum has a leader: {reason}. Start the other controllers. If a \
             majority is lost, so are the metadata changes that only those had; {RECOVERY}"
        )
    }
}

/// Returns Kafka's commands that replace the moved voters of a dynamic quorum, once they run.
pub(super) fn voter_commands(plan: &Plan, seen: &Seen) -> Vec<String> {
    let voters = seen
        .quorum
        .iter()
        .filter(|quorum| quorum.is_dynamic)
        .flat_map(|quorum| &quorum.status.voters);
    let servers = shell_quoted(&plan.manifest.voters().values().join(","));
    let tool = format!("kafka-metadata-quorum.sh --bootstrap-controller {servers} --command-config");
    let client = quoted(&plan.controller_client());
    let commands = voters.filter_map(|voter| {
        let (id, node) = (voter.node_id, plan.manifest.node(voter.node_id)?);
        let has_moved = voter.addresses().all(|old| node.controller.as_ref() != Some(&old) && !controller_responds(plan, &old));
        let directory = voter.directory_id.filter(|_| has_moved)?;
        let file = quoted(&plan.config(node, Stage::Final));
        Some([
            format!("`{tool} {client} remove-controller --controller-id {id} --controller-directory-id={directory}`"),
            format!("`{tool} FILE add-controller` on {}, where FILE has the lines of {file} and {client}", node.host),
        ])
    });
    commands.flatten().collect()
}
