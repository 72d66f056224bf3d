//! `runbook.md`: the steps that `apply` takes for one cluster, from the sequencer's own lists.

use std::path::Path;

use itertools::Itertools;
use kraft_bridge_health::BrokerMode;
use kraft_bridge_protocol::text::Escaped;

use crate::alerts::CHANGED_METRICS;
use crate::sequencer::step::{
    Changes, Group, Setup, Step, combined_nodes_needed, migration_steps, rollback_steps,
};
use crate::{Manifest, Method, Node, Plan, Program, Stage, Upgrade, quoted};

const ROLLING_RESTARTS: &str = "\
## Gates of a rolling restart

1. Before a broker stops, all other brokers are live, and no partition would fall below `min.insync.replicas` because
   another replica is out of sync. Partitions with too few replicas are named in a warning. During dual write, the last
   parity check has passed, except in a rollback.
2. Before it starts, its port is closed and it is no longer registered.
3. Before the next broker stops, it is live in the expected mode and back in its ISRs. A preferred leader election returns
   its leaderships, also with `auto.leader.rebalance.enable=false`.

With `--parallel rack`, brokers that share a rack and no partition restart together.
";

/// Returns the runbook of a plan, as Markdown. Its commands name the plan as `path`.
pub fn runbook(plan: &Plan, path: &Path) -> String {
    let manifest = &plan.manifest;
    let path = quoted(path);
    let mut sections = vec![
        introduction(plan, &path),
        format!(
            "## Steps\n\n{}",
            list(manifest, &migration_steps(manifest, false))
        ),
        rollback(manifest, &path),
        revert(&path),
    ];
    if manifest.method == Method::Online {
        sections.push(ROLLING_RESTARTS.to_owned());
    }
    sections.extend([nodes(manifest), CHANGED_METRICS.to_owned()]);
    sections.join("\n")
}

fn introduction(plan: &Plan, path: &str) -> String {
    let Manifest {
        cluster_id,
        method,
        release,
        source_release,
        ..
    } = &plan.manifest;
    let cluster_id = Escaped(cluster_id);
    let executor = if plan.has_hosts() {
        "It installs Kafka beside the old release, and changes the units itself."
    } else if plan.has_containers() {
        "It replaces the containers itself, and deletes no volume."
    } else {
        "Add `--hook SCRIPT --node-hook SCRIPT`; without them, it prints each action on a node for you to perform."
    };
    format!(
        "# Migrate cluster {cluster_id} to KRaft

This is an {method} migration from Kafka {source_release} to {release}. `apply` performs the steps below, and waits at each gate.
{executor}
First [update your alerts](#metrics-that-change), and switch every tool that writes to ZooKeeper to `--bootstrap-server`.
Once KRaft has the metadata, such a tool still reports success, but its changes are lost.

```sh
kraft-bridge preflight {path}
kraft-bridge apply {path}
```

If `apply` fails or is interrupted:

1. Read its last message, which names the step and the cause. `kraft-bridge status {path}` shows every node.
2. Fix the cause. Run `preflight` after you edit a file in the plan.
3. Run `apply` again to continue, or [roll back](#roll-back).
"
    )
}

fn rollback(manifest: &Manifest, path: &str) -> String {
    let everything = Changes {
        has_stopped_brokers: true,
        has_migration_brokers: true,
        has_kraft_brokers: true,
        has_controllers: Group::Controllers.nodes(manifest).next().is_some(),
        has_written: true,
        furthest: BrokerMode::Kraft,
    };
    let note = match manifest.upgrade {
        _ if Setup::rolled_back(manifest, everything.furthest) == Setup::ORIGINAL => "",
        Upgrade::Permanent => {
            "\nUntil a broker has started in KRaft mode, the brokers return to `kafka-old` instead.\n"
        }
        _ => {
            "\nUntil a broker has started in migration mode, the brokers return to `kafka-old` and their original files instead.\n"
        }
    };
    format!(
        "## Roll back

A rollback is possible until the point of no return. It skips the steps that have nothing to revert. Omit `--apply` to
preview it, and run it again if it is interrupted.

```sh
kraft-bridge rollback {path} --apply
```

{}{note}",
        list(manifest, &rollback_steps(manifest, everything))
    )
}

fn revert(path: &str) -> String {
    format!(
        "## Revert

After the point of no return, `revert` stops all nodes and returns to ZooKeeper with the current data. Without `--apply`,
it only runs its checks and lists its steps. It needs this plan and the old release, so keep both.

```sh
kraft-bridge revert {path} --apply
```
"
    )
}

fn list(manifest: &Manifest, steps: &[Step]) -> String {
    let is_rollback = !steps.contains(&Step::Confirm);
    let line = |(number, step): (usize, &Step)| {
        let details = details(manifest, *step, is_rollback);
        format!(
            "{number}. **{}.** {details}\n",
            step.title_after(&steps[..number - 1], manifest)
        )
    };
    (1..).zip(steps).map(line).collect()
}

fn details(manifest: &Manifest, step: Step, is_rollback: bool) -> String {
    let brokers = ids(Group::Brokers.nodes(manifest));
    let controllers = ids(Group::Controllers.nodes(manifest));
    let with = |group: Group, Setup { program, stage }: Setup| {
        let files = group.nodes(manifest).map(|node| stage.file_name(node.form));
        let files = files.sorted().dedup().map(|name| format!("`nodes/ID/{name}`"));
        format!("with `{program}` and {}", files.format(" or "))
    };
    match step {
        Step::Cluster(_) | Step::Await(_) | Step::ConfirmFeatures | Step::ConfirmOutage
        | Step::ConfirmHandOver | Step::Resume(_) => step.row().details.to_owned(),
        Step::Run(_, group) => format!("On {}. {}", ids(group.nodes(manifest)), step.row().details),
        Step::Confirm => match manifest.method {
            Method::Offline => {
                "**A rollback is impossible once a broker starts;** only a [revert](#revert) remains. The outage \
                 continues until you answer; `--yes` answers in advance."
            }
            Method::Online if manifest.controller_behavior().finalizes_by_election => {
                "**A rollback is impossible once the next step has started a controller;** only a [revert](#revert) \
                 remains. To stay in this state until you trust it, answer `no`, and run `apply` again later."
            }
            Method::Online => {
                "**A rollback is impossible after the next step;** only a [revert](#revert) remains. The cluster \
                 can stay in this state until you trust it: answer `no`, and run `apply` again later."
            }
        }
        .to_owned(),
        Step::StopBrokers if is_rollback => "Only those that are running.".to_owned(),
        Step::StopBrokers => format!(
            "**The outage begins.** Once all replicas are in sync, stop {brokers} together, or one at a time if a \
             partition allows unclean leader election. Wait until the ports are closed and `/brokers/ids` is empty. \
             A broker that starts before its step invalidates the capture, so disable automatic restarts. \
             Unless you stop them by hand, brokers from Kafka 2.7 on stop without a controller, and serve clients until \
             they exit. That requires write access to ZooKeeper."
        ),
        Step::StopControllers => format!("Stop {controllers}."),
        Step::StartBrokers(setup) => format!(
            "Start {brokers} {}: together, or in the reverse order of their stops. Wait until they are live.",
            with(Group::Brokers, setup)
        ),
        Step::StartControllers(setup) => {
            let gate = match combined_nodes_needed(manifest) {
                0 => "Wait for a leader.",
                _ => "The quorum forms when the combined nodes start.",
            };
            let meanwhile = match manifest.method {
                Method::Offline => "Meanwhile, each broker's directories are prepared, and its offsets are recorded. ",
                Method::Online => "",
            };
            format!("Start {controllers} {}. {meanwhile}{gate}", with(Group::Controllers, setup))
        }
        Step::RestartBrokers(setup) => {
            let note = match setup.stage {
                Stage::Upgrade => " The broker in `/controller` is last.",
                Stage::Migration if !is_rollback => " The broker in `/controller` is last.",
                Stage::Original | Stage::Rollback => {
                    " Each broker's directories are reverted while it is stopped. The broker in `/controller` is \
                     last. Do not pause: the other brokers cannot forward changes to ACLs, quotas and tokens."
                }
                Stage::Migration | Stage::Kraft | Stage::Final | Stage::Revert(_) => "",
            };
            let with = with(Group::Brokers, setup);
            format!("Restart {brokers} [one at a time](#gates-of-a-rolling-restart), {with}.{note}")
        }
        Step::RestartControllers(setup) => format!(
            "Restart {controllers} one at a time, {}. Followers are first, and each stop waits until the others have \
             caught up.",
            with(Group::Controllers, setup)
        ),
    }
}

fn nodes(manifest: &Manifest) -> String {
    let steps = migration_steps(manifest, false);
    let setups = steps.iter().filter_map(|step| Some(step.starts()?.1.program));
    let programs = setups.chain([Program::KafkaOld]).sorted().dedup();
    let mut programs = programs.map(|program| format!("`{program}` is {}", software(manifest, program)));
    let row = |node: &Node| {
        let listeners = [("broker", &node.broker), ("controller", &node.controller)];
        let listeners = listeners.into_iter();
        let mut roles =
            listeners.filter_map(|(role, endpoint)| Some(format!("{role} at {}", endpoint.as_ref()?)));
        format!("| {} | {} | {} |\n", node.id, node.host, roles.join(", "))
    };
    format!(
        "## Nodes\n\n{}. Paths are relative to the plan.\n\n| id | host | role |\n|---|---|---|\n{}",
        programs.join("; "),
        manifest.nodes.iter().map(row).join("")
    )
}

fn software(manifest: &Manifest, program: Program) -> String {
    match program {
        Program::KraftBridge => "`kraft-bridge serve`".to_owned(),
        kafka => kafka.software(manifest),
    }
}

/// Formats `node 1` or `nodes 1–100, 3000`.
fn ids<'a>(nodes: impl Iterator<Item = &'a Node>) -> String {
    let ids: Vec<i32> = nodes.map(|node| node.id.0).collect();
    let ranges = ids.chunk_by(|low, high| low.checked_add(1) == Some(*high));
    let mut ranges = ranges.map(|range| match range {
        [first, _, .., last] => format!("{first}–{last}"),
        short => short.iter().join(", "),
    });
    let noun = if ids.len() == 1 { "node" } else { "nodes" };
    format!("{noun} {}", ranges.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Form;
    use crate::sequencer::testing::manifest;
    use crate::sequencer::{Goal, Options, Sequencer};

    fn text(manifest: &Manifest) -> String {
        runbook(
            &Plan {
                view: Default::default(),
                path: "/srv/staged".into(),
                manifest: manifest.clone(),
            },
            "/srv/my plan".as_ref(),
        )
    }

    #[test]
    fn steps_are_numbered_as_in_apply() {
        for method in [Method::Offline, Method::Online] {
            let manifest = manifest(method, 3, &[3000, 3001, 3002]);
            let sequencer = Sequencer::new(&manifest, &[], Goal::Migrate, Options::default()).unwrap();
            let text = text(&manifest);
            for (number, title) in (1..).zip(sequencer.planned()) {
                assert!(text.contains(&format!("\n{number}. **{title}.**")), "{title}");
            }
            assert!(text.contains("kraft-bridge rollback '/srv/my plan' --apply"));
            assert!(text.contains("\n## Metrics that change\n"));
        }
    }

    #[test]
    fn only_the_programs_and_files_of_the_plan_are_named() {
        let mut manifest = manifest(Method::Online, 2, &[3000]);
        let plain = text(&manifest);
        assert!(plain.contains("nodes 1, 2 [one at a time]"));
        assert!(plain.contains("`kafka-old` and `nodes/ID/original.properties`"));
        assert!(!plain.contains("kafka-bridge") && !plain.contains("outage"));

        manifest.upgrade = Upgrade::Separate;
        manifest
            .nodes
            .iter_mut()
            .for_each(|node| node.form = Form::Environment);
        let upgraded = text(&manifest);
        assert!(upgraded.contains("`kafka-bridge` and `nodes/ID/rollback.env`"));
        assert!(!upgraded.contains(".properties"));
    }

    #[test]
    fn only_the_node_table_grows_with_the_cluster() {
        let text = text(&manifest(Method::Online, 100, &[3000, 3001, 3002]));
        let (steps, table) = text.split_once("## Nodes").unwrap();
        assert!(steps.contains("On nodes 1–100, 3000–3002."));
        assert!(steps.split_whitespace().count() < 970);
        assert!(table.contains("| 100 | host-100 | broker at host-100:9092 |"));
    }
}
