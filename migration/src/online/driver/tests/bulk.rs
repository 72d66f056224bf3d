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

#[test]
fn they_do_not_wait_for_reading_that_is_under_way() {
    let (world, mut driver) = in_step(&[]);
    world.elapsed.set(world.elapsed.get() + 2 * LOOKING);
    world.is_mute.set(true);
    let topics: Vec<String> = (0..1_700).map(|at| format!("new-{at}")).collect();
    let context = &mut Context::from_waker(Waker::noop());
    {
        let mut reading = pin!(driver.advance(Some(Epoch(5))));
        assert!(reading.as_mut().poll(context).is_pending());
        topics.iter().for_each(|topic| world.create(topic));
        at_once(reading);
    }

    assert!(
        pin!(driver.advance(Some(Epoch(5)))).poll(context).is_pending(),
        "it reads on"
    );

    assert!(
        topics
            .iter()
            .all(|topic| world.text(&format!("/brokers/topics/{topic}")).is_some())
    );
    assert_eq!(world.told_up_to(), Some(world.end.get()));
}

/// As when somebody else has written meanwhile, so that the whole tree is walked.
#[test]
fn one_reading_that_takes_long_does_not_put_the_next_off() {
    let (world, mut driver) = in_step(&[]);
    let pass = |time| world.elapsed.set(world.elapsed.get() + time);
    pass(2 * LOOKING);
    world.is_mute.set(true);
    {
        let mut reading = pin!(driver.advance(Some(Epoch(5))));
        assert!(
            reading
                .as_mut()
                .poll(&mut Context::from_waker(Waker::noop()))
                .is_pending()
        );
        pass(Duration::from_secs(10));
        world.is_mute.set(false);
        at_once(reading);
    }
    let nothing = br#"{"version":1,"config":{}}"#;
    world
        .zookeeper
        .borrow_mut()
        .put("/config/topics/orders", nothing, 0);
    pass(2 * LOOKING);

    (0..3).for_each(|_| drop(at_once(driver.advance(Some(Epoch(5))))));

    assert!(world.text("/config/topics/orders").unwrap().contains("3600000"));
}
