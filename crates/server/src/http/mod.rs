//! The controller's HTTP endpoints.
//!
//! ```text
//!  GET /         a live page with the migration status
//!  GET /status   the same status as JSON
//!  GET /history  the recent dual-write lag and under-replicated partitions as JSON
//!  GET /metrics  Prometheus metrics
//! ```
//!
//! The endpoints are read-only and unauthenticated, and the number of concurrent connections is limited.

pub(crate) mod html;
mod listener;
mod page;
mod status;

use std::net::SocketAddr;

use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use listener::LimitedListener;
pub(crate) use status::{MigrationPreview, StatusResponse};
use tokio::net::TcpListener;
use tokio::task::{JoinSet, spawn_blocking};

use crate::ServeError;
use crate::metrics::Metrics;
use crate::migration::History;

/// OpenMetrics 1.0, section "Content Type".
const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";

/// Binds the address and serves until the returned set is dropped. The functions are called for each
/// request.
///
/// # Errors
///
/// [`ServeError::HttpBind`] if the address cannot be bound.
pub(crate) async fn serve(
    address: SocketAddr,
    collect_metrics: impl Fn() -> Metrics + Clone + Send + Sync + 'static,
    status: impl Fn() -> StatusResponse + Clone + Send + Sync + 'static,
    history: impl Fn() -> History + Clone + Send + Sync + 'static,
) -> Result<JoinSet<()>, ServeError> {
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|error| ServeError::HttpBind { address, error })?;
    let router = Router::new()
        .route("/", get(async || Html(page::page())))
        .route("/status", get(async move || Json(status())))
        .route("/history", get(async move || Json(history())))
        .route("/metrics", get(move || metrics(collect_metrics.clone())));
    let mut server = JoinSet::new();
    server.spawn(async move {
        if let Err(error) = axum::serve(LimitedListener::new(listener), router).await {
            tracing::error!(%error, "Metrics server failed");
        }
    });
    tracing::info!(%address, "Serving metrics");
    Ok(server)
}

/// Serves `/metrics` on a blocking thread, since counting a million partitions would delay other tasks.
async fn metrics(collect_metrics: impl FnOnce() -> Metrics + Send + 'static) -> Response {
    let text = spawn_blocking(move || collect_metrics().text()).await;
    match text {
        Ok(Ok(text)) => ([(header::CONTENT_TYPE, OPEN_METRICS)], text).into_response(),
        Ok(Err(_)) | Err(_) => StatusCode::INTERNAL_SERVER_ERROR.into_response(),
    }
}
