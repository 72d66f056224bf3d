//! Captures a live ensemble: opens a session, reads until it has a consistent cut, and closes it.

use super::connect::ensemble_error;
use super::estimate::SizeEstimator;
use super::options::ConnectOptions;
use super::passes::Passes;
use super::session::{Session, await_response};
use super::walk::ReadResult;
use crate::capture::{Capture, CaptureError, CaptureSummary};
use crate::znode::layout::TOP_LEVEL;
use crate::znode::{ZnodeSink, Zxid};

/// Parents besides [`TOP_LEVEL`] whose children show that a controller was elected or an ACL changed.
const OTHER_PARENTS: [&str; 3] = ["/", "/kafka-acl-changes", "/kafka-acl-extended-changes"];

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

    /// Returns true if the chroot exists. Must not be called from an async runtime.
    ///
    /// # Errors
    ///
    /// [`CaptureError`] if the ensemble cannot be read.
    pub fn has_chroot(&self) -> Result<bool, CaptureError> {
        runtime(&self.options)?.block_on(async {
            let session = Session::open(self.options.clone()).await?;
            let stat = await_response(session.client(), session.client().check_stat("/")).await;
            session.close().await;
            let stat = stat
                .map_err(|error| ensemble_error(&self.options, format!("cannot read the chroot: {error}")))?;
            Ok(stat.is_some())
        })
    }
}

impl Capture for LiveEnsemble {
    /// Opens a session, reads and closes it. Must not be called from an async runtime: it creates its own.
    fn read(&mut self, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
        let runtime = runtime(&self.options)?;
        runtime.block_on(async {
            let mut session = Session::open(self.options.clone()).await?;
            let summary = capture(&mut session, sink).await;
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

async fn capture(session: &mut Session, sink: &mut dyn ZnodeSink) -> Result<CaptureSummary, CaptureError> {
    let mut passes = Passes::default();
    // Only the first pass delivers everything.
    let mut estimate = Some(SizeEstimator::default());
    let before = top_level_zxid(session).await?;
    loop {
        session
            .walk(estimate.take(), sink, |step, sink| passes.handle(step, sink))
            .await?;
        // The cut would be consistent anyway, but it would miss a broker that started during the pass.
        let is_quiescent = top_level_zxid(session).await? == before;
        let committed = before.filter(|_| is_quiescent);
        let source = format!("zk://{}", session.options.servers);
        if let Some(summary) = passes.end_pass(&source, &session.options.chroot, committed, sink)? {
            return Ok(summary);
        }
    }
}

/// Returns the newest zxid of Kafka's top-level znodes, or `None` if none can be read.
///
/// In a stopped cluster this is normally the newest zxid of the whole tree, because the last change was the
/// deletion of a broker's registration.
async fn top_level_zxid(session: &mut Session) -> Result<Option<Zxid>, CaptureError> {
    let paths: Vec<String> = OTHER_PARENTS
        .into_iter()
        .chain(TOP_LEVEL)
        .map(str::to_owned)
        .collect();
    let results = session.read(&paths).await?;
    let zxids = results.iter().filter_map(|result| match result {
        ReadResult::Read { stat, .. } => Some(stat.last_zxid()),
        ReadResult::Missing | ReadResult::Unreadable(_) => None,
    });
    Ok(zxids.max())
}
