//! The word that ending a migration takes: whoever has it has looked at how this migration stands, and not long ago.
//!
//! It follows from the cluster and the epoch of its leader, so that the word of another cluster, or of before the last
//! election, ends nothing. It can be read out to somebody who types.

use kraft_bridge_protocol::Epoch;
use sha2::{Digest, Sha256};

const CONSONANTS: &[u8; 16] = b"bdfghjklmnprstvz";
const VOWELS: &[u8; 4] = b"aiou";
const SYLLABLES: usize = 3;

/// Of this cluster, as long as the same controller leads.
pub(super) fn word(cluster_id: &str, epoch: Epoch) -> String {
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
    fn a_word_is_of_one_cluster_and_epoch() {
        let words = [("a", 7), ("a", 8), ("b", 7)].map(|(cluster, epoch)| word(cluster, Epoch(epoch)));
        assert_eq!(words, ["gohaju", "rimoki", "ronubo"]);
    }
}
