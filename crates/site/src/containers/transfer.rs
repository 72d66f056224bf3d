//! Copies files to and from a container in one call. `kubectl cp` needs `tar`, which some images lack.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use anyhow::{Context, ensure};
use itertools::Itertools;
use kraft_bridge_plan::quoted;

use super::exec::{self, Exec};

pub(super) use super::references::Files;

/// Splits stdin into files. The arguments are a new directory, the total size, and each file's name and size.
/// `head` may read more than it prints, so it cannot take the files from the pipe. BusyBox's `head` and `wc`
/// process one byte at a time, so the largest file comes last, and `ls` gives the sizes.
const UNPACK: &str = r#"set -e
umask 022; mkdir -p "${1%/*}/"; mkdir -m 700 "$1"; cd "$1"
directory=$1; trap 'rm -rf "$directory"' EXIT
has_size() { set -- "$2" $(ls -ln "./$1"); [ "$1" = "$6" ]; }
cat >.archive
has_size .archive "$2" || { echo "the transfer is incomplete" >&2; exit 1; }
offset=1
while shift 2; [ $# -gt 0 ]; do
  case $1 in */*) mkdir -p "${1%/*}" ;; esac
  if [ $# = 2 ]; then tail -c "+$offset" .archive; else tail -c "+$offset" .archive | head -c "$2"; fi >"$1"
  has_size "$1" "$2"
  offset=$((offset + $2))
done
rm .archive; trap - EXIT"#;

/// Creates the private `directory` with `files`, whose paths must consist of names only.
pub(super) fn upload(exec: &Exec, directory: &Path, files: &Files) -> anyhow::Result<()> {
    for path in files.keys() {
        ensure!(
            path.components().all(|part| matches!(part, Component::Normal(_))),
            "cannot write {} in the container, because it is not a plain path below {}",
            path.display(),
            directory.display()
        );
    }
    let files = files.iter().sorted_by_key(|(_, content)| content.len());
    let archive = files
        .clone()
        .map(|(_, content)| content.as_slice())
        .collect_vec()
        .concat();
    let mut command = exec.shell(UNPACK, directory);
    command.arg(archive.len().to_string());
    for (path, content) in files {
        command.arg(path).arg(content.len().to_string());
    }
    exec::run(command, &archive, exec::TIMEOUT)
        .with_context(|| format!("cannot write {} in the container", directory.display()))?;
    Ok(())
}

/// Returns those of `paths` that are regular files. Fails if one of them cannot be read.
pub(super) fn download<'a>(
    exec: &Exec,
    paths: impl IntoIterator<Item = &'a PathBuf>,
) -> anyhow::Result<Files> {
    for_requested(exec, paths, "-f", r#"cat "$path" || exit"#)
}

/// Returns the files that match the shell `patterns`. One that cannot be read, as is usual in `/proc`, is empty.
pub(super) fn download_matching(exec: &Exec, patterns: &str) -> anyhow::Result<Files> {
    for_each(exec, patterns, "-f", r#"cat "$path""#)
}

/// Resolves the symbolic links in those of `paths` that are accessible directories.
pub(super) fn real_directories<'a>(
    exec: &Exec,
    paths: impl IntoIterator<Item = &'a PathBuf>,
) -> anyhow::Result<BTreeMap<PathBuf, PathBuf>> {
    let outputs = for_requested(exec, paths, "-d", r#"(cd -P "$path" && printf %s "$PWD")"#)?;
    let found = outputs.into_iter().filter(|(_, real)| !real.is_empty());
    Ok(found.map(|(path, real)| (path, to_path(&real))).collect())
}

/// Like [`for_each`], but ignores the container's output for any path other than `paths`.
fn for_requested<'a>(
    exec: &Exec,
    paths: impl IntoIterator<Item = &'a PathBuf>,
    test: &str,
    command: &str,
) -> anyhow::Result<Files> {
    let paths = paths.into_iter().collect_vec();
    let words = paths.iter().map(|path| quoted(path)).join(" ");
    let mut outputs = for_each(exec, &words, test, command)?;
    outputs.retain(|path, _| paths.contains(&path));
    Ok(outputs)
}

/// Returns the output of `command` for each path in `words` that passes `test`.
fn for_each(exec: &Exec, words: &str, test: &str, command: &str) -> anyhow::Result<Files> {
    if words.is_empty() {
        return Ok(Files::new());
    }
    let boundary = random_name()?;
    let output = exec.script(&format!(
        r#"for path in {words}; do
  if [ {test} "$path" ]; then printf %s "$path" {boundary}; {command}; printf {boundary}; fi
done; printf end"#
    ))?;
    let (mut rest, mut parts) = (output.as_slice(), Vec::new());
    while let Some(end) = rest
        .windows(boundary.len())
        .position(|it| it == boundary.as_bytes())
    {
        parts.push(&rest[..end]);
        rest = &rest[end + boundary.len()..];
    }
    ensure!(
        rest == b"end",
        "the container's output is incomplete; run the command again"
    );
    Ok(parts
        .into_iter()
        .tuples()
        .map(|(path, content)| (to_path(path), content.to_vec()))
        .collect())
}

fn to_path(bytes: &[u8]) -> PathBuf {
    String::from_utf8_lossy(bytes).into_owned().into()
}

/// Returns 16 random hexadecimal digits.
pub(super) fn random_name() -> anyhow::Result<String> {
    Ok(format!(
        "{:016x}",
        getrandom::u64().context("cannot generate a name")?
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_and_empty_files_survive_a_round_trip() {
        let (exec, root) = (Exec::new(["env"]), tempfile::tempdir().unwrap());
        let directory = root.path().join("it's new");
        let files = Files::from([
            ("a b/$c".into(), (0..=255).collect()),
            ("empty".into(), Vec::new()),
            ("last".into(), b"\n\n".to_vec()),
        ]);
        upload(&exec, &directory, &files).unwrap();
        let paths = ["a b", "a b/$c", "empty", "last", "missing"].map(|name| directory.join(name));
        let expected: Files = files
            .into_iter()
            .map(|(name, content)| (directory.join(name), content))
            .collect();
        assert_eq!(download(&exec, &paths).unwrap(), expected);
    }

    #[test]
    fn truncated_upload_leaves_nothing() {
        let exec = Exec::new(["sh", "-c", r#"head -c 3 | "$@""#, "sh"]);
        let root = tempfile::tempdir().unwrap();
        let directory = root.path().join("new");
        let error = upload(&exec, &directory, &Files::from([("a".into(), vec![0; 9])])).unwrap_err();
        assert!(
            format!("{error:#}").contains("incomplete") && !directory.exists(),
            "{error:#}"
        );
    }

    #[test]
    fn upload_rejects_a_path_outside_its_directory() {
        let root = tempfile::tempdir().unwrap();
        for path in ["../other".into(), root.path().join("other")] {
            let files = Files::from([(path, Vec::new())]);
            upload(&Exec::new(["env"]), &root.path().join("new"), &files).unwrap_err();
            assert!(!root.path().join("other").exists());
        }
    }

    #[test]
    fn download_returns_only_requested_paths() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("requested");
        std::fs::write(&path, "").unwrap();
        let exec = Exec::new(["sh", "-c", r#""$@" | sed s/requested/other/"#, "sh"]);
        assert_eq!(download(&exec, [&path]).unwrap(), Files::new());
    }
}
