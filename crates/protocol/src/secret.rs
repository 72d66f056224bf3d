//! A wrapper for values that must never appear in logs, reports or error messages.

/// A value that is formatted as `[redacted]`.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, derive_more::Debug)]
#[debug("[redacted]")]
pub struct Secret<T>(pub T);
