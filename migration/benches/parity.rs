//! Measures the time to compare ZooKeeper and KRaft at 10k, 100k and 1M partitions, and the time to read each
//! of them.
//!
//! `cargo bench -p kraft-bridge-migration --bench parity [-- PARTITIONS …]`. The ZooKeeper side is a
//! synthetic data directory with 1,000 ACLs; the KRaft side is its encoded records.
//!
//! Targets: 3M partitions/s; at most 64 bytes per partition beyond the larger side; no allocations for equal
//! entries. Memory is measured by counting allocations, which barely affects the timings.

#![expect(clippy::disallowed_methods, reason = "a benchmark measures time")]
#![expect(clippy::print_stdout, reason = "a benchmark prints")]

pub mod common;

use std::collections::BTreeSet;
use std::error::Error;
use std::path::Path;

use common::pair::{Records, compare_options, set_preferred_leader, timed, wanted};
use kraft_bridge_metadata::image::Replay;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_migration::capture::data_dir::write_synthetic;
use kraft_bridge_migration::capture::{Capture, CaptureSummary, DataDir};
use kraft_bridge_migration::diff::{Kind, Scope};
use kraft_bridge_migration::legacy::{
    Acl, AclOperation, AclPermission, AclSet, Decoder, LegacyCluster, PatternType, ResourcePattern,
    ResourceType,
};
use kraft_bridge_migration::parity::{ZookeeperInput, compare, digest, unexplained};
use kraft_bridge_migration::translate::project::Projection;
use kraft_bridge_protocol::Timestamp;

fn main() -> Result<(), Box<dyn Error>> {
    common::main(prepare, measure)
}

fn prepare(partitions: &str) -> Result<(), Box<dyn Error>> {
    let dir = tempfile::tempdir()?;
    write_synthetic(dir.path(), partitions.parse()?)?;
    println!("{partitions} partitions");
    let source = dir
        .path()
        .to_str()
        .ok_or("the temporary directory path is not valid UTF-8")?;
    ["equal", "one in 100k", "migrated"]
        .into_iter()
        .try_for_each(|scenario| common::run_in_child(scenario, source))
}

fn measure(scenario: &str, dir: &str) -> Result<(), Box<dyn Error>> {
    println!("  {scenario}");
    let (mut cluster, summary) = read(
        "read znodes",
        |(cluster, _)| partitions(cluster),
        || {
            let mut decoder = Decoder::new();
            let summary = DataDir::open(Path::new(dir), None, None)?.read(&mut decoder)?;
            Ok((decoder.finish().0, summary))
        },
    )?;
    cluster.acls.extend((0..1000).map(acl));
    let records = records(scenario, &cluster);
    let replay = read("read records", |_| partitions(&cluster), || records.replay())?;
    compare_sides(&cluster, &summary, &replay);
    Ok(())
}

/// Builds the KRaft side: equal to ZooKeeper, with the replicas of one partition in 100,000 reordered, or as
/// a migration to 4.3 writes it (no leaders, ISRs as ELRs).
fn records(scenario: &str, cluster: &LegacyCluster) -> Records {
    let mut number = 0_u32;
    match scenario {
        "equal" => Records::from_cluster(cluster, Release::V3_9, set_preferred_leader),
        "one in 100k" => Records::from_cluster(cluster, Release::V3_9, |partition| {
            set_preferred_leader(partition);
            number += 1;
            if number.is_multiple_of(100_000) {
                partition.replicas.reverse();
            }
        }),
        _ => Records::from_cluster(cluster, Release::V4_3, |_| {}),
    }
}

fn acl(number: u32) -> (ResourcePattern, AclSet) {
    let pattern = ResourcePattern {
        resource_type: ResourceType::Topic,
        pattern_type: if number.is_multiple_of(10) {
            PatternType::Prefixed
        } else {
            PatternType::Literal
        },
        name: format!("topic-{number:07}"),
    };
    let acl = Acl {
        principal: format!("User:user-{}", number % 100),
        host: "*".to_owned(),
        operation: AclOperation::Read,
        permission: AclPermission::Allow,
    };
    (pattern, AclSet::from_iter([acl]))
}

fn compare_sides(cluster: &LegacyCluster, summary: &CaptureSummary, replay: &Replay) {
    let observed = ZookeeperInput {
        cluster,
        findings: &[],
        summary,
        last_modified: Timestamp(0),
    };
    let wanted = wanted(replay, cluster);
    let step = |name: &str, work: &mut dyn FnMut() -> String| step(name, partitions(cluster), work);
    let entries = compare_options(
        Kind::ALL
            .iter()
            .copied()
            .filter(|kind| *kind != Kind::AclDecisions),
    );
    let decisions = compare_options([Kind::AclDecisions]);
    let all = compare_options(Kind::ALL.iter().copied());
    let differing = |options| {
        let differences = unexplained(observed, wanted, options, &BTreeSet::from([Scope::All]));
        format!("{} differ", differences.len())
    };
    step("compare entries", &mut || differing(&entries));
    step("compare decisions", &mut || differing(&decisions));
    let projection = Projection::new(replay.image());
    step("digest both sides", &mut || {
        let same = digest::for_zookeeper(cluster) == digest::for_kraft(&projection, wanted.cluster_id);
        format!("equal: {same}")
    });
    step("full report", &mut || {
        let totals = compare(observed, wanted, &all, None).totals;
        let explained: u64 = totals.values().map(|totals| totals.explained).sum();
        let differ: u64 = totals.values().map(|totals| totals.unexplained()).sum();
        format!("{differ} differ, {explained} explained")
    });
}

fn partitions(cluster: &LegacyCluster) -> usize {
    cluster.topics.values().map(|topic| topic.partitions.len()).sum()
}

/// Reads one side and prints the time and memory used.
fn read<T>(
    name: &str,
    partitions: impl Fn(&T) -> usize,
    read: impl FnOnce() -> Result<T, Box<dyn Error>>,
) -> Result<T, Box<dyn Error>> {
    let mut result = None;
    let held = allocation_counter::measure(|| result = Some(timed(read)));
    let (side, seconds) = result.ok_or("the read did not run")?;
    let side = side?;
    let partitions = partitions(&side);
    println!(
        "    {name:<20} {seconds:>7.3} s  {:>6} bytes/partition held, {} peak",
        usize::try_from(held.bytes_current)? / partitions,
        usize::try_from(held.bytes_max)? / partitions
    );
    Ok(side)
}

/// Runs one step of the comparison and prints its time, memory use and result.
fn step(name: &str, partitions: usize, work: &mut dyn FnMut() -> String) {
    let mut result = None;
    let allocations = allocation_counter::measure(|| result = Some(timed(work)));
    let Some((summary, seconds)) = result else { return };
    let partitions = f64::from(u32::try_from(partitions).unwrap_or(u32::MAX));
    let peak = f64::from(u32::try_from(allocations.bytes_max).unwrap_or(u32::MAX));
    println!(
        "    {name:<20} {seconds:>7.3} s  {:>6.1} M partitions/s  {:>5.1} bytes/partition peak  {:>8} \
         allocations  {summary}",
        partitions / seconds / 1e6,
        peak / partitions,
        allocations.count_total,
    );
}
