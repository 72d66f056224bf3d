//! Restores the services that the Compose files have lost, as after a `git checkout`.

use anyhow::bail;
use itertools::Itertools;
use kraft_bridge_plan::quoted;
use serde_json::Value;

use super::definition::{BUNDLE_VOLUME, hold, is_handed_over, is_managed, source, volume_names};
use super::engine::is_anonymous_volume;
use super::files::WriteOrder;
use super::services::pin;
use super::{Project, extends, password};
use crate::containers::Cluster;
use crate::containers::json::{entries, items, text};

/// Returns the services that kraft-bridge has defined in the `last` written documents, but not in the `current` ones.
/// The owner may change an ordinary service in any way, unless that returns a broker to ZooKeeper.
pub(super) fn overwritten<'a>(current: &[Value], last: &'a [Value]) -> Vec<&'a str> {
    let is_migrated = |service: &Value| is_managed(service) || is_handed_over(service);
    let pairs = current.iter().zip(last).flat_map(|(current, last)| {
        entries(&last["services"]).map(move |(name, service)| (name, service, &current["services"][name]))
    });
    let lost = pairs
        .filter(|(_, last, now)| is_migrated(last) && !is_migrated(now))
        .collect_vec();
    let is_reset = lost.iter().any(|(_, last, now)| {
        let has_zookeeper = now["environment"].to_string().contains("ZOOKEEPER_CONNECT");
        is_managed(last) || has_zookeeper || extends::base(now).is_some()
    });
    lost.iter()
        .filter(|_| is_reset)
        .map(|it| it.0.as_str())
        .sorted()
        .dedup()
        .collect()
}

pub(super) fn restore(project: &Project, cluster: &Cluster<'_>) -> anyhow::Result<()> {
    let (mut files, last) = (project.edit(cluster)?, project.last_written()?);
    let services = overwritten(&files.documents, &last);
    pin(cluster, &mut files)?;
    let mut containers = project.containers_of(&services)?;
    containers.retain(|it| it.is_managed() || it.is_handed_over());
    let (intact, others): (Vec<_>, Vec<_>) = services
        .into_iter()
        .partition(|service| containers.iter().any(|it| it.service() == *service));
    // The name of a removed controller does not resolve, so the sequencer could not observe that it is down.
    let (replaced, removed): (Vec<_>, Vec<_>) = others.into_iter().partition(|it| files.defines(it));
    if let Some(volume) =
        detached_volume(&files.documents, &last).or(detached_copy(&files.documents, &last, &replaced))
    {
        let copies = project.last_written_paths().into_iter().zip(&project.files);
        let mut commands = copies.map(|(copy, file)| format!("cp {} {}", quoted(&copy), quoted(file)));
        bail!(
            "no container mounts the volume {volume} any more, which has data of the cluster\n\
             run `{} && {}`, and then this command again",
            commands.join(" && "),
            project.advice("up -d")
        );
    }
    for service in &intact {
        if files.defines(service) && !files.is_managed(service) {
            files.save(service)?;
        }
    }
    for (document, last) in files.documents.iter_mut().zip(&last) {
        restore_services(document, last, &[&intact[..], &removed].concat(), &replaced);
    }
    for service in &removed {
        files.parts_mut(service).for_each(hold);
    }
    files.write(WriteOrder::BaseFirst)?;
    project.up(cluster, "--detach", &removed)
}

/// Returns a volume that was pinned, and that nothing refers to now.
fn detached_volume<'a>(current: &[Value], last: &'a [Value]) -> Option<&'a str> {
    volume_names(last).find(|name| is_anonymous_volume(name) && !volume_names(current).contains(name))
}

/// Returns the key of a volume that a `replaced` service had, such as the hand-over's copy, and that the files have lost.
fn detached_copy<'a>(current: &[Value], last: &'a [Value], replaced: &[&str]) -> Option<&'a str> {
    let declares =
        |documents: &[Value], key: &str| documents.iter().any(|it| it["volumes"].get(key).is_some());
    let services = last
        .iter()
        .flat_map(|it| replaced.iter().map(move |name| &it["services"][name]));
    let mounts = services.flat_map(|it| items(&it["volumes"]));
    mounts.map(source).find(|key| {
        ![BUNDLE_VOLUME, password::VOLUME].contains(key) && declares(last, key) && !declares(current, key)
    })
}

/// Copies the `whole` services from the `last` document, and only the host names of the `replaced` ones.
fn restore_services(document: &mut Value, last: &Value, whole: &[&str], replaced: &[&str]) {
    for (name, service) in entries(&last["services"]) {
        if whole.contains(&name.as_str()) {
            document["services"][name] = service.clone();
        } else if replaced.contains(&name.as_str())
            && let Some(hostname) = service.get("hostname")
        {
            document["services"][name]["hostname"] = hostname.clone();
        }
    }
    for (name, volume) in entries(&last["volumes"]) {
        // A pinned name may be that of a volume that the hand-over has copied.
        if document["volumes"]
            .get(name)
            .is_none_or(|it| is_anonymous_volume(text(&it["name"])))
        {
            document["volumes"][name] = volume.clone();
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn replaced_and_unrelated_services_keep_their_definitions() {
        let mounts = json!(["./private:/etc/kraft-bridge"]);
        let last = [json!({"services": {
            "a": {"volumes": mounts},
            "b": {"volumes": mounts, "hostname": "pinned"},
            "controller": {"volumes": mounts},
            "other": {"image": "1"},
        }})];
        let mut current = [json!({"services": {"a": {"image": "old"}, "b": {}, "other": {"image": "2"}}})];
        assert_eq!(overwritten(&current, &last), ["a", "b", "controller"]);

        restore_services(&mut current[0], &last[0], &["a"], &["b"]);

        let expected =
            json!({"a": {"volumes": mounts}, "b": {"hostname": "pinned"}, "other": {"image": "2"}});
        assert_eq!(current[0]["services"], expected);
    }

    #[test]
    fn copied_volume_of_a_replaced_broker_must_still_be_declared() {
        let service =
            json!({"environment": {"KAFKA_PROCESS_ROLES": "broker"}, "volumes": ["./a:/a", "copy:/data"]});
        let last = [json!({"services": {"a": service}, "volumes": {"copy": {}}})];

        assert_eq!(detached_copy(&last, &last, &["a"]), None);
        assert_eq!(detached_copy(&[json!({})], &last, &[]), None);
        assert_eq!(detached_copy(&[json!({})], &last, &["a"]), Some("copy"));
    }

    #[test]
    fn pinned_volume_must_still_be_declared() {
        let [old, new] = ["a", "b"].map(|digit| [json!({"volumes": {"data": {"name": digit.repeat(64)}}})]);

        assert_eq!(detached_volume(&old, &old), None);
        assert_eq!(detached_volume(&new, &old).unwrap(), "a".repeat(64));
    }
}
