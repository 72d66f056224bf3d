//! The KRaft input of `verify`, which keeps ZooKeeper and KRaft metadata up to date and compares them.
//!
//! ```text
//!  --from ─── ZkMetadata ────┐           ┌─ changed scopes ─▶ unexplained ─▶ settle ─┐
//!                            ├─ catch up ┤                                           ├─ confirmed or resolved ─▶ report
//!  --target ─ KraftMetadata ─┘           └──────────── read again ◀──────────────────┘
//! ```

mod kraft;
mod target;

pub use kraft::{KraftMetadata, ReplayedLog};
pub use target::KraftReadError;
