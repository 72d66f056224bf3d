//! Chooses the Java runtime of a node, and tries its options.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::user::User;

use super::environment::starts_with_any;
use super::ledger::Ledger;
use super::model::{Broker, Definition, Software};
use crate::kafka::jvm::HEAP_OPTIONS;

/// The directories that contain the runtimes of packages and of archives.
const LOCATIONS: [&str; 6] = [
    "/usr/lib/jvm",
    "/usr/lib64/jvm",
    "/usr/java",
    "/usr/local",
    "/opt",
    "/opt/java",
];
/// The package managers, and their packages of Java 17.
const PACKAGES: [(&str, &str); 4] = [
    ("apt-get", "openjdk-17-jre-headless"),
    ("dnf", "java-17-openjdk-headless"),
    ("yum", "java-17-openjdk-headless"),
    ("zypper", "java-17-openjdk-headless"),
];
/// Prefixes of the options with which a trial would take the memory or the files of the running broker.
#[rustfmt::skip]
const NOT_TRIED: [&str; 9] = [
    "-Xlog", "-Xrun", "-XX:+AlwaysPreTouch", "-XX:+UseLargePages", "-XX:StartFlightRecording", "-XX:ArchiveClassesAtExit",
    "-XX:SoftMaxHeapSize", "-XX:MinHeapSize", "-XX:LogFile",
];
/// The runtime that Kafka's scripts use by default.
const DEFAULT: &str = "/usr/bin/java";

/// Returns the path of `java` for a node: the broker's own if it is recent enough, or else the oldest that is. A
/// broker on another host can only prefer one of the runtimes that root has installed here.
pub(super) fn choose(definition: &Definition, ledger: &Ledger) -> anyhow::Result<PathBuf> {
    // A controller that version 0.3.0 has started here keeps its runtime.
    let has_run = |java: &PathBuf| {
        let home = java.ancestors().nth(2).filter(|_| java.ends_with("bin/java"));
        home.is_some_and(|home| ledger.has_generated(&definition.unit, "JAVA_HOME", &home.to_string_lossy()))
    };
    let own = Some(own(&definition.broker)).filter(|java| definition.is_beside_broker() || has_run(java));
    let required = match &definition.software {
        Software::Release(archive) if archive.version().0 >= 4 => 17,
        Software::Release(_) => 8,
        Software::Old => return own.context("a controller cannot run the installation of another host"),
        Software::Bridge(_) => return Ok(own.unwrap_or(DEFAULT.into())),
    };
    let mut owners = vec![0];
    if let Some(own) = own {
        if feature_release(&own) >= Some(required) {
            return Ok(own);
        }
        if let Some(user) = definition.broker.account.find()? {
            owners.push(user.uid);
        }
    }
    let best = best_installed(required, &owners, &definition.broker.runtime);
    let default = Some(PathBuf::from(DEFAULT)).filter(|java| feature_release(java) >= Some(required));
    best.or(default).with_context(|| {
        format!(
            "Java {required} or later is not installed; {}",
            installation_hint()
        )
    })
}

/// Returns a launcher in [`LOCATIONS`] that has at least the `required` release and belongs to the `owners`: one that
/// leads to the `preferred` runtime, or else the oldest.
fn best_installed(required: u32, owners: &[u32], preferred: &Path) -> Option<PathBuf> {
    let homes = LOCATIONS.iter().flat_map(fs::read_dir).flatten().flatten();
    let launchers = homes.map(|home| home.path().join("bin/java"));
    // The owner of the home or of `bin` could replace the launcher.
    let is_owned = |path: &Path| path.metadata().is_ok_and(|file| owners.contains(&file.uid()));
    let trusted = launchers.filter(|java| java.ancestors().take(3).all(is_owned));
    let suitable = trusted.filter_map(|java| {
        let release = feature_release(&java)?;
        (release >= required).then_some((release, java))
    });
    let best = suitable.min_by_key(|(release, java)| {
        let is_preferred = java.canonicalize().is_ok_and(|runtime| runtime == preferred);
        // A short name with the release, such as `jre-17`, is a link that survives updates.
        let names_release = java.to_string_lossy().contains(&release.to_string());
        (
            !is_preferred,
            *release,
            !names_release,
            java.as_os_str().len(),
            java.clone(),
        )
    });
    best.map(|(_, java)| java)
}

/// Returns the instruction for installing Java on this host.
fn installation_hint() -> String {
    let known = PACKAGES
        .iter()
        .find(|(tool, _)| Path::new("/usr/bin").join(tool).exists());
    match known {
        Some((tool, package)) => format!("run `{tool} install {package}`"),
        None => "unpack one in /opt".to_owned(),
    }
}

/// Returns the path of the runtime that a broker ran with. Installing another one can redirect `/usr/bin/java`.
pub(super) fn own(broker: &Broker) -> PathBuf {
    let is_redirected =
        broker.runtime.exists() && feature_release(&broker.launcher) != feature_release(&broker.runtime);
    if is_redirected {
        broker.runtime.clone()
    } else {
        broker.launcher.clone()
    }
}

/// Returns the feature release of a runtime; `None` if it does not exist. Some packages of Java 8 do not state it.
pub(super) fn feature_release(java: &Path) -> Option<u32> {
    let java = java.canonicalize().ok()?;
    let files = java.ancestors().skip(2).take(2).map(|home| home.join("release"));
    let text = String::from_iter(files.filter(|file| file.is_file()).flat_map(fs::read_to_string));
    let stated = text
        .lines()
        .find_map(|line| crate::kafka::java_release(line.strip_prefix("JAVA_VERSION=\"")?));
    stated.or(Some(8))
}

/// Fails unless `java` starts as `user` with those `options` that a JVM can reject. It loads no agent.
pub(super) fn try_options<'a>(
    java: &Path,
    user: &User,
    options: impl Iterator<Item = &'a str>,
) -> anyhow::Result<()> {
    let tried = options.filter(|option| {
        starts_with_any(option, &["-X", "-d64", "-Djava.ext.dirs", "-Djava.endorsed.dirs"])
            && !starts_with_any(option, &HEAP_OPTIONS)
            && !starts_with_any(option, &NOT_TRIED)
    });
    let mut command = Command::new(java);
    command
        .args(tried)
        .args(["-Xmx256m", "-XX:-UsePerfData", "-version"]);
    // Kafka's user may control the runtime and the options, so the JVM must not get root's ids or variables.
    command
        .env_clear()
        .current_dir("/")
        .uid(user.uid)
        .gid(user.gid)
        .stdin(Stdio::null());
    let output = command
        .output()
        .with_context(|| format!("cannot run {}", java.display()))?;
    ensure!(
        output.status.success(),
        "{} does not start with the broker's options: {}. Set the variable that has the option in the broker's unit, \
         without it. Then run `systemctl daemon-reload` and `kraft-bridge plan --refresh PLAN`",
        java.display(),
        failure_reason(output)
    );
    Ok(())
}

/// Returns the output of a JVM that did not start, on one line and without the launcher's generic errors.
fn failure_reason(output: Output) -> String {
    let bytes = [output.stdout, output.stderr].concat();
    let text = String::from_utf8_lossy(&bytes);
    text.lines().filter(|line| !line.starts_with("Error: ")).join(" ")
}
