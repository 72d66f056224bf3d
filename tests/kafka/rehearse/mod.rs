//! `rehearse PLAN` with a live, secured cluster.

mod soak;
