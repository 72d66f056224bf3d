//! Fuzzes the parsing of JWKS documents.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::JWKS.feed_twice(bytes));
