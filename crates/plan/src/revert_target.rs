//! The release that a plan is reverted to, and the program and the files that the brokers then start with.

use kraft_bridge_migration::revert::ZkRelease;

use crate::{Manifest, Program, Stage};

/// The reason why a plan cannot be reverted to a release. Each variant has the plan's source release.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RevertTargetError {
    /// The source release is only a lower bound, so there is no default.
    #[error(
        "the plan does not show which release the brokers ran, only that it was Kafka {0} or later; pass \
         --to with the release to start"
    )]
    Unknown(String),
    /// The requested release is older than the source.
    #[error(
        "--to {0} is older than Kafka {1}, which the brokers' files are for; pass {1} or a later release"
    )]
    Downgrade(ZkRelease, String),
}

impl Manifest {
    /// Returns the release to revert to: `requested`, or else the source release or the oldest supported one.
    ///
    /// # Errors
    ///
    /// [`RevertTargetError`].
    pub fn revert_release(&self, requested: Option<ZkRelease>) -> Result<ZkRelease, RevertTargetError> {
        let oldest = self.source_release.parse().unwrap_or(ZkRelease::OLDEST);
        match requested {
            Some(release) if release < oldest => {
                Err(RevertTargetError::Downgrade(release, self.source_release.clone()))
            }
            Some(release) => Ok(release),
            None if self.is_source_release_exact => Ok(oldest),
            None => Err(RevertTargetError::Unknown(self.source_release.clone())),
        }
    }

    /// Returns the program that is known to be `release`. An older one would serve no committed offsets.
    pub fn revert_program(&self, release: ZkRelease) -> Program {
        match self.source_of_line(release) {
            // The source's patch release is unknown, and Kafka 3.4.0 cannot read what 3.4.1 can.
            Some(source) if source.needs_record_conversion() == release.needs_record_conversion() => {
                Program::KafkaOld
            }
            _ if release.line() == ZkRelease::NEWEST.line() => Program::KafkaBridge,
            _ => Program::KafkaRevert(release),
        }
    }

    /// Returns the stage of the files that the brokers start `release` with.
    pub fn revert_stage(&self, release: ZkRelease) -> Stage {
        self.source_of_line(release)
            .map_or(Stage::Revert(release), |_| Stage::Original)
    }

    /// Returns the source release, if all brokers are known to have run the release line of `release`.
    fn source_of_line(&self, release: ZkRelease) -> Option<ZkRelease> {
        let source: ZkRelease = self.source_release.parse().ok()?;
        (self.is_source_release_exact && source.line() == release.line()).then_some(source)
    }
}

#[cfg(test)]
mod tests {
    use crate::Method;
    use crate::sequencer::testing::manifest;

    /// Returns the release, the program and the file of a revert, or the error.
    fn target(source: &str, is_exact: bool, requested: Option<&str>) -> String {
        let mut manifest = manifest(Method::Offline, 1, &[1]);
        (manifest.source_release, manifest.is_source_release_exact) = (source.to_owned(), is_exact);
        match manifest.revert_release(requested.map(|text| text.parse().unwrap())) {
            Ok(release) => {
                let file = manifest.revert_stage(release).file_name(crate::Form::Properties);
                format!("{release} {} {file}", manifest.revert_program(release))
            }
            Err(error) => error.to_string(),
        }
    }

    #[test]
    fn old_program_is_started_only_for_its_own_release() {
        for (source, requested, expected) in [
            ("2.8", None, "2.8 kafka-old original.properties"),
            ("2.8", Some("2.8.2"), "2.8.2 kafka-old original.properties"),
            ("3.9", None, "3.9 kafka-old original.properties"),
            ("2.8", Some("3.9.2"), "3.9.2 kafka-bridge revert-3.9.2.properties"),
            ("2.8", Some("3.5"), "3.5 kafka-revert revert-3.5.properties"),
            ("3.4", Some("3.4.1"), "3.4.1 kafka-revert original.properties"),
            ("0.10.2", None, "1.1 kafka-revert revert-1.1.properties"),
            ("1.0", None, "1.1 kafka-revert revert-1.1.properties"),
        ] {
            assert_eq!(target(source, true, requested), expected);
        }
    }

    #[test]
    fn inexact_source_has_no_default_and_no_old_program() {
        assert!(target("2.8", false, None).contains("pass --to"));
        assert_eq!(
            target("2.8", false, Some("2.8")),
            "2.8 kafka-revert revert-2.8.properties"
        );
    }

    #[test]
    fn release_before_the_source_is_rejected() {
        assert!(target("2.8", true, Some("2.7.2")).contains("older than Kafka 2.8"));
    }
}
