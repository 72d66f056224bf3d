//! The copy of a [`Deployment`] in its platform, with which `plan` adopts a migration whose plan was lost.
//!
//! The migrated containers no longer show the original images and definitions, which a rollback and a revert need.

use anyhow::Context;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use kraft_bridge_config::keys::ZOOKEEPER_CONNECT;
use kraft_bridge_metadata::version::KafkaVersion;
use kraft_bridge_node::kafka::{Settings, apache_version, encode};
use kraft_bridge_protocol::properties;

use super::inspect::Inspected;
use super::{Deployment, Platform};

/// The name of the file, or the key in the Secret.
pub(super) const FILE: &str = "deployment.json.gz";
/// The size of the largest complete backup, in bytes. A Secret holds 1 MiB.
const SIZE_MAX: usize = 1_000_000;

impl Deployment {
    /// Writes the backup.
    pub(crate) fn back_up(&self) -> anyhow::Result<()> {
        let mut content = self.compress()?;
        if content.len() > SIZE_MAX {
            // The running brokers have these files too.
            let mut reduced = self.clone();
            reduced
                .brokers
                .values_mut()
                .for_each(|broker| broker.files.clear());
            content = reduced.compress()?;
        }
        let written = self.location.platform().write_backup(&content);
        written.context("cannot back up the original definitions")
    }

    fn compress(&self) -> anyhow::Result<Vec<u8>> {
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        serde_json::to_writer(&mut encoder, self)?;
        Ok(encoder.finish()?)
    }

    /// Reads the backup.
    ///
    /// # Errors
    ///
    /// Fails if the platform has none.
    pub fn restore(platform: &dyn Platform) -> anyhow::Result<Deployment> {
        let content = platform.read_backup()?.context(
            "a migration has begun, but kraft-bridge has no backup of the brokers' original \
             definitions; continue with the plan or the tool that began the migration, or adopt it with \
             --broker-config (docs/guides/begun-by-hand.md)",
        )?;
        serde_json::from_reader(GzDecoder::new(content.as_slice())).context(
            "the backup of the original definitions is invalid; use the kraft-bridge build that wrote it",
        )
    }

    /// Returns the oldest release that the brokers ran before the migration, if their jars showed it.
    pub fn source_release(&self) -> Option<KafkaVersion> {
        let brokers = self.brokers.values();
        brokers
            .map(|it| apache_version(it.origin.version.as_ref()?))
            .min()?
    }

    /// Returns every broker with the configuration to adopt, including those that are not `running`.
    pub fn adopted_brokers(&self, running: &[Inspected]) -> anyhow::Result<Vec<Inspected>> {
        let mut brokers = Vec::new();
        for (&id, broker) in &self.brokers {
            let current = running
                .iter()
                .find(|it| it.id == id)
                .map(|it| it.config.as_slice());
            brokers.push(Inspected {
                id,
                broker: broker.clone(),
                config: adopted_config(current, broker.origin.settings.clone())?,
                findings: Vec::new(),
            });
        }
        Ok(brokers)
    }
}

/// Returns the `current` file with the settings for ZooKeeper, or the `original` settings for a stopped broker.
fn adopted_config(current: Option<&[u8]>, mut original: Settings) -> anyhow::Result<Vec<u8>> {
    if let Some(current) = current {
        let is_complete = properties::decode(current)?.contains_key(ZOOKEEPER_CONNECT);
        original.retain(|key, _| !is_complete && key.starts_with("zookeeper."));
    }
    Ok([current.unwrap_or_default(), b"\n", encode(&original).as_bytes()].concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn current_settings_take_precedence_over_the_backup() {
        let decode = |text: &str| properties::decode(text.as_bytes()).unwrap();
        let original = "log.retention.hours=1\nzookeeper.connect=old";
        for (current, expected) in [
            (None, original),
            (Some("zookeeper.connect=new"), "zookeeper.connect=new"),
            (Some("node.id=1"), "node.id=1\nzookeeper.connect=old"),
        ] {
            let config = adopted_config(current.map(str::as_bytes), decode(original)).unwrap();
            assert_eq!(properties::decode(&config).unwrap(), decode(expected));
        }
    }
}
