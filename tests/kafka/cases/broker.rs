//! The ZooKeeper-mode broker of a case, with the case's plugins.

use std::fs;
use std::path::Path;
use std::process::Command;

use kraft_bridge_harness::{Process, Product, kafka, libs};

/// Starts a broker and waits until it is ready. The first word of `arguments` is its file in `dir`.
pub(super) fn start(dir: &Path, release: &str, arguments: &str) -> Process {
    let jars = format!("{}/*", libs(Product::Kafka, release).unwrap().display());
    let classes = dir.join("classes");
    compile(dir, &jars, &classes);

    let mut words = arguments.split_whitespace();
    let config = dir.join(words.next().unwrap());
    let plain = kafka::command(release, &config, &[]).unwrap();
    let mut command = Command::new(plain.get_program());
    for argument in plain.get_args() {
        if argument == jars.as_str() {
            command.arg(format!("{jars}:{}", classes.display()));
        } else {
            command.arg(argument);
        }
    }
    command.args(words).current_dir(dir);
    let mut broker = kafka::spawn(command, &config).unwrap();
    broker.wait_until_logged(kafka::STARTED).unwrap();
    broker
}

/// Compiles the Java files in `dir`, if there are any.
fn compile(dir: &Path, class_path: &str, output: &Path) {
    let files = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let sources: Vec<_> = files
        .filter(|file| file.extension().is_some_and(|extension| extension == "java"))
        .collect();
    if !sources.is_empty() {
        let mut javac = Command::new("javac");
        javac.args(["-proc:none", "-cp", class_path, "-d"]).arg(output);
        let result = javac.args(sources).output().unwrap();
        assert!(result.status.success(), "{result:?}");
    }
}
