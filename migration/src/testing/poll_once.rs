//! Runs futures that are immediately ready, such as those of the in-memory ZooKeeper.

use std::pin::pin;
use std::task::{Context, Poll, Waker};

/// Polls the future once and returns its output.
///
/// # Panics
///
/// If the future is not ready.
pub fn poll_once<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => panic!("the future is not ready"),
    }
}
