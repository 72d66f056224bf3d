//! The confirmation token for finalizing a migration, which proves that the operator recently checked this
//! migration's status.
//!
//! The token is derived from the cluster ID and the leader epoch, so a token from another cluster or an
//! earlier epoch is invalid. So is one from before the last direct write to ZooKeeper. It is pronounceable, so that it can be dictated.

use kraft_bridge_protocol::Epoch;
use sha2::{Digest, Sha256};

const CONSONANTS: &[u8; 16] = b"bdfghjklmnprstvz";
const VOWELS: &[u8; 4] = b"aiou";
const SYLLABLES: usize = 3;

/// Returns the token for a cluster, a leader epoch and the number of direct writes so far.
pub(super) fn token(cluster_id: &str, epoch: Epoch, direct_writes: u64) -> String {
    let writes = if direct_writes > 0 {
        format!(" {direct_writes}")
    } else {
        String::new()
    };
    let digest = Sha256::digest(format!("{cluster_id} {epoch}{writes}"));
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
        let tokens = [("a", 7), ("a", 8), ("b", 7)].map(|(cluster, epoch)| token(cluster, Epoch(epoch), 0));
        assert_eq!(tokens, ["gohaju", "rimoki", "ronubo"]);
        assert_ne!(token("a", Epoch(7), 1), tokens[0]);
    }
}
