//! Fuzzes the decoding of requests to a quorum node.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::REQUEST.feed_twice(bytes));
