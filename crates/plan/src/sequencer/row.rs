//! The columns of the step table.

/// The properties of a step.
#[derive(Clone, Copy, Debug, Default)]
pub struct Row {
    /// The title in the progress output and the runbook. `RELEASE` is replaced with the target release, and
    /// `PROGRAM` with the software that the step starts.
    pub(crate) title: &'static str,
    /// The text after the title in the runbook, which lists only the steps of a migration and its rollback.
    pub(crate) details: &'static str,
    /// True if the step changes nothing.
    pub is_check: bool,
    pub(super) is_retried: bool,
    /// The capture that a task receives.
    pub capture: Option<Capture>,
}

/// A capture of ZooKeeper, as the input of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capture {
    /// The capture from after the shutdown of an offline migration.
    Stored,
    /// A new capture.
    Live,
    /// A new capture in an online migration, and otherwise none.
    LiveIfOnline,
}

/// Declares a step that changes the cluster. It must be safe to repeat after an interruption.
pub(super) fn change(title: &'static str) -> Row {
    Row {
        title,
        ..Row::default()
    }
}

/// Declares a step that changes nothing. A dry run executes it, and a resumed run repeats it.
pub(super) fn check(title: &'static str) -> Row {
    Row {
        is_check: true,
        ..change(title)
    }
}

impl Row {
    pub(super) fn details(self, details: &'static str) -> Row {
        Row { details, ..self }
    }

    pub(super) fn reads(mut self, capture: Capture) -> Row {
        self.capture = Some(capture);
        self
    }

    /// Marks a step that can fail for a transient reason, such as an election or a pending parity check.
    pub(super) fn retried(mut self) -> Row {
        self.is_retried = true;
        self
    }
}
