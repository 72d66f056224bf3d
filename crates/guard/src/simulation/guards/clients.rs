//! The brokers' request counters.

use std::sync::LazyLock;

use kraft_bridge_diagnostics::{Code, Severity};
use kraft_bridge_plan::sequencer::{Action, Effect, Goal};
use kraft_bridge_plan::{Method, Plan};
use kraft_bridge_protocol::{NodeId, Timestamp};

use crate::clients::{Evidence, Metrics, assess, judge};
use crate::simulation::driver::Driver;
use crate::{Expected, Verdict};

/// The counters of broker 1 with a current consumer, and with one that Kafka 4 rejects.
static EVIDENCE: LazyLock<[Evidence; 2]> = LazyLock::new(|| [12, 3].map(evidence));

fn evidence(fetch_version: i16) -> Evidence {
    let lines = [("Fetch", fetch_version), ("ApiVersions", 3)].map(|(request, version)| {
        format!(
            "kafka_network_requestmetrics_requests_total{{request=\"{request}\",version=\"{version}\"}} 9"
        )
    });
    let mut evidence = Evidence::default();
    evidence.add_metrics(
        NodeId(1),
        Metrics::decode(&lines.join("\n"), Timestamp(0)).unwrap(),
        false,
    );
    evidence
}

pub(super) fn check(expected: Expected<'_>, has_old_client: bool) -> Verdict {
    let plan = Plan {
        view: Default::default(),
        path: "plan".into(),
        manifest: expected.manifest.clone(),
    };
    judge::verdict(
        expected,
        assess(&plan, &[], &EVIDENCE[usize::from(has_old_client)]),
    )
}

#[test]
fn old_client_blocks_a_stop_but_keeps_no_broker_down() {
    let mut driver = Driver::standard(Method::Online);
    driver.kill_before = Some(
        |effect| matches!(effect, Effect::Execute(Action::Start(launches)) if launches[0].node.0 < 3000),
    );
    assert_eq!(driver.run(Goal::Migrate), Ok(None));
    driver.cluster.restarts.is_watched = true;
    driver.guards.has_old_client = true;

    driver.fail(Goal::Migrate);

    for severity in [Severity::Warning, Severity::Blocker] {
        assert!(
            driver
                .guards
                .reported
                .contains(&(Code::RequestVersionRemoved, severity))
        );
    }
    assert_eq!(driver.position().down, []);
    driver.assert_reaches(Goal::RollBack);
}
