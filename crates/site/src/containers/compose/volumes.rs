//! Copies a broker's anonymous volumes into volumes of the project, for the hand-over.
//!
//! Docker cannot rename a volume, and a pinned name is valid in the whole engine. A clone of the project would therefore
//! use the same data, and Kafka opens its metadata log before it locks the log directories.

use anyhow::{Context, ensure};
use kraft_bridge_diagnostics::{Code, Finding};
use kraft_bridge_protocol::NodeId;

use super::definition::holds_data;
use super::engine::{Container, Mount};
use super::files::ComposeFiles;
use super::idle::{Attachment, create};
use super::temporary::prepare_volume;
use super::{Project, service_name};
use crate::containers::Cluster;
use crate::containers::exec::output;
use crate::containers::json::entries;

/// Prints the size of `$1/old` in MiB. Fails unless a copy leaves a tenth of the free space.
const MEASURE: &str = r#"
size=$(du -sm "$1/old" 2>/dev/null | cut -f1) free=$(($(stat -fc '%a * %S' "$1/old") >> 20))
[ $((size * 10)) -lt $((free * 9)) ] || { echo "it has $size MiB, but only $free MiB are free" >&2; exit 1; }
echo "$size""#;
/// Copies `$1/old` to `$1/new`. It replaces an interrupted copy, but no data that a broker may have used.
const COPY: &str = r#"
set -e; cd "$1/new"
[ -e .incomplete-copy ] || [ -z "$(ls -A)" ] || { echo "the new volume has data; delete it if no broker has used it" >&2; exit 1; }
clear() { for name in * .[!.]*; do [ "$name" = .incomplete-copy ] || rm -rf "./$name"; done; }
: >.incomplete-copy; sync; clear
cp -a ../old/. . || { clear; exit 1; }
chown "$(stat -c %u:%g ../old)" .; chmod "$(stat -c %a ../old)" .
sync; rm .incomplete-copy; sync"#;
const DIRECTORY: &str = "/copy";

/// Reports the volumes that [`copy`] would copy.
///
/// # Errors
///
/// Fails if a copy would not fit.
pub(super) fn check(project: &Project, cluster: &Cluster<'_>, node: NodeId) -> anyhow::Result<Vec<Finding>> {
    let (container, mounts) = anonymous(project, cluster, node)?;
    let report = |mount: &Mount| {
        let (name, options) = (&mount.name, ["--user=0", "--network=none"].map(str::to_owned));
        let size = run(project, cluster, &container, mount, &options, MEASURE)
            .with_context(|| format!("cannot copy the volume {name}"))?;
        let problem = format!("the hand-over copies {size} MiB from {name} to a volume of the project");
        Ok(Code::AnonymousVolume
            .at_key(format!("service {}", container.service()), "copy", problem)
            .with_advice(
                "the broker is down during the copy, and the old volume is outdated afterwards",
                "after the hand-over, delete the old volume with `docker volume rm`",
            ))
    };
    mounts.iter().map(report).collect()
}

/// Copies the data of a stopped node to the volumes that its service gets once their names are removed from `files`.
pub(super) fn copy(cluster: &Cluster<'_>, files: &ComposeFiles<'_>, node: NodeId) -> anyhow::Result<()> {
    let project = files.project;
    let (container, mounts) = anonymous(project, cluster, node)?;
    for mount in mounts {
        let (name, service) = (&mount.name, container.service());
        ensure!(
            container.is_held() || !container.is_running(),
            "service {service} was started during this step; run the command again"
        );
        let mut declared = files.documents.iter().flat_map(|it| entries(&it["volumes"]));
        let (key, _) = declared
            .find(|it| it.1["name"] == *name)
            .with_context(|| format!("the Compose files no longer declare the volume {name}; restore it"))?;
        let fill = |options: &[String]| run(project, cluster, &container, &mount, options, COPY).map(drop);
        prepare_volume(project, key, &format!("{DIRECTORY}/new"), fill).with_context(|| {
            format!(
                "cannot copy the volume {name} to {}_{key} (--hook-timeout limits the time)",
                project.name
            )
        })?;
    }
    Ok(())
}

/// Returns a node's container, and its anonymous volumes with data.
fn anonymous(
    project: &Project,
    cluster: &Cluster<'_>,
    node: NodeId,
) -> anyhow::Result<(Container, Vec<Mount>)> {
    let container = project.broker_container(cluster, service_name(cluster, node)?)?;
    let mut mounts = project.engine.used_mounts(&container);
    mounts.retain(|it| it.is_anonymous() && holds_data(&it.destination, &cluster.log_dirs(node)));
    Ok((container, mounts))
}

/// Runs a script in a container that can read the `old` volume.
fn run(
    project: &Project,
    cluster: &Cluster<'_>,
    node: &Container,
    old: &Mount,
    options: &[String],
    script: &str,
) -> anyhow::Result<String> {
    let old = Mount {
        destination: format!("{DIRECTORY}/old").into(),
        is_writable: false,
        ..old.clone()
    };
    let options = [options, &[old.option()]].concat();
    let container = create(project, &node.image, &options, &Attachment::default(), &[])?;
    output(container.exec.shell(script, DIRECTORY.as_ref()), cluster.timeout)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use kraft_bridge_files::atomic_file::list_names;

    use super::*;
    use crate::containers::Exec;
    use crate::containers::exec::COMMAND_TIMEOUT;

    #[test]
    fn copy_replaces_only_an_interrupted_copy() {
        let root = tempfile::tempdir().unwrap();
        let path = |name| root.path().join(name);
        let run = |script| output(Exec::new(["env"]).shell(script, root.path()), COMMAND_TIMEOUT);
        for name in [
            "old/.lock",
            "old/a-0/0.log",
            "new/.incomplete-copy",
            "new/deleted-0/0.log",
        ] {
            fs::create_dir_all(path(name).parent().unwrap()).unwrap();
            fs::write(path(name), "old").unwrap();
        }
        assert_eq!(run(MEASURE).unwrap(), "1");
        run(COPY).unwrap();
        assert_eq!(list_names(&path("new")).unwrap(), [".lock", "a-0"]);

        fs::write(path("new/a-0/0.log"), "new").unwrap();
        assert!(run(COPY).unwrap_err().to_string().contains("has data"));
        assert_eq!(fs::read(path("new/a-0/0.log")).unwrap(), b"new");
    }
}
