//! More changes at once than are worth being told of.

use super::*;

#[test]
fn zookeeper_says_that_it_holds_them_only_once_it_holds_all_whichever_request_is_the_last() {
    for requests in 1.. {
        let (world, mut driver) = in_step(&[]);
        let topics: Vec<String> = (0..900).map(|at| format!("new-{at}")).collect();
        topics.iter().for_each(|topic| world.create(topic));
        world.retain("orders", "1000");
        let holds_all = || {
            let has = |topic| {
                world
                    .text(&format!("/brokers/topics/{topic}/partitions/0/state"))
                    .is_some()
            };
            topics.iter().all(has) && world.text("/config/topics/orders").unwrap().contains("1000")
        };
        world.left.set(requests);

        at_once(driver.advance(Some(Epoch(5))));

        let last = format!(":{},", world.end.get() - 1);
        assert_eq!(world.text("/migration").unwrap().contains(&last), holds_all());
        if !world.is_dead() {
            return assert!(holds_all());
        }
    }
}
