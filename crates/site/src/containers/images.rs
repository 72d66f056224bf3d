//! The image of each Kafka release that a plan starts.

use std::collections::BTreeMap;
use std::str::FromStr;

use anyhow::Context;
use itertools::Itertools;
use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::{KafkaVersion, ReleaseLine};
use kraft_bridge_node::kafka::apache_version;
use kraft_bridge_plan::Program;
use serde::{Deserialize, Serialize};

use super::check::installation;
use super::{Cluster, Deployment, Workload};

/// The oldest release line of `apache/kafka`.
const FIRST_PUBLISHED: ReleaseLine = (3, 7);
/// The patch releases that are the default instead of a line's first one.
const PATCHES: [(ReleaseLine, u16); 6] = [
    ((3, 7), 2),
    ((3, 8), 1),
    ((3, 9), 2),
    ((4, 0), 1),
    ((4, 1), 1),
    ((4, 3), 1),
];

/// A value of `--image`: `[RELEASE=]IMAGE`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageChoice {
    /// `None` for the target release.
    release: Option<KafkaVersion>,
    image: String,
}

/// The images that the operator chose.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Images {
    target: Option<String>,
    /// By release line, such as `3.9`.
    releases: BTreeMap<String, String>,
    /// The brokers' repository if it is cp-kafka, which then provides the default images.
    confluent: Option<String>,
}

impl FromStr for ImageChoice {
    type Err = String;

    fn from_str(text: &str) -> Result<ImageChoice, String> {
        let (release, image) = text
            .split_once('=')
            .map_or((None, text), |(release, image)| (Some(release), image));
        let is_name = image.starts_with(char::is_alphanumeric) && !image.contains(char::is_whitespace);
        match release.map(str::parse).transpose() {
            Ok(release) if is_name => Ok(ImageChoice {
                release,
                image: image.to_owned(),
            }),
            _ => Err("expected IMAGE or RELEASE=IMAGE, such as 3.9=apache/kafka:3.9.2".to_owned()),
        }
    }
}

impl Images {
    /// Adds choices, which replace the earlier ones for the same release.
    pub fn add(&mut self, choices: &[ImageChoice], target: Release) {
        for ImageChoice { release, image } in choices.iter().cloned() {
            if release.is_some_and(|it| it.line() == target.line()) {
                self.target = None;
            }
            match release {
                Some(release) => self.releases.insert(release.to_string(), image),
                None => self.target.replace(image),
            };
        }
    }

    /// Returns the image of the plan's target release.
    pub(crate) fn target(&self, release: Release) -> String {
        let chosen = self.target.as_ref().or(self.releases.get(release.name()));
        chosen.cloned().unwrap_or_else(|| self.published(release.line()))
    }

    /// Returns the image of another release; `None` if none was chosen, and the vendor has published none.
    pub(super) fn other(&self, release: KafkaVersion) -> Option<String> {
        let chosen = self.releases.get(&release.to_string()).cloned();
        let first = if self.confluent.is_some() {
            (3, 0)
        } else {
            FIRST_PUBLISHED
        };
        chosen.or_else(|| (release.line() >= first).then(|| self.published(release.line())))
    }

    fn published(&self, line @ (major, minor): ReleaseLine) -> String {
        let patch = PATCHES.iter().find(|row| row.0 == line).map_or(0, |row| row.1);
        match &self.confluent {
            // Confluent Platform 7 has Kafka 3, and 8 has Kafka 4.
            Some(repository) => format!("{repository}:{}.{minor}.{patch}", major + 4),
            None => format!("apache/kafka:{major}.{minor}.{patch}"),
        }
    }
}

impl Deployment {
    /// Makes cp-kafka the default if the brokers run it. The other vendors' images end before Kafka 4.1.
    pub fn keep_vendor(&mut self) {
        let mut repositories = self.brokers.values().map(|it| repository(&it.image));
        self.images.confluent = repositories
            .find(|it| it.ends_with("/cp-kafka"))
            .map(str::to_owned);
    }

    /// Returns the release in the chosen target image; `None` if there is none, or the checks will report it as unusable.
    ///
    /// # Errors
    ///
    /// Fails if that release cannot be the target.
    pub fn release_of_target(&self) -> anyhow::Result<Option<Release>> {
        let Some(image) = &self.images.target else {
            return Ok(None);
        };
        let found = self
            .location
            .platform()
            .gateway(image)
            .and_then(|it| installation(&it.exec, None));
        let Some(version) = found.ok().and_then(|it| apache_version(&it.version?)) else {
            return Ok(None);
        };
        let (major, minor) = version.line().min(Release::NEWEST.line());
        format!("{major}.{minor}")
            .parse()
            .map(Some)
            .with_context(|| format!("the Kafka in {image} cannot be the target"))
    }
}

impl Cluster<'_> {
    /// Returns a workload for each new image that a migration starts, if possible the first broker's.
    pub(super) fn upgrades(&self) -> impl Iterator<Item = anyhow::Result<Workload>> {
        let manifest = &self.plan.manifest;
        let nodes = manifest.brokers().take(1).chain(manifest.controllers().take(1));
        let launches = nodes.flat_map(|node| {
            manifest
                .programs(node)
                .into_iter()
                .map(|(program, stage)| (program, stage, node.id))
        });
        launches
            .filter(|it| ![Program::KafkaOld, Program::KraftBridge].contains(&it.0))
            .sorted_by_key(|it| it.0)
            .dedup_by(|a, b| a.0 == b.0)
            .map(|(program, stage, node)| self.workload(node, program, stage))
    }

    /// Returns each image with its purpose and any change of the vendor.
    pub(crate) fn describe_images(&self) -> Vec<String> {
        let old = self.deployment.brokers.values().map(|it| &it.image).unique();
        let new = self.upgrades().flatten().map(
            |Workload {
                 node, image, program, ..
             }| {
                let purpose = if program == Program::KafkaNew {
                    "at the end"
                } else {
                    "during the migration"
                };
                if repository(&image) == repository(&self.template(node).image) {
                    return format!("{image} {purpose}");
                }
                let tools = if repository(&image).ends_with("apache/kafka") {
                    ", with its tools in /opt/kafka/bin"
                } else {
                    ""
                };
                format!("{image} {purpose}; from another vendor{tools}")
            },
        );
        old.map(|it| format!("{it} before the migration"))
            .chain(new)
            .collect()
    }
}

/// Returns the name of an image without its tag and digest.
pub(super) fn repository(image: &str) -> &str {
    let name = image.split_once('@').map_or(image, |it| it.0);
    name.rsplit_once(':')
        .filter(|(_, tag)| !tag.contains('/'))
        .map_or(name, |it| it.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn choices_replace_the_published_images() {
        let mut images = Images::default();
        assert_eq!(images.target(Release::V4_4), "apache/kafka:4.4.0");
        assert_eq!(images.other(KafkaVersion(3, 4, 0)), None);
        images.add(
            &["new:1", "3.4.1=old:1"].map(|text| text.parse().unwrap()),
            Release::V4_4,
        );
        assert_eq!(images.target(Release::V4_4), "new:1");
        assert_eq!(images.other(KafkaVersion(3, 4, 0)).unwrap(), "old:1");
        assert_eq!(images.other(KafkaVersion(3, 9, 0)).unwrap(), "apache/kafka:3.9.2");
        images.add(&["4.4=new:2".parse().unwrap()], Release::V4_4);
        assert_eq!(images.target(Release::V4_4), "new:2");
    }

    #[test]
    fn cp_kafka_keeps_its_repository() {
        let images = Images {
            confluent: Some(repository("mirror:5000/cp-kafka:7.3.2@sha256:0").to_owned()),
            ..Images::default()
        };
        assert_eq!(images.target(Release::V4_1), "mirror:5000/cp-kafka:8.1.1");
        assert_eq!(
            images.other(KafkaVersion(3, 4, 0)).unwrap(),
            "mirror:5000/cp-kafka:7.4.0"
        );
    }

    #[test]
    fn malformed_choices_are_rejected() {
        for text in ["", "3.9=", "latest=a", "--rm", "a b"] {
            assert!(text.parse::<ImageChoice>().is_err(), "{text}");
        }
    }
}
