//! A migration of a thousand partitions that something breaks into, wherever it can.

use kraft_bridge_simulation::migration::points;

#[test]
fn a_migration_ends_with_both_sides_equal_wherever_it_crashes() {
    match points::play_all(2) {
        Ok(points) => {
            println!("{points} times something broke, at each request, each commit and each step of a disk");
            assert!(points > 200, "hardly anything could break: {points}");
        }
        Err(violated) => panic!("{} of them:\n{}", violated.len(), violated.join("\n")),
    }
}

#[test]
fn a_migration_ends_though_each_leader_crashes_one_step_after_the_last() {
    let leaders = points::play_relay().unwrap_or_else(|violation| panic!("{violation:?}"));
    assert!(leaders > 20, "only {leaders} have crashed");
}
