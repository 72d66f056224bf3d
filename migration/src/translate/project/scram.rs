//! Projects SCRAM credentials.

use kraft_bridge_metadata::image;
use kraft_bridge_protocol::Secret;

use crate::legacy::ScramCredential;

/// Converts a credential to its legacy form.
pub fn credential(credential: &image::ScramCredential) -> ScramCredential {
    ScramCredential {
        salt: credential.salt.0.clone(),
        stored_key: Secret(credential.stored_key.0.clone()),
        server_key: Secret(credential.server_key.0.clone()),
        iterations: credential.iterations,
    }
}
