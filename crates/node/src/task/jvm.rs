//! Reads the [`Jvm`] of a node from `/proc`.

use std::collections::BTreeSet;
use std::io::{Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::{fs, io};

use super::process::{read_kafka, read_text, user_of};
use crate::kafka::jvm::{Jvm, LogUse};
use crate::kafka::process::field;

/// The size of the end of a log that is searched for a line of level INFO.
const TAIL_BYTES: u64 = 64 << 10;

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
        server_log: server_log(pid)?,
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

/// Returns the use of the process's `server.log`. Log4j opens that file even if it cannot load the layout for it.
fn server_log(pid: u32) -> io::Result<Option<LogUse>> {
    for entry in fs::read_dir(format!("/proc/{pid}/fd"))? {
        let entry = entry?;
        let link = entry.path();
        // The file may have been closed since it was listed.
        if fs::read_link(&link).is_ok_and(|path| path.ends_with("server.log"))
            && link.is_file()
            && let Ok(info) = read_text(pid, &format!("fdinfo/{}", entry.file_name().display()))
        {
            // The position of a file that was opened for appending is 0 until the first write.
            return Ok(Some(match field(&info, "pos:") {
                Some("0") => LogUse::Unwritten,
                _ if has_info_line(&link).unwrap_or(false) => LogUse::Info,
                _ => LogUse::Written,
            }));
        }
    }
    Ok(None)
}

fn has_info_line(path: &Path) -> io::Result<bool> {
    let (mut file, mut tail) = (fs::File::open(path)?, Vec::new());
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL_BYTES)))?;
    file.take(TAIL_BYTES).read_to_end(&mut tail)?;
    Ok(String::from_utf8_lossy(&tail).contains("INFO"))
}
