//! Fuzzes the parser of CIDR ranges in ACLs.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::ACL_HOST.feed_twice(bytes));
