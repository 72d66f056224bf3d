//! Inputs crafted to maximize the parsers' memory use: large declared sizes and high compression ratios.

use std::io::Write;

use kraft_bridge_migration::capture::CaptureSummary;
use kraft_bridge_migration::capture::file::{CaptureFileWriter, SecretsMode};
use kraft_bridge_migration::znode::{Stat, Znode, ZnodeSink};
use kraft_bridge_robustness::feed::PASSPHRASE;
use kraft_bridge_robustness::{
    BATCH, CAPTURE, CONTROL_RECORD, ENCRYPTED_CAPTURE, KRAFT_SNAPSHOT, META_PROPERTIES, METADATA_RECORD,
    QUORUM_STATE, REQUEST, SEGMENT, SNAPSHOT, TXN_LOG, checksums,
};

use crate::feed;
use crate::memory::measurement_lock;

const MEBIBYTE: usize = 1024 * 1024;

/// Returns deterministic, incompressible bytes.
fn noise(length: usize) -> Vec<u8> {
    let mut state = 1u64;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state.to_be_bytes()[0]
    };
    (0..length).map(|_| next()).collect()
}

fn capture_of(secrets: SecretsMode<'_>, payloads: &[Vec<u8>]) -> Vec<u8> {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("capture");
    let mut writer = CaptureFileWriter::create(&path, secrets).unwrap();
    for data in payloads {
        let stat = Stat::default();
        writer
            .znode(&Znode {
                path: "/elsewhere",
                data,
                stat,
            })
            .unwrap();
    }
    let summary = CaptureSummary {
        source: "the test".to_owned(),
        chroot: "/".to_owned(),
        consistent_cut: true,
        ..CaptureSummary::default()
    };
    writer.finish(&summary).unwrap();
    std::fs::read(path).unwrap()
}

/// Returns large and small payloads with high, low and medium compressibility.
fn payloads() -> Vec<Vec<u8>> {
    let mut half = noise(3 * MEBIBYTE);
    half.iter_mut().for_each(|byte| *byte &= 0x0f);
    let mut payloads = vec![noise(5 * MEBIBYTE), vec![0; 3 * MEBIBYTE], half];
    payloads.extend(vec![vec![b'x'; 1000]; 1000]);
    payloads
}

#[test]
fn capture_with_large_payloads_is_bounded() {
    let _guard = measurement_lock();
    for payload in payloads() {
        assert_eq!(
            feed(&CAPTURE, &capture_of(SecretsMode::Included, &[payload])),
            Ok(())
        );
    }
    assert_eq!(
        feed(&CAPTURE, &capture_of(SecretsMode::Included, &payloads())),
        Ok(())
    );
}

#[test]
fn encrypted_capture_with_large_payloads_is_bounded() {
    let _guard = measurement_lock();
    let secrets = SecretsMode::Encrypted {
        passphrase: PASSPHRASE,
        salt: [1; 16],
    };
    let half = payloads().swap_remove(2);
    let payloads = [noise(20 * MEBIBYTE), half];
    assert_eq!(feed(&ENCRYPTED_CAPTURE, &capture_of(secrets, &payloads)), Ok(()));
}

/// Builds a capture with one frame that declares a decompressed size of `events` bytes.
fn capture_with_declared_size(events: u32, body: &[u8]) -> Vec<u8> {
    let mut bytes = capture_of(SecretsMode::Included, &[])[..49].to_vec();
    bytes.push(2);
    bytes.extend(events.to_be_bytes());
    bytes.extend(u32::try_from(body.len()).unwrap().to_be_bytes());
    bytes.extend([0; 4]);
    bytes.extend(body);
    checksums::capture(&mut bytes);
    bytes
}

#[test]
fn capture_decompression_bomb_is_rejected() {
    let _guard = measurement_lock();
    let bomb = zstd::bulk::compress(&vec![0; 60 * MEBIBYTE], 3).unwrap();
    for declared in [0, 100, 300_000, 1_000_000, 60 * 1024 * 1024, u32::MAX] {
        let error = feed(&CAPTURE, &capture_with_declared_size(declared, &bomb)).unwrap_err();
        assert!(error.contains("offset 49"), "{error}");
    }
}

/// Builds a ZooKeeper snapshot with these znodes.
fn snapshot_of(znodes: &[(&str, &[u8])]) -> Vec<u8> {
    let mut bytes = b"ZKSN\0\0\0\x02\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0".to_vec();
    for (path, data) in znodes {
        for field in [path.as_bytes(), data] {
            bytes.extend(u32::try_from(field.len()).unwrap().to_be_bytes());
            bytes.extend(field);
        }
        bytes.extend([0; 68]);
    }
    bytes.extend(b"\0\0\0\x01/\0\0\0\0\0\0\0\0\0\0\0\x01/");
    checksums::snapshot(&mut bytes);
    bytes
}

#[test]
fn snapshot_with_large_payloads_is_bounded() {
    let _guard = measurement_lock();
    let (small, large, larger) = (noise(2 * MEBIBYTE), noise(3 * MEBIBYTE), noise(10 * MEBIBYTE));
    let znodes = [("", &[][..]), ("/a", &small), ("/b", &large), ("/c", &larger)];
    assert_eq!(feed(&SNAPSHOT, &snapshot_of(&znodes)), Ok(()));
}

#[test]
fn snapshot_with_excessive_length_is_rejected() {
    let _guard = measurement_lock();
    for claim in [1000u32, 64 * 1024 * 1024, 0x7fff_ffff] {
        let mut bytes = snapshot_of(&[("", &noise(100))]);
        bytes[28..32].copy_from_slice(&claim.to_be_bytes());
        feed(&SNAPSHOT, &bytes).unwrap_err();
    }
}

/// The limit for a compressed snapshot is based on its longest payload, which is held in one buffer.
#[test]
fn compressed_snapshot_is_bounded_by_longest_payload() {
    let _guard = measurement_lock();
    let payload = vec![0; 16 * MEBIBYTE];
    let uncompressed = snapshot_of(&[
        ("", &[]),
        ("/a", &payload),
        ("/b", &payload),
        ("/c", &payload),
        ("/d", &payload),
    ]);
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(&uncompressed).unwrap();
    let compressed = gzip.finish().unwrap();
    assert!(compressed.len() < MEBIBYTE);
    let peak = crate::memory::peak(|| assert_eq!((SNAPSHOT.feed)(&compressed), Ok(())));
    assert!(peak <= 2 * payload.len() + MEBIBYTE, "{peak}");
}

#[test]
fn oversized_snappy_block_is_rejected() {
    let _guard = measurement_lock();
    let block = snap::raw::Encoder::new()
        .compress_vec(&vec![0; 60 * MEBIBYTE])
        .unwrap();
    let mut bytes = b"\x82SNAPPY\0\0\0\0\x01\0\0\0\x01".to_vec();
    bytes.extend(u32::try_from(block.len()).unwrap().to_be_bytes());
    bytes.extend(block);
    let error = feed(&SNAPSHOT, &bytes).unwrap_err();
    assert!(
        error.contains("exceeds the size limit") && error.contains("offset 0"),
        "{error}"
    );
}

/// Builds a transaction log with one transaction per body.
pub(crate) fn log_of(bodies: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = b"ZKLG\0\0\0\x02\0\0\0\0\0\0\0\0".to_vec();
    for (zxid, body) in (1i64..).zip(bodies) {
        let mut txn = vec![0; 12];
        txn.extend(zxid.to_be_bytes());
        txn.extend([0; 8]);
        txn.extend(body);
        bytes.extend([0; 8]);
        bytes.extend(u32::try_from(txn.len()).unwrap().to_be_bytes());
        bytes.extend(txn);
        bytes.push(b'B');
    }
    checksums::txn_log(&mut bytes);
    bytes
}

pub(crate) fn numbers(numbers: &[i32]) -> Vec<u8> {
    numbers.iter().flat_map(|number| number.to_be_bytes()).collect()
}

/// Builds a `setData` transaction for `/a`.
fn set_data(data: &[u8]) -> Vec<u8> {
    let length = i32::try_from(data.len()).unwrap();
    [
        numbers(&[5, 2]),
        b"/a".to_vec(),
        numbers(&[length]),
        data.to_vec(),
        numbers(&[1]),
    ]
    .concat()
}

#[test]
fn txn_log_with_large_transactions_is_bounded() {
    let _guard = measurement_lock();
    let bodies = [
        set_data(&noise(2 * MEBIBYTE)),
        set_data(&noise(3 * MEBIBYTE)),
        set_data(&noise(9 * MEBIBYTE)),
    ];
    assert_eq!(feed(&TXN_LOG, &log_of(&bodies)), Ok(()));
}

#[test]
fn multi_with_many_operations_is_bounded() {
    let _guard = measurement_lock();
    let count = 200_000;
    let check = [numbers(&[13, 0])].concat();
    let body = [
        numbers(&[14, count]),
        check.repeat(usize::try_from(count).unwrap()),
    ]
    .concat();
    assert_eq!(feed(&TXN_LOG, &log_of(&[body])), Ok(()));
}

#[test]
fn close_session_with_many_paths_is_bounded() {
    let _guard = measurement_lock();
    let count = 500_000;
    let path = [numbers(&[1]), b"/".to_vec()].concat();
    let body = [
        numbers(&[-11, count]),
        path.repeat(usize::try_from(count).unwrap()),
    ]
    .concat();
    assert_eq!(feed(&TXN_LOG, &log_of(&[body])), Ok(()));
}

/// Builds a batch with one control or data record.
fn batch_of(key: Option<&[u8]>, value: &[u8]) -> Vec<u8> {
    use kraft_bridge_protocol::batch::{BatchBuilder, BatchHeader};
    use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
    let mut builder = BatchBuilder::default();
    builder.push(key, value);
    builder.finish(BatchHeader {
        base_offset: Offset(0),
        epoch: Epoch(1),
        timestamp: Timestamp(0),
        control: key.is_some(),
    })
}

/// Encodes an unsigned varint.
fn varint(value: usize) -> Vec<u8> {
    let mut bytes = Vec::new();
    kraft_bridge_protocol::wire::write_unsigned_varint(&mut bytes, value as u64);
    bytes
}

/// Builds a client quota record with `count` empty entities.
fn quota_with_empty_entities(count: usize) -> Vec<u8> {
    let mut bytes = vec![1, 14, 0];
    bytes.extend(varint(count + 1));
    bytes.extend([1, 0, 0].repeat(count));
    bytes.extend([1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    bytes
}

/// Builds a no-op record with `count` unknown tagged fields.
fn no_op_with_tags(count: usize) -> Vec<u8> {
    let mut bytes = vec![1, 20, 0];
    bytes.extend(varint(count));
    for tag in 0..count {
        bytes.extend(varint(tag));
        bytes.push(0);
    }
    bytes
}

/// Builds the value of a leader change record with `count` voters.
fn voters(count: usize) -> Vec<u8> {
    let mut bytes = vec![0, 0, 0, 0, 0, 1];
    bytes.extend(varint(count + 1));
    bytes.extend([0, 0, 0, 1, 0].repeat(count));
    bytes.extend([1, 0]);
    bytes
}

#[test]
fn records_with_many_small_elements_are_bounded() {
    let _guard = measurement_lock();
    let control_key = [0, 0, 0, 2];
    for count in [1_000, 100_000, 1_000_000] {
        for record in [quota_with_empty_entities(count), no_op_with_tags(count)] {
            let _outcome = feed(&METADATA_RECORD, &record);
            let _outcome = feed(&SEGMENT, &batch_of(None, &record));
        }
        let _outcome = feed(&CONTROL_RECORD, &[&control_key[..], &voters(count)].concat());
        let batch = batch_of(Some(&control_key), &voters(count));
        assert_eq!(feed(&BATCH, &batch), Ok(()));
        let _outcome = feed(&SEGMENT, &batch);
    }
}

/// Builds a CreateTopics v7 request with `count` topics that have no name, assignments or configs.
fn request_with_empty_topics(count: usize) -> Vec<u8> {
    let mut bytes = vec![0, 19, 0, 7, 0, 0, 0, 1, 255, 255, 0];
    bytes.extend(varint(count + 1));
    bytes.extend([1, 0, 0, 0, 1, 0, 1, 1, 1, 0].repeat(count));
    bytes.extend([0, 0, 0, 0, 0, 0]);
    bytes
}

#[test]
fn requests_with_many_small_elements_are_bounded() {
    let _guard = measurement_lock();
    assert_eq!(feed(&REQUEST, &request_with_empty_topics(10_000)), Ok(()));
    let error = feed(&REQUEST, &request_with_empty_topics(1_000_000)).unwrap_err();
    assert!(error.contains("topics has too many elements"), "{error}");
}

#[test]
fn growing_batches_are_bounded() {
    let _guard = measurement_lock();
    let sizes = [2 * MEBIBYTE, 3 * MEBIBYTE, 7 * MEBIBYTE];
    let bytes: Vec<u8> = sizes
        .iter()
        .flat_map(|size| batch_of(None, &vec![0; *size]))
        .collect();
    assert_eq!(feed(&SEGMENT, &bytes), Ok(()));
    feed(&KRAFT_SNAPSHOT, &bytes).unwrap_err();
}

#[test]
fn text_files_with_many_keys_are_bounded() {
    let _guard = measurement_lock();
    let keys: String = (0..300_000).map(|key| format!("{key:x}\n")).collect();
    let _outcome = feed(&META_PROPERTIES, keys.as_bytes());
    let ones = "1,".repeat(500_000);
    let array = format!(r#"{{"data_version":0,"currentVoters":[{ones}1]}}"#);
    let voters = r#"{"voterId":1},"#.repeat(100_000);
    let well_formed = format!(
        r#"{{"leaderId":-1,"leaderEpoch":1,"votedId":-1,"currentVoters":[{voters}{{"voterId":1}}],"data_version":0}}"#
    );
    feed(&QUORUM_STATE, array.as_bytes()).unwrap_err();
    feed(&QUORUM_STATE, well_formed.as_bytes()).unwrap_err();
    let allowed = &array.as_bytes()[..16 * 1024];
    feed(&QUORUM_STATE, allowed).unwrap_err();
    feed(&META_PROPERTIES, &keys.as_bytes()[..8 * 1024]).unwrap();
    feed(&META_PROPERTIES, &[b'x'; 8 * 1024]).unwrap();
}
