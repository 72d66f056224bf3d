//! Sets `KRAFT_BRIDGE_VERSION` for `--version`, and `KRAFT_BRIDGE_BUILD_ID`, with which a node rejects the requests
//! of another build.
//!
//! The id is the version and a checksum of the product's sources. Unlike a commit id, it changes exactly when they
//! do. Unlike a checksum of the binary, it is the same on every architecture.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

/// The parameters of the 64-bit FNV-1a hash. The standard library's hashers can change between Rust releases.
const FNV_OFFSET_BASIS: u64 = 0xcbf2_9ce4_8422_2325;
const FNV_PRIME: u64 = 0x0100_0000_01b3;

fn main() -> io::Result<()> {
    let mut files = BTreeSet::from(["Cargo.toml", "Cargo.lock"].map(PathBuf::from));
    let manifest = fs::read_to_string("Cargo.toml")?;
    let crates = manifest
        .lines()
        .filter_map(|line| line.split_once("{ path = \"")?.1.split('"').next());
    for directory in crates.filter(|path| !path.starts_with("tests/")).chain([""]) {
        add_sources(&Path::new(directory).join("src"), &mut files)?;
    }
    let mut checksum = FNV_OFFSET_BASIS;
    for file in files {
        // A new source file takes effect only through an edit of one of these.
        println!("cargo::rerun-if-changed={}", file.display());
        for byte in fs::read(file)? {
            checksum = (checksum ^ u64::from(byte)).wrapping_mul(FNV_PRIME);
        }
    }
    let version = env!("CARGO_PKG_VERSION");
    println!("cargo::rustc-env=KRAFT_BRIDGE_BUILD_ID={version}+{checksum:016x}");
    let commit = commit().unwrap_or_else(|| "unknown".to_owned());
    let has_kerberos = env::var_os("CARGO_FEATURE_KERBEROS").is_some();
    let kerberos = if has_kerberos { "with" } else { "without" };
    println!("cargo::rustc-env=KRAFT_BRIDGE_VERSION={version} (commit {commit}, {kerberos} Kerberos)");
    Ok(())
}

/// Returns `KRAFT_BRIDGE_COMMIT`, which a build without a repository can set, or else the commit of the checkout.
fn commit() -> Option<String> {
    println!("cargo::rerun-if-env-changed=KRAFT_BRIDGE_COMMIT");
    env::var("KRAFT_BRIDGE_COMMIT").ok().or_else(|| {
        // The reflog grows whenever HEAD moves.
        println!(
            "cargo::rerun-if-changed={}",
            git(&["rev-parse", "--git-path", "logs/HEAD"])?
        );
        git(&["describe", "--always", "--dirty", "--abbrev=12", "--exclude=*"])
    })
}

/// Returns the output of a Git command, or `None` if it fails. An enclosing repository is not used.
fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git")
        .arg("--git-dir=.git")
        .args(arguments)
        .output()
        .ok()?;
    let text = String::from_utf8_lossy(&output.stdout);
    output.status.success().then(|| text.trim().to_owned())
}

/// Adds the Rust files and the tables that they include, without tests and hidden files.
fn add_sources(directory: &Path, files: &mut BTreeSet<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let stem = path.file_stem().unwrap_or_default().to_string_lossy();
        if stem.starts_with('.') || matches!(&*stem, "tests" | "testing" | "simulation") {
            continue;
        }
        if path.is_dir() {
            add_sources(&path, files)?;
        } else if matches!(path.extension().and_then(OsStr::to_str), Some("rs" | "txt")) {
            files.insert(path);
        }
    }
    Ok(())
}
