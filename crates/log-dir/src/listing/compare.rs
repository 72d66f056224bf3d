//! Compares two listings of a replica.
//!
//! A replica that was copied from its leader, or to another log directory, has the same batches in other
//! segments. The comparison therefore adds up the sizes of an offset range, instead of matching file names.

use kraft_bridge_protocol::Offset;

use super::{ReplicaListing, Segment, file_names_of};

/// The changes that Kafka can have made between two listings.
#[derive(Clone, Copy, Debug)]
pub enum Changes {
    /// None, because the broker has not run.
    Nothing,
    /// Appends, truncation above the high watermark, a new copy, and the cleanup that the fields allow.
    Running {
        /// False if the log cleaner cannot have replaced a segment.
        may_compact: bool,
        /// The offset from which no record can have expired; `None` if any can have.
        retained_from: Option<Offset>,
    },
}

impl Changes {
    /// The changes that are possible with any topic configuration.
    pub const ANY: Changes = Changes::Running {
        may_compact: true,
        retained_from: None,
    };
}

impl ReplicaListing {
    /// Describes the first file that is missing or smaller in `later`, unless `changes` explain that.
    pub fn damage(&self, later: &ReplicaListing, changes: Changes) -> Option<String> {
        let Changes::Running {
            may_compact,
            retained_from,
        } = changes
        else {
            return self.segments.iter().find_map(|old| later.shortfall(old));
        };
        if matches!((&self.topic_id, &later.topic_id), (Some(old), Some(new)) if old != new) {
            return None;
        }
        let (old_start, start) = (self.segments.first()?.base, later.segments.first()?.base);
        if let Some(first) = retained_from
            .map(|first| first.max(old_start))
            .filter(|first| *first < start)
        {
            return Some(format!(
                "the segments with offsets {first} to {} are missing",
                start.0 - 1
            ));
        }
        let required = self.required(later);
        required
            .iter()
            .filter(|(old, _)| old.base >= start)
            .find_map(|(old, end)| {
                let first = later
                    .segments
                    .partition_point(|new| new.base <= old.base)
                    .checked_sub(1)?;
                let next = later.segments.partition_point(|new| new.base < *end);
                let found = later.segments.get(first..next)?;
                // The cleaner replaces a group of segments with a new file that has the first one's name.
                if may_compact && !found.iter().all(|new| self.has_file(new)) {
                    return None;
                }
                let (from, to) = (found.first()?.base, later.segments.get(next));
                let expected = required[required.partition_point(|(old, _)| old.base < from)..].iter();
                let expected = expected.take_while(|(_, end)| to.is_none_or(|to| *end <= to.base));
                let mut expected = expected.map(|(old, _)| old);
                let mut sizes = total(found.iter()).into_iter().zip(total(expected.clone()));
                if sizes.all(|(new, old)| new >= old) {
                    return None;
                }
                expected.find_map(|old| later.shortfall(old))
            })
    }

    /// Returns true if `later` has committed records in a new file. The cleaner never replaces the active segment.
    pub fn is_copied_in(&self, later: &ReplicaListing, may_compact: bool) -> bool {
        let committed = self.first_offset().unwrap_or_default()..self.high_watermark;
        let mut uncleaned = later
            .segments
            .iter()
            .rev()
            .take(if may_compact { 1 } else { usize::MAX });
        uncleaned.any(|new| committed.contains(&new.base) && new.created.is_some() && !self.has_file(new))
    }

    /// Returns true if both listings are known to have a log file in common.
    pub fn shares_file(&self, other: &ReplicaListing) -> bool {
        other.segments.iter().any(|segment| self.has_file(segment))
    }

    /// Returns the base offset of the oldest segment.
    pub fn first_offset(&self) -> Option<Offset> {
        self.segments.first().map(|first| first.base)
    }

    /// Returns the last offset before each segment but the first. Each has the bytes per offset of the segment that should
    /// contain it, in percent of the median. That is about 50 if the segment after it is missing.
    pub fn segment_ends(&self) -> Vec<(Offset, u64)> {
        let pairs = self.segments.iter().zip(self.segments.iter().skip(1));
        let ends = Vec::from_iter(pairs.map(|(segment, next)| {
            let offsets = next.base.0.abs_diff(segment.base.0).max(1);
            (
                Offset(next.base.0.saturating_sub(1)),
                segment.bytes[0].saturating_mul(100) / offsets,
            )
        }));
        let mut densities = Vec::from_iter(ends.iter().map(|(_, density)| *density));
        densities.sort_unstable();
        let median = densities
            .get(densities.len() / 2)
            .map_or(1, |median| (*median).max(1));
        let relative = |(end, density): (Offset, u64)| (end, density.saturating_mul(100) / median);
        ends.into_iter().map(relative).collect()
    }

    /// Returns true if a segment has this base offset.
    pub fn has_segment_at(&self, base: Offset) -> bool {
        self.at(base).is_some()
    }

    /// Returns the segments that `later` has caught up with, each with its minimum sizes and its exclusive end.
    fn required(&self, later: &ReplicaListing) -> Vec<(Segment, Offset)> {
        let reached = later
            .segments
            .last()
            .map(|active| active.base.max(later.high_watermark));
        let committed = self
            .segments
            .iter()
            .take_while(|old| old.base < self.high_watermark);
        let required = committed.enumerate().map(|(index, old)| {
            let end = self.segments.get(index + 1).map(|next| next.base);
            let end = end.filter(|end| *end <= self.high_watermark);
            let mut old = *old;
            if end.is_none() {
                // It may be preallocated, or be truncated later, so only its first record is certain.
                old.bytes = old.bytes.map(|bytes| bytes.min(1));
            }
            // A copy may have the abort markers in a later segment, and indexes none whose records have expired.
            let follows_expired =
                old.base > Offset(0) && later.segments.get(1).is_none_or(|second| old.base < second.base);
            if !later.has_file(&old) && (end.is_none() || follows_expired) {
                old.bytes[1] = 0;
            }
            (old, end.unwrap_or(Offset(old.base.0 + 1)))
        });
        required.filter(|(_, end)| Some(*end) <= reached).collect()
    }

    fn at(&self, base: Offset) -> Option<&Segment> {
        self.segments
            .get(self.segments.binary_search_by_key(&base, |it| it.base).ok()?)
    }

    /// Returns true if this listing is known to have the same log file, and not a replacement.
    fn has_file(&self, other: &Segment) -> bool {
        other.created.is_some()
            && self
                .at(other.base)
                .is_some_and(|own| own.created == other.created)
    }

    /// Describes the first file of `old` that is smaller in this listing.
    fn shortfall(&self, old: &Segment) -> Option<String> {
        let sizes = self
            .at(old.base)
            .map_or([0; 2], |new| new.bytes)
            .into_iter()
            .zip(old.bytes);
        let (index, (new, before)) = sizes.enumerate().find(|(_, (new, before))| new < before)?;
        let name = &file_names_of(old.base)[index];
        Some(match new {
            0 => format!("{name} is missing or empty"),
            _ => format!("{name} has shrunk from {before} to {new} bytes"),
        })
    }
}

fn total<'a>(segments: impl Iterator<Item = &'a Segment>) -> [u64; 2] {
    segments.fold([0; 2], |[log, index]: [u64; 2], it| {
        [log.saturating_add(it.bytes[0]), index.saturating_add(it.bytes[1])]
    })
}
