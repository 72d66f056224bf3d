//! What befalls requests to ZooKeeper and to brokers, and those who make them: by chance, or one thing at one point.

use std::time::Duration;

use super::ensemble::Fate;
use crate::random::Random;

/// How things go.
#[derive(Debug)]
pub(super) enum Weather {
    /// Nothing goes wrong but these things.
    Fair {
        /// Where something could have.
        points: Vec<Point>,
        /// Each with the number of its point.
        troubles: Vec<(usize, Trouble)>,
    },
    /// Anything may happen.
    Foul(Foul),
}

/// Where something can go wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Point {
    /// A request that reads.
    Read,
    /// A request that writes.
    Write,
    /// Records that have just been committed.
    Commit,
}

/// One thing that goes wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Trouble {
    /// Whether what was asked is carried out.
    pub(super) is_in: bool,
    /// Whether the node crashes; otherwise its connection breaks.
    pub(super) crashes: bool,
    /// When a write that was not carried out comes in after all.
    pub(super) lateness: Option<Duration>,
}

/// How often what goes wrong, of a thousand, and for how long.
#[derive(Clone, Debug)]
pub(super) struct Foul {
    pub(super) delay_millis_max: u64,
    pub(super) answers_lost: u64,
    pub(super) requests_lost: u64,
    /// Until when no server answers.
    pub(super) down_until: Duration,
}

impl Foul {
    fn fate(&self, random: &mut Random) -> Fate {
        match random.between(0, 999) {
            number if number < self.answers_lost => Fate::AnswerLost,
            number if number < self.answers_lost + self.requests_lost => Fate::Lost,
            _ => Fate::Answered,
        }
    }
}

/// How long everything takes in fair weather.
const FAIR_DELAY: Duration = Duration::from_millis(1);

impl Weather {
    /// Fair, but for these troubles.
    pub(super) fn fair(troubles: Vec<(usize, Trouble)>) -> Weather {
        let points = Vec::new();
        Weather::Fair { points, troubles }
    }

    /// Where something could have gone wrong so far, if that was counted.
    pub(super) fn points(&self) -> &[Point] {
        match self {
            Weather::Fair { points, .. } => points,
            Weather::Foul(_) => &[],
        }
    }

    pub(super) fn delay(&self, random: &mut Random) -> Duration {
        match self {
            Weather::Fair { .. } => FAIR_DELAY,
            Weather::Foul(foul) => random.skewed_millis(foul.delay_millis_max),
        }
    }

    /// The trouble that there is here, if there is one.
    fn trouble_at(&mut self, point: Point) -> Option<Trouble> {
        let Weather::Fair { points, troubles } = self else {
            return None;
        };
        let here = troubles.iter().find(|(at, _)| *at == points.len());
        points.push(point);
        here.map(|(_, trouble)| *trouble)
    }

    /// What becomes of a request, and whether the node crashes that made it.
    pub(super) fn of_request(&mut self, is_write: bool, now: Duration, random: &mut Random) -> (Fate, bool) {
        if let Weather::Foul(foul) = self {
            let fate = foul.fate(random);
            return (if now < foul.down_until { Fate::Lost } else { fate }, false);
        }
        match self.trouble_at(if is_write { Point::Write } else { Point::Read }) {
            None => (Fate::Answered, false),
            Some(trouble) if trouble.is_in => (Fate::AnswerLost, trouble.crashes),
            Some(trouble) => (Fate::Lost, trouble.crashes),
        }
    }

    /// What becomes of a request to a broker.
    pub(super) fn of_errand(&self, random: &mut Random) -> Fate {
        match self {
            Weather::Fair { .. } => Fate::Answered,
            Weather::Foul(foul) => foul.fate(random),
        }
    }

    /// Whether the leader crashes that has just committed something.
    pub(super) fn crashes_at_commit(&mut self) -> bool {
        self.trouble_at(Point::Commit).is_some()
    }

    /// After how long a write comes in whose connection broke before; never, mostly.
    pub(super) fn lateness(&self, random: &mut Random) -> Option<Duration> {
        match self {
            Weather::Fair { troubles, .. } => troubles.first()?.1.lateness,
            Weather::Foul(_) => random.chance(500).then(|| random.skewed_millis(4000)),
        }
    }
}
