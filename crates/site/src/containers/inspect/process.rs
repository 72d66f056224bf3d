//! Kafka's process in a container, as `/proc` shows it to any user.

use std::path::{Component, Path, PathBuf};

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_node::kafka::process::{self, KafkaProcess};
use kraft_bridge_plan::quoted;

use crate::containers::transfer::{self, Files};
use crate::containers::{Exec, User};

/// A running JVM with its container's surroundings.
#[derive(derive_more::Deref)]
pub(super) struct ContainerProcess {
    /// The JVM. Its variables are the container's if its own cannot be read.
    #[deref]
    pub(super) kafka: KafkaProcess,
    pub(super) user: User,
    /// Its working directory, or the container's if that cannot be read.
    pub(super) directory: PathBuf,
    /// The content of `mountinfo`.
    pub(super) mounts: String,
    pub(super) host_name: String,
    /// The IP addresses that the platform gave the container.
    pub(super) addresses: Vec<String>,
}

impl ContainerProcess {
    /// Returns `None` if the container does not run Kafka.
    pub(super) fn find(exec: &Exec) -> anyhow::Result<Option<ContainerProcess>> {
        let patterns = "/proc/[0-9]*/cmdline /proc/[0-9]*/mountinfo /proc/self/mountinfo";
        let files = match transfer::download_matching(exec, patterns) {
            // Kafka's start script needs a shell.
            Err(error) if lacks_shell(&error.to_string()) => return Ok(None),
            files => files?,
        };
        let mounts = text(&files, "/proc/self/mountinfo");
        // A container that shares its process namespace also sees the processes of other containers.
        let own = files
            .keys()
            .filter_map(|path| path.parent())
            .dedup()
            .filter(|entry| text(&files, entry.join("mountinfo")) == mounts);
        let found = own.filter_map(|entry| {
            let cmdline = text(&files, entry.join("cmdline"));
            // A script or an init process may have the same arguments.
            let kafka = KafkaProcess::parse(&cmdline, "").filter(KafkaProcess::is_java)?;
            Some((entry, cmdline, (kafka.config, kafka.overrides)))
        });
        // A child has its parent's command line until it executes another program.
        let Ok(found) = found.dedup_by(|one, other| one.2 == other.2).at_most_one() else {
            bail!("it runs several Kafka processes; give each broker its own container");
        };
        let read =
            |(entry, cmdline, _): (&Path, String, _)| ContainerProcess::read(exec, entry, &cmdline, &mounts);
        found.map(read).transpose()
    }

    /// Reads the process with the directory `entry` in `/proc`.
    fn read(exec: &Exec, entry: &Path, cmdline: &str, mounts: &str) -> anyhow::Result<ContainerProcess> {
        let patterns = format!(
            "{0}/status {0}/environ /proc/self/environ /proc/sys/kernel/hostname /etc/hosts",
            quoted(entry)
        );
        let files = transfer::download_matching(exec, &patterns)?;
        let mut environ = text(&files, entry.join("environ"));
        if environ.is_empty() {
            environ = text(&files, "/proc/self/environ");
        }
        let directory = exec.script(&format!("cd -P {}/cwd; pwd", quoted(entry)))?;
        let host_name = text(&files, "/proc/sys/kernel/hostname").trim().to_owned();
        let (kafka, user) = KafkaProcess::parse(cmdline, &environ)
            .zip(process::user(&text(&files, entry.join("status"))))
            .context("Kafka has exited; run the command again when it is up")?;
        Ok(ContainerProcess {
            kafka,
            user: User {
                uid: user.uid,
                gid: user.gid,
                groups: user.groups,
            },
            directory: String::from_utf8_lossy(&directory).trim_end().into(),
            mounts: mounts.to_owned(),
            addresses: addresses(&text(&files, "/etc/hosts"), &host_name),
            host_name,
        })
    }

    /// Returns the directory of Kafka's installation. Its scripts name the jars relative to themselves.
    pub(super) fn home(&self) -> Option<PathBuf> {
        let before = |marker| {
            self.class_path
                .rsplit(':')
                .find_map(|entry| Some(entry.split_once(marker)?.0))
        };
        before("bin/../")
            .or_else(|| before("/libs/"))
            .or_else(|| before("/share/java/kafka/"))
            .map(|home| self.absolute(home))
    }

    /// Returns the entries of the class path that the start script did not add.
    pub(super) fn own_class_path(&self) -> String {
        let libs = ["libs", "share/java/kafka"].map(|it| self.home().unwrap_or_default().join(it));
        let entries = self
            .class_path
            .split(':')
            .filter(|entry| !entry.is_empty() && !entry.contains("bin/../"));
        entries
            .filter(|entry| libs.iter().all(|it| Path::new(entry).parent() != Some(it)))
            .join(":")
    }

    /// Returns an absolute path without `..`, which would need the same directories in another image.
    pub(super) fn absolute(&self, path: &str) -> PathBuf {
        let mut absolute = self.directory.clone();
        for component in Path::new(path).components() {
            match component {
                Component::CurDir => {}
                Component::ParentDir => _ = absolute.pop(),
                _ => absolute.push(component),
            }
        }
        absolute
    }
}

/// Recognizes the errors of runc and crun.
fn lacks_shell(error: &str) -> bool {
    error.contains("\"sh\": executable file not found") || error.contains("executable file `sh` not found")
}

fn text(files: &Files, path: impl AsRef<Path>) -> String {
    String::from_utf8_lossy(files.get(path.as_ref()).map_or(&[], Vec::as_slice)).into_owned()
}

fn addresses(hosts: &str, host_name: &str) -> Vec<String> {
    let address = |line: &str| {
        let mut words = line.split_whitespace();
        let address: std::net::IpAddr = words.next()?.parse().ok()?;
        (!address.is_loopback() && words.any(|name| name == host_name)).then(|| address.to_string())
    };
    hosts.lines().filter_map(address).collect()
}

#[cfg(test)]
impl ContainerProcess {
    /// Returns a process of root whose arguments are the words of `line`.
    pub(super) fn with_arguments(line: &str) -> ContainerProcess {
        ContainerProcess {
            kafka: KafkaProcess::parse(&line.replace(' ', "\0"), "").unwrap(),
            user: User::default(),
            directory: PathBuf::new(),
            mounts: String::new(),
            host_name: String::new(),
            addresses: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn class_path_yields_the_home_and_the_users_entries() {
        for (class_path, home) in [
            (
                "/plugins/*:/opt/bitnami/kafka/bin/../libs/a.jar",
                "/opt/bitnami/kafka",
            ),
            (":/plugins/*:/usr/bin/../share/java/kafka/*", "/usr"),
            ("/plugins/*:/opt/kafka/libs/*", "/opt/kafka"),
            ("/plugins/*:/usr/share/java/kafka/a.jar", "/usr"),
        ] {
            let process = ContainerProcess::with_arguments(&format!("java -cp {class_path} kafka.Kafka f"));
            assert_eq!(
                (process.home(), process.own_class_path().as_str()),
                (Some(home.into()), "/plugins/*")
            );
        }
    }

    #[test]
    fn addresses_are_those_of_the_host_name() {
        assert_eq!(
            addresses("127.0.1.1 k\n10.0.0.1 k2\n10.0.0.2\tk.svc k\n", "k"),
            ["10.0.0.2"]
        );
    }
}
