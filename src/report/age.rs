//! The age of a znode relative to a report.

/// Formats how long `then` was before `time`: `3 d 4 h before`. Returns `None` unless both are RFC 3339.
pub(super) fn age(then: &str, time: &str) -> Option<String> {
    let (then, time): (jiff::Timestamp, jiff::Timestamp) = (then.parse().ok()?, time.parse().ok()?);
    let minutes = time.duration_since(then).as_mins();
    let (days, hours, minutes) = (minutes / (24 * 60), minutes / 60 % 24, minutes % 60);
    Some(match (days, hours, minutes) {
        // A live cluster also changes while it is read.
        _ if days + hours + minutes < 0 => "after this comparison; check the clocks".to_owned(),
        (0, 0, minutes) => format!("{minutes} min before"),
        (0, hours, minutes) => format!("{hours} h {minutes} min before"),
        (days, hours, _) => format!("{days} d {hours} h before"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn age_uses_the_two_largest_units() {
        let age = |then| age(then, "2026-03-01T12:00:00Z").unwrap();
        assert_eq!(age("2026-03-01T12:00:01Z"), "0 min before");
        assert_eq!(age("2026-03-01T11:58:12Z"), "1 min before");
        assert_eq!(age("2026-03-01T07:30:00Z"), "4 h 30 min before");
        assert_eq!(age("2026-02-26T07:30:00Z"), "3 d 4 h before");
        assert_eq!(
            age("2026-03-01T12:01:00Z"),
            "after this comparison; check the clocks"
        );
    }
}
