//! Decodes ZooKeeper log transactions, keeping only the fields that affect znodes.
//!
//! ```text
//!  session:8 cxid:4 zxid:8 time:8 type:4   then, by type
//!    1 create, 15 create2      path data acl ephemeral:1 parent's cversion:4 (3.3 had no cversion)
//!   19 createContainer         path data acl parent's cversion:4
//!   21 createTTL               path data acl parent's cversion:4 ttl:8
//!    2 delete, 20 deleteContainer   path
//!    5 setData, 16 reconfig    path data version:4
//!    7 setACL                  path acl version:4
//!   14 multi                   count:4 (type:4 length:4 body)*
//!  -10 createSession           timeout:4
//!  -11 closeSession            paths (before 3.6: nothing)
//!   -1 error                   code:4
//!   13 check                   path version:4, inside multi only
//!  version:4 digest:8          from 3.6 on, of the whole tree
//! ```
//!
//! Source: `zookeeper.jute`, ZooKeeper's `SerializeUtils` and `EphemeralType`.

use crate::znode::Zxid;

/// Header common to all transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct TxnHeader {
    /// Session that sent the request.
    pub session: i64,
    /// Transaction id.
    pub zxid: Zxid,
    /// Time of the transaction, in milliseconds since the Unix epoch.
    pub time: i64,
}

/// A transaction body. It borrows from the log entry and decodes its lists lazily, so a large entry needs no
/// extra memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Txn<'a> {
    /// Creates a znode.
    Create {
        /// Path of the znode.
        path: &'a str,
        /// Initial payload.
        data: &'a [u8],
        /// Owning session, or ZooKeeper's container or TTL marker; 0 for a persistent znode.
        ephemeral_owner: i64,
        /// Number of children ever created under the parent, including this one; `None` in 3.3 logs.
        parent_cversion: Option<i32>,
    },
    /// Deletes a znode.
    Delete {
        /// Path of the znode.
        path: &'a str,
    },
    /// Replaces a znode's payload.
    SetData {
        /// Path of the znode.
        path: &'a str,
        /// New payload.
        data: &'a [u8],
        /// New data version.
        version: i32,
    },
    /// Replaces a znode's ACL.
    SetAcl {
        /// Path of the znode.
        path: &'a str,
        /// New ACL version.
        version: i32,
    },
    /// Applies several operations atomically.
    Multi(Multi<'a>),
    /// Opens a session.
    CreateSession,
    /// Closes a session and deletes its ephemeral znodes.
    CloseSession {
        /// The session's ephemeral znodes; not logged before ZooKeeper 3.6.
        paths: Paths<'a>,
    },
    /// A successful version check; changes nothing.
    Check,
    /// A rejected request; changes nothing.
    Error {
        /// ZooKeeper's error code.
        code: i32,
    },
}

/// Operations that were applied atomically.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Multi<'a> {
    session: i64,
    count: i32,
    bytes: &'a [u8],
}

impl<'a> Multi<'a> {
    /// Iterates over the operations in order.
    pub fn iter(&self) -> impl Iterator<Item = Txn<'a>> + use<'a> {
        let (mut body, session) = (Body::new(self.bytes), self.session);
        (0..self.count)
            .map(move |_| decode_part(&mut body, session).expect("validated when the entry was decoded"))
    }
}

/// A lazily decoded list of znode paths.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Paths<'a> {
    count: i32,
    bytes: &'a [u8],
}

impl<'a> Paths<'a> {
    /// Iterates over the paths in order.
    pub fn iter(&self) -> impl Iterator<Item = &'a str> + use<'a> {
        let mut list = Body::new(self.bytes);
        (0..self.count).map(move |_| list.path().expect("validated when the entry was decoded"))
    }
}

const CONTAINER_OWNER: i64 = i64::MIN;
const TTL_OWNER: i64 = 0xff << 56;
const TTL_MASK: i64 = !0 << 40;

/// Returns whether an owner is a session rather than a container or TTL marker (hidden from clients).
pub(crate) fn is_session(ephemeral_owner: i64) -> bool {
    ephemeral_owner != CONTAINER_OWNER && ephemeral_owner & TTL_MASK != TTL_OWNER
}

/// Decodes one log entry. An error contains the offset into `bytes` and a description.
pub(crate) fn decode(bytes: &[u8]) -> Result<(TxnHeader, Txn<'_>), (usize, String)> {
    let mut body = Body::new(bytes);
    let decoded = decode_entry(&mut body);
    decoded.map_err(|problem| (body.offset, problem))
}

fn decode_entry<'a>(body: &mut Body<'a>) -> Result<(TxnHeader, Txn<'a>), String> {
    let session = body.i64()?;
    body.i32()?;
    let header = TxnHeader {
        session,
        zxid: Zxid(body.i64()?),
        time: body.i64()?,
    };
    let kind = body.i32()?;
    let txn = match kind {
        14 => decode_multi(body, session)?,
        _ => decode_single(kind, body, session)?,
    };
    Ok((header, txn))
}

fn decode_multi<'a>(body: &mut Body<'a>, session: i64) -> Result<Txn<'a>, String> {
    let count = body.i32()?;
    let bytes = body.rest();
    for _ in 0..count {
        decode_part(body, session)?;
    }
    Ok(Txn::Multi(Multi {
        session,
        count,
        bytes,
    }))
}

fn decode_part<'a>(body: &mut Body<'a>, session: i64) -> Result<Txn<'a>, String> {
    let kind = body.i32()?;
    let bytes = body.bytes()?;
    decode_single(kind, &mut Body::new(bytes), session)
}

fn decode_single<'a>(kind: i32, body: &mut Body<'a>, session: i64) -> Result<Txn<'a>, String> {
    Ok(match kind {
        1 | 15 | 19 | 21 => decode_create(kind, body, session)?,
        2 | 20 => Txn::Delete { path: body.path()? },
        5 | 16 => Txn::SetData {
            path: body.path()?,
            data: body.bytes()?,
            version: body.i32()?,
        },
        7 => {
            let path = body.path()?;
            body.skip_acl()?;
            Txn::SetAcl {
                path,
                version: body.i32()?,
            }
        }
        13 => Txn::Check,
        -1 => Txn::Error { code: body.i32()? },
        -10 => Txn::CreateSession,
        -11 => Txn::CloseSession {
            paths: decode_closed(body),
        },
        other => return Err(format!("unknown transaction type {other}")),
    })
}

fn decode_create<'a>(kind: i32, body: &mut Body<'a>, session: i64) -> Result<Txn<'a>, String> {
    let path = body.path()?;
    let data = body.bytes()?;
    body.skip_acl()?;
    let is_ephemeral = matches!(kind, 1 | 15) && body.take(1)?[0] != 0;
    let parent_cversion = match body.rest().len() {
        0..4 if kind == 1 => None,
        _ => Some(body.i32()?).filter(|cversion| *cversion != -1),
    };
    let ephemeral_owner = match kind {
        19 => CONTAINER_OWNER,
        21 => TTL_OWNER | body.i64()?,
        _ if is_ephemeral => session,
        _ => 0,
    };
    Ok(Txn::Create {
        path,
        data,
        ephemeral_owner,
        parent_cversion,
    })
}

/// Decodes the paths of a closed session; empty if they were not logged (before 3.6, or disabled).
fn decode_closed<'a>(body: &mut Body<'a>) -> Paths<'a> {
    let mut list = Body::new(body.rest());
    let Ok(count) = list.i32() else {
        return Paths::default();
    };
    let bytes = list.rest();
    if (0..count).any(|_| list.path().is_err()) {
        return Paths::default();
    }
    body.offset += list.offset;
    Paths { count, bytes }
}

/// A cursor over the bytes of a transaction.
struct Body<'a> {
    bytes: &'a [u8],
    offset: usize,
}

impl<'a> Body<'a> {
    fn new(bytes: &'a [u8]) -> Body<'a> {
        Body { bytes, offset: 0 }
    }

    fn rest(&self) -> &'a [u8] {
        &self.bytes[self.offset..]
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], String> {
        let taken = self
            .rest()
            .get(..length)
            .ok_or("the transaction ends in the middle of a field")?;
        self.offset += length;
        Ok(taken)
    }

    fn i32(&mut self) -> Result<i32, String> {
        let bytes = self.take(4)?;
        Ok(i32::from_be_bytes(bytes.try_into().expect("took four bytes")))
    }

    fn i64(&mut self) -> Result<i64, String> {
        let bytes = self.take(8)?;
        Ok(i64::from_be_bytes(bytes.try_into().expect("took eight bytes")))
    }

    fn bytes(&mut self) -> Result<&'a [u8], String> {
        match self.i32()? {
            -1 => Ok(&[]),
            length => {
                let length = usize::try_from(length).map_err(|_| format!("invalid field length {length}"))?;
                self.take(length)
            }
        }
    }

    fn path(&mut self) -> Result<&'a str, String> {
        let path = std::str::from_utf8(self.bytes()?).map_err(|_| "path is not valid UTF-8")?;
        if !path.starts_with('/') {
            return Err("path does not start with /".to_owned());
        }
        Ok(path)
    }

    fn skip_acl(&mut self) -> Result<(), String> {
        for _ in 0..self.i32()? {
            self.i32()?;
            self.bytes()?;
            self.bytes()?;
        }
        Ok(())
    }
}
