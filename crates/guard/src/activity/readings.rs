//! Derives the change of each subject from consecutive samples.

use std::collections::BTreeMap;

use kraft_bridge_protocol::{Offset, PartitionId};

use super::{ByPartition, Sample, Served, Subject};

type Offsets = BTreeMap<PartitionId, Offset>;
type Ends = BTreeMap<PartitionId, Served<Offset>>;

/// The change of a [`Subject`] between two samples.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Reading {
    pub(super) has_moved: bool,
    /// True if a restarted broker has certainly served that move.
    pub(super) is_proof: bool,
    /// The number of its leaders or coordinators that are restarted brokers.
    pub(super) exposure: usize,
    /// True for a group that has nothing to consume.
    pub(super) is_idle: bool,
}

/// The earlier offsets.
#[derive(Clone, Debug, Default)]
pub(super) struct Readings {
    /// The last sample, with the groups that only an earlier one has.
    last: Sample,
    /// The high watermarks at which restarted brokers took over. Earlier records may have been fetched from others.
    taken_over_at: ByPartition<Offset>,
    /// The lagging offsets that each [`Subject::Fetch`] has yet to advance before it counts as moved.
    awaited: BTreeMap<Subject, Offsets>,
}

impl Readings {
    /// Passes each subject that is in `sample` and in an earlier one to `visit`.
    pub(super) fn add(&mut self, sample: Sample, mut visit: impl FnMut(Subject, Reading)) {
        for (topic, ends) in &sample.topics {
            let marks = self.taken_over_at.entry(topic.clone()).or_default();
            marks.retain(|id, _| ends.get(id).is_some_and(|it| it.is_restarted));
            for (&id, end) in ends.iter().filter(|(_, it)| it.is_restarted) {
                marks.entry(id).or_insert(end.value);
            }
            if let Some(before) = self.last.topics.get(topic) {
                read_topic(topic, before, ends, &mut visit);
            }
        }
        self.last.topics = sample.topics;
        for (group, now) in sample.groups {
            if let Some(before) = self.last.groups.remove(&group) {
                self.read_group(&group, &before, &now, &mut visit);
            }
            self.last.groups.insert(group, now);
        }
    }

    fn read_group(
        &mut self,
        group: &str,
        before: &Served<ByPartition<Offset>>,
        now: &Served<ByPartition<Offset>>,
        visit: &mut impl FnMut(Subject, Reading),
    ) {
        for (topic, offsets) in &now.value {
            let (Some(earlier), Some(ends)) = (before.value.get(topic), self.last.topics.get(topic)) else {
                continue;
            };
            let has_moved = offsets != earlier;
            let commit = Reading {
                has_moved,
                is_proof: has_moved && before.is_restarted && now.is_restarted,
                exposure: now.is_restarted.into(),
                is_idle: lagging(offsets, ends).next().is_none(),
            };
            visit(Subject::Commit(group.to_owned(), topic.clone()), commit);

            let subject = Subject::Fetch(group.to_owned(), topic.clone());
            let mut marks = self.taken_over_at[topic]
                .iter()
                .filter(|(id, _)| offsets.contains_key(id));
            let fetch = Reading {
                exposure: marks.clone().count(),
                is_proof: has_moved && marks.any(|(id, mark)| offsets[id] > *mark),
                has_moved: has_moved
                    && has_advanced_all(
                        self.awaited.entry(subject.clone()).or_default(),
                        earlier,
                        offsets,
                        ends,
                    ),
                ..commit
            };
            visit(subject, fetch);
        }
    }
}

fn read_topic(topic: &str, before: &Ends, now: &Ends, visit: &mut impl FnMut(Subject, Reading)) {
    let mut whole = Reading::default();
    for (&id, (before, now)) in now
        .iter()
        .filter_map(|(id, now)| Some((id, (before.get(id)?, now))))
    {
        let has_moved = now.value > before.value;
        let reading = Reading {
            has_moved,
            is_proof: has_moved && before.is_restarted && now.is_restarted,
            exposure: now.is_restarted.into(),
            is_idle: false,
        };
        whole.has_moved |= reading.has_moved;
        whole.is_proof |= reading.is_proof;
        whole.exposure += reading.exposure;
        visit(Subject::Produce(topic.to_owned(), Some(id)), reading);
    }
    visit(Subject::Produce(topic.to_owned(), None), whole);
}

/// Returns true once each partition that lagged has advanced. The members of a group commit at different times.
fn has_advanced_all(awaited: &mut Offsets, before: &Offsets, now: &Offsets, ends: &Ends) -> bool {
    if awaited.is_empty() {
        awaited.extend(lagging(before, ends));
    }
    awaited.retain(|id, offset| now.get(id) == Some(offset));
    awaited.is_empty()
}

fn lagging<'a>(
    committed: &'a Offsets,
    ends: &'a Ends,
) -> impl Iterator<Item = (&'a PartitionId, &'a Offset)> {
    // A consumer that has caught up can be one transaction marker behind.
    committed.iter().filter(|(id, offset)| {
        ends.get(id)
            .is_some_and(|end| end.value.0 > offset.0.saturating_add(1))
    })
}
