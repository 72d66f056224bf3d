//! Reads and modifies znodes directly, bypassing Kafka.

use anyhow::{Context, ensure};

use crate::tools::{Call, Tool, Tools, WITNESS};

/// A client for the znodes under a connect string.
#[derive(Clone, Debug)]
pub struct Znodes {
    connect: String,
    jvm_arguments: Vec<String>,
}

impl Znodes {
    /// Creates a client for a connect string, which may include a chroot.
    pub fn new(connect: impl Into<String>) -> Znodes {
        Znodes {
            connect: connect.into(),
            jvm_arguments: Vec::new(),
        }
    }

    /// Sets the JVM arguments with which the client authenticates.
    #[must_use]
    pub(crate) fn with_jvm_arguments(mut self, arguments: &[String]) -> Znodes {
        self.jvm_arguments = arguments.to_vec();
        self
    }

    /// Returns the ACL of each znode, as in `sasl:kafka:cdrwa world:anyone:r`.
    ///
    /// # Errors
    ///
    /// Fails if a znode does not exist or the client may not read it.
    pub fn acls(&self, paths: &[String]) -> anyhow::Result<Vec<String>> {
        let words = ["acls"].into_iter().chain(paths.iter().map(String::as_str));
        let output = self.run(&words.collect::<Vec<_>>())?;
        Ok(output.lines().map(str::to_owned).collect())
    }

    /// Returns a znode's data as text, or an empty string if it has none.
    ///
    /// # Errors
    ///
    /// Fails if the znode does not exist.
    pub fn get(&self, path: &str) -> anyhow::Result<String> {
        Ok(self.run(&["get", path])?.trim_end_matches('\n').to_owned())
    }

    /// Returns the cluster id.
    ///
    /// # Errors
    ///
    /// Fails if `/cluster/id` is missing or malformed.
    pub fn cluster_id(&self) -> anyhow::Result<String> {
        let znode: serde_json::Value = serde_json::from_str(&self.get("/cluster/id")?)?;
        Ok(znode["id"].as_str().context("/cluster/id has no id")?.to_owned())
    }

    /// Returns the sorted names of a znode's children.
    ///
    /// # Errors
    ///
    /// Fails if the znode does not exist.
    pub fn children(&self, path: &str) -> anyhow::Result<Vec<String>> {
        let output = self.run(&["children", path])?;
        let names = output.lines().filter(|name| !name.is_empty());
        Ok(names.map(str::to_owned).collect())
    }

    /// Returns one tab-separated line per partition: topic, partition, leader, leader epoch and ISR.
    ///
    /// # Errors
    ///
    /// Fails if a state znode is missing or malformed.
    pub fn states(&self) -> anyhow::Result<String> {
        self.run(&["states"])
    }

    /// Creates a persistent znode with an open ACL, and its parents.
    ///
    /// # Errors
    ///
    /// Fails if the znode already exists.
    pub fn create(&self, path: &str, text: &str) -> anyhow::Result<()> {
        self.run(&["create", path, text]).map(drop)
    }

    /// Overwrites a znode's data, regardless of its version.
    ///
    /// # Errors
    ///
    /// Fails if the znode does not exist.
    pub fn set(&self, path: &str, text: &str) -> anyhow::Result<()> {
        self.run(&["set", path, text]).map(drop)
    }

    /// Replaces `from` with `to` in a znode's data.
    ///
    /// # Errors
    ///
    /// Fails if the znode does not exist or does not contain `from`, as when its layout is not the expected
    /// one.
    pub fn replace(&self, path: &str, from: &str, to: &str) -> anyhow::Result<()> {
        let text = self.get(path)?;
        ensure!(text.contains(from), "{path} does not contain {from:?}: {text}");
        self.set(path, &text.replace(from, to))
    }

    /// Deletes a znode recursively.
    ///
    /// # Errors
    ///
    /// Fails if ZooKeeper rejects the deletion.
    pub fn delete(&self, path: &str) -> anyhow::Result<()> {
        self.run(&["delete", path]).map(drop)
    }

    fn run(&self, words: &[&str]) -> anyhow::Result<String> {
        let call = Call::new(Tool::Znodes, &self.connect);
        let call = words.iter().fold(call, |call, word| call.and(*word));
        let arguments = self.jvm_arguments.iter().cloned();
        let tools = arguments.fold(Tools::new(WITNESS)?, Tools::with_jvm_argument);
        Ok(tools.run(&[call])?.concat())
    }
}
