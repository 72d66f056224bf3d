//! Delegation tokens.

use crate::records::DelegationTokenRecord;

/// A delegation token, stored as its record.
pub type DelegationToken = DelegationTokenRecord;
