//! Entry points of the parsers. Each succeeds or returns an error with a location; anything else panics.

mod kerberos;
pub(crate) mod oauth;
mod rpc;

use std::fs;
use std::path::{Path, PathBuf};

pub use kerberos::{keytab, principal_rules, ticket_cache};
use kraft_bridge_config::keystore::{
    KeyMaterial, KeyMaterialError, KeyMaterialKind, load_key_store, load_trust_store,
};
use kraft_bridge_diagnostics::Code;
use kraft_bridge_metadata::cidr::CidrRange;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_migration::capture::data_dir::{SnapshotReader, StoredZnode, TxnLogReader};
use kraft_bridge_migration::capture::{Capture, CaptureError, CaptureFile, DataDir};
use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::znode::{SinkError, Stat, Znode, ZnodeSink};
use kraft_bridge_protocol::Secret;
use kraft_bridge_protocol::batch::Batch;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, ReadError};
use kraft_bridge_raft::storage::meta_properties::MetaProperties;
use kraft_bridge_raft::storage::quorum_state::QuorumState;
pub use oauth::{jwks, oauth_message, token_response};
pub(crate) use rpc::response_header_bytes;
pub use rpc::{request, response};

use crate::paths::PATHS;

/// Passphrase of the encrypted seed captures.
pub const PASSPHRASE: &str = "open sesame";

/// Longer records are not re-encoded, because encoding needs additional memory.
const ENCODED_BYTES_MAX: usize = 4 * 1024;

/// Result of every entry point. The error is its message.
type Outcome = Result<(), String>;

/// Reads a capture file.
///
/// # Errors
///
/// Returns the parser's error message, like every entry point in this module.
pub fn capture(bytes: &[u8]) -> Outcome {
    with_temp_file(bytes, |path| {
        let mut capture = CaptureFile::open(path, None).map_err(|error| check_capture_error(path, &error))?;
        let read = capture.read(&mut Discard);
        read.map_err(|error| check_capture_error(path, &error))?;
        Ok(())
    })
}

/// Reads a capture file with the passphrase of the encrypted seeds.
pub fn encrypted_capture(bytes: &[u8]) -> Outcome {
    with_temp_file(bytes, |path| {
        let opened = CaptureFile::open(path, Some(PASSPHRASE));
        let read = opened.and_then(|mut capture| capture.read(&mut Discard));
        read.map_err(|error| check_capture_error(path, &error))?;
        Ok(())
    })
}

/// Reads a ZooKeeper snapshot.
pub fn snapshot(bytes: &[u8]) -> Outcome {
    with_temp_file(bytes, |path| {
        let read = || {
            let mut reader = SnapshotReader::open(path)?;
            let mut znode = StoredZnode::default();
            while reader.next_into(&mut znode)? {}
            Ok(())
        };
        read().map_err(|error| check_capture_error(path, &error))
    })
}

/// Reads a ZooKeeper transaction log file.
pub fn txn_log(bytes: &[u8]) -> Outcome {
    with_temp_file(bytes, |path| {
        let read = || {
            let mut reader = TxnLogReader::open(path, u64::MAX)?;
            while reader.next_txn()?.is_some() {}
            Ok(())
        };
        read().map_err(|error| check_capture_error(path, &error))
    })
}

/// Reads a ZooKeeper data directory with arbitrary files and decodes it into the legacy model.
pub fn data_dir(bytes: &[u8]) -> Outcome {
    let dir = tempfile::tempdir().unwrap();
    for (name, content) in files(bytes) {
        fs::write(dir.path().join(name), content).unwrap();
    }
    let mut decoder = Decoder::new();
    let opened = DataDir::open(dir.path(), None, None);
    let read = opened.and_then(|mut capture| capture.read(&mut decoder));
    let outcome = read.map_err(|error| check_capture_error(dir.path(), &error));
    let (_cluster, findings) = decoder.finish();
    assert!(findings.iter().all(|finding| finding.path.starts_with('/')));
    outcome.map(drop)
}

/// Unpacks files from bytes. Each has one byte that selects its name, a 3-byte length, and the content.
pub fn files(bytes: &[u8]) -> Vec<(&'static str, &[u8])> {
    let mut files = Vec::new();
    let mut rest = bytes;
    while let [name, l0, l1, l2, after @ ..] = rest {
        let length = usize::try_from(u32::from_be_bytes([0, *l0, *l1, *l2])).unwrap();
        let (content, next) = after.split_at(length.min(after.len()));
        files.push((FILES[usize::from(*name) % FILES.len()], content));
        rest = next;
    }
    files
}

/// File names for a data directory. Some are realistic, and some are not valid ZooKeeper file names.
pub const FILES: [&str; 12] = [
    "snapshot.0",
    "snapshot.1b",
    "snapshot.1c.gz",
    "snapshot.2d.snappy",
    "snapshot.ffffffffffffffff",
    "log.1",
    "log.1d",
    "log.1e",
    "log.46",
    "log.100000001",
    "snapshot.x",
    "acceptedEpoch",
];

/// Decodes a znode that is delivered twice, and one that is delivered and then deleted.
///
/// The first byte selects the path. 255 means that a NUL-terminated path follows.
pub fn znode(bytes: &[u8]) -> Outcome {
    let (path, data) = path_and_data(bytes);
    let stat = Stat::default();
    let znode = Znode {
        path: &path,
        data,
        stat,
    };
    let mut decoder = Decoder::new();
    decoder.znode(&znode).unwrap();
    decoder.znode(&znode).unwrap();
    let (_cluster, findings) = decoder.finish();
    for finding in &findings {
        let is_expected =
            finding.path == path || [Code::ForeignZnodes, Code::VendorZnodes].contains(&finding.code);
        assert!(is_expected, "{path}: {finding}");
    }
    let mut decoder = Decoder::new();
    decoder.znode(&znode).unwrap();
    decoder.deleted(&path).unwrap();
    let undecodable = findings.iter().find(|finding| finding.code == Code::Undecodable);
    undecodable.map_or(Ok(()), |finding| Err(finding.to_string()))
}

fn path_and_data(bytes: &[u8]) -> (String, &[u8]) {
    match bytes {
        [255, rest @ ..] => {
            let end = rest.iter().position(|byte| *byte == 0).unwrap_or(rest.len());
            let path = format!(
                "/{}",
                String::from_utf8_lossy(&rest[..end]).trim_start_matches('/')
            );
            (path, rest.get(end + 1..).unwrap_or_default())
        }
        [path, data @ ..] => (PATHS[usize::from(*path) % PATHS.len()].to_owned(), data),
        [] => (PATHS[0].to_owned(), &[]),
    }
}

/// Reads a metadata log segment and decodes its records.
pub fn segment(bytes: &[u8]) -> Outcome {
    with_temp_file(bytes, |path| {
        let read = || BatchFile::open(path)?.for_each(|_, entry| decode_entry(entry));
        read().map_err(|error| check_read_error(path, &error))
    })
}

/// Reads a KRaft snapshot and decodes its records.
pub fn kraft_snapshot(bytes: &[u8]) -> Outcome {
    with_temp_file(bytes, |path| {
        let read = || BatchFile::open(path)?.for_each_in_snapshot(|_, entry| decode_entry(entry));
        read().map_err(|error| check_read_error(path, &error))
    })
}

/// Decodes a record batch.
pub fn batch(bytes: &[u8]) -> Outcome {
    let (batch, length) = Batch::decode(bytes).map_err(|error| error.to_string())?;
    assert!(length <= bytes.len());
    for record in batch.records() {
        record.map_err(|error| error.to_string())?;
    }
    Ok(())
}

/// Decodes a control record and checks that it round-trips.
pub fn control_record(bytes: &[u8]) -> Outcome {
    let (key, value) = bytes.split_at(bytes.len().min(4));
    let record = ControlRecord::decode(key, value).map_err(check_wire_error)?;
    if bytes.len() > ENCODED_BYTES_MAX {
        return Ok(());
    }
    let (key, value) = record.encode();
    let decoded = ControlRecord::decode(&key, &value);
    assert_eq!(decoded, Ok(record), "a decoded record must round-trip");
    Ok(())
}

/// Decodes a metadata record and checks that it round-trips.
pub fn metadata_record(bytes: &[u8]) -> Outcome {
    let (record, version) = MetadataRecord::decode(bytes).map_err(check_wire_error)?;
    if bytes.len() > ENCODED_BYTES_MAX {
        return Ok(());
    }
    let encode = |record: &MetadataRecord| {
        let mut bytes = Vec::new();
        record
            .encode(version, &mut bytes)
            .expect("a decoded record can be encoded");
        bytes
    };
    let canonical = encode(&record);
    let (decoded, _) = MetadataRecord::decode(&canonical).expect("an encoded record can be decoded");
    // Compare bytes, because a quota may be NaN.
    assert_eq!(encode(&decoded), canonical);
    Ok(())
}

/// Decodes the content of `quorum-state`. The caller adds the file name to errors.
pub fn quorum_state(bytes: &[u8]) -> Outcome {
    let text = std::str::from_utf8(bytes).map_err(|error| error.to_string())?;
    let state = QuorumState::decode(text).map_err(|error| error.to_string())?;
    assert_eq!(QuorumState::decode(&state.encode()), Ok(state));
    Ok(())
}

/// Parses the host of an ACL. The caller adds the ACL to errors.
pub fn acl_host(bytes: &[u8]) -> Outcome {
    let host = str::from_utf8(bytes).map_err(|error| error.to_string())?;
    let range = CidrRange::from_host(host).transpose();
    range.map(drop).map_err(|error| error.to_string())
}

/// Decodes the content of `meta.properties`. The caller adds the file name to errors.
pub fn meta_properties(bytes: &[u8]) -> Outcome {
    let properties = MetaProperties::decode(bytes).map_err(|error| error.to_string())?;
    let _text = properties.encode();
    Ok(())
}

/// Loads a JKS store as a key store and as a trust store. No store password is set, so the digest does not
/// stop corrupted input.
pub fn jks(bytes: &[u8]) -> Outcome {
    if !bytes.starts_with(&[0xFE, 0xED, 0xFE, 0xED]) {
        return Err("not a JKS store".to_owned());
    }
    with_temp_file(bytes, |path| {
        let mut store = KeyMaterial::pem(path);
        store.kind = KeyMaterialKind::JksOrPkcs12;
        store.key_password.value = Some(Secret("key-password".to_owned()));
        let check = |error: KeyMaterialError| {
            let text = error.to_string();
            assert!(text.starts_with(&path.display().to_string()), "{text}");
            text
        };
        // A valid store need not contain a usable key.
        let _outcome = load_key_store(&store).map_err(check);
        load_trust_store(&store).map(drop).map_err(check)
    })
}

/// A sink that discards everything.
struct Discard;

impl ZnodeSink for Discard {
    fn znode(&mut self, _: &Znode<'_>) -> Result<(), SinkError> {
        Ok(())
    }

    fn deleted(&mut self, _: &str) -> Result<(), SinkError> {
        Ok(())
    }

    fn unreadable(&mut self, _: &str, _: &str) -> Result<(), SinkError> {
        Ok(())
    }
}

fn with_temp_file(bytes: &[u8], read: impl FnOnce(&Path) -> Outcome) -> Outcome {
    let dir = tempfile::tempdir().unwrap();
    let path: PathBuf = dir.path().join("input");
    fs::write(&path, bytes).unwrap();
    read(&path)
}

fn decode_entry(entry: Entry<'_>) -> Result<(), ReadError> {
    if let Entry::Data(bytes) = entry {
        // The log reader does not decode records, so its caller reports the location of a bad one.
        if let Err(error) = MetadataRecord::decode(bytes) {
            check_wire_error(error);
        }
    }
    Ok(())
}

/// Returns the error's message, which must name the file or directory and the position of any corruption.
fn check_capture_error(path: &Path, error: &CaptureError) -> String {
    let text = error.to_string();
    let assert_names = |part: &str| assert!(text.contains(part), "{text:?} does not name {part}");
    assert_names(&path.display().to_string());
    match error {
        CaptureError::Corrupt { .. } => assert_names(", offset "),
        CaptureError::Secrets(_) | CaptureError::Chroot(_) | CaptureError::Incomplete { .. } => {}
        CaptureError::Io { .. } | CaptureError::Ensemble { .. } | CaptureError::Sink(_) => {
            panic!("input bytes must not cause {error:?}")
        }
    }
    text
}

fn check_read_error(path: &Path, error: &ReadError) -> String {
    let text = error.to_string();
    let assert_names = |part: &str| assert!(text.contains(part), "{text:?} does not name {part}");
    assert_names(&path.display().to_string());
    match error {
        ReadError::Batch { .. } | ReadError::Structure { .. } => assert_names(", byte "),
        ReadError::Control { .. } => assert_names(", offset "),
        ReadError::Io { .. } => panic!("input bytes must not cause {error:?}"),
    }
    text
}

fn check_wire_error(error: kraft_bridge_protocol::wire::WireError) -> String {
    let text = error.to_string();
    assert!(text.contains("at byte "), "{text:?} does not name the position");
    text
}
