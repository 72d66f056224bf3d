//! Idle containers that end with this process.

use std::collections::BTreeMap;
use std::io::Read;
use std::process::{Command, Stdio};
use std::sync::mpsc;

use anyhow::{Context, anyhow};
use itertools::Itertools;
use serde::{Deserialize, Serialize};

use super::engine::Container;
use super::{BUNDLE_MOUNT, Project};
use crate::containers::TaskContainer;
use crate::containers::exec::{self, COMMAND_TIMEOUT, output};
use crate::containers::transfer::random_name;

/// Reports that it runs, and waits for the end of its input. `read` is built in, so the trap interrupts it.
const IDLE: &str = "trap exit TERM; echo; read -r line";

/// The settings with which a container resolves and reaches the same hosts as the brokers.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Attachment {
    /// The networks, each with its links.
    networks: BTreeMap<String, Vec<String>>,
    /// Options of `docker run`.
    options: Vec<String>,
}

impl Attachment {
    /// Returns true if all brokers have `network_mode: host`.
    pub(super) fn is_host(&self) -> bool {
        self.networks.keys().eq(["host"])
    }

    pub(super) fn new(brokers: &[Container]) -> Attachment {
        let keys = [
            ("ExtraHosts", "add-host"),
            ("Dns", "dns"),
            ("DnsSearch", "dns-search"),
        ];
        let options = brokers
            .iter()
            .flat_map(|broker| keys.map(|(key, option)| broker.options(key, option)));
        Attachment {
            networks: brokers.iter().flat_map(Container::networks).collect(),
            options: options.flatten().unique().collect(),
        }
    }
}

/// Starts an idle container without ports or aliases, whose commands run through `wrapper`.
pub(super) fn create(
    project: &Project,
    image: &str,
    options: &[String],
    network: &Attachment,
    wrapper: &[&str],
) -> anyhow::Result<TaskContainer> {
    let (engine, name) = (&project.engine, format!("kraft-bridge-{}", random_name()?));
    let links = |links: &[String]| links.iter().map(|link| format!("--link={link}")).collect_vec();
    let mut command = engine.command(&[
        "run",
        "--rm",
        "-i",
        "--no-healthcheck",
        "--entrypoint=sh",
        "--name",
        &name,
    ]);
    let mut networks = network.networks.iter();
    if let Some((first, its_links)) = networks.next() {
        command.args(["--network", first]).args(links(its_links));
    }
    command
        .args(&network.options)
        .args(options)
        .args([image, "-c", IDLE]);
    run_attached(command).with_context(|| format!("cannot start a temporary container of {image}"))?;
    let container = TaskContainer {
        exec: engine.exec(&name, wrapper),
        bundle: BUNDLE_MOUNT.into(),
        removal: Some(engine.command(&["kill", &name])),
    };
    for (other, its_links) in networks {
        let mut command = engine.command(&["network", "connect"]);
        command.args(links(its_links)).args([other, &name]);
        output(command, COMMAND_TIMEOUT)?;
    }
    Ok(container)
}

/// Runs `docker run` in the background, and waits for its first output. Its input stays open as long as this
/// process lives, so the container ends even if this process is killed.
fn run_attached(mut command: Command) -> anyhow::Result<()> {
    let mut child = exec::spawn(command.stderr(Stdio::piped()))?;
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let _input = child.stdin.take();
        if child
            .stdout
            .as_mut()
            .is_some_and(|output| output.read_exact(&mut [0]).is_ok())
        {
            sender.send(Ok(()))?;
        }
        sender.send(Err(match child.wait_with_output() {
            Ok(output) => anyhow!("{}", String::from_utf8_lossy(&output.stderr).trim()),
            Err(error) => error.into(),
        }))
    });
    receiver
        .recv_timeout(COMMAND_TIMEOUT)
        .context("`docker run` timed out")?
}
