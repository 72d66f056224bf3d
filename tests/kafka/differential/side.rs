//! One side of the comparison: a single-voter controller, called over one connection. Its metadata is read
//! from its log segment.

use std::fs::File;
use std::io::{Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::time::Duration;

use kraft_bridge_harness::process::tail;
use kraft_bridge_harness::versions::{KAFKA_3_9, KAFKA_NEWEST, NEWEST_RELEASE, controller_api_versions};
use kraft_bridge_harness::{Process, Properties, QuorumConfig, free_port, kafka, pause};
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_metadata::release;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::rpc::{AnyRequest, AnyResponse, Api};
use kraft_bridge_protocol::{NodeId, Offset};
use tempfile::TempDir;

use crate::{format_storage, serve};

/// Node id of the controller.
pub(crate) const CONTROLLER: NodeId = NodeId(3000);
const START_TIMEOUT: Duration = Duration::from_secs(90);
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// A Kafka release.
pub(crate) struct Release {
    /// Version of the jars.
    pub(crate) version: &'static str,
    /// `--release-version`
    pub(crate) name: &'static str,
    pub(crate) is_4: bool,
}

pub(crate) const V3_9: Release = Release {
    version: KAFKA_3_9,
    name: "3.9",
    is_4: false,
};
pub(crate) const NEWEST: Release = Release {
    version: KAFKA_NEWEST,
    name: NEWEST_RELEASE,
    is_4: true,
};

/// Returns the highest level of `metadata.version` that the newest release supports.
pub(crate) fn newest_metadata_version() -> i16 {
    release::Release::NEWEST.metadata_version().0
}

/// Permissions of the test client.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Permissions {
    SuperUser,
    Unauthorized,
    /// Those of the ACLs, and all permissions on resources without ACLs.
    ByAcls,
}

/// A running controller, kraft-bridge or Apache Kafka.
pub(crate) struct Side {
    pub(crate) name: &'static str,
    /// Port of the controller listener on the loopback interface.
    pub(crate) port: u16,
    connection: TcpStream,
    log: File,
    /// Number of bytes of the log read so far.
    position: u64,
    replay: Replay,
    /// Log end offset.
    pub(crate) end: Offset,
    process: Process,
    dir: TempDir,
}

impl Side {
    /// Formats a directory for `release` and starts kraft-bridge (if `is_bridge`) or Kafka on it.
    pub(crate) fn start(release: &Release, is_bridge: bool, permissions: Permissions) -> Side {
        let name = if is_bridge { "kraft-bridge" } else { "Kafka" };
        let dir = tempfile::tempdir().unwrap();
        let port = free_port().unwrap();
        let config = dir.path().join("controller.properties");
        let data = dir.path().join("data");
        settings(port, &data, permissions).write(&config).unwrap();
        format_storage(&config, release.name, &[]);
        let command = if is_bridge {
            serve(&config)
        } else {
            kafka::command(release.version, &config, &[]).unwrap()
        };
        let mut process = Process::start(name, command, &dir.path().join("out")).unwrap();
        process.wait_until_listening(port).unwrap();
        let segment = data.join("__cluster_metadata-0/00000000000000000000.log");
        let connection = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).unwrap();
        connection.set_nodelay(true).unwrap();
        connection.set_read_timeout(Some(RESPONSE_TIMEOUT)).unwrap();
        let mut side = Side {
            name,
            port,
            connection,
            log: File::open(segment).unwrap(),
            position: 0,
            replay: Replay::default(),
            end: Offset(0),
            process,
            dir,
        };
        for _ in 0..START_TIMEOUT.as_millis() / POLL_INTERVAL.as_millis() {
            side.read_log();
            if side.is_ready(permissions) {
                return side;
            }
            pause(POLL_INTERVAL);
        }
        panic!("{name} has not registered:\n{}", side.output());
    }

    /// Returns true once the startup records are written. Without permissions, Kafka cannot register itself.
    fn is_ready(&self, permissions: Permissions) -> bool {
        let image = self.image();
        match permissions {
            Permissions::SuperUser | Permissions::ByAcls => image.controllers.contains_key(&CONTROLLER),
            Permissions::Unauthorized => !image.features.levels.is_empty(),
        }
    }

    /// Sends a request, then replays the records that were written before the response.
    pub(crate) fn call(&mut self, version: i16, request: &AnyRequest) -> AnyResponse {
        let response = request.decode_response(&self.exchange(version, request).into(), version, 7);
        response.unwrap_or_else(|error| panic!("{}: {error}: {request:?}", self.name))
    }

    /// Like [`Side::call`], but returns the content of the response frame without decoding it.
    pub(crate) fn exchange(&mut self, version: i16, request: &AnyRequest) -> Vec<u8> {
        let frame = request.frame(version, 7, Some("differential")).unwrap();
        self.connection.write_all(&frame).unwrap();
        let mut length = [0; 4];
        let read = self.connection.read_exact(&mut length);
        read.unwrap_or_else(|error| panic!("{}: {error}: {request:?}\n{}", self.name, self.output()));
        let mut content = vec![0; usize::try_from(i32::from_be_bytes(length)).unwrap()];
        self.connection.read_exact(&mut content).unwrap();
        self.read_log();
        content
    }

    /// Returns the metadata replayed from the log.
    pub(crate) fn image(&self) -> &MetadataImage {
        self.replay.image()
    }

    /// Returns the tail of the process output.
    pub(crate) fn output(&self) -> String {
        tail(&self.process.output().unwrap())
    }

    /// Keeps the directory for debugging and returns its path.
    pub(crate) fn keep(&mut self) -> PathBuf {
        self.dir.disable_cleanup(true);
        self.dir.path().to_owned()
    }

    /// Replays the complete batches appended since the last call. With a single voter, every record that a
    /// response depends on is committed.
    fn read_log(&mut self) {
        let length = self.log.metadata().unwrap().len() - self.position;
        let mut bytes = vec![0; usize::try_from(length).unwrap()];
        self.log.read_exact_at(&mut bytes, self.position).unwrap();
        let mut rest = bytes.as_slice();
        // Decoding stops at preallocated space or a partially written batch.
        while let Ok((batch, length)) = Batch::decode(rest) {
            if !batch.header.control {
                for record in batch.records() {
                    let record = record.unwrap();
                    let (decoded, _) = MetadataRecord::decode(record.value).unwrap();
                    self.replay.push(record.offset, decoded).unwrap();
                }
            }
            self.end = batch.end_offset();
            self.position += length as u64;
            rest = &rest[length..];
        }
    }
}

fn settings(port: u16, data: &std::path::Path, permissions: Permissions) -> Properties {
    let super_user = match permissions {
        Permissions::SuperUser => "User:ANONYMOUS",
        Permissions::Unauthorized | Permissions::ByAcls => "User:other",
    };
    QuorumConfig::single(CONTROLLER.0, port)
        .controller(CONTROLLER.0, data)
        .with("listener.security.protocol.map", "CONTROLLER:PLAINTEXT")
        .with(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .with("super.users", super_user)
        .with(
            "allow.everyone.if.no.acl.found",
            permissions == Permissions::ByAcls,
        )
        .with("delegation.token.secret.key", "hush")
        .with("remote.log.storage.system.enable", true)
        // Topics inherit these.
        .with("log.retention.hours", 9)
        .with("log.roll.jitter.hours", 2)
        .with("message.max.bytes", 2_000_000)
        // Disable timer-driven changes, which would occur at different times on the two sides.
        .with("broker.session.timeout.ms", 3_600_000)
        .with("auto.leader.rebalance.enable", false)
        .with("controller.quorum.append.linger.ms", 0)
}

/// Returns the API versions that both kraft-bridge and the release support.
pub(crate) fn versions(release: &Release, api: &Api) -> std::ops::RangeInclusive<i16> {
    let known = api.known.clone().unwrap();
    let supported = controller_api_versions(release.version, api.key).unwrap();
    *known.start().max(supported.start())..=*known.end().min(supported.end())
}
