//! Reads the [`Jvm`] of a node from `/proc`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fs, io};

use super::process::{read_kafka, read_text, user_of};
use crate::kafka::jvm::Jvm;
use crate::kafka::process::field;

/// Reads the process `pid`; `None` if it does not run Apache Kafka.
pub(crate) fn read(pid: u32) -> io::Result<Option<Jvm>> {
    let Some(process) = read_kafka(pid)?.filter(|process| process.options.is_some()) else {
        return Ok(None);
    };
    Ok(Some(Jvm {
        uid: user_of(pid)?.uid,
        file_limit: file_limit(pid)?,
        options: process.effective_options(),
        log_files: log_files(pid)?,
    }))
}

/// Returns the soft limit on open files.
pub(crate) fn file_limit(pid: u32) -> io::Result<u64> {
    let limits = read_text(pid, "limits")?;
    let soft = field(&limits, "Max open files").and_then(|values| values.split_whitespace().next());
    Ok(soft
        .and_then(|value| value.parse().ok())
        .ok_or(io::ErrorKind::InvalidData)?)
}

pub(super) fn log_files(pid: u32) -> io::Result<BTreeSet<PathBuf>> {
    let mut files = BTreeSet::new();
    for entry in fs::read_dir(format!("/proc/{pid}/fd"))? {
        let link = entry?.path();
        // The file may have been closed since it was listed.
        let Ok(path) = fs::read_link(&link) else { continue };
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        // The name of a segment is its offset.
        let is_log = name.split('.').skip(1).any(|it| it == "log") && !name.starts_with('0');
        if is_log && !link.ends_with("1") && !link.ends_with("2") {
            files.insert(path);
        }
    }
    Ok(files)
}
