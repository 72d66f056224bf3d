//! Runs the controller state machine while this node is the leader, and registers the node.

mod deferred;
pub(crate) mod event_loop;
pub(crate) mod registration;
