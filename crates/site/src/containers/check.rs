//! Checks from a new container that a workload can start. One script does that; only the validation of files needs a JVM.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_node::kafka::classes::required_classes;
use kraft_bridge_node::kafka::validation::{self, Validation};
use kraft_bridge_node::kafka::variables::{READ_BY_JAVA, Variables};
use kraft_bridge_node::kafka::{Settings, apache_version, jar_version};
use kraft_bridge_plan::{Program, quoted};
use kraft_bridge_protocol::properties;
use kraft_bridge_protocol::text::shell_quoted;

use super::workload::{CONFIG, FIND_START_SCRIPT};
use super::{Broker, Cluster, Exec, Workload, references, variables};

/// Defines the checks, and prints the three lines of a [`KafkaInstallation`].
const SCRIPT: &str = include_str!("check.sh");
/// The packages of Kafka and Java. The checks of the plan know which of their classes a release has.
const BUILT_IN_PACKAGES: [&str; 3] = ["org.apache.kafka.", "kafka.", "com.sun."];

/// The Kafka in an image. Each part is `None` if it was not found.
pub(super) struct KafkaInstallation {
    /// The directory that has `bin` with the start script.
    pub(super) home: Option<PathBuf>,
    /// The directory of the jars.
    pub(super) libs: Option<PathBuf>,
    /// The version in the name of the core jar.
    pub(super) version: Option<String>,
}

/// Returns a description of what the workload starts. Changes nothing, and the node may be running.
///
/// # Errors
///
/// Fails with every reason that it would not start.
pub(super) fn check_workload(cluster: &Cluster<'_>, workload: &Workload) -> anyhow::Result<String> {
    let Workload {
        node, program, image, ..
    } = workload;
    let (subject, broker) = (
        format!("{program} on node {node} in the image {image}"),
        &*cluster.confirmed_template(*node),
    );
    let check = || {
        let checks = checks(broker, workload)?;
        run(
            &cluster.platform().trial(cluster, workload)?.exec,
            &workload.environment_script(),
            &checks,
        )
    };
    let (found, mut problems) = check().with_context(|| format!("cannot check {subject}"))?;
    if let Some(problem) = release_problem(&found, *program, cluster.plan.manifest.release, broker) {
        problems.insert(0, format!("{problem}; {}", cluster.image_fix(*program)));
    }
    ensure!(problems.is_empty(), "{subject}:\n  {}", problems.join("\n  "));
    Ok(subject)
}

/// Has Kafka validate the files of `workloads`, which have the same node and the same program.
///
/// # Errors
///
/// Fails if the container cannot be created.
pub(super) fn validate_workloads(
    cluster: &Cluster<'_>,
    workloads: &[Workload],
) -> anyhow::Result<Vec<Validation>> {
    let trial = cluster.platform().trial(cluster, &workloads[0])?;
    let files = Vec::from_iter(workloads.iter().map(|workload| workload.config.as_slice()));
    let call = validation_call(&workloads[0].environment, &files);
    let (_, output) = run(&trial.exec, &workloads[0].environment_script(), &call)?;
    Ok(validation::results(&files, &output.join("\n")))
}

/// Returns the call of `run_class` in [`SCRIPT`].
fn validation_call(environment: &Variables, files: &[&[u8]]) -> String {
    let class: String = validation::CLASS
        .iter()
        .map(|byte| format!("\\{byte:03o}"))
        .collect();
    let options = validation::jvm_options(environment).into_iter().map(shell_quoted);
    format!(
        "unset {}\nrun_class {} '{class}' {} <<'END'\n{}END",
        READ_BY_JAVA.join(" "),
        validation::CLASS_NAME,
        options.format(" "),
        validation::input(files)
    )
}

/// Finds Kafka in `home`, or else where a start would.
pub(super) fn installation(exec: &Exec, home: Option<&Path>) -> anyhow::Result<KafkaInstallation> {
    let variables = home.map(|home| format!("KAFKA_HOME={}", quoted(home)));
    Ok(run(exec, &variables.unwrap_or_default(), "")?.0)
}

/// Returns the installation, and the problems that `checks` print.
fn run(exec: &Exec, variables: &str, checks: &str) -> anyhow::Result<(KafkaInstallation, Vec<String>)> {
    let output = exec.script(&[variables, FIND_START_SCRIPT, SCRIPT, checks, "printf end"].join("\n"))?;
    let output = String::from_utf8_lossy(&output);
    let output = output
        .strip_suffix("end")
        .context("the container's output is incomplete; run the command again")?;
    let mut lines = output.lines();
    let mut next = || lines.next().filter(|line| !line.is_empty());
    let found = KafkaInstallation {
        home: next().map(PathBuf::from),
        libs: next().map(PathBuf::from),
        version: next().and_then(jar_version),
    };
    Ok((found, lines.map(str::to_owned).collect()))
}

/// Returns the calls of the functions in [`SCRIPT`].
fn checks(broker: &Broker, workload: &Workload) -> anyhow::Result<String> {
    let settings = properties::decode(&workload.config).context("its configuration file is invalid")?;
    let mut calls = vec![
        format!("check_user {}", workload.user.uid),
        format!("check_file {CONFIG}"),
    ];
    if workload.is_broker {
        for path in &broker.log_dirs {
            calls.push(format!("check_data {} {}", quoted(path), workload.node));
        }
    }
    for path in required_files(broker, workload, &settings) {
        calls.push(format!("check_file {}", quoted(&path)));
    }
    if workload.program != Program::KraftBridge {
        calls.push("check_runtime".to_owned());
        let jmx = workload.environment.get(variables::JMX);
        let passwords = jmx
            .and_then(|options| variables::option(options, "-Dcom.sun.management.jmxremote.password.file="));
        calls.extend(passwords.map(|path| format!("check_private {}", shell_quoted(path))));
        for (key, class, path) in required_classes(&settings) {
            if !BUILT_IN_PACKAGES.iter().any(|package| class.starts_with(package)) {
                let entry = format!("{}.class", class.replace('.', "/"));
                calls.push(format!(
                    "check_class {}",
                    [key, &class, &entry, &path].map(shell_quoted).join(" ")
                ));
            }
        }
    }
    Ok(calls.join("\n"))
}

/// Returns the files that the broker had, and the stores that have been added to the plan since.
fn required_files(broker: &Broker, workload: &Workload, settings: &Settings) -> BTreeSet<PathBuf> {
    let mut paths = references::stores(settings);
    paths.retain(|path| !broker.unused_stores.contains(path));
    let named = references::paths(settings.values());
    // A file that only a removed setting names is no longer needed.
    let is_needed = |path: &&PathBuf| named.contains(*path) || broker.files[*path].is_indirect;
    paths.extend(broker.files.keys().filter(is_needed).cloned());
    paths.extend(workload.files.keys().cloned());
    paths
}

/// Compares the installation with the release that the program stands for.
fn release_problem(
    found: &KafkaInstallation,
    program: Program,
    target: Release,
    broker: &Broker,
) -> Option<String> {
    let version = found.version.as_deref().and_then(apache_version);
    let is_at_least = |release: ZkRelease| {
        let found = version
            .and_then(|KafkaVersion(major, minor, patch)| format!("{major}.{minor}.{patch}").parse().ok());
        found.is_some_and(|found: ZkRelease| found.line() == release.line() && found >= release)
    };
    let (expected, is_expected) = match program {
        Program::KraftBridge => return None,
        _ if found.home.is_none() => {
            return Some(
                "kafka-server-start.sh is neither in $KAFKA_HOME/bin, /opt/kafka/bin nor the PATH".to_owned(),
            );
        }
        // A tag such as `latest` may have moved.
        Program::KafkaOld => (
            broker.origin.version.clone()?,
            found.version == broker.origin.version,
        ),
        Program::KafkaNew => (
            target.to_string(),
            version.is_some_and(|it| it.line().min(Release::NEWEST.line()) == target.line()),
        ),
        Program::KafkaBridge => (ZkRelease::NEWEST.to_string(), is_at_least(ZkRelease::NEWEST)),
        Program::KafkaRevert(release) => (release.to_string(), is_at_least(release)),
    };
    let actual = found.version.as_deref().unwrap_or("of an unknown release");
    (!is_expected).then(|| format!("the image has Kafka {actual}, but the plan needs {expected}"))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn image_must_have_the_release_of_the_program() {
        let mut broker = Broker::default();
        broker.origin.version = Some("2.8.1".to_owned());
        for (program, accepted, rejected) in [
            (Program::KafkaOld, "2.8.1", "3.9.2"),
            (Program::KafkaNew, "8.1.0-ccs", "4.0.1"),
            (Program::KafkaBridge, "7.9.0-ccs", "4.1.0"),
            (Program::KafkaRevert("3.4.1".parse().unwrap()), "3.4.1", "3.4.0"),
        ] {
            let has_problem = |version: &str| {
                let found = KafkaInstallation {
                    home: Some("/usr".into()),
                    libs: None,
                    version: Some(version.to_owned()),
                };
                release_problem(&found, program, Release::V4_1, &broker).is_some()
            };
            assert_eq!([accepted, rejected].map(has_problem), [false, true], "{program}");
        }
    }

    #[test]
    fn script_reports_only_what_is_missing() {
        let home = tempfile::tempdir().unwrap();
        let path = |name: &str| home.path().join(name);
        ["bin", "libs", "plugins"]
            .map(path)
            .iter()
            .try_for_each(fs::create_dir)
            .unwrap();
        symlink("/bin/sh", path("bin/kafka-server-start.sh")).unwrap();
        fs::write(path("libs/kafka_2.13-4.4.0.jar"), "").unwrap();
        fs::write(path("plugins/a.jar"), "\0a/B.class\0").unwrap();
        fs::write(path("meta.properties"), "broker.id=12\n").unwrap();
        let variables = format!(
            "cd {}; KAFKA_HOME=$PWD CLASSPATH='x:plugins/*'",
            quoted(home.path())
        );
        for (call, problems) in [
            ("check_data . 12", 0),
            ("check_data . 1", 1),
            ("check_data bin 12", 1),
            ("check_file meta.properties", 0),
            ("check_file bin", 1),
            ("check_class key a.B a/B.class ''", 0),
            ("check_class key a.C a/C.class ''", 1),
        ] {
            let (found, lines) = run(&Exec::new(["env"]), &variables, call).unwrap();
            assert_eq!(
                (found.version.as_deref(), lines.len()),
                (Some("4.4.0"), problems),
                "{call}: {lines:?}"
            );
        }
    }
}
