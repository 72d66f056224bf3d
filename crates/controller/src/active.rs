//! Binds a [`Controller`] to one leader epoch: when it activates, and in which order it handles events.
//!
//! ```text
//!  requests, steps, time ─▶ ActiveController ── batches, response ─▶ DeferredQueue ⇄ log
//!                                  ▲────────────── committed offset ───────┘
//! ```
//!
//! The two are separate state machines, so that a slow decision does not delay the responses to earlier
//! ones. The server and the simulation both run them.

use std::time::Duration;

use kraft_bridge_metadata::authorizer::Requester;
use kraft_bridge_metadata::image::{MetadataImage, Replay};
use kraft_bridge_metadata::records::MetadataRecord;
use kraft_bridge_protocol::batch::BatchBuilder;
use kraft_bridge_protocol::rpc::AnyRequest;
use kraft_bridge_protocol::{Epoch, Now, Offset};

use crate::{Activation, ActivationError, Controller, ControllerSettings, Decision, QuorumMembers};

/// The inputs of an activation that are the same in every epoch.
#[derive(Clone, Debug)]
pub struct ControllerConfig {
    /// The controller settings.
    pub settings: ControllerSettings,
    /// The records to write to an empty log.
    pub bootstrap: Vec<MetadataRecord>,
}

/// An epoch in which this node is the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Leadership {
    /// The leader epoch.
    pub epoch: Epoch,
    /// Offset of the epoch's first record.
    pub start: Offset,
}

/// The controller of one leader epoch. It must be dropped when the epoch ends.
pub struct ActiveController {
    epoch: Epoch,
    controller: Controller,
}

impl ActiveController {
    /// Activates a controller on the committed records in `replay`, which end at `end` (exclusive). Returns
    /// `None` until they include the epoch's first record, and thereby all earlier epochs.
    ///
    /// # Errors
    ///
    /// [`ActivationError`]. The node must resign.
    pub fn activate(
        config: &ControllerConfig,
        Leadership { epoch, start }: Leadership,
        (replay, end): (&Replay, Offset),
        now: Duration,
        seed: u64,
    ) -> Result<Option<Activation<ActiveController>>, ActivationError> {
        if end <= start {
            return Ok(None);
        }
        let Activation {
            controller,
            batches,
            aborts_transaction,
            bootstraps,
        } = Controller::activate(config.settings.clone(), replay, end, &config.bootstrap, now, seed)?;
        Ok(Some(Activation {
            controller: ActiveController { epoch, controller },
            batches,
            aborts_transaction,
            bootstraps,
        }))
    }

    /// Returns the leader epoch.
    pub fn epoch(&self) -> Epoch {
        self.epoch
    }

    /// Returns the image, including uncommitted changes.
    pub fn image(&self) -> &MetadataImage {
        self.controller.image()
    }

    /// Returns the time at which [`ActiveController::tick`] is next due.
    pub fn deadline(&self) -> Duration {
        self.controller.deadline()
    }

    /// Returns true if a tick at time `arrived` must precede a request that arrived then, so that a busy
    /// queue cannot starve the timers. Later timers wait, since timely heartbeats may still be queued.
    pub fn is_overdue(&self, arrived: Duration) -> bool {
        self.deadline() < arrived
    }

    /// Updates the quorum membership.
    pub fn set_quorum(&mut self, quorum: QuorumMembers) {
        self.controller.set_quorum(quorum);
    }

    /// Runs the timers that are due; see [`Controller::tick`].
    pub fn tick(&mut self, now: Now) -> Vec<BatchBuilder> {
        self.controller.tick(now)
    }

    /// Handles a request; see [`Controller::handle`]. `committed` is the deferred queue's committed offset.
    pub fn handle(
        &mut self,
        committed: Offset,
        now: Now,
        requester: &dyn Requester,
        version: i16,
        request: &AnyRequest,
    ) -> Option<Decision> {
        self.controller.advance_log_end(committed);
        self.controller.handle(now, requester, version, request)
    }

    /// Runs an operation that is not a request, such as a migration step. Returns `None` if the operation is
    /// valid only in an `epoch` other than this controller's.
    pub fn run<T>(
        &mut self,
        committed: Offset,
        epoch: Option<Epoch>,
        operation: impl FnOnce(&mut Controller) -> T,
    ) -> Option<T> {
        self.controller.advance_log_end(committed);
        let is_current = epoch.is_none_or(|epoch| epoch == self.epoch);
        is_current.then(|| operation(&mut self.controller))
    }
}

#[cfg(test)]
mod tests {
    use kraft_bridge_metadata::image::METADATA_VERSION;
    use kraft_bridge_metadata::records::FeatureLevelRecord;
    use kraft_bridge_protocol::NodeId;

    use super::*;

    /// Activates a controller in epoch 3, which starts at offset 10, on an empty image.
    fn activate(replayed: Offset) -> Option<Activation<ActiveController>> {
        let level = FeatureLevelRecord {
            name: METADATA_VERSION.to_owned(),
            feature_level: 21,
            ..Default::default()
        };
        let config = ControllerConfig {
            settings: ControllerSettings::new(NodeId(1), "cluster"),
            bootstrap: vec![level.into()],
        };
        let leadership = Leadership {
            epoch: Epoch(3),
            start: Offset(10),
        };
        ActiveController::activate(
            &config,
            leadership,
            (&Replay::default(), replayed),
            Duration::ZERO,
            7,
        )
        .unwrap()
    }

    #[test]
    fn activation_waits_for_the_first_record_of_the_epoch() {
        assert!(activate(Offset(10)).is_none());
        let activation = activate(Offset(11)).unwrap();
        assert!(activation.bootstraps && !activation.batches.is_empty());
    }

    #[test]
    fn operation_for_another_epoch_does_not_run() {
        let mut active = activate(Offset(11)).unwrap().controller;
        let ran = [None, Some(Epoch(3)), Some(Epoch(2))].map(|epoch| active.run(Offset(11), epoch, |_| ()));
        assert_eq!(ran, [Some(()), Some(()), None]);
    }

    #[test]
    fn only_timers_due_before_a_request_precede_it() {
        let active = activate(Offset(11)).unwrap().controller;
        assert!(!active.is_overdue(active.deadline()));
        assert!(active.is_overdue(active.deadline() + Duration::from_nanos(1)));
    }
}
