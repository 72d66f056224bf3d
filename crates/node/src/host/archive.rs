//! A binary release of Apache Kafka, as a `.tgz` file.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use flate2::read::GzDecoder;
use kraft_bridge_files::atomic_file::{FileError, if_exists, sibling};
use kraft_bridge_metadata::version::KafkaVersion;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha512};

use crate::kafka::jar_version;

pub(super) const START_SCRIPT: &str = "bin/kafka-server-start.sh";

/// An archive that was read completely.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Archive {
    /// Its absolute path on the operator's host.
    pub path: PathBuf,
    /// The name of Kafka's core jar without the extension, such as `kafka_2.13-4.4.0`.
    pub(super) name: String,
    pub(super) version: (u16, u16, u16),
    pub(super) unpacked_bytes: u64,
    /// The directory that contains `bin` and `libs`.
    pub(super) top: PathBuf,
    pub(super) sha512: String,
    /// Its files, relative to that directory.
    pub(super) files: Vec<PathBuf>,
}

/// A reader that hashes the bytes that it returns.
struct Hashed<R> {
    reader: R,
    hasher: Sha512,
}

impl Archive {
    /// Reads an archive, and compares it with an adjacent `.sha512` file if there is one.
    ///
    /// # Errors
    ///
    /// Fails if it is unreadable, damaged, or not a binary release.
    pub fn open(path: &Path) -> anyhow::Result<Archive> {
        let file = File::open(path).map_err(FileError::at(path, "open"))?;
        let mut file = Hashed::new(file);
        // A wrong digest explains a malformed archive, so it is reported first.
        let listed = list(&mut file);
        let sha512 = file.finish()?;
        verify_checksum(path, &sha512)?;
        let archive = listed.and_then(|entries| describe(&entries)).with_context(|| {
            format!(
                "{} is not a binary release of Apache Kafka, such as kafka_2.13-4.4.0.tgz",
                path.display()
            )
        })?;
        Ok(Archive {
            path: std::path::absolute(path)?,
            sha512,
            ..archive
        })
    }

    /// Returns Kafka's version.
    pub fn version(&self) -> KafkaVersion {
        KafkaVersion(self.version.0, self.version.1, self.version.2)
    }

    /// Returns the directory that it is installed in.
    pub fn home(&self) -> PathBuf {
        Path::new("/opt").join(&self.name)
    }

    /// Returns true if it is installed, and fails if its directory has other content.
    pub(super) fn is_installed(&self) -> anyhow::Result<bool> {
        let home = self.home();
        let required = self
            .files
            .iter()
            .filter(|file| file.starts_with("libs") || file.ends_with(START_SCRIPT));
        for file in required {
            ensure!(
                !home.exists() || home.join(file).is_file(),
                "{} lacks the archive's {}; add that file, or move the directory away if nothing uses it",
                home.display(),
                file.display()
            );
        }
        Ok(home.exists())
    }

    /// Unpacks its `content` into an empty directory, and returns the directory of the release in it.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be written, or the content has changed since [`Archive::open`].
    pub fn unpack(&self, content: impl Read, directory: &Path) -> anyhow::Result<PathBuf> {
        let mut content = Hashed::new(content);
        let mut archive = tar::Archive::new(GzDecoder::new(&mut content));
        archive.set_mask(0o022);
        let unpacked = archive.unpack(directory);
        let sha512 = content.finish()?;
        ensure!(
            sha512 == self.sha512,
            "{} has changed since it was added to the plan; pass it to `kraft-bridge plan --refresh PLAN \
             --kafka-archive FILE`",
            self.path.display()
        );
        unpacked.with_context(|| format!("cannot unpack {} in {}", self.name, directory.display()))?;
        Ok(directory.join(&self.top))
    }
}

/// Fails if the archive at `path` has an adjacent `.sha512` file with another digest than `sha512`.
fn verify_checksum(path: &Path, sha512: &str) -> anyhow::Result<()> {
    let checksum = sibling(path, ".sha512");
    let text = if_exists(fs::read_to_string(&checksum)).map_err(FileError::at(&checksum, "read"))?;
    // Apache publishes the digest in upper case, in groups and on several lines.
    let normalized = text.map(|text| String::from_iter(text.split_whitespace()).to_lowercase());
    ensure!(
        normalized.is_none_or(|text| text.contains(sha512)),
        "{} does not have the digest in {}; download both again",
        path.display(),
        checksum.display()
    );
    Ok(())
}

/// Returns the path and the size of each file.
fn list(content: impl Read) -> anyhow::Result<Vec<(PathBuf, u64)>> {
    let mut archive = tar::Archive::new(GzDecoder::new(content));
    let mut entries = Vec::new();
    for entry in archive.entries()? {
        let entry = entry?;
        if !entry.header().entry_type().is_dir() {
            entries.push((entry.path()?.into_owned(), entry.size()));
        }
    }
    // The checksum of gzip follows the last entry.
    io::copy(&mut archive.into_inner(), &mut io::sink())?;
    Ok(entries)
}

fn describe(entries: &[(PathBuf, u64)]) -> anyhow::Result<Archive> {
    let paths = entries.iter().map(|(path, _)| path);
    let start_script = paths.clone().find(|path| path.ends_with(START_SCRIPT));
    let is_subdirectory = |path: &Path| {
        path.is_relative() && path.file_name().is_some() && !path.iter().any(|part| part == "..")
    };
    let top = start_script
        .and_then(|script| script.ancestors().nth(2))
        .filter(|top| is_subdirectory(top))
        .with_context(|| format!("it has no directory with {START_SCRIPT}"))?;
    let jars = paths.filter(|path| path.parent() == Some(&top.join("libs")));
    let versions = jars.filter_map(|path| {
        let version: KafkaVersion = jar_version(path.file_name()?.to_str()?)?.parse().ok()?;
        Some((path.file_stem()?.to_str()?, version))
    });
    // Old releases also contain the jars of the tests and the sources.
    let (name, version) = versions
        .min_by_key(|(name, _)| name.len())
        .context("it has no jar of Kafka")?;
    Ok(Archive {
        name: name.to_owned(),
        version: (version.0, version.1, version.2),
        unpacked_bytes: entries.iter().map(|(_, size)| size).sum(),
        top: top.to_owned(),
        files: entries
            .iter()
            .filter_map(|(path, _)| Some(path.strip_prefix(top).ok()?.to_owned()))
            .collect(),
        ..Archive::default()
    })
}

impl<R: Read> Hashed<R> {
    fn new(reader: R) -> Hashed<R> {
        Hashed {
            reader,
            hasher: Sha512::new(),
        }
    }

    /// Reads the rest, and returns the digest in hexadecimal.
    fn finish(mut self) -> io::Result<String> {
        io::copy(&mut self, &mut io::sink())?;
        Ok(hex::encode(self.hasher.finalize()))
    }
}

impl<R: Read> Read for Hashed<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.reader.read(buffer)?;
        self.hasher.update(&buffer[..length]);
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use flate2::write::GzEncoder;

    use super::*;

    const RELEASE: [&str; 3] = [
        START_SCRIPT,
        "libs/kafka_2.13-2.8.2-test.jar",
        "libs/kafka_2.13-2.8.2.jar",
    ];

    fn pack(names: &[&str]) -> Vec<u8> {
        let mut builder = tar::Builder::new(GzEncoder::new(Vec::new(), flate2::Compression::fast()));
        for name in names {
            let mut header = tar::Header::new_gnu();
            header.set_size(1);
            header.set_mode(0o644);
            builder
                .append_data(&mut header, format!("top/{name}"), &b"x"[..])
                .unwrap();
        }
        builder.into_inner().unwrap().finish().unwrap()
    }

    fn open(content: &[u8], checksum: Option<&str>) -> Result<Archive, String> {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("k.tgz");
        fs::write(&path, content).unwrap();
        if let Some(text) = checksum {
            fs::write(sibling(&path, ".sha512"), text).unwrap();
        }
        Archive::open(&path).map_err(|error| format!("{error:#}"))
    }

    #[test]
    fn checksum_is_compared_in_the_formats_of_gpg_and_sha512sum() {
        let content = pack(&RELEASE);
        let digest = hex::encode(Sha512::digest(&content));
        let grouped = format!("k.tgz: {}\n   {}", &digest[..8], &digest[8..]).to_uppercase();
        for text in [grouped, format!("{digest}  k.tgz")] {
            assert_eq!(
                open(&content, Some(&text)).unwrap().home(),
                Path::new("/opt/kafka_2.13-2.8.2")
            );
        }
        assert!(
            open(&content, Some(&digest[1..]))
                .unwrap_err()
                .contains("k.tgz.sha512")
        );
    }

    #[test]
    fn source_release_and_truncated_download_are_rejected() {
        assert!(
            open(&pack(&[START_SCRIPT]), None)
                .unwrap_err()
                .contains("no jar of Kafka")
        );
        let content = pack(&RELEASE);
        assert!(open(&content[..content.len() - 4], None).is_err());
    }

    #[test]
    fn only_the_content_that_was_opened_is_unpacked() {
        let archive = open(&pack(&RELEASE), None).unwrap();
        let directory = tempfile::tempdir().unwrap();
        let home = archive.unpack(&pack(&RELEASE)[..], directory.path()).unwrap();
        assert!(home.join(START_SCRIPT).is_file());
        let error = archive
            .unpack(&pack(&RELEASE[..2])[..], directory.path())
            .unwrap_err();
        assert!(error.to_string().contains("has changed"));
    }
}
