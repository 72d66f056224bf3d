//! Tests of the pending scopes that accumulate while ZooKeeper is not writable.

use super::*;

#[test]
fn changes_beyond_scope_limit_still_reach_zookeeper() {
    let (cluster, mut driver) = in_sync(&[]);
    cluster.locked.set(Some("/config/topics/orders"));
    cluster.set_retention("orders", "1000");
    for round in 0..3 {
        let short_lived = (0..Scope::TRACKED_MAX).map(|at| Scope::Topic(format!("{round}-{at}")));
        cluster.touched.borrow_mut().extend(short_lived);
        poll_once(driver.advance(Some(Epoch(5))));
    }

    cluster.locked.set(None);
    assert!((0..10).any(|_| poll_once(driver.advance(Some(Epoch(5)))).is_in_sync));

    assert!(cluster.text("/config/topics/orders").unwrap().contains("1000"));
    assert!(cluster.backlog.get() <= Scope::TRACKED_MAX);
}
