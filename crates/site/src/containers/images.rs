//! The image of each Kafka release that a plan starts.

use std::collections::BTreeMap;
use std::str::FromStr;

use kraft_bridge_metadata::release::Release;
use kraft_bridge_metadata::version::{KafkaVersion, ReleaseLine};
use serde::{Deserialize, Serialize};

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
        chosen.cloned().unwrap_or_else(|| published(release.line()))
    }

    /// Returns the image of another release; `None` if none was chosen, and Apache Kafka has published none.
    pub(super) fn other(&self, release: KafkaVersion) -> Option<String> {
        let chosen = self.releases.get(&release.to_string()).cloned();
        chosen.or_else(|| (release.line() >= FIRST_PUBLISHED).then(|| published(release.line())))
    }
}

fn published(line: ReleaseLine) -> String {
    let patch = PATCHES.iter().find(|row| row.0 == line).map_or(0, |row| row.1);
    format!("apache/kafka:{}.{}.{patch}", line.0, line.1)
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
    fn malformed_choices_are_rejected() {
        for text in ["", "3.9=", "latest=a", "--rm", "a b"] {
            assert!(text.parse::<ImageChoice>().is_err(), "{text}");
        }
    }
}
