//! Fuzzes the decoding of responses from a quorum node.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::RESPONSE.feed_twice(bytes));
