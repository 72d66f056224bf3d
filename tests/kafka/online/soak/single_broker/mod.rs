//! Online migrations of a single real broker: SCRAM users after a replay of the log, and the runbook's exit
//! codes.

mod cluster;
mod runbook;
mod scram_users;
