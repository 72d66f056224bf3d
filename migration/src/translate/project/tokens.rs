//! Projects delegation tokens.

use kraft_bridge_metadata::image;

use crate::legacy::DelegationToken;

/// Converts a token to its legacy form.
pub fn token(token: &image::DelegationToken) -> DelegationToken {
    DelegationToken {
        owner: token.owner.clone(),
        requester: token.requester.clone(),
        renewers: token.renewers.clone(),
        issue_timestamp: token.issue_timestamp,
        max_timestamp: token.max_timestamp,
        expiry_timestamp: token.expiration_timestamp,
    }
}
