//! Fuzzes the KRaft snapshot (`.checkpoint`) reader.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::KRAFT_SNAPSHOT.feed_twice(bytes));
