//! Tests of bulk writes, for which the ZooKeeper watch is suspended.

use super::*;

#[test]
fn marker_advances_only_after_whole_bulk_write() {
    for requests in 1.. {
        let (cluster, mut driver) = in_sync(&[]);
        let topics: Vec<String> = (0..900).map(|at| format!("new-{at}")).collect();
        topics.iter().for_each(|topic| cluster.create(topic));
        cluster.set_retention("orders", "1000");
        let is_complete = || {
            let has = |topic| {
                cluster
                    .text(&format!("/brokers/topics/{topic}/partitions/0/state"))
                    .is_some()
            };
            topics.iter().all(has) && cluster.text("/config/topics/orders").unwrap().contains("1000")
        };
        cluster.writes_left.set(requests);

        poll_once(driver.advance(Some(Epoch(5))));

        let last = format!(":{},", cluster.end.get() - 1);
        assert_eq!(cluster.text("/migration").unwrap().contains(&last), is_complete());
        if !cluster.has_crashed() {
            return assert!(is_complete());
        }
    }
}

#[test]
fn bulk_write_does_not_wait_for_running_read() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.elapsed.set(cluster.elapsed.get() + 2 * POLL_INTERVAL);
    cluster.reads_stall.set(true);
    let topics: Vec<String> = (0..1_700).map(|at| format!("new-{at}")).collect();
    let context = &mut Context::from_waker(Waker::noop());
    {
        let mut reading = pin!(driver.advance(Some(Epoch(5))));
        assert!(reading.as_mut().poll(context).is_pending());
        topics.iter().for_each(|topic| cluster.create(topic));
        poll_once(reading);
    }

    assert!(
        pin!(driver.advance(Some(Epoch(5)))).poll(context).is_pending(),
        "the read continues"
    );

    assert!(
        topics
            .iter()
            .all(|topic| cluster.text(&format!("/brokers/topics/{topic}")).is_some())
    );
    assert_eq!(cluster.propagated_offset(), Some(cluster.end.get()));
}

/// For example, a full read after another client wrote during a bulk write.
#[test]
fn single_slow_read_does_not_delay_next_read() {
    let (cluster, mut driver) = in_sync(&[]);
    let advance_clock = |time| cluster.elapsed.set(cluster.elapsed.get() + time);
    advance_clock(2 * POLL_INTERVAL);
    cluster.reads_stall.set(true);
    {
        let mut reading = pin!(driver.advance(Some(Epoch(5))));
        assert!(
            reading
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()))
                .is_pending()
        );
        advance_clock(Duration::from_secs(10));
        cluster.reads_stall.set(false);
        poll_once(reading);
    }
    let empty = br#"{"version":1,"config":{}}"#;
    cluster
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", empty, 0);
    advance_clock(2 * POLL_INTERVAL);

    (0..3).for_each(|_| drop(poll_once(driver.advance(Some(Epoch(5))))));

    assert!(cluster.text("/config/topics/orders").unwrap().contains("3600000"));
}
