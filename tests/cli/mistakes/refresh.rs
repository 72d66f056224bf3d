//! `plan --refresh` on a captured cluster.

use super::*;
use crate::support::{assert_private, names, tree};

impl Cluster {
    fn planned() -> (Cluster, Plan) {
        let cluster = Cluster::secured("127.0.0.1");
        let plan = cluster.plan(&format!(
            "--method online --source-release 3.9.2 {THREE_CONTROLLERS}"
        ));
        (cluster, plan)
    }

    /// Returns the output without line breaks.
    #[track_caller]
    fn refresh(&self, options: &str, status: i32) -> String {
        let output = self.run(format!("plan --refresh plan {options}").trim_end());
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(status), "{text}");
        itertools::join(text.split_whitespace(), " ")
    }
}

#[test]
fn edited_file_is_refreshed_once_and_shown_without_secrets() {
    let (cluster, plan) = Cluster::planned();
    let (before, revert) = (
        tree(&plan.path.join("nodes")),
        plan.path.join("nodes/1/revert-3.9.properties"),
    );
    fs::copy(plan.old_config(), &revert).unwrap();
    for name in ["1.properties", "2.properties"] {
        replace(&cluster.path(name), "broker-password", "rotated");
    }

    let text = cluster.refresh("", 0);

    assert!(
        text.contains("+sasl.jaas.config=[redacted]") && !text.contains("rotated"),
        "{text}"
    );
    for path in [
        revert,
        plan.broker_client(),
        plan.path.join("nodes/3000/migration.properties"),
    ] {
        assert!(fs::read_to_string(path).unwrap().contains("rotated"));
    }
    fs::remove_file(plan.path.join("previous/1/nodes/1/revert-3.9.properties")).unwrap();
    assert_eq!(tree(&plan.path.join("previous/1/nodes")), before);
    assert_private(&plan.path.join("previous"));
    assert!(cluster.refresh("", 0).contains("up to date"));
}

#[test]
fn removal_needs_a_stopped_broker_and_another_copy() {
    let (cluster, plan) = Cluster::planned();
    assert!(cluster.refresh("--remove-broker 2", 2).contains("is running"));
    assert!(cluster.refresh("--remove-broker 7", 2).contains("neither"));
    let topic = (
        "/brokers/topics/t",
        r#"{"version":1,"partitions":{"0":[2,1],"1":[2]}}"#,
    );
    cluster.register(&[(1, 9001)], &[topic]);

    let text = cluster.refresh("--remove-broker 2", 1);
    assert!(
        text.contains("[only-copy-removed]") && text.contains("1 partition: t-1"),
        "{text}"
    );
    assert_eq!(Plan::load(&plan.path).unwrap().manifest, plan.manifest);

    let text = cluster.refresh("--remove-broker 2 --accept only-copy-removed", 0);
    assert!(text.contains("next: `kafka-reassign-partitions.sh"), "{text}");
    assert_eq!(
        fs::read_to_string(plan.reassignment())
            .unwrap()
            .matches("\"replicas\":[1]")
            .count(),
        2
    );
    assert_eq!(names(&plan.path.join("nodes")), ["1", "3000", "3001", "3002"]);
}

#[test]
fn controller_ids_are_fixed_once_the_plan_has_started() {
    let (cluster, plan) = Cluster::planned();
    cluster.refresh("--controller 4000@127.0.0.1:9300", 0);
    assert_eq!(names(&plan.path.join("nodes")), ["1", "2", "4000"]);
    fs::write(plan.started(), "").unwrap();
    assert!(cluster.refresh(ONE_CONTROLLER, 2).contains("the voters 4000"));
    assert!(
        cluster
            .refresh("--controller 4000@127.0.0.1:9301", 0)
            .contains("moved: controller 4000")
    );
}

#[test]
fn interrupted_refresh_blocks_the_plan_until_it_is_completed() {
    let (cluster, plan) = Cluster::planned();
    fs::create_dir(plan.pending()).unwrap();
    fs::write(plan.pending().join("runbook.md"), "new").unwrap();
    assert!(
        Plan::load(&plan.path)
            .unwrap_err()
            .to_string()
            .contains("plan --refresh")
    );
    cluster.refresh("", 0);
    assert!(
        fs::read_to_string(plan.path.join("runbook.md"))
            .unwrap()
            .starts_with("new\n")
    );
}

#[test]
fn duplicate_node_or_one_without_a_role_is_an_error() {
    let (cluster, plan) = Cluster::planned();
    let [mut twice, mut without_role] = [plan.manifest.clone(), plan.manifest.clone()];
    twice.nodes[1].id = twice.nodes[0].id;
    without_role.nodes[0].broker = None;
    for (manifest, problem) in [(twice, "listed twice"), (without_role, "neither a broker")] {
        fs::write(
            plan.path.join(Plan::MANIFEST),
            serde_json::to_vec(&manifest).unwrap(),
        )
        .unwrap();
        assert!(cluster.refresh(ONE_CONTROLLER, 2).contains(problem));
    }
}
