//! What a look-ahead takes from the stored history: the hours around the same local time on each of the last four weeks' days.

use super::{HORIZON_MS, STEP_MS, Spell};
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::AgentProfile;
use tidegate_model::{Millis, Timestamp};

/// How many days back the history is used.
pub const STORED_DAYS: usize = 28;
/// Arrivals are counted in slots of this length.
pub const SLOT_MS: u64 = STEP_MS;
/// The slots of a day's window: three hours, the present quarter of an hour, and one more hour.
pub const SLOTS: usize = 51;
/// The times at which the agents of an earlier day are counted: the present, and the middle of each step.
pub const SHIFT_TIMES: usize = 1 + (HORIZON_MS / STEP_MS) as usize;
pub(super) const DAY_MS: u64 = 86_400_000;
pub(super) const QUARTER_MS: u64 = 900_000;

/// One queue's stored history.
#[derive(Clone, Debug, Default)]
pub struct Stored {
    /// Today, yesterday and so on: the [`SLOTS`] from each day's [`window_start`].
    pub days: Vec<Vec<Slot>>,
    /// A sample of the waits of customers who could abandon. None of them is also in the recent history.
    pub waits: Vec<Spell>,
    /// A sample of handle times.
    pub work: Vec<Spell>,
}

/// A queue's arrivals in one slot.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Slot {
    /// Those that were counted.
    pub contacts: f64,
    /// The share of the tenant's arrivals that was looked at. Zero if the slot is missing.
    pub share: f64,
}

/// An agent on the same weekday of an earlier week.
#[derive(Clone, Debug)]
pub struct Shift {
    /// Their skills and capacity.
    pub agent: AgentProfile,
    /// Whether they took contacts at each of the [`shift_times`].
    pub is_ready: [bool; SHIFT_TIMES],
}

/// When local clocks showed the time of `now`, so many days ago.
///
/// The time zone is that of the queue's opening hours, or else of the policy's first ones, or else UTC.
pub fn same_time(policy: &WholePolicy, queue: Option<&str>, now: Timestamp, days_ago: usize) -> Timestamp {
    let named = policy.queues.iter().find(|one| Some(one.name.as_str()) == queue).and_then(|queue| queue.hours.as_ref());
    let hours = policy.hours.iter().find(|hours| Some(&hours.name) == named).or(policy.hours.first());
    let offsets = hours.map_or(&[][..], |hours| &hours.offsets[..]);
    let offset_ms = |at: Timestamp| {
        let latest = offsets.partition_point(|(from, _)| *from <= at).saturating_sub(1);
        offsets.get(latest).map_or(0, |(_, seconds)| i64::from(*seconds) * 1_000)
    };
    let then = now.before(Millis(days_ago as u64 * DAY_MS));
    then.shifted(offset_ms(now) - offset_ms(then))
}

/// The start of the window around a time.
pub fn window_start(at: Timestamp) -> Timestamp {
    Timestamp(at.0 / QUARTER_MS * QUARTER_MS).before(Millis(3 * HORIZON_MS))
}

/// The times at which agents are counted in the hour from `at`.
pub fn shift_times(at: Timestamp) -> [Timestamp; SHIFT_TIMES] {
    std::array::from_fn(|step| at + Millis((step as u64 * STEP_MS).saturating_sub(STEP_MS / 2)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tidegate_core::policy::WholePolicy;

    #[test]
    fn earlier_days_follow_each_queue_s_clock_across_a_change_to_summer_time() {
        let text = "name = 'p'\ndefault_queue = 'any'\ndefault_class = 'all'\nclass = [{ name = 'all' }]\n\
                    queue = [{ name = 'any' }, { name = 'east', hours = 'east' }]\n\
                    hours = [{ name = 'west', zone = 'Europe/Berlin', open = { mon-fri = '09:00-18:00' } },\n\
                             { name = 'east', zone = 'Asia/Shanghai', open = { mon-fri = '09:00-18:00' } }]";
        let policy = WholePolicy::parse("policy", text).expect("a policy");
        let time = |text: &str| Timestamp(text.parse::<jiff::Timestamp>().expect("a time").as_millisecond() as u64);
        let ago = |queue, days| same_time(&policy, Some(queue), time("2027-03-30T09:00+02:00"), days);
        assert_eq!([ago("any", 1), ago("any", 7)], [time("2027-03-29T09:00+02:00"), time("2027-03-23T09:00+01:00")]);
        assert_eq!(ago("east", 7), time("2027-03-23T15:00+08:00"));
    }
}
