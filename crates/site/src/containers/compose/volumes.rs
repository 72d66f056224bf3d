//! Copies a broker's anonymous volumes into volumes of the project, for the hand-over.
//!
//! Docker cannot rename a volume, and a pinned name is valid in the whole engine. A clone of the project would therefore
//! use the same data, and Kafka opens its metadata log before it locks the log directories.

use std::path::Path;

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_plan::quoted;
use kraft_bridge_protocol::NodeId;

use super::definition::{holds_data, source};
use super::engine::{Container, Mount};
use super::files::ComposeFiles;
use super::idle::{Attachment, create};
use super::temporary::{AS_ROOT, prepare_volume};
use super::{Project, service_name};
use crate::containers::Cluster;
use crate::containers::exec::output;
use crate::containers::json::items;

/// The directory in which the scripts run. It has the volumes `old` and `new`.
const DIRECTORY: &str = "/copy";
/// The sizes are in MiB. A copy must leave a tenth of the free space.
const FUNCTIONS: &str = r#"
set -e; cd "$1"
size() { du -sm old 2>/dev/null | cut -f1; }
fail() { echo "$1" >&2; exit 1; }
require_space() {
  free=$(($(stat -fc '%a * %S' old) >> 20))
  [ $(($1 * 10)) -lt $((free * 9)) ] || fail "$1 MiB are to be copied, but only $free MiB are free"
}
files() { ls -lnAR $1 | grep '^-' | tr -s ' '; }
clear() { for name in new/* new/.[!.]*; do [ "$name" = new/.incomplete-copy ] || rm -rf "$name"; done; }
"#;
/// Replaces an interrupted or unused copy, but no data that a broker may have changed.
const COPY: &str = r#"
[ -e new/.incomplete-copy ] || [ -z "$(ls -A new)" ] || [ "$(files new)" = "$(files old)" ] ||
  fail "the new volume has other data; delete it if no broker has used it"
: >new/.incomplete-copy; sync; clear
require_space "$(size)"
cp -a old/. new || { clear; exit 1; }
chown "$(stat -c %u:%g old)" new; chmod "$(stat -c %a old)" new
sync; rm new/.incomplete-copy; sync"#;
/// A line of `meta.properties` that every release rejects, and logs.
const OUTDATED: &str =
    "version=this volume is outdated; kraft-bridge has copied it to a volume of the project";

/// An anonymous volume with a broker's data.
pub(super) struct OldVolume<'a> {
    project: &'a Project,
    cluster: &'a Cluster<'a>,
    node: NodeId,
    container: Container,
    mount: Mount,
}

/// Reports the volumes that the hand-over will copy.
///
/// # Errors
///
/// Fails if the copies would not fit.
pub(super) fn check(project: &Project, cluster: &Cluster<'_>) -> anyhow::Result<Vec<Finding>> {
    let (mut findings, mut total) = (Vec::new(), 0);
    for volume in cluster
        .plan
        .manifest
        .brokers()
        .map(|it| OldVolume::of(project, cluster, it.id))
        .flatten_ok()
    {
        let (volume, script) = (
            volume?,
            format!("n=$(size); require_space $((n + {total})); echo $n"),
        );
        let (name, service) = (&volume.mount.name, volume.container.service());
        let size: u64 = volume
            .run(&script, &AS_ROOT.map(str::to_owned))
            .with_context(|| format!("cannot copy the volume {name}"))?
            .parse()?;
        total += size;
        let problem = format!("the hand-over copies {size} MiB from {name} to a volume of the project");
        findings.push(
            Code::AnonymousVolume
                .at(format!("service {service}"), problem)
                .with_advice(
                    "the broker is down during the copy, and the old volume is outdated afterwards",
                    "once the hand-over is complete, remove the old volume with `docker volume rm`",
                ),
        );
    }
    Ok(findings)
}

impl<'a> OldVolume<'a> {
    /// Returns those that a node's container mounts.
    pub(super) fn of(
        project: &'a Project,
        cluster: &'a Cluster<'a>,
        node: NodeId,
    ) -> anyhow::Result<Vec<OldVolume<'a>>> {
        let container = project.broker_container(cluster, &service_name(cluster, node)?)?;
        let mut mounts = container.mounts.clone();
        mounts.retain(|it| it.is_anonymous() && holds_data(&it.destination, &cluster.log_dirs(node)));
        if !mounts.is_empty() {
            let used = project.engine.used_mounts(&container);
            mounts.retain(|mount| used.iter().any(|it| it.name == mount.name));
            for other in project
                .containers()?
                .iter()
                .filter(|it| it.service() != container.service())
            {
                ensure!(
                    other
                        .mounts
                        .iter()
                        .all(|it| mounts.iter().all(|own| own.name != it.name)),
                    "service {} also mounts the anonymous volume of service {}; remove that mount",
                    other.service(),
                    container.service()
                );
            }
        }
        Ok(mounts
            .into_iter()
            .map(|mount| OldVolume {
                project,
                cluster,
                node,
                container: container.clone(),
                mount,
            })
            .collect())
    }

    /// Copies the data of a stopped broker to the volume that it gets once the name is removed from `files`.
    pub(super) fn copy(&self, files: &ComposeFiles<'_>) -> anyhow::Result<()> {
        let (name, service) = (&self.mount.name, self.container.service());
        ensure!(
            self.container.is_held() || !self.container.is_running(),
            "service {service} was started during this step; run the command again"
        );
        let key = files.documents.iter().find_map(|it| {
            items(&it["services"][service]["volumes"])
                .map(source)
                .find(|key| it["volumes"][key]["name"] == *name)
        });
        let key = key.with_context(|| {
            format!("declare the volume {name} in the file in which service {service} mounts it")
        })?;
        let fill = |options: &[String]| self.run(COPY, options).map(drop);
        prepare_volume(self.project, key, &format!("{DIRECTORY}/new"), fill)
            .map(drop)
            .with_context(|| {
                format!(
                    "cannot copy the volume {name} to {}_{key} (--hook-timeout limits the time)",
                    self.project.name
                )
            })
    }

    /// Keeps an earlier version of the Compose files from starting a broker on the volume, once they refer to its copy.
    pub(super) fn mark_outdated(&self) -> anyhow::Result<()> {
        let log_dirs = self.cluster.log_dirs(self.node);
        let own = log_dirs
            .iter()
            .filter_map(|it| it.strip_prefix(&self.mount.destination).ok());
        let files = own
            .map(|it| quoted(&Path::new("old").join(it).join("meta.properties")))
            .join(" ");
        let script =
            format!(r#"for file in {files}; do [ ! -f "$file" ] || echo '{OUTDATED}' >>"$file"; done"#);
        self.run(&script, &AS_ROOT.map(str::to_owned)).map(drop)
    }

    /// Runs a script in a temporary container that also has these `options`.
    fn run(&self, script: &str, options: &[String]) -> anyhow::Result<String> {
        let old = Mount {
            destination: format!("{DIRECTORY}/old").into(),
            ..self.mount.clone()
        };
        let options = [options, &[old.option()]].concat();
        let container = create(
            self.project,
            &self.container.image,
            &options,
            &Attachment::default(),
            &[],
        )?;
        output(
            container
                .exec
                .shell(&[FUNCTIONS, script].concat(), DIRECTORY.as_ref()),
            self.cluster.timeout,
        )
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use kraft_bridge_files::atomic_file::list_names;

    use super::*;
    use crate::containers::Exec;
    use crate::containers::exec::COMMAND_TIMEOUT;

    #[test]
    fn copy_replaces_no_changed_data() {
        let root = tempfile::tempdir().unwrap();
        let path = |name| root.path().join(name);
        let run = |script| {
            output(
                Exec::new(["env"]).shell(&[FUNCTIONS, script].concat(), root.path()),
                COMMAND_TIMEOUT,
            )
        };
        for name in [
            "old/.lock",
            "old/a-0/0.log",
            "new/.incomplete-copy",
            "new/deleted-0/0.log",
        ] {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), "old").unwrap();
        }
        assert!(
            run("require_space 999999999999")
                .unwrap_err()
                .to_string()
                .contains("MiB are free")
        );
        run(COPY).unwrap();
        run(COPY).unwrap();
        assert_eq!(list_names(&path("new")).unwrap(), [".lock", "a-0"]);

        fs::write(path("new/a-0/0.log"), "longer").unwrap();
        assert!(run(COPY).unwrap_err().to_string().contains("has other data"));
        assert_eq!(fs::read(path("new/a-0/0.log")).unwrap(), b"longer");
    }
}
