//! Fuzzes the parsing of a client's first OAUTHBEARER message and its token.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::OAUTH_MESSAGE.feed_twice(bytes));
