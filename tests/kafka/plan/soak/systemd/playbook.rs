//! The playbook with which `plan --ansible` reaches the hosts.

use std::process::Command;

#[test]
#[ignore = "soak test"]
fn playbook_passes_ansible_lint() {
    let output = Command::new("ansible-lint")
        .args(["--offline", "--strict", "--profile", "production", "--nocolor"])
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/packaging/ansible"))
        .output()
        .expect("cannot start ansible-lint; run `apt-get install ansible-lint`");
    assert!(output.status.success(), "{output:?}");
}
