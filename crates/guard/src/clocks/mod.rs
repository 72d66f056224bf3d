//! Compares the clocks of the brokers' hosts. Retention uses a broker's own clock, so one that is ahead deletes records
//! early, and the followers adopt its log start offsets.

mod check;
pub(crate) mod judge;
mod read;

pub use self::check::check;
