//! The files that the brokers start with after a revert. The operator may edit them to fix blockers.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use anyhow::{bail, ensure};
use kraft_bridge_config::Properties;
use kraft_bridge_config::keys::AUTHORIZER_CLASS_NAME;
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_files::private::FILE_MODE;
use kraft_bridge_node::task::revert::exports;
use kraft_bridge_plan::generate::{BrokerFile, revert_config};
use kraft_bridge_plan::{Node, Plan, Stage};

use super::{Revert, files};

/// Prefixes of the keys that the written data, or its checks, depend on.
const FIXED_KEYS: [&str; 7] = [
    AUTHORIZER_CLASS_NAME,
    "authorizer.zookeeper.url",
    "broker.id",
    "log.dir",
    "password.encoder.",
    "unclean.leader.election.enable",
    "zookeeper.connect",
];

impl Revert<'_> {
    /// Returns the file of every broker in `plan`.
    pub(super) fn configs(&self, plan: &Plan) -> Vec<PathBuf> {
        let brokers = plan.manifest.brokers();
        brokers.map(|node| plan.config(node, self.stage())).collect()
    }

    /// Writes the missing files for a newer release than the source.
    pub(super) fn write_configs(&self) -> anyhow::Result<()> {
        let (plan, stage) = (self.plan, self.stage());
        for node in plan.manifest.brokers().filter(|_| stage != Stage::Original) {
            let (original, path) = (plan.config(node, Stage::Original), plan.config(node, stage));
            let file = BrokerFile::load(
                &original,
                plan.existing_zookeeper_jaas().as_deref(),
                &plan.view_of(node),
            )?;
            let content = revert_config(&file, &plan.manifest, self.release)?.to_bytes();
            match if_exists(fs::read(&path)).map_err(FileError::at(&path, "read"))? {
                None => atomic_file::write_new(&path, &content)?,
                Some(existing) => ensure!(
                    existing == content || modified(&original)? <= modified(&path)?,
                    "{} was edited, but the broker will start with {}; make the change there, or delete that file \
                     to have it written again",
                    original.display(),
                    path.display()
                ),
            }
        }
        Ok(())
    }

    /// Keeps a copy of each file as it is when the data is written.
    pub(super) fn keep_configs(&self) -> anyhow::Result<()> {
        for node in self.plan.manifest.brokers() {
            let content = files::read(&self.plan.config(node, self.stage()))?;
            atomic_file::replace_with_mode(&self.copy(node), &content, FILE_MODE)?;
        }
        Ok(())
    }

    /// Fails if a file no longer fits the written data. Other edits can be what a broker needs to start.
    pub(in crate::apply) fn check_configs(&self) -> anyhow::Result<()> {
        for node in self.plan.manifest.brokers() {
            let (path, copy) = (self.plan.config(node, self.stage()), self.copy(node));
            let load = |file| Properties::load(file, &self.plan.view_of(node));
            if let Some(key) = changed_key(&load(&copy)?, &load(&path)?) {
                bail!(
                    "{}: {key} has changed since the data was written for it; restore the value in {}",
                    path.display(),
                    copy.display()
                );
            }
        }
        Ok(())
    }

    fn copy(&self, node: &Node) -> PathBuf {
        let name = self.stage().file_name(node.form);
        exports(self.plan, true).join(format!("node-{}.{name}", node.id))
    }
}

fn changed_key<'a>(before: &'a Properties, after: &'a Properties) -> Option<&'a str> {
    let is_fixed =
        |key: &str| FIXED_KEYS.iter().any(|prefix| key.starts_with(prefix)) && !key.ends_with("timeout.ms");
    let mut keys = before
        .with_prefix("")
        .chain(after.with_prefix(""))
        .map(|(key, _)| key);
    keys.find(|key| is_fixed(key) && before.get(key) != after.get(key))
}

fn modified(path: &Path) -> Result<SystemTime, FileError> {
    let time = fs::metadata(path).and_then(|file| file.modified());
    time.map_err(FileError::at(path, "stat"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_keys_that_the_data_depends_on_are_fixed() {
        let file = |text: &str| Properties::decode(Path::new("f.properties"), text.as_bytes()).unwrap();
        let before = file("zookeeper.connect=a:1");
        for (after, expected) in [
            (
                "zookeeper.connect=a:1\nzookeeper.connection.timeout.ms=1\nnum.io.threads=2",
                None,
            ),
            ("zookeeper.connect=a:1/other", Some("zookeeper.connect")),
            ("zookeeper.connect=a:1\nlog.dirs=/other", Some("log.dirs")),
        ] {
            assert_eq!(changed_key(&before, &file(after)), expected);
        }
    }
}
