//! The Kafka releases that a cluster can be reverted to.

use std::fmt;
use std::str::FromStr;

use kraft_bridge_metadata::version::{KafkaVersion, ReleaseLine};

/// A Kafka release with a ZooKeeper mode, from 1.1 to 3.9, such as `2.8` or `3.4.1`. A missing patch number is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ZkRelease(KafkaVersion);

/// A text that is not a [`ZkRelease`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cannot revert to Kafka {0:?}; specify a release from 1.1 to 3.9, such as 2.8 or 3.4.1")]
pub struct ZkReleaseError(String);

impl ZkRelease {
    /// The oldest supported release.
    pub const OLDEST: ZkRelease = ZkRelease(KafkaVersion(1, 1, 0));
    /// The last release with a ZooKeeper mode.
    pub const NEWEST: ZkRelease = ZkRelease(KafkaVersion(3, 9, 0));

    /// Returns the major and the minor version.
    pub fn line(self) -> ReleaseLine {
        self.0.line()
    }

    /// Returns true if the release is older than `major.minor`.
    pub fn is_before(self, major: u16, minor: u16) -> bool {
        self.line() < (major, minor)
    }

    /// Returns true if topics have ids (KIP-516). A later migration takes an id in ZooKeeper as proof of that.
    pub fn has_topic_ids(self) -> bool {
        !self.is_before(2, 8)
    }

    /// Returns true if a user can request a delegation token for another user (KIP-373).
    pub(super) fn has_token_requesters(self) -> bool {
        !self.is_before(3, 3)
    }

    /// Returns true if the release's coordinators fail to load the records of newer releases (KIP-915).
    pub fn needs_record_conversion(self) -> bool {
        self.0 < KafkaVersion(3, 4, 1)
    }
}

impl FromStr for ZkRelease {
    type Err = ZkReleaseError;

    fn from_str(text: &str) -> Result<ZkRelease, ZkReleaseError> {
        match text.parse() {
            Ok(version @ (KafkaVersion(1, 1, _) | KafkaVersion(2, ..=8, _) | KafkaVersion(3, ..=9, _)))
                if !text.contains('-') && text.split('.').count() <= 3 =>
            {
                Ok(ZkRelease(version))
            }
            _ => Err(ZkReleaseError(text.to_owned())),
        }
    }
}

impl fmt::Display for ZkRelease {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            KafkaVersion(major, minor, 0) => write!(f, "{major}.{minor}"),
            KafkaVersion(major, minor, patch) => write!(f, "{major}.{minor}.{patch}"),
        }
    }
}

impl From<ZkRelease> for KafkaVersion {
    /// Returns the first version of the release line.
    fn from(release: ZkRelease) -> KafkaVersion {
        release.0.first_of_line()
    }
}

kraft_bridge_protocol::serde_as_text!(ZkRelease);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_existing_releases_from_1_1_are_parsed() {
        for text in ["1.1", "1.1.1", "2.8", "3.4.1", "3.9.2"] {
            assert_eq!(text.parse::<ZkRelease>().unwrap().to_string(), text);
        }
        for text in ["0.11", "1.0.2", "1.2", "2.9", "3.10", "4.0", "3", "3.9-IV0", ""] {
            assert!(text.parse::<ZkRelease>().is_err(), "{text}");
        }
    }

    #[test]
    fn records_are_converted_unless_the_release_is_known_to_read_them() {
        let converts = |text: &str| text.parse::<ZkRelease>().unwrap().needs_record_conversion();
        assert!(converts("3.3.2") && converts("3.4") && converts("3.4.0"));
        assert!(!converts("3.4.1") && !converts("3.5"));
    }
}
