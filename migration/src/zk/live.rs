//! Captures a live ensemble: opens a session, reads until a pass sees no change, and closes it.

use super::connect::ensemble_error;
use super::estimate::SizeEstimator;
use super::options::ConnectOptions;
use super::passes::Passes;
use super::session::Session;
use crate::capture::{Capture, CaptureError, CaptureSummary};
use crate::znode::ZnodeSink;

/// A live ZooKeeper ensemble as a capture source.
#[derive(Clone, Debug)]
pub struct LiveEnsemble {
    options: ConnectOptions,
}

impl LiveEnsemble {
    /// Creates the source without connecting.
    pub fn new(options: ConnectOptions) -> LiveEnsemble {
        LiveEnsemble { options }
    }
}

impl Capture for LiveEnsemble {
    /// Opens a session, reads and closes it. Must not be called from an async runtime: it creates its own.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let runtime = runtime(&self.options)?;
        runtime.block_on(async {
            let mut session = Session::open(self.options.clone()).await?;
            let summary = capture(&mut session, &self.options, sink).await;
            session.close().await;
            summary
        })
    }
}

/// Builds a runtime that drives the session on its own thread, so that a slow sink cannot expire it.
pub(super) fn runtime(options: &ConnectOptions) -> Result<tokio::runtime::Runtime, CaptureError> {
    tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_time()
        .build()
        .map_err(|error| ensemble_error(options, format!("cannot start a thread: {error}")))
}

async fn capture(
    session: &mut Session,
    options: &ConnectOptions,
    sink: &mut dyn ZnodeSink,
) -> Result<CaptureSummary, CaptureError> {
    let mut passes = Passes::default();
    // Only the first pass delivers everything.
    let mut estimate = Some(SizeEstimator::default());
    loop {
        session
            .walk(estimate.take(), sink, |step, sink| passes.handle(step, sink))
            .await?;
        let source = format!("zk://{}", options.servers);
        if let Some(summary) = passes.end_pass(&source, &options.chroot, sink)? {
            return Ok(summary);
        }
    }
}
