//! Real ZooKeeper servers, standalone or as an ensemble.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, ensure};

use crate::clock::pause;
use crate::install::{Product, libs};
use crate::jvm::FAST_STARTUP;
use crate::process::{Process, free_port, java, spawn_error};
use crate::tools::source;

/// Startup timeout. Loading a snapshot with a million partitions is slow on a busy machine.
const START_TIMEOUT: Duration = Duration::from_secs(300);

/// JVM argument without which ZooKeeper 3.9.6 and later reject DIGEST-MD5.
pub const ALLOW_DIGEST_MD5: &str = "-Dzookeeper.fips-mode=false";

/// A ZooKeeper server on the loopback address; killed when dropped.
#[derive(Debug)]
pub struct Zookeeper {
    jvm: Process,
    arguments: Vec<String>,
    /// `127.0.0.1:port`.
    pub address: String,
    /// The server's `dataDir`, which contains `version-2`.
    pub data_dir: PathBuf,
}

/// Additional options for a server.
#[derive(Clone, Debug, Default)]
pub struct ZookeeperOptions {
    /// Additional lines for `zoo.cfg`.
    pub config: Vec<String>,
    /// Additional JVM arguments, such as `-D…`.
    pub jvm_arguments: Vec<String>,
    /// Client port, or `None` to pick a free one.
    pub port: Option<u16>,
}

impl Zookeeper {
    /// Starts a server in `dir`, from the jars of this product and version.
    ///
    /// `Product::Kafka` selects the ZooKeeper bundled with that Kafka release.
    ///
    /// # Errors
    ///
    /// Fails if the jars are missing or the server does not start.
    pub fn start(
        product: Product,
        version: &str,
        dir: &Path,
        options: &ZookeeperOptions,
    ) -> anyhow::Result<Zookeeper> {
        let mut server = Zookeeper::launch(product, version, dir, options)?;
        server.wait_until_serving()?;
        Ok(server)
    }

    /// Starts an ensemble, with one subdirectory of `dir` per server.
    ///
    /// # Errors
    ///
    /// See [`Zookeeper::start`].
    pub fn start_ensemble(
        product: Product,
        version: &str,
        dir: &Path,
        members: Vec<ZookeeperOptions>,
    ) -> anyhow::Result<Vec<Zookeeper>> {
        let mut config = vec!["initLimit=20".to_owned(), "syncLimit=10".to_owned()];
        for id in 1..=members.len() {
            config.push(format!("server.{id}=127.0.0.1:{}:{}", free_port()?, free_port()?));
        }
        let mut servers = Vec::new();
        for (id, mut options) in (1..).zip(members) {
            options.config.extend(config.iter().cloned());
            let server_dir = dir.join(id.to_string());
            std::fs::create_dir_all(server_dir.join("zookeeper"))?;
            std::fs::write(server_dir.join("zookeeper/myid"), id.to_string())?;
            servers.push(Zookeeper::launch(product, version, &server_dir, &options)?);
        }
        servers.iter_mut().try_for_each(Zookeeper::wait_until_serving)?;
        Ok(servers)
    }

    fn launch(
        product: Product,
        version: &str,
        dir: &Path,
        options: &ZookeeperOptions,
    ) -> anyhow::Result<Zookeeper> {
        let libs = libs(product, version)?;
        let port = options.port.map_or_else(free_port, Ok)?;
        let data_dir = dir.join("zookeeper");
        std::fs::create_dir_all(&data_dir)?;
        let mut config = vec![
            format!("dataDir={}", data_dir.display()),
            format!("clientPort={port}"),
            "clientPortAddress=127.0.0.1".to_owned(),
            "tickTime=500".to_owned(),
            "maxClientCnxns=0".to_owned(),
            "admin.enableServer=false".to_owned(),
            "4lw.commands.whitelist=*".to_owned(),
        ];
        config.extend(options.config.iter().cloned());
        let config_file = dir.join("zoo.cfg");
        std::fs::write(&config_file, config.join("\n") + "\n")?;
        let mut arguments = FAST_STARTUP.map(str::to_owned).to_vec();
        let flags = [
            "-Xmx1g",
            "-Dzookeeper.jmx.log4j.disable=true",
            "-Dzookeeper.extendedTypesEnabled=true",
        ];
        arguments.extend(flags.map(str::to_owned));
        // Without a configuration, log4j formats every debug line and then discards it.
        arguments.push(format!(
            "-Dlog4j.configuration=file:{}",
            source("server-log4j.properties").display()
        ));
        arguments.extend(options.jvm_arguments.iter().cloned());
        arguments.extend([
            "-cp".to_owned(),
            format!("{}/*", libs.display()),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain".to_owned(),
            config_file.display().to_string(),
        ]);
        let name = format!("ZooKeeper of {product} {version}");
        Ok(Zookeeper {
            jvm: Process::start(&name, java(&arguments), &dir.join("zookeeper.out"))?,
            arguments,
            address: format!("127.0.0.1:{port}"),
            data_dir,
        })
    }

    fn wait_until_serving(&mut self) -> anyhow::Result<()> {
        let address = self.address.clone();
        self.jvm.wait_until(START_TIMEOUT, |_| Ok(is_serving(&address)))
    }

    /// Sends a four-letter command and returns the response.
    ///
    /// # Errors
    ///
    /// Fails if the server is unreachable.
    pub fn four_letter_word(&self, word: &str) -> anyhow::Result<String> {
        let mut stream = TcpStream::connect(&self.address).context("cannot connect to ZooKeeper")?;
        stream.write_all(word.as_bytes())?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response)
    }

    /// Suspends the server, so that no znode changes until [`Zookeeper::resume`].
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn pause(&mut self) -> anyhow::Result<()> {
        self.jvm.signal("STOP")
    }

    /// Resumes the server.
    ///
    /// # Errors
    ///
    /// Fails if the signal cannot be sent.
    pub fn resume(&mut self) -> anyhow::Result<()> {
        self.jvm.signal("CONT")
    }

    /// Runs a garbage collection in the server's JVM.
    ///
    /// # Errors
    ///
    /// Fails if `jcmd` is missing or cannot attach.
    pub fn collect_garbage(&self) -> anyhow::Result<()> {
        let mut command = Command::new("jcmd");
        command.args([&self.jvm.id().to_string(), "GC.run"]);
        let output = command.output().with_context(|| spawn_error(&command))?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(())
    }

    /// Kills the servers, waits for `downtime`, and restarts them on the same files.
    ///
    /// # Errors
    ///
    /// Fails if a server does not start.
    pub fn kill_and_restart(servers: &mut [&mut Zookeeper], downtime: Duration) -> anyhow::Result<()> {
        servers
            .iter_mut()
            .try_for_each(|server| server.jvm.kill_in_place())?;
        pause(downtime);
        for server in &mut *servers {
            server.jvm.restart(java(&server.arguments))?;
        }
        servers
            .iter_mut()
            .try_for_each(|server| server.wait_until_serving())
    }

    /// Shuts the server down gracefully.
    ///
    /// # Errors
    ///
    /// Fails if the server does not exit.
    pub fn stop(self) -> anyhow::Result<()> {
        self.jvm.stop().map(|_| ())
    }

    /// Kills the server.
    ///
    /// # Errors
    ///
    /// Fails if waiting for the process fails.
    pub fn kill(self) -> anyhow::Result<()> {
        self.jvm.kill()
    }
}

/// Returns true if the server accepts connections and reports that it is serving.
fn is_serving(address: &str) -> bool {
    let query = || -> std::io::Result<String> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_read_timeout(Some(Duration::from_secs(2)))?;
        stream.write_all(b"srvr")?;
        let mut response = String::new();
        stream.read_to_string(&mut response)?;
        Ok(response)
    };
    query().is_ok_and(|response| response.contains("Mode:"))
}
