//! This executable with its dynamic loader and libraries, so that it runs in any image of the same architecture.
//!
//! Each installation has its own subdirectory. It takes effect when the script `kraft-bridge` is replaced, so it
//! disturbs neither a concurrent installation nor a process of another build.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;
use std::{env, fs, io};

use anyhow::{Context, ensure};
use kraft_bridge_plan::quoted;
use sha2::{Digest, Sha256};

use super::exec::{self, Exec};
use super::transfer::{self, Files};
use crate::files::read;

/// The name of the script, and of the executable.
const PROGRAM: &str = "kraft-bridge";
/// The loader is the first argument of the process, by which a node task recognizes a controller.
const LOADER: &str = "kraft-bridge-loader";
/// The libraries that glibc before 2.34 loads when it first resolves a host name.
const RESOLVER_LIBRARIES: [&str; 3] = ["libnss_files.so.2", "libnss_dns.so.2", "libresolv.so.2"];

/// Twelve hexadecimal digits that identify the executable.
static ID: LazyLock<io::Result<String>> =
    LazyLock::new(|| Ok(hex::encode(&Sha256::digest(fs::read("/proc/self/exe")?)[..6])));

/// Returns the arguments that run the bundle in `directory`.
pub(super) fn command(directory: &Path) -> Vec<String> {
    vec!["sh".to_owned(), directory.join(PROGRAM).display().to_string()]
}

/// Installs the bundle in a container for all users, unless `directory` already has this build.
///
/// # Errors
///
/// Fails if the directory cannot be written, or the executable does not run there.
pub(super) fn install(exec: &Exec, directory: &Path) -> anyhow::Result<()> {
    ensure!(
        cfg!(target_os = "linux"),
        "this build of kraft-bridge cannot run in a container; run the command on Linux"
    );
    let id = ID.as_ref().context("cannot read /proc/self/exe")?;
    let script = quoted(&directory.join(PROGRAM));
    let installed = exec.script(&format!(
        "if sh {script} --help >/dev/null; then cat {script}; fi"
    ))?;
    if String::from_utf8_lossy(&installed).contains(id) {
        return Ok(());
    }
    let name = format!("{id}-{}", transfer::random_name()?);
    transfer::upload(exec, &directory.join(&name), &files(&name)?)?;
    let activated = exec.script(&format!(
        r#"cd {} || exit
chmod -R 755 {name} && mv {name}/script {name}.sh && sh ./{name}.sh --help >/dev/null &&
  mv -f {name}.sh {PROGRAM} && exit
rm -rf {name} {name}.sh; echo "the container's architecture is $(uname -m)" >&2; exit 1"#,
        quoted(directory)
    ));
    activated.map(drop).with_context(|| {
        format!(
            "kraft-bridge for {} does not run in the container; use a host of the container's architecture, and \
             mount {} without noexec",
            env::consts::ARCH,
            directory.display()
        )
    })
}

/// Returns the content of the subdirectory `name`.
fn files(name: &str) -> anyhow::Result<Files> {
    // Unlike its path, this link still leads to the running build after an upgrade.
    let executable = PathBuf::from(format!("/proc/{}/exe", std::process::id()));
    let maps = fs::read_to_string("/proc/self/maps").context("cannot read /proc/self/maps")?;
    let (mut sources, mut prefix) = (Vec::new(), String::new());
    if let Some(loader) = loader(&maps) {
        let mut list = Command::new(loader);
        list.arg("--list").arg(&executable);
        sources = libraries(&exec::output(list, exec::TIMEOUT)?);
        let resolvers = RESOLVER_LIBRARIES.map(|name| (name.into(), loader.with_file_name(name)));
        sources.extend(resolvers.into_iter().filter(|(_, path)| path.exists()));
        sources.push((LOADER.into(), loader.to_owned()));
        prefix = format!(r#""$build/{LOADER}" --library-path "$build" "#);
    }
    sources.push((PROGRAM.into(), executable));
    // An image's preloaded library would not fit this C library.
    let script = format!(
        "#!/bin/sh\nbuild=${{0%/*}}/{name}\nunset LD_PRELOAD\nexec {prefix}\"$build/{PROGRAM}\" \"$@\"\n"
    );
    let mut files = Files::from([("script".into(), script.into_bytes())]);
    for (name, path) in sources {
        files.insert(name, read(&path)?);
    }
    Ok(files)
}

/// Returns the dynamic loader in a memory map; `None` for a static executable.
fn loader(maps: &str) -> Option<&Path> {
    let mut paths = maps.lines().filter_map(|line| line.split_whitespace().nth(5));
    let is_loader = |name: &str| name.starts_with("ld") && name.contains(".so") && name != "ld.so.cache";
    paths
        .find(|path| path.rsplit('/').next().is_some_and(is_loader))
        .map(Path::new)
}

/// Returns the names and paths in the output of `ld.so --list`. A memory map lacks the names that the loader looks for.
fn libraries(list: &str) -> Vec<(PathBuf, PathBuf)> {
    let library = |line: &str| {
        let (name, path) = line.trim().rsplit_once(" (")?.0.split_once(" => ")?;
        (!name.contains('/') && path.starts_with('/')).then(|| (name.into(), path.into()))
    };
    list.lines().filter_map(library).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn libraries_exclude_the_loader_and_the_vdso() {
        let list = "\tlinux-vdso.so.1 (0x1)\n\tlibc.so.6 => /lib/libc.so.6 (0x2)\n\t/lib64/ld.so.2 => /lib/ld.so.2 (0x3)";
        assert_eq!(libraries(list), [("libc.so.6".into(), "/lib/libc.so.6".into())]);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn bundle_is_installed_once_and_runs_at_another_path() {
        let (exec, root) = (Exec::new(["env"]), tempfile::tempdir().unwrap());
        let [first, moved] = ["first one", "moved"].map(|name| root.path().join(name));
        install(&exec, &first).unwrap();
        install(&exec, &first).unwrap();
        assert_eq!(fs::read_dir(&first).unwrap().count(), 2);

        fs::rename(&first, &moved).unwrap();
        let output = exec.command(command(&moved)).arg("--list").output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("bundle_is_installed_once"));
    }
}
