//! Dumps segments and snapshots: one line per batch, then one per record.

use std::fmt;
use std::path::Path;

use anyhow::Context;
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::control::ControlRecord;
use kraft_bridge_protocol::text::counted;
use kraft_bridge_protocol::{Epoch, Offset, Timestamp};
use kraft_bridge_raft::storage::batch_reader::{BatchFile, Entry, RecordLocation};
use serde::Serialize;
use serde_json::Value;

use super::LineWriter;
use super::records::RedactedRecord;

pub(super) fn dump_segment(path: &Path, lines: &mut LineWriter) -> anyhow::Result<()> {
    let mut printer = Printer::new(path, lines);
    BatchFile::open(path)?.for_each(|location, entry| printer.entry(location, entry))
}

/// Like [`dump_segment`], but fails if the header or footer is missing.
pub(super) fn dump_snapshot(path: &Path, lines: &mut LineWriter) -> anyhow::Result<()> {
    let mut printer = Printer::new(path, lines);
    BatchFile::open(path)?.for_each_in_snapshot(|location, entry| printer.entry(location, entry))
}

pub(super) struct Printer<'a> {
    path: &'a Path,
    lines: &'a mut LineWriter,
    /// File position of the last printed batch.
    batch: Option<u64>,
}

impl<'a> Printer<'a> {
    pub(super) fn new(path: &'a Path, lines: &'a mut LineWriter) -> Printer<'a> {
        Printer {
            path,
            lines,
            batch: None,
        }
    }

    /// Flushes the printed lines.
    pub(super) fn flush(&mut self) -> anyhow::Result<()> {
        Ok(self.lines.flush()?)
    }

    pub(super) fn entry(&mut self, location: RecordLocation, entry: Entry<'_>) -> anyhow::Result<()> {
        if self.batch != Some(location.position) {
            self.batch = Some(location.position);
            self.lines.line(&BatchLine::new(&location))?;
        }
        match entry {
            Entry::Control(record) => self.control_record(location, &record),
            Entry::Data(bytes) => self.data_record(location, bytes),
        }
    }

    fn control_record(&mut self, location: RecordLocation, record: &ControlRecord) -> anyhow::Result<()> {
        // The object has one key: the record's name.
        let Value::Object(named) = serde_json::to_value(record)? else {
            unreachable!("an enum variant serializes as an object");
        };
        for (name, data) in &named {
            self.lines.line(&RecordLine {
                kind: "control",
                offset: location.offset,
                epoch: location.epoch,
                name,
                version: 0,
                data,
            })?;
        }
        Ok(())
    }

    fn data_record(&mut self, location: RecordLocation, bytes: &[u8]) -> anyhow::Result<()> {
        let (record, version) = MetadataRecord::decode(bytes)
            .with_context(|| format!("{}, offset {}", self.path.display(), location.offset))?;
        self.lines.line(&RecordLine {
            kind: "record",
            offset: location.offset,
            epoch: location.epoch,
            name: record.name(),
            version,
            data: &RedactedRecord(&record),
        })?;
        Ok(())
    }
}

#[derive(Serialize)]
#[serde(tag = "kind", rename = "batch", rename_all = "camelCase")]
struct BatchLine {
    position: u64,
    length: u64,
    base_offset: Offset,
    last_offset: Offset,
    epoch: Epoch,
    timestamp: Timestamp,
    control: bool,
    count: i32,
    crc: String,
}

impl BatchLine {
    fn new(location: &RecordLocation) -> BatchLine {
        let batch = &location.batch;
        let base_offset = batch.header.base_offset;
        BatchLine {
            position: location.position,
            length: batch.length,
            base_offset,
            last_offset: Offset(base_offset.0 + i64::from(batch.count) - 1),
            epoch: location.epoch,
            timestamp: batch.header.timestamp,
            control: batch.header.control,
            count: batch.count,
            crc: format!("{:08x}", batch.crc),
        }
    }
}

impl fmt::Display for BatchLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.control { "control" } else { "data" };
        write!(
            f,
            "batch at byte {}: {} bytes, offsets {} to {}, epoch {}, timestamp {}, {}, crc \
             {}",
            self.position,
            self.length,
            self.base_offset,
            self.last_offset,
            self.epoch,
            self.timestamp,
            counted(self.count, &format!("{kind} record"), &format!("{kind} records")),
            self.crc,
        )
    }
}

#[derive(Serialize)]
struct RecordLine<'a, D> {
    kind: &'static str,
    offset: Offset,
    epoch: Epoch,
    #[serde(rename = "type")]
    name: &'a str,
    version: i16,
    data: &'a D,
}

impl<D: Serialize> fmt::Display for RecordLine<'_, D> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let data = serde_json::to_string(self.data).map_err(|_| fmt::Error)?;
        write!(
            f,
            "  offset {} epoch {} {} v{} {data}",
            self.offset, self.epoch, self.name, self.version
        )
    }
}
