//! Runs `verify --watch` and reads its output.

use std::io::BufReader;
use std::process::{Child, ChildStdout, Command, Stdio};

use jiff::Timestamp;
use serde_json::de::IoRead;
use serde_json::{Deserializer, StreamDeserializer, Value};

/// A running `verify --watch`, killed on drop.
pub(crate) struct VerifyWatch {
    child: Child,
    objects: StreamDeserializer<'static, IoRead<BufReader<ChildStdout>>, Value>,
    /// The latest report. A new one is printed whenever the differences change.
    pub(crate) report: Value,
}

impl VerifyWatch {
    /// Starts `verify` with one pass per second.
    pub(crate) fn start(verify: &mut Command) -> VerifyWatch {
        verify
            .args(["--watch", "--interval", "1s"])
            .stdout(Stdio::piped());
        let mut child = verify.spawn().unwrap();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        VerifyWatch {
            child,
            objects: Deserializer::from_reader(stdout).into_iter(),
            report: Value::Null,
        }
    }

    /// Waits for the current pass to end and returns its summary.
    pub(crate) fn end_of_pass(&mut self) -> Value {
        loop {
            let object = self.objects.next().expect("the watch is still running").unwrap();
            if object.get("kind").is_some() {
                return object;
            }
            self.report = object;
        }
    }

    /// Waits for the first pass that starts after this call and returns its summary.
    pub(crate) fn next_full_pass(&mut self) -> Value {
        self.next_full_pass_with(|_, _| ())
    }

    /// Like [`VerifyWatch::next_full_pass`], but calls `earlier` with the summary and report of each earlier
    /// unread pass.
    pub(crate) fn next_full_pass_with(&mut self, earlier: impl Fn(&Value, &Value)) -> Value {
        let now = Timestamp::now();
        loop {
            let pass = self.end_of_pass();
            // A failed pass has no time.
            let started = pass["time"]
                .as_str()
                .map(|time| time.parse::<Timestamp>().unwrap());
            if started > Some(now) {
                return pass;
            }
            earlier(&pass, &self.report);
        }
    }
}

impl Drop for VerifyWatch {
    fn drop(&mut self) {
        // The process may have exited already, and `drop` cannot return an error.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}
