//! The connections to the controllers' probes.

use itertools::Itertools;
use kraft_bridge_diagnostics::Code;
use kraft_bridge_node::task::probe::Target;
use kraft_bridge_plan::Node;
use kraft_bridge_plan::sequencer::Goal;

use crate::addresses::judge::{self, Attempts, Candidate, Tasks};
use crate::simulation::driver::Driver;
use crate::simulation::runs::METHODS;
use crate::{Expected, Verdict};

pub(super) fn check(expected: Expected<'_>, has_firewall: bool) -> Verdict {
    let bound = |node: &Node| Some(Ok(([192, 0, 2, 1], node.controller.as_ref()?.port).into()));
    let candidates = expected.manifest.nodes.iter().map(|node| Candidate {
        node,
        tasks: Tasks::Automatic,
        listener: bound(node),
    });
    let (candidates, mut attempts) = (candidates.collect_vec(), Attempts::default());
    let controllers = judge::probed(&candidates).into_iter();
    for endpoint in controllers.filter_map(|node| node.controller.clone().filter(|_| has_firewall)) {
        let target = Target {
            name: endpoint.to_string(),
            endpoints: vec![endpoint],
            greeting: String::new(),
        };
        attempts
            .failures
            .insert((target, "timed out".to_owned()), vec!["node 1".to_owned()]);
    }
    judge::verdict(expected, &candidates, attempts)
}

#[test]
fn unreachable_controller_blocks_before_any_stop() {
    for method in METHODS {
        let mut driver = Driver::standard(method);
        driver.guards.has_firewall = true;

        driver.assert_blocks(Goal::Migrate, Code::AddressUnusable);

        assert!(!driver.transcript().contains("stop"));
        driver.guards.has_firewall = false;
        driver.assert_migrates();
    }
}
