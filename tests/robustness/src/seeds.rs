//! Valid seed inputs of each kind: files of real servers from `fixtures/`, and captures of them.

use std::fs;
use std::path::{Path, PathBuf};

use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_migration::capture::{Capture, DataDir};
use kraft_bridge_migration::znode::{SinkError, Znode, ZnodeSink};
use kraft_bridge_protocol::Offset;
use kraft_bridge_protocol::batch::batch_length;
use kraft_bridge_protocol::messages::Message;
use kraft_bridge_protocol::rpc::{
    APIS, FetchPartitionResponse, FetchResponse, FetchTopicResponse, QuorumTopic,
};
use kraft_bridge_protocol::wire::LogBytes;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};

use crate::checksums;
use crate::feed::{FILES, PASSPHRASE, oauth, response_header_bytes};
use crate::paths::PATHS;

/// Returns captures of the cluster in `fixtures/zookeeper`, with and without secrets.
pub fn capture() -> Vec<Vec<u8>> {
    vec![captured(SecretsMode::Included), captured(SecretsMode::Redacted)]
}

/// Returns an encrypted capture of the cluster in `fixtures/zookeeper`.
pub fn encrypted_capture() -> Vec<Vec<u8>> {
    let passphrase = PASSPHRASE;
    let salt = [7; 16];
    vec![captured(SecretsMode::Encrypted { passphrase, salt })]
}

/// Returns OAUTHBEARER messages with and without the optional parts.
pub fn oauth_message() -> Vec<Vec<u8>> {
    let message =
        |id, extension| format!("n,{id},\x01auth=Bearer {}\x01{extension}\x01", oauth::TOKEN).into_bytes();
    vec![message("", ""), message("a=alice", "trace=1\x01")]
}

/// Returns a JWKS with an RSA key.
pub fn jwks() -> Vec<Vec<u8>> {
    vec![oauth::JWKS.to_vec()]
}

/// Returns a token endpoint's response.
pub fn token_response() -> Vec<Vec<u8>> {
    vec![format!(r#"{{"access_token":"{}","token_type":"Bearer"}}"#, oauth::TOKEN).into_bytes()]
}

fn captured(secrets: SecretsMode<'_>) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    let mut writer = CaptureFileWriter::create(&path, secrets).unwrap();
    let source = fixtures("zookeeper/3.9.4");
    let summary = DataDir::open(&source, None, None)
        .unwrap()
        .read(&mut writer)
        .unwrap();
    writer.finish(&summary).unwrap();
    fs::read(path).unwrap()
}

/// Returns ZooKeeper snapshots of each version: uncompressed, gzip and snappy.
pub fn snapshot() -> Vec<Vec<u8>> {
    contents("zookeeper", |name| name.starts_with("snapshot."))
}

/// Returns transaction logs of each version.
pub fn txn_log() -> Vec<Vec<u8>> {
    contents("zookeeper", |name| name.starts_with("log."))
}

/// Returns a packed data directory per version, with the files that are named in [`FILES`].
pub fn data_dir() -> Vec<Vec<u8>> {
    let versions = list_files(&fixtures("zookeeper")).into_iter();
    let mut dirs: Vec<PathBuf> = versions.map(|file| file.parent().unwrap().to_owned()).collect();
    dirs.dedup();
    let packed = dirs.iter().map(|dir| {
        let files = FILES
            .iter()
            .filter_map(|name| Some((*name, fs::read(dir.join(name)).ok()?)));
        files
            .flat_map(|(name, content)| checksums::file(name, &content))
            .collect()
    });
    packed.filter(|packed: &Vec<u8>| !packed.is_empty()).collect()
}

/// Returns the real cluster's znodes with their own paths, and a sample payload for each of [`PATHS`].
pub fn znode() -> Vec<Vec<u8>> {
    let mut payloads = Payloads::default();
    let source = fixtures("zookeeper/3.9.4");
    DataDir::open(&source, None, None)
        .unwrap()
        .read(&mut payloads)
        .unwrap();
    let mut seeds = payloads.0;
    for (index, path) in PATHS.iter().enumerate() {
        let payload = PAYLOADS.iter().find(|(prefix, _)| path.starts_with(prefix));
        let mut seed = vec![u8::try_from(index).unwrap()];
        seed.extend(
            payload
                .map_or("{\"version\":1}", |(_, payload)| payload)
                .as_bytes(),
        );
        seeds.push(seed);
    }
    seeds
}

/// Sample payloads in Kafka's format, by path prefix.
const PAYLOADS: [(&str, &str); 17] = [
    ("/cluster/id", r#"{"version":"1","id":"I0WzDjMqQ0eYbH4v0yRaXw"}"#),
    ("/controller_epoch", "7"),
    (
        "/controller",
        r#"{"version":2,"brokerid":1,"timestamp":"1","kraftControllerEpoch":-1}"#,
    ),
    (
        "/migration",
        r#"{"version":0,"kraft_controller_id":3000,"kraft_controller_epoch":1,"kraft_metadata_offset":9,"kraft_metadata_epoch":1}"#,
    ),
    (
        "/feature",
        r#"{"version":2,"status":1,"features":{"x":{"max_version_level":2}}}"#,
    ),
    (
        "/latest_producer_id_block",
        r#"{"version":1,"broker":1,"block_start":"0","block_end":"999"}"#,
    ),
    (
        "/brokers/ids",
        r#"{"version":5,"host":"h","port":9092,"jmx_port":-1,"timestamp":"1","endpoints":["PLAINTEXT://h:9092"],"rack":"r","listener_security_protocol_map":{"PLAINTEXT":"PLAINTEXT"},"features":{}}"#,
    ),
    (
        "/brokers/topics/orders/partitions",
        r#"{"controller_epoch":1,"leader":1,"version":1,"leader_epoch":3,"isr":[1,2],"leader_recovery_state":0}"#,
    ),
    (
        "/brokers/topics/orders",
        r#"{"version":3,"topic_id":"I0WzDjMqQ0eYbH4v0yRaXw","partitions":{"0":[1,2]},"adding_replicas":{"0":[2]},"removing_replicas":{}}"#,
    ),
    (
        "/config/users/alice",
        r#"{"version":1,"config":{"producer_byte_rate":"1024","SCRAM-SHA-256":"salt=c2FsdA==,stored_key=a2V5,server_key=a2V5,iterations=4096"}}"#,
    ),
    (
        "/config/ips",
        r#"{"version":1,"config":{"connection_creation_rate":"10"}}"#,
    ),
    (
        "/config",
        r#"{"version":1,"config":{"retention.ms":"1000","producer_byte_rate":"1024"}}"#,
    ),
    (
        "/kafka-acl",
        r#"{"version":1,"acls":[{"principal":"User:alice","permissionType":"Allow","operation":"Read","host":"*"}]}"#,
    ),
    (
        "/delegation_token/tokens",
        r#"{"version":3,"owner":"User:alice","renewers":["User:bob"],"issueTimestamp":1,"maxTimestamp":3,"expiryTimestamp":2,"tokenId":"abc","requester":"User:alice"}"#,
    ),
    (
        "/admin/reassign_partitions",
        r#"{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]}]}"#,
    ),
    (
        "/admin/preferred_replica_election",
        r#"{"version":1,"partitions":[{"topic":"orders","partition":0}]}"#,
    ),
    ("/consumers", "42"),
];

/// Collects znodes as inputs of [`crate::ZNODE`] with explicit paths.
#[derive(Default)]
struct Payloads(Vec<Vec<u8>>);

impl ZnodeSink for Payloads {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.0
            .push([&[255], znode.path.as_bytes(), &[0], znode.data].concat());
        Ok(())
    }

    fn deleted(&mut self, _: &str) -> Result<(), SinkError> {
        Ok(())
    }

    fn unreadable(&mut self, _: &str, _: &str) -> Result<(), SinkError> {
        Ok(())
    }
}

/// Returns metadata log segments written by Kafka.
pub fn segment() -> Vec<Vec<u8>> {
    contents("logs", |name| name.ends_with(".log"))
}

/// Returns KRaft snapshots written by Kafka.
pub fn kraft_snapshot() -> Vec<Vec<u8>> {
    contents("logs", |name| name.ends_with(".checkpoint"))
}

/// Returns the batches of the segments and snapshots.
pub fn batch() -> Vec<Vec<u8>> {
    let mut batches = Vec::new();
    for file in [segment(), kraft_snapshot()].concat() {
        let mut rest = file.as_slice();
        while let Some(length) = rest.first_chunk().and_then(|prefix| batch_length(prefix).ok()) {
            let (batch, after) = rest.split_at(length);
            batches.push(batch.to_vec());
            rest = after;
        }
    }
    batches
}

/// Returns the control records of the segments and snapshots.
pub fn control_record() -> Vec<Vec<u8>> {
    let encode = |entry: Entry<'_>| match entry {
        Entry::Control(record) => Some(record.encode()).map(|(key, value)| [key, value].concat()),
        Entry::Data(_) => None,
    };
    entries(encode)
}

/// Returns the metadata records of the segments and snapshots.
pub fn metadata_record() -> Vec<Vec<u8>> {
    entries(|entry| match entry {
        Entry::Control(_) => None,
        Entry::Data(bytes) => Some(bytes.to_vec()),
    })
}

fn entries(extract: impl Fn(Entry<'_>) -> Option<Vec<u8>>) -> Vec<Vec<u8>> {
    let is_log = |name: &Path| {
        name.extension()
            .is_some_and(|kind| kind == "log" || kind == "checkpoint")
    };
    let mut entries = Vec::new();
    for path in list_files(&fixtures("logs")).iter().filter(|path| is_log(path)) {
        let each = |_, entry: Entry<'_>| {
            entries.extend(extract(entry));
            Ok::<(), ReadError>(())
        };
        BatchFile::open(path).unwrap().for_each(each).unwrap();
    }
    entries.sort();
    entries.dedup();
    entries
}

/// Returns `quorum-state` files written by Kafka.
pub fn quorum_state() -> Vec<Vec<u8>> {
    contents("logs", |name| name == "quorum-state")
}

/// Returns CIDR ranges that Kafka accepts as the host of an ACL.
pub fn acl_host() -> Vec<Vec<u8>> {
    ["10.0.0.0/8", "[fe80::1%2]/10", "00001::010.0.0.1/128"]
        .map(Vec::from)
        .into()
}

/// Returns `meta.properties` files written by Kafka.
pub fn meta_properties() -> Vec<Vec<u8>> {
    contents("logs", |name| name == "meta.properties")
}

/// Returns JKS stores written by keytool.
pub fn jks() -> Vec<Vec<u8>> {
    contents("jks", |name| name.ends_with(".jks"))
}

/// Returns a keytab with a deleted entry, and an entry of `a/b@R` with a made-up key.
pub fn keytab() -> Vec<Vec<u8>> {
    vec![b"\x05\x02\xff\xff\xff\xfe\0\0\0\0\0\x0e\0\x02\0\x01R\0\x01a\0\x01bkey".to_vec()]
}

/// Returns an empty ticket cache of `a@R`.
pub fn ticket_cache() -> Vec<Vec<u8>> {
    vec![b"\x05\x04\0\0\0\0\0\x01\0\0\0\x01\0\0\0\x01R\0\0\0\x01a".to_vec()]
}

/// Returns rules that use every element of the syntax, and a principal.
pub fn principal_rules() -> Vec<Vec<u8>> {
    vec![b"RULE:[2:$1@$0](.*@R)s/(.)@.*/$1/g/L,DEFAULT\nKafka/host@R".to_vec()]
}

fn fixtures(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../fixtures")
        .join(name)
}

/// Reads the files under a fixture directory whose names match.
fn contents(directory: &str, is_wanted: impl Fn(&str) -> bool) -> Vec<Vec<u8>> {
    let files = list_files(&fixtures(directory)).into_iter();
    let wanted = files.filter(|path| is_wanted(&path.file_name().unwrap().to_string_lossy()));
    wanted.map(|path| fs::read(path).unwrap()).collect()
}

/// Lists every file under a directory, sorted.
fn list_files(directory: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    let mut pending = vec![directory.to_owned()];
    while let Some(next) = pending.pop() {
        for entry in fs::read_dir(&next).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                pending.push(path);
            } else {
                files.push(path);
            }
        }
    }
    files.sort();
    files
}

/// Returns requests of every version, as encoded by Kafka.
pub fn request() -> Vec<Vec<u8>> {
    frames("Request").map(|(_, _, bytes)| bytes).collect()
}

/// Returns responses of every version, as encoded by Kafka, without headers.
pub fn response() -> Vec<Vec<u8>> {
    let without_header = |(name, version, bytes): (&str, i16, Vec<u8>)| {
        let name = name.strip_suffix("Response").unwrap();
        let api = APIS.iter().find(|api| api.name == name).unwrap();
        let key = i16::try_from(api.key).unwrap();
        let header = response_header_bytes(key, version);
        [&prefix(key, version)[..], &bytes[header..]].concat()
    };
    let with_records = segment().into_iter().map(fetch_response);
    frames("Response")
        .map(without_header)
        .chain(with_records)
        .collect()
}

/// Returns the prefix of a response seed: its API key and version.
fn prefix(api_key: i16, version: i16) -> [u8; 2] {
    [api_key, version].map(|number| u8::try_from(number).unwrap())
}

/// Returns a Fetch response that contains this segment.
fn fetch_response(segment: Vec<u8>) -> Vec<u8> {
    let partition = FetchPartitionResponse {
        high_watermark: Offset(i64::MAX),
        records: Some(LogBytes(segment.into())),
        ..Default::default()
    };
    let response = FetchResponse {
        responses: FetchTopicResponse::metadata_log(partition),
        ..Default::default()
    };
    let mut bytes = prefix(1, 18).to_vec();
    response.encode(18, &mut bytes).unwrap();
    bytes
}

/// Frames of the only API that is not Kafka's.
const BRIDGE_FRAMES: &str = "\
OnlineMigrationRequest 0 007f000000000007000c6b726166742d6272696467650001053161326200
OnlineMigrationResponse 0 000000070000000000000000000000002a000000000000002a0101010101000000000000ea600861206c6974746505316132620100
";

/// Returns name, version and bytes of the frames encoded by Kafka, and of [`BRIDGE_FRAMES`].
fn frames(suffix: &str) -> impl Iterator<Item = (&'static str, i16, Vec<u8>)> {
    let text: &'static str = concat!(
        include_str!("../../../fixtures/rpc/frames.hex"),
        include_str!("../../../fixtures/rpc/frames-3.9.2.hex")
    );
    text.lines().chain(BRIDGE_FRAMES.lines()).filter_map(move |line| {
        let [name, version, digits] = line.split(' ').collect::<Vec<_>>().try_into().unwrap();
        let bytes = (0..digits.len())
            .step_by(2)
            .map(|index| u8::from_str_radix(&digits[index..index + 2], 16).unwrap())
            .collect();
        name.ends_with(suffix)
            .then(|| (name, version.parse().unwrap(), bytes))
    })
}
