//! Fuzzes the keytab parser.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::KEYTAB.feed_twice(bytes));
