//! Runs Kafka's own migration for manual testing. `dual-write DIR` starts it and reads commands from stdin.
//!
//! ```text
//! churn SECONDS SEED   random metadata changes       settle     wait until ZooKeeper has caught up
//! tools                changes with Kafka's tools    move ID    restart a broker in KRaft mode
//! lose-a-quota         a change dual write loses     finalize   restart the controller without ZooKeeper
//! roll-back            return to ZooKeeper mode; the servers run until stdin is closed
//! ```

#![expect(clippy::print_stdout, reason = "a standalone binary that prints its results")]

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, bail};
use kraft_bridge_harness::{Churn, DualWrite, churn};

fn main() -> anyhow::Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let [_, dir] = arguments.as_slice() else {
        bail!("usage: dual-write DIR");
    };
    let mut cluster = DualWrite::start(Path::new(dir))?;
    println!("ZooKeeper   {}", cluster.legacy.connect());
    println!("brokers     {}", cluster.legacy.brokers.bootstrap_servers());
    println!(
        "controller  {}, in {}",
        cluster.kraft.controller_addresses(),
        cluster.controller_dir().display()
    );
    let mut rolled_back = None;
    for line in std::io::stdin().lines() {
        let line = line?;
        if line == "roll-back" {
            rolled_back = Some(cluster.roll_back()?);
            break;
        }
        match execute(&mut cluster, &line) {
            Ok(()) => println!("done: {line}"),
            Err(error) => println!("failed: {line}: {error:#}"),
        }
    }
    if rolled_back.is_some() {
        println!("done: roll-back");
        std::io::stdin().lines().try_for_each(|line| line.map(drop))?;
    }
    Ok(())
}

fn execute(cluster: &mut DualWrite, line: &str) -> anyhow::Result<()> {
    let brokers = cluster.legacy.brokers.clone();
    let words: Vec<&str> = line.split_whitespace().collect();
    match words[..] {
        ["churn", seconds, seed] => {
            let duration = Duration::from_secs(seconds.parse()?);
            let seed = seed.parse()?;
            let changes = Churn {
                duration,
                seed,
                ..Churn::default()
            }
            .run(&brokers)?;
            println!("{}", changes.join("\n"));
        }
        ["tools"] => churn::with_cli_tools(&brokers)?,
        ["lose-a-quota"] => churn::set_and_remove_quota(&brokers)?,
        ["settle"] => cluster.wait_until_synced()?,
        ["move", id] => {
            let id: i32 = id.parse()?;
            let broker = brokers.members.iter().find(|broker| broker.id == id);
            cluster.move_broker(broker.context("no such broker")?)?;
        }
        ["finalize"] => cluster.finalize()?,
        _ => bail!("unknown command: {line}"),
    }
    Ok(())
}
