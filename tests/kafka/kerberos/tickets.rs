//! The storage of keys and tickets in a kraft-bridge process.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use kraft_bridge_harness::{Properties, wait_for};

use super::realm::{LONG, Realm, TIMEOUT};

#[test]
fn tickets_are_private_and_removed_after_sigkill() {
    let realm = Realm::start(LONG);
    let (controller, _) = realm.single_controller(&realm.principal("kafka/localhost"), Properties::new());
    let prefix = format!("/dev/shm/kraft-bridge-{}-", controller.id());
    let mut paths = std::fs::read_dir("/dev/shm")
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let dir: PathBuf = paths
        .find(|path| path.to_string_lossy().starts_with(&prefix))
        .unwrap();
    assert_eq!(dir.metadata().unwrap().permissions().mode() & 0o777, 0o700);
    assert!(dir.join("keytab").is_symlink());
    controller.kill().unwrap();
    wait_for(TIMEOUT, || {
        (!dir.exists()).then_some(()).ok_or(format!("{dir:?} exists"))
    })
    .unwrap();
}
