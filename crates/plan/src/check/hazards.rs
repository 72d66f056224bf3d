//! Values that Kafka accepts and that no old setting can be compared with, but that break a cluster or lose its
//! metadata log. They come from edits of a plan.

use std::path::Path;

use kraft_bridge_config::KafkaConfig;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::properties::list_elements;

use super::context::Context;
use super::definitions::definition;
use super::file::File;
use super::topology::directory_key;
use crate::Plan;

/// File systems that a reboot empties.
const VOLATILE: [&str; 3] = ["/dev/shm", "/run", "/tmp"];
/// A timeout or size that is this many times below its default is taken for a mistake in the unit.
const FACTOR_MAX: i64 = 20;
/// The limits on connections, which every node must be able to open several of.
const CONNECTION_LIMITS: [&str; 2] = ["max.connections", "max.connections.per.ip"];
const CONNECTIONS_PER_NODE: usize = 3;

pub(super) fn findings(plan: &Plan, file: &File<'_>, context: &Context<'_>) -> Vec<Finding> {
    let entries = file.properties.with_prefix("");
    let edits = entries.filter(|entry| !context.old_entries.contains(entry));
    let mut problems: Vec<(&str, String)> = edits
        .filter_map(|(key, value)| {
            Some((
                key,
                format!("{key}={value} {}", harm(plan, file, key, value.trim())?),
            ))
        })
        .collect();
    if let Some(config) = &file.config {
        let key = directory_key(config);
        let place = unsafe_place(plan, config, context);
        problems.extend(place.map(|place| (key, format!("{key} puts the metadata log {place}"))));
    }
    let to_finding = |(key, problem)| file.at(Code::SettingChanged, key, problem);
    problems.into_iter().map(to_finding).collect()
}

fn harm(plan: &Plan, file: &File<'_>, key: &str, value: &str) -> Option<String> {
    match key {
        "cordoned.log.dirs" if !value.is_empty() => {
            Some("prevents new replicas in those directories".to_owned())
        }
        "early.start.listeners" => {
            let controllers = &file.config.as_ref()?.listeners.controller_names;
            let other = list_elements(value)
                .find(|name| !controllers.iter().any(|own| own.eq_ignore_ascii_case(name)))?;
            Some(format!("opens {other} before the ACLs are loaded"))
        }
        _ if CONNECTION_LIMITS.contains(&key) => {
            let needed = CONNECTIONS_PER_NODE * plan.manifest.nodes.len();
            (value.parse::<usize>().ok()? < needed)
                .then(|| "leaves too few connections for the nodes".to_owned())
        }
        _ if key.ends_with(".timeout.ms") || key == "socket.request.max.bytes" => {
            let default: i64 = definition(key, file.line)?.default?.parse().ok()?;
            let is_tiny = (1..default / FACTOR_MAX).contains(&value.parse().ok()?);
            is_tiny.then(|| format!("is less than 1/{FACTOR_MAX} of the default, {default}"))
        }
        _ => None,
    }
}

/// Describes the place of the metadata log if it could get lost there. The brokers' own kind of place is accepted.
fn unsafe_place(plan: &Plan, config: &KafkaConfig, context: &Context<'_>) -> Option<String> {
    let log = &config.metadata_log_dir;
    let old = context.originals.iter();
    let old = old
        .filter_map(|old| kraft_bridge_config::log_dirs(&old.properties).ok())
        .flatten();
    let is_new = |test: &dyn Fn(&Path) -> bool| test(log) && !old.clone().any(|path| test(&path));
    if log.starts_with(&plan.path) {
        return Some("into the plan, which is deleted after the migration".to_owned());
    }
    if is_new(&Path::is_relative) {
        return Some("at a relative path, which depends on the working directory".to_owned());
    }
    if let Some(parent) = config
        .log_dirs
        .iter()
        .find(|path| log != *path && log.starts_with(path))
    {
        return Some(format!(
            "below {}, where Kafka allows only partitions",
            parent.display()
        ));
    }
    // A plan in such a place is an experiment.
    let mut volatile = VOLATILE.iter().filter(|root| !plan.path.starts_with(root));
    let root = volatile.find(|root| is_new(&|path| path.starts_with(root)))?;
    Some(format!("below {root}, which a reboot empties"))
}
