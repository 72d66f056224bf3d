//! Runs commands on a scenario of `tests/harness/containers/host`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use kraft_bridge_harness::{Process, now, pause};

use crate::{PROGRAM, fresh_dir};

/// The start of every password in the scenarios.
const SECRET: &str = "made-up-secret";
const COMMAND_TIMEOUT: Duration = Duration::from_mins(45);

/// A running scenario. When it is dropped, or the test is killed, its logs are saved and it is removed.
pub(super) struct Host {
    script: Child,
    dir: PathBuf,
}

impl Host {
    /// Starts a scenario in the directory `name`, and waits until its brokers serve the topic `events`.
    pub(super) fn start(name: &str, scenario: &str) -> Host {
        let dir = fresh_dir(name);
        let mut script = command(&dir, &format!("hold {scenario}"))
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            // The script must survive a signal to the test's process group, to remove the host.
            .process_group(0)
            .spawn()
            .unwrap();
        let ready = BufReader::new(script.stdout.take().unwrap()).lines().next();
        let host = Host { script, dir };
        ready
            .expect("the scenario did not start; see the error above")
            .unwrap();
        host
    }

    /// Runs the script, which must succeed, and returns its stdout without printing it.
    pub(super) fn script(&self, arguments: &str) -> String {
        let output = command(&self.dir, arguments)
            .stderr(Stdio::inherit())
            .output()
            .unwrap();
        assert!(output.status.success(), "host {arguments}: {}", output.status);
        String::from_utf8_lossy(&output.stdout).into_owned()
    }

    /// Starts the script in the background, with its output in `logs/NAME.out`.
    pub(super) fn spawn(&self, name: &str, arguments: &str) -> Process {
        let output = self.dir.join(format!("logs/{name}.out"));
        Process::start(name, command(&self.dir, arguments), &output).unwrap()
    }

    /// Runs `docker` or `kubectl` as an administrator, and returns its stdout. It must succeed.
    pub(super) fn run(&self, arguments: &str) -> String {
        println!("$ {arguments}");
        let output = self.script(&format!("run timeout 15m {arguments}"));
        print!("{output}");
        output
    }

    /// Like [`Host::run`], for a shell script that ends at its first failure.
    pub(super) fn shell(&self, script: &str) -> String {
        let path = self.dir.join("script.sh");
        fs::write(&path, script).unwrap();
        self.run(&format!("sh -ex {}", path.display()))
    }

    /// Runs kraft-bridge and returns its stdout and stderr. It must exit with `status`, and print no secret.
    #[track_caller]
    pub(super) fn kraft_bridge(&self, arguments: &str, status: i32) -> String {
        let (actual, output) = self.try_kraft_bridge(arguments);
        assert_eq!(actual, Some(status), "kraft-bridge {arguments}");
        output
    }

    /// Like [`Host::kraft_bridge`], but also returns the exit status, which may be any.
    pub(super) fn try_kraft_bridge(&self, arguments: &str) -> (Option<i32>, String) {
        self.kraft_bridge_during(arguments, |_| ())
    }

    /// Like [`Host::try_kraft_bridge`], and calls `meanwhile` repeatedly with the output so far.
    pub(super) fn kraft_bridge_during(
        &self,
        arguments: &str,
        mut meanwhile: impl FnMut(&str),
    ) -> (Option<i32>, String) {
        println!("$ kraft-bridge {arguments}");
        let mut command = command(&self.dir, "restricted");
        command.arg(PROGRAM).args(arguments.split_whitespace());
        // The test traffic is frequent enough for that.
        command
            .env("KRAFT_BRIDGE_WATCH", "10s")
            .env("KRAFT_BRIDGE_INTERVAL", "0s");
        let file = self.dir.join("logs/kraft-bridge.out");
        fs::write(&file, "").unwrap();
        let mut process = Process::start("kraft-bridge", command, &file).unwrap();
        let (start, mut printed) = (now(), 0);
        while process.is_running().unwrap() {
            assert!(now() - start < COMMAND_TIMEOUT, "kraft-bridge {arguments} hangs");
            let output = process.output().unwrap();
            let end = output.rfind('\n').map_or(0, |index| index + 1);
            print!("{}", &output[printed..end]);
            printed = end;
            meanwhile(&output);
            pause(Duration::from_millis(250));
        }
        let status = process.wait_for_exit(Duration::ZERO).unwrap();
        let output = process.output().unwrap();
        println!("{}({status}, {:.1?})\n", &output[printed..], now() - start);
        assert!(!output.contains(SECRET), "the output contains a password");
        assert!(!self.run_log().contains(SECRET), "the log contains a password");
        (status.code(), output)
    }

    /// Rehearses an online plan, which must record the activity of the clients.
    pub(super) fn rehearse_online(&self) {
        self.shell("rm -f plan/state/planned-activity.json");
        self.kraft_bridge("rehearse plan", 0);
        self.shell("grep -q '\"moves\"' plan/state/planned-activity.json");
    }

    /// Returns the log of the runs of the plan `plan`, which is empty before the first one.
    pub(super) fn run_log(&self) -> String {
        let path = self.dir.join("project/plan/state/logs/runs.log");
        if !path.exists() {
            return String::new();
        }
        fs::read_to_string(path).unwrap()
    }

    /// Returns the content of a file that the user commits. It must contain no secret.
    pub(super) fn read_public(&self, name: &str) -> String {
        let text = fs::read_to_string(self.dir.join("project").join(name))
            .unwrap_or_else(|error| panic!("{name}: {error}"));
        // A Secret's values are encoded.
        for secret in [SECRET, "kind: Secret"] {
            assert!(!text.contains(secret), "{name} contains `{secret}`");
        }
        text
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // `wait` closes the script's stdin.
        let is_removed = self.script.wait().is_ok_and(|status| status.success());
        println!("The logs are in {}", self.dir.join("logs").display());
        assert!(
            is_removed || std::thread::panicking(),
            "the host was not removed; see down.log"
        );
    }
}

fn command(dir: &Path, arguments: &str) -> Command {
    let mut command = Command::new(concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/tests/harness/containers/host"
    ));
    command.env("HOST_DIR", dir).args(arguments.split_whitespace());
    command
}
