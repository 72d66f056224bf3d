//! Mounts inside a broker's data volume, such as Bitnami's `/bitnami/kafka/config` in `/bitnami`.
//!
//! Docker creates the parents of a mount point as root. The old image has filled a new volume before that, but the new
//! one does not, so the broker of a clone could not create its log directory.

use std::path::{Path, PathBuf};

use kraft_bridge_config::below;
use serde_json::Value;

use super::definition::{holds_data, set_target, target};
use crate::containers::json::items;

/// The directory to which the hand-over moves such mounts.
const OUTSIDE: &str = "/mnt/host";

/// Returns the mount points of the host's files that share a parent with one of the `log_dirs` inside a volume.
/// `resolved` is a service, as Compose prints it.
pub(super) fn find(resolved: &Value, log_dirs: &[PathBuf]) -> Vec<PathBuf> {
    let points = |kind: &str| {
        let mounts = items(&resolved["volumes"]).filter(|mount| mount["type"] == kind);
        Vec::from_iter(mounts.map(|mount| PathBuf::from(target(mount))))
    };
    let parent = |(volume, log_dir): (PathBuf, &PathBuf)| {
        Some(volume.join(log_dir.strip_prefix(&volume).ok()?.iter().next()?))
    };
    let parents = Vec::from_iter(itertools::iproduct!(points("volume"), log_dirs).filter_map(parent));
    let mut binds = points("bind");
    binds.retain(|point| {
        let has_data =
            holds_data(point, log_dirs) || log_dirs.iter().any(|log_dir| point.starts_with(log_dir));
        !has_data && parents.iter().any(|parent| point.starts_with(parent))
    });
    binds
}

/// Returns the place of a `path` once the mounts at `points` are moved.
pub(super) fn moved(points: &[PathBuf], path: &Path) -> PathBuf {
    if points.iter().any(|point| path.starts_with(point)) {
        below(OUTSIDE.as_ref(), path)
    } else {
        path.to_owned()
    }
}

/// Moves the mounts at `points` out of the volume.
pub(super) fn move_out(part: &mut Value, points: &[PathBuf]) {
    change_targets(part, |point| {
        points
            .iter()
            .any(|moved| moved == point)
            .then(|| moved(points, point))
    });
}

/// Undoes [`move_out`].
pub(super) fn move_back(part: &mut Value) {
    let points = Vec::from_iter(items(&part["volumes"]).map(|entry| PathBuf::from(target(entry))));
    change_targets(part, |point| {
        let old = Path::new("/").join(point.strip_prefix(OUTSIDE).ok()?);
        points
            .iter()
            .any(|volume| old.starts_with(volume) && old != *volume)
            .then_some(old)
    });
}

fn change_targets(part: &mut Value, change: impl Fn(&Path) -> Option<PathBuf>) {
    for entry in part
        .get_mut("volumes")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
    {
        if let Some(path) = change(target(entry).as_ref()) {
            set_target(entry, &path);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_mount_beside_the_log_directory_moves() {
        let bind = |target| json!({"type": "bind", "source": "/a", "target": target});
        let others = ["/v/other", "/v/kafka/data/topic-0", "/mnt/host/own"].map(bind);
        let mut resolved = vec![
            json!({"type": "volume", "target": "/v"}),
            bind("/v/kafka/a"),
            bind("/v/kafka/b"),
        ];
        resolved.extend(others.clone());
        let written = |[first, second]: [&'static str; 2]| json!({"volumes": ["v:/v", format!("${{A:-./a}}:{first}:ro"), bind(second), others[0], others[1], others[2]]});
        let own = written(["/v/kafka/a", "/v/kafka/b"]);
        let mut part = own.clone();

        move_out(
            &mut part,
            &find(&json!({"volumes": resolved}), &["/v/kafka/data".into()]),
        );
        assert_eq!(part, written(["/mnt/host/v/kafka/a", "/mnt/host/v/kafka/b"]));

        move_back(&mut part);
        assert_eq!(part, own);
    }
}
