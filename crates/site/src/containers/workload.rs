//! Decides what a node's container runs.
//!
//! Until the hand-over, a node starts with Kafka's own script. An image's entrypoint would render another file, and format an empty
//! directory if the volume were missing.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_files::atomic_file::FileError;
use kraft_bridge_migration::revert::ZkRelease;
use kraft_bridge_plan::{Program, Stage, quoted};
use kraft_bridge_protocol::text::shell_quoted;
use kraft_bridge_protocol::{NodeId, properties};

use super::model::Storage;
use super::template::is_own_path;
use super::transfer::Files;
use super::{Broker, CONTROLLER_VOLUME, Cluster, Location, Workload, bundle, variables};

/// A script that does nothing until SIGTERM, which process 1 ignores unless it has a handler.
pub(super) const HOLD: &str = "trap 'exit 0' TERM INT; while :; do sleep 3600 & wait $!; done";
/// A script that sets `start` to Kafka's start script. Confluent's has no extension.
pub(super) const FIND_START_SCRIPT: &str = "start=$(PATH=${KAFKA_HOME:-/opt/kafka}/bin:/opt/bitnami/kafka/bin:$PATH; \
    command -v kafka-server-start.sh || command -v kafka-server-start)";
/// A script that sets `kafka` to the id of the container's Kafka process. With a shared process namespace, only the
/// mount namespace identifies the container.
pub(super) const FIND_KAFKA: &str = r"kafka=; for p in /proc/[0-9]*; do
  [ $p/ns/mnt -ef /proc/self/ns/mnt ] && tr '\0' '\n' <$p/cmdline | grep -qx '[a-z.]*[.][A-Za-z]*Kafka' && kafka=${p##*/}
done";
/// The path at which both platforms mount [`Workload::config`].
pub(super) const CONFIG: &str = "/etc/kraft-bridge/server.properties";
/// The path of the plan's JAAS file in the container of a kraft-bridge controller.
const ZOOKEEPER_JAAS: &str = "/etc/kraft-bridge-jaas.conf";
/// The size of the largest file that is copied to a pod, in bytes. A Secret holds 1 MiB.
const SECRET_FILE_SIZE_MAX: usize = 256 * 1024;

impl<'a> Cluster<'a> {
    /// Returns the broker whose user, networks and mounts a node gets: itself, or else the first one.
    pub(crate) fn template(&self, node: NodeId) -> &'a Broker {
        self.template_entry(node).1
    }

    /// Returns the directories with a node's data.
    pub(super) fn log_dirs(&self, node: NodeId) -> Vec<PathBuf> {
        let broker = self.deployment.brokers.get(&node);
        broker.map_or(vec![CONTROLLER_VOLUME.into()], |it| it.log_dirs.clone())
    }

    pub(super) fn template_entry(&self, node: NodeId) -> (&'a NodeId, &'a Broker) {
        let brokers = &self.deployment.brokers;
        brokers
            .get_key_value(&node)
            .or(brokers.first_key_value())
            .expect("a deployment has a broker")
    }

    /// Returns the workload that runs `program` with the plan's file for `stage`.
    ///
    /// # Errors
    ///
    /// Fails if that file cannot be read, or the program has no image.
    pub(crate) fn workload(&self, node: NodeId, program: Program, stage: Stage) -> anyhow::Result<Workload> {
        let read = |path: &Path| fs::read(path).map_err(FileError::at(path, "read"));
        let planned = self
            .plan
            .manifest
            .node(node)
            .with_context(|| format!("the plan has no node {node}"))?;
        let config = read(&self.plan.config(planned, stage))?;
        let broker = &*self.confirmed_template(node);
        let is_broker = self.deployment.brokers.contains_key(&node);
        let mut files = self.copied_files(broker, is_broker);
        if let (Program::KraftBridge, Some(jaas)) = (program, self.plan.existing_zookeeper_jaas()) {
            files.insert(ZOOKEEPER_JAAS.into(), read(&jaas)?);
        }
        let is_rendered =
            properties::decode(&config).is_ok_and(|settings| settings == broker.origin.settings);
        let mut environment = environment(broker, program, is_broker);
        if self.platform().has_host_network() {
            if !is_broker {
                variables::close_ports(&mut environment);
            }
        } else if !matches!(self.deployment.location, Location::StatefulSet(_)) {
            variables::disable_dns_cache(&mut environment);
        }
        Ok(Workload {
            node,
            is_broker,
            program,
            stage,
            is_original: program == Program::KafkaOld && broker.origin.is_repeatable && is_rendered,
            hands_over: false,
            image: self.image(broker, program)?,
            user: broker.user.clone(),
            config,
            environment,
            files,
        })
    }

    /// Returns the workload that a broker ran before the migration.
    pub(super) fn original_workload(&self, broker: NodeId) -> anyhow::Result<Workload> {
        self.workload(broker, Program::KafkaOld, Stage::Original)
    }

    /// Returns the workload that a node runs at the end, on Apache Kafka.
    pub(super) fn final_workload(&self, node: NodeId) -> anyhow::Result<Workload> {
        self.workload(node, Program::KafkaNew, Stage::Final)
    }

    fn image(&self, broker: &Broker, program: Program) -> anyhow::Result<String> {
        let (images, target) = (&self.deployment.images, self.plan.manifest.release);
        let release = match program {
            Program::KafkaOld => return Ok(broker.image.clone()),
            Program::KafkaNew | Program::KraftBridge => return Ok(images.target(target)),
            Program::KafkaBridge => ZkRelease::NEWEST,
            Program::KafkaRevert(release) => release,
        };
        if release.line() == target.line() {
            return Ok(images.target(target));
        }
        images.other(release.into()).with_context(|| {
            format!(
                "the plan has no image of Kafka {release}; {}",
                self.image_fix(program)
            )
        })
    }

    /// Returns the instruction that gives a program another image.
    pub(super) fn image_fix(&self, program: Program) -> String {
        let release = match program {
            Program::KafkaOld => return "restore the image that the broker ran".to_owned(),
            Program::KafkaNew | Program::KraftBridge => None,
            Program::KafkaBridge => Some(ZkRelease::NEWEST),
            Program::KafkaRevert(release) => Some(release),
        };
        let release = release.filter(|release| release.line() != self.plan.manifest.release.line());
        let prefix = release.map(|release| format!("{release}=")).unwrap_or_default();
        format!(
            "choose an image with `kraft-bridge plan --refresh {} --image {prefix}IMAGE`",
            quoted(&self.plan.path)
        )
    }

    /// Returns the files of `broker` that the new container would lack. The check reports those that are too large.
    fn copied_files(&self, broker: &Broker, has_data_volumes: bool) -> Files {
        let has_limit = matches!(self.deployment.location, Location::StatefulSet(_));
        let lacking = broker.files.iter().filter(|(_, file)| match file.storage {
            Storage::Container => true,
            Storage::DataVolume => !has_data_volumes,
            Storage::OtherVolume => false,
        });
        lacking
            .filter(|(path, _)| !is_own_path(path))
            .filter(|(_, file)| !has_limit || file.content.len() <= SECRET_FILE_SIZE_MAX)
            .map(|(path, file)| (path.clone(), file.content.clone()))
            .collect()
    }
}

fn environment(broker: &Broker, program: Program, is_broker: bool) -> BTreeMap<String, String> {
    let mut environment = variables::for_node(&broker.environment, is_broker);
    if program != Program::KafkaOld {
        variables::modernize(&mut environment);
    }
    match (program, &broker.origin.home) {
        (Program::KafkaOld, Some(home)) => {
            environment.insert("KAFKA_HOME".to_owned(), home.display().to_string())
        }
        (Program::KraftBridge, _) => environment.insert("RUST_LOG".to_owned(), "info".to_owned()),
        _ => None,
    };
    environment
}

impl Workload {
    /// Returns the arguments that run the program, given the container's paths of its file and of the bundle.
    pub(super) fn command(&self, config: &Path, bundle: &Path) -> Vec<String> {
        if self.program != Program::KraftBridge {
            let script = format!(
                r#"{FIND_START_SCRIPT}; exec "${{start:-kafka-server-start.sh}}" {}"#,
                quoted(config)
            );
            return vec!["sh".to_owned(), "-c".to_owned(), script];
        }
        let mut command = bundle::command(bundle);
        command.extend(["serve".to_owned(), format!("--config={}", config.display())]);
        if self.files.contains_key(Path::new(ZOOKEEPER_JAAS)) {
            command.push(format!("--zookeeper-jaas={ZOOKEEPER_JAAS}"));
        }
        command
    }

    /// Returns the shell commands that export the variables.
    pub(super) fn environment_script(&self) -> String {
        let variables = self.environment.iter();
        variables
            .map(|(name, value)| format!("export {name}={}\n", shell_quoted(value)))
            .join("")
    }
}

/// Returns the shell command that runs `arguments`.
pub(super) fn command_line(arguments: &[String]) -> String {
    arguments.iter().map(|word| shell_quoted(word)).join(" ")
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;
    use crate::containers::Exec;

    #[test]
    fn command_runs_the_brokers_start_script_with_its_variables() {
        let home = tempfile::tempdir().unwrap();
        let config = home.path().join("it's a file");
        fs::create_dir(home.path().join("bin")).unwrap();
        symlink("/bin/sh", home.path().join("bin/kafka-server-start.sh")).unwrap();
        fs::write(&config, r#"printf %s "$PASSWORD""#).unwrap();
        let mut broker = Broker::default();
        broker.origin.home = Some(home.path().to_owned());
        broker.environment = [("PASSWORD".to_owned(), "a'$b\n".to_owned())].into();
        let workload = Workload {
            node: NodeId(1),
            is_broker: true,
            program: Program::KafkaOld,
            stage: Stage::Original,
            is_original: false,
            hands_over: false,
            environment: environment(&broker, Program::KafkaOld, true),
            image: broker.image,
            user: broker.user,
            config: Vec::new(),
            files: Files::new(),
        };
        let command = workload.command(&config, Path::new("/bundle"));

        let output = Exec::new(["env"]).script(&(workload.environment_script() + &command_line(&command)));

        assert_eq!(output.unwrap(), b"a'$b\n");
    }
}
