//! Limits the total memory of a listener's large requests.
//!
//! Small requests bypass the pool, so that other clients cannot block elections and heartbeats.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Maximum size of a request that bypasses the pool.
pub(super) const SMALL_REQUEST_BYTES_MAX: u32 = 64 * 1024;
/// Bytes per semaphore permit.
const UNIT_BYTES: u32 = 1024;

/// The request memory of one listener.
#[derive(Clone, Debug)]
pub(super) struct MemoryPool(Arc<Semaphore>);

/// Reserved memory, released on drop.
#[derive(Debug, Default)]
pub(super) struct MemoryReservation(Option<OwnedSemaphorePermit>);

impl MemoryPool {
    /// Creates a pool of `bytes` bytes.
    pub(super) fn new(bytes: u32) -> MemoryPool {
        let units = usize::try_from(bytes.div_ceil(UNIT_BYTES)).unwrap_or(usize::MAX);
        MemoryPool(Arc::new(Semaphore::new(units.min(Semaphore::MAX_PERMITS))))
    }

    /// Waits until `bytes` bytes are available and adds them to `reservation`.
    pub(super) async fn reserve(&self, bytes: u32, reservation: &mut MemoryReservation) {
        let permit = Arc::clone(&self.0).acquire_many_owned(bytes.div_ceil(UNIT_BYTES));
        let permit = permit.await.expect("the semaphore is never closed");
        match &mut reservation.0 {
            Some(reservation) => reservation.merge(permit),
            none => *none = Some(permit),
        }
    }
}
