//! Runs `kraft-bridge bench` with minimal sizes.

use crate::support::kraft_bridge;

#[test]
fn bench_reports_every_row_and_cleans_up() {
    let dir = tempfile::tempdir().unwrap();
    let work = dir.path().join("bench");
    let output = kraft_bridge()
        .args(["bench", "--json", "--commits", "10", "--kills", "1"])
        .args(["--records", "1000", "--observers", "2", "--dir"])
        .arg(&work)
        .assert()
        .success();
    let report: serde_json::Value = serde_json::from_slice(&output.get_output().stdout).unwrap();
    for row in ["oneNode", "threeNodes", "failover", "replay", "snapshots"] {
        assert!(report[row].is_object(), "{row}: {report}");
    }
    assert!(!work.exists());
}
