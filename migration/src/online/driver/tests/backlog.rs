//! What a leader remembers while it cannot write.

use super::*;

#[test]
fn changes_that_are_too_many_to_be_remembered_reach_zookeeper_all_the_same() {
    let (world, mut driver) = in_step(&[]);
    world.locked.set(Some("/config/topics/orders"));
    world.retain("orders", "1000");
    for round in 0..3 {
        let come_and_gone = (0..Scope::REMEMBERED_MAX).map(|at| Scope::Topic(format!("{round}-{at}")));
        world.touched.borrow_mut().extend(come_and_gone);
        at_once(driver.advance(Some(Epoch(5))));
    }

    world.locked.set(None);
    assert!((0..10).any(|_| at_once(driver.advance(Some(Epoch(5)))).is_in_step));

    assert!(world.text("/config/topics/orders").unwrap().contains("1000"));
    assert!(world.backlog.get() <= Scope::REMEMBERED_MAX);
}
