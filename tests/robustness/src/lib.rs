//! Feeds arbitrary bytes to every parser of external input.
//!
//! ```text
//!  tests/fuzz/fuzz_targets/*    arbitrary bytes       ─┐
//!  tests/any_bytes        arbitrary bytes        ├─ KINDS ─▶ feed: succeed, or fail with a location
//!  tests/any_bytes        corrupted real files   ┤
//!  tests/any_bytes        known worst cases     ─┘
//! ```
//!
//! A [`InputKind`] is one kind of input. Its `feed` requires that no input panics, and that every error names
//! the file and position, or the znode. `tests/any_bytes` also bounds the memory use.
//!
//! Corruption rarely gets past a checksum, so the checksums are recomputed wherever the corrupted structure
//! still allows finding them.

#![expect(
    clippy::unwrap_used,
    reason = "this crate is part of the tests, which fail by panicking"
)]

pub mod checksums;
pub mod feed;
pub mod paths;
pub mod seeds;

/// One kind of external input.
#[derive(Clone, Copy, Debug)]
pub struct InputKind {
    /// Name of its fuzz target and of its corpus.
    pub name: &'static str,
    /// Parses the whole input. Returns the error message if it is invalid.
    pub feed: fn(&[u8]) -> Result<(), String>,
    /// Recomputes the checksums in place.
    pub fix_checksums: fn(&mut [u8]),
    /// Returns valid inputs, most of them written by real servers.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

impl InputKind {
    /// Feeds the bytes unchanged, and again with recomputed checksums.
    pub fn feed_twice(&self, bytes: &[u8]) {
        let _outcome = (self.feed)(bytes);
        let mut repaired = bytes.to_vec();
        (self.fix_checksums)(&mut repaired);
        if repaired != bytes {
            let _outcome = (self.feed)(&repaired);
        }
    }
}

/// Every kind of input.
pub const KINDS: [InputKind; 23] = [
    CAPTURE,
    ENCRYPTED_CAPTURE,
    SNAPSHOT,
    TXN_LOG,
    DATA_DIR,
    ZNODE,
    ACL_HOST,
    SEGMENT,
    KRAFT_SNAPSHOT,
    BATCH,
    CONTROL_RECORD,
    METADATA_RECORD,
    QUORUM_STATE,
    META_PROPERTIES,
    JKS,
    KEYTAB,
    TICKET_CACHE,
    PRINCIPAL_RULES,
    REQUEST,
    RESPONSE,
    OAUTH_MESSAGE,
    JWKS,
    TOKEN_RESPONSE,
];

macro_rules! kinds {
    ($($(#[$doc:meta])* $kind:ident = $name:ident, $fix:ident;)*) => {$(
        $(#[$doc])*
        pub const $kind: InputKind = InputKind {
            name: stringify!($name),
            feed: feed::$name,
            fix_checksums: checksums::$fix,
            seeds: seeds::$name,
        };
    )*};
}

kinds! {
    /// A capture file, plain or compressed.
    CAPTURE = capture, capture;
    /// An encrypted capture file with a known passphrase.
    ENCRYPTED_CAPTURE = encrypted_capture, capture;
    /// A ZooKeeper snapshot, plain or compressed.
    SNAPSHOT = snapshot, snapshot;
    /// A ZooKeeper transaction log file.
    TXN_LOG = txn_log, txn_log;
    /// A ZooKeeper data directory, unpacked from bytes by [`feed::files`].
    DATA_DIR = data_dir, data_dir;
    /// A znode's data and its path, explicit or from [`paths::PATHS`], as split by [`feed::znode`].
    ZNODE = znode, noop;
    /// The host of an ACL.
    ACL_HOST = acl_host, noop;
    /// A segment of the metadata log.
    SEGMENT = segment, batches;
    /// A KRaft snapshot.
    KRAFT_SNAPSHOT = kraft_snapshot, batches;
    /// A record batch.
    BATCH = batch, batches;
    /// A control record: four bytes of key, then the value.
    CONTROL_RECORD = control_record, noop;
    /// A metadata record with its frame.
    METADATA_RECORD = metadata_record, noop;
    /// The content of `quorum-state`.
    QUORUM_STATE = quorum_state, noop;
    /// The content of `meta.properties`.
    META_PROPERTIES = meta_properties, noop;
    /// A JKS store.
    JKS = jks, noop;
    /// A Kerberos keytab.
    KEYTAB = keytab, noop;
    /// A Kerberos ticket cache.
    TICKET_CACHE = ticket_cache, noop;
    /// A line with `sasl.kerberos.principal.to.local.rules`, then a principal.
    PRINCIPAL_RULES = principal_rules, noop;
    /// A request to a quorum node, with its header.
    REQUEST = request, noop;
    /// A response, preceded by two bytes for the API key and version, as split by [`feed::response`].
    RESPONSE = response, noop;
    /// A client's first OAUTHBEARER message, with its token.
    OAUTH_MESSAGE = oauth_message, noop;
    /// The response of a JWKS endpoint.
    JWKS = jwks, noop;
    /// The response of an OAuth token endpoint.
    TOKEN_RESPONSE = token_response, noop;
}
