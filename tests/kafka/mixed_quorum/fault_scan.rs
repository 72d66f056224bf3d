//! Scans the nodes' output for faults, which indicate unexpected input from another node.

use super::member::Member;
use super::quorum::Quorum;

/// Fault markers in Kafka's output. Other errors and exceptions are normal when nodes are killed.
const KAFKA_MARKERS: [&str; 6] = [
    " FATAL ",
    " fault: ",
    "raft-io-thread]: Error",
    " ERROR [RaftManager",
    "IllegalStateException",
    "IllegalArgumentException",
];
/// Expected messages that match a marker. A leader finds no successor when all nodes stop at once, and a
/// restarted JVM has no SCRAM credentials until it has read the log.
const EXPECTED: [&str; 3] = [
    "Graceful shutdown of RaftClient failed",
    "failed authentication due to",
    "Unexpected error NETWORK_EXCEPTION",
];
/// Fault markers in kraft-bridge's output. The spaces separate the log level from the names of error codes.
const BRIDGE_MARKERS: [&str; 2] = [" ERROR ", "panicked"];

/// Asserts that no node has logged a fault. All nodes must be stopped.
pub(crate) fn assert_no_faults(quorum: &Quorum) {
    quorum.members.iter().for_each(assert_member_has_no_faults);
}

/// Asserts that one stopped node has not logged a fault.
pub(crate) fn assert_member_has_no_faults(member: &Member) {
    assert!(!member.is_started());
    for (is_kafka, markers) in [(true, &KAFKA_MARKERS[..]), (false, &BRIDGE_MARKERS[..])] {
        let found = find_faults(member.log(is_kafka), markers);
        assert!(found.is_empty(), "node {}: {found:#?}", member.id);
    }
}

fn find_faults<'a>(log: &'a str, markers: &[&str]) -> Vec<&'a str> {
    let is_fault = |line: &&str| {
        let is_marked = markers.iter().any(|marker| line.contains(marker));
        is_marked && !EXPECTED.iter().any(|text| line.contains(text))
    };
    log.lines().filter(is_fault).collect()
}

/// A Kafka controller can respond with this error code while it shuts down.
#[test]
fn error_code_in_a_warning_is_not_a_fault() {
    let warning =
        "2026-01-01T00:00:00Z  WARN channel: Request failed error=UNKNOWN_SERVER_ERROR suppressed=0";
    let error = "2026-01-01T00:00:00Z ERROR driver: Request failed";
    let log = format!("{warning}\n{error}\n");
    assert_eq!(find_faults(&log, &BRIDGE_MARKERS), [error]);
}
