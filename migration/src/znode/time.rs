//! Formatting of znode and report timestamps.

use kraft_bridge_protocol::Timestamp;

/// Formats a time as RFC 3339, or as milliseconds if it is out of range.
pub fn rfc3339(time: Timestamp) -> String {
    jiff::Timestamp::from_millisecond(time.0).map_or_else(|_| time.to_string(), |time| time.to_string())
}
