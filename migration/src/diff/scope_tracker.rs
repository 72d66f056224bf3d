//! Updates the legacy model and records which diff scopes must be recomputed.

use std::collections::BTreeSet;

use super::Scope;
use crate::legacy::Decoder;
use crate::znode::{SinkError, Znode, ZnodeSink};

/// A sink that decodes changed znodes and records the scopes they affect.
#[derive(Debug)]
pub struct ScopeTracker<'a> {
    decoder: &'a mut Decoder,
    scopes: &'a mut BTreeSet<Scope>,
}

impl<'a> ScopeTracker<'a> {
    /// Creates a sink that forwards to `decoder` and adds the affected scopes to `scopes`.
    pub fn new(decoder: &'a mut Decoder, scopes: &'a mut BTreeSet<Scope>) -> ScopeTracker<'a> {
        ScopeTracker { decoder, scopes }
    }
}

impl ZnodeSink for ScopeTracker<'_> {
    fn znode(&mut self, znode: &Znode<'_>) -> Result<(), SinkError> {
        Scope::add_path(znode.path, self.scopes);
        self.decoder.znode(znode)
    }

    fn deleted(&mut self, path: &str) -> Result<(), SinkError> {
        Scope::add_path(path, self.scopes);
        self.decoder.deleted(path)
    }

    fn unreadable(&mut self, path: &str, reason: &str) -> Result<(), SinkError> {
        Scope::add_path(path, self.scopes);
        self.decoder.unreadable(path, reason)
    }
}
