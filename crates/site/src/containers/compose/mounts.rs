//! The volumes of an ordinary service, with which a clone of the project starts too.

use std::fs;
use std::path::{Path, PathBuf};

use itertools::Itertools;
use serde_json::{Value, json};

use super::definition::{self, escape, holds_data, retain, source, target};
use super::engine::is_anonymous_volume;
use super::password;
use crate::containers::hand_over::{DATA_VOLUME, Definition};
use crate::containers::json::{items, push, remove, text};
use crate::containers::transfer::Files;

/// The last option of a scratch directory's tmpfs.
const SCRATCH_MODE: &str = "mode=1777";
/// The keys of a service that mount single files, with the directory for a relative target.
const FILE_MOUNTS: [(&str, &str); 2] = [("configs", "/"), ("secrets", "/run/secrets")];
/// The size of the largest file that fits into a variable on Linux.
const SECRET_BYTES_MAX: u64 = 120 << 10;

/// Mounts the origin of each of the `files` that the old entrypoint has copied from a directory of the host, and
/// removes it from them. `resolved` is the owner's service, as Compose prints it.
pub(super) fn link_origins(part: &mut Value, resolved: &Value, files: &mut Files) {
    let binds = items(&resolved["volumes"]).filter(|mount| mount["type"] == "bind");
    let written = |mount: &Value| {
        let entry =
            items(&part["volumes"]).find(|entry| Path::new(target(entry)) == Path::new(target(mount)))?;
        Some((source(mount).replace("$$", "$"), source(entry).to_owned()))
    };
    let binds = binds.filter_map(written).collect_vec();
    files.retain(|path, content| {
        let origin = binds.iter().find_map(|(directory, written)| {
            let inside = find_copy(directory.as_ref(), path, content)?;
            Some(format!("{}{}", written.trim_end_matches('/'), escape(&inside)))
        });
        if let Some(origin) = &origin {
            push(&mut part["volumes"], read_only_mount(origin, path));
        }
        origin.is_none()
    });
}

/// Returns the path in `mounted` of a file that has `content` and the end of `path`. It is empty for `mounted` itself.
fn find_copy(mounted: &Path, path: &Path, content: &[u8]) -> Option<String> {
    let path = path.to_str().filter(|path| !path.contains("/../"))?;
    let ends = path.rmatch_indices('/').map(|(index, _)| &path[index..]);
    let has_content = |end: &&str| {
        let file = PathBuf::from(format!("{}{end}", mounted.display()));
        let has_size =
            fs::metadata(&file).is_ok_and(|found| found.is_file() && found.len() == content.len() as u64);
        has_size && fs::read(file).is_ok_and(|found| found == content)
    };
    [""].into_iter().chain(ends).find(has_content).map(str::to_owned)
}

/// Returns the text that a `service` gets at `path` from a file on the host; `None` if there is none, or it is unreadable.
/// `project` is the output of `docker compose config`. Mounts that hold one of the `log_dirs` do not count.
pub(super) fn read(project: &Value, service: &str, log_dirs: &[PathBuf], path: &Path) -> Option<String> {
    let service = &project["services"][service];
    let volumes = items(&service["volumes"]).map(|mount| {
        let is_used = mount["type"] == "bind" && !holds_data(target(mount).as_ref(), log_dirs);
        (PathBuf::from(target(mount)), is_used.then(|| source(mount)))
    });
    let files = FILE_MOUNTS.iter().flat_map(|(key, directory)| {
        items(&service[key]).map(move |mount| {
            let name = mount["target"].as_str().unwrap_or(source(mount));
            (
                Path::new(directory).join(name),
                project[key][source(mount)]["file"].as_str(),
            )
        })
    });
    let (point, origin) = volumes
        .chain(files)
        .filter(|(point, _)| path.starts_with(point))
        .max()?;
    let origin = PathBuf::from(origin?.replace("$$", "$"));
    let file = PathBuf::from_iter(origin.iter().chain(path.strip_prefix(point).ok()?));
    let is_small = fs::metadata(&file).is_ok_and(|found| found.is_file() && found.len() <= SECRET_BYTES_MAX);
    is_small.then(|| fs::read_to_string(file).ok())?
}

/// Returns the mount of a file. The short syntax would create a missing source as an empty directory.
pub(super) fn read_only_mount(source: &str, target: &Path) -> Value {
    json!({"type": "bind", "source": source, "target": escape(&target.to_string_lossy()), "read_only": true})
}

/// Lets a clone of the project create the volumes with a node's data.
pub(super) fn fit_data_volumes(document: &mut Value, service: &str, log_dirs: &[PathBuf], uid: u32) {
    let mounts = document["services"][service]["volumes"].clone();
    for mount in items(&mounts).filter(|mount| holds_data(target(mount).as_ref(), log_dirs)) {
        let source = source(mount);
        let Some(volume) = document
            .get_mut("volumes")
            .and_then(|volumes| volumes.get_mut(source))
        else {
            continue;
        };
        if is_anonymous_volume(text(&volume["name"])) {
            // The data was copied to the volume with the default name.
            *volume = json!({});
        }
        // A new volume belongs to root, unless the image has a directory at one of its mount points.
        let mounts = &mut document["services"][service]["volumes"];
        let is_free = items(mounts)
            .map(target)
            .all(|path| !Path::new(DATA_VOLUME).starts_with(path) && !path.starts_with(DATA_VOLUME));
        if uid != 0 && is_free {
            push(mounts, json!(format!("{source}:{DATA_VOLUME}")));
        }
    }
}

/// Removes a service's pinned volumes, except those that have one of the `needed` paths. `own` is the owner's service.
pub(super) fn unpin(document: &mut Value, service: &str, own: &Value, needed: &[PathBuf]) {
    let mounts = document["services"][service]["volumes"].clone();
    for mount in items(&mounts) {
        let (key, path) = (source(mount), Path::new(target(mount)));
        if !is_anonymous_volume(text(&document["volumes"][key]["name"]))
            || items(&own["volumes"]).contains(mount)
        {
            continue;
        }
        if needed.iter().any(|needed| needed.starts_with(path)) {
            // Elsewhere, Compose then creates it.
            remove(&mut document["volumes"][key], &["external"]);
            continue;
        }
        let part = &mut document["services"][service];
        retain(part, "volumes", |entry| entry != mount);
        if let Some(entry) = items(&own["volumes"]).find(|entry| Path::new(target(entry)) == path) {
            push(&mut part["volumes"], entry.clone());
        }
        definition::undeclare_unused(std::slice::from_mut(document), key);
    }
}

/// Mounts the directories that the entrypoint writes, and the user of a `definition` cannot.
pub(super) fn add_scratch(part: &mut Value, definition: &Definition) {
    for path in definition.scratch.iter().filter(|path| **path != DATA_VOLUME) {
        if !items(&part["volumes"]).map(target).contains(*path) {
            // runc 1.1.5 replaces the mode with that of the image's directory.
            let uid = definition.user.uid;
            append(
                &mut part["tmpfs"],
                json!(format!("{path}:uid={uid},{SCRATCH_MODE}")),
            );
        }
    }
}

/// Mounts the volume with the controller listener's password.
pub(super) fn add_password(document: &mut Value, service: &str) {
    let mount = format!("{}:{}", password::VOLUME, password::MOUNT);
    push(&mut document["services"][service]["volumes"], json!(mount));
    document["volumes"][password::VOLUME] = json!({});
}

/// Removes the mounts of an ordinary service that a direct start does not replace.
pub(super) fn remove_ordinary(service: &mut Value) {
    let mounts = service["volumes"].clone();
    retain(service, "volumes", |mount| {
        target(mount) != DATA_VOLUME
            || items(&mounts)
                .filter(|other| source(other) == source(mount))
                .count()
                == 1
    });
    retain(service, "tmpfs", |mount| {
        !(text(mount).contains("/kafka") && text(mount).ends_with(SCRATCH_MODE))
    });
}

/// Adds to a key whose value is a list or a single string.
pub(super) fn append(value: &mut Value, item: Value) {
    if value.is_string() {
        *value = json!([value]);
    }
    push(value, item);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn copied_file_is_replaced_by_its_origin() {
        let host = tempfile::tempdir().unwrap();
        fs::create_dir(host.path().join("certs")).unwrap();
        fs::write(host.path().join("certs/key.jks"), "key").unwrap();
        fs::write(host.path().join("certs/trust.jks"), "renewed").unwrap();
        let mut part = json!({"volumes": ["${CONFIG:-./config}/:/mounted:ro"]});
        let resolved = json!({"volumes": [{"type": "bind", "source": host.path(), "target": "/mounted"}]});
        let mut files =
            Files::from(["key", "trust"].map(|name| (format!("/opt/certs/{name}.jks").into(), name.into())));

        link_origins(&mut part, &resolved, &mut files);

        assert_eq!(
            part["volumes"][1],
            read_only_mount("${CONFIG:-./config}/certs/key.jks", "/opt/certs/key.jks".as_ref())
        );
        assert_eq!(
            files.into_keys().collect_vec(),
            [Path::new("/opt/certs/trust.jks")]
        );
    }

    #[test]
    fn path_is_read_through_its_innermost_mount() {
        let host = tempfile::tempdir().unwrap();
        fs::write(host.path().join("a"), "text").unwrap();
        let bind = |target| json!({"type": "bind", "source": host.path(), "target": target});
        let project = json!({
            "services": {"k": {
                "volumes": [bind("/certs"), bind("/data"), bind("/outer"), {"source": "v", "target": "/outer/a"}],
                "secrets": [{"source": "s"}, {"source": "s", "target": "/other"}],
            }},
            "secrets": {"s": {"file": host.path().join("a")}},
        });
        let read = |path: &str| read(&project, "k", &["/data/1".into()], path.as_ref());

        for path in ["/certs/a", "/run/secrets/s", "/other"] {
            assert_eq!(read(path).as_deref(), Some("text"), "{path}");
        }
        for path in ["/certs", "/certs/b", "/data/a", "/outer/a"] {
            assert_eq!(read(path), None, "{path}");
        }
    }

    #[test]
    fn only_a_needed_volume_keeps_its_generated_name() {
        let pinned = |digit: &str| json!({"external": true, "name": digit.repeat(64)});
        let mut document = json!({
            "services": {"k": {"volumes": ["data:/data", "logs:/logs", "config:/config", "tiered:/tiered"]}},
            "volumes": {"data": pinned("a"), "logs": pinned("b"), "config": pinned("c"), "tiered": pinned("d")},
        });

        fit_data_volumes(&mut document, "k", &["/data/1".into()], 0);
        unpin(
            &mut document,
            "k",
            &json!({"volumes": ["/logs"]}),
            &["/tiered/1".into()],
        );

        let expected = json!({
            "services": {"k": {"volumes": ["data:/data", "tiered:/tiered", "/logs"]}},
            "volumes": {"data": {}, "tiered": {"name": "d".repeat(64)}},
        });
        assert_eq!(document, expected);
    }
}
