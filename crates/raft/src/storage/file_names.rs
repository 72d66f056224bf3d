//! Names of the files in a metadata log directory.

use kraft_bridge_protocol::{Epoch, Offset, OffsetAndEpoch};

/// Partition directory of the metadata log, inside `metadata.log.dir`.
pub const METADATA_PARTITION: &str = "__cluster_metadata-0";
/// Bootstrap records, directly inside `metadata.log.dir`.
pub const BOOTSTRAP_CHECKPOINT: &str = "bootstrap.checkpoint";
/// Identity of a log directory.
pub const META_PROPERTIES: &str = "meta.properties";
/// Election state, inside the metadata partition.
pub const QUORUM_STATE: &str = "quorum-state";
/// Start offset of each epoch, inside the metadata partition.
pub const LEADER_EPOCHS: &str = "leader-epoch-checkpoint";
/// Topic id of the partition.
pub const PARTITION_METADATA: &str = "partition.metadata";
/// Prefix of the entries in a log directory that kraft-bridge has moved aside.
pub const ASIDE_PREFIX: &str = ".kraft-bridge-aside.";

/// Returns the file name of a snapshot, such as `00000000000000000123-0000000004.checkpoint`.
pub fn snapshot(id: OffsetAndEpoch) -> String {
    format!("{:020}-{:010}.checkpoint", id.offset.0, id.epoch.0)
}

/// Returns the file name of a segment, such as `00000000000000000123.log`.
pub fn segment(base_offset: Offset) -> String {
    format!("{:020}.log", base_offset.0)
}

/// Returns the file name of a snapshot that is being written or fetched; `number` identifies the attempt.
pub fn partial_snapshot(id: OffsetAndEpoch, number: u64) -> String {
    let OffsetAndEpoch { offset, epoch } = id;
    format!("{:020}-{:010}-{number}.checkpoint.part", offset.0, epoch.0)
}

/// Returns the file names of a segment's offset index and time index.
pub fn indexes(base_offset: Offset) -> [String; 2] {
    ["index", "timeindex"].map(|suffix| format!("{:020}.{suffix}", base_offset.0))
}

/// Parses the snapshot id from a file name. Returns `None` for other files.
pub fn parse_snapshot(name: &str) -> Option<OffsetAndEpoch> {
    let (offset, epoch) = name.strip_suffix(".checkpoint")?.split_once('-')?;
    if offset.len() != 20 || epoch.len() != 10 {
        return None;
    }
    Some(OffsetAndEpoch {
        offset: Offset(parse_digits(offset)?),
        epoch: Epoch(parse_digits(epoch)?),
    })
}

/// Parses the base offset from a segment's file name. Returns `None` for other files.
pub fn parse_segment(name: &str) -> Option<Offset> {
    parse_digits(name.strip_suffix(".log").filter(|stem| stem.len() == 20)?).map(Offset)
}

fn parse_digits<T: std::str::FromStr>(text: &str) -> Option<T> {
    text.bytes()
        .all(|byte| byte.is_ascii_digit())
        .then(|| text.parse().ok())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_round_trip() {
        let id = OffsetAndEpoch {
            offset: Offset(123),
            epoch: Epoch(4),
        };
        assert_eq!(snapshot(id), "00000000000000000123-0000000004.checkpoint");
        assert_eq!(parse_snapshot(&snapshot(id)), Some(id));
        assert_eq!(parse_segment(&segment(Offset(7))), Some(Offset(7)));
    }

    #[test]
    fn unrelated_file_names_do_not_parse() {
        for name in [
            "bootstrap.checkpoint",
            "123-4.checkpoint",
            "+0000000000000000123-0000000004.checkpoint",
        ] {
            assert_eq!(parse_snapshot(name), None, "{name}");
        }
        assert_eq!(parse_segment("leader.log"), None);
    }
}
