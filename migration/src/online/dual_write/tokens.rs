//! Delegation tokens.

use super::Planner;
use crate::legacy::paths::token_path;
use crate::legacy::tokens;
use crate::translate::project;
use crate::znode::Unit;

impl Planner<'_> {
    /// Brokers hold tokens in memory, so they have to be told of each change.
    pub(super) fn token(&mut self, id: &str) -> Unit {
        let path = token_path(id);
        let known = self.observed.tokens.contains_key(id);
        let mut unit = match self.wanted.image.tokens.get(id) {
            Some(token) => self.write(path, tokens::encode(id, &project::token(token)), known),
            None => self.remove(&path, known.then(|| path.clone())),
        };
        unit.extend(self.notify("/delegation_token/token_changes/token_change_", id.into()));
        unit
    }
}
