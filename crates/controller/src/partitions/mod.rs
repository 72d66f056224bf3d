//! Partition leadership, ISR changes and reassignments.

mod alter;
mod bulk;
mod change;
mod directories;
mod elect;
mod lost_directories;
mod reassign;

pub(crate) use alter::alter;
pub(crate) use bulk::{
    clear_elrs, elect_where_needed, leads_any, reconcile, remove_from_elrs, remove_from_isrs,
    remove_from_lost_dirs, remove_unclean, remove_unregistered,
};
pub(crate) use change::{Election, PartitionChangeBuilder};
pub(crate) use directories::{assign, default_directory, is_online, take_offline};
pub(crate) use elect::{balance, elect, elect_unclean};
pub(crate) use lost_directories::DirectoryTracker;
pub use reassign::list as list_reassignments;
pub(crate) use reassign::reassign;
