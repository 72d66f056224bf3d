//! Fuzzes the Kerberos principal rules parser.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::PRINCIPAL_RULES.feed_twice(bytes));
