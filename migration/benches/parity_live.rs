//! Measures the time to compare a live server of 10k, 100k and 1M partitions with a metadata log, in full and
//! after one change.
//!
//! `cargo bench -p kraft-bridge-migration --features live --bench parity_live [-- PARTITIONS …]`. Starts a
//! real server on a synthetic data directory; the log is its encoded records. The first run warms up the
//! server's JIT compiler.
//!
//! Targets: 1M partitions in 3.5 s, including the read; a pass after one change in 10 ms.

#![expect(clippy::disallowed_methods, reason = "a benchmark measures time")]
#![expect(clippy::print_stdout, reason = "a benchmark prints")]

pub mod common;

use std::collections::BTreeSet;
use std::error::Error;

use common::pair::{Records, compare_options, set_preferred_leader, timed, wanted};
use common::{peak, server};
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::diff::{Kind, Scope, ScopeTracker};
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::parity::{CompareOptions, ZookeeperInput, compare, unexplained};
use kraft_bridge_migration::zk::{ConnectOptions, WatchedEnsemble};
use kraft_bridge_protocol::Timestamp;
use tokio::runtime::Runtime;
use zookeeper_client::Client;

/// Number of single changes, each followed by a pass.
const CHANGES: usize = 51;

fn main() -> Result<(), Box<dyn Error>> {
    common::main(prepare, measure)
}

fn prepare(partitions: &str) -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    let server = server::start(dir.path(), partitions)?;
    ["not yet compiled", "compiled", "compiled"]
        .into_iter()
        .try_for_each(|jit_state| common::run_in_child(jit_state, &server.address))
}

fn measure(jit_state: &str, servers: &str) -> Result<(), Box<dyn Error>> {
    println!("  the server's code is {jit_state}");
    let mut decoder = Decoder::new();
    let mut ensemble = WatchedEnsemble::open(ConnectOptions::plain(servers.parse()?))?;
    let (summary, read_time) = timed(|| ensemble.read(&mut decoder));
    let summary = summary?;
    println!(
        "    read and decode znodes  {read_time:>8.3} s  {} znodes",
        summary.znodes
    );
    let records = Records::from_cluster(decoder.cluster(), Release::V3_9, set_preferred_leader);
    let (replay, replay_time) = timed(|| records.replay());
    let replay = replay?;
    println!("    read records            {replay_time:>8.3} s");
    let options = compare_options(Kind::ALL.iter().copied());
    let (report, compare_time) = timed(|| {
        compare(
            observed(&decoder, &summary),
            wanted(&replay, decoder.cluster()),
            &options,
            None,
        )
    });
    println!(
        "    full report             {compare_time:>8.3} s  {}",
        report.verdict
    );
    println!(
        "    znodes and report       {:>8.3} s  peak {} MiB",
        read_time + compare_time,
        peak::peak_mib().unwrap_or(0)
    );
    passes(servers, &mut ensemble, &mut decoder, &replay, &options)?;
    ensemble.close();
    Ok(())
}

fn observed<'a>(decoder: &'a Decoder, summary: &'a CaptureSummary) -> ZookeeperInput<'a> {
    ZookeeperInput {
        cluster: decoder.cluster(),
        findings: &[],
        summary,
        last_modified: Timestamp(decoder.last_modified()),
    }
}

/// Changes one leader epoch at a time directly in ZooKeeper, and times each incremental pass.
fn passes(
    servers: &str,
    ensemble: &mut WatchedEnsemble,
    decoder: &mut Decoder,
    replay: &Replay,
    options: &CompareOptions,
) -> Result<(), Box<dyn Error>> {
    let runtime = Runtime::new()?;
    let writer = runtime.block_on(Client::connect(servers))?;
    let (mut millis, mut states) = (Vec::new(), Vec::new());
    for number in 0..CHANGES {
        let path = format!("/brokers/topics/topic-{number:07}/partitions/3/state");
        let state =
            format!(r#"{{"controller_epoch":1,"leader":7,"version":1,"leader_epoch":{number},"isr":[7]}}"#);
        let (before, _) = runtime.block_on(writer.get_data(&path))?;
        runtime.block_on(writer.set_data(&path, state.as_bytes(), None))?;
        let (differences, seconds) = timed(|| {
            let mut scopes = BTreeSet::new();
            let mut touched = ScopeTracker::new(decoder, &mut scopes);
            let summary = ensemble.catch_up(&BTreeSet::new(), &mut touched)?;
            let differences = unexplained(
                observed(decoder, &summary),
                wanted(replay, decoder.cluster()),
                options,
                &scopes,
            );
            Ok::<_, Box<dyn Error>>((differences, scopes))
        });
        let (differences, scopes) = differences?;
        let expected = BTreeSet::from([Scope::Topic(format!("topic-{number:07}"))]);
        if differences.is_empty() || scopes != expected {
            return Err(format!("{path}: compared {scopes:?}, {} differ", differences.len()).into());
        }
        millis.push(seconds * 1000.0);
        states.push((path, before));
    }
    // Restore the znodes for the next run.
    for (path, before) in &states {
        runtime.block_on(writer.set_data(path, before, None))?;
    }
    millis.sort_by(f64::total_cmp);
    println!(
        "    a pass after one change {:>8.3} ms (median of {CHANGES}), {:.3} ms max",
        millis[CHANGES / 2],
        millis[CHANGES - 1]
    );
    Ok(())
}
