//! Delegation tokens.

use std::collections::BTreeMap;

use crate::records::DelegationTokenRecord;

/// A delegation token, stored as its record.
pub type DelegationToken = DelegationTokenRecord;

pub(super) fn set(tokens: &mut BTreeMap<String, DelegationToken>, record: DelegationTokenRecord) {
    tokens.insert(record.token_id.clone(), record);
}
