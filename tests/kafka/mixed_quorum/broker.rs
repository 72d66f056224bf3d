//! An Apache Kafka broker on the quorum, exercised with Kafka's tools and clients.

use std::path::{Path, PathBuf};

use kraft_bridge_harness::{Call, Process, Properties, Tool, free_port, kafka};

use super::quorum::{BROKER, Quorum};
use crate::format_storage;

/// Maximum number of listings until a deleted topic must be gone.
const DELETION_POLLS: u32 = 10;

/// A running broker.
pub(crate) struct Broker {
    process: Process,
    port: u16,
    client: PathBuf,
}

impl Broker {
    /// Starts a broker of the quorum's release, formatting its directory on first use.
    pub(crate) fn start(quorum: &Quorum) -> Broker {
        let port = free_port().unwrap();
        let dir = quorum.dir.path();
        let (config, data) = (dir.join("broker.properties"), dir.join("broker"));
        quorum
            .settings(BROKER, "broker")
            .with("log.dirs", data.display())
            .with("listeners", format!("CLIENTS://127.0.0.1:{port}"))
            .with("inter.broker.listener.name", "CLIENTS")
            .with(
                "listener.security.protocol.map",
                format!("CONTROLLER:{},CLIENTS:PLAINTEXT", quorum.case.protocol),
            )
            .with("offsets.topic.replication.factor", 1)
            .write(&config)
            .unwrap();
        if !data.exists() {
            format_storage(&config, quorum.case.release.name, &[]);
        }
        let client = dir.join("client.properties");
        Properties::new()
            .with("bootstrap.servers", format!("127.0.0.1:{port}"))
            .write(&client)
            .unwrap();
        let command = kafka::command(quorum.case.release.version, &config, &[]).unwrap();
        let mut process = Process::start("the broker", command, &config.with_extension("out")).unwrap();
        process.wait_until_logged(kafka::STARTED).unwrap();
        Broker {
            process,
            port,
            client,
        }
    }

    /// Shuts the broker down gracefully. A controller must be active.
    pub(crate) fn stop(self) {
        self.process.stop().unwrap();
    }

    /// Returns the broker's `host:port`.
    pub(crate) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Returns the client properties file.
    pub(crate) fn client(&self) -> &Path {
        &self.client
    }

    /// Builds a tool call against the broker.
    pub(crate) fn call(&self, tool: Tool, arguments: &str) -> Call {
        Call::new(
            tool,
            &format!("--bootstrap-server {} {arguments}", self.address()),
        )
    }

    fn witness(&self, command: &str) -> Call {
        Call::new(Tool::Witness, &format!("{} {command}", self.client().display()))
    }

    /// Creates two topics, produces to and consumes from both, and deletes one. Returns the other's contents.
    pub(crate) fn smoke_test(&self, quorum: &Quorum, topic: &str) -> String {
        let deleted = format!("{topic}-doomed");
        let outputs = quorum
            .tools
            .run(&[
                self.call(Tool::Topics, &format!("--create --topic {topic} --partitions 3")),
                self.call(
                    Tool::Topics,
                    &format!("--create --topic {deleted} --partitions 2"),
                ),
                self.witness(&format!("produce {topic} 20 50 5")),
                // Producing ensures that the broker knows the topic.
                self.witness(&format!("produce {deleted} 1 50 5")),
                self.witness("contents"),
                self.call(Tool::Topics, &format!("--delete --topic {deleted}")),
            ])
            .unwrap();
        for partition in 0..3 {
            let expected = format!("{topic}-{partition}: 20 records, offsets 0 to 19");
            assert!(outputs[4].contains(&expected), "{}", outputs[4]);
        }
        let is_gone = (0..DELETION_POLLS).any(|_| {
            let topics = quorum
                .tools
                .run(&[self.call(Tool::Topics, "--list")])
                .unwrap()
                .concat();
            assert!(topics.lines().any(|line| line == topic), "{topics}");
            !topics.contains(&deleted)
        });
        assert!(is_gone, "{deleted} still exists");
        let topic_lines = outputs[4]
            .lines()
            .filter(|line| line.starts_with(&format!("{topic}-")) && !line.contains("doomed"));
        topic_lines.collect::<Vec<_>>().join("\n")
    }

    /// Returns a summary of all messages in all topics.
    pub(crate) fn contents(&self, quorum: &Quorum) -> String {
        quorum.tools.run(&[self.witness("contents")]).unwrap().concat()
    }
}
