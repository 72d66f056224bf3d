//! Rereads a set of paths in one request, and bisects it when the connection is lost.
//!
//! A single znode can cause the loss, if the server or a proxy cannot send its response. The request is
//! halved until that path is isolated. After [`LOSSES_MAX`] more losses, the znode is reported as unreadable.
//!
//! This module does no I/O; the session sends the requests.

use super::walk::{LOSSES_MAX, ReadResult, lost_reason};

/// The paths that remain to be read, and the results so far.
#[derive(Debug)]
pub(super) struct ChunkedRead<'a> {
    /// A stack of chunks; the next one is last.
    pending: Vec<&'a [String]>,
    /// Number of connection losses on the next chunk, if it is a single path.
    losses: u32,
    /// The results, in path order.
    results: Vec<ReadResult>,
}

impl<'a> ChunkedRead<'a> {
    /// Starts with all of `paths` in one chunk.
    pub(super) fn new(paths: &'a [String]) -> ChunkedRead<'a> {
        let pending = Vec::from_iter((!paths.is_empty()).then_some(paths));
        ChunkedRead {
            pending,
            losses: 0,
            results: Vec::with_capacity(paths.len()),
        }
    }

    /// Returns the next chunk to request, or `None` when all have been read.
    pub(super) fn next(&self) -> Option<&'a [String]> {
        self.pending.last().copied()
    }

    /// Records the results for the next chunk.
    pub(super) fn handle_results(&mut self, results: Vec<ReadResult>) {
        self.pending.pop();
        self.losses = 0;
        self.results.extend(results);
    }

    /// Handles a connection loss while reading the next chunk.
    pub(super) fn handle_loss(&mut self, problem: &str) {
        match self.next() {
            Some([_]) => {
                self.losses += 1;
                if self.losses >= LOSSES_MAX {
                    self.handle_results(vec![ReadResult::Unreadable(lost_reason(problem))]);
                }
            }
            Some(chunk) => {
                let (first, second) = chunk.split_at(chunk.len() / 2);
                self.pending.pop();
                self.pending.extend([second, first]);
            }
            None => {}
        }
    }

    /// Returns the results in path order.
    pub(super) fn finish(self) -> Vec<ReadResult> {
        self.results
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(count: usize) -> Vec<String> {
        (0..count).map(|number| format!("/{number}")).collect()
    }

    /// Reads `paths`, losing the connection on any chunk with `bad`. Returns results and the loss count.
    fn read(paths: &[String], bad: &str) -> (Vec<ReadResult>, u32) {
        let mut read_state = ChunkedRead::new(paths);
        let mut losses = 0;
        while let Some(chunk) = read_state.next() {
            if chunk.iter().any(|path| path == bad) {
                losses += 1;
                read_state.handle_loss("connection loss");
            } else {
                read_state.handle_results(vec![ReadResult::Missing; chunk.len()]);
            }
        }
        (read_state.finish(), losses)
    }

    #[test]
    fn failing_path_is_isolated_and_others_are_read_in_order() {
        let paths = paths(100);
        for bad in ["/0", "/57", "/99"] {
            let (results, losses) = read(&paths, bad);
            let unreadable = |result: &ReadResult| matches!(result, ReadResult::Unreadable(_));
            assert_eq!(results.len(), 100);
            assert_eq!(
                results.iter().position(unreadable),
                paths.iter().position(|path| path == bad)
            );
            assert!(losses <= 7 + LOSSES_MAX, "{losses}");
        }
    }

    #[test]
    fn without_losses_everything_is_read_at_once() {
        assert_eq!(read(&paths(3), "/none").1, 0);
        assert_eq!(read(&[], "/none").0, []);
    }
}
