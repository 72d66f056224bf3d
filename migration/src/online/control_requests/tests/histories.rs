//! Property test: brokers converge after any sequence of changes, restarts and lost requests.

use proptest::prelude::*;

use crate::testing::control_requests::{History, Step, any_steps};

/// Some bugs show up in only one of several hundred histories.
const CASES: u32 = 2000;

#[test]
fn broker_drops_topic_that_was_recreated_twice() {
    let create = |partitions| Step::Create {
        topic: 0,
        partitions,
        first: 0,
    };
    let deliver = Step::Deliver {
        broker: 0,
        requests: 3,
        has_response: true,
    };
    let delete = || Step::Delete { topic: 0 };
    let steps = [
        create(3),
        Step::Publish,
        delete(),
        create(1),
        Step::Publish,
        deliver,
        delete(),
        create(1),
        Step::Fence { broker: 0 },
        Step::Publish,
    ];
    let history = History::run(&steps);
    for broker in history.brokers.values() {
        assert_eq!(broker.check_in_sync(&history.cluster.image), Ok(()));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(CASES))]
    #[test]
    fn brokers_converge_after_any_history(steps in any_steps()) {
        let history = History::run(&steps);
        for broker in history.brokers.values() {
            assert_eq!(broker.check_in_sync(&history.cluster.image), Ok(()));
        }
    }
}
