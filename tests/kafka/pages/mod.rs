//! Tests the generated and served HTML pages in a real Chromium.

mod browser;
mod migration;
mod report;
mod sample;
