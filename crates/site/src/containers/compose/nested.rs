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

/// The mount points of the host's files that share a parent with a log directory inside a volume.
#[derive(Debug, Default)]
pub(super) struct Nested {
    /// Those that Kafka does not refer to.
    movable: Vec<PathBuf>,
    /// Those that Kafka may use.
    pub(super) kept: Vec<PathBuf>,
}

impl Nested {
    /// Finds the mounts of a `resolved` service, as Compose prints it. `used` has the paths that Kafka refers to.
    pub(super) fn find(resolved: &Value, log_dirs: &[PathBuf], used: &[&Path]) -> Nested {
        let points = |kind: &str| {
            let mounts = items(&resolved["volumes"]).filter(|mount| mount["type"] == kind);
            Vec::from_iter(mounts.map(|mount| Path::new(target(mount))))
        };
        let pairs = itertools::iproduct!(points("volume"), log_dirs);
        let parents = Vec::from_iter(pairs.filter_map(|(volume, log_dir)| child(volume, log_dir)));
        let mut nested = Nested::default();
        for point in points("bind") {
            let has_data =
                holds_data(point, log_dirs) || log_dirs.iter().any(|log_dir| point.starts_with(log_dir));
            let directory = parents.iter().find_map(|parent| child(parent, point));
            let Some(directory) = directory.filter(|_| !has_data) else {
                continue;
            };
            // A setting can name the directory of a mounted file, or a pattern in it.
            if used.iter().any(|path| path.starts_with(&directory)) {
                nested.kept.push(point.into());
            } else {
                nested.movable.push(point.into());
            }
        }
        nested
    }

    /// Moves the mounts that Kafka does not refer to out of the volume.
    pub(super) fn move_out(&self, part: &mut Value) {
        change_targets(part, |point| {
            self.movable.contains(&point.to_owned()).then(|| outside(point))
        });
    }

    /// Returns the place of a `path` after [`Nested::move_out`].
    pub(super) fn moved(&self, path: String) -> String {
        let contains = |point: &PathBuf| Path::new(&path).starts_with(point);
        if self.movable.iter().any(contains) {
            outside(path.as_ref()).display().to_string()
        } else {
            path
        }
    }
}

/// Returns the entry of `directory` that is or contains `path`.
fn child(directory: &Path, path: &Path) -> Option<PathBuf> {
    Some(directory.join(path.strip_prefix(directory).ok()?.iter().next()?))
}

/// Returns the place to which a mount at `point` is moved.
pub(super) fn outside(point: &Path) -> PathBuf {
    below(OUTSIDE.as_ref(), point)
}

/// Undoes [`Nested::move_out`] in the `parts` of a service, of which another one may have the data volume.
pub(super) fn move_back(parts: Vec<&mut Value>) {
    let entries = parts.iter().flat_map(|part| items(&part["volumes"]));
    let points = Vec::from_iter(entries.map(|entry| PathBuf::from(target(entry))));
    let inside = |point: &Path| {
        let old = Path::new("/").join(point.strip_prefix(OUTSIDE).ok()?);
        points
            .iter()
            .any(|volume| child(volume, &old).is_some())
            .then_some(old)
    };
    parts.into_iter().for_each(|part| change_targets(part, inside));
}

fn change_targets(part: &mut Value, change: impl Fn(&Path) -> Option<PathBuf>) {
    let entries = part.get_mut("volumes").and_then(Value::as_array_mut);
    for entry in entries.into_iter().flatten() {
        if let Some(path) = change(target(entry).as_ref()) {
            set_target(entry, &path);
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn bind(target: &str) -> Value {
        json!({"type": "bind", "source": "/a", "target": target})
    }

    fn find(points: &[&str], used: &[&Path]) -> Nested {
        let mut mounts = vec![json!({"type": "volume", "target": "/v"})];
        mounts.extend(points.iter().map(|point| bind(point)));
        Nested::find(&json!({"volumes": mounts}), &["/v/kafka/data".into()], used)
    }

    #[test]
    fn only_an_unused_mount_beside_the_log_directory_moves() {
        let points = [
            "/v/other",
            "/v/kafka/data/topic-0",
            "/v/kafka/config/a",
            "/v/kafka/libs/a.jar",
            "/v/kafka/logs",
        ];
        let used = ["/v/kafka/libs/*", "/v/kafka/logs/gc.log", "/opt/v/kafka/config/a"].map(Path::new);

        let nested = find(&points, &used);

        assert_eq!(nested.movable, [Path::new(points[2])]);
        assert_eq!(nested.kept, [points[3], points[4]].map(Path::new));
    }

    #[test]
    fn mounts_return_to_a_volume_in_another_file() {
        let written = |[first, second]: [&str; 2]| {
            let short = format!("${{A:-./a}}:{first}:ro");
            json!({"volumes": [short, bind(second), bind("/mnt/host/own")]})
        };
        let points = ["/v/kafka/a", "/v/kafka/b"];
        let mut part = written(points);

        find(&points, &[]).move_out(&mut part);
        assert_eq!(part, written(["/mnt/host/v/kafka/a", "/mnt/host/v/kafka/b"]));

        move_back(vec![&mut json!({"volumes": ["v:/v"]}), &mut part]);
        assert_eq!(part, written(points));
    }
}
