//! Has a node's installed release validate its files. Changes nothing, and the node may be running.

use std::fs::{self, Permissions};
use std::io::{Seek, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use anyhow::{Context, bail};
use itertools::Itertools;
use kraft_bridge_files::user::nearest_existing;
use serde::{Deserialize, Serialize};

use super::ledger::Ledger;
use super::model::{Content, Definition, Software};
use super::service::Resolved;
use crate::kafka::validation::{self, CLASS, CLASS_NAME, Validation};
use crate::kafka::variables::{READ_BY_JAVA, Variables};

/// Validates files with the Kafka, Java, user and variables of a definition.
#[derive(Serialize, Deserialize)]
pub struct Validate {
    /// The node.
    pub definition: Box<Definition>,
    /// The files that its program will read.
    pub files: Vec<Content>,
}

impl Validate {
    pub(super) fn run(self) -> anyhow::Result<Vec<Validation>> {
        let mut definition = self.definition.confirmed()?;
        // Only a start copies the files in the old release.
        if !definition.path(".d").exists() {
            definition.broker.release = None;
        }
        let definition = &definition;
        let Resolved { java, variables, .. } = Resolved::new(definition, &Ledger::read()?)?;
        let user = definition.broker.account.require()?;
        let files = Vec::from_iter(self.files.iter().map(|file| file.0.as_slice()));

        let classes = tempfile::Builder::new()
            .permissions(Permissions::from_mode(0o755))
            .tempdir()?;
        fs::write(classes.path().join(format!("{CLASS_NAME}.class")), CLASS)?;
        let mut input = tempfile::tempfile()?;
        input.write_all(validation::input(&files).as_bytes())?;
        input.rewind()?;

        let class_path = format!(
            "{}:{}",
            classes.path().display(),
            class_path(definition, &variables)?
        );
        let passed = variables
            .iter()
            .filter(|(name, _)| !READ_BY_JAVA.contains(&name.as_str()));
        // Kafka's user may control the runtime and the plugins, so the JVM must not get root's ids or variables.
        let output = Command::new(&java)
            .args(validation::jvm_options(&variables))
            .args(["-cp", &class_path, CLASS_NAME])
            .env_clear()
            .envs(passed)
            .current_dir(nearest_existing(definition.directory()))
            .uid(user.uid)
            .gid(user.gid)
            .stdin(input)
            .output()
            .with_context(|| format!("cannot run {}", java.display()))?;
        let output = [output.stdout, output.stderr].concat();
        Ok(validation::results(&files, &String::from_utf8_lossy(&output)))
    }
}

/// Returns the class path with which the node starts.
fn class_path(definition: &Definition, variables: &Variables) -> anyhow::Result<String> {
    Ok(match &definition.software {
        Software::Old => definition.broker.class_path.clone(),
        Software::Release(archive) => {
            let libs = archive.home().join("libs/*").display().to_string();
            let plugins = variables.get("CLASSPATH").filter(|plugins| !plugins.is_empty());
            plugins.into_iter().chain([&libs]).join(":")
        }
        Software::Bridge(_) => bail!("the node does not run Apache Kafka"),
    })
}
