//! Property tests that compare the log with a model under arbitrary operations.

use kraft_bridge_protocol::Offset;
use proptest::prelude::*;

use super::support::{LogFixture, append, batch, batches, bytes};
use crate::log::{CrashOutcome, Log, MemoryDisk};

/// An operation on the log.
#[derive(Clone, Debug)]
enum Event {
    /// Appends `records` records of `length` bytes, in the current or the next epoch.
    Append {
        records: usize,
        length: usize,
        next_epoch: bool,
    },
    /// Truncates at this percentage of the log.
    Truncate(i64),
    Flush,
    /// Kills and restarts the process.
    Reopen,
    /// Simulates a power failure with this outcome.
    Crash(CrashOutcome),
    Read {
        from: i64,
        bytes_max: usize,
    },
}

fn any_event() -> impl Strategy<Value = Event> {
    prop_oneof![
        4 => (1..6usize, 1..200usize, any::<bool>())
            .prop_map(|(records, length, next_epoch)| Event::Append { records, length, next_epoch }),
        1 => (0..100i64).prop_map(Event::Truncate),
        1 => Just(Event::Flush),
        1 => Just(Event::Reopen),
        1 => proptest::sample::select(&CrashOutcome::ALL[..]).prop_map(Event::Crash),
        2 => (0..100i64, 1..600usize).prop_map(|(from, bytes_max)| Event::Read { from, bytes_max }),
    ]
}

/// The expected content of the log.
#[derive(Default)]
struct Model {
    epoch: i32,
    /// End offset and bytes of each batch.
    batches: Vec<(Offset, Vec<u8>)>,
}

impl Model {
    fn end(&self) -> Offset {
        self.batches.last().map_or(Offset(0), |(end, _)| *end)
    }

    fn bytes(&self) -> Vec<u8> {
        self.batches.iter().flat_map(|(_, bytes)| bytes.clone()).collect()
    }

    fn append(&mut self, log: &mut Log, values: &[&str]) {
        let base = log.end().offset;
        append(log, self.epoch, values);
        let end = log.end().offset;
        let stored = log.read(base, end, 1).unwrap();
        assert_eq!(stored.len(), batch(values).length());
        self.batches.push((end, stored));
    }

    fn truncate(&mut self, log: &mut Log, end: Offset) {
        self.batches.retain(|(batch_end, _)| *batch_end <= end);
        assert_eq!(log.truncate(end).unwrap(), self.end());
    }

    /// Checks that the recovered log is a prefix with all durable records, and updates the model.
    fn recover(&mut self, log: &Log, durable_end: Offset) {
        let end = log.end().offset;
        assert!(end >= durable_end && end <= self.end());
        self.batches.retain(|(batch_end, _)| *batch_end <= end);
        assert_eq!(bytes(log), self.bytes());
    }

    fn read(&self, log: &Log, from: Offset, bytes_max: usize) {
        let read = log.read(from, self.end(), bytes_max).unwrap();
        let expected: Vec<u8> = self
            .batches
            .iter()
            .filter(|(end, _)| *end > from)
            .flat_map(|(_, bytes)| bytes.clone())
            .collect();
        assert!(expected.starts_with(&read));
        assert_eq!(read.is_empty(), expected.is_empty());
        assert!(read.len() <= bytes_max || batches(&read).len() == 1);
    }
}

proptest! {
    #[test]
    fn log_matches_model(events in proptest::collection::vec(any_event(), 1..40)) {
        let mut disk = MemoryDisk::default();
        let mut log = LogFixture::new(&disk).log();
        let mut model = Model { epoch: 1, ..Model::default() };
        for event in events {
            let part = |percent| Offset(model.end().0 * percent / 100);
            match event {
                Event::Append { records, length, next_epoch } => {
                    model.epoch += i32::from(next_epoch);
                    let value = "x".repeat(length);
                    model.append(&mut log, &vec![value.as_str(); records]);
                }
                Event::Truncate(percent) => { let end = part(percent); model.truncate(&mut log, end) }
                Event::Flush => prop_assert_eq!(log.flush().unwrap(), model.end()),
                Event::Reopen => log = LogFixture::new(&disk).log(),
                Event::Crash(outcome) => {
                    disk = disk.after_crash(outcome);
                    let durable_end = log.durable_end();
                    log = LogFixture::new(&disk).log();
                    model.recover(&log, durable_end);
                }
                Event::Read { from, bytes_max } => model.read(&log, part(from), bytes_max),
            }
            prop_assert_eq!(log.end().offset, model.end());
        }
        prop_assert_eq!(bytes(&log), model.bytes());
        let epochs = log.outline().epochs;
        prop_assert_eq!(LogFixture::new(&disk).log().outline().epochs, epochs);
    }

    #[test]
    fn garbage_segment_opens_as_empty_log(bytes in proptest::collection::vec(any::<u8>(), 0..300)) {
        let fixture = LogFixture::new(&MemoryDisk::default());
        fixture.write_file("00000000000000000000.log", &bytes);
        fixture.write_file("00000000000000000000.index", &bytes);
        prop_assert_eq!(fixture.log().end().offset, Offset(0));
    }

    #[test]
    fn fetched_garbage_is_rejected(bytes in proptest::collection::vec(any::<u8>(), 1..300)) {
        let fixture = LogFixture::new(&MemoryDisk::default());
        prop_assert!(fixture.log().append_fetched(&bytes).is_err());
    }
}
