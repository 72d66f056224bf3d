//! Fuzzes the JKS reader.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::JKS.feed_twice(bytes));
