//! A listener's connection limits, in total and per IP address.
//!
//! At a limit, a new connection evicts the oldest unauthenticated one, so clients that never authenticate
//! cannot lock others out.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::oneshot;

/// The connection limits and counts of one listener.
#[derive(Debug)]
pub(super) struct ConnectionQuotas {
    total_max: usize,
    per_address_max: usize,
    usage: Mutex<Usage>,
}

#[derive(Debug, Default)]
struct Usage {
    total: usize,
    by_address: BTreeMap<IpAddr, usize>,
    /// Unauthenticated connections, oldest first.
    unauthenticated: BTreeMap<u64, Unauthenticated>,
    /// ID of the most recent slot.
    last_id: u64,
}

#[derive(Debug)]
struct Unauthenticated {
    address: IpAddr,
    /// Dropping this sender evicts the connection.
    _evict_tx: oneshot::Sender<()>,
}

/// A connection's slot, released on drop.
#[derive(Debug)]
pub(super) struct ConnectionSlot {
    quotas: Arc<ConnectionQuotas>,
    address: IpAddr,
    id: u64,
    evict_rx: oneshot::Receiver<()>,
}

/// The limit that prevents a new connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum ConnectionLimitError {
    #[error(
        "connection limit of {0} reached (max.connections, or this listener's share of half of ulimit -n)"
    )]
    Total(usize),
    #[error("connection limit of {0} reached for this address (max.connections.per.ip)")]
    PerAddress(usize),
}

impl ConnectionQuotas {
    pub(super) fn new(total_max: usize, per_address_max: usize) -> Arc<ConnectionQuotas> {
        Arc::new(ConnectionQuotas {
            total_max,
            per_address_max,
            usage: Mutex::default(),
        })
    }

    /// Acquires a slot for a connection from `address`.
    ///
    /// # Errors
    ///
    /// [`ConnectionLimitError`] if a limit is reached and no connection can be evicted.
    pub(super) fn acquire(
        self: &Arc<ConnectionQuotas>,
        address: IpAddr,
    ) -> Result<ConnectionSlot, ConnectionLimitError> {
        let mut usage = self.usage.lock();
        let address_count = usage.by_address.get(&address).copied().unwrap_or(0);
        // An evicted connection keeps its slot until it has closed.
        if address_count >= self.per_address_max {
            let oldest = usage.remove_oldest(|connection| connection.address == address);
            drop(oldest.ok_or(ConnectionLimitError::PerAddress(address_count))?);
        } else if usage.total >= self.total_max {
            let oldest = usage.remove_oldest(|_| true);
            drop(oldest.ok_or(ConnectionLimitError::Total(usage.total))?);
        }
        usage.total += 1;
        usage.by_address.insert(address, address_count + 1);
        usage.last_id += 1;
        let (_evict_tx, evict_rx) = oneshot::channel();
        let id = usage.last_id;
        usage
            .unauthenticated
            .insert(id, Unauthenticated { address, _evict_tx });
        Ok(ConnectionSlot {
            quotas: Arc::clone(self),
            address,
            id,
            evict_rx,
        })
    }
}

impl Usage {
    /// Removes the oldest matching unauthenticated connection. Dropping the result evicts it.
    fn remove_oldest(&mut self, predicate: impl Fn(&Unauthenticated) -> bool) -> Option<Unauthenticated> {
        let mut connections = self.unauthenticated.iter();
        let (&oldest, _) = connections.find(|(_, connection)| predicate(connection))?;
        self.unauthenticated.remove(&oldest)
    }

    fn release(&mut self, address: IpAddr) {
        self.total -= 1;
        match self.by_address.get_mut(&address) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.by_address.remove(&address)),
        }
    }
}

impl ConnectionSlot {
    /// Completes when the connection is evicted.
    pub(super) async fn evicted(&mut self) {
        // The channel signals only by closing.
        drop((&mut self.evict_rx).await);
    }

    /// Marks the connection as authenticated, which protects it from eviction.
    pub(super) fn mark_authenticated(&self) {
        self.quotas.usage.lock().unauthenticated.remove(&self.id);
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut usage = self.quotas.usage.lock();
        usage.unauthenticated.remove(&self.id);
        usage.release(self.address);
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, last])
    }

    fn authenticated_slot(quotas: &Arc<ConnectionQuotas>, last: u8) -> ConnectionSlot {
        let slot = quotas.acquire(address(last)).unwrap();
        slot.mark_authenticated();
        slot
    }

    fn is_evicted(slot: &mut ConnectionSlot) -> bool {
        slot.evict_rx.try_recv() == Err(TryRecvError::Closed)
    }

    #[test]
    fn slot_is_released_on_drop() {
        let quotas = ConnectionQuotas::new(3, 2);
        let first_slot = authenticated_slot(&quotas, 1);
        let _second = authenticated_slot(&quotas, 1);
        assert_eq!(
            quotas.acquire(address(1)).unwrap_err(),
            ConnectionLimitError::PerAddress(2)
        );
        let _third = authenticated_slot(&quotas, 2);
        assert_eq!(
            quotas.acquire(address(3)).unwrap_err(),
            ConnectionLimitError::Total(3)
        );

        drop(first_slot);
        let _again = authenticated_slot(&quotas, 1);
        assert_eq!(
            quotas.acquire(address(3)).unwrap_err(),
            ConnectionLimitError::Total(3)
        );
    }

    #[test]
    fn oldest_unauthenticated_connection_is_evicted() {
        let quotas = ConnectionQuotas::new(4, 3);
        let _authenticated = authenticated_slot(&quotas, 1);
        let mut unauthenticated = [2, 1, 1].map(|last| quotas.acquire(address(last)).unwrap());

        let same_address = quotas.acquire(address(1)).unwrap();
        assert_eq!(unauthenticated.each_mut().map(is_evicted), [false, true, false]);

        drop(same_address);
        let _other_address = quotas.acquire(address(3)).unwrap();
        assert_eq!(unauthenticated.each_mut().map(is_evicted), [true, true, false]);
    }

    #[test]
    fn closed_connections_leave_no_state() {
        let quotas = ConnectionQuotas::new(10, 10);
        drop(
            (0..9)
                .map(|last| quotas.acquire(address(last)).unwrap())
                .collect::<Vec<_>>(),
        );
        let usage = quotas.usage.lock();
        assert!(usage.by_address.is_empty() && usage.unauthenticated.is_empty());
    }
}
