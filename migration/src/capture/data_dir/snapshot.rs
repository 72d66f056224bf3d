//! Reader for ZooKeeper snapshots: fuzzy dumps of the whole tree.
//!
//! ```text
//!  "ZKSN" version:4 dbid:8
//!  count:4  (session:8 timeout:4)*
//!  count:4  (acl id:8 (count:4 (permissions:4 scheme id)*))*
//!  (path data acl id:8 stat:60)*      depth first, the root as ""
//!  "/"                                ends the tree
//!  adler:8 "/"                        checksum of everything before it
//!  zxid:8 version:4 digest:8          from 3.6 on, and its own  adler:8 "/"
//!  zxid:8                             from 3.9 on, and its own  adler:8 "/"
//! ```
//!
//! Strings and payloads are length-prefixed (-1 for null). The server keeps writing while it takes a
//! snapshot, so the tree may include transactions after the zxid in the file name. They are also in the log,
//! and replaying them is idempotent.
//!
//! Source: ZooKeeper's `FileSnap`, `DataTree` and `ReferenceCountedACLCache`, 3.4 to 3.9.

use std::path::Path;

use super::stream::Stream;
use crate::capture::CaptureError;
use crate::znode::{Stat, Zxid};

/// Magic bytes of an uncompressed snapshot.
pub(crate) const MAGIC: [u8; 4] = *b"ZKSN";

/// A znode as stored in a snapshot. Used as a reusable read buffer.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StoredZnode {
    /// Absolute path in the ensemble; the root is empty.
    pub path: String,
    /// Payload; empty for none.
    pub data: Vec<u8>,
    /// Stat as persisted: `cversion` counts child creations only, not deletions.
    pub stat: Stat,
}

/// Sequential reader for a ZooKeeper snapshot.
#[derive(Debug)]
pub struct SnapshotReader {
    stream: Stream,
    last_zxid: Option<Zxid>,
}

impl SnapshotReader {
    /// Opens a snapshot, compressed or not, and reads up to its first znode.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Io`] if it cannot be read, [`CaptureError::Corrupt`] if it is not a snapshot.
    pub fn open(path: &Path) -> Result<SnapshotReader, CaptureError> {
        let mut stream = Stream::open(path)?;
        let (magic, version) = (stream.read_i32()?, stream.read_i32()?);
        if magic.to_be_bytes() != MAGIC {
            return Err(stream.corrupt(0, "not a ZooKeeper snapshot: the file does not start with ZKSN"));
        }
        if version != 2 {
            return Err(stream.corrupt(
                4,
                format!("unsupported snapshot format version {version}; only version 2 is supported"),
            ));
        }
        stream.read_i64()?;
        skip_sessions(&mut stream)?;
        skip_acls(&mut stream)?;
        Ok(SnapshotReader {
            stream,
            last_zxid: None,
        })
    }

    /// Returns the highest zxid that the tree may include. Available after the last znode, since 3.6.
    pub fn last_zxid(&self) -> Option<Zxid> {
        self.last_zxid
    }

    /// Returns the offset of the next znode, in uncompressed bytes.
    pub fn position(&self) -> u64 {
        self.stream.position()
    }

    /// Creates a corruption error for the data at `offset`.
    pub(crate) fn corrupt(&self, offset: u64, problem: impl Into<String>) -> CaptureError {
        self.stream.corrupt(offset, problem)
    }

    /// Reads the next znode into `znode`. Returns `false` at the end, after verifying all checksums.
    ///
    /// # Errors
    ///
    /// [`CaptureError::Corrupt`] with the offset of the corruption, or [`CaptureError::Io`].
    pub fn next_into(&mut self, znode: &mut StoredZnode) -> Result<bool, CaptureError> {
        self.stream.read_string(&mut znode.path)?;
        if znode.path == "/" {
            self.finish()?;
            return Ok(false);
        }
        self.stream.read_bytes(&mut znode.data)?;
        znode.stat = decode_stat(&self.stream.array()?);
        Ok(true)
    }

    fn finish(&mut self) -> Result<(), CaptureError> {
        self.verify_checksum()?;
        if self.stream.is_at_end()? {
            return Ok(());
        }
        let zxid = self.stream.read_i64()?;
        let digest_version = self.stream.read_i32()?;
        if digest_version < 2 {
            self.stream.read_string(&mut String::new())?;
        } else {
            self.stream.read_i64()?;
        }
        self.verify_checksum()?;
        self.last_zxid = (zxid > 0).then_some(Zxid(zxid));
        if !self.stream.is_at_end()? {
            let zxid = Zxid(self.stream.read_i64()?);
            self.verify_checksum()?;
            self.last_zxid = self.last_zxid.max((zxid.0 > 0).then_some(zxid));
        }
        Ok(())
    }

    fn verify_checksum(&mut self) -> Result<(), CaptureError> {
        let computed = self.stream.checksum();
        let offset = self.stream.position();
        let stored = self.stream.read_i64()?;
        if stored != i64::from(computed) {
            return Err(self.stream.corrupt(
                offset,
                format!("checksum mismatch: stored {stored:#x}, computed {computed:#x}"),
            ));
        }
        let mut end = String::new();
        self.stream.read_string(&mut end)
    }
}

fn skip_sessions(stream: &mut Stream) -> Result<(), CaptureError> {
    let offset = stream.position();
    let count = stream.read_i32()?;
    if count < 0 {
        return Err(stream.corrupt(offset, format!("invalid session count {count}")));
    }
    for _ in 0..count {
        stream.read_i64()?;
        stream.read_i32()?;
    }
    Ok(())
}

/// Skips the ZooKeeper ACL cache. ACLs on znodes are not migrated.
fn skip_acls(stream: &mut Stream) -> Result<(), CaptureError> {
    let mut text = String::new();
    for _ in 0..stream.read_i32()? {
        stream.read_i64()?;
        for _ in 0..stream.read_i32()? {
            stream.read_i32()?;
            stream.read_string(&mut text)?;
            stream.read_string(&mut text)?;
        }
    }
    Ok(())
}

/// Decodes the stat from the bytes that follow a znode's payload. The first eight are its ACL id.
fn decode_stat(bytes: &[u8; 68]) -> Stat {
    let long = |at: usize| i64::from_be_bytes(std::array::from_fn(|index| bytes[at + index]));
    let int = |at: usize| i32::from_be_bytes(std::array::from_fn(|index| bytes[at + index]));
    Stat {
        czxid: Zxid(long(8)),
        mzxid: Zxid(long(16)),
        ctime: long(24),
        mtime: long(32),
        version: int(40),
        cversion: int(44),
        aversion: int(48),
        ephemeral_owner: long(52),
        pzxid: Zxid(long(60)),
    }
}
