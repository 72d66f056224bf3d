//! Records the codes that a test run produces, for `tests/harness/results findings`.

use std::path::Path;
use std::sync::Once;
use std::{env, fs};

use crate::Code;

/// Creates a file with the code's name in the directory `$KRAFT_BRIDGE_PRODUCED_CODES`, if that is set.
pub(crate) fn record(code: Code) {
    static RECORDED: [Once; Code::ALL.len()] = [const { Once::new() }; Code::ALL.len()];
    RECORDED[code as usize].call_once(|| {
        if let Some(directory) = env::var_os("KRAFT_BRIDGE_PRODUCED_CODES") {
            // Some tests run as another user. Without the file, the code is reported as untested.
            let _ = fs::write(Path::new(&directory).join(code.name()), "");
        }
    });
}
