//! An operator who runs the commands in `next:` lines, and knows only which host is lost.

use std::fs;
use std::path::Path;

use itertools::Itertools;
use kraft_bridge_harness::tools::WITNESS;
use kraft_bridge_harness::{Call, Tool, Tools, free_port};

use crate::plan::migration::Migration;

/// The options of every run, since the executor is lost with the plan's state.
pub(super) const EXECUTOR: &str = "--hook ./hook --timeout 3m";
const REASSIGN: &str = "kafka-reassign-partitions.sh";
/// More commands for one event mean that the advice is circular.
const COMMANDS_MAX: usize = 10;

/// Runs the dry run of `finalize` or `rollback`, which must fail without stopping or starting a node.
pub(super) fn assert_blocked(migration: &Migration, command: &str) -> String {
    let history = migration.history();
    let output = migration.run(&format!("{command} plan --hook ./hook --timeout 10s"), 1);
    assert_eq!(migration.history(), history);
    assert!(!next_commands(&output).is_empty(), "no command is next");
    output
}

/// Runs the printed commands until the dry run of `finalize`, which must fail at first, passes.
pub(super) fn recover(migration: &Migration, mut lost: Option<i32>) {
    let mut output = assert_blocked(migration, "finalize");
    for _ in 0..COMMANDS_MAX {
        let command = choose(&output, lost).expect("no printed command applies");
        if let Some(advice) = follow(migration, &command, &mut lost) {
            output = advice;
            continue;
        }
        match migration.try_run(&format!("finalize plan {EXECUTOR}")) {
            (Some(0), _) => return,
            (_, failure) => output = failure,
        }
    }
    panic!("the dry run still fails after {COMMANDS_MAX} commands");
}

/// Returns the command in each `next:` line. Output that is not a terminal has no wrapped lines.
fn next_commands(output: &str) -> Vec<&str> {
    let lines = output
        .lines()
        .filter(|line| line.trim_start().starts_with("next:"));
    lines.filter_map(|line| line.split('`').nth(1)).collect()
}

/// Returns the first command that gives up a host if one is lost, and otherwise the first that does not.
fn choose(output: &str, lost: Option<i32>) -> Option<String> {
    let (for_lost, others): (Vec<_>, Vec<_>) = next_commands(output).into_iter().partition(|command| {
        [REASSIGN, "--remove-broker", "--controller "]
            .iter()
            .any(|part| command.contains(part))
    });
    let moves = for_lost.iter().find(|command| command.starts_with(REASSIGN));
    let chosen = lost.and(for_lost.first()).or(moves).or(others.first());
    chosen.map(|command| (*command).to_owned())
}

/// Runs a printed command, and returns its output if it fails or calls for a reassignment.
/// Clears `lost` once the plan reflects the loss.
fn follow(migration: &Migration, command: &str, lost: &mut Option<i32>) -> Option<String> {
    let cluster = &migration.cluster;
    let (program, arguments) = command.split_once(' ').unwrap();
    if program == REASSIGN {
        // No shell removes the quotes.
        let arguments = arguments.replace('\'', "");
        run_tools(&[Call::new(Tool::Reassign, &arguments), cluster.clients.await_isr()]);
        return None;
    }
    assert_eq!(program, "kraft-bridge");
    let mut arguments = arguments.to_owned();
    if arguments.contains("@HOST:PORT") {
        arguments = arguments.replace("HOST:PORT", &format!("127.0.0.1:{}", free_port().unwrap()));
        cluster.hook.set_failing(lost.unwrap(), &[]).unwrap();
    }
    if arguments.starts_with("apply") && !arguments.contains("--timeout") {
        arguments += " --timeout 3m";
    }
    let (status, output) = migration.try_run(&arguments);
    if status == Some(0) && (arguments.contains("--remove-broker") || arguments.contains("--controller ")) {
        *lost = None;
    }
    let has_failed = status != Some(0) && !output.contains("paused at");
    let needs_moves = next_commands(&output)
        .iter()
        .any(|next| next.starts_with(REASSIGN));
    (has_failed || needs_moves).then_some(output)
}

/// Runs Kafka's tools, and prints and returns their output.
pub(super) fn run_tools(calls: &[Call]) -> String {
    println!("$ {:?}", calls.iter().format("\n$ "));
    let output = Tools::new(WITNESS).unwrap().run(calls).unwrap().concat();
    println!("{output}");
    output
}

/// Kills a node, deletes its files, and makes its hook fail.
pub(super) fn lose_host(migration: &Migration, id: i32, log_dir: &Path) {
    println!("# The host of node {id} is lost\n");
    let hook = &migration.cluster.hook;
    hook.kill(id).unwrap();
    hook.set_failing(id, &["check", "start", "stop"]).unwrap();
    fs::remove_file(hook.host_file(id)).unwrap();
    fs::remove_dir_all(log_dir).unwrap();
}

/// Starts or restarts a node outside the plan, with this content in the file on its host.
pub(super) fn deploy(migration: &Migration, id: i32, program: &str, properties: &str) {
    println!("# Node {id} starts with a file from configuration management\n");
    let hook = &migration.cluster.hook;
    hook.stop(&[id]).unwrap();
    fs::write(hook.host_file(id), properties).unwrap();
    hook.start(id, program, &hook.host_file(id)).unwrap();
    if program != "kraft-bridge" {
        hook.wait_until_started(id).unwrap();
    }
}

/// Returns the content of the file on a node's host.
pub(super) fn deployed(migration: &Migration, id: i32) -> String {
    fs::read_to_string(migration.cluster.hook.host_file(id)).unwrap()
}
