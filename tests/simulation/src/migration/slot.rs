//! What somebody waits for who is only polled: filled by the world, emptied by whoever waits.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

/// Room for one answer.
#[derive(Debug)]
pub(super) struct Slot<T>(Rc<RefCell<Option<T>>>);

impl<T> Clone for Slot<T> {
    fn clone(&self) -> Slot<T> {
        Slot(Rc::clone(&self.0))
    }
}

impl<T> Slot<T> {
    pub(super) fn empty() -> Slot<T> {
        Slot(Rc::default())
    }

    pub(super) fn fill(&self, answer: T) {
        *self.0.borrow_mut() = Some(answer);
    }

    /// Empties it, if it is filled.
    pub(super) fn take(&self) -> Option<T> {
        self.0.borrow_mut().take()
    }

    /// Waits until it is filled.
    pub(super) async fn filled(self) -> T {
        poll_fn(|_| match self.take() {
            Some(answer) => Poll::Ready(answer),
            None => Poll::Pending,
        })
        .await
    }
}
