//! Fuzzes the ticket cache parser.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| kraft_bridge_robustness::TICKET_CACHE.feed_twice(bytes));
