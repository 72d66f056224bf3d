//! Sets up one case in a temporary directory and executes its steps.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::rpc::connection::Connection;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST};
use kraft_bridge_harness::{Process, free_port, kafka_home, wait_for};
use kraft_bridge_protocol::rpc::{
    AnyRequest, AnyResponse, BrokerRegistrationRequest, ErrorCode, RegisteredListener, SupportedFeature,
};
use kraft_bridge_protocol::{NodeId, Uuid};
use serde::de::DeserializeOwned;
use serde_json::Value;
use tempfile::TempDir;

use super::broker;
use super::expect::{Actual, Case, Step};
use super::zookeeper::Chroot;
use crate::files_below;

pub(crate) const CASES_DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fixtures/cases");
const START_TIMEOUT: Duration = Duration::from_secs(120);

/// Runs the case in the directory `name`, and panics at the first step that fails.
pub(crate) fn run(name: &str) {
    let fixture = Fixture {
        dir: tempfile::tempdir().unwrap(),
        chroot: Chroot::create(name),
        ports: std::array::from_fn(|_| free_port().unwrap()),
    };
    let dir = fixture.dir.path();
    fixture.create_files(&Path::new(CASES_DIR).join(name));
    let case: Case = read_json(&dir.join("expect.json")).unwrap();
    let znodes: BTreeMap<String, Value> = read_json(&dir.join("znodes.json")).unwrap_or_default();
    fixture.chroot.set(&znodes);
    case.ephemeral
        .iter()
        .for_each(|path| fixture.chroot.make_ephemeral(path));
    case.login.iter().for_each(|path| fixture.chroot.protect(path));

    let (mut brokers, mut controllers) = (Vec::new(), Vec::new());
    for step in case.steps().unwrap() {
        match step {
            Step::Run {
                command,
                env,
                expected,
            } => {
                let actual = fixture.execute(&command, &env);
                if let Err(error) = expected.check(&actual) {
                    panic!("`{command}`: {error}\nexit code {}\n{}", actual.exit, actual.text);
                }
            }
            Step::Kafka { kafka, release } => {
                brokers.push(broker::start(
                    dir,
                    release.as_deref().unwrap_or(KAFKA_3_9),
                    &kafka,
                ));
            }
            Step::Serve { serve, broker } => {
                let mut command = fixture.program();
                command.args(["serve", "--config", &serve]);
                let log = dir.join("serve.log");
                controllers.push(Process::start("serve", command, &log).unwrap());
                let cluster_id = znodes["/cluster/id"]["id"].as_str().unwrap();
                register_broker(fixture.ports[0], NodeId(broker), cluster_id);
            }
            Step::Append { append } => {
                for (path, lines) in append {
                    let text = fs::read_to_string(dir.join(&path)).unwrap();
                    fs::write(dir.join(path), text + &lines.join("\n")).unwrap();
                }
            }
            Step::Set { set } => fixture.chroot.set(&set),
            Step::Stays { stays } => {
                for path in stays {
                    assert!(fixture.chroot.exists(&path), "{path} was deleted");
                }
            }
            Step::Gone { gone } => {
                for path in gone {
                    assert!(!fixture.chroot.exists(&path), "{path} still exists");
                }
            }
        }
    }
}

struct Fixture {
    /// The working directory of every command.
    dir: TempDir,
    chroot: Chroot,
    ports: [u16; 3],
}

impl Fixture {
    fn create_files(&self, source: &Path) {
        let write = |path: &Path, content: &[u8]| {
            let target = self.dir.path().join(path);
            fs::create_dir_all(target.parent().unwrap()).unwrap();
            fs::write(target, content).unwrap();
        };
        for file in files_below(source) {
            let content = match String::from_utf8(fs::read(&file).unwrap()) {
                Ok(text) => self.substitute(&text).into_bytes(),
                Err(binary) => binary.into_bytes(),
            };
            write(file.strip_prefix(source).unwrap(), &content);
        }
        let listed: BTreeMap<PathBuf, String> =
            read_json(&self.dir.path().join("files.json")).unwrap_or_default();
        for (path, content) in listed {
            write(&path, content.as_bytes());
        }
    }

    fn substitute(&self, text: &str) -> String {
        let text = text
            .replace("@ZK@", &self.chroot.connect)
            .replace("@PORT@", &self.ports[0].to_string())
            .replace("@PORT2@", &self.ports[1].to_string())
            .replace("@PORT3@", &self.ports[2].to_string())
            .replace("@DIR@", self.dir.path().to_str().unwrap());
        if !text.contains("@KAFKA@") {
            return text;
        }
        text.replace("@KAFKA@", kafka_home(KAFKA_NEWEST).unwrap().to_str().unwrap())
    }

    fn program(&self) -> Command {
        let mut command = Command::new(crate::PROGRAM);
        command.current_dir(self.dir.path());
        command
    }

    fn execute(&self, command: &str, env: &BTreeMap<String, String>) -> Actual {
        let arguments: Vec<&str> = command.split_whitespace().collect();
        let output = self
            .program()
            .args(&arguments)
            .arg("--json")
            .envs(env)
            .output()
            .unwrap();
        // A command that fails prints no JSON.
        let json: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let written = arguments.iter().skip_while(|word| **word != "--output").nth(1);
        Actual {
            dir: self.dir.path().to_owned(),
            exit: output.status.code().unwrap(),
            text: String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
            findings: json["findings"].as_array().cloned().unwrap_or_default(),
            records: written.map(|dir| self.records(dir)).unwrap_or_default(),
        }
    }

    /// Returns the records of the snapshots below `output`, or none if that is not a directory.
    fn records(&self, output: &str) -> Vec<Value> {
        let mut records = Vec::new();
        for file in files_below(&self.dir.path().join(output)) {
            if file
                .extension()
                .is_some_and(|extension| extension == "checkpoint")
            {
                let dump = self
                    .program()
                    .args(["dump", "--json"])
                    .arg(&file)
                    .output()
                    .unwrap();
                assert!(dump.status.success(), "{dump:?}");
                let lines = serde_json::Deserializer::from_slice(&dump.stdout).into_iter::<Value>();
                records.extend(lines.map(Result::unwrap));
            }
        }
        records
    }
}

/// Registers a broker, as soon as the controller is active.
fn register_broker(port: u16, broker_id: NodeId, cluster_id: &str) {
    let request = AnyRequest::BrokerRegistration(BrokerRegistrationRequest {
        broker_id,
        cluster_id: cluster_id.to_owned(),
        incarnation_id: Uuid::from_u128(0x1000),
        listeners: vec![RegisteredListener {
            name: "PLAINTEXT".to_owned(),
            host: "localhost".to_owned(),
            port: 9092,
            ..Default::default()
        }],
        features: vec![SupportedFeature::new("metadata.version", 1, i16::MAX)],
        log_dirs: vec![Uuid::from_u128(0x2000)],
        ..Default::default()
    });
    let register = || match Connection::open(port).and_then(|mut connection| connection.call(&request)) {
        Ok(AnyResponse::BrokerRegistration(response)) if response.error_code == ErrorCode::None => Ok(()),
        other => Err(format!("the broker is not registered: {other:?}")),
    };
    wait_for(START_TIMEOUT, register).unwrap();
}

/// Parses a JSON file. Returns `None` if the file does not exist.
fn read_json<T: DeserializeOwned>(path: &Path) -> Option<T> {
    path.exists()
        .then(|| serde_json::from_slice(&fs::read(path).unwrap()).unwrap())
}
