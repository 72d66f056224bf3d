//! Runs a command on a host of an inventory, with the playbook in `packaging/ansible`.

use std::path::Path;
use std::process::Command;
use std::{fs, io};

use anyhow::{Context, ensure};
use tempfile::TempDir;

use super::{TIMEOUT, output, ssh};

const PLAYBOOK: &str = include_str!("../../../../packaging/ansible/run.yml");
const SCRIPT: &str = include_str!("../../../../packaging/ansible/run.sh");

/// Returns the names of the inventory's hosts that match `pattern`.
pub(crate) fn list_hosts(inventory: &Path, pattern: &str) -> anyhow::Result<Vec<String>> {
    let mut command = Command::new("ansible");
    command
        .args(["--list-hosts", "-i"])
        .arg(inventory)
        .args(["--", pattern]);
    let listing = output(command, io::empty(), TIMEOUT)
        .context("cannot read the inventory; this host needs ansible-core 2.14 or later")?;
    let names = Vec::from_iter(
        listing
            .lines()
            .filter_map(|line| line.strip_prefix("    "))
            .map(str::to_owned),
    );
    ensure!(
        !names.is_empty(),
        "no host of {} matches {pattern}; check it with `ansible-inventory --graph`",
        inventory.display()
    );
    Ok(names)
}

/// Connects, and returns the directory of the playbook. If Ansible uses OpenSSH, the control socket is there too.
pub(super) fn connect(inventory: &Path, host: &str) -> anyhow::Result<TempDir> {
    let directory = tempfile::Builder::new()
        .prefix("kraft-bridge-")
        .tempdir_in(ssh::socket_directory())?;
    fs::write(directory.path().join("run.yml"), PLAYBOOK)?;
    // The playbook becomes root even for `true`, so a missing permission fails here, before any task.
    let mut command = command(directory.path(), inventory, host);
    command.arg("true");
    output(command, io::empty(), TIMEOUT)
        .with_context(|| format!("cannot connect to {host} and become root through Ansible"))?;
    Ok(directory)
}

/// Returns the command that runs its further arguments as root. Like `ssh`, it passes them to a shell.
///
/// The playbook sets `become`, because tasks manage systemd units and the files of other users. Ansible takes the
/// method and the password from the operator's configuration, so kraft-bridge never handles that password.
pub(super) fn command(directory: &Path, inventory: &Path, host: &str) -> Command {
    let mut command = Command::new("sh");
    command
        .args(["-c", SCRIPT, "run.sh"])
        .env("KRAFT_BRIDGE_HOST", host)
        .env("KRAFT_BRIDGE_DIRECTORY", directory)
        .env("KRAFT_BRIDGE_INVENTORY", inventory);
    command
}
