//! Turns a service into the owner's own, on the new image's entrypoint.

use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;
use serde_json::{Value, json};

use super::definition::{self, copy_keys, escape};
use super::environment::{self, Environment, OwnVariables};
use super::files::ComposeFiles;
use super::nested::Nested;
use super::{credentials, mounts, service_name};
use crate::containers::hand_over::{ADVERTISED, Definition, Entrypoint, IMAGE_UID, LISTENERS, copies};
use crate::containers::images::repository;
use crate::containers::inspect::is_generated_hostname;
use crate::containers::json::{push, remove, strings, text};
use crate::containers::transfer::Files;
use crate::containers::variables::Variables;
use crate::containers::workload::command_line;
use crate::containers::{Broker, Cluster, references};

/// The directory, beside the Compose file, with the passwords and files that the owner's own files do not provide.
pub(super) const SECRETS_DIRECTORY: &str = "kafka-private";
/// The keys that choose the program of the old image.
const PROGRAM_KEYS: [&str; 3] = ["build", "command", "entrypoint"];

/// An edited service, with what it needs outside the Compose files.
pub(super) struct Ordinary {
    pub(super) definition: Definition,
    /// The copies of secrets, by their paths in the project.
    pub(super) private: Files,
    /// The controller listener's password, if the service reads it from its volume.
    pub(super) password: Option<String>,
    /// The parts of the owner's definition that the service lacks, or has only as copies.
    pub(super) findings: Vec<Finding>,
    /// The lines that name the owner's other removed variables, with the reasons.
    pub(super) removed: String,
}

/// The owner's definition of a broker before the migration.
struct Own {
    /// Its part in each file that defines the node.
    parts: Vec<Value>,
    /// The service as Compose prints it.
    resolved: Value,
    variables: OwnVariables,
}

impl Own {
    /// Reads the definition of the broker `template`, from which `service` is derived.
    fn read(files: &ComposeFiles<'_>, template: &Broker, service: &str) -> anyhow::Result<Own> {
        let (broker, is_broker) = (template.name.as_str(), service == template.name);
        let originals = files.before_migration(broker)?;
        let pairs = files.documents.iter().zip(&originals);
        let parts = pairs
            .filter(|(document, _)| document["services"][service].is_object())
            .map(|(_, original)| original["services"][broker].clone())
            .collect_vec();
        let texts = originals.iter().map(Value::to_string).collect_vec();
        let project = files.project.resolve_texts(&texts)?;
        let resolved = project["services"][broker].clone();
        let variables = environment::resolved(&resolved);
        // A dedicated controller has all mounts of the broker, except those with its data.
        let excluded = if is_broker { &[][..] } else { &template.log_dirs };
        let mounted = credentials::possible_files(&variables).filter_map(|path| {
            let text = mounts::read(&project, broker, excluded, path.as_ref())?;
            Some((path, text))
        });
        Ok(Own {
            variables: OwnVariables {
                written: Vec::from_iter(parts.iter().map(|part| environment::decode(&part["environment"]))),
                mounted: mounted.collect(),
                resolved: variables,
                commands: Vec::from_iter(
                    parts
                        .iter()
                        .map(|part| format!("{}{}", part["command"], part["entrypoint"])),
                ),
                is_broker,
            },
            parts,
            resolved,
        })
    }

    /// Describes the keys that the new image's entrypoint replaces.
    fn lost_keys(&self) -> impl Iterator<Item = String> {
        let keys = PROGRAM_KEYS
            .iter()
            .filter(|key| self.parts.iter().any(|part| !part[key].is_null()));
        keys.map(|key| {
            format!("`{key}` is removed: the new image gets the settings and files that the broker has now, but runs only its own command")
        })
    }
}

/// Edits a node's service.
pub(super) fn edit(
    cluster: &Cluster<'_>,
    files: &mut ComposeFiles<'_>,
    node: NodeId,
    entrypoint: Entrypoint,
) -> anyhow::Result<Ordinary> {
    let (broker, service) = (cluster.template(node), &service_name(cluster, node)?);
    let mut own = Own::read(files, broker, service)?;
    let is_broker = own.variables.is_broker;
    let mut definition = Definition::new(
        &cluster.plan.manifest,
        cluster.final_workload(node)?,
        entrypoint,
        &own.variables.resolved,
        is_broker && own.resolved["read_only"] == true,
    )?;
    definition.drop_redundant(&broker.origin.settings, &own.variables.resolved);
    let needs_hostname = !is_broker
        || files
            .parts(service)
            .any(|it| is_advertised(cluster, &definition, text(&it["hostname"])));
    for (part, own) in files.parts_mut(service).zip(&own.parts) {
        restore(
            part,
            if is_broker { own } else { &Value::Null },
            &definition,
            needs_hostname,
        );
        part["image"] = json!(image(text(&own["image"]), &broker.image, &definition.image));
    }
    edit_volumes(cluster, files, service, &own, &mut definition)?;
    let still_nested = move_nested_mounts(cluster, files, service, &mut own, &definition);
    definition.embed_jaas();

    let mut new = own.variables.edit(&definition.variables);
    if entrypoint == Entrypoint::Confluent && !definition.variables.contains_key(ADVERTISED) {
        // The image presets an empty value, which Kafka rejects.
        new.add(0, ADVERTISED, Value::Null);
    }
    set_environment(files, service, &own, &new, &definition)?;

    let place = format!("service {service}");
    let copied = new.private.keys().cloned();
    let copied = copied.chain(definition.files.keys().map(|path| path.display().to_string()));
    let (mut findings, mut removed) = (Vec::from_iter(copies(&place, copied)), String::new());
    if is_broker {
        let losses = own.variables.losses(&definition.variables, &new);
        let features = losses
            .features
            .into_iter()
            .chain(own.lost_keys())
            .chain(still_nested);
        findings.extend(features.map(|problem| Code::ComposeFeatureLost.at(&place, problem)));
        removed.extend(losses.variables.iter().map(|line| format!("{place}: {line}\n")));
    }
    Ok(Ordinary {
        private: add_private(files, service, &definition, &new.private),
        password: new.password,
        definition,
        findings,
        removed,
    })
}

/// Gives a service the volumes that its `definition` needs. Removes the files that one of them has from the definition.
fn edit_volumes(
    cluster: &Cluster<'_>,
    files: &mut ComposeFiles<'_>,
    service: &str,
    own: &Own,
    definition: &mut Definition,
) -> anyhow::Result<()> {
    let node = definition.node;
    let mut needed = references::paths(definition.variables.values());
    needed.extend(cluster.template(node).files.keys().cloned());
    needed.retain(|path| !definition.files.contains_key(path));
    let needed: Vec<PathBuf> = needed.into_iter().collect();
    // Unlike `own`, these have no pinned volumes.
    let originals = files.originals()?;
    let documents = files.documents.iter_mut().zip(&originals);
    for (document, original) in documents.filter(|(document, _)| document["services"][service].is_object()) {
        mounts::fit_data_volumes(document, service, &cluster.log_dirs(node), definition.user.uid);
        mounts::unpin(document, service, &original["services"][service], &needed);
        mounts::link_origins(
            &mut document["services"][service],
            &own.resolved,
            &mut definition.files,
        );
    }
    if let Some(part) = files.parts_mut(service).next() {
        mounts::add_scratch(part, definition);
    }
    Ok(())
}

/// Moves the mounts out of a broker's data volume that would prevent the start of a clone. Describes those that must
/// stay, because a variable refers to them.
fn move_nested_mounts(
    cluster: &Cluster<'_>,
    files: &mut ComposeFiles<'_>,
    service: &str,
    own: &mut Own,
    definition: &Definition,
) -> Vec<String> {
    if !own.variables.is_broker || definition.user.uid == 0 {
        return Vec::new();
    }
    let inputs = own.variables.resolved.iter();
    let inputs = inputs.filter_map(|(name, path)| credentials::stands_for_file(name).then_some(path));
    let texts = definition.variables.values().chain(inputs);
    let mut used = Vec::from_iter(texts.flat_map(|text| references::absolute_paths(text)));
    let copied = cluster.template(definition.node).files.keys();
    used.extend(copied.map(PathBuf::as_path));
    let nested = Nested::find(&own.resolved, &cluster.log_dirs(definition.node), &used);
    files.parts_mut(service).for_each(|part| nested.move_out(part));
    let mounted = std::mem::take(&mut own.variables.mounted).into_iter();
    own.variables.mounted = mounted.map(|(path, text)| (nested.moved(path), text)).collect();
    let problem = |point: &PathBuf| {
        format!(
            "with the mount at {}, the broker cannot create its log directory in a new volume; mount it outside the \
             data volume, and change the variables that refer to it",
            point.display()
        )
    };
    nested.kept.iter().map(problem).collect()
}

/// Writes the `new` environment into a service. Its script, if it needs one, ends with the image's own command.
fn set_environment(
    files: &mut ComposeFiles<'_>,
    service: &str,
    own: &Own,
    new: &Environment,
    definition: &Definition,
) -> anyhow::Result<()> {
    for ((part, own), entries) in files.parts_mut(service).zip(&own.parts).zip(&new.files) {
        if !entries.is_empty() {
            part["environment"] = environment::encode(entries.clone(), own["environment"].is_array());
        }
    }
    let mut script = new.script.clone() + &definition.jaas_command();
    if script.is_empty() {
        return Ok(());
    }
    let image = files.project.engine.image(&definition.image)?;
    script += &format!("exec {}\n", image_command(&image));
    if let Some(document) = files.defining(service).next() {
        document["services"][service]["entrypoint"] = json!(["sh", "-ec", escape(&script)]);
        if new.password.is_some() {
            mounts::add_password(document, service);
        }
    }
    Ok(())
}

/// Returns the shell command that an `image` runs by default, given the output of `docker image inspect`.
pub(super) fn image_command(image: &Value) -> String {
    let words = ["Entrypoint", "Cmd"]
        .into_iter()
        .flat_map(|key| strings(&image["Config"][key]));
    command_line(&words.map(str::to_owned).collect_vec())
}

/// Makes a service read its `secrets` and the definition's files from the private directory. Returns those files.
fn add_private(
    files: &mut ComposeFiles<'_>,
    service: &str,
    definition: &Definition,
    secrets: &Variables,
) -> Files {
    let (directory, mut private) = (
        Path::new(".").join(SECRETS_DIRECTORY).join(&files.project.name),
        Files::new(),
    );
    if !secrets.is_empty() {
        let path = directory.join(format!("{service}.env"));
        files
            .parts_mut(service)
            .for_each(|part| mounts::append(&mut part["env_file"], json!(path)));
        private.insert(
            path.with_extension("env.example"),
            environment::example(secrets).into_bytes(),
        );
        private.insert(path, environment::file(secrets).into_bytes());
    }
    for (path, content) in &definition.files {
        let source = kraft_bridge_config::below(&directory.join(service), path);
        let mount = mounts::read_only_mount(&escape(&source.to_string_lossy()), path);
        if let Some(part) = files.parts_mut(service).next() {
            push(&mut part["volumes"], mount);
        }
        private.insert(source, content.clone());
    }
    private
}

/// Replaces the direct start with what remains valid of the owner's definition.
fn restore(part: &mut Value, own: &Value, definition: &Definition, needs_hostname: bool) {
    remove(part, &[&PROGRAM_KEYS[..], &["environment"]].concat());
    definition::remove_private_mounts(part);
    copy_keys(part, own, &["env_file"]);
    if !needs_hostname {
        // The first edit may have pinned the name that Docker had generated.
        let is_pinned = is_generated_hostname(text(&own["hostname"]));
        copy_keys(part, if is_pinned { &Value::Null } else { own }, &["hostname"]);
    }
    // The new image may lack the name of a user.
    let has_own_ids = text(&own["user"]).starts_with(|it: char| it == '$' || it.is_ascii_digit());
    if has_own_ids || [definition.user.uid, definition.user.gid] == [IMAGE_UID; 2] {
        copy_keys(part, if has_own_ids { own } else { &Value::Null }, &["user"]);
    } else {
        part["user"] = json!(definition.user.owner());
    }
    // The old command may need tools that the new image lacks.
    if own["healthcheck"]["test"] != Value::Null
        && let Some(test) = part.pointer("/healthcheck/test").cloned()
    {
        part["healthcheck"] = own["healthcheck"].clone();
        part["healthcheck"]["test"] = test;
    }
}

/// Returns true if clients or other nodes know a broker by this host name.
fn is_advertised(cluster: &Cluster<'_>, definition: &Definition, hostname: &str) -> bool {
    let addresses = [ADVERTISED, LISTENERS].map(|name| definition.variables.get(name));
    !hostname.is_empty()
        && (cluster.plan.manifest.nodes.iter().any(|it| *it.host == *hostname)
            || addresses.iter().flatten().any(|it| it.contains(hostname))
            || addresses[0].is_none_or(|it| it.contains("://:")))
}

/// Returns the `new` image, with any expression for the registry that the `old` one is `written` with.
fn image(written: &str, old: &str, new: &str) -> String {
    let name = format!("/{}:", repository(new).rsplit('/').next().unwrap_or_default());
    match (written.split_once(&name), new.split_once(&name)) {
        (Some((prefix, _)), Some((_, tag)))
            if repository(old) == repository(new)
                && prefix.matches('{').count() == prefix.matches('}').count() =>
        {
            format!("{prefix}{name}{tag}")
        }
        _ => new.to_owned(),
    }
}
