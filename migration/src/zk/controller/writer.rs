//! Units on their way into the ensemble, by a controller that has the role.

use std::collections::VecDeque;

use kraft_bridge_protocol::OffsetAndEpoch;

use super::answers::{Answer, Tally};
use super::error::WriteError;
use super::multi::Multi;
use super::packing::{bytes, pack};
use super::role::{Guard, Leader, Read};
use super::{Attempts, ControllerSession, Ensemble, Reached};
use crate::legacy::MigrationZnode;
use crate::znode::Unit;

/// Multis that are under way at once.
const IN_FLIGHT: usize = 8;
/// Longest request that a server takes by default (`jute.maxbuffer`).
const REQUEST_BYTES: usize = 1024 * 1024;

/// The role as this controller left it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hold {
    pub(super) leader: Leader,
    pub(super) controller_epoch: Read<i32>,
    pub(super) migration: Read<MigrationZnode>,
}

/// Units of one multi, and what `/migration` says when they are in.
struct Parcel<'a> {
    units: &'a [Unit],
    progress: MigrationZnode,
}

impl Hold {
    fn multi<'a>(&self, parcel: &Parcel<'a>, version: i32) -> Multi<'a> {
        Multi {
            guard: Guard::Holds(self.controller_epoch.version),
            migration: Some(Read {
                value: parcel.progress,
                version,
            }),
            units: parcel.units,
        }
    }

    /// These are in, and counted by the version.
    fn advance(&mut self, applied: &[Parcel<'_>]) {
        for parcel in applied {
            self.migration = Read {
                value: parcel.progress,
                version: self.migration.version + 1,
            };
        }
    }
}

impl<E: Ensemble> ControllerSession<E> {
    pub(super) async fn deliver(
        &mut self,
        hold: &mut Hold,
        units: &[Unit],
        log_end: Option<OffsetAndEpoch>,
        are_in: &mut impl FnMut(&[Unit]),
    ) -> Result<(), WriteError> {
        let parcels = parcels(units, hold.migration.value, log_end);
        let (mut left, mut attempts) = (parcels.as_slice(), Attempts::default());
        while let Some(first) = left.first() {
            let (applied, odd) = self.send(hold, left, are_in).await;
            hold.advance(&left[..applied]);
            left = &left[applied..];
            if odd.is_empty() {
                continue;
            }
            let applied_too = self.settle(hold, left, &odd).await?;
            left[..applied_too].iter().for_each(|parcel| are_in(parcel.units));
            left = &left[applied_too..];
            match odd.into_iter().nth(applied_too) {
                Some(Answer::Failed(refusal) | Answer::Rejected(refusal)) => {
                    return Err(hold.multi(&left[0], 0).error(refusal));
                }
                Some(answer) if applied + applied_too == 0 => attempts
                    .failed(answer)
                    .map_err(|error| too_long(first).unwrap_or(error))?,
                _ => attempts = Attempts::default(),
            }
        }
        Ok(())
    }

    /// Sends one multi behind the other until all are in or something is odd: how many are in, and the answers from the
    /// first odd one on.
    async fn send(
        &self,
        hold: &Hold,
        parcels: &[Parcel<'_>],
        are_in: &mut impl FnMut(&[Unit]),
    ) -> (usize, Vec<Answer>) {
        let mut multis = parcels
            .iter()
            .zip(hold.migration.version..)
            .map(|(parcel, version)| hold.multi(parcel, version));
        let (mut applied, mut odd, mut replies) = (0, Vec::new(), VecDeque::new());
        loop {
            while odd.is_empty()
                && replies.len() < IN_FLIGHT
                && let Some(multi) = multis.next()
            {
                replies.push_back(multi.send(&self.ensemble));
            }
            let Some(reply) = replies.pop_front() else {
                return (applied, odd);
            };
            match reply.await {
                Answer::Applied if odd.is_empty() => {
                    are_in(parcels[applied].units);
                    applied += 1;
                }
                answer => odd.push(answer),
            }
        }
    }

    /// Finds out how many of these are in, given their answers, and sees to it that no other comes in later.
    async fn settle(
        &mut self,
        hold: &mut Hold,
        parcels: &[Parcel<'_>],
        answers: &[Answer],
    ) -> Result<usize, WriteError> {
        if answers.iter().any(|answer| matches!(answer, Answer::Fenced)) {
            return Err(WriteError::Fenced);
        }
        let tally = Tally::of(answers);
        if let Some(applied) = tally.settled() {
            hold.advance(&parcels[..applied]);
            return Ok(applied);
        }
        let before = hold.migration.version;
        let reached = Reached {
            standing: self.standing().await?,
            renewed: None,
        };
        *hold = self.renew(hold.leader, reached).await?;
        let writes = hold.migration.version - before;
        tracing::debug!(writes, ?answers, "read back what was written");
        tally.read_back(writes).ok_or_else(|| WriteError::Unsettled {
            problem: "somebody else has written /migration".to_owned(),
        })
    }
}

fn parcels(units: &[Unit], progress: MigrationZnode, log_end: Option<OffsetAndEpoch>) -> Vec<Parcel<'_>> {
    let mut parcels: Vec<Parcel<'_>> = pack(units)
        .into_iter()
        .map(|units| Parcel { units, progress })
        .collect();
    if let Some(end) = log_end {
        let progress = progress.with_log_end(end);
        match parcels.last_mut() {
            Some(last) => last.progress = progress,
            None => parcels.push(Parcel { units: &[], progress }),
        }
    }
    parcels
}

/// What it means that nobody ever answers a request, if it is that long.
fn too_long(parcel: &Parcel<'_>) -> Option<WriteError> {
    let length = bytes(parcel.units);
    (length > REQUEST_BYTES).then(|| WriteError::Refused {
        path: parcel.units[0][0].path().to_owned(),
        problem: format!("the servers do not take a request of {length} bytes: raise their jute.maxbuffer"),
    })
}
