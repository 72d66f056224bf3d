//! Sentences about the data check, shared by the text and the page.

use kraft_bridge_migration::parity::DataCheck;

use super::visible::{Visible, counted};

/// Returns what an "equal" verdict establishes about messages.
pub(super) fn conclusion(data: Option<&DataCheck>) -> String {
    let Some(data) = data else {
        return "messages were not checked".to_owned();
    };
    let mut text = "no committed record or group offset is missing".to_owned();
    if !data.ignored.is_empty() {
        text += " outside of what --ignore matches";
    }
    if data.partitions_trimmed > 0 {
        let partitions = counted(data.partitions_trimmed, "partition", "partitions");
        text += &format!(", except old records in {partitions} that retention may delete");
    }
    if data.partitions_under_replicated > 0 {
        let partitions = counted(data.partitions_under_replicated, "partition is", "partitions are");
        text += &format!("; {partitions} under-replicated");
    }
    text
}

/// Returns what the data check compared.
pub(super) fn scope(data: &DataCheck) -> String {
    format!(
        "compared {} in {} and {} of {} at {} with the recordings of {}; record contents were not read",
        counted(data.offsets, "offset", "offsets"),
        counted(data.partitions, "partition", "partitions"),
        counted(data.group_offsets, "committed offset", "committed offsets"),
        counted(data.groups, "group", "groups"),
        Visible(&data.bootstrap_servers),
        counted(data.recordings.len() as u64, "broker", "brokers"),
    )
}
