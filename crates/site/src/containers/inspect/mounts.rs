//! Decides whether a path outlives its container.

use std::path::{Path, PathBuf};

use kraft_bridge_diagnostics::{Code, Finding};

use crate::containers::model::Storage;

/// The mounts of a container.
pub(super) struct Mounts(Vec<Mount>);

struct Mount {
    point: PathBuf,
    is_lasting: bool,
    is_in_memory: bool,
}

impl Mounts {
    /// Parses `/proc/PID/mountinfo`. `volumes` are the lasting mount points, without symbolic links.
    pub(super) fn parse(mountinfo: &str, volumes: &[PathBuf]) -> Mounts {
        let mount = |line: &str| {
            let point = PathBuf::from(line.split(' ').nth(4)?.replace(r"\040", " "));
            Some(Mount {
                is_lasting: volumes.contains(&point),
                is_in_memory: line.contains(" - tmpfs ") || line.contains(" - ramfs "),
                point,
            })
        };
        Mounts(mountinfo.lines().filter_map(mount).collect())
    }

    fn containing(&self, path: &Path) -> Option<&Mount> {
        let above = self.0.iter().filter(|mount| path.starts_with(&mount.point));
        above.max_by_key(|mount| &mount.point)
    }

    /// Returns the storage of a path in the container of a broker with these `log_dirs`.
    pub(super) fn storage(&self, path: &Path, log_dirs: &[PathBuf]) -> Storage {
        match self.containing(path).filter(|mount| mount.is_lasting) {
            None => Storage::Container,
            Some(mount) if log_dirs.iter().any(|it| it.starts_with(&mount.point)) => Storage::DataVolume,
            Some(_) => Storage::OtherVolume,
        }
    }

    /// Returns a blocker if a log directory would be lost with the container `name`.
    pub(super) fn check_log_dir(&self, name: &str, directory: &Path) -> Option<Finding> {
        let place = match self
            .containing(directory)
            .filter(|mount| mount.point != Path::new("/"))
        {
            None => "in the container's writable layer".to_owned(),
            Some(mount) if mount.is_in_memory => format!("in memory, on {}", mount.point.display()),
            Some(mount) if mount.is_lasting => return None,
            Some(mount) => format!(
                "on {}, a temporary volume such as an emptyDir",
                mount.point.display()
            ),
        };
        Some(Code::DataNotOnVolume.at(name, format!("{} is {place}", directory.display())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mounts() -> Mounts {
        let mountinfo = "1 0 0:1 / / rw - overlay overlay rw\n2 1 8:1 /a /data rw - ext4 /dev/a rw\n\
            3 2 8:1 /b /data/empty rw - ext4 /dev/a rw\n4 1 0:2 / /secrets ro - tmpfs tmpfs rw";
        Mounts::parse(mountinfo, &["/data".into(), "/secrets".into()])
    }

    #[test]
    fn log_directory_needs_a_lasting_disk() {
        let paths = ["/data/logs", "/data2", "/data/empty/logs", "/secrets"];
        assert_eq!(
            paths.map(|path| mounts().check_log_dir("k", Path::new(path)).is_none()),
            [true, false, false, false]
        );
    }

    #[test]
    fn innermost_mount_decides_the_storage() {
        let storage = ["/data/a", "/data/empty/a", "/secrets/a"]
            .map(|path| mounts().storage(Path::new(path), &["/data/logs".into()]));
        assert_eq!(
            storage,
            [Storage::DataVolume, Storage::Container, Storage::OtherVolume]
        );
    }
}
