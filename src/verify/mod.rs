//! Verifying a migration: both sides are read, wherever they are, kept up to date, and compared.
//!
//! ```text
//!  --from ─ Zookeeper ─┐           ┌─ scopes touched ─▶ unexplained ─▶ Settle ─┐
//!                      ├─ catch up ┤                                           ├─ until all stays or is gone ─▶ Report
//!  --with ─ Kraft ─────┘           └──────────── read again ◀──────────────────┘
//! ```

mod kraft;
mod target;

pub(crate) use kraft::{Kraft, Source};
pub(crate) use target::Target;
