//! The stored history that forecasts learn from, read a limited amount at a time and kept in memory.
//!
//! A slot of the past does not change, so after the first forecast only the slots that the windows have moved on to are read. A
//! database that is slow or down leaves the forecast with what the node remembers.

use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::{Arc, mpsc};
use std::time::Duration;
use tidegate_core::policy::WholePolicy;
use tidegate_history::traffic_scope;
use tidegate_history::{Error, History, ReadyMinutes, SlotTraffic, StaySample, TrafficScope, ready_minutes, slot_traffic};
use tidegate_model::policy::AgentProfile;
use tidegate_model::{Millis, QueueName, SeatId, TenantId, Timestamp};
use tidegate_sim::ahead::{SLOT_MS, SLOTS, STORED_DAYS, Shift, Slot, same_time, shift_times, window_start};

/// Tenants whose history is kept: those that asked last.
const TENANTS_MAX: usize = 8;
/// Rows after which a forecast reads no further day. The next one goes on.
const ROWS_MAX: u64 = 400_000;
/// How long a forecast waits for the database.
const WAIT: Duration = Duration::from_secs(5);
const HOUR_MS: u64 = 3_600_000;

/// A node's reader.
pub(super) struct Cache {
    history: History,
    /// The latest first. Locked for as long as the database is read.
    tenants: Mutex<VecDeque<(TenantId, Past)>>,
}

/// What has been read of one tenant.
#[derive(Clone, Default)]
pub(super) struct Past {
    /// None if the database did not answer.
    pub scope: Option<TrafficScope>,
    slots: BTreeMap<Timestamp, Arc<SlotTraffic>>,
    hours: BTreeMap<Timestamp, Option<Arc<ReadyMinutes>>>,
}

/// What one forecast wants read. Times are real time.
pub(super) struct Wanted {
    /// The starts of slots, day by day. The days of today's weekday come first.
    days: Vec<BTreeSet<Timestamp>>,
    hours: BTreeSet<Timestamp>,
}

fn slots(policy: &WholePolicy, queue: Option<&str>, now: Timestamp, days_ago: usize) -> impl Iterator<Item = Timestamp> + use<> {
    let start = window_start(same_time(policy, queue, now, days_ago));
    (0..SLOTS as u64).map(move |slot| start + Millis(slot * SLOT_MS))
}

/// This time one week ago, two weeks ago and so on.
fn weeks(policy: &WholePolicy, now: Timestamp) -> impl Iterator<Item = Timestamp> {
    (7..=STORED_DAYS).step_by(7).map(move |days_ago| same_time(policy, None, now, days_ago))
}

fn hour_of(at: Timestamp) -> Timestamp {
    Timestamp(at.0 / HOUR_MS * HOUR_MS)
}

impl Wanted {
    /// The slots that end by `until`.
    pub(super) fn new(policy: &WholePolicy, now: Timestamp, until: Timestamp) -> Self {
        let zones: BTreeMap<_, &str> = policy.queues.iter().map(|queue| (&queue.hours, queue.name.as_str())).collect();
        let mut days: Vec<usize> = (0..=STORED_DAYS).collect();
        days.sort_by_key(|days_ago| days_ago % 7 != 0);
        let day = |days_ago: usize| {
            let all = zones.values().flat_map(|queue| slots(policy, Some(*queue), now, days_ago));
            all.filter(|start| *start + Millis(SLOT_MS) <= until).collect()
        };
        Self { days: days.into_iter().map(day).collect(), hours: weeks(policy, now).flat_map(shift_times).map(hour_of).collect() }
    }
}

impl Cache {
    pub(super) fn new(history: History) -> Self {
        Self { history, tenants: Mutex::default() }
    }

    /// How far the database is behind the log time `now`.
    pub(super) fn lag(&self, now: Timestamp) -> Millis {
        self.history.lag(now).1
    }

    /// Blocks for at most [`WAIT`]. The reading goes on after that, for the next forecast.
    pub(super) fn past(self: &Arc<Self>, tenant: TenantId, wanted: Wanted) -> Past {
        let (cache, (sender, receiver)) = (Arc::clone(self), mpsc::sync_channel(1));
        let read = move || {
            let Some(mut tenants) = cache.tenants.try_lock() else { return };
            let known = tenants.iter().position(|(other, _)| *other == tenant).and_then(|at| tenants.remove(at));
            let mut past = known.map(|(_, past)| past).unwrap_or_default();
            if let Err(error) = past.read(&cache.history, tenant, &wanted) {
                tracing::warn!("the forecast lacks some of the stored history: {error}");
            }
            tenants.push_front((tenant, past.clone()));
            tenants.truncate(TENANTS_MAX);
            drop(tenants);
            let _too_late = sender.send(past);
        };
        // It inherits the forecast's low priority.
        let thread = std::thread::Builder::new().name("what-if-history".to_owned()).spawn(read);
        thread.ok().and_then(|_| receiver.recv_timeout(WAIT).ok()).unwrap_or_default()
    }
}

impl Past {
    fn read(&mut self, history: &History, tenant: TenantId, wanted: &Wanted) -> Result<(), Error> {
        let scope = traffic_scope(history, tenant)?;
        // What has expired or been removed is forgotten here too.
        let since = scope.since.unwrap_or(Timestamp::NEVER);
        if self.scope.replace(scope).and_then(|before| before.since).is_some_and(|before| since < before) {
            // The history has been filled in, or copied from another node.
            self.slots.clear();
            self.hours.clear();
        }
        self.slots.retain(|start, _| *start >= since && wanted.days.iter().any(|day| day.contains(start)));
        self.hours.retain(|hour, _| *hour >= hour_of(since) && wanted.hours.contains(hour));
        let mut rows = 0;
        for hour in wanted.hours.range(hour_of(since)..) {
            if rows < ROWS_MAX / 2 && !self.hours.contains_key(hour) {
                let (ready, read) = ready_minutes(history, tenant, *hour)?;
                self.hours.insert(*hour, ready.map(Arc::new));
                rows += read;
            }
        }
        for day in &wanted.days {
            let starts: Vec<Timestamp> = day.range(since..).filter(|start| !self.slots.contains_key(start)).copied().collect();
            if rows < ROWS_MAX && !starts.is_empty() {
                let (slots, read) = slot_traffic(history, tenant, &starts, Millis(SLOT_MS))?;
                self.slots.extend(starts.into_iter().zip(slots.into_iter().map(Arc::new)));
                rows += read;
            }
        }
        Ok(())
    }

    /// A queue's arrivals, by day from today back.
    pub(super) fn days(&self, policy: &WholePolicy, queue: &str, now: Timestamp) -> Vec<Vec<Slot>> {
        let name = QueueName::of(queue);
        let counted =
            |slot: &Arc<SlotTraffic>| Slot { contacts: slot.contacts.get(&name).copied().unwrap_or(0).into(), share: slot.share };
        let slot = |start: Timestamp| self.slots.get(&start).map(counted).unwrap_or_default();
        (0..=STORED_DAYS).map(|days_ago| slots(policy, Some(queue), now, days_ago).map(slot).collect()).collect()
    }

    /// The sampled stays, the oldest first.
    pub(super) fn samples(&self) -> impl Iterator<Item = &StaySample> {
        self.slots.values().flat_map(|slot| &slot.samples)
    }

    /// The people who worked in this hour of each earlier week, as far as they are still on the roster.
    pub(super) fn shifts(&self, policy: &WholePolicy, now: Timestamp, roster: &[(SeatId, AgentProfile)]) -> Vec<Vec<Shift>> {
        let week = |at: Timestamp| {
            let times = shift_times(at);
            let hours = times.iter().map(|time| self.hours.get(&hour_of(*time))?.as_deref()).collect::<Option<Vec<_>>>()?;
            let shift = |(seat, agent): &(SeatId, AgentProfile)| {
                let minutes = |time: usize| hours[time].get(seat).copied().unwrap_or(0);
                let is_ready = std::array::from_fn(|time| (minutes(time) >> (times[time].0 % HOUR_MS / 60_000)) & 1 == 1);
                Some(Shift { agent: agent.clone(), is_ready }).filter(|shift| shift.is_ready.contains(&true))
            };
            Some(roster.iter().filter_map(shift).collect::<Vec<_>>())
        };
        weeks(policy, now).map(|at| week(at).unwrap_or_default()).collect()
    }
}
