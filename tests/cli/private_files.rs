//! Locations and permissions of the files that contain credentials.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};
use std::path::Path;
use std::process::Command;

use crate::support::{
    PROGRAM, assert_private, controller, controller_with, data_directory, encrypted_capture, kraft_bridge,
};

const FORMAT: [&str; 3] = ["format", "--cluster-id", "Yk3vWq1xTLa0hM6tPz8sCg"];
const MIGRATE: [&str; 5] = [
    "migrate",
    "--accept",
    "undecodable@/brokers/topics/topic-9",
    "--accept",
    "brokers-running",
];

fn run_with_umask(umask: &str, arguments: &[&str], flag: &str, path: &Path) {
    let mut command = Command::new("sh");
    command.args(["-c", &format!("umask {umask} && exec \"$@\""), "sh", PROGRAM]);
    command.args(arguments).arg(flag).arg(path);
    if arguments == MIGRATE {
        command.arg("--from").arg(data_directory());
    }
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

#[test]
fn log_directories_are_private_under_any_umask() {
    for (umask, arguments) in [("000", &MIGRATE[..]), ("277", &MIGRATE), ("000", &FORMAT)] {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("3000")).unwrap();
        run_with_umask(
            umask,
            arguments,
            "--config",
            &controller(dir.path(), 3000, &[3000]),
        );
        assert_private(&dir.path().join("3000"));
    }
}

#[test]
fn output_directory_is_private_and_reachable_by_the_parent_owner() {
    let dir = tempfile::tempdir().unwrap();
    if rustix::process::geteuid().is_root() {
        chown(dir.path(), Some(4711), Some(4711)).unwrap();
    }
    let output = dir.path().join("new/out");

    run_with_umask("000", &MIGRATE, "--output", &output);

    assert_private(&output);
    let owner = |path: &Path| fs::metadata(path).unwrap().uid();
    for path in [dir.path().join("new"), output.join("data/meta.properties")] {
        assert_eq!(owner(&path), owner(dir.path()), "{}", path.display());
    }
}

#[test]
fn encrypted_capture_is_private() {
    let dir = tempfile::tempdir().unwrap();
    assert_private(&encrypted_capture(dir.path()).0);
}

#[test]
fn empty_or_missing_log_dirs_stop_every_command() {
    let dir = tempfile::tempdir().unwrap();
    let source = data_directory();
    let from = ["--from", source.to_str().unwrap()];
    let combined = "controller.quorum.voters=3000@localhost:3000\nprocess.roles=broker,controller\n\
                    listeners=CONTROLLER://localhost:3000,PLAINTEXT://localhost:9092";
    let config = controller_with(dir.path(), 3000, combined);
    let valid = fs::read_to_string(&config).unwrap();
    let without = valid.replace("log.dirs=", "#");
    for (text, key) in [
        (without.clone(), "log.dirs is missing"),
        (format!("{without}log.dirs="), "log.dirs="),
        (format!("{without}log.dirs= , "), "log.dirs="),
        (format!("{without}log.dir="), "log.dir="),
        (format!("{valid}metadata.log.dir="), "metadata.log.dir="),
    ] {
        fs::write(&config, text).unwrap();
        for (arguments, status) in [
            ([&MIGRATE[..], &from].concat(), 1),
            (FORMAT.to_vec(), 2),
            ([&["prepare-broker", "--apply"][..], &from].concat(), 2),
            (vec!["serve"], 2),
        ] {
            let output = kraft_bridge()
                .args(&arguments)
                .arg("--config")
                .arg(&config)
                .output()
                .unwrap();
            let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert_eq!(output.status.code(), Some(status), "{arguments:?}: {printed}");
            assert!(printed.contains(key), "{arguments:?}: {printed}");
        }
    }
}
