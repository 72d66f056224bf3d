//! Reads, validates and replaces the project's Compose files.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_files::atomic_file::{self, FileError, if_exists};
use kraft_bridge_files::private::FILE_MODE;
use serde_json::Value;

use super::{Project, broker_services, definition, extends, text};
use crate::containers::Cluster;
use crate::containers::exec::{COMMAND_TIMEOUT, output};
use crate::containers::json::entries;
use crate::containers::yaml;
use crate::files::create_directories;
use crate::files::read_optional;

/// The subdirectory of the originals that receives the files after each edit.
const LAST_WRITTEN: &str = "last-written";

/// An edit of the Compose files. Variables and relative paths are not resolved.
pub(super) struct ComposeFiles<'a> {
    pub(super) project: &'a Project,
    pub(super) texts: Vec<String>,
    /// The content of `texts`.
    decoded: Vec<Value>,
    /// The documents that mean the same as `texts`, but may have expanded `extends`.
    unedited: Vec<Value>,
    pub(super) documents: Vec<Value>,
}

/// The order in which files are replaced. Later files override earlier ones, so the last is the first to hold a
/// node, and the last to release it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WriteOrder {
    BaseFirst,
    OverrideFirst,
}

impl Project {
    pub(super) fn read(&self) -> anyhow::Result<ComposeFiles<'_>> {
        self.read_from(&self.files)
    }

    /// Reads the files for an edit of a cluster's brokers, which first get their whole definitions.
    pub(super) fn edit(&self, cluster: &Cluster<'_>) -> anyhow::Result<ComposeFiles<'_>> {
        let mut files = self.read()?;
        for document in &mut files.documents {
            extends::expand(document, &broker_services(cluster), &self.directory)?;
        }
        files.unedited.clone_from(&files.documents);
        Ok(files)
    }

    /// Returns the documents after this plan's last edit; none before its first.
    pub(super) fn last_written(&self) -> anyhow::Result<Vec<Value>> {
        let paths = self
            .last_written_paths()
            .into_iter()
            .take_while(|path| path.exists());
        Ok(self.read_from(&paths.collect_vec())?.documents)
    }

    fn original_paths(&self) -> Vec<PathBuf> {
        self.copies_in(&self.originals)
    }

    pub(super) fn last_written_paths(&self) -> Vec<PathBuf> {
        self.copies_in(&self.originals.join(LAST_WRITTEN))
    }

    fn read_from(&self, paths: &[PathBuf]) -> anyhow::Result<ComposeFiles<'_>> {
        let (mut texts, mut documents) = (Vec::new(), Vec::new());
        for path in paths {
            let text = fs::read_to_string(path).map_err(FileError::at(path, "read"))?;
            let document =
                yaml::decode(&text).with_context(|| format!("cannot decode {}", path.display()))?;
            for key in ["services", "volumes"] {
                ensure!(
                    document[key].is_object() || document[key].is_null(),
                    "{}: `{key}` must be a mapping",
                    path.display()
                );
            }
            documents.push(document);
            texts.push(text);
        }
        Ok(ComposeFiles {
            project: self,
            texts,
            decoded: documents.clone(),
            unedited: documents.clone(),
            documents,
        })
    }

    /// Returns the model that Compose builds from `files`. It contains secrets.
    pub(super) fn resolve(&self, files: &[PathBuf]) -> anyhow::Result<Value> {
        let mut command = self.compose(files);
        command.args(["--profile", "*", "config", "--format", "json"]);
        serde_json::from_str(&output(command, COMMAND_TIMEOUT)?)
            .context("cannot decode `docker compose config`")
    }

    /// Like [`Project::resolve`], for other contents of the files.
    pub(super) fn resolve_texts(&self, texts: &[String]) -> anyhow::Result<Value> {
        let mut drafts = Vec::new();
        for text in texts {
            let mut draft = tempfile::NamedTempFile::new().context("cannot create a temporary file")?;
            draft
                .write_all(text.as_bytes())
                .map_err(FileError::at(draft.path(), "write"))?;
            drafts.push(draft);
        }
        let paths = drafts.iter().map(|draft| draft.path().to_owned()).collect_vec();
        self.resolve(&paths).context("Compose rejects the edited files")
    }

    /// Returns the documents as they were before `service` became managed or was removed.
    pub(super) fn saved(&self, service: &str) -> anyhow::Result<Option<Vec<Value>>> {
        let path = self.saved_path(service)?;
        let content = read_optional(&path)?;
        let documents = content
            .map(|content| serde_json::from_slice(&content))
            .transpose();
        documents.with_context(|| format!("cannot decode {}", path.display()))
    }

    fn saved_path(&self, service: &str) -> anyhow::Result<PathBuf> {
        Ok(self.private_directory()?.join(format!("before-{service}.json")))
    }

    /// Returns the path of the copy of each file. Files in different directories may have the same name.
    fn copies_in(&self, directory: &Path) -> Vec<PathBuf> {
        let names = self.files.iter().map(|path| path.file_name().unwrap_or_default());
        let are_unique = names.clone().all_unique();
        let prefix = |index| {
            if are_unique {
                String::new()
            } else {
                format!("{index}-")
            }
        };
        names
            .enumerate()
            .map(|(index, name)| directory.join(format!("{}{}", prefix(index), name.display())))
            .collect()
    }
}

impl ComposeFiles<'_> {
    /// Returns the parts of a service's definition, one for each file that has one.
    pub(super) fn parts(&self, service: &str) -> impl Iterator<Item = &Value> {
        self.documents
            .iter()
            .map(move |document| &document["services"][service])
            .filter(|part| part.is_object())
    }

    pub(super) fn defines(&self, service: &str) -> bool {
        self.parts(service).next().is_some()
    }

    /// Returns the documents that define a service. Each gets every change, because a plain `up` may read only one.
    pub(super) fn defining(&mut self, service: &str) -> impl Iterator<Item = &mut Value> {
        self.documents
            .iter_mut()
            .filter(move |document| document["services"][service].is_object())
    }

    pub(super) fn parts_mut(&mut self, service: &str) -> impl Iterator<Item = &mut Value> {
        self.defining(service)
            .map(move |document| &mut document["services"][service])
    }

    /// Calls `edit` with each part of a service's definition, and the same part in the `saved` documents.
    pub(super) fn edit_from(&mut self, saved: &[Value], service: &str, edit: impl Fn(&mut Value, &Value)) {
        for (document, own) in self.documents.iter_mut().zip(saved) {
            if document["services"][service].is_object() {
                edit(&mut document["services"][service], &own["services"][service]);
            }
        }
    }

    pub(super) fn is_managed(&self, service: &str) -> bool {
        self.parts(service).any(definition::is_managed)
    }

    /// Saves the documents for [`Project::saved`].
    pub(super) fn save(&self, service: &str) -> anyhow::Result<()> {
        let content = serde_json::to_vec_pretty(&self.documents)?;
        let path = self.project.saved_path(service)?;
        Ok(atomic_file::replace_with_mode(&path, &content, FILE_MODE)?)
    }

    /// Returns true if a service has an ordinary definition in KRaft mode, which may be held.
    pub(super) fn is_handed_over(&self, service: &str) -> bool {
        // The owner may have moved the variables. Any edit fails if Compose rejects the files.
        let resolved = || {
            self.project
                .resolve(&self.project.files)
                .is_ok_and(|it| definition::is_handed_over(&it["services"][service]))
        };
        self.parts(service).any(definition::is_handed_over)
            || (self.parts(service).any(|it| !it["env_file"].is_null()) && resolved())
    }

    /// Returns the documents with the owner's definition of a broker in ZooKeeper mode.
    pub(super) fn before_migration(&self, service: &str) -> anyhow::Result<Vec<Value>> {
        let is_changed = self.is_managed(service) || self.is_handed_over(service);
        Ok(self
            .project
            .saved(service)?
            .filter(|_| is_changed)
            .unwrap_or_else(|| self.unedited.clone()))
    }

    /// Returns the texts before this plan's first edit.
    pub(super) fn original_texts(&self) -> Result<Vec<String>, FileError> {
        let read = |(path, text): (&PathBuf, &String)| {
            Ok(if_exists(fs::read_to_string(path))
                .map_err(FileError::at(path, "read"))?
                .unwrap_or_else(|| text.clone()))
        };
        self.project
            .original_paths()
            .iter()
            .zip(&self.texts)
            .map(read)
            .collect()
    }

    /// Returns the documents before this plan's first edit.
    pub(super) fn originals(&self) -> anyhow::Result<Vec<Value>> {
        self.original_texts()?
            .iter()
            .map(|text| yaml::decode(text))
            .collect()
    }

    pub(super) fn new_texts(&self) -> anyhow::Result<Vec<String>> {
        let mut texts = self.texts.clone();
        for (index, (text, original)) in texts.iter_mut().zip(self.original_texts()?).enumerate() {
            if self.documents[index] != self.decoded[index] {
                *text = text::rewrite(text, &original, &self.documents[index])?;
            }
        }
        Ok(texts)
    }

    /// Returns the new texts, if Compose accepts them and reads the services that were not edited as before.
    pub(super) fn render(&self) -> anyhow::Result<Vec<String>> {
        for directory in self.project.files.iter().map(|it| atomic_file::parent(it)) {
            rustix::fs::access(directory, rustix::fs::Access::WRITE_OK).with_context(|| {
                format!(
                    "cannot write to {}; run kraft-bridge as its owner",
                    directory.display()
                )
            })?;
        }
        let texts = self.new_texts()?;
        let after = self.project.resolve_texts(&texts)?;
        for (name, before) in entries(&self.project.resolve(&self.project.files)?["services"]) {
            let mut pairs = self.documents.iter().zip(&self.unedited);
            let is_edited = pairs.any(|(new, old)| new["services"][name] != old["services"][name]);
            ensure!(
                is_edited || after["services"][name] == *before,
                "the edit would also change service {name}; write its definition without `extends` and aliases"
            );
        }
        Ok(texts)
    }

    /// Replaces each edited file atomically. The first edit saves the originals.
    pub(super) fn write(self, order: WriteOrder) -> anyhow::Result<()> {
        if self.documents == self.unedited {
            return Ok(());
        }
        let texts = self.render()?;
        self.project.private_directory()?;
        create_directories(&self.project.originals.join(LAST_WRITTEN))?;
        for (path, text) in self.project.original_paths().iter().zip(&self.texts) {
            if !path.exists() {
                atomic_file::replace_with_mode(path, text.as_bytes(), FILE_MODE)?;
            }
        }
        ensure!(
            self.project.read()?.texts == self.texts,
            "a Compose file was edited during this step; run the command again"
        );
        let mut changed = (0..texts.len())
            .filter(|index| texts[*index] != self.texts[*index])
            .collect_vec();
        if order == WriteOrder::OverrideFirst {
            changed.reverse();
        }
        for index in changed {
            atomic_file::replace(&self.project.files[index], texts[index].as_bytes())?;
        }
        for (path, text) in self.project.last_written_paths().iter().zip(&texts) {
            atomic_file::replace_with_mode(path, text.as_bytes(), FILE_MODE)?;
        }
        Ok(())
    }
}
