//! The confirmation token for finalizing a migration, which proves that the operator recently checked this
//! migration's status.
//!
//! The token is derived from the cluster ID and the leader epoch, so a token from another cluster or an
//! earlier epoch is invalid. It is pronounceable, so that it can be dictated.

use kraft_bridge_protocol::Epoch;
use sha2::{Digest, Sha256};

const CONSONANTS: &[u8; 16] = b"bdfghjklmnprstvz";
const VOWELS: &[u8; 4] = b"aiou";
const SYLLABLES: usize = 3;

/// Returns the token for a cluster and leader epoch.
pub(super) fn token(cluster_id: &str, epoch: Epoch) -> String {
    let digest = Sha256::digest(format!("{cluster_id} {epoch}"));
    let syllables = digest.iter().take(SYLLABLES).flat_map(|byte| {
        let (consonant, vowel) = (usize::from(byte >> 4), usize::from(byte & 3));
        [CONSONANTS[consonant], VOWELS[vowel]]
    });
    syllables.map(char::from).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn token_depends_on_cluster_and_epoch() {
        let tokens = [("a", 7), ("a", 8), ("b", 7)].map(|(cluster, epoch)| token(cluster, Epoch(epoch)));
        assert_eq!(tokens, ["gohaju", "rimoki", "ronubo"]);
    }
}
