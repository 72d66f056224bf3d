//! Distinguishes this process's own writes from other changes in a watch's events.
//!
//! A watch reports every change exactly once. Counting the own writes to a znode therefore shows whether
//! another client wrote it too, so own writes need not be read back.

use std::collections::{BTreeMap, BTreeSet};

/// This process's writes since the last check for changes by other clients.
#[derive(Debug, Default)]
pub struct OwnWrites {
    /// One path per write, in order.
    written: Vec<String>,
    /// True if events for some of these writes may have been lost.
    has_missed: bool,
}

impl OwnWrites {
    /// Records a successful write.
    pub fn record(&mut self, path: &str) {
        self.written.push(path.to_owned());
    }

    /// Records that the watch was reset, so events for writes up to the next check may be missing.
    pub fn reset(&mut self) {
        self.written.clear();
        self.has_missed = true;
    }

    /// Returns the paths that other clients may have changed, given all events since the last call.
    pub fn external_changes<'a>(&mut self, watched: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
        let mut written = std::mem::take(&mut self.written);
        if std::mem::take(&mut self.has_missed) {
            written.clear();
        }
        let mut unmatched = written.iter().map(String::as_str).peekable();
        // Events minus writes per path. Events arrive in order, so nearly all cancel out immediately.
        let mut surplus: BTreeMap<&str, i64> = BTreeMap::new();
        for path in watched {
            if unmatched.next_if_eq(&path).is_none() {
                *surplus.entry(path).or_default() += 1;
            }
        }
        unmatched.for_each(|path| *surplus.entry(path).or_default() -= 1);
        surplus.retain(|_, surplus| *surplus != 0);
        surplus.into_keys().map(str::to_owned).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn own_writes_are_not_external_changes() {
        let mut own = OwnWrites::default();
        own.record("/a");
        own.record("/b");
        assert_eq!(
            own.external_changes(["/a", "/b", "/b"].into_iter()),
            ["/b".to_owned()].into()
        );
    }

    #[test]
    fn writes_after_watch_reset_are_treated_as_external() {
        let mut own = OwnWrites::default();
        own.reset();
        own.record("/a");
        assert_eq!(own.external_changes(["/a"].into_iter()), ["/a".to_owned()].into());
        own.record("/a");
        assert_eq!(own.external_changes(["/a"].into_iter()), BTreeSet::new());
    }

    #[derive(Clone, Copy, Debug)]
    enum Event {
        /// This process writes a znode; the response is still outstanding.
        Write(usize),
        /// All outstanding responses arrive.
        Responses,
        /// Another client writes a znode.
        Other(usize),
        /// The read of changes advances by one step.
        Read,
        /// All changes are read without concurrent activity.
        Check,
        /// The watch's connection is lost.
        Disconnect,
    }

    fn events() -> impl Strategy<Value = Vec<Event>> {
        let event = prop_oneof![
            4 => (0..PATHS.len()).prop_map(Event::Write),
            1 => Just(Event::Responses),
            3 => (0..PATHS.len()).prop_map(Event::Other),
            12 => Just(Event::Read),
            4 => Just(Event::Check),
            1 => Just(Event::Disconnect),
        ];
        vec(event, 0..500)
    }

    const PATHS: [&str; 2] = ["/a", "/b"];

    /// The state of the current read.
    #[derive(Default)]
    enum ReadState {
        #[default]
        Idle,
        Started,
        /// These paths must be read.
        Listed(BTreeSet<String>),
        /// The values that were read.
        Loaded(BTreeMap<String, u32>),
    }

    /// A client that caches znodes that other clients also write. Each write stores a new number. No write is
    /// in flight when a read starts or when its result is applied.
    #[derive(Default)]
    struct Model {
        writes: u32,
        znodes: BTreeMap<String, u32>,
        known: BTreeMap<String, u32>,
        in_flight: Vec<(String, u32)>,
        written: Vec<String>,
        reread: BTreeSet<String>,
        /// `None` once the connection is lost.
        watched: Option<Vec<String>>,
        own: OwnWrites,
        reading: ReadState,
    }

    impl Model {
        fn write(&mut self, path: &str) -> u32 {
            self.writes += 1;
            self.znodes.insert(path.to_owned(), self.writes);
            self.watched
                .iter_mut()
                .for_each(|watched| watched.push(path.to_owned()));
            self.writes
        }

        fn receive_responses(&mut self) {
            for (path, write) in std::mem::take(&mut self.in_flight) {
                self.known.insert(path.clone(), write);
                self.written.push(path);
            }
        }

        fn read(&mut self) {
            self.reading = match std::mem::take(&mut self.reading) {
                ReadState::Idle => {
                    self.receive_responses();
                    let written = std::mem::take(&mut self.written);
                    written.iter().for_each(|path| self.own.record(path));
                    ReadState::Started
                }
                ReadState::Started => ReadState::Listed(match &mut self.watched {
                    Some(watched) => {
                        let watched = std::mem::take(watched);
                        let others = self.own.external_changes(watched.iter().map(String::as_str));
                        &others | &std::mem::take(&mut self.reread)
                    }
                    None => {
                        self.watched = Some(Vec::new());
                        self.own.reset();
                        PATHS.map(str::to_owned).into()
                    }
                }),
                ReadState::Listed(paths) => {
                    let read = |path: String| Some((path.clone(), *self.znodes.get(&path)?));
                    ReadState::Loaded(paths.into_iter().filter_map(read).collect())
                }
                ReadState::Loaded(read) => {
                    self.receive_responses();
                    for (path, write) in read {
                        if self.written.contains(&path) {
                            self.reread.insert(path);
                        } else {
                            self.known.insert(path, write);
                        }
                    }
                    ReadState::Idle
                }
            };
        }

        fn finish(&mut self) {
            while !matches!(self.reading, ReadState::Idle) {
                self.read();
            }
        }

        fn check(&mut self) {
            self.finish();
            self.read();
            self.finish();
            assert_eq!(self.known, self.znodes);
        }
    }

    proptest! {
        #[test]
        fn external_writes_eventually_reach_cache(events in events()) {
            let mut model = Model::default();
            for event in events {
                match event {
                    Event::Write(at) => {
                        let write = model.write(PATHS[at]);
                        model.in_flight.push((PATHS[at].to_owned(), write));
                    }
                    Event::Responses => model.receive_responses(),
                    Event::Other(at) => drop(model.write(PATHS[at])),
                    Event::Read => model.read(),
                    Event::Check => model.check(),
                    Event::Disconnect => model.watched = None,
                }
            }
            model.check();
        }
    }
}
