//! The sinks into which a history file is read. They take no more once it is too large, or the job is cancelled.

use crate::error::{Text, text};
use std::collections::{BTreeMap, BTreeSet};
use tidegate_exchange::ContactHistory;
use tidegate_exchange::history::History;
use tidegate_exchange::intake::{self, Refusal};
use tidegate_exchange::moment::Zone;
use tidegate_exchange::row::{IntervalRow, Label};
use tidegate_sim::calibrate::read::{self as log, Sink as _};
use tidegate_sim::calibrate::{ClassId, DayNumber, Latest, Names, Observed};
use tidegate_sim::forecast::series::MAX_DAYS;

const QUEUES_MAX: usize = 200;
const QUEUE_NAME_BYTES_MAX: usize = 200;
/// Queues × days from the first to the last × intervals a day. Gaps are filled, so memory grows with this and not with the rows.
const CELLS_MAX: i64 = 5_000_000;

/// How large a history has grown. `Q` tells queues apart.
pub(super) struct Extent<Q> {
    pub queues: BTreeSet<Q>,
    pub days: Option<(i64, i64)>,
    /// Intervals a day.
    pub a_day: i64,
    pub has_long_name: bool,
}

impl<Q> Default for Extent<Q> {
    fn default() -> Self {
        Self { queues: BTreeSet::new(), days: None, a_day: 1, has_long_name: false }
    }
}

impl<Q: Ord> Extent<Q> {
    fn add(&mut self, queue: Q, day: i64) {
        self.queues.insert(queue);
        self.days = Some(self.days.map_or((day, day), |(first, last)| (first.min(day), last.max(day))));
    }

    fn day_count(&self) -> i64 {
        self.days.map_or(0, |(first, last)| last - first + 1)
    }

    pub(crate) fn is_exceeded(&self) -> bool {
        let queues = self.queues.len();
        let days = self.day_count();
        self.has_long_name || queues > QUEUES_MAX || days > MAX_DAYS as i64 || queues as i64 * days * self.a_day > CELLS_MAX
    }

    pub(crate) fn refusal(&self) -> Text {
        let queues = self.queues.len();
        let days = self.day_count();
        if self.has_long_name || queues > QUEUES_MAX {
            return text!(
                "A history has at most {QUEUES_MAX} queues, with names of at most {QUEUE_NAME_BYTES_MAX} bytes; check the queue column",
                "历史数据最多 {QUEUES_MAX} 个技能组，名称不超过 {QUEUE_NAME_BYTES_MAX} 字节；请检查技能组列"
            );
        }
        text!(
            "{queues} queue(s) over {days} days are more than {CELLS_MAX} intervals or {MAX_DAYS} days; check the dates, or use fewer rows",
            "{queues} 个技能组跨 {days} 天，超过 {CELLS_MAX} 个时段或 {MAX_DAYS} 天；请检查日期，或减少数据"
        )
    }
}

/// A history that takes no more once it is too large or the job is cancelled.
pub(super) struct Bounded<'a, H, Q> {
    pub history: H,
    pub extent: Extent<Q>,
    pub is_cancelled: &'a dyn Fn() -> bool,
}

/// A history that notices the hours that its clock showed twice.
#[derive(Default)]
pub(super) struct Clocked {
    pub history: History,
    pub zone: Option<Zone>,
    pub ambiguous: BTreeMap<DayNumber, Seen>,
}

/// What a file has of one repeated hour.
#[derive(Default)]
pub(super) struct Seen {
    pub first: bool,
    pub second: bool,
    pub contacts: bool,
}

impl intake::Sink for Clocked {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let local_s = row.start.local_s();
        let shows_again = |by_s: i64| self.zone.as_ref().is_some_and(|zone| zone.at(row.start.utc_s + by_s).local_s() == local_s);
        let is_first = shows_again(3_600);
        let is_second = shows_again(-3_600);
        if is_first || is_second {
            let seen = self.ambiguous.entry(DayNumber(local_s.div_euclid(86_400))).or_default();
            seen.first |= is_first;
            seen.second |= is_second;
            seen.contacts |= row.demand().is_some_and(|contacts| contacts.as_f64() > 0.0);
        }
        intake::Sink::take(&mut self.history, row)
    }
}

impl intake::Sink for Bounded<'_, Clocked, (String, String)> {
    fn take(&mut self, row: &IntervalRow) -> Result<(), Refusal> {
        let queue = row.queue();
        let channel = row.label(Label::Channel);
        self.extent.has_long_name |= queue.len() + channel.len() > QUEUE_NAME_BYTES_MAX;
        self.extent.a_day = self.extent.a_day.max(86_400 / i64::from(row.interval_s.max(1)));
        self.extent.add((queue.to_owned(), channel.to_owned()), row.start.local_s().div_euclid(86_400));
        if self.extent.is_exceeded() || (self.is_cancelled)() {
            return Err(Refusal::Stop(std::io::ErrorKind::Interrupted.into()));
        }
        intake::Sink::take(&mut self.history, row)
    }
}

impl Bounded<'_, Latest<ContactHistory>, ClassId> {
    fn admits(&mut self, contact: &Observed) -> bool {
        let admits = contact.asked_for_agent() && !self.extent.is_exceeded() && !(self.is_cancelled)();
        if admits {
            self.extent.has_long_name |= self.history.names().class_name(contact.class).len() > QUEUE_NAME_BYTES_MAX;
            self.extent.add(contact.class, contact.asked.day().0);
        }
        admits
    }
}

impl log::Sink for Bounded<'_, Latest<ContactHistory>, ClassId> {
    fn names(&mut self) -> &mut Names {
        self.history.names()
    }

    fn take(&mut self, contact: Observed) {
        if self.admits(&contact) {
            self.history.take(contact);
        }
    }

    fn take_without_wait(&mut self, contact: Observed) {
        if self.admits(&contact) {
            self.history.take_without_wait(contact);
        }
    }
}
