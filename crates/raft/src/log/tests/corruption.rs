//! Tests for on-disk corruption: loss of durable data is reported, and an unflushed tail is truncated.

use kraft_bridge_protocol::Offset;

use super::support::{LogFixture, append, at, batches, both_disks, bytes, fill, voted};
use crate::log::{LogConfig, LogError, MemoryDisk};

const SEGMENT: &str = "00000000000000000000.log";
const SECTOR: usize = 512;

/// Creates a segment of three batches, the last one unflushed. Returns its bytes and that batch's position.
fn three_batches() -> (LogFixture, Vec<u8>, usize) {
    let fixture = LogFixture::new(&MemoryDisk::default());
    let mut log = fixture.log();
    log.write_quorum_state(voted(4, 1)).unwrap();
    append(&mut log, 4, &["a", "b"]);
    append(&mut log, 4, &["c"]);
    log.flush().unwrap();
    let last = bytes(&log).len();
    append(&mut log, 4, &["d", "e"]);
    let all = bytes(&log);
    (fixture, all, last)
}

/// Removes `durable-end`, as if it had never been written.
fn remove_durable_end(fixture: &LogFixture) {
    fixture.disk.remove("durable-end").unwrap();
}

#[test]
fn bit_flip_in_unflushed_batch_truncates_it() {
    for known in [true, false] {
        let (fixture, valid, last) = three_batches();
        for position in last..valid.len() {
            for bit in 0..8 {
                let mut corrupt = valid.clone();
                corrupt[position] ^= 1 << bit;
                fixture.write_file(SEGMENT, &corrupt);
                if !known {
                    remove_durable_end(&fixture);
                }
                let log = fixture.log();
                assert_eq!(bytes(&log), valid[..last], "byte {position}, bit {bit}");
                assert_eq!(log.end(), at(3, 4), "byte {position}, bit {bit}");
            }
        }
    }
}

#[test]
fn bit_flip_in_flushed_batch_is_reported_with_location() {
    let (fixture, valid, last) = three_batches();
    for position in 0..last {
        let mut corrupt = valid.clone();
        corrupt[position] ^= 1;
        fixture.write_file(SEGMENT, &corrupt);
        let (path, found, offset) = error_location(fixture.open().unwrap_err());
        assert!(
            path.ends_with(SEGMENT) && found <= position as u64,
            "byte {position}"
        );
        assert!([Offset(0), Offset(2)].contains(&offset), "byte {position}");
        assert_eq!(fixture.file(SEGMENT), corrupt, "the file is unchanged");
    }
}

/// Returns the file, position and offset of a corruption error.
fn error_location(error: LogError) -> (std::path::PathBuf, u64, Offset) {
    match error {
        LogError::Corrupt {
            path,
            position,
            offset,
            ..
        }
        | LogError::RecordsLost {
            path,
            position,
            offset,
            ..
        } => (path, position, offset),
        other => panic!("{other}"),
    }
}

#[test]
fn truncated_segment_is_recovered_unless_data_was_durable() {
    let (fixture, valid, last) = three_batches();
    for length in last..valid.len() {
        fixture.write_file(SEGMENT, &valid[..length]);
        assert_eq!(bytes(&fixture.log()), valid[..last], "truncated at {length}");
        assert_eq!(fixture.file(SEGMENT).len(), last);
    }
    for length in 0..last {
        fixture.write_file(SEGMENT, &valid[..length]);
        let error = fixture.open_error();
        assert!(
            error.contains("0.log, byte ") && error.contains("synced up to offset 3"),
            "truncated at {length}: {error}"
        );
        assert_eq!(fixture.file(SEGMENT), valid[..length], "the file is unchanged");
    }
}

#[test]
fn zeros_and_garbage_after_last_batch_are_truncated() {
    let (fixture, valid, _) = three_batches();
    for suffix in [vec![0; 5000], vec![0xa5; 600], valid.clone()] {
        let mut longer = valid.clone();
        longer.extend(suffix);
        fixture.write_file(SEGMENT, &longer);
        assert_eq!(bytes(&fixture.log()), valid);
        assert_eq!(fixture.file(SEGMENT), valid);
    }
}

/// The ways in which a sector can be corrupted.
const CORRUPTIONS: [fn(&mut [u8]); 3] = [
    |sector| sector.fill(0),
    |sector| {
        sector
            .iter_mut()
            .for_each(|byte| *byte = byte.wrapping_mul(31) ^ 0x5a)
    },
    |sector| sector[sector.len() / 2] ^= 4,
];

/// Creates a log whose last segment has six batches of 2.5 sectors each, the last three unflushed. Returns
/// that segment's name, bytes and durable length.
fn long_tail(fixture: &LogFixture) -> (String, Vec<u8>, usize) {
    let config = LogConfig {
        segment_bytes: 10_000,
        ..super::support::SMALL
    };
    let mut log = crate::log::Log::open(fixture.disk.clone(), config).unwrap();
    log.write_quorum_state(voted(2, 1)).unwrap();
    fill(&mut log, 1, 100);
    let value = "x".repeat(300);
    let lead = |log: &mut crate::log::Log| {
        for _ in 0..3 {
            append(log, 2, &[value.as_str(); 4]);
        }
    };
    lead(&mut log);
    let committed = log.flush().unwrap();
    log.advance_high_watermark(committed);
    let name = fixture.files_ending_with(".log").pop().unwrap();
    assert_eq!(name, "00000000000000000100.log");
    let durable = fixture.file(&name).len();
    lead(&mut log);
    (name.clone(), fixture.file(&name), durable)
}

#[test]
fn corrupt_sector_is_truncated_if_unflushed_else_reported() {
    for fixture in both_disks() {
        let (name, valid, durable) = long_tail(&fixture);
        let marks = fixture.file("durable-end");
        for (kind, corrupt_sector) in CORRUPTIONS.iter().enumerate() {
            for start in (0..valid.len()).step_by(SECTOR) {
                let end = valid.len().min(start + SECTOR);
                let mut corrupt = valid.clone();
                corrupt_sector(&mut corrupt[start..end]);
                fixture.write_file(&name, &corrupt);
                fixture.write_file("durable-end", &marks);
                let first_changed = (start..end)
                    .find(|index| corrupt[*index] != valid[*index])
                    .unwrap();
                let case = format!("kind {kind}, sector at {start}");
                match fixture.open() {
                    Ok(log) => {
                        assert!(first_changed >= durable, "{case}: committed records were lost");
                        let kept = fixture.file(&name);
                        assert!(valid.starts_with(&kept) && kept.len() >= durable, "{case}");
                        assert!(kept.len() <= first_changed, "{case}");
                        assert!(log.end().offset >= Offset(100 + 12), "{case}");
                    }
                    Err(error) => {
                        let (path, position, offset) = error_location(error);
                        assert!(path.ends_with(&name), "{case}");
                        assert!(
                            position <= first_changed as u64 && first_changed < durable,
                            "{case}"
                        );
                        let valid = &valid[..usize::try_from(position).unwrap()];
                        let end = batches(valid).last().map_or(offset, |(_, end)| *end);
                        assert_eq!(offset, end, "{case}");
                        assert_eq!(fixture.file(&name), corrupt, "{case}: the file is unchanged");
                    }
                }
            }
        }
    }
}

#[test]
fn hole_between_batches_is_corruption_without_durable_end() {
    for fixture in both_disks() {
        let (name, mut valid, durable) = long_tail(&fixture);
        valid[durable..durable + SECTOR].fill(0);
        fixture.write_file(&name, &valid);
        remove_durable_end(&fixture);
        let (path, position, offset) = error_location(fixture.open().unwrap_err());
        assert!(path.ends_with(&name));
        assert_eq!((position, offset), (durable as u64, Offset(100 + 12)));
    }
}

#[test]
fn truncated_closed_segment_is_rejected() {
    let fixture = LogFixture::new(&MemoryDisk::default());
    fill(&mut fixture.log(), 1, 5);
    let valid = fixture.file(SEGMENT);
    fixture.write_file(SEGMENT, &valid[..valid.len() - 1]);
    let error = fixture.open_error();
    assert!(
        error.contains("byte 200, offset 2: batch is truncated"),
        "{error}"
    );
}

#[test]
fn missing_last_segment_is_detected() {
    for fixture in both_disks() {
        fill(&mut fixture.log(), 1, 5);
        fixture.disk.remove("00000000000000000003.log").unwrap();
        let error = fixture.open_error();
        assert!(
            error.contains("byte 300, offset 3: ") && error.contains("synced up to offset 5"),
            "{error}"
        );
    }
}

#[test]
fn corrupt_quorum_state_is_rejected_or_decodes_unchanged() {
    for fixture in both_disks() {
        fixture.log().write_quorum_state(voted(7, 2)).unwrap();
        let valid = fixture.file("quorum-state");
        let truncations = (0..valid.len()).map(|length| valid[..length].to_vec());
        let flips = (0..valid.len() * 8).map(|bit| {
            let mut corrupt = valid.clone();
            corrupt[bit / 8] ^= 1 << (bit % 8);
            corrupt
        });
        let (mut rejected, mut accepted) = (0, 0);
        for corrupt in truncations.chain(flips) {
            fixture.write_file("quorum-state", &corrupt);
            let text = String::from_utf8_lossy(&corrupt).into_owned();
            match fixture.open() {
                Ok(log) => {
                    assert_eq!(log.quorum_state(), Some(&voted(7, 2)), "{text}");
                    accepted += 1;
                }
                Err(error) => {
                    assert!(error.to_string().contains("quorum-state: "), "{text}: {error}");
                    rejected += 1;
                }
            }
        }
        // Only a file without the second line (as Apache Kafka writes it) or without the last newline is
        // accepted.
        assert!(
            accepted < 12 && rejected > 8 * valid.len(),
            "{accepted} of {rejected}"
        );
    }
}
