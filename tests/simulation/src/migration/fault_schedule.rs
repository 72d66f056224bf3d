//! Faults for requests to ZooKeeper and brokers, and for their senders: either random or scripted at specific
//! points.

use std::time::Duration;

use super::ensemble::RequestOutcome;
use crate::random::Random;

/// Determines which requests fail and how.
#[derive(Debug)]
pub(super) enum FaultSchedule {
    /// Only the listed faults occur.
    Scripted {
        /// The fault points passed so far.
        points: Vec<FaultPoint>,
        /// The faults, each with the index of its point.
        faults: Vec<(usize, PointFault)>,
    },
    /// Faults occur at random.
    Random(FaultRates),
}

/// A point at which a fault can be injected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FaultPoint {
    /// A read request.
    Read,
    /// A write request.
    Write,
    /// A commit.
    Commit,
}

/// A scripted fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PointFault {
    /// Whether the request is executed.
    pub(super) is_executed: bool,
    /// Whether the node crashes. Otherwise only its connection breaks.
    pub(super) crashes: bool,
    /// The delay after which an unexecuted write still arrives; `None` if it never does.
    pub(super) late_delay: Option<Duration>,
}

/// Random fault parameters. Loss rates are in permille.
#[derive(Clone, Debug)]
pub(super) struct FaultRates {
    pub(super) delay_millis_max: u64,
    pub(super) responses_lost: u64,
    pub(super) requests_lost: u64,
    /// Simulation time until which ZooKeeper is down.
    pub(super) down_until: Duration,
}

impl FaultRates {
    fn outcome(&self, random: &mut Random) -> RequestOutcome {
        match random.between(0, 999) {
            number if number < self.responses_lost => RequestOutcome::ResponseLost,
            number if number < self.responses_lost + self.requests_lost => RequestOutcome::Lost,
            _ => RequestOutcome::Delivered,
        }
    }
}

/// The fixed message delay in a scripted schedule.
const SCRIPTED_DELAY: Duration = Duration::from_millis(1);

impl FaultSchedule {
    /// Creates a schedule with only the given faults.
    pub(super) fn scripted(faults: Vec<(usize, PointFault)>) -> FaultSchedule {
        let points = Vec::new();
        FaultSchedule::Scripted { points, faults }
    }

    /// Returns the fault points passed so far. Empty for a random schedule.
    pub(super) fn points(&self) -> &[FaultPoint] {
        match self {
            FaultSchedule::Scripted { points, .. } => points,
            FaultSchedule::Random(_) => &[],
        }
    }

    pub(super) fn delay(&self, random: &mut Random) -> Duration {
        match self {
            FaultSchedule::Scripted { .. } => SCRIPTED_DELAY,
            FaultSchedule::Random(rates) => random.skewed_millis(rates.delay_millis_max),
        }
    }

    /// Records a fault point and returns the fault scripted for it, if any.
    fn fault_at(&mut self, point: FaultPoint) -> Option<PointFault> {
        let FaultSchedule::Scripted { points, faults } = self else {
            return None;
        };
        let scripted = faults.iter().find(|(index, _)| *index == points.len());
        points.push(point);
        scripted.map(|(_, fault)| *fault)
    }

    /// Returns the outcome of a ZooKeeper request, and whether the requesting node crashes.
    pub(super) fn zk_request_outcome(
        &mut self,
        is_write: bool,
        now: Duration,
        random: &mut Random,
    ) -> (RequestOutcome, bool) {
        if let FaultSchedule::Random(rates) = self {
            let outcome = rates.outcome(random);
            return (
                if now < rates.down_until {
                    RequestOutcome::Lost
                } else {
                    outcome
                },
                false,
            );
        }
        match self.fault_at(if is_write {
            FaultPoint::Write
        } else {
            FaultPoint::Read
        }) {
            None => (RequestOutcome::Delivered, false),
            Some(fault) if fault.is_executed => (RequestOutcome::ResponseLost, fault.crashes),
            Some(fault) => (RequestOutcome::Lost, fault.crashes),
        }
    }

    /// Returns the outcome of a control request.
    pub(super) fn control_request_outcome(&self, random: &mut Random) -> RequestOutcome {
        match self {
            FaultSchedule::Scripted { .. } => RequestOutcome::Delivered,
            FaultSchedule::Random(rates) => rates.outcome(random),
        }
    }

    /// Returns true if the leader crashes after the current commit.
    pub(super) fn crashes_at_commit(&mut self) -> bool {
        self.fault_at(FaultPoint::Commit).is_some()
    }

    /// Returns the delay after which a write from a broken connection arrives, or `None` if it never does.
    pub(super) fn late_delay(&self, random: &mut Random) -> Option<Duration> {
        match self {
            FaultSchedule::Scripted { faults, .. } => faults.first()?.1.late_delay,
            FaultSchedule::Random(_) => random.chance(500).then(|| random.skewed_millis(4000)),
        }
    }
}
