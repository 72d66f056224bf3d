//! Generates a data directory of any size for benchmarks: a snapshot in the 3.8 format and a log.
//!
//! Each topic has ten partitions with three in-sync replicas, and every tenth
//! topic has config overrides. The output depends only on the counts.

use std::fs::{self, File};
use std::io::{self, BufWriter, Write};
use std::path::Path;

const BROKERS: u32 = 5;
const PARTITIONS_PER_TOPIC: u32 = 10;
/// 2024-01-01, in milliseconds since the Unix epoch.
const CREATED_AT_MS: i64 = 1_704_067_200_000;

/// Writes the data directory of five brokers with `partitions` partitions, creating `dir` if needed.
///
/// # Errors
///
/// Any file system error.
pub fn write_synthetic(dir: &Path, partitions: u32) -> io::Result<()> {
    write_synthetic_with_brokers(dir, partitions, BROKERS)
}

/// Writes the data directory like [`write_synthetic`], for three or more `brokers` with ids from 0.
///
/// # Errors
///
/// Any file system error.
pub fn write_synthetic_with_brokers(dir: &Path, partitions: u32, brokers: u32) -> io::Result<()> {
    let version_dir = dir.join("version-2");
    fs::create_dir_all(&version_dir)?;
    // Each znode uses one zxid, and there are at most four znodes per partition.
    let zxid = u64::from(partitions) * 4 + 1000;
    let file = File::create(version_dir.join(format!("snapshot.{zxid:x}")))?;
    let mut writer = SnapshotWriter {
        file: BufWriter::with_capacity(1 << 20, file),
        entry: Vec::new(),
        adler: simd_adler32::Adler32::new(),
        zxid: 0,
    };
    writer.header()?;
    write_tree(&mut writer, partitions, brokers)?;
    writer.finish()?;
    let mut log = File::create(version_dir.join(format!("log.{:x}", zxid + 1)))?;
    log.write_all(&[b"ZKLG".as_slice(), &[0, 0, 0, 2], &[0; 8]].concat())
}

fn write_tree(writer: &mut SnapshotWriter, partitions: u32, brokers: u32) -> io::Result<()> {
    let topics = partitions.div_ceil(PARTITIONS_PER_TOPIC);
    for path in ["", "/zookeeper", "/zookeeper/quota", "/cluster"] {
        writer.znode(path, b"", 1)?;
    }
    writer.znode(
        "/cluster/id",
        br#"{"version":"1","id":"bWFkZS11cC1jbHVzdGVyLQ"}"#,
        0,
    )?;
    writer.znode("/controller_epoch", b"1", 0)?;
    writer.znode("/brokers", b"", 2)?;
    writer.znode("/brokers/ids", b"", 0)?;
    writer.znode("/brokers/topics", b"", topics)?;
    for topic in 0..topics {
        let remaining = partitions - topic * PARTITIONS_PER_TOPIC;
        write_topic(writer, topic, remaining.min(PARTITIONS_PER_TOPIC), brokers)?;
    }
    writer.znode("/config", b"", 1)?;
    writer.znode("/config/topics", b"", topics)?;
    for topic in 0..topics {
        let configs = match topic % 10 {
            0 => {
                br#"{"version":1,"config":{"retention.ms":"86400000","min.insync.replicas":"2"}}"#.as_slice()
            }
            _ => br#"{"version":1,"config":{}}"#,
        };
        writer.znode(&format!("/config/topics/topic-{topic:07}"), configs, 0)?;
    }
    Ok(())
}

fn write_topic(writer: &mut SnapshotWriter, topic: u32, partitions: u32, brokers: u32) -> io::Result<()> {
    let replicas = |partition: u32| {
        let replica = |index: u32| (topic + partition + index) % brokers;
        format!("{},{},{}", replica(0), replica(1), replica(2))
    };
    let assigned: Vec<String> = (0..partitions)
        .map(|p| format!(r#""{p}":[{}]"#, replicas(p)))
        .collect();
    // The topic id is 22 base64 characters and never one of the reserved ids.
    let data = format!(
        r#"{{"partitions":{{{}}},"topic_id":"topicid{topic:013}AQ","adding_replicas":{{}},"removing_replicas":{{}},"version":3}}"#,
        assigned.join(",")
    );
    let base = format!("/brokers/topics/topic-{topic:07}");
    writer.znode(&base, data.as_bytes(), 1)?;
    writer.znode(&format!("{base}/partitions"), b"", partitions)?;
    for partition in 0..partitions {
        let leader = (topic + partition) % brokers;
        let state = format!(
            r#"{{"controller_epoch":1,"leader":{leader},"version":1,"leader_epoch":0,"isr":[{}]}}"#,
            replicas(partition)
        );
        writer.znode(&format!("{base}/partitions/{partition}"), b"", 1)?;
        writer.znode(
            &format!("{base}/partitions/{partition}/state"),
            state.as_bytes(),
            0,
        )?;
    }
    Ok(())
}

/// Writes the format that [`super::SnapshotReader`] reads.
struct SnapshotWriter {
    file: BufWriter<File>,
    entry: Vec<u8>,
    adler: simd_adler32::Adler32,
    zxid: i64,
}

impl SnapshotWriter {
    fn header(&mut self) -> io::Result<()> {
        self.entry.extend(b"ZKSN");
        self.entry.extend(2_i32.to_be_bytes());
        self.entry.extend((-1_i64).to_be_bytes());
        // No sessions and no ACLs.
        self.entry.extend([0; 8]);
        self.write_entry()
    }

    fn znode(&mut self, path: &str, data: &[u8], children: u32) -> io::Result<()> {
        self.zxid += 1;
        self.bytes(path.as_bytes())?;
        self.bytes(data)?;
        // ACL id -1 is the open ACL.
        self.entry.extend((-1_i64).to_be_bytes());
        for long in [self.zxid, self.zxid, CREATED_AT_MS, CREATED_AT_MS] {
            self.entry.extend(long.to_be_bytes());
        }
        self.entry.extend(0_i32.to_be_bytes());
        self.entry.extend(children.to_be_bytes());
        self.entry.extend(0_i32.to_be_bytes());
        for long in [0, self.zxid] {
            self.entry.extend(long.to_be_bytes());
        }
        self.write_entry()
    }

    /// Writes the end-of-tree marker and an empty digest, each followed by a checksum.
    fn finish(mut self) -> io::Result<()> {
        self.bytes(b"/")?;
        self.write_entry()?;
        self.write_checksum()?;
        self.entry.extend(0_i64.to_be_bytes());
        self.entry.extend(2_i32.to_be_bytes());
        self.entry.extend(0_i64.to_be_bytes());
        self.write_entry()?;
        self.write_checksum()?;
        self.file.flush()
    }

    fn write_checksum(&mut self) -> io::Result<()> {
        let checksum = self.adler.finish();
        self.entry.extend(u64::from(checksum).to_be_bytes());
        self.bytes(b"/")?;
        self.write_entry()
    }

    fn bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        let length = i32::try_from(bytes.len()).map_err(io::Error::other)?;
        self.entry.extend(length.to_be_bytes());
        self.entry.extend(bytes);
        Ok(())
    }

    fn write_entry(&mut self) -> io::Result<()> {
        self.adler.write(&self.entry);
        self.file.write_all(&self.entry)?;
        self.entry.clear();
        Ok(())
    }
}
