//! Hosts that share nothing but a network and read-only software. `hosts.sh` creates and removes them.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use anyhow::{Context, ensure};

use super::source;
use crate::hooked::write_script;
use crate::process::wait_for;

/// Longer than any unit's stop timeout, for which a reboot may wait.
const TIMEOUT: Duration = Duration::from_secs(240);

/// Running hosts, each with systemd, sshd and the user `admin`, who may use sudo; removed when dropped.
#[derive(Debug)]
pub struct Hosts {
    script: Child,
    dir: PathBuf,
    /// The first three bytes of every address.
    network: String,
    names: Vec<String>,
}

impl Hosts {
    /// Boots the hosts in `dir`, and waits until each accepts SSH connections. Each pair in `shared` is a directory
    /// of this machine and its read-only mount point on the hosts.
    ///
    /// # Errors
    ///
    /// Fails without root, or if a host does not boot.
    pub fn boot(dir: &Path, names: &[&str], shared: &[(&Path, &Path)]) -> anyhow::Result<Hosts> {
        fs::create_dir_all(dir.join("bin"))?;
        let mounts = shared
            .iter()
            .map(|(from, to)| format!("{}={}", from.display(), to.display()));
        let mut script = Command::new(source("systemd/hosts.sh"))
            .arg(dir)
            .args(names)
            .env("SHARED", std::env::join_paths(mounts)?)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // The script must survive a signal to the test's process group, to remove the hosts.
            .process_group(0)
            .spawn()?;
        let network = script
            .stdout
            .take()
            .and_then(|stdout| BufReader::new(stdout).lines().next());
        let hosts = Hosts {
            script,
            dir: dir.to_owned(),
            network: network.context("hosts.sh failed; see its error above")??,
            names: names.iter().map(ToString::to_string).collect(),
        };
        hosts.configure_ssh()?;
        for name in names {
            hosts.wait_until(name, "true")?;
        }
        Ok(hosts)
    }

    /// Returns the hosts' names.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(String::as_str)
    }

    /// Returns an address in the hosts' network that no host has.
    pub fn unused_address(&self) -> String {
        format!("{}.254", self.network)
    }

    /// Returns a host's IP address.
    ///
    /// # Panics
    ///
    /// If no host has this name.
    pub fn address(&self, name: &str) -> String {
        let index = self.names().position(|other| other == name);
        format!("{}.{}", self.network, index.expect("the host exists") + 2)
    }

    /// Returns the path on this machine of a host's file outside `/usr`, given relative to the host's root directory.
    pub fn file(&self, name: &str, path: &str) -> PathBuf {
        self.dir.join(name).join(path)
    }

    /// Returns the file with the SSH options for all hosts.
    pub fn ssh_config(&self) -> PathBuf {
        self.dir.join("ssh_config")
    }

    /// Returns the file with the host keys that SSH accepts.
    pub fn known_hosts(&self) -> PathBuf {
        self.dir.join("known_hosts")
    }

    /// Returns a value for `PATH` with which `ssh NAME` connects to a host as `admin`.
    pub fn search_path(&self) -> String {
        format!(
            "{}/bin:{}",
            self.dir.display(),
            std::env::var("PATH").unwrap_or_default()
        )
    }

    /// Writes an Ansible inventory of all hosts, and returns its path.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write_inventory(&self, user: &str) -> anyhow::Result<PathBuf> {
        let line = |name| format!("{name} ansible_host={}\n", self.address(name));
        let hosts: String = self.names().map(line).collect();
        let text = format!(
            "{hosts}\n[all:vars]\nansible_user={user}\nansible_ssh_common_args=-F {}\n",
            self.ssh_config().display()
        );
        let path = self.dir.join("inventory");
        fs::write(&path, text)?;
        Ok(path)
    }

    /// Runs a shell script on a host as root, and returns its stdout.
    ///
    /// # Errors
    ///
    /// Fails with the script's output unless it exits with 0.
    pub fn run(&self, name: &str, script: &str) -> anyhow::Result<String> {
        let mut ssh = Command::new("ssh");
        ssh.arg("-F").arg(self.ssh_config());
        let output = ssh.args(["-l", "root", name, script]).output();
        let output = output.context("cannot start ssh; run `apt-get install openssh-client`")?;
        let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        ensure!(
            output.status.success(),
            "`{script}` failed on {name}:\n{stdout}{stderr}"
        );
        Ok(stdout.into_owned())
    }

    /// Repeats a shell script on a host until it succeeds.
    ///
    /// # Errors
    ///
    /// Fails after four minutes.
    pub fn wait_until(&self, name: &str, script: &str) -> anyhow::Result<()> {
        wait_for(TIMEOUT, || {
            self.run(name, script)
                .map(drop)
                .map_err(|error| error.to_string())
        })
    }

    /// Shuts a host down cleanly, boots it with an empty `/run` and `/tmp`, and waits until systemd has started the
    /// enabled units.
    ///
    /// # Errors
    ///
    /// Fails if the host does not boot.
    pub fn reboot(&self, name: &str) -> anyhow::Result<()> {
        self.run(name, "touch /run/rebooting")?;
        // The shutdown may close the connection before the exit status arrives.
        drop(self.run(
            name,
            "systemctl start --no-block --job-mode=replace-irreversibly reboot.target",
        ));
        self.wait_until(
            name,
            "test ! -e /run/rebooting && systemctl is-active multi-user.target",
        )
    }

    fn configure_ssh(&self) -> anyhow::Result<()> {
        let alias = |name| format!("Host {name}\n  HostName {}\n", self.address(name));
        let aliases: String = self.names().map(alias).collect();
        let options = format!(
            "User admin\nIdentityFile {}/id\nUserKnownHostsFile {}\nBatchMode yes\n{aliases}",
            self.dir.display(),
            self.known_hosts().display()
        );
        fs::write(self.ssh_config(), options)?;
        // OpenSSH ignores $HOME, so only an option can select another configuration.
        let wrapper = format!(
            "#!/bin/sh\nexec /usr/bin/ssh -F '{}' \"$@\"\n",
            self.ssh_config().display()
        );
        write_script(&self.dir.join("bin/ssh"), &wrapper)
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        // `wait` closes the script's stdin, and `drop` cannot return an error.
        drop(self.script.wait());
    }
}
