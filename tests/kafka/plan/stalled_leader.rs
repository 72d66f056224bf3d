//! Recognizes a broker in migration mode that can no longer change its ISRs.
//!
//! When the kind of controller changes, the broker's channels to the controller replace their network clients, which
//! share sensors (`findings/selectors-share-sensors.sh`). In Kafka 3.9.2, the thread that sends AlterPartition requests
//! then dies at times. No test can prevent that, so each one that waits for ISRs after a rollback restarts the broker.

/// The option that a run needs after a broker was stopped by hand.
pub(crate) const AFTER_STOP: &str = "--accept settings-not-checked";

const THREAD: &str = "alter-partition-channel-manager]: ";

/// Returns true if the thread has died since the latest start in a broker's log.
pub(crate) fn has_stalled(log: &str) -> bool {
    log.rsplit_once(&format!("{THREAD}Starting"))
        .is_some_and(|(_, rest)| rest.contains(&format!("{THREAD}Error due to")))
}

/// Returns a broker that a remedy in kraft-bridge's `output` names, if its `log` confirms the cause.
pub(crate) fn confirmed_leader(output: &str, log: impl Fn(i32) -> String) -> Option<i32> {
    let remedies = output.split("if the log of broker ").skip(1);
    let mut named = remedies.map(|rest| rest.split_once(' ').unwrap().0.parse().unwrap());
    named
        .find(|&id| has_stalled(&log(id)))
        .inspect(|id| println!("# The AlterPartition thread of broker {id} has died\n"))
}

#[test]
fn only_a_named_broker_that_has_stalled_since_its_start_is_confirmed() {
    let [started, died] = ["Starting", "Error due to"].map(|event| format!("{THREAD}{event}\n"));
    let log = |id| match id {
        1 => started.clone(),
        2 => format!("{started}{died}{started}"),
        _ => format!("{started}{died}"),
    };
    let remedies = |ids: [i32; 2]| ids.map(|id| format!("if the log of broker {id} says\n")).concat();
    assert_eq!(confirmed_leader(&remedies([1, 2]), log), None);
    assert_eq!(confirmed_leader(&remedies([2, 4]), log), Some(4));
}
