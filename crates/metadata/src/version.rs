//! Version numbers of any Kafka release, including those that are not a [`Release`] to migrate to.

use std::fmt;
use std::str::FromStr;

use crate::release::Release;

/// A Kafka version or `inter.broker.protocol.version`, such as `2.8`, `3.6.2` or `3.9-IV0`. A missing patch
/// number is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KafkaVersion(pub u16, pub u16, pub u16);

/// Error for a string that is not a [`KafkaVersion`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a Kafka version such as 2.8 or 3.6.2")]
pub struct ParseVersionError;

/// The first two numbers of a Kafka version, such as `(2, 8)` or `(0, 10)`.
pub type ReleaseLine = (u16, u16);

/// Returns the release line of a version such as `2.8`, `0.10.2.2` or `3.9-IV0`. Ignores any suffix.
pub fn release_line(version: &str) -> Option<ReleaseLine> {
    let mut numbers = version.split(['.', '-']).map(|number| number.parse().ok());
    Some((numbers.next()??, numbers.next()??))
}

impl KafkaVersion {
    /// Returns the major and the minor version.
    pub fn line(self) -> ReleaseLine {
        (self.0, self.1)
    }

    /// Returns the first version of the release line. Before 0.11, a line has three numbers.
    pub fn first_of_line(self) -> KafkaVersion {
        match self {
            KafkaVersion(0, ..11, _) => self,
            KafkaVersion(major, minor, _) => KafkaVersion(major, minor, 0),
        }
    }

    /// Returns the value of `inter.broker.protocol.version` for this version.
    pub fn protocol_name(self) -> String {
        match self {
            KafkaVersion(0, 8, _) => "0.8.2".to_owned(),
            KafkaVersion(0, minor @ (9 | 11), _) => format!("0.{minor}.0"),
            _ => self.to_string(),
        }
    }
}

impl From<Release> for KafkaVersion {
    fn from(release: Release) -> KafkaVersion {
        release
            .name()
            .parse()
            .expect("the name of a release is a version")
    }
}

impl FromStr for KafkaVersion {
    type Err = ParseVersionError;

    fn from_str(text: &str) -> Result<KafkaVersion, ParseVersionError> {
        let numbers = text.split_once('-').map_or(text, |(numbers, _)| numbers);
        let numbers: Result<Vec<u16>, _> = numbers.split('.').map(str::parse).collect();
        match numbers.as_deref() {
            Ok(&[major, minor]) => Ok(KafkaVersion(major, minor, 0)),
            Ok(&[major, minor, patch, ..]) => Ok(KafkaVersion(major, minor, patch)),
            _ => Err(ParseVersionError),
        }
    }
}

/// Writes the release line, such as `0.10.2` or `2.8`.
impl fmt::Display for KafkaVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            KafkaVersion(0, 10, patch) => write!(f, "0.10.{patch}"),
            KafkaVersion(major, minor, _) => write!(f, "{major}.{minor}"),
        }
    }
}
