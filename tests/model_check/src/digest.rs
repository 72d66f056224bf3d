//! Deterministic hashing, and hash maps keyed by digests.

use std::collections::hash_map::DefaultHasher;
use std::hash::{BuildHasherDefault, Hash, Hasher};

/// A hash map with a deterministic hasher.
#[expect(
    clippy::disallowed_types,
    reason = "never iterated, and a BTreeMap of this size is twice as large and slow"
)]
pub type Table<K, V> = std::collections::HashMap<K, V, BuildHasherDefault<DefaultHasher>>;

/// Returns a hash that is stable across runs.
pub fn digest(value: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}
