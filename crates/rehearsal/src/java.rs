//! The target Kafka's jars, the Java runtime, and the command that starts a node.

use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::{KafkaVersion, ReleaseLine};
use kraft_bridge_node::kafka::variables::READ_BY_JAVA;
use kraft_bridge_node::kafka::{apache_version, jar_version, java_release};

use super::inspector;
use super::process::Process;
use super::scratch::Scratch;

/// Options for fast startup and low memory use. Without perf data, the JVM writes nothing to `/tmp`.
const JVM_OPTIONS: [&str; 5] = [
    "-Xmx512m",
    "-XX:+UseSerialGC",
    "-XX:TieredStopAtLevel=1",
    "-XX:+ExitOnOutOfMemoryError",
    "-XX:-UsePerfData",
];

const LOG4J_1: &str = "log4j.rootLogger=INFO, out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.layout=org.apache.log4j.PatternLayout
log4j.appender.out.layout.ConversionPattern=[%d] %p %m%n
log4j.logger.state.change.logger=WARN
";
const LOG4J_2: &str = "rootLogger.level=INFO
rootLogger.appenderRef.out.ref=out
appender.out.type=Console
appender.out.name=out
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=[%d] %p %m%n
logger.changes.name=state.change.logger
logger.changes.level=WARN
";
/// A Kerberos configuration in which no KDC can be found.
const KRB5_CONF: &str = "[libdefaults]\ndns_lookup_kdc = false\ndns_lookup_realm = false\n";

/// A Kafka installation, and a Java runtime that can run it.
pub struct Installation {
    /// The version in the name of Kafka's core jar, such as `4.4.0`.
    pub(super) version: String,
    /// The release of Apache Kafka that it corresponds to.
    pub(super) line: ReleaseLine,
    libs: PathBuf,
    java: PathBuf,
}

/// Creates the commands that start the JVMs of one rehearsal.
pub(super) struct Launcher {
    /// The version of Kafka.
    pub(super) version: String,
    pub(super) line: ReleaseLine,
    java: PathBuf,
    arguments: Vec<OsString>,
}

impl Installation {
    /// Finds the jars in `home/libs`, and `java` in `JAVA_HOME` or on the `PATH`.
    ///
    /// # Errors
    ///
    /// Fails if either is missing, or too old for the `oldest` release.
    pub fn find(home: &Path, oldest: ReleaseLine) -> anyhow::Result<Installation> {
        let (libs, release) = (home.join("libs"), format!("{}.{}", oldest.0, oldest.1));
        let fix = format!("pass the directory of Kafka {release} as --kafka-home");
        let entries = fs::read_dir(&libs).and_then(Iterator::collect::<Result<Vec<_>, _>>);
        let entries = entries.with_context(|| format!("cannot read {}; {fix}", libs.display()))?;
        let mut versions = entries
            .iter()
            .filter_map(|entry| jar_version(entry.file_name().to_str()?));
        let version = versions.next();
        let version =
            version.with_context(|| format!("{} has no kafka_2.13-VERSION.jar; {fix}", libs.display()))?;
        let line = apache_version(&version).map(KafkaVersion::line);
        let line = line.filter(|line| *line >= oldest).with_context(|| {
            format!(
                "{} contains Kafka {version}, but the plan is for Kafka {release}; {fix}",
                libs.display()
            )
        })?;
        // Kafka 3 also runs on Java 8, which ignores jdk.net.hosts.file.
        let required = if line >= (4, 0) { 17 } else { 11 };
        let java = find_java(required)?;
        Ok(Installation {
            version,
            line,
            libs,
            java,
        })
    }

    /// Returns true for Kafka 3.9.
    pub(super) fn is_bridge(&self) -> bool {
        self.line == Release::V3_9.line()
    }

    /// Writes the JVM's own files to `scratch`. `options` precede the options that isolate the JVM, which therefore win.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written.
    pub(super) fn launcher(
        &self,
        scratch: &Scratch,
        hosts: &str,
        options: Vec<String>,
        mut class_path: OsString,
    ) -> anyhow::Result<Launcher> {
        let options = options.into_iter().chain(JVM_OPTIONS.map(str::to_owned));
        let mut arguments: Vec<OsString> = options.map(OsString::from).collect();
        let mut push = |option: &str, path: &Path| {
            let mut argument = OsString::from(option);
            argument.push(path);
            arguments.push(argument);
        };
        for (option, name, content) in [
            ("-Djdk.net.hosts.file=", "hosts", hosts),
            ("-Djava.security.krb5.conf=", "krb5.conf", KRB5_CONF),
            ("-Dlog4j.configuration=file:", "log4j.properties", LOG4J_1),
            ("-Dlog4j2.configurationFile=", "log4j2.properties", LOG4J_2),
        ] {
            push(option, &scratch.write(name, content)?);
        }
        push("-Djava.io.tmpdir=", &scratch.work());
        push("-XX:ErrorFile=", &scratch.work().join("crash-%p.log"));
        // As in Kafka's scripts, CLASSPATH comes first.
        if !class_path.is_empty() {
            class_path.push(":");
        }
        class_path.push(self.libs.join("*"));
        class_path.push(":");
        class_path.push(scratch.write("inspector.jar", inspector::JAR)?);
        arguments.extend(["-cp".into(), class_path]);
        Ok(Launcher {
            version: self.version.clone(),
            line: self.line,
            java: self.java.clone(),
            arguments,
        })
    }
}

impl Launcher {
    /// Returns the command that runs a main class with these files as its arguments.
    pub(super) fn command(&self, class: &str, files: &[&Path]) -> Command {
        let mut command = Process::command(&self.java);
        command.args(&self.arguments).arg(class).args(files);
        for variable in READ_BY_JAVA {
            command.env_remove(variable);
        }
        command
    }
}

fn find_java(required: u32) -> anyhow::Result<PathBuf> {
    let java = kraft_bridge_node::kafka::java();
    let (name, fix) = (
        java.display(),
        format!("set JAVA_HOME to Java {required} or later"),
    );
    let mut command = Command::new(&java);
    for variable in READ_BY_JAVA {
        command.env_remove(variable);
    }
    let output = command.arg("-version").output();
    let output = output.with_context(|| format!("cannot run {name}; {fix}"))?;
    let found = java_version(&String::from_utf8_lossy(&output.stderr));
    let found = found.with_context(|| format!("`{name} -version` printed no version; {fix}"))?;
    ensure!(
        found >= required,
        "{name} is Java {found}, which is too old; {fix}"
    );
    Ok(java)
}

/// Returns the feature release in the output of `java -version`.
fn java_version(output: &str) -> Option<u32> {
    java_release(output.split_once(" version \"")?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn java_version_is_parsed_in_both_schemes() {
        assert_eq!(java_version("openjdk version \"17.0.15\" 2025-04-15"), Some(17));
        assert_eq!(java_version("java version \"1.8.0_452\""), Some(8));
        assert_eq!(java_version("openjdk version \"25-ea\""), Some(25));
        assert_eq!(java_version("not found"), None);
    }

    #[test]
    fn missing_or_older_kafka_is_rejected() {
        let home = tempfile::tempdir().unwrap();
        let error = || {
            Installation::find(home.path(), Release::V4_1.line())
                .err()
                .unwrap()
                .to_string()
        };
        assert!(error().starts_with("cannot read"), "{}", error());
        fs::create_dir(home.path().join("libs")).unwrap();
        fs::write(home.path().join("libs/kafka-clients-4.1.0.jar"), "").unwrap();
        assert!(error().contains("has no kafka_2.13-VERSION.jar"), "{}", error());
        fs::write(home.path().join("libs/kafka_2.13-4.0.2.jar"), "").unwrap();
        let expected = "contains Kafka 4.0.2, but the plan is for Kafka 4.1";
        assert!(error().contains(expected), "{}", error());
        fs::remove_file(home.path().join("libs/kafka_2.13-4.0.2.jar")).unwrap();
        fs::write(home.path().join("libs/kafka_2.13-7.9.0-ccs.jar"), "").unwrap();
        assert!(error().contains("7.9.0-ccs, but the plan"), "{}", error());
    }
}
