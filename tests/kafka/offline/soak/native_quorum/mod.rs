//! Ten-minute soak test of a migrated cluster with three kraft-bridge controllers. Kafka's client and
//! librdkafka (kcat) produce with acks=all and all kinds of metadata change, while each controller is killed
//! (SIGKILL) and each broker restarted in turn. Nothing acknowledged may be lost, and only stopped brokers
//! may be fenced.
//!
//! ```text
//! ./test soak native_quorum
//! NATIVE_QUORUM_MINUTES=3 ./test soak native_quorum
//! ```

mod load;

use std::time::Duration;

use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};

use crate::offline::migration::Case;

fn duration() -> Duration {
    let minutes = std::env::var("NATIVE_QUORUM_MINUTES");
    let minutes = minutes.map_or(10, |minutes| {
        minutes.parse().expect("NATIVE_QUORUM_MINUTES is a number")
    });
    Duration::from_mins(minutes)
}

#[test]
#[ignore = "soak test"]
fn no_acknowledged_data_is_lost_with_kafka_3_9() {
    load::run_soak(
        &Case {
            controllers: 3,
            use_bridge: true,
            ..Case::new(KAFKA_3_9, KAFKA_3_9)
        },
        duration(),
    );
}

#[test]
#[ignore = "soak test"]
fn no_acknowledged_data_is_lost_with_newest_kafka() {
    load::run_soak(
        &Case {
            controllers: 3,
            use_bridge: true,
            ..Case::new(KAFKA_3_9, KAFKA_NEWEST)
        },
        duration(),
    );
}
