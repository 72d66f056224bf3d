//! Hosts that share nothing but a network and read-only software. `hosts.sh` creates and removes them.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use itertools::Itertools;
use kraft_bridge_harness::wait_for;

use super::repository;

/// The role's default units.
const UNITS: [&str; 4] = ["kafka", "kafka-bridge", "kafka-new", "kraft-bridge"];

/// Running hosts, each with systemd and sshd; removed when dropped.
pub(super) struct Hosts {
    script: Child,
    dir: PathBuf,
    /// The first three bytes of every address.
    network: String,
    names: Vec<String>,
}

impl Hosts {
    /// Boots the hosts in `dir`, and waits until each accepts SSH connections. They can read the `shared`
    /// directories.
    pub(super) fn boot(dir: &Path, names: &[&str], shared: &[PathBuf]) -> Hosts {
        fs::create_dir_all(dir).unwrap();
        let mut script = Command::new(repository("tests/kafka/plan/soak/ansible/hosts.sh"))
            .arg(dir)
            .args(names)
            .env("SHARED", std::env::join_paths(shared).unwrap())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // The script must survive a signal to the test's process group, to remove the hosts.
            .process_group(0)
            .spawn()
            .unwrap();
        let network = BufReader::new(script.stdout.take().unwrap()).lines().next();
        let hosts = Hosts {
            script,
            dir: dir.to_owned(),
            network: network.expect("hosts.sh failed; see its error above").unwrap(),
            names: names.iter().map(ToString::to_string).collect(),
        };
        let options = format!(
            "User root\nIdentityFile {0}/id\nUserKnownHostsFile {0}/known_hosts\nBatchMode yes\n",
            dir.display()
        );
        fs::write(hosts.ssh_config(), options).unwrap();
        for name in names {
            wait_for(Duration::from_secs(60), || hosts.try_run(name, "true").map(drop)).unwrap();
        }
        hosts
    }

    /// Returns the address of this machine in the hosts' network.
    pub(super) fn gateway(&self) -> String {
        format!("{}.1", self.network)
    }

    /// Returns a host's IP address.
    pub(super) fn address(&self, name: &str) -> String {
        let index = self.names.iter().position(|other| other == name).unwrap();
        format!("{}.{}", self.network, index + 2)
    }

    /// Returns the path on this machine of a host's file, given relative to the host's root directory.
    pub(super) fn file(&self, name: &str, path: &str) -> PathBuf {
        self.dir.join(name).join(path)
    }

    /// Returns the file with the SSH options for all hosts.
    pub(super) fn ssh_config(&self) -> PathBuf {
        self.dir.join("ssh_config")
    }

    /// Writes an inventory of all hosts, followed by `more`.
    pub(super) fn inventory(&self, more: &str) -> PathBuf {
        let hosts = self.names.iter();
        let hosts = hosts.map(|name| format!("{name} ansible_host={}", self.address(name)));
        let text = format!(
            "{}\n{more}\n[all:vars]\nansible_user=root\nansible_ssh_common_args=-F {}\n",
            hosts.format("\n"),
            self.ssh_config().display()
        );
        let path = self.dir.join("inventory");
        fs::write(&path, text).unwrap();
        path
    }

    /// Installs a disabled unit that runs `command` as the user `kafka`, with its output in `/var/log`.
    pub(super) fn install_unit(&self, name: &str, unit: &str, command: &str) {
        let text = format!(
            "[Service]\nUser=kafka\nExecStart={command}\nSuccessExitStatus=143\n\
             [Install]\nWantedBy=multi-user.target\n"
        );
        fs::write(
            self.file(name, &format!("etc/systemd/system/{unit}.service")),
            text,
        )
        .unwrap();
    }

    /// Asserts that `expected` is the only one of the default units that runs, and that a reboot would start.
    pub(super) fn assert_runs(&self, name: &str, expected: Option<&str>) {
        for state in ["is-active", "is-enabled"] {
            let units = UNITS.join(" ");
            let script = format!("for unit in {units}; do ! systemctl -q {state} $unit || echo $unit; done");
            let units = self.run(name, &script);
            assert_eq!(units.trim(), expected.unwrap_or_default(), "{state} on {name}");
        }
    }

    /// Runs a shell script on a host as root, and returns its stdout.
    pub(super) fn run(&self, name: &str, script: &str) -> String {
        self.try_run(name, script)
            .unwrap_or_else(|error| panic!("{error}"))
    }

    fn try_run(&self, name: &str, script: &str) -> Result<String, String> {
        let mut ssh = Command::new("ssh");
        ssh.arg("-F").arg(self.ssh_config());
        let output = ssh.args([&self.address(name), script]).output();
        let output = output.expect("cannot start ssh; run `apt-get install openssh-client`");
        let [stdout, stderr] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
        if output.status.success() {
            Ok(stdout.into_owned())
        } else {
            Err(format!("`{script}` failed on {name}:\n{stdout}{stderr}"))
        }
    }
}

impl Drop for Hosts {
    fn drop(&mut self) {
        // `wait` closes the script's stdin, and `drop` cannot return an error.
        drop(self.script.wait());
    }
}
