//! Reads the [`Jvm`] of a node from `/proc`.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::{fs, io};

use super::process::user_of;
use crate::kafka::command_line::is_main_class;
use crate::kafka::jvm::Jvm;

/// Reads the process `pid`; `None` if it does not run Apache Kafka.
pub(crate) fn read(pid: u32) -> io::Result<Option<Jvm>> {
    let read =
        |name| fs::read(format!("/proc/{pid}/{name}")).map(|it| String::from_utf8_lossy(&it).into_owned());
    let (command_line, environment, limits) = (read("cmdline")?, read("environ")?, read("limits")?);
    if !command_line.split('\0').any(is_main_class) {
        return Ok(None);
    }
    let variable = |prefix| {
        let value = environment.split('\0').find_map(|it| it.strip_prefix(prefix));
        value.unwrap_or_default().split_whitespace()
    };
    let options = variable("JAVA_TOOL_OPTIONS=")
        .chain(variable("JDK_JAVA_OPTIONS="))
        .chain(command_line.split('\0').take_while(|it| !is_main_class(it)))
        .chain(variable("_JAVA_OPTIONS="));
    let limit = |line: &str| {
        line.strip_prefix("Max open files")?
            .split_whitespace()
            .next()?
            .parse()
            .ok()
    };
    Ok(Some(Jvm {
        uid: user_of(pid)?.uid,
        file_limit: limits.lines().find_map(limit).ok_or(io::ErrorKind::InvalidData)?,
        options: options
            .filter(|it| it.starts_with('-'))
            .map(str::to_owned)
            .collect(),
        log_files: log_files(pid)?,
    }))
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
