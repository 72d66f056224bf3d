//! Reads a broker's configuration from its running container, which needs only `sh` and `cat`.

mod mounts;
mod process;

use std::mem::take;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use itertools::{Itertools, chain};
use kraft_bridge_config::keys::{BROKER_ID, NODE_ID, PROCESS_ROLES};
use kraft_bridge_config::{Properties, log_dirs};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_node::kafka::process::with_overrides;
use kraft_bridge_node::kafka::{Settings, encode};
use kraft_bridge_protocol::{NodeId, properties};

use self::mounts::Mounts;
use self::process::ContainerProcess;
use super::model::{NamedFile, Origin, Storage};
use super::references::{self, ValueSource};
use super::template::{Declared, is_recorded};
use super::transfer::{self, Files};
use super::variables::{self, Variables};
use super::{Broker, Candidate, Exec, check};
use crate::identity::Claim;

/// A running broker. It contains secrets.
pub struct Inspected {
    /// The broker id.
    pub id: NodeId,
    /// The state of its container.
    pub broker: Broker,
    /// The file that it was started with, followed by the values of `--override`.
    pub config: Vec<u8>,
    /// The problems of its container.
    pub findings: Vec<Finding>,
}

/// Returns `None` if the container runs no broker. Changes nothing.
///
/// # Errors
///
/// Fails if the container or one of the broker's files cannot be read.
pub(crate) fn inspect(candidate: &Candidate) -> anyhow::Result<Option<Inspected>> {
    let Some(mut process) = ContainerProcess::find(&candidate.exec)? else {
        return Ok(None);
    };
    if candidate.has_host_network {
        process.addresses.clear();
    }
    read_broker(candidate, &process)
}

fn read_broker(candidate: &Candidate, process: &ContainerProcess) -> anyhow::Result<Option<Inspected>> {
    let (exec, name) = (&candidate.exec, &candidate.name);
    let (config, settings) = read_config(exec, process)?;
    if settings
        .get(PROCESS_ROLES)
        .is_some_and(|roles| roles.trim() == "controller")
    {
        return Ok(None);
    }
    let mut environment = environment(process, &settings, &candidate.variables)?;
    let (files, resolved) = read_files(exec, &settings, &environment)?;
    let log_dirs = log_dirs(&Properties::decode(
        &process.config,
        encode(&resolved).as_bytes(),
    )?)?;
    let log_dirs = log_dirs
        .iter()
        .map(|path| process.directory.join(path))
        .collect_vec();
    let id = configured_id(&resolved).map_or_else(|| generated_id(exec, &log_dirs), Ok)?;

    let real = transfer::real_directories(exec, log_dirs.iter().chain(&candidate.volumes))?;
    let real = |paths: &[PathBuf]| {
        paths
            .iter()
            .map(|path| real.get(path).unwrap_or(path).clone())
            .collect_vec()
    };
    let (data, volumes) = (real(&log_dirs), real(&candidate.volumes));
    let mounts = Mounts::parse(&process.mounts, &volumes);
    // Another image has a volume at the path that the definition names, and lacks this image's links to it.
    let storage = |path: &Path| {
        let mut pairs = candidate.volumes.iter().zip(&volumes);
        let real = pairs.find_map(|(named, real)| Some(real.join(path.strip_prefix(named).ok()?)));
        let innermost = candidate
            .volumes
            .iter()
            .filter(|volume| path.starts_with(volume))
            .max();
        let is_anonymous = innermost.is_some_and(|volume| candidate.anonymous_volumes.contains(volume));
        match real.map(|real| mounts.storage(&real, &data)) {
            Some(Storage::OtherVolume) if is_anonymous => Storage::Container,
            storage => storage.unwrap_or(Storage::Container),
        }
    };
    environment
        .retain(|name, value| name != variables::LOG_DIR || storage(Path::new(value)) != Storage::Container);
    let findings = data
        .iter()
        .filter_map(|directory| mounts.check_log_dir(name, directory));
    let direct = references::paths(settings.values());
    let named = |(path, content): (PathBuf, _)| {
        (
            path.clone(),
            NamedFile {
                storage: storage(&path),
                is_indirect: !direct.contains(&path),
                content,
            },
        )
    };
    let stores = references::stores(&resolved).into_iter();
    Ok(Some(Inspected {
        id,
        findings: findings
            .chain(own_addresses(name, &resolved, &process.addresses))
            .chain(placement_values(
                candidate,
                chain(&resolved, &environment),
                &process.addresses,
            ))
            .collect(),
        broker: Broker {
            name: name.clone(),
            image: candidate.image.clone(),
            user: process.user.clone(),
            declared_user: candidate.user.clone(),
            log_dirs,
            environment,
            declared: Some(Declared {
                variables: candidate
                    .values
                    .clone()
                    .into_iter()
                    .filter(|(name, _)| is_recorded(name))
                    .collect(),
                ..Declared::default()
            }),
            files: files.clone().into_iter().map(named).collect(),
            unused_stores: stores
                .filter(|path| path.is_absolute() && !files.contains_key(path))
                .collect(),
            origin: read_origin(candidate, process, properties::decode(&config)?)?,
        },
        config,
    }))
}

impl Inspected {
    /// Returns the broker's claim to be a node of the cluster.
    pub fn claim(&self) -> Claim {
        let settings = properties::decode(&self.config).unwrap_or_default();
        let files = self.broker.files.iter();
        let files = files.map(|(path, file)| (path.clone(), file.content.clone()));
        Claim {
            id: self.id,
            is_broker: true,
            host: self.broker.name.clone(),
            service: None,
            settings: references::resolve(&settings, &self.broker.environment, &files.collect()),
            is_known: self.broker.origin.is_generated,
            is_elsewhere: false,
        }
    }
}

impl Broker {
    /// Returns the JVM's JAAS file, which is one of `files`.
    pub fn jaas(&self) -> Option<PathBuf> {
        jaas_file(&self.environment).filter(|path| self.files.contains_key(path))
    }

    /// Keeps what an `earlier` inspection found about the old image, if kraft-bridge has started the broker since.
    pub fn keep_origin(&mut self, earlier: &Broker) {
        if self.origin.is_generated {
            self.image.clone_from(&earlier.image);
            self.origin = earlier.origin.clone();
            // The files may have changed since they were compared with the image.
            self.declared = earlier.declared.clone().map(|declared| Declared {
                variables: declared.variables,
                ..Declared::default()
            });
            // The Log4j file of the new image does not fit the old one.
            self.environment
                .retain(|name, value| name != variables::LOGGING || !value.contains("-Dlog4j2."));
            // A revert needs the stores and variables that only the ZooKeeper settings refer to.
            self.files = chain(earlier.files.clone(), take(&mut self.files)).collect();
            self.environment = chain(earlier.environment.clone(), take(&mut self.environment)).collect();
            self.unused_stores.clone_from(&earlier.unused_stores);
        }
    }
}

fn read_config(exec: &Exec, process: &ContainerProcess) -> anyhow::Result<(Vec<u8>, Settings)> {
    let path = process.directory.join(&process.config);
    let Some(config) = transfer::download(exec, [&path])?.remove(&path) else {
        bail!(
            "Kafka was started with {}, which is not a file now; start it with a file that stays in place",
            path.display()
        );
    };
    let config = with_overrides(config, &process.overrides);
    let settings = properties::decode(&config).with_context(|| format!("cannot parse {}", path.display()))?;
    Ok((config, settings))
}

/// Returns the variables that a new container needs. `chosen` are the names of those that the user set.
fn environment(
    process: &ContainerProcess,
    settings: &Settings,
    chosen: &[String],
) -> anyhow::Result<Variables> {
    let absolute = |option: &String| match option.split_once('=') {
        Some((name @ "-Dlog4j.configuration", url)) if let Some(path) = url.strip_prefix("file:") => {
            format!("{name}=file:{}", process.absolute(path).display())
        }
        Some((name, path)) if path.starts_with(['/', '.']) && path.contains("bin/../") => {
            format!("{name}={}", process.absolute(path).display())
        }
        _ => option.clone(),
    };
    let options = process.options.iter().flatten().map(absolute).collect_vec();
    let mut environment = variables::inherited(&process.variables, chosen);
    environment.retain(|_, value| !process.addresses.contains(value));
    environment.extend(variables::from_options(&options, &process.addresses));
    let logs = variables::option(&options.join(" "), "-Dkafka.logs.dir=").map(str::to_owned);
    environment.extend(logs.map(|path| (variables::LOG_DIR.to_owned(), path)));
    environment.extend(
        Some(("CLASSPATH".to_owned(), process.own_class_path())).filter(|(_, path)| !path.is_empty()),
    );
    for (reference, source) in references::references(settings) {
        if let ValueSource::Variable(name) = source {
            let value = process.variables.get(name).with_context(|| {
                format!("the value of {reference} is unknown; set {name} in the container's definition")
            })?;
            environment.insert(name.to_owned(), value.clone());
        }
    }
    Ok(environment)
}

pub(super) fn jaas_file(environment: &Variables) -> Option<PathBuf> {
    let mut options = [variables::OPTIONS, "JDK_JAVA_OPTIONS", "JAVA_TOOL_OPTIONS"].into_iter();
    let path = options
        .find_map(|name| variables::option(environment.get(name)?, "-Djava.security.auth.login.config="))?;
    Some(path.trim_start_matches('=').trim_start_matches("file:").into())
}

/// Returns the named files, and the settings with their references resolved.
fn read_files(
    exec: &Exec,
    settings: &Settings,
    environment: &Variables,
) -> anyhow::Result<(Files, Settings)> {
    let mut paths = references::stores(settings);
    paths.extend(references::paths(environment.values()));
    let mut files = transfer::download(exec, paths.iter().filter(|path| path.is_absolute()))?;

    // Those files can name further ones, such as a keytab.
    let resolved = references::resolve(settings, environment, &files);
    let jaas =
        jaas_file(environment).and_then(|path| Some(String::from_utf8_lossy(files.get(&path)?).into_owned()));
    let mut texts = resolved.values().chain(&jaas);
    let mut further = &references::stores(&resolved) | &references::paths(texts.clone());
    if texts.any(|text| text.contains("Krb5LoginModule")) {
        further.insert("/etc/krb5.conf".into());
    }
    files.extend(transfer::download(
        exec,
        further.difference(&paths).filter(|path| path.is_absolute()),
    )?);
    references::require_bounded(files.values().map(Vec::len))?;
    Ok((files, resolved))
}

fn configured_id(settings: &Settings) -> Option<NodeId> {
    let mut ids = [NODE_ID, BROKER_ID]
        .into_iter()
        .filter_map(|key| settings.get(key)?.trim().parse().ok());
    ids.find(|id| *id >= 0).map(NodeId)
}

fn generated_id(exec: &Exec, log_dirs: &[PathBuf]) -> anyhow::Result<NodeId> {
    let paths = log_dirs
        .iter()
        .map(|path| path.join("meta.properties"))
        .collect_vec();
    let files = transfer::download(exec, &paths)?;
    files.values().find_map(|content| configured_id(&properties::decode(content).ok()?)).context(
        "broker.id is neither in its configuration nor in a meta.properties file; wait until the broker has started",
    )
}

fn read_origin(
    candidate: &Candidate,
    process: &ContainerProcess,
    settings: Settings,
) -> anyhow::Result<Origin> {
    let installation = check::installation(&candidate.exec, process.home().as_deref())?;
    let name = &process.host_name;
    let is_repeatable = !(is_generated_hostname(name) && settings.values().any(|value| value.contains(name)));
    let is_generated = process.variables.contains_key(variables::CARRIED)
        || settings.get(PROCESS_ROLES).is_some_and(|it| !it.is_empty());
    Ok(Origin {
        home: installation.home,
        version: installation.version,
        // kraft-bridge replaces the file of a definition that it wrote.
        is_repeatable: is_repeatable && (!is_generated || candidate.is_rolled_back),
        settings,
        is_generated,
    })
}

/// Returns true for Docker's default host name, which is the start of the container's id.
pub(super) fn is_generated_hostname(name: &str) -> bool {
    name.len() == 12 && name.chars().all(|char| char.is_ascii_hexdigit())
}

/// Returns a blocker for each setting that has one of the container's `addresses`.
fn own_addresses(name: &str, settings: &Settings, addresses: &[String]) -> Vec<Finding> {
    let finding = |(key, value): (&String, &String)| {
        let has = |address: &&String| {
            value.contains(&format!("[{address}]"))
                || value.split([',', ':', '/', ' ']).any(|word| word == *address)
        };
        let address = addresses.iter().find(has)?;
        Some(Code::ContainerAddressInConfig.at_key(
            name,
            key,
            format!("{address} is the container's own address"),
        ))
    };
    settings.iter().filter_map(finding).collect()
}

/// Returns a blocker for each setting or variable with a value of [`Candidate::placement`], other than `addresses`.
fn placement_values<'a>(
    candidate: &Candidate,
    entries: impl Iterator<Item = (&'a String, &'a String)>,
    addresses: &[String],
) -> Vec<Finding> {
    let finding = |(key, text): (&String, &String)| {
        let mut values = candidate
            .placement
            .iter()
            .filter(|(_, it)| !addresses.contains(it));
        let (field, value) = values.find(|(_, value)| {
            text.split(value.as_str()).tuple_windows().any(|(before, after)| {
                !before.ends_with(char::is_alphanumeric) && !after.starts_with(char::is_alphanumeric)
            })
        })?;
        let problem = format!("{value} is the pod's {field}");
        Some(Code::PodPlacementInConfig.at_key(&candidate.name, key, problem))
    };
    entries.filter_map(finding).collect()
}

#[cfg(test)]
mod tests;
