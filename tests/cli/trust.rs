//! The trust boundaries in SECURITY.md.

use std::fs;

use crate::apply::{offline_plan, run};

#[test]
fn plan_with_an_invalid_host_is_not_loaded() {
    let dir = tempfile::tempdir().unwrap();
    let plan = offline_plan(dir.path());
    let manifest = fs::read_to_string(plan.join("plan.json")).unwrap();
    for (valid, invalid) in [("c2.invalid\"", "{{ c2 }}\""), ("c2.invalid:", "-v:")] {
        fs::write(plan.join("plan.json"), manifest.replace(valid, invalid)).unwrap();
        for command in ["apply", "rollback", "revert"] {
            let (code, text) = run(command, &plan, &[]);
            assert!(code == 2 && text.contains("is not a host name"), "{text}");
        }
    }
}
