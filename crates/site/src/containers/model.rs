//! The containers of a plan, and the workloads of its nodes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_plan::{Plan, Program, Stage};
use kraft_bridge_protocol::NodeId;
use serde::{Deserialize, Serialize};

use super::template::Declared;
use super::users::DeclaredUser;
use super::{Images, compose, kubernetes};

/// The mount point of a dedicated controller's volume. Its metadata log is in the subdirectory `data`.
pub const CONTROLLER_VOLUME: &str = "/var/lib/kafka-controller";

/// The content of `PLAN/containers/deployment.json`. It contains secrets.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Deployment {
    /// The project or the set.
    pub location: Location,
    /// The images of the programs.
    pub images: Images,
    /// The brokers as they ran before the migration.
    pub brokers: BTreeMap<NodeId, Broker>,
}

/// The platform, with the brokers' definitions from before the migration.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Location {
    /// A Docker Compose project.
    Compose(compose::Project),
    /// A Kubernetes StatefulSet.
    StatefulSet(kubernetes::StatefulSet),
}

/// A broker as it ran before the migration.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Broker {
    /// The name of its service or pod.
    pub name: String,
    /// The image in its definition.
    pub(crate) image: String,
    pub(crate) user: User,
    /// The limits for `user`; `None` if it starts as root in Compose, and in a plan of version 0.3.0.
    pub(crate) declared_user: Option<DeclaredUser>,
    /// Its `log.dirs`, as paths in the container.
    pub(crate) log_dirs: Vec<PathBuf>,
    /// Its JVM options in the variables of Kafka's start script, and the other variables that it may read.
    pub(crate) environment: BTreeMap<String, String>,
    /// The facts that can confirm `environment` and `files`; `None` in a plan of version 0.3.0.
    pub(crate) declared: Option<Declared>,
    /// The files that its configuration and its options name.
    pub files: BTreeMap<PathBuf, NamedFile>,
    /// The stores that its configuration names, but that it runs without.
    pub(crate) unused_stores: Vec<PathBuf>,
    /// The result of its own definition.
    pub(crate) origin: Origin,
}

/// The result of starting a broker's own definition.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Origin {
    /// The directory that has Kafka's `bin`; `None` if the image has no start script.
    pub(crate) home: Option<PathBuf>,
    /// The version in the name of Kafka's core jar; `None` if that was not found.
    pub(crate) version: Option<String>,
    pub(crate) settings: BTreeMap<String, String>,
    /// False if the settings would differ in a new container.
    pub(crate) is_repeatable: bool,
    /// True if kraft-bridge wrote the definition.
    pub(crate) is_generated: bool,
}

/// A file in a broker's container.
#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct NamedFile {
    pub(crate) storage: Storage,
    /// True if a variable or another file names it, and not the configuration itself.
    pub(crate) is_indirect: bool,
    /// The bytes of the file.
    #[serde(with = "hex")]
    pub content: Vec<u8>,
}

/// The place where a container's file is stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Storage {
    /// The image, the writable layer, or a volume that is removed with the container.
    Container,
    /// A lasting volume with a log directory, which no other node mounts.
    DataVolume,
    /// Any other lasting volume.
    OtherVolume,
}

/// The identity of a process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct User {
    pub(crate) uid: u32,
    pub(crate) gid: u32,
    pub(crate) groups: Vec<u32>,
}

impl User {
    /// Returns `UID:GID`.
    pub(super) fn owner(&self) -> String {
        format!("{}:{}", self.uid, self.gid)
    }

    pub(super) fn supplementary_groups(&self) -> impl Iterator<Item = u32> {
        self.groups.iter().copied().filter(|group| *group != self.gid)
    }
}

/// A plan with its containers.
#[derive(Clone, Copy)]
pub struct Cluster<'a> {
    /// The plan.
    pub(crate) plan: &'a Plan,
    /// Its containers.
    pub(crate) deployment: &'a Deployment,
    /// The time that a container has to stop or to be created.
    pub(crate) timeout: Duration,
}

/// The program, image and files of a node's container. It contains secrets.
#[derive(Clone, PartialEq, Eq)]
pub struct Workload {
    pub(crate) node: NodeId,
    /// False for a dedicated controller, which gets the networks and other mounts of [`Cluster::template`].
    pub(crate) is_broker: bool,
    /// The software to run.
    pub(crate) program: Program,
    pub(crate) stage: Stage,
    /// True if the broker's own definition, with its image's entrypoint, would run the same.
    pub(crate) is_original: bool,
    /// True if it is to get its ordinary definition. A node that has one keeps it for the final stage anyway.
    pub(crate) hands_over: bool,
    pub(crate) image: String,
    pub(crate) user: User,
    /// The content of its properties file.
    pub(crate) config: Vec<u8>,
    /// The variables that the program needs, such as `KAFKA_HEAP_OPTS` and `LOG_DIR`.
    pub(crate) environment: BTreeMap<String, String>,
    /// The files that it needs and that are on no volume, such as stores that the old entrypoint copied.
    pub(crate) files: BTreeMap<PathBuf, Vec<u8>>,
}
