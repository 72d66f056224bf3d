//! Formatting of znode and report timestamps.

use kraft_bridge_protocol::Timestamp;

/// A time as reports write it; one that no calendar has, as its milliseconds.
pub fn rfc3339(time: Timestamp) -> String {
    jiff::Timestamp::from_millisecond(time.0).map_or_else(|_| time.to_string(), |time| time.to_string())
}
