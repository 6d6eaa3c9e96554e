//! Opening hours as data: a week, days that differ, and the offsets of a time zone, so that no decision needs a calendar library.
//!
//! Whoever reads a policy's text looks the zone up once; from then on "open at this moment" is integer arithmetic and the same
//! on every machine, whatever time-zone database it has. A day begins at its local midnight; a minute that a clock change
//! repeats is open both times, one that it skips never comes.

use crate::name::{QueueName, ReasonName};
use crate::policy::{Closed, PolicyView};
use crate::time::{Millis, Timestamp};
use alloc::string::String;
use alloc::vec::Vec;
use serde::{Deserialize, Serialize};

/// Minutes of a day.
pub const DAY_MINUTES: u16 = 1_440;
/// The reason with which a contact is refused outside opening hours.
pub const CLOSED: ReasonName = ReasonName::of("closed");
/// The reason with which a contact is refused by a full queue.
pub const QUEUE_FULL: ReasonName = ReasonName::of("queue full");
/// The text of both reasons. No policy names them.
pub const REASONS: [&str; 2] = ["closed", "queue full"];
/// How many days ahead the next opening is looked for.
const HORIZON_DAYS: i64 = 400;

/// When queues are open.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Hours {
    /// The name by which queues say it.
    pub name: String,
    /// Seconds ahead of UTC, each from a moment on, ascending; the first holds before its moment, too. Never empty.
    pub offsets: Vec<(Timestamp, i32)>,
    /// Open spans from Monday to Sunday, in minutes of the day, end exclusive, ascending, apart.
    pub week: [Vec<(u16, u16)>; 7],
    /// Days that differ from their weekday, by days since 1970-01-01, ascending.
    pub days: Vec<(i32, Vec<(u16, u16)>)>,
}

impl Hours {
    /// Whether it is open at `at`. O(log of the days that differ).
    pub fn is_open(&self, at: Timestamp) -> bool {
        let local = (at.0 / 1_000) as i64 + i64::from(self.offset_s(at));
        let (day, minute) = (local.div_euclid(86_400) as i32, (local.rem_euclid(86_400) / 60) as u16);
        self.spans(day).iter().any(|(from, to)| (*from..*to).contains(&minute))
    }

    /// When it will have been open for `span`, counted from `from`; [`Timestamp::NEVER`] if not within 400 days.
    pub fn after_open(&self, from: Timestamp, span: Millis) -> Timestamp {
        const DAY_MS: i64 = 86_400_000;
        let (mut at, mut left) = (from, span.0);
        while left > 0 {
            if at.since(from).0 > (HORIZON_DAYS * DAY_MS) as u64 || at == Timestamp::NEVER {
                return Timestamp::NEVER;
            }
            // Nothing changes before the next edge of a span, midnight or clock change.
            let local = at.0 as i64 + i64::from(self.offset_s(at)) * 1_000;
            let (day, ms) = (local.div_euclid(DAY_MS) as i32, local.rem_euclid(DAY_MS));
            let edges = self.spans(day).iter().flat_map(|(from, to)| [*from, *to]).map(|minute| i64::from(minute) * 60_000);
            let mut step = (edges.filter(|edge| *edge > ms).min().unwrap_or(DAY_MS) - ms) as u64;
            if let Some((change, _)) = self.offsets.get(self.offsets.partition_point(|(from, _)| *from <= at)) {
                step = step.min(change.since(at).0);
            }
            if self.is_open(at) {
                step = step.min(left);
                left -= step;
            }
            at = at + Millis(step);
        }
        at
    }

    /// The first opening after `at`; none if it stays closed for 400 days.
    fn next_opening(&self, at: Timestamp) -> Option<Timestamp> {
        let today = (at.0 / 86_400_000) as i64;
        // An opening is either the start of a span, under an offset in force near that day, or a clock change into a span.
        let starts = (today - 1..=today + HORIZON_DAYS).find_map(|day| {
            let offsets = [day - 1, day + 2].map(|near| self.offset_s(Timestamp(near.max(0) as u64 * 86_400_000)));
            let locals = self.spans(day as i32).iter().map(|(from, _)| day * 86_400 + i64::from(*from) * 60);
            let starts =
                locals.flat_map(|local| offsets.map(|offset| Timestamp((local - i64::from(offset)).max(0) as u64 * 1_000)));
            starts.filter(|start| *start > at && self.is_open(*start)).min()
        })?;
        let mut changes = self.offsets.iter().map(|(from, _)| *from).take_while(|from| *from < starts);
        Some(changes.find(|from| *from > at && self.is_open(*from)).unwrap_or(starts))
    }

    fn offset_s(&self, at: Timestamp) -> i32 {
        let after = self.offsets.partition_point(|(from, _)| *from <= at);
        self.offsets.get(after.max(1) - 1).map_or(0, |(_, seconds)| *seconds)
    }

    fn spans(&self, day: i32) -> &[(u16, u16)] {
        match self.days.binary_search_by_key(&day, |(day, _)| *day) {
            Ok(i) => &self.days[i].1,
            // The first day of 1970 was a Thursday.
            Err(_) => &self.week[(i64::from(day) + 3).rem_euclid(7) as usize],
        }
    }
}

/// What to tell a customer who comes outside opening hours. No decision reads it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Closure {
    /// The time that it describes.
    pub at: Timestamp,
    /// When the queue or its overflow opens next; none if not within 400 days.
    pub opens_at: Option<Timestamp>,
    /// Seconds that the queue's time zone is ahead of UTC when it opens.
    pub utc_offset_s: i32,
    /// Whether a contact waits for the opening. Otherwise it is refused.
    pub takes_messages: bool,
}

impl Closure {
    /// The closure of `queue` at `at`; none if it or its overflow is open. An unknown name means the default queue.
    pub fn of(policy: PolicyView<'_>, queue: QueueName, at: Timestamp) -> Option<Self> {
        let named = |name: QueueName| policy.queues.iter().find(|queue| QueueName::of(&queue.name) == name);
        let mut queue = named(queue).or_else(|| named(QueueName::of(policy.default_queue)))?;
        let mut closure = Self { at, opens_at: None, utc_offset_s: 0, takes_messages: false };
        for _ in policy.queues {
            let hours = policy.hours.iter().find(|hours| queue.hours.as_ref() == Some(&hours.name) && !hours.is_open(at))?;
            if let Some(next) = hours.next_opening(at).filter(|next| closure.opens_at.is_none_or(|known| *next < known)) {
                (closure.opens_at, closure.utc_offset_s) = (Some(next), hours.offset_s(next));
            }
            match (&queue.overflow, queue.closed) {
                (Some(next), Closed::Overflow) => queue = named(QueueName::of(next))?,
                (_, closed) => return Some(Self { takes_messages: closed != Closed::Refuse, ..closure }),
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use alloc::vec;

    const MINUTE: u64 = 60_000;
    const DAY: u64 = 1_440 * MINUTE;

    #[test]
    fn the_next_opening_is_the_first_open_minute_across_holidays_and_clock_changes() {
        // Clocks go from 02:00 to 03:00 on day 10, and from 03:00 back to 02:00 on day 17. Both are Sundays.
        for zone in [-8 * 3_600_i32, 0, 13 * 3_600] {
            let change = |day: u64| Timestamp((day * DAY + 120 * MINUTE).saturating_add_signed(-i64::from(zone) * 1_000));
            let office = || vec![(540, 720), (780, 1_080)];
            let hours = Hours {
                name: "office".into(),
                offsets: vec![(Timestamp(0), zone), (change(10), zone + 3_600), (change(17), zone)],
                week: [office(), office(), office(), office(), office(), vec![], vec![(135, 200)]],
                days: vec![(12, vec![]), (13, vec![]), (17, vec![(100, 150)])],
            };
            let mut next = None;
            for at in (5 * 1_440..22 * 1_440).rev().map(|minute| Timestamp(minute * MINUTE)) {
                if hours.is_open(at) {
                    next = Some(at);
                } else if next.is_some() {
                    assert_eq!(hours.next_opening(at), next, "zone {zone}, {at:?}");
                }
            }
            for start in (6 * 1_440..18 * 1_440).step_by(97) {
                let mut open = (start..).filter(|minute| hours.is_open(Timestamp(minute * MINUTE)));
                let end = open.nth(599).map(|minute| Timestamp((minute + 1) * MINUTE));
                assert_eq!(Some(hours.after_open(Timestamp(start * MINUTE), Millis(600 * MINUTE))), end, "zone {zone}, {start}");
            }
            assert_eq!(
                Hours { week: Default::default(), ..hours.clone() }.after_open(Timestamp(20 * DAY), Millis(1)),
                Timestamp::NEVER
            );
            assert_eq!(Hours { week: Default::default(), ..hours }.next_opening(Timestamp(20 * DAY)), None);
        }
    }
}
