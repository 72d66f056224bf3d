//! Plans writes of delegation tokens.

use super::Planner;
use crate::legacy::paths::token_path;
use crate::legacy::tokens;
use crate::translate::project;
use crate::znode::ZkTransaction;

impl Planner<'_> {
    /// Writes or deletes a token. Brokers cache tokens, so every change needs a notification.
    pub(super) fn token(&mut self, id: &str) -> ZkTransaction {
        let path = token_path(id);
        let known = self.observed.tokens.contains_key(id);
        let mut txn = match self.wanted.image.tokens.get(id) {
            Some(token) => {
                let data = tokens::encode(id, &project::token(token), self.options.omits_token_requesters);
                self.write(path, data, known)
            }
            None => self.remove(&path, known.then(|| path.clone())),
        };
        txn.extend(self.notify("/delegation_token/token_changes/token_change_", id.into()));
        txn
    }
}
