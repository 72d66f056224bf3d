//! The revert of a stopped KRaft cluster to ZooKeeper mode.
//!
//! ```text
//! MetadataImage ─restrict─▶ ZkImage ─project, plan─▶ transactions ─replace─▶ chroot ─diff─▶ verdict
//!                   └─▶ findings                        ZnodeInventory ◀───────┘
//! ```
//!
//! A revert has no translation of its own. It removes from the image what the old release cannot represent, and
//! dual write's planner then writes the rest into an emptied chroot.

mod acls;
mod chroot;
mod configs;
mod image;
mod old_configs;
mod partitions;
mod release;
#[cfg(test)]
mod tests;
mod tree;

use kraft_bridge_metadata::image::MetadataImage;
pub use partitions::usable_isr;
pub use release::{ZkRelease, ZkReleaseError};
pub use tree::{is_being_written, restore_tree};

use crate::config::ZkBrokerConfig;

/// The inputs of a revert.
#[derive(Clone, Copy, Debug)]
pub struct Revert<'a> {
    /// The committed metadata.
    pub image: &'a MetadataImage,
    /// The cluster id.
    pub cluster_id: &'a str,
    /// The release that the brokers will run.
    pub release: ZkRelease,
    /// The configurations that they will run with. The first one names the ensemble.
    pub brokers: &'a [ZkBrokerConfig],
}
