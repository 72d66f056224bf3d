//! Fuzzes the parsing of the responses of an OAuth token endpoint.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::TOKEN_RESPONSE.feed_twice(bytes));
