//! Installs the published jars of Kafka and ZooKeeper into a cache outside the checkout.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};

/// An installable product.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Product {
    /// Kafka's broker, controller and tools, with the bundled ZooKeeper.
    Kafka,
    /// Standalone ZooKeeper.
    Zookeeper,
    /// The plugin `LocalTieredStorage` from Kafka's tests.
    TieredStorage,
    /// The authorizer that queries an Open Policy Agent.
    OpaAuthorizer,
}

impl fmt::Display for Product {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Product::Kafka => "kafka",
            Product::Zookeeper => "zookeeper",
            Product::TieredStorage => "tiered-storage",
            Product::OpaAuthorizer => "opa-authorizer",
        })
    }
}

/// Returns the directory with the jars of a version, downloading them if they are not cached.
///
/// # Errors
///
/// Fails if a JDK is missing, or the registry is unreachable. The message names what to install.
pub fn libs(product: Product, version: &str) -> anyhow::Result<PathBuf> {
    install(&product.to_string(), version)
}

/// Returns the value of `--kafka-home` for a version.
///
/// # Errors
///
/// See [`libs`].
pub fn kafka_home(version: &str) -> anyhow::Result<PathBuf> {
    let mut home = libs(Product::Kafka, version)?;
    home.pop();
    Ok(home)
}

/// Returns the `java` binary of Java 8, which Kafka 2.1 and releases before 0.11 need, installing it if it is not cached.
///
/// # Errors
///
/// Fails if micromamba is missing or the registry is unreachable.
pub fn java_8() -> anyhow::Result<PathBuf> {
    Ok(install("java", "8")?.join("java"))
}

/// Returns the binary of the Open Policy Agent, installing it if it is not cached.
///
/// # Errors
///
/// See [`java_8`].
pub fn opa() -> anyhow::Result<PathBuf> {
    Ok(install("opa", "1.9.0")?.join("opa"))
}

/// Runs the script `install`, and returns the directory that it prints.
pub(crate) fn install(product: &str, version: &str) -> anyhow::Result<PathBuf> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("install");
    let output = Command::new(&script)
        .args([product, version])
        .output()
        .with_context(|| format!("cannot run {}", script.display()))?;
    ensure!(
        output.status.success(),
        "cannot install {product} {version}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    // Maven may print color codes before the path, which is on the last line.
    let stdout = String::from_utf8(output.stdout).context("the installer's output is not UTF-8")?;
    let path = stdout.lines().last().context("the installer printed no path")?;
    let start = path.find('/').context("the installer printed no path")?;
    Ok(PathBuf::from(&path[start..]))
}
