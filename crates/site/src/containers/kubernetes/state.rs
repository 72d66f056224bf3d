//! The programs that the pods of a set are to run. The state is an annotation of the pod template, so each pod also
//! records the state that it was created from.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use itertools::Itertools;
use kraft_bridge_config::Properties;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::StatefulSet;
use super::hand_over::is_handed_over;
use super::object::name;
use crate::containers::json::text;
use crate::containers::workload::CONFIG;
use crate::containers::{CONTROLLER_VOLUME, Cluster, User, Workload};

pub(super) const ANNOTATION: &str = "kraft-bridge/state";
pub(super) const ENVIRONMENT: &str = "/etc/kraft-bridge/environment";
/// The key that a pod gets in place of a file that only other pods have.
pub(super) const EMPTY_KEY: &str = "empty";

/// The state of one set. It contains no secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct State {
    /// True once a run has reached its goal.
    pub(super) is_finished: bool,
    /// The image that was started last. Its container has the original name and the resource requests.
    pub(super) image: String,
    pub(super) pods: BTreeMap<String, Assignment>,
}

/// The program of one pod.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Assignment {
    /// True if the pod idles instead.
    pub(super) is_held: bool,
    pub(super) is_original: bool,
    pub(super) image: String,
    pub(super) user: User,
    pub(super) command: Vec<String>,
    /// A port that the program listens on.
    pub(super) port: Option<u16>,
    /// The Secret with its files, whose name depends on their content.
    pub(super) secret: String,
    /// The key in the Secret of each file.
    pub(super) files: BTreeMap<PathBuf, String>,
    /// The names of the variables in [`ENVIRONMENT`].
    pub(super) variables: Vec<String>,
}

impl State {
    /// Reads the state of a pod or a pod template. Returns `None` if kraft-bridge did not define it.
    pub(super) fn of(object: &Value) -> anyhow::Result<Option<State>> {
        let annotation = object["metadata"]["annotations"][ANNOTATION].as_str();
        let state = annotation.map(serde_json::from_str).transpose();
        state.with_context(|| format!("the pod annotation {ANNOTATION} is invalid; undo the change to it"))
    }

    /// Returns one assignment for each image, in the order of the containers.
    pub(super) fn per_image(&self) -> impl Iterator<Item = &Assignment> {
        let sorted = self
            .pods
            .values()
            .sorted_by_key(|pod| (pod.image != self.image, &pod.image));
        sorted.dedup_by(|a, b| a.image == b.image)
    }

    /// Returns the name of the container with `image`.
    pub(super) fn container(&self, original: &str, image: &str) -> String {
        match self.per_image().position(|pod| pod.image == image) {
            None | Some(0) => original.to_owned(),
            Some(index) => format!("{original}-standby-{index}"),
        }
    }
}

impl Assignment {
    /// Reads the assignment that a pod was created with.
    pub(super) fn of(pod: &Value) -> anyhow::Result<Option<Assignment>> {
        Ok(State::of(pod)?.and_then(|mut state| state.pods.remove(name(pod))))
    }

    /// Returns true if `pod` need not be replaced for this assignment.
    pub(super) fn is_met_by(&self, pod: &Value) -> anyhow::Result<bool> {
        let Some(state) = State::of(pod)? else {
            return Ok(self.is_original && !self.is_held && !is_handed_over(pod));
        };
        Ok(state.pods.get(name(pod)).is_some_and(|own| {
            let is_same = own.secret == self.secret && own.image == self.image && own.command == self.command;
            own.is_held == self.is_held && (is_same || own.is_original && self.is_original)
        }))
    }
}

impl StatefulSet {
    /// Returns the assignment that runs `workload`, and its Secret.
    pub(super) fn assign(
        &self,
        cluster: &Cluster<'_>,
        workload: &Workload,
    ) -> anyhow::Result<(Assignment, Value)> {
        let script = workload.environment_script();
        let own = [
            (
                Path::new(CONFIG),
                "server.properties".to_owned(),
                workload.config.as_slice(),
            ),
            (
                Path::new(ENVIRONMENT),
                "environment".to_owned(),
                script.as_bytes(),
            ),
        ];
        let others = workload.files.iter().enumerate();
        let others = others
            .map(|(index, (path, content))| (path.as_path(), format!("file-{index}"), content.as_slice()));
        let (mut data, mut files) = (json!({EMPTY_KEY: ""}), BTreeMap::new());
        for (path, key, content) in others.chain(own) {
            data[&key] = BASE64_STANDARD.encode(content).into();
            files.insert(path.to_owned(), key);
        }
        // The name is committed. With the uid, it does not allow guessing a password.
        let digest = Sha256::digest(format!(
            "{}{files:?}{data}",
            text(&self.original["metadata"]["uid"])
        ));
        let (_, pod) = self.locate(cluster, workload.node)?;
        let node = cluster.plan.manifest.node(workload.node);
        let advertised = node.and_then(|node| node.broker.as_ref().or(node.controller.as_ref()));
        let config = Properties::decode(Path::new(CONFIG), &workload.config)?;
        let assignment = Assignment {
            is_held: false,
            is_original: workload.is_original,
            image: workload.image.clone(),
            user: workload.user.clone(),
            command: workload.command(Path::new(CONFIG), &controller_bundle()),
            port: advertised.and_then(|endpoint| listening_port(config.get("listeners"), endpoint.port)),
            secret: format!("{pod}-{}", hex::encode(&digest[..6])),
            files,
            variables: workload.environment.keys().cloned().collect(),
        };
        let secret = self.secret(&assignment.secret, "files", &data);
        Ok((assignment, secret))
    }
}

/// Returns the directory of the bundle on a controller's claim, where an evicted controller finds it again.
pub(super) fn controller_bundle() -> PathBuf {
    Path::new(CONTROLLER_VOLUME).join("bundle")
}

/// Returns a port that the kubelet can probe, preferably the `advertised` one.
fn listening_port(listeners: Option<&str>, advertised: u16) -> Option<u16> {
    let Some(listeners) = listeners else {
        return Some(advertised);
    };
    let addresses = listeners
        .split(',')
        .filter_map(|listener| listener.trim().rsplit_once(':'));
    let reachable = addresses.filter(|(host, _)| !host.ends_with("//localhost") && !host.contains("//127."));
    reachable
        .filter_map(|(_, port)| port.parse().ok())
        .find_or_first(|&port| port == advertised)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn probed_port_is_one_that_the_node_binds() {
        let listeners = Some("LOCAL://localhost:9091, A://:9092,B://0.0.0.0:9094");
        assert_eq!(listening_port(listeners, 9094), Some(9094));
        assert_eq!(listening_port(listeners, 31090), Some(9092));
    }
}
