//! `rehearse PLAN` with a live, secured cluster.

mod soak;

use std::fs;
use std::path::Path;
use std::process::Command;

#[test]
fn embedded_inspector_matches_its_source() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("crates/rehearsal/src/inspector");
    let dir = tempfile::tempdir().unwrap();
    let [built, embedded] = [dir.path(), &source].map(|dir| dir.join("inspector.jar"));
    assert!(
        Command::new(source.join("make"))
            .arg(&built)
            .status()
            .unwrap()
            .success()
    );
    assert!(
        fs::read(built).unwrap() == fs::read(embedded).unwrap(),
        "run crates/rehearsal/src/inspector/make with JDK 17"
    );
}
