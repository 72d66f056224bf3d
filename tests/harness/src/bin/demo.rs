//! Starts a ZooKeeper-mode cluster with traffic and migrates it online: `demo KRAFT_BRIDGE DIR`.
//!
//! `./test demo` builds and runs it, and removes `DIR` afterwards.

#![expect(clippy::print_stdout, reason = "a standalone binary that prints its results")]

use std::io::IsTerminal;
use std::path::Path;

use anyhow::{bail, ensure};
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{HookedCluster, HookedOptions, free_port};

const CONTROLLER: i32 = 3000;

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, program, dir] = arguments.as_slice() else {
        bail!("usage: demo KRAFT_BRIDGE DIR");
    };
    println!("Starting ZooKeeper and three Kafka {KAFKA_3_9} brokers with SCRAM, TLS and ACLs in {dir}");
    let options = HookedOptions::new(KAFKA_3_9, 3);
    let cluster = HookedCluster::start(Path::new(dir), &std::path::absolute(program)?, options)?;
    println!("Starting a producer with acks=all, and a consumer");
    let mut load = cluster.clients.start_plain_load()?;

    let address = format!("127.0.0.1:{}", free_port()?);
    let plan = cluster.plan_arguments("online", &[CONTROLLER])?;
    run(&cluster, &format!("{plan} --metrics {address}"))?;
    run(&cluster, &cluster.rehearse_arguments()?)?;

    println!("\nLive page: http://{address}/");
    println!("It is served from the start of the controller until Apache Kafka's controller replaces it.");
    if std::io::stdin().is_terminal() {
        println!("`apply` waits for your confirmation before it finalizes, so there is time to look.");
        println!("The brokers then already run Kafka {KAFKA_NEWEST}, and a rollback is still possible.");
        run(&cluster, "apply plan --hook ./hook")?;
    } else {
        run(&cluster, "apply plan --hook ./hook --yes")?;
    }
    run(&cluster, "status plan")?;

    println!("\nChecking the result with Kafka's own clients");
    load.wait_for_acknowledgement()?;
    let result = load.finish()?;
    result.assert_no_loss();
    cluster.clients.check_unchanged()?;
    cluster.clients.check_upgraded()?;
    println!(
        "The cluster runs Kafka {KAFKA_NEWEST} in KRaft mode, with the same data, ACLs and topic defaults.\n\
         None of {} acknowledged records was lost. The longest pause in acknowledgements was {:.1?}.",
        result.acknowledged.len(),
        result.longest_pause
    );
    Ok(())
}

/// Prints a command and runs it on this terminal.
fn run(cluster: &HookedCluster, arguments: &str) -> anyhow::Result<()> {
    println!("\n$ kraft-bridge {}", arguments.replace(" --", " \\\n    --"));
    let status = cluster.command(arguments).status()?;
    ensure!(
        status.success(),
        "the demo ends here, because kraft-bridge ended with {status}"
    );
    Ok(())
}
