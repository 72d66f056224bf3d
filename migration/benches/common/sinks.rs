//! Sinks for capture benchmarks: one discards znodes, the other decodes them.

use std::error::Error;

use kraft_bridge_migration::legacy::Decoder;
use kraft_bridge_migration::znode::{SinkError, Znode, ZnodeSink};

/// A sink that discards everything.
struct NullSink;

impl ZnodeSink for NullSink {
    fn znode(&mut self, _: &Znode<'_>) -> Result<(), SinkError> {
        Ok(())
    }

    fn deleted(&mut self, _: &str) -> Result<(), SinkError> {
        Ok(())
    }

    fn unreadable(&mut self, _: &str, _: &str) -> Result<(), SinkError> {
        Ok(())
    }
}

/// Calls `measure` with the label and the sink for `mode` (`read` or `decode`).
pub fn with_sink(
    mode: &str,
    measure: impl Fn(&str, &mut dyn ZnodeSink) -> Result<(), Box<dyn Error>>,
) -> Result<(), Box<dyn Error>> {
    match mode {
        "read" => measure("read", &mut NullSink),
        _ => measure("read and decode", &mut Decoder::new()),
    }
}
