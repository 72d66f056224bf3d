//! Which of the changes that a watch tells of are this process's own.
//!
//! A watch tells of every change, and tells each once. So whoever knows how often it has written a znode itself knows whether
//! somebody else has, too, and need not read back what it wrote.

use std::collections::{BTreeMap, BTreeSet};

/// What this process has written since others' changes were looked for.
#[derive(Debug, Default)]
pub struct OwnWrites {
    /// A path for each write, in their order.
    written: Vec<String>,
    /// Whether some of that may not be told any more.
    has_missed: bool,
}

impl OwnWrites {
    /// Notes a write that has succeeded.
    pub fn wrote(&mut self, path: &str) {
        self.written.push(path.to_owned());
    }

    /// Changes are told anew from here on: of what is written by then, nobody knows whether it will be told.
    pub fn miss(&mut self) {
        self.written.clear();
        self.has_missed = true;
    }

    /// The paths that somebody else may have changed, given those of all changes that were told since the last time.
    pub fn others<'a>(&mut self, told: impl Iterator<Item = &'a str>) -> BTreeSet<String> {
        let mut written = std::mem::take(&mut self.written);
        if std::mem::take(&mut self.has_missed) {
            written.clear();
        }
        let mut untold = written.iter().map(String::as_str).peekable();
        // How much more often each was told than written. Changes are told in order, so that nearly all cancel out at once.
        let mut surplus: BTreeMap<&str, i64> = BTreeMap::new();
        for path in told {
            if untold.next_if_eq(&path).is_none() {
                *surplus.entry(path).or_default() += 1;
            }
        }
        untold.for_each(|path| *surplus.entry(path).or_default() -= 1);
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
    fn what_only_this_process_has_written_need_not_be_read() {
        let mut own = OwnWrites::default();
        own.wrote("/a");
        own.wrote("/b");
        assert_eq!(
            own.others(["/a", "/b", "/b"].into_iter()),
            ["/b".to_owned()].into()
        );
    }

    #[test]
    fn nothing_counts_as_own_that_may_have_been_written_before_changes_were_told() {
        let mut own = OwnWrites::default();
        own.miss();
        own.wrote("/a");
        assert_eq!(own.others(["/a"].into_iter()), ["/a".to_owned()].into());
        own.wrote("/a");
        assert_eq!(own.others(["/a"].into_iter()), BTreeSet::new());
    }

    #[derive(Clone, Copy, Debug)]
    enum Event {
        /// This process writes a znode, and has no answer yet.
        Write(usize),
        /// It has all answers.
        Answers,
        /// Somebody else writes a znode.
        Other(usize),
        /// The next step of reading what has changed.
        Read,
        /// All that has changed is read, and nothing else goes on.
        Check,
        /// The connection is lost that changes are told on.
        Cut,
    }

    fn events() -> impl Strategy<Value = Vec<Event>> {
        let event = prop_oneof![
            4 => (0..PATHS.len()).prop_map(Event::Write),
            1 => Just(Event::Answers),
            3 => (0..PATHS.len()).prop_map(Event::Other),
            12 => Just(Event::Read),
            4 => Just(Event::Check),
            1 => Just(Event::Cut),
        ];
        vec(event, 0..500)
    }

    const PATHS: [&str; 2] = ["/a", "/b"];

    /// What reading has come to.
    #[derive(Default)]
    enum Reading {
        #[default]
        Rests,
        Begun,
        /// These are to be read.
        Told(BTreeSet<String>),
        /// This was read.
        Has(BTreeMap<String, u32>),
    }

    /// Somebody who writes znodes that others write, too, and knows what they hold. Each write makes a new number. Nothing is on its
    /// way when reading begins, and when what was read is taken in.
    #[derive(Default)]
    struct World {
        writes: u32,
        znodes: BTreeMap<String, u32>,
        known: BTreeMap<String, u32>,
        unanswered: Vec<(String, u32)>,
        written: Vec<String>,
        in_doubt: BTreeSet<String>,
        /// `None` once the connection is lost.
        told: Option<Vec<String>>,
        own: OwnWrites,
        reading: Reading,
    }

    impl World {
        fn write(&mut self, path: &str) -> u32 {
            self.writes += 1;
            self.znodes.insert(path.to_owned(), self.writes);
            self.told.iter_mut().for_each(|told| told.push(path.to_owned()));
            self.writes
        }

        fn answer(&mut self) {
            for (path, write) in std::mem::take(&mut self.unanswered) {
                self.known.insert(path.clone(), write);
                self.written.push(path);
            }
        }

        fn read(&mut self) {
            self.reading = match std::mem::take(&mut self.reading) {
                Reading::Rests => {
                    self.answer();
                    let written = std::mem::take(&mut self.written);
                    written.iter().for_each(|path| self.own.wrote(path));
                    Reading::Begun
                }
                Reading::Begun => Reading::Told(match &mut self.told {
                    Some(told) => {
                        let told = std::mem::take(told);
                        let others = self.own.others(told.iter().map(String::as_str));
                        &others | &std::mem::take(&mut self.in_doubt)
                    }
                    None => {
                        self.told = Some(Vec::new());
                        self.own.miss();
                        PATHS.map(str::to_owned).into()
                    }
                }),
                Reading::Told(paths) => {
                    let read = |path: String| Some((path.clone(), *self.znodes.get(&path)?));
                    Reading::Has(paths.into_iter().filter_map(read).collect())
                }
                Reading::Has(read) => {
                    self.answer();
                    for (path, write) in read {
                        if self.written.contains(&path) {
                            self.in_doubt.insert(path);
                        } else {
                            self.known.insert(path, write);
                        }
                    }
                    Reading::Rests
                }
            };
        }

        fn finish(&mut self) {
            while !matches!(self.reading, Reading::Rests) {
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
        fn whatever_others_write_is_known_in_the_end(events in events()) {
            let mut world = World::default();
            for event in events {
                match event {
                    Event::Write(at) => {
                        let write = world.write(PATHS[at]);
                        world.unanswered.push((PATHS[at].to_owned(), write));
                    }
                    Event::Answers => world.answer(),
                    Event::Other(at) => drop(world.write(PATHS[at])),
                    Event::Read => world.read(),
                    Event::Check => world.check(),
                    Event::Cut => world.told = None,
                }
            }
            world.check();
        }
    }
}
