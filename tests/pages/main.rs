//! Tests the generated and served HTML pages in a real Chromium.

#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod browser;
mod migration;
mod report;
mod sample;
