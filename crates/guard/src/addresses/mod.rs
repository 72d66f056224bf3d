//! Checks, before any stop, that the controllers can listen and that every host can connect to them.

mod check;
pub(crate) mod judge;
mod read;

pub use self::check::check;
