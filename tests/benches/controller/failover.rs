//! Failover time with three voters: from the killed leader's last response to the new leader's first.

use kraft_bridge_harness::controllers::Program;
use kraft_bridge_harness::rpc::topics::{check_created, create};
use kraft_bridge_harness::{now, pause};

use crate::cluster::Cluster;
use crate::results::Results;

const KILLS: u32 = 5;

pub(crate) fn measure(program: Program, results: &mut Results) -> anyhow::Result<()> {
    let mut cluster = Cluster::start(program, 3)?;
    cluster.register_brokers()?;
    let mut latencies = Vec::new();
    for kill in 0..KILLS {
        let name = |prefix: &str| std::iter::once(format!("{prefix}-{kill}"));
        let (_, response, leader) = cluster.send_to_leader(&create(name("before"), 1))?;
        check_created(&response)?;
        let last_response = now();
        if let Some(process) = cluster.controllers[leader].process.take() {
            process.kill()?;
        }
        let (_, response, _) = cluster.send_to_leader(&create(name("after"), 1))?;
        check_created(&response)?;
        latencies.push(last_response.elapsed().as_secs_f64() * 1000.0);
        cluster.spawn(leader)?;
        cluster.wait_until_listening(leader)?;
        pause(std::time::Duration::from_secs(5));
    }
    latencies.sort_by(f64::total_cmp);
    results.cost("failover, median", 3, latencies[latencies.len() / 2], "ms");
    results.cost("failover, maximum", 3, latencies[latencies.len() - 1], "ms");
    Ok(())
}
