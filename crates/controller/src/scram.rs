//! AlterUserScramCredentials.
//!
//! Source: KIP-554, KIP-900; RFC 5802 for the keys; KAFKA-14881 (the salted password is never stored).

use std::collections::BTreeSet;

use hmac::digest::Digest;
use hmac::digest::core_api::BlockSizeUser;
use hmac::{Mac, SimpleHmac};
use itertools::Itertools;
use kraft_bridge_metadata::records::{
    MetadataRecord, RemoveUserScramCredentialRecord, ScramMechanism, UserScramCredentialRecord,
};
use kraft_bridge_metadata::release::MetadataVersion;
use kraft_bridge_metadata::zookeeper::is_dot_segment;
use kraft_bridge_protocol::rpc::{
    AlterUserScramCredentialsRequest, AlterUserScramCredentialsResponse, AlterUserScramCredentialsResult,
    ErrorCode, ScramDeletion, ScramUpsertion,
};
use kraft_bridge_protocol::wire::Blob;
use sha2::{Sha256, Sha512};

use crate::decision::ApiError;
use crate::draft::{Draft, Size};
use crate::migration::INVALID_ZNODE_NAME;

/// Allowed iteration counts of the password hash.
const ITERATIONS: std::ops::RangeInclusive<i32> = 4096..=16_384;
/// Maximum salt size in bytes, far above what Kafka's tools generate. A salt of megabytes would not fit in a
/// snapshot.
const SALT_BYTES_MAX: usize = 1024;

/// Handles AlterUserScramCredentials, with one result per user. A user with several changes is rejected.
pub(crate) fn alter(
    draft: &mut Draft<'_>,
    request: &AlterUserScramCredentialsRequest,
) -> AlterUserScramCredentialsResponse {
    let deletions = request
        .deletions
        .iter()
        .map(|entry| (&entry.name, delete(draft, entry)));
    let upsertions = request
        .upsertions
        .iter()
        .map(|entry| (&entry.name, upsert(draft, entry)));
    let mut plans: Vec<(&String, Result<MetadataRecord, ApiError>)> = deletions.chain(upsertions).collect();
    let duplicates: BTreeSet<&String> = plans.iter().map(|(user, _)| *user).duplicates().collect();
    let mut seen = BTreeSet::new();
    plans.retain(|(user, _)| seen.insert(*user));
    for (_, plan) in plans
        .iter_mut()
        .filter(|(user, plan)| plan.is_ok() && duplicates.contains(user))
    {
        *plan = Err(ApiError::new(
            ErrorCode::DuplicateResource,
            "A user credential cannot be altered twice in the same request",
        ));
    }
    let fits = draft.reserve(
        plans
            .iter()
            .filter_map(|(user, plan)| Some(size(user, plan.as_ref().ok()?))),
    );
    let mut results = Vec::new();
    for (user, plan) in plans {
        let error = fits.clone().and(plan).map(|record| draft.push(record)).err();
        results.push(AlterUserScramCredentialsResult {
            user: user.clone(),
            error_code: error.as_ref().map_or(ErrorCode::None, |error| error.code),
            error_message: error.and_then(|error| error.message),
            ..Default::default()
        });
    }
    AlterUserScramCredentialsResponse {
        results,
        ..Default::default()
    }
}

fn size(user: &str, record: &MetadataRecord) -> Size {
    let credential = match record {
        MetadataRecord::UserScramCredential(new) => {
            new.salt.0.len() + new.stored_key.0.len() + new.server_key.0.len()
        }
        _ => 0,
    };
    Size::record(user.len() + credential)
}

fn delete(draft: &Draft<'_>, deletion: &ScramDeletion) -> Result<MetadataRecord, ApiError> {
    let mechanism = check(draft, &deletion.name, deletion.mechanism)?;
    if !draft
        .image
        .scram
        .contains_key(&(deletion.name.clone(), mechanism))
    {
        return Err(ApiError::new(
            ErrorCode::ResourceNotFound,
            "Attempt to delete a user credential that does not exist",
        ));
    }
    let record = RemoveUserScramCredentialRecord {
        name: deletion.name.clone(),
        mechanism,
        ..Default::default()
    };
    Ok(record.into())
}

fn upsert(draft: &Draft<'_>, upsertion: &ScramUpsertion) -> Result<MetadataRecord, ApiError> {
    let mechanism = check(draft, &upsertion.name, upsertion.mechanism)?;
    if draft.can_roll_back() && is_dot_segment(&upsertion.name) {
        return Err(unacceptable(INVALID_ZNODE_NAME));
    }
    if upsertion.iterations < *ITERATIONS.start() {
        return Err(unacceptable("Too few iterations"));
    }
    if upsertion.iterations > *ITERATIONS.end() {
        return Err(unacceptable("Too many iterations"));
    }
    if upsertion.salt.0.len() > SALT_BYTES_MAX {
        return Err(unacceptable("The salt is too long"));
    }
    let (stored_key, server_key) = match mechanism {
        ScramMechanism::Sha256 => derive_keys::<Sha256>(&upsertion.salted_password.0),
        ScramMechanism::Sha512 => derive_keys::<Sha512>(&upsertion.salted_password.0),
    };
    let record = UserScramCredentialRecord {
        name: upsertion.name.clone(),
        mechanism,
        salt: upsertion.salt.clone(),
        stored_key: Blob(stored_key),
        server_key: Blob(server_key),
        iterations: upsertion.iterations,
        ..Default::default()
    };
    Ok(record.into())
}

/// Validates the metadata version and user name, and returns the mechanism.
fn check(draft: &Draft<'_>, user: &str, mechanism: i8) -> Result<ScramMechanism, ApiError> {
    if draft.metadata_version() < MetadataVersion::SCRAM {
        return Err(ApiError::new(
            ErrorCode::UnsupportedVersion,
            "The current metadata.version does not support SCRAM",
        ));
    }
    if user.is_empty() {
        return Err(unacceptable("Username must not be empty"));
    }
    ScramMechanism::from_code(mechanism)
        .ok_or_else(|| ApiError::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism"))
}

fn unacceptable(message: &str) -> ApiError {
    ApiError::new(ErrorCode::UnacceptableCredential, message)
}

/// Derives the stored key and the server key.
fn derive_keys<H: Digest + BlockSizeUser>(salted_password: &[u8]) -> (Vec<u8>, Vec<u8>) {
    let key = |label: &[u8]| {
        let mut mac =
            SimpleHmac::<H>::new_from_slice(salted_password).expect("HMAC accepts keys of any length");
        mac.update(label);
        mac.finalize().into_bytes()
    };
    (
        H::digest(key(b"Client Key")).to_vec(),
        key(b"Server Key").to_vec(),
    )
}
