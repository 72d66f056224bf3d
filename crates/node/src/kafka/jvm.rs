//! The JVM of a node: its options, and its comparison before and after a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use itertools::Itertools;
use kraft_bridge_diagnostics::{Code, Finding, Severity};
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::variables::JMX_PORT;

/// Prefixes of the options that each release's start script sets, or that are specific to one release of Java.
#[rustfmt::skip]
pub const RELEASE_SPECIFIC: [&str; 12] = [
    "-Xloggc", "-Xlog:gc", "-XX:+PrintGC", "-XX:+UseGCLog", "-XX:NumberOfGCLog", "-XX:GCLog", "-XX:SharedArchive",
    "-Xbootclasspath/p", "-Djava.ext.dirs", "-Djava.endorsed.dirs", LOG_DIR, "-XX:+IgnoreUnrecognizedVMOptions",
];
/// Prefixes of the options that size the heap.
#[rustfmt::skip]
pub const HEAP_OPTIONS: [&str; 8] = [
    "-Xmx", "-Xms", "-Xmn", "-XX:MaxRAM", "-XX:MinRAM", "-XX:InitialRAM", "-XX:MaxHeapSize", "-XX:InitialHeapSize",
];
/// The tuning that `kafka-run-class.sh` applies by default, in any release.
pub const DEFAULT_TUNING: [&str; 7] = [
    "-XX:+UseG1GC",
    "-XX:MaxGCPauseMillis=20",
    "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent",
    "-XX:+DisableExplicitGC",
    "-XX:MaxInlineLevel=15",
    "-Djava.awt.headless=true",
];
/// The options of JMX that Kafka's scripts apply by default. They have no effect without a port.
pub const DEFAULT_JMX: [&str; 4] = [
    "-Dcom.sun.management.jmxremote",
    "-Dcom.sun.management.jmxremote=true",
    "-Dcom.sun.management.jmxremote.authenticate=false",
    "-Dcom.sun.management.jmxremote.ssl=false",
];
/// Parts of the options that a migration makes obsolete, or whose loss shows in the log files or in a failed start.
#[rustfmt::skip]
const NOT_COMPARED: [&str; 7] = [
    "-Dzookeeper.", "-Djute.", "-Djava.security.auth.login.config", "-Dlog4j", "-Xlog", "-Xshare", "-XX:+UseCompressedOops",
];
/// Parts of the `-XX` options of Java 8 that Java 17 rejects.
#[rustfmt::skip]
pub(crate) const REMOVED: [&str; 7] = ["CMS", "ConcMarkSweep", "ParNew", "PermSize", "GCLog", "+Print", "-Print"];
/// The option that a node gets in Compose, until a rollback restores its original definition.
pub const NO_DNS_CACHE: &str = "-Dsun.net.inetaddr.ttl=0";
/// Prefixes of the options that load an agent.
pub const AGENTS: [&str; 3] = ["-javaagent:", "-agentpath:", "-agentlib:"];
pub(crate) const LOG_DIR: &str = "-Dkafka.logs.dir=";
/// The end of the log directory that Kafka's start script chooses inside the installation.
const LOG_DIR_DEFAULT: &str = "/../logs";

/// The process of a node that runs Apache Kafka.
#[derive(Clone, Default, Serialize, Deserialize, derive_more::Debug)]
#[serde(rename_all = "camelCase")]
pub struct Jvm {
    pub(crate) uid: u32,
    /// The soft limit on open files.
    pub(crate) file_limit: u64,
    /// The options from the environment and the command line; a later one takes precedence. They can contain secrets.
    #[debug(skip)]
    pub(crate) options: Vec<String>,
    /// The files that it logs to, other than stdout and stderr.
    pub log_files: BTreeSet<PathBuf>,
    /// The use of its `server.log`; `None` if it has none.
    #[serde(default)]
    pub(crate) server_log: Option<LogUse>,
}

/// The use of an open log file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum LogUse {
    /// The process has written nothing to it.
    Unwritten,
    /// The process has written to it, but perhaps only warnings, which a start need not have.
    Written,
    /// The process has written to it, and it ends with lines of level INFO.
    Info,
}

/// The differences between two processes of a node that the operator has caused or was told about.
#[derive(Debug, Default)]
pub struct ExpectedChanges {
    /// The options that the operator has removed from the node's service.
    pub removed_options: Vec<String>,
    /// True if the log files move out of the old release, or back into it.
    pub moves_logs: bool,
}

/// Parses a size such as `6G`.
pub fn size_bytes(size: &str) -> Option<u64> {
    let size = size.to_lowercase();
    let mut units = [("k", 10), ("m", 20), ("g", 30), ("", 0)].into_iter();
    units.find_map(|(unit, shift)| {
        size.strip_suffix(unit)?
            .parse::<u64>()
            .ok()?
            .checked_mul(1 << shift)
    })
}

impl Jvm {
    /// Reports what node `id` has lost in the process `next`. `has_own_files` is false if its log files vanish with it.
    pub fn compare(&self, next: &Jvm, id: NodeId, has_own_files: bool) -> Vec<Finding> {
        let finding =
            |key: &str, problem: String| Code::ChangedByRestart.at_key(format!("node {id}"), key, problem);
        let mut findings = Vec::new();
        if next.uid != self.uid {
            let problem = format!("the user id was {}, and is now {}", self.uid, next.uid);
            findings.push(finding("user", problem).with_fix(format!(
                "stop the node, correct its service, and run `chown -R {}` on its data and log directories, which \
                 now have files of the other user. Accept this blocker if the change is intended",
                self.uid
            )));
        }
        if next.file_limit < self.file_limit {
            let problem = format!(
                "the limit on open files was {}, and is now {}",
                self.file_limit, next.file_limit
            );
            findings.push(finding("file-limit", problem));
        }
        findings.extend(self.lost_heap(next).map(|problem| finding("heap", problem)));
        findings.extend(
            self.lost_options(next)
                .into_iter()
                .map(|(name, problem)| finding(&name, problem)),
        );
        if let Some((severity, problem)) = self.lost_logs(next).filter(|_| has_own_files) {
            findings.push(finding("log-files", problem).with_severity(severity));
        }
        findings
    }

    /// Drops what the next process is not expected to have.
    pub fn forget(&mut self, changes: &ExpectedChanges) {
        self.options
            .retain(|option| !changes.removed_options.contains(option));
        if changes.moves_logs {
            let names = self.log_files.iter().filter_map(|path| path.file_name());
            self.log_files = names.map(PathBuf::from).collect();
        }
    }

    fn last(&self, prefixes: &[&str]) -> Option<&str> {
        let mut options = self.options.iter().rev();
        options.find_map(|option| prefixes.iter().find_map(|prefix| option.strip_prefix(prefix)))
    }

    /// Returns the maximum size of the heap with its unit; `None` for the JVM's default.
    fn heap(&self) -> Option<(u64, &'static str)> {
        let bytes = self.last(&["-Xmx", "-XX:MaxHeapSize="]).and_then(size_bytes);
        let percent = || {
            self.last(&["-XX:MaxRAMPercentage="])?
                .split('.')
                .next()?
                .parse()
                .ok()
        };
        bytes
            .map(|it| (it >> 20, " MiB"))
            .or_else(|| Some((percent()?, "% of the memory")))
    }

    fn lost_heap(&self, next: &Jvm) -> Option<String> {
        let (size, unit) = self.heap()?;
        let now = match next.heap() {
            Some((other, other_unit)) if other_unit == unit && other >= size => return None,
            Some((other, other_unit)) => format!("{other}{other_unit}"),
            None => "the JVM's default".to_owned(),
        };
        Some(format!(
            "the maximum heap size was {size}{unit}, and is now {now}"
        ))
    }

    /// Returns the name and the problem of each agent and option that is missing or differs. Values can be secrets.
    fn lost_options(&self, next: &Jvm) -> Vec<(String, String)> {
        let is_compared = |option: &str| {
            !RELEASE_SPECIFIC
                .iter()
                .chain(&HEAP_OPTIONS)
                .chain(&DEFAULT_TUNING)
                .chain([&NO_DNS_CACHE])
                .any(|it| option.starts_with(it))
                && !NOT_COMPARED
                    .iter()
                    .chain(&REMOVED)
                    .any(|part| option.split('=').take(1).any(|name| name.contains(part)))
        };
        let [mut was, now] = [self, next].map(|jvm| {
            let options = jvm.options.iter();
            BTreeMap::from_iter(options.filter_map(|it| identify(it).map(|(id, value)| (id, (value, it)))))
        });
        let has_port = self.last(&[JMX_PORT]).is_some();
        was.retain(|_, (_, option)| {
            is_compared(option) && (has_port || !DEFAULT_JMX.contains(&option.as_str()))
        });
        let lost = was.into_iter().filter_map(|((kind, name), (value, _))| {
            let problem = match now.get(&(kind, name.clone())) {
                Some((other, _)) if *other == value => return None,
                Some(_) => format!("the {kind} {name} has another value"),
                None => format!("the process no longer has the {kind} {name}"),
            };
            Some((name, problem))
        });
        lost.collect()
    }

    fn lost_logs(&self, next: &Jvm) -> Option<(Severity, String)> {
        let lost = |is_kept: &dyn Fn(&Path, &Path) -> bool| {
            let files = self
                .log_files
                .iter()
                .filter(|old| !next.log_files.iter().any(|new| is_kept(old, new)));
            Some(files.map(|path| path.display()).join(", ")).filter(|list| !list.is_empty())
        };
        let has_same_name = |old: &Path, new: &Path| plain_name(old) == plain_name(new);
        if let Some(files) = lost(&has_same_name) {
            let mut problem = format!("the process no longer writes {files}");
            let has_log4j_1 =
                next.last(&["-Dlog4j.configuration="]).is_some() && next.last(&["-Dlog4j2."]).is_none();
            // The JVM writes its GC log without Log4j.
            if has_log4j_1 && next.log_files.iter().all(|it| plain_name(it).ends_with("gc")) {
                problem += "; it has only a Log4j 1 file, and Kafka 4 uses Log4j 2";
            }
            return Some((Severity::Blocker, problem));
        }
        if (self.server_log, next.server_log) == (Some(LogUse::Info), Some(LogUse::Unwritten)) {
            let problem = "the process has written nothing to its server.log; its output may name a missing class of its Log4j file";
            return Some((Severity::Blocker, problem.to_owned()));
        }
        let moved =
            lost(&|old, new| has_same_name(old, new) && (old.is_relative() || old.parent() == new.parent()))?;
        let is_default = self
            .last(&[LOG_DIR])
            .is_some_and(|path| path.ends_with(LOG_DIR_DEFAULT));
        let severity = if is_default {
            Severity::Warning
        } else {
            Severity::Blocker
        };
        let directory = next.log_files.first()?.parent()?.display();
        Some((
            severity,
            format!("the process now logs to {directory}, and no longer to {moved}; LOG_DIR sets that"),
        ))
    }
}

/// Returns the kind and the name of an option, and the part of its value that another installation must have too.
fn identify(option: &str) -> Option<((&'static str, String), &str)> {
    // Kafka's start scripts enable JMX in both forms.
    let (name, value) = option.split_once('=').unwrap_or((option, "true"));
    let value = value.split('/').next()?;
    if let Some(path) = AGENTS.iter().find_map(|prefix| name.strip_prefix(prefix)) {
        return Some((("agent", plain_name(Path::new(path))), value));
    }
    for prefix in ["-XX:+", "-XX:-"] {
        if let Some(flag) = name.strip_prefix(prefix) {
            return Some((("JVM option", format!("-XX:{flag}")), prefix));
        }
    }
    // A container's address changes, and the JVM's default is the current one.
    let is_address = name == "-Djava.rmi.server.hostname" && value.parse::<std::net::IpAddr>().is_ok();
    let is_option = name.starts_with("-D") || name.starts_with("-X");
    (is_option && !is_address).then(|| (("JVM option", name.to_owned()), value))
}

/// Returns a file's name without its version, date and extension.
fn plain_name(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let stem = name.split('.').next().unwrap_or_default();
    stem.trim_end_matches(|it: char| !it.is_alphabetic()).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the keys and severities of the differences. A word that starts with a slash is a log file.
    fn differences(old: &str, new: &str) -> String {
        let [old, new] = [old, new].map(|words| {
            let (files, options): (Vec<_>, _) = words
                .split(' ')
                .map(str::to_owned)
                .partition(|it| it.starts_with('/'));
            let log_files = files.into_iter().map(PathBuf::from).collect();
            Jvm {
                options,
                log_files,
                ..Jvm::default()
            }
        });
        let findings = old.compare(&new, NodeId(1), true);
        assert!(findings.iter().all(|it| !it.problem.contains("made-up")));
        findings
            .iter()
            .map(|it| format!("{:?} {}", it.severity, it.key().unwrap()))
            .join(", ")
    }

    #[test]
    fn server_log_must_be_written_if_it_had_info_lines() {
        let jvm = |path: &str, server_log| Jvm {
            log_files: [path.into()].into(),
            server_log: Some(server_log),
            ..Jvm::default()
        };
        for (before, after, expected) in [
            (LogUse::Info, LogUse::Unwritten, 1),
            (LogUse::Info, LogUse::Written, 0),
            (LogUse::Written, LogUse::Unwritten, 0),
        ] {
            let mut old = jvm("/old/logs/server.log", before);
            old.forget(&ExpectedChanges {
                moves_logs: true,
                ..ExpectedChanges::default()
            });

            let findings = old.compare(&jvm("/var/log/server.log", after), NodeId(1), true);

            assert_eq!(findings.len(), expected, "{before:?}, then {after:?}");
        }
    }

    #[test]
    #[rustfmt::skip]
    fn losses_are_reported_but_not_the_changes_of_an_upgrade() {
        for (old, new, expected) in [
            ("-Xmx6G", "-Xmx1G -XX:MaxHeapSize=6144m", ""),
            ("-Xmx6G", "-Xmx6G -Xmx1G", "Blocker heap"),
            ("-XX:MaxRAMPercentage=75.0", "-Xmx1G", "Blocker heap"),
            ("-javaagent:/a/jmx-0.20.0.jar=7071:/a/x.yml", "-javaagent:/b/jmx-1.0.1.jar=7071:/b/x.yml", ""),
            ("-javaagent:/a/jmx-0.20.0.jar=7071:/a/x.yml", "-javaagent:/a/jmx-0.20.0.jar=7072:/a/x.yml", "Blocker jmx"),
            ("-javaagent:/a/jmx.jar -Dtoken=made-up", "", "Blocker -Dtoken, Blocker jmx"),
            ("-Dcom.sun.management.jmxremote", "-Dcom.sun.management.jmxremote=true", ""),
            ("-Dcom.sun.management.jmxremote.ssl=false", "", ""),
            ("-Dcom.sun.management.jmxremote.ssl=false -Dcom.sun.management.jmxremote.port=1", "-Dcom.sun.management.jmxremote.port=1", "Blocker -Dcom.sun.management.jmxremote.ssl"),
            ("-XX:-UseG1GC -XX:+UseG1GC", "-XX:-UseG1GC -XX:+UseG1GC", ""),
            ("-XX:+UseZGC", "-XX:+UseZGC -XX:-UseZGC", "Blocker -XX:UseZGC"),
            ("-Dtoken=made-up", "-Dtoken=made-up-too", "Blocker -Dtoken"),
            ("-server -XX:+UseParNewGC -XX:+DisableExplicitGC -Xloggc:/a -Dlog4j.configuration=a -Dzookeeper.sasl.client=false", "", ""),
            ("/l/gc.log.0.current /l/server-2026-01-01.log", "/l/gc.log /l/server-2026-01-02.log", ""),
            ("/l/gc.log /l/server.log", "/l/gc.log", "Blocker log-files"),
            ("/l/server.log", "/new/logs/server.log", "Blocker log-files"),
            ("-Dkafka.logs.dir=/old/bin/../logs /old/logs/server.log", "/new/logs/server.log", "Warning log-files"),
        ] {
            assert_eq!(differences(old, new), expected, "{old} -> {new}");
        }
    }
}
