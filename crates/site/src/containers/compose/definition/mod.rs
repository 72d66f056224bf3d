//! Edits of a service's definition in one Compose file. Each can be repeated, and leaves unrelated keys alone.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_plan::Host;
use serde_json::{Value, json};

use super::engine::Mount;
use super::mounts::read_only_mount;
use super::{BUNDLE_MOUNT, CONFIG_MOUNT, PRIVATE_DIRECTORY, environment, password};
use crate::containers::hand_over::ROLES;
use crate::containers::json::{entries, items, push, remove, text};
use crate::containers::workload::HOLD;
use crate::containers::{CONTROLLER_VOLUME, User};

/// The keys that only apply to the user's own image and entrypoint.
const REMOVED_KEYS: [&str; 6] = [
    "build",
    "command",
    "env_file",
    "environment",
    "pull_policy",
    "stop_signal",
];
const REPLACED_KEYS: [&str; 3] = ["entrypoint", "healthcheck", "user"];
pub(super) const DEPENDENCY_KEYS: [&str; 2] = ["depends_on", "links"];
/// The keys that a dedicated controller copies from a broker.
const INHERITED_KEYS: [&str; 16] = [
    "configs",
    "dns",
    "dns_search",
    "external_links",
    "extra_hosts",
    "group_add",
    "links",
    "logging",
    "network_mode",
    "networks",
    "platform",
    "profiles",
    "restart",
    "secrets",
    "security_opt",
    "volumes",
];
/// The keys that a hold replaces.
const HELD_KEYS: [&str; 2] = ["entrypoint", "healthcheck"];
/// The extension in which a held ordinary service keeps its own values of them.
const BEFORE_HOLD: &str = "x-before-stop";
/// The key of the bundle's volume.
pub(super) const BUNDLE_VOLUME: &str = "kraft-bridge";

/// The public description of a workload.
pub(super) struct Launch<'a> {
    pub(super) image: &'a str,
    pub(super) user: &'a User,
    pub(super) command: Vec<String>,
    /// The private files by mount point, relative to the project's directory.
    pub(super) mounts: BTreeMap<PathBuf, PathBuf>,
    pub(super) needs_bundle: bool,
    /// The host and the port for the health check; `None` if the service has no check.
    pub(super) listener: Option<(Host, u16)>,
}

/// Makes a service start its program directly.
pub(super) fn manage(document: &mut Value, name: &str, launch: &Launch<'_>) {
    let service = &mut document["services"][name];
    remove(service, &REMOVED_KEYS);
    remove(service, &[BEFORE_HOLD]);
    service["image"] = json!(launch.image);
    service["user"] = json!(launch.user.owner());
    service["entrypoint"] = launch.command.iter().map(|word| escape(word)).collect();
    // The default of 10 s is too short for a clean shutdown. A much longer one would delay a restart of the engine,
    // which stops the controllers while the brokers wait for them.
    if service["stop_grace_period"].is_null() {
        service["stop_grace_period"] = json!("1m");
    }
    if let Some((host, port)) = &launch.listener {
        // Images share no network tool, but Kafka's scripts need bash.
        let test = format!("bash -c '</dev/tcp/{host}/{port}'");
        service["healthcheck"] = json!({"test": test, "interval": "5s", "start_period": "30m"});
    }
    remove_private_mounts(service);
    // The hand-over may have mounted the origin of such a file.
    retain(service, "volumes", |entry| {
        !launch.mounts.contains_key(Path::new(target(entry)))
    });
    for (target, source) in &launch.mounts {
        let source = escape(&format!("./{}", source.display()));
        push(&mut service["volumes"], read_only_mount(&source, target));
    }
    if launch.needs_bundle {
        push(
            &mut service["volumes"],
            json!(format!("{BUNDLE_VOLUME}:{BUNDLE_MOUNT}:ro")),
        );
    }
    update_own_volumes(document);
}

/// Makes a service idle. It counts as healthy, so that `up` does not fail for its dependents.
pub(super) fn hold(service: &mut Value) {
    if !is_managed(service) && service.get(BEFORE_HOLD).is_none() {
        let mut own = json!({});
        copy_keys(&mut own, service, &HELD_KEYS);
        service[BEFORE_HOLD] = own;
    }
    service["entrypoint"] = json!(["sh", "-c", escape(HOLD)]);
    if service["healthcheck"].is_object() {
        service["healthcheck"]["test"] = json!("exit 0");
    }
}

/// Ends the hold of an ordinary service.
pub(super) fn resume(service: &mut Value) {
    if let Some(own) = service.get(BEFORE_HOLD).cloned() {
        copy_keys(service, &own, &[&HELD_KEYS[..], &[BEFORE_HOLD]].concat());
    }
}

/// Returns a service to the user's `own` definition. Its image, host name and volumes stay pinned. The entrypoint must
/// be able to write the `files` that the broker's configuration names.
pub(super) fn release(service: &mut Value, own: &Value, image: &str, files: &[&Path]) {
    retain(service, "volumes", |entry| {
        !files.contains(&Path::new(target(entry)))
            || items(&own["volumes"]).map(target).contains(target(entry))
    });
    copy_keys(
        service,
        own,
        &[&REMOVED_KEYS[..], &REPLACED_KEYS, &DEPENDENCY_KEYS].concat(),
    );
    remove_private_mounts(service);
    service["image"] = json!(image);
    if image.starts_with("sha256:") {
        remove(service, &["build", "pull_policy"]);
    }
}

/// Mounts an anonymous volume by its name, so that it survives `down` and a change of the image.
pub(super) fn pin_volume(document: &mut Value, name: &str, mount: &Mount, key: &str) {
    let path = mount.destination.to_string_lossy();
    let service = &mut document["services"][name];
    retain(service, "volumes", |entry| {
        Path::new(target(entry)) != mount.destination
    });
    push(&mut service["volumes"], json!(format!("{key}:{}", escape(&path))));
    document["volumes"][key] = json!({"external": true, "name": mount.name});
}

/// Adds a dedicated controller with the networks and mounts of a broker, but not with its addresses or its data.
pub(super) fn add_controller(document: &mut Value, name: &str, broker: &str, log_dirs: &[PathBuf]) {
    let mut service = json!({"hostname": name});
    copy_keys(&mut service, &document["services"][broker], &INHERITED_KEYS);
    if service["network_mode"] == "host" {
        remove(&mut service, &["hostname"]);
    }
    if service["networks"].is_object() {
        service["networks"] = entries(&service["networks"])
            .map(|(name, _)| name.clone())
            .collect();
    }
    retain(&mut service, "volumes", |entry| {
        !holds_data(Path::new(target(entry)), log_dirs)
    });
    push(
        &mut service["volumes"],
        json!(format!("{}:{CONTROLLER_VOLUME}", controller_volume(name))),
    );
    document["volumes"][controller_volume(name)] = json!({});
    document["services"][name] = service;
}

/// Makes `down` stop a broker before the `controllers`, without which it cannot shut down cleanly.
pub(super) fn depend_on(document: &mut Value, broker: &str, controllers: &[&str]) {
    detach(&mut document["services"][broker], controllers);
    for controller in controllers {
        if document["services"][controller].is_object() {
            let service = &mut document["services"][broker];
            if service["depends_on"].is_object() {
                service["depends_on"][controller] = json!({"condition": "service_started"});
            } else {
                push(&mut service["depends_on"], json!(controller));
            }
        }
    }
}

pub(super) fn remove_controller(document: &mut Value, name: &str) {
    remove_services(document, &[name]);
    retain(document, "volumes", |key| *key != controller_volume(name));
    update_own_volumes(document);
}

/// Returns the key of a dedicated controller's volume.
pub(super) fn controller_volume(service: &str) -> String {
    format!("{service}-metadata")
}

/// Removes services, and the dependencies on them. Their volumes stay declared.
pub(super) fn remove_services(document: &mut Value, names: &[&str]) {
    if let Some(services) = document.get_mut("services") {
        remove(services, names);
    }
    services(document).for_each(|(_, service)| detach(service, names));
}

pub(super) fn services(document: &mut Value) -> impl Iterator<Item = (&String, &mut Value)> {
    document
        .get_mut("services")
        .and_then(Value::as_object_mut)
        .into_iter()
        .flatten()
}

/// Removes a service's dependencies on `others`, and its links to them.
pub(super) fn detach(service: &mut Value, others: &[&str]) {
    for key in DEPENDENCY_KEYS {
        retain(service, key, |entry| {
            !entry
                .as_str()
                .and_then(|entry| entry.split(':').next())
                .is_some_and(|name| others.contains(&name))
        });
    }
}

pub(super) fn is_managed(service: &Value) -> bool {
    items(&service["volumes"]).any(|entry| target(entry) == CONFIG_MOUNT)
}

pub(super) fn is_handed_over(service: &Value) -> bool {
    environment::decode(&service["environment"])
        .iter()
        .any(|(name, value)| name == ROLES && !text(value).is_empty())
}

/// Returns the directories with the settings of the managed services, in the directory of the `project`.
pub(super) fn config_directories(documents: &[Value], project: &Path) -> Vec<PathBuf> {
    documents
        .iter()
        .flat_map(|document| entries(&document["services"]))
        .flat_map(|(_, service)| items(&service["volumes"]))
        .filter(|entry| target(entry) == CONFIG_MOUNT)
        .filter_map(|entry| entry["source"].as_str())
        .map(|source| project.join(source.trim_start_matches("./")))
        .unique()
        .collect()
}

/// Returns true if the source of a mount is a file that kraft-bridge wrote.
pub(super) fn is_private(source: &str) -> bool {
    source
        .split('/')
        .any(|part| [PRIVATE_DIRECTORY, super::ordinary::SECRETS_DIRECTORY].contains(&part))
}

pub(super) fn holds_data(mount_point: &Path, log_dirs: &[PathBuf]) -> bool {
    log_dirs
        .iter()
        .any(|directory| directory.starts_with(mount_point))
}

/// Returns the volume or the host's path in an entry of a service's `volumes`.
pub(super) fn source(entry: &Value) -> &str {
    entry["source"]
        .as_str()
        .or(fields(entry).next())
        .unwrap_or_default()
}

/// Returns the mount point in an entry of a service's `volumes`.
pub(super) fn target(entry: &Value) -> &str {
    entry["target"]
        .as_str()
        .or(fields(entry).nth(1))
        .unwrap_or(text(entry))
}

/// Changes the mount point in an entry of a service's `volumes` that has a source.
pub(super) fn set_target(entry: &mut Value, path: &Path) {
    let path = escape(&path.to_string_lossy());
    if entry.is_object() {
        entry["target"] = json!(path);
    } else {
        let replace = |(index, field)| if index == 1 { path.as_str() } else { field };
        let text = fields(entry).enumerate().map(replace).join(":");
        *entry = json!(text);
    }
}

/// Splits the short syntax of a mount. The colon in `${NAME:-default}` separates nothing.
fn fields(entry: &Value) -> impl Iterator<Item = &str> {
    environment::elements(text(entry), &[':']).into_iter()
}

/// Gives `keys` the values that they have in `source`, and removes those that it lacks.
pub(super) fn copy_keys(mapping: &mut Value, source: &Value, keys: &[&str]) {
    if let Some(mapping) = mapping.as_object_mut() {
        for key in keys {
            match source.get(key) {
                Some(value) => mapping.insert((*key).to_owned(), value.clone()),
                None => mapping.remove(*key),
            };
        }
    }
}

/// Filters the items of a list or the keys of a mapping, and removes it if that leaves it empty.
pub(super) fn retain(parent: &mut Value, key: &str, keep: impl Fn(&Value) -> bool) {
    let is_emptied = match parent.get_mut(key) {
        Some(Value::Array(list)) if !list.is_empty() => {
            list.retain(keep);
            list.is_empty()
        }
        Some(Value::Object(mapping)) if !mapping.is_empty() => {
            mapping.retain(|key, _| keep(&json!(key)));
            mapping.is_empty()
        }
        _ => false,
    };
    if is_emptied {
        remove(parent, &[key]);
    }
}

/// Returns the names in the engine of the volumes that are declared with one.
pub(super) fn volume_names(documents: &[Value]) -> impl Iterator<Item = &str> {
    let volumes = documents.iter().flat_map(|it| entries(&it["volumes"]));
    volumes.filter_map(|(_, volume)| volume["name"].as_str())
}

pub(super) fn remove_private_mounts(service: &mut Value) {
    retain(service, "volumes", |entry| {
        target(entry) != BUNDLE_MOUNT
            && source(entry) != password::VOLUME
            && !entry["source"].as_str().is_some_and(is_private)
    });
}

/// Declares the volumes of the bundle and of the password as long as a service mounts them.
fn update_own_volumes(document: &mut Value) {
    for key in [BUNDLE_VOLUME, password::VOLUME] {
        if is_mounted(document, key) {
            document["volumes"][key] = json!({});
        }
        undeclare_unused(std::slice::from_mut(document), key);
    }
}

/// Removes the declarations of the volume `key`, unless a service mounts it. The volume itself remains.
pub(super) fn undeclare_unused(documents: &mut [Value], key: &str) {
    if !documents.iter().any(|document| is_mounted(document, key)) {
        for document in documents {
            retain(document, "volumes", |other| other != key);
        }
    }
}

fn is_mounted(document: &Value, key: &str) -> bool {
    let mounts = entries(&document["services"]).flat_map(|(_, service)| items(&service["volumes"]));
    mounts.map(source).contains(key)
}

/// Protects a text from Compose's interpolation.
pub(super) fn escape(text: &str) -> String {
    text.replace('$', "$$")
}
