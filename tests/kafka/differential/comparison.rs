//! Sends each generated request to both controllers and compares the results.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use fastrand::Rng;
use kraft_bridge_protocol::BrokerEpoch;

use super::generator::{BROKERS, Generator};
use super::side::{Permissions, Release, Side, versions};
use super::{brokers, configs, messages, metadata, outcome, partitions, rejections, tokens};

/// Maximum number of mismatches to report.
const MISMATCHES_MAX: usize = 10;

/// Compares both controllers on `requests` requests generated from `seed`.
pub(crate) fn compare(release: &'static Release, seed: u64, requests: u32) {
    let mut sides = [true, false].map(|bridge| Side::start(release, bridge, Permissions::SuperUser));
    for id in BROKERS {
        let request = brokers::register(release, id, 1, BrokerEpoch(-1));
        for side in &mut sides {
            side.call(*versions(release, request.api()).end(), &request);
        }
    }
    tokens::compare(release, &mut sides);
    let mut rng = Rng::with_seed(seed);
    let mut mismatches = Vec::new();
    // A message does not affect later requests, so all that differ are reported.
    let mut wrong_messages = BTreeSet::new();
    let mut counts: BTreeMap<&str, (u32, u32)> = BTreeMap::new();
    let mut pending = VecDeque::new();
    for number in 0..requests {
        if pending.is_empty() {
            let image = sides[1].image().clone();
            let mut generator = Generator {
                rng: &mut rng,
                release,
                image: &image,
            };
            match metadata::topic_with_stale_elr(&image) {
                Some(topic) => pending.push_back(partitions::delete_one(topic.to_owned())),
                None => pending.extend(generator.generate()),
            }
        }
        let build = pending
            .pop_front()
            .expect("the generator returns at least one request");
        let results = sides.each_mut().map(|side| {
            let request = build(side);
            let version = *versions(release, request.api()).end();
            let response = side.call(version, &request);
            (request, outcome::summarize(&response), response)
        });
        let [(request, bridge, bridge_response), (_, kafka, kafka_response)] = &results;
        wrong_messages.extend(messages::differences(release, bridge_response, kafka_response));
        let differences = metadata::differences(sides[0].image(), sides[1].image());
        if bridge != kafka || !differences.is_empty() {
            mismatches.push(format!(
                "request {number}: {request:?}\n  kraft-bridge: {bridge:?}\n  Kafka:        {kafka:?}\n    \
                 {bridge_response:?}\n    {kafka_response:?}\n  {}",
                differences.join("\n  ")
            ));
        }
        // Once the metadata differs, later responses are not comparable.
        if !differences.is_empty() || mismatches.len() == MISMATCHES_MAX {
            break;
        }
        let count = counts.entry(request.api().name).or_default();
        count.0 += 1;
        count.1 += u32::from(bridge.iter().all(|results| !is_error(results)));
    }
    mismatches.extend(wrong_messages);
    mismatches.extend(rejections::differences(release, &mut sides));
    if !mismatches.is_empty() {
        let kept = sides.each_mut().map(Side::keep);
        panic!(
            "Kafka {}, seed {seed}, files kept in {kept:?}:\n{}",
            release.version,
            mismatches.join("\n")
        );
    }
    configs::compare(release, &mut sides);
    println!(
        "Kafka {}, seed {seed}: {requests} requests, (total, successful) by API: {counts:?}",
        release.version
    );
    assert!(counts.len() >= 15, "{counts:?}");
}

/// Returns true if an outcome line starts or ends with the name of an error code.
fn is_error(line: &str) -> bool {
    let last = line.rsplit(' ').next().unwrap_or(line);
    let is_name = |word: &str| {
        word.len() > 4
            && word
                .chars()
                .all(|letter| letter.is_ascii_uppercase() || letter == '_')
    };
    is_name(last) || line.split(' ').next().is_some_and(is_name)
}
