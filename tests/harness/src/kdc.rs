//! A real MIT Kerberos KDC on the loopback address, and the settings of the programs that use it.
//!
//! Service principals are named `SERVICE/localhost`, so clients should connect to `localhost`.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::process::{Process, free_port, spawn_error};
use crate::zookeeper::ZookeeperOptions;

/// The KDC's realm, which is the default realm in [`Kdc::krb5_conf`].
pub const REALM: &str = "BRIDGE.TEST";

const START_TIMEOUT: Duration = Duration::from_secs(60);

/// A KDC with its database and keytabs in one directory; killed when dropped.
#[derive(Debug)]
pub struct Kdc {
    dir: PathBuf,
    port: u16,
    process: Option<Process>,
}

/// A principal and a keytab with its keys.
#[derive(Clone, Debug)]
pub struct Keytab {
    /// The principal, including the realm.
    pub principal: String,
    /// The keytab file.
    pub path: PathBuf,
}

impl Keytab {
    /// Returns the login module, for `sasl.jaas.config` or a section of a JAAS file.
    pub fn login_module(&self) -> String {
        format!(
            "com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true \
             keyTab=\"{}\" principal=\"{}\";",
            self.path.display(),
            self.principal
        )
    }

    /// Returns a section of a JAAS file, such as `Client` or `KafkaServer`.
    pub fn jaas_section(&self, name: &str) -> String {
        format!("{name} {{\n  {}\n}};\n", self.login_module())
    }
}

impl Kdc {
    /// Creates a realm in `dir` and starts its KDC. Tickets last for `ticket_lifetime` and are not renewable.
    ///
    /// Servers still accept a ticket for `clock_skew` after it has expired.
    ///
    /// # Errors
    ///
    /// Fails if MIT Kerberos is not installed or the KDC does not start.
    pub fn start(dir: &Path, ticket_lifetime: Duration, clock_skew: Duration) -> anyhow::Result<Kdc> {
        std::fs::create_dir_all(dir)?;
        let mut kdc = Kdc {
            dir: dir.to_owned(),
            port: free_port()?,
            process: None,
        };
        let (address, dir) = (kdc.address(), dir.display());
        let (lifetime, skew) = (ticket_lifetime.as_secs(), clock_skew.as_secs());
        let client = format!(
            "[libdefaults]\ndefault_realm = {REALM}\ndns_lookup_kdc = false\ndns_lookup_realm = false\n\
             udp_preference_limit = 1\nclockskew = {skew}\n[realms]\n{REALM} = {{\nkdc = {address}\n}}\n"
        );
        std::fs::write(kdc.krb5_conf(), client)?;
        let server = format!(
            "[kdcdefaults]\nkdc_listen = {address}\nkdc_tcp_listen = {address}\n\
             [realms]\n{REALM} = {{\ndatabase_name = {dir}/principals\nkey_stash_file = {dir}/stash\n\
             max_life = {lifetime}s\nmax_renewable_life = 0s\n}}\n[logging]\nkdc = STDERR\n"
        );
        std::fs::write(kdc.dir.join("kdc.conf"), server)?;
        run(kdc
            .command("kdb5_util")
            .args(["create", "-s", "-P", "made-up-master-key"]))?;
        kdc.resume()?;
        Ok(kdc)
    }

    /// Kills the KDC, so that it refuses connections until [`Kdc::resume`].
    ///
    /// # Errors
    ///
    /// Fails if waiting for the process fails.
    pub fn stop(&mut self) -> anyhow::Result<()> {
        self.process.take().map_or(Ok(()), Process::kill)
    }

    /// Starts a stopped KDC on the same port and database.
    ///
    /// # Errors
    ///
    /// Fails if the KDC does not start.
    pub fn resume(&mut self) -> anyhow::Result<()> {
        let starts = |log: &str| log.matches("commencing operation").count();
        let mut command = self.command("krb5kdc");
        command.arg("-n");
        let before = if self.log().exists() {
            starts(&std::fs::read_to_string(self.log())?)
        } else {
            0
        };
        let mut process = Process::start("the KDC", command, &self.log())?;
        process.wait_until(START_TIMEOUT, |log| Ok(starts(log) > before))?;
        self.process = Some(process);
        Ok(())
    }

    /// Returns `127.0.0.1:port`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Creates a principal, such as `alice` or `kafka/localhost`, with a keytab of its own.
    ///
    /// # Errors
    ///
    /// Fails if the principal exists.
    pub fn add_principal(&self, name: &str) -> anyhow::Result<Keytab> {
        let keytab = Keytab {
            principal: format!("{name}@{REALM}"),
            path: self.dir.join(format!("{}.keytab", name.replace('/', "-"))),
        };
        let arguments = ["addprinc", "-randkey", "+requires_preauth", name];
        run(self.command("kadmin.local").args(arguments))?;
        self.rotate_key(&keytab)?;
        Ok(keytab)
    }

    /// Shortens the lifetime of the principal's future tickets.
    ///
    /// # Errors
    ///
    /// Fails if the principal does not exist.
    pub fn limit_tickets(&self, keytab: &Keytab, lifetime: Duration) -> anyhow::Result<()> {
        let lifetime = format!("{}s", lifetime.as_secs());
        let arguments = ["modprinc", "-maxlife", &lifetime, &keytab.principal];
        run(self.command("kadmin.local").args(arguments))
    }

    /// Gives the principal a new key and adds it to the keytab. Copies of the keytab become stale.
    ///
    /// # Errors
    ///
    /// Fails if the principal does not exist.
    pub fn rotate_key(&self, keytab: &Keytab) -> anyhow::Result<()> {
        let mut command = self.command("kadmin.local");
        run(command
            .args(["ktadd", "-k"])
            .arg(&keytab.path)
            .arg(&keytab.principal))
    }

    /// Marks a service's principal as `ok-as-delegate`.
    ///
    /// # Errors
    ///
    /// Fails if the principal does not exist.
    pub fn trust_for_delegation(&self, keytab: &Keytab) -> anyhow::Result<()> {
        let arguments = ["modprinc", "+ok_as_delegate", &keytab.principal];
        run(self.command("kadmin.local").args(arguments))
    }

    /// Writes a forwardable ticket-granting ticket that lasts for at most `lifetime` to `cache`.
    ///
    /// # Errors
    ///
    /// Fails if the KDC issues no ticket.
    pub fn kinit(&self, keytab: &Keytab, cache: &Path, lifetime: Duration) -> anyhow::Result<()> {
        let mut command = self.command("kinit");
        command.args(["-l", &format!("{}s", lifetime.as_secs()), "-f", "-k", "-t"]);
        run(command
            .arg(&keytab.path)
            .arg("-c")
            .arg(cache)
            .arg(&keytab.principal))
    }

    /// Returns the number of ticket-granting tickets that the KDC has issued to a principal, including
    /// those for delegation.
    ///
    /// # Errors
    ///
    /// Fails if the KDC's log cannot be read.
    pub fn issued_tickets(&self, keytab: &Keytab) -> anyhow::Result<usize> {
        let grant = format!(" {} for krbtgt/", keytab.principal);
        let is_grant = |line: &&str| line.contains("ISSUE") && line.contains(&grant);
        Ok(std::fs::read_to_string(self.log())?
            .lines()
            .filter(is_grant)
            .count())
    }

    /// Returns the clients' configuration file, for `KRB5_CONFIG`.
    pub fn krb5_conf(&self) -> PathBuf {
        self.dir.join("krb5.conf")
    }

    /// Returns the option that points a JVM, or kraft-bridge through `KAFKA_OPTS`, at this realm.
    pub fn jvm_option(&self) -> String {
        format!("-Djava.security.krb5.conf={}", self.krb5_conf().display())
    }

    /// Returns the options of a ZooKeeper server that accepts Kerberos with the keytab of
    /// `zookeeper/localhost`. With `is_required` (ZooKeeper 3.6 or later), it rejects all other clients.
    ///
    /// # Errors
    ///
    /// Fails if the server's JAAS file cannot be written.
    pub fn zookeeper_options(&self, keytab: &Keytab, is_required: bool) -> anyhow::Result<ZookeeperOptions> {
        let jaas = self.dir.join("zookeeper-jaas.conf");
        std::fs::write(&jaas, keytab.jaas_section("Server"))?;
        Ok(ZookeeperOptions {
            config: vec![
                "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider".to_owned(),
                format!("sessionRequireClientSASLAuth={is_required}"),
            ],
            jvm_arguments: vec![
                self.jvm_option(),
                format!("-Djava.security.auth.login.config={}", jaas.display()),
            ],
            port: None,
        })
    }

    fn log(&self) -> PathBuf {
        self.dir.join("kdc.out")
    }

    fn command(&self, program: &str) -> Command {
        // Debian installs the server programs where only root's PATH finds them.
        let path = std::env::var("PATH").unwrap_or_default() + ":/usr/sbin";
        let mut command = Command::new(program);
        command.env("PATH", path).env("KRB5_CONFIG", self.krb5_conf());
        command.env("KRB5_KDC_PROFILE", self.dir.join("kdc.conf"));
        command
    }
}

fn run(command: &mut Command) -> anyhow::Result<()> {
    let output = command.output().with_context(|| spawn_error(command))?;
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?}: {errors}");
    Ok(())
}
