//! Fuzzes the encrypted capture file reader.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::ENCRYPTED_CAPTURE.feed_twice(bytes));
