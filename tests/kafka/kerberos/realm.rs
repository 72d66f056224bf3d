//! A realm in a temporary directory, and kraft-bridge processes that use it.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use kraft_bridge_harness::{Kdc, Keytab, Process, Properties, QuorumConfig, Voters, free_port};

use crate::{CLUSTER_ID, PROGRAM};

pub(super) const TIMEOUT: Duration = Duration::from_secs(60);
/// A ticket lifetime that outlasts a test, and one that a test waits for.
pub(super) const LONG: Duration = Duration::from_hours(1);
pub(super) const SHORT: Duration = Duration::from_secs(4);
/// The log message of a controller that has been elected.
pub(super) const ELECTED: &str = "Became active controller";
/// The start of an error about the login module of [`Realm::status`].
pub(super) const CLIENT_KEY: &str = "client.properties: sasl.jaas.config: ";

pub(super) struct Realm {
    pub(super) kdc: Kdc,
    /// A ticket cache of the principal `other`, which is the default cache of every process.
    pub(super) user_cache: PathBuf,
    dir: tempfile::TempDir,
}

impl Realm {
    pub(super) fn start(ticket_lifetime: Duration) -> Realm {
        let dir = tempfile::tempdir().unwrap();
        let kdc = Kdc::start(&dir.path().join("kdc"), ticket_lifetime, Duration::from_secs(60)).unwrap();
        let user_cache = dir.path().join("user.cache");
        kdc.kinit(&kdc.add_principal("other").unwrap(), &user_cache, LONG)
            .unwrap();
        Realm { kdc, user_cache, dir }
    }

    pub(super) fn principal(&self, name: &str) -> Keytab {
        self.kdc.add_principal(name).unwrap()
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    /// Writes a file and returns its path.
    pub(super) fn write(&self, name: &str, contents: impl AsRef<[u8]>) -> String {
        std::fs::write(self.path(name), contents).unwrap();
        self.path(name).display().to_string()
    }

    /// Returns the binary with whitespace-separated arguments.
    pub(super) fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(PROGRAM);
        command.args(arguments.split_whitespace());
        command
            .env("KAFKA_OPTS", self.kdc.jvm_option())
            .env("KRB5CCNAME", &self.user_cache);
        command.env(
            "RUST_LOG",
            "info,kraft_bridge_kerberos=trace,kraft_bridge_network=trace",
        );
        command
    }

    /// Returns `status` for the controller on `port`, with a login module and a service name.
    pub(super) fn status(&self, port: u16, login_module: &str, service: &str) -> Command {
        let file = self.client_file(login_module, service);
        self.command(&format!(
            "status kafka://localhost:{port} --command-config {file}"
        ))
    }

    /// Writes a client properties file that relies on Kafka's default mechanism.
    pub(super) fn client_file(&self, login_module: &str, service: &str) -> String {
        let text = format!(
            "security.protocol=SASL_PLAINTEXT\nsasl.kerberos.service.name={service}\n\
             sasl.jaas.config={login_module}\n"
        );
        self.write("client.properties", text)
    }

    /// Returns the settings of controller `id`, in a quorum whose nodes 1, 2, … listen on `ports`.
    pub(super) fn settings(&self, id: usize, ports: &[u16]) -> Properties {
        QuorumConfig::new(Voters::Static, "localhost", (1..).zip(ports.iter().copied()))
            .controller(i32::try_from(id).unwrap(), &self.path(&format!("data-{id}")))
            .with(
                "listener.security.protocol.map",
                "CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
            )
            .with("sasl.kerberos.service.name", "kafka")
    }

    /// Writes a controller's configuration file, formats its directory, and returns the file.
    pub(super) fn format(&self, settings: &Properties) -> PathBuf {
        let file = self.path(&format!(
            "controller-{}.properties",
            settings.get("node.id").unwrap()
        ));
        settings.write(&file).unwrap();
        let config = file.display();
        succeeds(self.command(&format!(
            "format --config {config} --cluster-id {CLUSTER_ID} --release-version 3.9"
        )));
        file
    }

    pub(super) fn serve(&self, config: &Path, options: &str) -> Process {
        let command = self.command(&format!("serve --config {} {options}", config.display()));
        Process::start("kraft-bridge", command, &config.with_extension("out")).unwrap()
    }

    /// Starts a quorum of one kraft-bridge controller. Returns it and its port.
    pub(super) fn single_controller(&self, keytab: &Keytab, extra: Properties) -> (Process, u16) {
        let port = free_port().unwrap();
        let config = self.format(&self.settings(1, &[port]).and(listener_login(keytab)).and(extra));
        let mut controller = self.serve(&config, "");
        wait_for_log(&mut controller, ELECTED);
        wait_for_log(&mut controller, "Listening");
        (controller, port)
    }
}

/// Returns the key that gives the controller listener its principal.
pub(super) fn listener_login(keytab: &Keytab) -> Properties {
    Properties::new().with(
        "listener.name.controller.gssapi.sasl.jaas.config",
        keytab.login_module(),
    )
}

pub(super) fn wait_for_log(process: &mut Process, text: &str) {
    process.wait_until(TIMEOUT, |log| Ok(log.contains(text))).unwrap();
}

/// Runs a command. Returns its exit code, and its output without line wrapping.
pub(super) fn run(mut command: Command) -> (Option<i32>, String) {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    (
        output.status.code(),
        text.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

#[track_caller]
pub(super) fn succeeds(command: Command) -> String {
    let (code, output) = run(command);
    assert_eq!(code, Some(0), "{output}");
    output
}

/// Asserts that a command fails with all of the `expected` texts. Returns its output.
#[track_caller]
pub(super) fn fails(command: Command, expected: &[&str]) -> String {
    let (code, output) = run(command);
    assert_eq!(code, Some(2), "{output}");
    for text in expected {
        assert!(output.contains(text), "no {text:?} in: {output}");
    }
    output
}
