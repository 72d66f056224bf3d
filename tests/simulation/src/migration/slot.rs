//! A one-shot channel for futures that the simulation polls without wakers.

use std::cell::RefCell;
use std::future::poll_fn;
use std::rc::Rc;
use std::task::Poll;

/// A shared cell for one value.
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

    pub(super) fn fill(&self, value: T) {
        *self.0.borrow_mut() = Some(value);
    }

    /// Takes the value, if there is one.
    pub(super) fn take(&self) -> Option<T> {
        self.0.borrow_mut().take()
    }

    /// Waits until the slot is filled.
    pub(super) async fn filled(self) -> T {
        poll_fn(|_| match self.take() {
            Some(value) => Poll::Ready(value),
            None => Poll::Pending,
        })
        .await
    }
}
