//! How many connections a listener bears with, in all and from one address.
//!
//! Where there is no place left, whoever has waited longest without logging in makes way for who comes: callers that never log in
//! keep nobody out.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::oneshot;

/// The places of one listener.
#[derive(Debug)]
pub(super) struct Places {
    in_all_max: usize,
    per_address_max: usize,
    taken: Mutex<Taken>,
}

#[derive(Debug, Default)]
struct Taken {
    in_all: usize,
    by_address: BTreeMap<IpAddr, usize>,
    /// Callers that have not logged in, in the order in which they came.
    strangers: BTreeMap<u64, Stranger>,
    /// How many places were ever taken.
    ever: u64,
}

#[derive(Debug)]
struct Stranger {
    address: IpAddr,
    /// Tells it to make way when this is dropped.
    _stays: oneshot::Sender<()>,
}

/// A place, until it is dropped.
#[derive(Debug)]
pub(super) struct Place {
    places: Arc<Places>,
    address: IpAddr,
    number: u64,
    makes_way: oneshot::Receiver<()>,
}

/// Why there is no place.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Full {
    #[error(
        "{0} connections are open (max.connections, or this listener's share of half of what ulimit -n allows)"
    )]
    InAll(usize),
    #[error("{0} connections are open from this address (max.connections.per.ip)")]
    ForAddress(usize),
}

impl Places {
    pub(super) fn new(in_all_max: usize, per_address_max: usize) -> Arc<Places> {
        Arc::new(Places {
            in_all_max,
            per_address_max,
            taken: Mutex::default(),
        })
    }

    /// Takes a place for a connection from this address.
    ///
    /// # Errors
    ///
    /// [`Full`] if there is none, and nobody to make way.
    pub(super) fn take(self: &Arc<Places>, address: IpAddr) -> Result<Place, Full> {
        let mut taken = self.taken();
        let of_address = taken.by_address.get(&address).copied().unwrap_or(0);
        // Whoever makes way has its place until it has gone.
        if of_address >= self.per_address_max {
            let first = taken.first_stranger(|stranger| stranger.address == address);
            drop(first.ok_or(Full::ForAddress(of_address))?);
        } else if taken.in_all >= self.in_all_max {
            let first = taken.first_stranger(|_| true);
            drop(first.ok_or(Full::InAll(taken.in_all))?);
        }
        taken.in_all += 1;
        taken.by_address.insert(address, of_address + 1);
        taken.ever += 1;
        let (_stays, makes_way) = oneshot::channel();
        let number = taken.ever;
        taken.strangers.insert(number, Stranger { address, _stays });
        Ok(Place {
            places: Arc::clone(self),
            address,
            number,
            makes_way,
        })
    }

    fn taken(&self) -> MutexGuard<'_, Taken> {
        self.taken.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Taken {
    /// Takes the first of these strangers out, which makes way as soon as this is dropped.
    fn first_stranger(&mut self, is_one: impl Fn(&Stranger) -> bool) -> Option<Stranger> {
        let (&first, _) = self.strangers.iter().find(|(_, stranger)| is_one(stranger))?;
        self.strangers.remove(&first)
    }

    fn give_back(&mut self, address: IpAddr) {
        self.in_all -= 1;
        match self.by_address.get_mut(&address) {
            Some(count) if *count > 1 => *count -= 1,
            _ => drop(self.by_address.remove(&address)),
        }
    }
}

impl Place {
    /// Returns when another caller needs the place.
    pub(super) async fn is_needed(&mut self) {
        // Nothing is ever sent.
        drop((&mut self.makes_way).await);
    }

    /// Leaves the place to its caller, who has logged in, for as long as it stays.
    pub(super) fn keep(&self) {
        self.places.taken().strangers.remove(&self.number);
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut taken = self.places.taken();
        taken.strangers.remove(&self.number);
        taken.give_back(self.address);
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot::error::TryRecvError;

    use super::*;

    fn address(last: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, last])
    }

    fn kept(places: &Arc<Places>, last: u8) -> Place {
        let place = places.take(address(last)).unwrap();
        place.keep();
        place
    }

    fn makes_way(place: &mut Place) -> bool {
        place.makes_way.try_recv() == Err(TryRecvError::Closed)
    }

    #[test]
    fn a_place_is_free_again_when_its_connection_ends() {
        let places = Places::new(3, 2);
        let first = kept(&places, 1);
        let _second = kept(&places, 1);
        assert_eq!(places.take(address(1)).unwrap_err(), Full::ForAddress(2));
        let _third = kept(&places, 2);
        assert_eq!(places.take(address(3)).unwrap_err(), Full::InAll(3));

        drop(first);
        let _again = kept(&places, 1);
        assert_eq!(places.take(address(3)).unwrap_err(), Full::InAll(3));
    }

    #[test]
    fn whoever_has_not_logged_in_for_longest_makes_way() {
        let places = Places::new(4, 3);
        let _kept = kept(&places, 1);
        let mut strangers = [2, 1, 1].map(|last| places.take(address(last)).unwrap());

        let of_same_address = places.take(address(1)).unwrap();
        assert_eq!(strangers.each_mut().map(makes_way), [false, true, false]);

        drop(of_same_address);
        let _of_another = places.take(address(3)).unwrap();
        assert_eq!(strangers.each_mut().map(makes_way), [true, true, false]);
    }

    #[test]
    fn nothing_is_remembered_of_connections_that_have_ended() {
        let places = Places::new(10, 10);
        drop(
            (0..9)
                .map(|last| places.take(address(last)).unwrap())
                .collect::<Vec<_>>(),
        );
        let taken = places.taken();
        assert!(taken.by_address.is_empty() && taken.strangers.is_empty());
    }
}
