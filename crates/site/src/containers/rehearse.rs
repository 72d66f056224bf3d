//! Runs `rehearse` on a copy of the plan, in a temporary container of the target image.
//!
//! That container has the first broker's volumes, for its stores and plugins. As on a broker's host, the rehearsal
//! writes only below the copy, and its guard rejects any setting that names a log directory of the cluster.

use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::{fs, thread};

use anyhow::{Context, bail, ensure};
use kraft_bridge_config::below;
use kraft_bridge_files::atomic_file::{FileError, if_exists, list_names};
use kraft_bridge_files::private;
use kraft_bridge_plan::{Program, Stage, quoted};
use kraft_bridge_protocol::properties;
use kraft_bridge_terminal::signal::interruption;
use kraft_bridge_terminal::{Output, Terminal};

use super::references::{self, ValueSource};
use super::transfer::{self, Files};
use super::workload::command_line;
use super::{Broker, Cluster, Exec, TaskContainer, bundle, check, exec};
use crate::files::read;

/// Runs the script `run` in the directory `$1`, and terminates it when stdin is closed. The status goes to a file,
/// because that of `docker` or `kubectl` may be their own.
const SUPERVISE: &str = r#"exec 3<&0
sh "$1/run" 2>"$1/errors" & pid=$!
(read -r _ <&3; kill $pid) >/dev/null 2>&1 &
wait $pid; printf $? >"$1/status""#;

/// Prints the rehearsal's output, as JSON if `is_json`. Returns true if no check failed.
///
/// # Errors
///
/// Fails if the rehearsal cannot be run, or is interrupted by a signal.
pub fn rehearse(cluster: &Cluster<'_>, trusts_plugins: bool, is_json: bool) -> anyhow::Result<bool> {
    let (&id, broker) = cluster
        .deployment
        .brokers
        .first_key_value()
        .context("the plan has no broker")?;
    let workload = cluster.workload(id, Program::KafkaNew, Stage::Final)?;
    let root = PathBuf::from(format!("/tmp/rehearsal-{}", transfer::random_name()?));
    ensure!(
        !broker
            .log_dirs
            .iter()
            .any(|directory| root.starts_with(directory)),
        "broker {id} has its data in /tmp, which the rehearsal would write to; move the data to a directory of its own"
    );
    let mut files = copy_plan(cluster, broker, &root)?;

    // From here on, a signal must not prevent the removal of the container.
    let runtime = kraft_bridge_admin::runtime()?;
    let interrupted = runtime.block_on(async { interruption() })?;
    let trial = cluster.platform().trial(cluster, &workload)?.with_bundle()?;
    let libs = check::installation(&trial.exec, None)?.libs.with_context(|| {
        format!(
            "Kafka was not found in {}; {}",
            workload.image,
            cluster.image_fix(Program::KafkaNew)
        )
    })?;
    let script = workload.environment_script() + &script(&trial, &root, &libs, trusts_plugins, is_json);
    files.insert("run".into(), script.into_bytes());
    transfer::upload(&trial.exec, &root, &files)?;

    let paths = Paths::new(cluster, &root);
    let mut child = exec::spawn(&mut trial.exec.shell(SUPERVISE, &root))?;
    let (stdin, stdout) = (
        child.stdin.take(),
        child.stdout.take().context("stdout is not a pipe")?,
    );
    let (sender, printed) = tokio::sync::oneshot::channel();
    let printer = paths.clone();
    thread::Builder::new().spawn(move || sender.send(printer.print(BufReader::new(stdout), is_json)))?;
    let printed = runtime.block_on(async {
        tokio::select! {
            printed = printed => printed?,
            () = interrupted => bail!("the rehearsal was interrupted; its nodes were stopped"),
        }
    });
    let result = printed.and_then(|()| conclude(&trial.exec, &root, &cluster.plan.path, &paths));
    drop(stdin);
    // /tmp may be a volume, and the copy contains secrets.
    if let Err(error) = trial.exec.script(&format!(
        "rm -rf {0} || {{ sleep 2; rm -rf {0}; }}",
        quoted(&root)
    )) {
        tracing::warn!(%error, "Failed to remove the rehearsal's directory");
    }
    child.kill().and_then(|()| child.wait())?;
    result
}

/// Returns the commands that run the rehearsal. Confluent's images have no directory named `libs`.
fn script(trial: &TaskContainer, root: &Path, libs: &Path, trusts_plugins: bool, is_json: bool) -> String {
    let program = command_line(&bundle::command(&trial.bundle));
    let color = if Terminal::stdout().color {
        "export CLICOLOR_FORCE=1\n"
    } else {
        ""
    };
    let (root, libs, format) = (quoted(root), quoted(libs), if is_json { " --json" } else { "" });
    let trust = if trusts_plugins { " --trust-plugins" } else { "" };
    format!(
        "{color}ln -s {libs} {root}/libs\nexec {program} rehearse {root}/plan --checked --kafka-home {root}{trust}{format}\n"
    )
}

/// Returns the plan's own files and those of its nodes, and each broker's stores that differ from the `first` one's.
fn copy_plan(cluster: &Cluster<'_>, first: &Broker, root: &Path) -> anyhow::Result<Files> {
    let mut files = read_directory(&cluster.plan.path, Path::new(""))?;
    for node in &cluster.plan.manifest.nodes {
        let (broker, stores) = (cluster.template(node.id), format!("stores-{}", node.id));
        for (path, file) in broker
            .files
            .iter()
            .filter(|(path, _)| differs(broker, first, path))
        {
            files.insert(below(stores.as_ref(), path), file.content.clone());
        }
        let configs = read_directory(&cluster.plan.path, Path::new(&format!("nodes/{}", node.id)))?;
        for (path, content) in configs
            .into_iter()
            .filter(|(path, _)| path.extension() == Some("properties".as_ref()))
        {
            let content = relocate(&content, broker, first, &root.join(&stores))
                .with_context(|| format!("cannot parse {}", path.display()))?;
            files.insert(path, content);
        }
    }
    Ok(files)
}

/// Returns the files in a `directory` of the plan, without subdirectories.
fn read_directory(plan: &Path, directory: &Path) -> Result<Files, FileError> {
    let (source, mut files) = (plan.join(directory), Files::new());
    for name in list_names(&source).map_err(FileError::at(&source, "list"))? {
        let path = source.join(&name);
        if path.is_file() {
            files.insert(Path::new("plan").join(directory).join(name), read(&path)?);
        }
    }
    Ok(files)
}

fn differs(broker: &Broker, first: &Broker, path: &Path) -> bool {
    let [own, other] = [broker, first].map(|it| it.files.get(path).map(|file| &file.content));
    own.is_some() && own != other
}

/// Returns a file of `broker` for the container of the `first` one, which has its differing files below `stores`.
fn relocate(config: &[u8], broker: &Broker, first: &Broker, stores: &Path) -> anyhow::Result<Vec<u8>> {
    let mut settings = properties::decode(config)?;
    let is_own = |(_, source): (_, ValueSource<'_>)| match source {
        ValueSource::Variable(name) => broker.environment.get(name) != first.environment.get(name),
        ValueSource::Property(path, _) | ValueSource::File(path) => differs(broker, first, &path),
    };
    if references::references(&settings).any(is_own) {
        let files = broker
            .files
            .iter()
            .map(|(path, file)| (path.clone(), file.content.clone()));
        settings = references::resolve(&settings, &broker.environment, &files.collect());
    }
    let moved = |path: &Path| differs(broker, first, path).then(|| below(stores, path));
    settings
        .values_mut()
        .for_each(|value| *value = references::relocate(value, moved));
    Ok(kraft_bridge_node::kafka::encode(&settings).into_bytes())
}

/// Copies the logs of a failed rehearsal into the `plan`, and returns its result.
fn conclude(exec: &Exec, root: &Path, plan: &Path, paths: &Paths) -> anyhow::Result<bool> {
    let patterns = format!("{0}/status {0}/errors {0}/plan/rehearsal/logs/*", quoted(root));
    let mut files =
        transfer::download_matching(exec, &patterns).context("the rehearsal's container is not reachable")?;
    let [status, errors] = ["status", "errors"].map(|name| {
        String::from_utf8_lossy(&files.remove(&root.join(name)).unwrap_or_default()).into_owned()
    });
    let logs = plan.join("rehearsal/logs");
    if_exists(fs::remove_dir_all(&logs)).map_err(FileError::at(&logs, "remove"))?;
    if !files.is_empty() {
        private::create_directory(&logs)?;
    }
    for (path, content) in files {
        private::write_transient(&logs.join(path.file_name().unwrap_or_default()), &content)?;
    }
    let errors = paths.restore(&anstream::adapter::strip_str(errors.trim()).to_string(), false);
    match status.as_str() {
        "0" | "1" => errors
            .lines()
            .for_each(|line| tracing::warn!(line, "The rehearsal logged a message")),
        "2" => bail!("{}", errors.trim_start_matches("error: ")),
        "" => bail!("the connection to the rehearsal's container was lost; run the command again"),
        _ => bail!(
            "the rehearsal exited with status {status}; check that its container has enough memory\n{errors}"
        ),
    }
    Ok(status == "0")
}

/// The starts of paths in the container, each with the one that the user knows.
#[derive(Clone)]
struct Paths(Vec<(String, String)>);

impl Paths {
    fn new(cluster: &Cluster<'_>, root: &Path) -> Paths {
        let root = root.display();
        let stores = cluster
            .deployment
            .brokers
            .keys()
            .map(|id| (format!("{root}/stores-{id}/"), "/".to_owned()));
        Paths(
            stores
                .chain([(format!("{root}/plan"), cluster.plan.path.display().to_string())])
                .collect(),
        )
    }

    fn restore(&self, text: &str, is_json: bool) -> String {
        self.0.iter().fold(text.to_owned(), |text, (inner, outer)| {
            let json = serde_json::Value::from(outer.as_str()).to_string();
            text.replace(inner, if is_json { &json[1..json.len() - 1] } else { outer })
        })
    }

    fn print(&self, output: impl BufRead, is_json: bool) -> anyhow::Result<()> {
        // The lines are already in their format.
        let mut out = Output::new(false);
        output
            .lines()
            .try_for_each(|line| out.print(&(self.restore(&line?, is_json) + "\n")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::containers::model::{NamedFile, Storage};

    #[test]
    fn only_stores_that_differ_are_relocated() {
        let [first, second] = [1, 2].map(|key| {
            let file = |byte| NamedFile {
                storage: Storage::OtherVolume,
                is_indirect: false,
                content: vec![byte],
            };
            Broker {
                files: [("/key".into(), file(key)), ("/key.ca".into(), file(0))].into(),
                ..Broker::default()
            }
        });
        let config = relocate(b"a=/key\nb=/key.ca\n", &second, &first, Path::new("/2")).unwrap();
        assert_eq!(String::from_utf8(config).unwrap(), "a=/2/key\nb=/key.ca\n");
    }

    #[test]
    fn restored_path_is_escaped_only_in_json() {
        let paths = Paths(vec![("/tmp/plan".to_owned(), "/a\"b".to_owned())]);
        assert_eq!(
            [false, true].map(|is_json| paths.restore("/tmp/plan/c", is_json)),
            ["/a\"b/c", "/a\\\"b/c"]
        );
    }

    #[test]
    fn closed_stdin_terminates_the_rehearsal() {
        let root = tempfile::tempdir().unwrap();
        fs::write(root.path().join("run"), "exec sleep 60").unwrap();
        exec::output(Exec::new(["env"]).shell(SUPERVISE, root.path()), exec::TIMEOUT).unwrap();
        assert_eq!(fs::read_to_string(root.path().join("status")).unwrap(), "143");
    }

    #[test]
    fn relocated_store_stays_in_the_directory_of_its_broker() {
        let file = NamedFile {
            storage: Storage::Container,
            is_indirect: false,
            content: Vec::new(),
        };
        let broker = Broker {
            files: [("/a/../../key".into(), file)].into(),
            ..Broker::default()
        };
        let config = relocate(b"a=/a/../../key\n", &broker, &Broker::default(), Path::new("/2")).unwrap();
        assert_eq!(String::from_utf8(config).unwrap(), "a=/2/key\n");
    }
}
