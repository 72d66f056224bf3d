//! Calls of `kubectl`. Objects are passed on stdin, because they can contain secrets.

use std::ops::ControlFlow;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_network::clock::{Clock, pause};
use kraft_bridge_protocol::text::shell_quoted;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::object::{name, reference};
use crate::containers::exec::{self, COMMAND_TIMEOUT, Exec};
use crate::containers::json::{items, text};

const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// A namespace of one cluster. A later `kubectl config use-context` does not affect it.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Kubectl {
    /// Empty without a kubeconfig, as in a pod.
    pub(super) context: String,
    pub(super) namespace: String,
}

/// The object that a wait depends on, and the condition that it has not met.
pub(super) struct Pending(pub(super) String, pub(super) &'static str);

impl Kubectl {
    fn prefix(&self) -> Vec<String> {
        let options = [("context", &self.context), ("namespace", &self.namespace)];
        let given = options.iter().filter(|(_, value)| !value.is_empty());
        let given = given.map(|(option, value)| format!("--{option}={value}"));
        std::iter::once("kubectl".to_owned()).chain(given).collect()
    }

    /// Returns a command line for the operator.
    pub(super) fn advice(&self, arguments: &str) -> String {
        let prefix = self.prefix();
        let mut words = prefix
            .iter()
            .map(|word| word.split('=').map(shell_quoted).join("="));
        format!("`{} {arguments}`", words.join(" "))
    }

    pub(super) fn command(&self, arguments: &[&str]) -> Command {
        Exec::new(self.prefix()).command(arguments)
    }

    /// Returns the prefix that runs commands in a container, as arguments of `wrapper`.
    pub(super) fn exec(&self, pod: &str, container: &str, wrapper: &[&str]) -> Exec {
        let arguments = [&["exec", "-i", pod, "-c", container, "--"], wrapper].concat();
        Exec::new(self.prefix().iter().map(String::as_str).chain(arguments))
    }

    pub(super) fn run(&self, arguments: &[&str]) -> anyhow::Result<String> {
        let output = exec::run(self.command(arguments), &[], COMMAND_TIMEOUT)?;
        Ok(String::from_utf8_lossy(&output).into_owned())
    }

    /// Returns the object with a reference such as `service/kafka`, if it exists.
    pub(super) fn get(&self, reference: &str) -> anyhow::Result<Option<Value>> {
        let output = self.run(&["get", reference, "--ignore-not-found", "-o=json"])?;
        (!output.trim().is_empty())
            .then(|| decode(output.as_bytes()))
            .transpose()
    }

    pub(super) fn list(&self, arguments: &[&str]) -> anyhow::Result<Vec<Value>> {
        let output = self.run(&[&["get", "-o=json"], arguments].concat())?;
        Ok(items(&decode(output.as_bytes())?["items"]).cloned().collect())
    }

    /// Runs a command that reads `body`, and returns the API server's response.
    pub(super) fn send(&self, arguments: &[&str], body: &Value) -> anyhow::Result<Value> {
        let command = self.command(&[arguments, &["-f", "-"]].concat());
        decode(&exec::run(command, body.to_string().as_bytes(), COMMAND_TIMEOUT)?)
    }

    /// Runs `create` or `replace`, and returns the stored object.
    pub(super) fn write(&self, arguments: &[&str], object: &Value) -> anyhow::Result<Value> {
        // Client-side validation downloads the API's schema each time.
        let arguments = [arguments, &["--validate=false", "-o=json"]].concat();
        let mut attempts = 1..5;
        loop {
            match self.send(&arguments, object) {
                // `replace` reads the object's version first, which each change of its status outdates.
                Err(error) if is_status(&error, "Conflict") && attempts.next().is_some() => {}
                result => return result.with_context(|| format!("cannot write {}", reference(object))),
            }
        }
    }

    /// Creates or replaces an object.
    pub(super) fn put(&self, object: &Value) -> anyhow::Result<Value> {
        match self.write(&["create"], object) {
            Err(error) if is_status(&error, "AlreadyExists") => self.write(&["replace"], object),
            result => result,
        }
    }

    /// Starts the deletion of an object, if it exists.
    pub(super) fn delete(&self, arguments: &[&str]) -> anyhow::Result<()> {
        self.run(&[&["delete", "--ignore-not-found", "--wait=false"], arguments].concat())
            .map(drop)
    }

    /// Starts the deletion of this pod, but never of a successor with the same name.
    pub(super) fn delete_pod(&self, pod: &Value, grace_seconds: u64) -> anyhow::Result<()> {
        let path = format!("/api/v1/namespaces/{}/pods/{}", self.namespace, name(pod));
        let options = json!({
            "gracePeriodSeconds": grace_seconds,
            "preconditions": {"uid": pod["metadata"]["uid"]},
        });
        match self.send(&["delete", "--raw", &path], &options) {
            Err(error) if is_status(&error, "Conflict") || is_status(&error, "NotFound") => Ok(()),
            result => result.map(drop),
        }
    }

    /// Repeats `poll` until it has a result. After `timeout`, fails with the warnings about the pending object.
    pub(super) fn wait<T>(
        &self,
        timeout: Duration,
        mut poll: impl FnMut() -> anyhow::Result<ControlFlow<T, Pending>>,
    ) -> anyhow::Result<T> {
        let clock = Clock::start();
        loop {
            match poll()? {
                ControlFlow::Break(result) => return Ok(result),
                ControlFlow::Continue(_) if clock.elapsed() < timeout => pause(POLL_INTERVAL),
                ControlFlow::Continue(Pending(object, condition)) => bail!(
                    "{object} {condition} after {} s; see {}, and run the command again{}",
                    timeout.as_secs(),
                    self.advice(&format!("describe {object}")),
                    self.warnings(&object)
                        .unwrap_or_else(|error| format!("\n{error:#}"))
                ),
            }
        }
    }

    /// Waits until `find` returns no object. `condition` describes one that remains.
    pub(super) fn wait_until_none(
        &self,
        timeout: Duration,
        condition: &'static str,
        find: impl Fn() -> anyhow::Result<Option<Value>>,
    ) -> anyhow::Result<()> {
        let pending = |object: Value| ControlFlow::Continue(Pending(reference(&object), condition));
        self.wait(timeout, || Ok(find()?.map_or(ControlFlow::Break(()), pending)))
    }

    /// Returns the warning events of an object, each after a line break.
    pub(super) fn warnings(&self, reference: &str) -> anyhow::Result<String> {
        let name = reference.rsplit('/').next().unwrap_or(reference);
        let selector = format!("--field-selector=type=Warning,involvedObject.name={name}");
        let events = self.list(&["events", &selector])?;
        let lines = events
            .iter()
            .rev()
            .take(3)
            .map(|event| format!("\n{}", text(&event["message"])));
        Ok(lines.dedup().collect())
    }
}

/// Returns true if the API server has rejected a request for this reason.
fn is_status(error: &anyhow::Error, reason: &str) -> bool {
    format!("{error:#}").contains(&format!("Error from server ({reason})"))
}

fn decode(output: &[u8]) -> anyhow::Result<Value> {
    let object = serde_json::from_slice(output).context("kubectl did not print a JSON object")?;
    Ok(Value::Object(object))
}
