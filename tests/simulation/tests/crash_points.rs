//! Migrates 1,000 partitions with a fault injected at every possible point.

use kraft_bridge_simulation::migration::crash_points;

#[test]
#[ignore = "slow: ./test simulation"]
fn migration_reaches_parity_after_a_fault_at_any_point() {
    match crash_points::run_all(2) {
        Ok(points) => {
            println!("{points} faults injected, at each request, commit and disk operation");
            assert!(points > 200, "too few fault points: {points}");
        }
        Err(violations) => panic!("{} violations:\n{}", violations.len(), violations.join("\n")),
    }
}

#[test]
fn migration_completes_despite_repeated_leader_crashes() {
    let leaders = crash_points::run_repeated_crashes().unwrap_or_else(|violation| panic!("{violation:?}"));
    assert!(leaders > 20, "only {leaders} leaders crashed");
}
