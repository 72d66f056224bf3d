//! Detects the chroot of the only Kafka cluster in an ensemble.
//!
//! A znode is a Kafka chroot if it has both `brokers/ids` and `brokers/topics` under it.

use std::collections::BTreeMap;

use super::CaptureError;

/// Collects the paths that identify a Kafka cluster.
#[derive(Clone, Debug, Default)]
pub struct ChrootFinder {
    /// For each candidate chroot, whether `brokers/ids` and `brokers/topics` exist.
    seen: BTreeMap<String, (bool, bool)>,
}

impl ChrootFinder {
    /// Records whether the znode at the absolute `path` exists.
    pub fn observe(&mut self, path: &str, exists: bool) {
        if let Some(chroot) = path.strip_suffix("/brokers/ids") {
            self.entry(chroot).0 = exists;
        } else if let Some(chroot) = path.strip_suffix("/brokers/topics") {
            self.entry(chroot).1 = exists;
        }
    }

    fn entry(&mut self, chroot: &str) -> &mut (bool, bool) {
        self.seen.entry(chroot.to_owned()).or_default()
    }

    /// Returns the chroot of the only cluster, or `/` if that cluster has no chroot.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Chroot`] if there is no cluster or more than one. The error lists the candidates.
    pub fn find(&self, source: &str) -> Result<String, CaptureError> {
        let found: Vec<&str> = self
            .seen
            .iter()
            .filter(|(_, seen)| **seen == (true, true))
            .map(|(chroot, _)| if chroot.is_empty() { "/" } else { chroot.as_str() })
            .collect();
        let problem = match found.as_slice() {
            [one] => return Ok((*one).to_owned()),
            [] => format!(
                "{source}: no Kafka cluster found (no znode has both brokers/ids and brokers/topics under it)"
            ),
            several => format!(
                "{source}: found {} Kafka clusters, at {}; specify the chroot to read (the path after the \
                 servers in the brokers' zookeeper.connect)",
                several.len(),
                several.join(" and ")
            ),
        };
        Err(CaptureError::Chroot(problem))
    }
}

/// Normalizes a chroot (`kafka`, `/kafka/`, `/` or empty) to the form of [`super::CaptureSummary::chroot`].
pub fn normalize(chroot: &str) -> String {
    format!("/{}", chroot.trim_matches('/'))
}

/// Returns `path` relative to the normalized `chroot`, or `None` if it is outside the chroot.
pub fn strip<'a>(chroot: &str, path: &'a str) -> Option<&'a str> {
    let rest = match chroot {
        "/" => path,
        _ => path.strip_prefix(chroot)?,
    };
    match rest {
        "" => Some("/"),
        _ if rest.starts_with('/') => Some(rest),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finder(paths: &[&str]) -> ChrootFinder {
        let mut finder = ChrootFinder::default();
        paths.iter().for_each(|path| finder.observe(path, true));
        finder
    }

    #[test]
    fn finds_single_cluster() {
        let root = ["/brokers/ids", "/brokers/topics", "/consumers/brokers/ids"];
        assert_eq!(finder(&root).find("x").unwrap(), "/");
        let below = ["/a/b/brokers/ids", "/a/b/brokers/topics", "/brokers/topics"];
        assert_eq!(finder(&below).find("x").unwrap(), "/a/b");
    }

    #[test]
    fn error_lists_multiple_clusters() {
        let paths = [
            "/brokers/ids",
            "/brokers/topics",
            "/old/brokers/ids",
            "/old/brokers/topics",
        ];
        let error = finder(&paths).find("data").unwrap_err().to_string();
        assert!(
            error.contains("2 Kafka clusters") && error.contains("/ and /old"),
            "{error}"
        );
    }

    #[test]
    fn ignores_deleted_cluster() {
        let mut finder = finder(&["/old/brokers/ids", "/old/brokers/topics"]);
        finder.observe("/old/brokers/ids", false);
        assert!(
            finder
                .find("data")
                .unwrap_err()
                .to_string()
                .contains("no Kafka cluster")
        );
    }

    #[test]
    fn chroot_matches_whole_path_segments() {
        assert_eq!(strip("/kafka", "/kafka/brokers"), Some("/brokers"));
        assert_eq!(strip("/kafka", "/kafka"), Some("/"));
        assert_eq!(strip("/kafka", "/kafka2/brokers"), None);
        assert_eq!(strip("/", "/brokers"), Some("/brokers"));
        assert_eq!(strip("/", ""), Some("/"));
        assert_eq!(normalize("kafka/"), "/kafka");
        assert_eq!(normalize(""), "/");
    }
}
