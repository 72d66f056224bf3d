//! What a leader tells programs that follow its log.

use serde_json::Value;
use tracing::Dispatch;

use super::*;

/// The events that a leader of this world logs, without repetitions.
fn events(world: &Rc<World>) -> Vec<String> {
    // As long as there is only one subscriber, `tracing` lets the first thread that comes by decide whether a line is ever logged.
    let _second = Dispatch::new(tracing_subscriber::registry());
    let log = tempfile::NamedTempFile::new().unwrap();
    let logger = tracing_subscriber::fmt()
        .json()
        .with_writer(log.reopen().unwrap());
    tracing::subscriber::with_default(logger.finish(), || world.is_led_in(5));
    let event = |line| {
        let line: Value = serde_json::from_str(line).unwrap();
        line["fields"]["event"].as_str().map(str::to_owned)
    };
    let logged = std::fs::read_to_string(log.path()).unwrap();
    let mut events: Vec<String> = logged.lines().filter_map(event).collect();
    events.dedup();
    events
}

#[test]
fn each_milestone_is_logged_by_its_name() {
    let without_brokers = World::new(NEW_TOPIC, awaiting(), usize::MAX);
    assert_eq!(events(&without_brokers), ["waiting"]);
    let of_another_quorum = World::new(BEHIND, ready(), usize::MAX);
    assert_eq!(events(&of_another_quorum), ["refused"]);
    // This leader does not hear that its copy counts.
    let copied = World::new(NEW_TOPIC, ready(), usize::MAX);
    assert_eq!(events(&copied), ["role_taken", "retrying", "dual_write"]);
    let going_back = World::going_back(usize::MAX);
    assert_eq!(events(&going_back), ["role_taken", "dual_write", "gone_back"]);
}
