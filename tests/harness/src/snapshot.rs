//! Snapshot tests: compare output, or a generated page, with a file in the repository.

use std::path::Path;
use std::{env, fs};

/// Asserts that the file at `path`, relative to the repository root, contains `actual`.
///
/// With `UPDATE_DOCS=1` in the environment, writes the file instead. Review the change with `git diff`.
///
/// # Panics
///
/// If the file is missing or differs. The message shows the differences.
#[track_caller]
pub fn assert_snapshot(path: &str, actual: &str) {
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path);
    let expected = fs::read_to_string(&file);
    if expected.as_ref().is_ok_and(|expected| expected == actual) {
        return;
    }
    if env::var_os("UPDATE_DOCS").is_some_and(|value| value == "1") {
        fs::create_dir_all(file.parent().expect("a file has a parent")).expect("the directory is writable");
        return fs::write(&file, actual).expect("the snapshot is writable");
    }
    let expected = expected.unwrap_or_else(|error| error.to_string());
    panic!(
        "{path} is out of date; run `UPDATE_DOCS=1 cargo test` and review `git diff`\n{}",
        diffy::create_patch(&expected, actual)
    );
}
