use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use proptest::prelude::*;

use super::*;
use crate::capture::{Capture, CaptureError};
use crate::znode::redacted::REDACTED_SECRET;
use crate::znode::{SinkError, Znode, ZnodeSink};

const SALT: [u8; 16] = [7; 16];

/// A recorded sink call.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Call {
    Znode(String, Vec<u8>, Stat),
    Deleted(String),
    Unreadable(String, String),
}

#[derive(Default)]
struct Calls(Vec<Call>);

impl ZnodeSink for Calls {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        self.0.push(Call::Znode(
            znode.path.to_owned(),
            znode.data.to_vec(),
            znode.stat,
        ));
        Ok(())
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        self.0.push(Call::Deleted(path.to_owned()));
        Ok(())
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        self.0.push(Call::Unreadable(path.to_owned(), reason.to_owned()));
        Ok(())
    }
}

fn summary(calls: &[Call]) -> CaptureSummary {
    CaptureSummary {
        source: "zk1:2181".to_owned(),
        chroot: "/kafka".to_owned(),
        first_zxid: Zxid(5),
        last_zxid: Zxid(0x1_0000_0007),
        consistent_cut: false,
        znodes: calls.len() as u64,
        reread: 2,
        data_bytes: 99,
    }
}

fn write(path: &Path, secrets: SecretsMode<'_>, calls: &[Call]) {
    let mut writer = CaptureFileWriter::create(path, secrets).unwrap();
    for call in calls {
        match call {
            Call::Znode(path, data, stat) => writer.znode(&Znode {
                path,
                data,
                stat: *stat,
            }),
            Call::Deleted(path) => writer.deleted(path),
            Call::Unreadable(path, reason) => writer.unreadable(path, reason),
        }
        .unwrap();
    }
    writer.finish(&summary(calls)).unwrap();
}

fn read(path: &Path, passphrase: Option<&str>) -> Result<(Vec<Call>, CaptureSummary), CaptureError> {
    let mut calls = Calls::default();
    let summary = CaptureFile::open(path, passphrase)?.read(&mut calls)?;
    Ok((calls.0, summary))
}

fn read_error(path: &Path, passphrase: Option<&str>) -> String {
    read(path, passphrase).unwrap_err().to_string()
}

fn znode(path: &str, data: &[u8]) -> Call {
    let stat = Stat {
        czxid: Zxid(-3),
        mtime: 1_700_000_000_000,
        version: 4,
        ..Stat::default()
    };
    Call::Znode(path.to_owned(), data.to_vec(), stat)
}

fn sample_calls() -> Vec<Call> {
    let mut calls: Vec<Call> = (0..9000)
        .map(|i| znode(&format!("/topics/{i}"), &[b'x'; 80]))
        .collect();
    calls.push(Call::Deleted("/topics/5".to_owned()));
    calls.push(Call::Unreadable("/a".to_owned(), "no permission".to_owned()));
    calls
}

fn encrypted<'a>() -> SecretsMode<'a> {
    SecretsMode::Encrypted {
        passphrase: "open sesame",
        salt: SALT,
    }
}

#[test]
fn file_with_secrets_is_readable_only_by_owner() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    // Left behind by a killed capture.
    fs::write(dir.path().join("capture.partial"), "half").unwrap();
    write(&path, SecretsMode::Included, &[]);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn capture_round_trips() {
    let dir = tempfile::tempdir().unwrap();
    for (name, secrets) in [("plain", SecretsMode::Included), ("sealed", encrypted())] {
        let path = dir.path().join(name);
        write(&path, secrets, &sample_calls());
        let (calls, read_summary) = read(&path, Some("open sesame")).unwrap();
        assert_eq!((calls, read_summary), (sample_calls(), summary(&sample_calls())));
    }
}

#[test]
fn output_is_deterministic() {
    let dir = tempfile::tempdir().unwrap();
    for (name, secrets) in [("plain", SecretsMode::Included), ("sealed", encrypted())] {
        let (one, two) = (dir.path().join(name), dir.path().join(format!("{name}-again")));
        write(&one, secrets, &sample_calls());
        write(&two, secrets, &sample_calls());
        assert_eq!(fs::read(one).unwrap(), fs::read(two).unwrap());
    }
}

#[test]
fn highly_compressible_payload_is_stored_uncompressed() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    let calls = [znode("/zeros", &[0; 3 * 1024 * 1024])];
    write(&path, SecretsMode::Included, &calls);
    assert!(fs::metadata(&path).unwrap().len() > 3 * 1024 * 1024);
    assert_eq!(read(&path, None).unwrap().0, calls);
}

#[test]
fn redacted_file_contains_no_secrets() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    let credential = br#"{"version":1,"config":{"SCRAM-SHA-256":"salt=c2VjcmV0"}}"#;
    write(
        &path,
        SecretsMode::Redacted,
        &[znode("/config/users/alice", credential)],
    );
    let file = CaptureFile::open(&path, None).unwrap();
    assert!(file.is_redacted());
    let (calls, _) = read(&path, None).unwrap();
    let expected = format!(r#"{{"config":{{"SCRAM-SHA-256":"{REDACTED_SECRET}"}},"version":1}}"#);
    assert_eq!(calls, [znode("/config/users/alice", expected.as_bytes())]);
}

#[test]
fn encrypted_capture_requires_correct_passphrase() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    write(&path, encrypted(), &sample_calls());
    assert!(read_error(&path, None).contains("is encrypted; a passphrase is required"));
    assert!(read_error(&path, Some("open")).contains("wrong passphrase"));
}

#[test]
fn writer_never_overwrites_and_removes_partial_file() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    fs::write(&path, "precious").unwrap();
    let error = CaptureFileWriter::create(&path, SecretsMode::Included).unwrap_err();
    assert!(matches!(error, CaptureFileError::Exists(_)));

    let other = dir.path().join("other");
    let writer = CaptureFileWriter::create(&other, SecretsMode::Included).unwrap();
    let second = CaptureFileWriter::create(&other, SecretsMode::Included).unwrap_err();
    assert!(matches!(second, CaptureFileError::Busy(_)));
    drop(writer);
    let left: Vec<_> = fs::read_dir(dir.path())
        .unwrap()
        .map(|entry| entry.unwrap().file_name())
        .collect();
    assert_eq!(left, ["capture"]);
}

#[test]
fn stale_partial_file_is_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    fs::write(dir.path().join("capture.partial"), vec![1; 100_000]).unwrap();
    write(&path, SecretsMode::Included, &[]);
    assert_eq!(read(&path, None).unwrap().0, []);
}

#[test]
fn truncated_file_is_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let (path, cut) = (dir.path().join("capture"), dir.path().join("cut"));
    write(&path, SecretsMode::Included, &sample_calls());
    let bytes = fs::read(&path).unwrap();
    for length in (0..bytes.len()).step_by(97) {
        fs::write(&cut, &bytes[..length]).unwrap();
        assert!(
            matches!(read(&cut, None), Err(CaptureError::Corrupt { .. })),
            "{length}"
        );
    }
}

#[test]
fn missing_frame_is_detected() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    write(&path, SecretsMode::Included, &sample_calls());
    let mut bytes = fs::read(&path).unwrap();
    let body = u32::from_be_bytes(bytes[54..58].try_into().unwrap()) as usize;
    bytes.drain(49..49 + 13 + body);
    fs::write(&path, bytes).unwrap();
    assert!(read_error(&path, None).contains("digest"));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn arbitrary_znodes_round_trip(
        znodes in proptest::collection::vec((".*", any::<Vec<u8>>(), any::<[i64; 6]>(), any::<[i32; 3]>()), 0..20),
    ) {
        let calls: Vec<Call> = znodes.into_iter().map(|(path, data, longs, versions)| {
            let [z0, z1, z2, ctime, mtime, ephemeral_owner] = longs;
            let [czxid, mzxid, pzxid] = [z0, z1, z2].map(Zxid);
            let [version, cversion, aversion] = versions;
            let stat = Stat { czxid, mzxid, pzxid, ctime, mtime, version, cversion, aversion, ephemeral_owner };
            Call::Znode(path, data, stat)
        }).collect();
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("capture");
        write(&path, SecretsMode::Included, &calls);
        prop_assert_eq!(read(&path, None).unwrap().0, calls);
    }

    #[test]
    fn any_changed_byte_is_detected(at: usize, change in 1..=255u8) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("capture");
        write(&path, SecretsMode::Included, &sample_calls()[8990..]);
        let mut bytes = fs::read(&path).unwrap();
        let at = at % bytes.len();
        bytes[at] ^= change;
        fs::write(&path, bytes).unwrap();
        prop_assert!(read(&path, Some("x")).is_err());
    }

    #[test]
    fn arbitrary_frame_fails_without_panic(kind in 0..5u8, events: u32, body: Vec<u8>) {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("capture");
        write(&path, SecretsMode::Included, &[]);
        let mut bytes = fs::read(&path).unwrap()[..49].to_vec();
        let mut frame = vec![kind];
        frame.extend(events.to_be_bytes());
        frame.extend(u32::try_from(body.len()).unwrap().to_be_bytes());
        let crc = crc32fast::hash(&[frame.as_slice(), &body].concat());
        frame.extend(crc.to_be_bytes());
        bytes.extend(frame);
        bytes.extend(body);
        fs::write(&path, bytes).unwrap();
        prop_assert!(read(&path, None).is_err());
    }
}
