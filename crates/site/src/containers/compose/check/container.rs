//! Compares a running container with the one that Compose would create.

use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use serde_json::Value;

use super::{at, unsupported};
use crate::containers::compose::engine::Container;
use crate::containers::compose::{definition, password};
use crate::containers::json::{entries, items, strings};

/// Reports how a container differs from the resolved files, without the values of variables.
pub(super) fn differences(container: &Container, resolved: &Value) -> Vec<Finding> {
    let service = &resolved["services"][container.service()];
    let text = |value: &Value| value.as_str().map(|text| text.replace("$$", "$"));
    let mut problems = Vec::new();
    for mount in &container.mounts {
        let entry =
            items(&service["volumes"]).find(|it| Path::new(definition::target(it)) == mount.destination);
        let source = entry.and_then(|entry| text(&entry["source"]));
        let is_equal =
            match source.map(|source| text(&resolved["volumes"][&source]["name"]).unwrap_or(source)) {
                // Docker Desktop adds a prefix to the host's paths.
                Some(source) => Path::new(mount.origin()).ends_with(source.trim_start_matches('/')),
                // Configs and secrets are read-only mounts that `volumes` does not list.
                None => mount.is_anonymous() || mount.kind == "tmpfs" || !mount.is_writable,
            };
        // After an interrupted step, the files already have the next private directory, or the copy of a volume.
        let is_copied = mount.is_anonymous()
            && container.is_held()
            && definition::is_handed_over(&resolved["services"][container.service()]);
        let is_own = definition::is_private(&mount.source) || mount.name.ends_with(password::VOLUME);
        if !is_equal && !is_copied && !is_own {
            problems.push(format!(
                "only the container mounts {} at {}",
                mount.origin(),
                mount.destination.display()
            ));
        }
    }
    for (port, bindings) in entries(&container.host_config["PortBindings"]) {
        for published in items(bindings).map(|it| &it["HostPort"]).filter(|it| *it != "") {
            if !items(&service["ports"]).any(|it| it["published"] == *published) {
                problems.push(format!("only the container publishes {port} as {published}"));
            }
        }
    }
    if !container.is_managed() && !container.is_held() {
        for (key, value) in
            entries(&service["environment"]).filter_map(|(key, value)| Some((key, text(value)?)))
        {
            if !strings(&container.config["Env"]).contains(format!("{key}={value}").as_str()) {
                problems.push(format!("the variable {key} has another value in the container"));
            }
        }
    }
    let finding = |problem| at(Code::ComposeFileDiffers, container.service(), problem);
    problems.into_iter().map(finding).collect()
}

/// Reports the parts of the user's own definition that the first edit replaces.
pub(super) fn upcoming_edits(container: &Container, resolved: &Value, log_dirs: &[PathBuf]) -> Vec<Finding> {
    let (name, mut findings) = (container.service(), Vec::new());
    for mount in container.mounts.iter().filter(|it| it.is_anonymous()) {
        let is_pinned = entries(&resolved["volumes"]).any(|(_, volume)| volume["name"] == mount.name);
        if !is_pinned && definition::holds_data(&mount.destination, log_dirs) {
            let problem = format!("{} is the volume {}", mount.destination.display(), mount.name);
            findings.push(at(Code::AnonymousVolume, name, problem));
        }
    }
    if container.config["Healthcheck"].is_object() {
        let problem = "a check of the port will replace the health check";
        findings.push(at(Code::HealthCheckReplaced, name, problem));
    }
    findings
}

/// Reports the advertised ports that Docker has chosen, and would choose differently for the next container.
pub(super) fn random_ports(container: &Container, resolved: &Value, config: &str) -> Vec<Finding> {
    let name = container.service();
    let lines = config.lines().filter(|line| line.starts_with("advertised."));
    let advertised = lines
        .flat_map(|line| line.split([':', '=', ',', ' ']))
        .collect_vec();
    let bindings = entries(&container.network_settings["Ports"]).flat_map(|(_, bindings)| items(bindings));
    let is_fixed = |port: &str| items(&resolved["services"][name]["ports"]).any(|it| it["published"] == port);
    (bindings
        .filter_map(|binding| binding["HostPort"].as_str())
        .unique())
    .filter(|port| advertised.contains(port) && !is_fixed(port))
    .map(|port| {
        unsupported(
            name,
            &format!("it advertises the port {port}, which Docker has chosen"),
            "write that port into `ports`, as HOST_PORT:CONTAINER_PORT; no restart is needed",
        )
    })
    .collect()
}
