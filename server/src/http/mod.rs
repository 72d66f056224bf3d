//! What a node tells those who come with HTTP.
//!
//! ```text
//!  GET /         a page that shows how the migration stands, for as long as it is open
//!  GET /status   the same as JSON: Shown
//!  GET /metrics  Figures, for Prometheus
//! ```
//!
//! Nothing can be changed here, and nobody logs in. Few are let in at once.

pub(crate) mod html;
mod listener;
mod page;
mod status;

use std::io;
use std::net::SocketAddr;

use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use listener::Door;
pub(crate) use status::{Migration, Shown};
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, spawn_blocking};

use crate::metrics::Figures;

/// OpenMetrics 1.0, section "Content Type".
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Why nothing is told.
#[derive(Debug, thiserror::Error)]
pub enum WebError {
    /// The address cannot be listened on.
    #[error("metrics: {address} cannot be listened on: {error}; is another process there?")]
    Bind {
        /// Which.
        address: SocketAddr,
        /// Why.
        error: io::Error,
    },
}

/// A listener that answers until it is dropped.
#[derive(Debug)]
pub(crate) struct Web {
    serving: JoinHandle<()>,
}

impl Web {
    /// Listens, and answers with whatever is so whenever somebody asks.
    ///
    /// # Errors
    ///
    /// [`WebError`] if the address cannot be had.
    pub(crate) async fn serve(
        address: SocketAddr,
        figures: impl Fn() -> Figures + Clone + Send + Sync + 'static,
        shown: impl Fn() -> Shown + Clone + Send + Sync + 'static,
    ) -> Result<Web, WebError> {
        let listener = TcpListener::bind(address).await;
        let listener = listener.map_err(|error| WebError::Bind { address, error })?;
        let router = Router::new()
            .route("/", get(async || Html(page::page())))
            .route("/status", get(async move || Json(shown())))
            .route("/metrics", get(move || metrics(figures.clone())));
        let serving = tokio::spawn(async move {
            if let Err(error) = axum::serve(Door::new(listener), router).await {
                tracing::error!(%error, "serves metrics no more");
            }
        });
        tracing::info!(%address, "serves metrics");
        Ok(Web { serving })
    }
}

impl Drop for Web {
    fn drop(&mut self) {
        self.serving.abort();
    }
}

/// Counting a million partitions takes a while, in which others have to be answered.
async fn metrics(figures: impl FnOnce() -> Figures + Send + 'static) -> Response {
    let text = spawn_blocking(move || figures().text()).await;
    match text {
        Ok(Ok(text)) => ([(header::CONTENT_TYPE, OPEN_METRICS)], text).into_response(),
        Ok(Err(_)) | Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
