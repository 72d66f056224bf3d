//! Dumps ZooKeeper snapshots by znode, and transaction logs by transaction.

use std::fmt;
use std::path::Path;

use kraft_bridge_migration::capture::data_dir::{SnapshotReader, StoredZnode, Txn, TxnHeader, TxnLogReader};
use serde::Serialize;

use super::LineWriter;
use super::payload::{Payload, ZnodeLine};

pub(super) fn dump_snapshot(path: &Path, lines: &mut LineWriter) -> anyhow::Result<()> {
    let mut reader = SnapshotReader::open(path)?;
    let mut znode = StoredZnode::default();
    let mut position = reader.position();
    while reader.next_into(&mut znode)? {
        let path = if znode.path.is_empty() { "/" } else { &znode.path };
        lines.line(&ZnodeLine {
            position: Some(position),
            path,
            payload: Payload::new(path, &znode.data),
            stat: znode.stat,
        })?;
        position = reader.position();
    }
    Ok(())
}

/// Dumps a transaction log. As in ZooKeeper, a torn last transaction ends the log; a warning is logged.
pub(super) fn dump_log(path: &Path, lines: &mut LineWriter) -> anyhow::Result<()> {
    let mut reader = TxnLogReader::open(path, u64::MAX)?;
    let mut position = reader.position();
    while let Some((header, txn)) = reader.next_txn()? {
        lines.line(&TransactionLine {
            position,
            header,
            changes: changes(txn),
        })?;
        position = reader.position();
    }
    if reader.is_torn() {
        tracing::warn!(
            file = %path.display(),
            offset = position,
            "Transaction log ends with an incomplete transaction from a server crash"
        );
    }
    Ok(())
}

#[derive(Serialize)]
#[serde(tag = "kind", rename = "transaction")]
struct TransactionLine<'a> {
    position: u64,
    #[serde(flatten)]
    header: TxnHeader,
    changes: Vec<TxnOp<'a>>,
}

impl fmt::Display for TransactionLine<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let TxnHeader { session, zxid, time } = self.header;
        write!(
            f,
            "byte {} zxid {zxid} session 0x{session:x} time {time}:",
            self.position
        )?;
        for (index, change) in self.changes.iter().enumerate() {
            f.write_str(if index == 0 { " " } else { "; " })?;
            change.fmt(f)?;
        }
        Ok(())
    }
}

/// One operation of a transaction.
#[derive(Serialize)]
#[serde(tag = "op", rename_all = "camelCase", rename_all_fields = "camelCase")]
enum TxnOp<'a> {
    Create {
        path: &'a str,
        #[serde(flatten)]
        payload: Payload,
        ephemeral_owner: i64,
    },
    Delete {
        path: &'a str,
    },
    SetData {
        path: &'a str,
        #[serde(flatten)]
        payload: Payload,
        version: i32,
    },
    SetAcl {
        path: &'a str,
        version: i32,
    },
    CreateSession,
    CloseSession {
        paths: Vec<&'a str>,
    },
    Check,
    Error {
        code: i32,
    },
}

impl fmt::Display for TxnOp<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            TxnOp::Create {
                path,
                payload,
                ephemeral_owner: 0,
            } => write!(f, "create {path} {payload}"),
            TxnOp::Create {
                path,
                payload,
                ephemeral_owner,
            } => write!(f, "create {path} owner 0x{ephemeral_owner:x} {payload}"),
            TxnOp::Delete { path } => write!(f, "delete {path}"),
            TxnOp::SetData {
                path,
                payload,
                version,
            } => write!(f, "set {path} version {version} {payload}"),
            TxnOp::SetAcl { path, version } => write!(f, "set ACL of {path} version {version}"),
            TxnOp::CreateSession => f.write_str("create session"),
            TxnOp::CloseSession { paths } if paths.is_empty() => f.write_str("close session"),
            TxnOp::CloseSession { paths } => write!(f, "close session, deleting {}", paths.join(", ")),
            TxnOp::Check => f.write_str("check"),
            TxnOp::Error { code } => write!(f, "failed with error {code}"),
        }
    }
}

/// Returns the operations of a transaction, in order.
fn changes(txn: Txn<'_>) -> Vec<TxnOp<'_>> {
    let change = match txn {
        Txn::Multi(txns) => return txns.iter().flat_map(changes).collect(),
        Txn::Create {
            path,
            data,
            ephemeral_owner,
            parent_cversion: _,
        } => TxnOp::Create {
            payload: Payload::new(path, data),
            path,
            ephemeral_owner,
        },
        Txn::Delete { path } => TxnOp::Delete { path },
        Txn::SetData { path, data, version } => TxnOp::SetData {
            payload: Payload::new(path, data),
            path,
            version,
        },
        Txn::SetAcl { path, version } => TxnOp::SetAcl { path, version },
        Txn::CreateSession => TxnOp::CreateSession,
        Txn::CloseSession { paths } => TxnOp::CloseSession {
            paths: paths.iter().collect(),
        },
        Txn::Check => TxnOp::Check,
        Txn::Error { code } => TxnOp::Error { code },
    };
    vec![change]
}
