//! Who works in the next hour: the published schedule, corrected by who is there now.

use std::ops::Range;
use tidegate_sim::ahead::HORIZON_MS;

/// An agent who is this late is still expected.
const GRACE_MS: i64 = 5 * 60_000;
/// An agent who is still ready so soon after a break or the end of their shift was due is about to go.
const LEAVING_MS: i64 = 15 * 60_000;

/// What an agent is doing now.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Attendance {
    Ready,
    /// Signed in, but paused or not responding.
    Away,
    /// The same, where the simulation has a model of such pauses.
    Pausing,
    SignedOut,
}

/// When an agent takes contacts, from now. `scheduled` has their times on the queues in order, also counted from now.
pub(super) fn works_ms(attendance: Attendance, scheduled: &[(i64, i64)]) -> Vec<Range<u64>> {
    let (past, coming) = scheduled.split_at(scheduled.partition_point(|(_, until)| *until <= 0));
    let mut coming: Vec<(i64, i64)> = coming.iter().copied().filter(|(from, _)| *from < HORIZON_MS.cast_signed()).collect();
    let due_since = coming.first().map(|(from, _)| *from).filter(|from| *from <= 0);
    match attendance {
        Attendance::Ready if due_since.is_none() && past.last().is_some_and(|(_, until)| *until > -LEAVING_MS) => {
            coming.insert(0, (0, 1));
        }
        Attendance::Ready if coming.is_empty() => coming.push((0, i64::MAX)),
        Attendance::Ready => coming[0].0 = 0,
        // A break is a pause, so somebody who is signed out after their shift has begun is not on one.
        Attendance::SignedOut if !past.is_empty() => coming.clear(),
        _ if due_since.is_none_or(|from| from >= -GRACE_MS) => {}
        Attendance::Pausing => {}
        // Others will pause unplanned too, so this one is not counted before their next period.
        Attendance::Away => coming = coming.split_off(1),
        Attendance::SignedOut => coming.clear(),
    }
    // Only those who are ready start at zero.
    let soonest = i64::from(attendance != Attendance::Ready);
    coming
        .into_iter()
        .map(|(from, until)| from.max(soonest).cast_unsigned()..until.cast_unsigned())
        .filter(|ms| !ms.is_empty())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::Attendance::{Away, Ready, SignedOut};
    use super::*;

    /// In minutes, up to the end of the hour.
    fn works(attendance: Attendance, scheduled: &[(i64, i64)]) -> Vec<(u64, u64)> {
        let scheduled: Vec<_> = scheduled.iter().map(|(from, until)| (from * 60_000, until * 60_000)).collect();
        works_ms(attendance, &scheduled).into_iter().map(|ms| (ms.start / 60_000, ms.end.min(HORIZON_MS) / 60_000)).collect()
    }

    #[test]
    fn ready_agents_follow_their_breaks_and_stay_if_they_have_no_shift() {
        assert_eq!(works(Ready, &[(-90, 10), (25, 120), (150, 300)]), [(0, 10), (25, 60)]);
        assert_eq!(works(Ready, &[(20, 50)]), [(0, 50)], "early");
        assert_eq!(works(Ready, &[(-90, -2), (13, 120)]), [(0, 0), (13, 60)], "finishing a contact before a break");
        assert_eq!([works(Ready, &[]), works(Ready, &[(-300, -40)])], [[(0, 60)]; 2]);
    }

    #[test]
    fn others_come_when_they_are_due_unless_they_are_late_already() {
        assert_eq!(works(SignedOut, &[(20, 120)]), [(20, 60)]);
        assert_eq!(works(SignedOut, &[(-3, 120)]), [(0, 60)]);
        assert_eq!(works_ms(SignedOut, &[(-3, 120)])[0].start, 1);
        assert_eq!(works(SignedOut, &[(-30, 10), (25, 120)]), []);
        assert_eq!(works(Away, &[(-30, 10), (25, 120)]), [(25, 60)]);
        assert_eq!(works(SignedOut, &[(-240, -10), (20, 120)]), [], "a no-show during their break");
        assert_eq!(works(Away, &[(-240, -10), (20, 120)]), [(20, 60)]);
        assert_eq!(works(Away, &[]), []);
        assert_eq!(works(Attendance::Pausing, &[(-30, 10), (25, 120)]), [(0, 10), (25, 60)], "pauses do not count twice");
    }
}
