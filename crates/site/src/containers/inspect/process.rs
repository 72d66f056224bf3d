//! Kafka's process in a container, as `/proc` shows it to any user.

use std::path::{Component, Path, PathBuf};

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_node::kafka::command_line::{is_main_class, parse};
use kraft_bridge_plan::quoted;

use crate::containers::transfer::{self, Files};
use crate::containers::variables::Variables;
use crate::containers::{Exec, User};

/// A running JVM with its container's surroundings.
#[derive(Default)]
pub(super) struct KafkaProcess {
    /// The arguments between `java` and the main class.
    pub(super) options: Vec<String>,
    pub(super) config: PathBuf,
    pub(super) overrides: Vec<(String, String)>,
    pub(super) user: User,
    /// Its variables, or the container's if they cannot be read.
    pub(super) variables: Variables,
    /// Its working directory, or the container's if that cannot be read.
    pub(super) directory: PathBuf,
    /// The content of `mountinfo`.
    pub(super) mounts: String,
    pub(super) host_name: String,
    /// The IP addresses that the platform gave the container.
    pub(super) addresses: Vec<String>,
}

impl KafkaProcess {
    /// Returns `None` if the container does not run Kafka.
    pub(super) fn find(exec: &Exec) -> anyhow::Result<Option<KafkaProcess>> {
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
        let found =
            own.filter_map(|entry| Some((entry, KafkaProcess::parse(&text(&files, entry.join("cmdline")))?)));
        // A child has its parent's command line until it executes another program.
        let Ok(found) = found
            .dedup_by(|a, b| (&a.1.config, &a.1.overrides) == (&b.1.config, &b.1.overrides))
            .at_most_one()
        else {
            bail!("it runs several Kafka processes; give each broker its own container");
        };
        found
            .map(|(entry, process)| {
                KafkaProcess {
                    mounts: mounts.clone(),
                    ..process
                }
                .with_details(exec, entry)
            })
            .transpose()
    }

    fn parse(command_line: &str) -> Option<KafkaProcess> {
        let arguments = command_line.split_terminator('\0').collect_vec();
        // A script or an init process may have the same arguments.
        let (_, rest) = arguments
            .split_first()
            .filter(|(program, _)| program.ends_with("java"))?;
        let (config, overrides) = parse(&arguments)?;
        Some(KafkaProcess {
            options: rest
                .iter()
                .take_while(|it| !is_main_class(it))
                .map(|it| (*it).to_owned())
                .collect(),
            config: config.into(),
            overrides,
            ..KafkaProcess::default()
        })
    }

    fn with_details(self, exec: &Exec, entry: &Path) -> anyhow::Result<KafkaProcess> {
        let patterns = format!(
            "{0}/status {0}/environ /proc/self/environ /proc/sys/kernel/hostname /etc/hosts",
            quoted(entry)
        );
        let files = transfer::download_matching(exec, &patterns)?;
        let mut environ = text(&files, entry.join("environ"));
        if environ.is_empty() {
            environ = text(&files, "/proc/self/environ");
        }
        let variables = environ.split('\0').filter_map(|entry| entry.split_once('='));
        let directory = exec.script(&format!("cd -P {}/cwd; pwd", quoted(entry)))?;
        let host_name = text(&files, "/proc/sys/kernel/hostname").trim().to_owned();
        Ok(KafkaProcess {
            user: user(&text(&files, entry.join("status")))
                .context("Kafka has exited; run the command again when it is up")?,
            variables: variables
                .map(|(name, value)| (name.to_owned(), value.to_owned()))
                .collect(),
            directory: String::from_utf8_lossy(&directory).trim_end().into(),
            addresses: addresses(&text(&files, "/etc/hosts"), &host_name),
            host_name,
            ..self
        })
    }

    /// Returns the directory of Kafka's installation. Its scripts name the jars relative to themselves.
    pub(super) fn home(&self) -> Option<PathBuf> {
        let before = |marker| {
            self.class_path()
                .rev()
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
            .class_path()
            .filter(|entry| !entry.is_empty() && !entry.contains("bin/../"));
        entries
            .filter(|entry| libs.iter().all(|it| Path::new(entry).parent() != Some(it)))
            .join(":")
    }

    fn class_path(&self) -> impl DoubleEndedIterator<Item = &str> {
        let mut rest = self
            .options
            .iter()
            .skip_while(|option| !matches!(option.as_str(), "-cp" | "-classpath"));
        rest.nth(1)
            .or(self.variables.get("CLASSPATH"))
            .map_or("", String::as_str)
            .split(':')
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

/// Returns the effective ids in `/proc/PID/status`.
fn user(status: &str) -> Option<User> {
    let ids = |label| -> Option<Vec<u32>> {
        let line = status.lines().find_map(|line| line.strip_prefix(label))?;
        line.split_whitespace().map(|id| id.parse().ok()).collect()
    };
    Some(User {
        uid: *ids("Uid:")?.get(1)?,
        gid: *ids("Gid:")?.get(1)?,
        groups: ids("Groups:")?,
    })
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
            let process = KafkaProcess::parse(&format!("java\0-cp\0{class_path}\0kafka.Kafka\0f\0")).unwrap();
            assert_eq!(
                (process.home(), process.own_class_path().as_str()),
                (Some(home.into()), "/plugins/*")
            );
        }
        assert!(KafkaProcess::parse("tini\0java\0kafka.Kafka\0f\0").is_none());
    }

    #[test]
    fn user_has_the_effective_ids() {
        let expected = User {
            uid: 1001,
            gid: 0,
            groups: vec![4, 5],
        };
        assert_eq!(
            user("Uid:\t0\t1001\t0\t0\nGid:\t7\t0\t0\t0\nGroups:\t4 5 \n"),
            Some(expected)
        );
    }

    #[test]
    fn addresses_are_those_of_the_host_name() {
        assert_eq!(
            addresses("127.0.1.1 k\n10.0.0.1 k2\n10.0.0.2\tk.svc k\n", "k"),
            ["10.0.0.2"]
        );
    }
}
