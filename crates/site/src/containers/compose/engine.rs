//! The `docker` command, and the containers that it describes.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::CONFIG_MOUNT;
use crate::containers::exec::{COMMAND_TIMEOUT, Exec, output};
use crate::containers::json::{entries, strings, text};
use crate::containers::workload::HOLD;

const PULL_TIMEOUT: Duration = Duration::from_secs(1800);

/// A Docker engine on this host.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Engine {
    /// The address of its socket, which a later change of Docker's context does not affect.
    host: String,
}

/// The output of `docker container inspect`.
#[derive(Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct Container {
    pub(super) id: String,
    /// The id of its image.
    pub(super) image: String,
    pub(super) state: ContainerState,
    restart_count: u64,
    pub(super) mounts: Vec<Mount>,
    pub(super) config: Value,
    pub(super) host_config: Value,
    pub(super) network_settings: Value,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "PascalCase")]
pub(super) struct ContainerState {
    status: String,
    pub(super) exit_code: i64,
}

#[derive(Clone, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub(super) struct Mount {
    #[serde(rename = "Type")]
    pub(super) kind: String,
    /// The name of the volume; empty for other kinds.
    pub(super) name: String,
    pub(super) source: String,
    pub(super) destination: PathBuf,
    #[serde(rename = "RW")]
    pub(super) is_writable: bool,
}

impl Engine {
    /// Returns the engine that a plain `docker` command uses.
    pub(super) fn current() -> anyhow::Result<Engine> {
        let mut command = Command::new("docker");
        command.args(["context", "inspect", "--format", "{{.Endpoints.docker.Host}}"]);
        let host = output(command, COMMAND_TIMEOUT)?;
        ensure!(
            host.starts_with("unix://"),
            "the Docker engine at {host} may not see this host's files; run kraft-bridge on the engine's host, with its Unix socket"
        );
        Ok(Engine { host })
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        let mut command = Command::new("docker");
        command.args(["--host", &self.host]).args(arguments);
        command
    }

    pub(super) fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        output(self.command(arguments), COMMAND_TIMEOUT)
    }

    /// Stops a container, and kills it after `timeout`.
    pub(super) fn stop(&self, container: &Container, timeout: Duration) -> anyhow::Result<()> {
        let command = self.command(&["stop", "-t", &timeout.as_secs().to_string(), &container.id]);
        output(command, timeout + COMMAND_TIMEOUT).map(drop)
    }

    /// Returns the prefix that runs a command in a container, as the arguments of `wrapper`.
    pub(super) fn exec(&self, container: &str, wrapper: &[&str]) -> Exec {
        let prefix = ["docker", "--host", &self.host, "exec", "-i", container];
        Exec::new([&prefix[..], wrapper].concat())
    }

    /// Lists the containers of Compose services that have a label, given as `KEY` or `KEY=VALUE`.
    pub(super) fn containers(&self, label: &str) -> anyhow::Result<Vec<Container>> {
        let filter = format!("label=com.docker.compose.{label}");
        let list = || {
            self.run(&[
                "ps",
                "-aq",
                "-f",
                "label=com.docker.compose.oneoff=False",
                "-f",
                &filter,
            ])
        };
        let mut ids = list()?;
        while !ids.is_empty() {
            let arguments: Vec<&str> = ["container", "inspect"].into_iter().chain(ids.lines()).collect();
            match self.run(&arguments) {
                Ok(text) => return serde_json::from_str(&text).context("cannot decode `docker inspect`"),
                // A container may have been replaced since it was listed.
                Err(error) => ensure!(std::mem::replace(&mut ids, list()?) != ids, error),
            }
        }
        Ok(Vec::new())
    }

    /// Describes an image, and pulls it if the engine lacks it.
    pub(super) fn image(&self, name: &str) -> anyhow::Result<Value> {
        let inspect = || self.run(&["image", "inspect", "--format", "{{json .}}", name]);
        let text = inspect().or_else(|_| {
            tracing::info!(image = name, "Pulling image");
            output(self.command(&["pull", "--quiet", name]), PULL_TIMEOUT).with_context(|| {
                format!("cannot pull the image {name}; load it, or choose another with --image")
            })?;
            inspect()
        })?;
        serde_json::from_str(&text).context("cannot decode `docker image inspect`")
    }

    /// Returns the name of a container's image, or its id if the name no longer leads to it.
    pub(super) fn image_name(&self, container: &Container) -> String {
        let name = container.config["Image"].as_str().unwrap_or(&container.image);
        match self.run(&["image", "inspect", "--format", "{{.Id}}", name]) {
            Ok(id) if id == container.image => name.to_owned(),
            _ => container.image.clone(),
        }
    }

    /// Returns the last lines of both output streams of a container.
    pub(super) fn last_log_lines(&self, container: &Container) -> String {
        let mut command = Command::new("sh");
        command.args([
            "-c",
            r#"docker --host "$0" logs --tail 30 "$1" 2>&1"#,
            &self.host,
            &container.id,
        ]);
        output(command, COMMAND_TIMEOUT).unwrap_or_else(|error| format!("cannot read the log: {error:#}"))
    }

    /// Returns a container's mounts without the empty anonymous volumes, which many images declare.
    pub(super) fn used_mounts(&self, container: &Container) -> Vec<Mount> {
        // A volume that cannot be listed may contain data.
        let is_empty = |mount: &Mount| {
            let names = self.run(&[
                "exec",
                &container.id,
                "ls",
                "-A",
                &mount.destination.to_string_lossy(),
            ]);
            names.is_ok_and(|names| names.is_empty())
        };
        let mounts = container.mounts.iter();
        mounts
            .filter(|mount| !(mount.is_anonymous() && is_empty(mount)))
            .cloned()
            .collect()
    }

    /// Returns true if ZooKeeper has written snapshots or transactions to the container's writable layer.
    pub(super) fn has_zookeeper_data_in_layer(&self, container: &Container) -> anyhow::Result<bool> {
        Ok(self.run(&["diff", &container.id])?.contains("/version-2/"))
    }
}

impl Container {
    /// Returns one of Compose's labels; empty if it is absent.
    pub(super) fn label(&self, name: &str) -> &str {
        text(&self.config["Labels"][format!("com.docker.compose.{name}")])
    }

    pub(super) fn service(&self) -> &str {
        self.label("service")
    }

    pub(super) fn is_running(&self) -> bool {
        self.state.status == "running"
    }

    /// Returns the mount with its properties file; `None` unless it is managed.
    pub(super) fn config_mount(&self) -> Option<&Mount> {
        let mut mounts = self.mounts.iter();
        mounts.find(|mount| mount.destination == Path::new(CONFIG_MOUNT))
    }

    pub(super) fn is_managed(&self) -> bool {
        self.config_mount().is_some()
    }

    pub(super) fn is_handed_over(&self) -> bool {
        super::definition::is_handed_over(&serde_json::json!({"environment": self.config["Env"]}))
    }

    pub(super) fn is_held(&self) -> bool {
        strings(&self.config["Entrypoint"]).any(|word| word == HOLD)
    }

    /// Describes how its program has exited; `None` if it has not.
    pub(super) fn failure(&self) -> Option<String> {
        match self.state.status.as_str() {
            "exited" | "restarting" | "dead" => Some(format!("exited with status {}", self.state.exit_code)),
            _ if self.restart_count > 0 => Some("exited, and Docker restarted it".to_owned()),
            _ => None,
        }
    }

    /// Returns its host name if Docker has generated it. A recreated container would get another one.
    pub(super) fn generated_hostname(&self) -> Option<&str> {
        self.config["Hostname"]
            .as_str()
            .filter(|name| self.id.get(..12) == Some(name))
    }

    /// Returns the names under which other containers reach it.
    pub(super) fn names(&self) -> Vec<String> {
        let networks = entries(&self.network_settings["Networks"]);
        let aliases = networks.flat_map(|(_, network)| strings(&network["Aliases"]));
        aliases
            .chain([self.service()])
            .chain(self.config["Hostname"].as_str())
            .map(str::to_owned)
            .collect()
    }

    /// Returns its networks, each with its links as `CONTAINER:ALIAS`.
    pub(super) fn networks(&self) -> BTreeMap<String, Vec<String>> {
        entries(&self.network_settings["Networks"])
            .map(|(name, network)| {
                (
                    name.clone(),
                    strings(&network["Links"]).map(str::to_owned).collect(),
                )
            })
            .collect()
    }

    /// Returns the options of `docker run` that reproduce a list in its host configuration.
    pub(super) fn options(&self, key: &str, option: &str) -> Vec<String> {
        strings(&self.host_config[key])
            .map(|value| format!("--{option}={value}"))
            .collect()
    }
}

pub(super) fn is_anonymous_volume(name: &str) -> bool {
    name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl Mount {
    pub(super) fn is_anonymous(&self) -> bool {
        is_anonymous_volume(&self.name)
    }

    /// Returns the name of the volume, or the path on the host.
    pub(super) fn origin(&self) -> &str {
        if self.name.is_empty() {
            &self.source
        } else {
            &self.name
        }
    }

    /// Returns the option of `docker run`. With `--volumes-from` instead, `--rm` would delete an anonymous volume
    /// whose own container has been removed in the meantime.
    pub(super) fn option(&self) -> String {
        let field = |key: &str, value: &str| format!(",\"{key}={}\"", value.replace('"', "\"\""));
        let source = if self.kind == "tmpfs" {
            String::new()
        } else {
            field("source", self.origin())
        };
        let target = field("target", &self.destination.to_string_lossy());
        format!(
            "--mount=type={}{source}{target},readonly={}",
            self.kind, !self.is_writable
        )
    }
}
