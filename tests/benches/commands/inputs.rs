//! The generated clusters. Each is created on first use and then cached.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use kraft_bridge_harness::versions::KAFKA_3_9;
use kraft_bridge_harness::{Product, libs};
use sha2::{Digest, Sha256};
use tempfile::TempDir;

use crate::process::run;

/// Number of brokers in `Generate.java`.
pub(crate) const BROKERS: i32 = 100;
const GENERATOR: &str = "tests/benches/commands/Generate.java";

/// The cache directory.
pub(crate) struct Inputs {
    dir: PathBuf,
}

impl Inputs {
    /// Opens the cache in `dir`.
    pub(crate) fn new(dir: &Path) -> anyhow::Result<Inputs> {
        // A changed generator invalidates the clusters.
        let generator = format!("{:x}", Sha256::digest(fs::read(GENERATOR)?));
        let dir = dir.join(&generator[..8]);
        fs::create_dir_all(&dir)?;
        Ok(Inputs { dir })
    }

    /// Creates a directory for outputs, on the same disk as the inputs.
    pub(crate) fn scratch(&self) -> io::Result<TempDir> {
        tempfile::tempdir_in(&self.dir)
    }

    /// Returns a ZooKeeper data directory, with its files in the page cache.
    pub(crate) fn data_dir(&self, partitions: u32) -> anyhow::Result<PathBuf> {
        let dir = self.generated(partitions, "acls")?;
        for file in fs::read_dir(dir.join("version-2"))? {
            preload(&file?.path())?;
        }
        Ok(dir)
    }

    /// Returns a capture of [`Inputs::data_dir`], in the page cache.
    pub(crate) fn capture(&self, partitions: u32) -> anyhow::Result<PathBuf> {
        let file = cached(&self.dir, &format!("{partitions}.capture"), |output| {
            let mut capture = Command::new(crate::KRAFT_BRIDGE);
            capture.arg("capture").arg("--output").arg(output);
            run(capture.arg("--from").arg(self.data_dir(partitions)?)).map(drop)
        })?;
        preload(&file)?;
        Ok(file)
    }

    /// Returns the log directory of broker 0.
    pub(crate) fn log_dir(&self, partitions: u32) -> anyhow::Result<PathBuf> {
        self.generated(partitions, "broker")
    }

    /// Copies a cluster without ACLs to the data directory of a ZooKeeper server that is started in `dir`.
    pub(crate) fn copy_for_server(&self, partitions: u32, dir: &Path) -> anyhow::Result<()> {
        let source = self.generated(partitions, "no-acls")?;
        run(Command::new("cp")
            .arg("-r")
            .arg(source)
            .arg(dir.join("zookeeper")))
        .map(drop)
    }

    fn generated(&self, partitions: u32, kind: &str) -> anyhow::Result<PathBuf> {
        cached(&self.dir, &format!("{partitions}-{kind}"), |output| {
            let jars = libs(Product::Kafka, KAFKA_3_9)?.join("*");
            let mut java = Command::new("java");
            java.args(["-Xmx8g", "-XX:+UseParallelGC", "-cp"]).arg(jars);
            java.arg(GENERATOR).arg(output);
            run(java.args([&partitions.to_string(), kind])).map(drop)
        })
    }
}

/// Returns the path of `name` in `dir`, after `create` has written it if it was missing.
fn cached(
    dir: &Path,
    name: &str,
    create: impl FnOnce(&Path) -> anyhow::Result<()>,
) -> anyhow::Result<PathBuf> {
    let path = dir.join(name);
    if !path.exists() {
        println!("creating {}", path.display());
        fs::create_dir_all(dir)?;
        // An interrupted run must not leave a partial input under the final name.
        let staging = tempfile::tempdir_in(dir)?;
        let staged = staging.path().join(name);
        create(&staged)?;
        fs::rename(staged, &path)?;
        // Otherwise the kernel writes the input to disk during a measurement.
        rustix::fs::sync();
    }
    Ok(path)
}

fn preload(file: &Path) -> io::Result<()> {
    io::copy(&mut File::open(file)?, &mut io::sink()).map(drop)
}
