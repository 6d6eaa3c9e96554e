//! How evenly equal agents are busy, and how long each class of customers waits: over the last hour of log time.
//!
//! Busy and free time are counted by `tidegate_model::fair`, as in the twin; here stand the spans of ten minutes that make the hour
//! slide. It refuses to know which agents are equal: whoever asks says it.

use super::WINDOW;
use hdrhistogram::Histogram;
use tidegate_model::fair::{AgentClock, Doing, Worked};
use tidegate_model::output::{Presence, SeatNotice};
use tidegate_model::time::{Millis, Timestamp};

const SPANS: usize = 6;
const SPAN: Millis = Millis(WINDOW.0 / SPANS as u64);
/// Waits past a day count as a day.
const DAY_MS: u64 = 86_400_000;

/// What a seat's notices say of its agent's time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Turn {
    Ready,
    Away,
    Took,
    Released,
}

impl Turn {
    pub(super) const fn of(notice: &SeatNotice) -> Option<Self> {
        match notice {
            SeatNotice::Presence { presence: Presence::Ready } => Some(Self::Ready),
            SeatNotice::Presence { .. } => Some(Self::Away),
            SeatNotice::Assigned { .. } => Some(Self::Took),
            SeatNotice::Released { .. } => Some(Self::Released),
            _ => None,
        }
    }
}

/// One agent's last hour.
#[derive(Clone, Debug)]
pub(super) struct AgentTally {
    clock: AgentClock,
    is_ready: bool,
    claims: u16,
    /// The span that is being measured, and those before it.
    span: u64,
    past: [Worked; SPANS],
}

impl AgentTally {
    pub(super) fn new(now: Timestamp) -> Self {
        let past = [Worked::default(); SPANS];
        Self { clock: AgentClock::default(), is_ready: false, claims: 0, span: now.0 / SPAN.0, past }
    }

    pub(super) fn turn(&mut self, turn: Turn, now: Timestamp) {
        self.slide(now);
        match turn {
            Turn::Ready => self.is_ready = true,
            Turn::Away => self.is_ready = false,
            Turn::Took => self.claims = self.claims.saturating_add(1),
            // One that was taken before this process began is not known.
            Turn::Released => self.claims = self.claims.saturating_sub(1),
        }
        let doing = match (self.claims, self.is_ready) {
            (0, false) => Doing::Away,
            (0, true) => Doing::Free,
            _ => Doing::Busy,
        };
        self.clock.turn(doing, now);
    }

    /// The last hour and what there is of the span that has begun.
    pub(super) fn worked(&mut self, now: Timestamp) -> Worked {
        self.slide(now);
        let mut clock = self.clock;
        self.past.iter().fold(clock.cut(now), |all, span| all.plus(*span))
    }

    fn slide(&mut self, now: Timestamp) {
        let newest = now.0 / SPAN.0;
        let oldest = newest.saturating_sub(SPANS as u64);
        if self.span < oldest {
            // Nothing of it is in the window any more.
            self.clock.cut(Timestamp(oldest * SPAN.0));
            (self.span, self.past) = (oldest, [Worked::default(); SPANS]);
        }
        while self.span < newest {
            let place = (self.span % SPANS as u64) as usize;
            self.span += 1;
            self.past[place] = self.clock.cut(Timestamp(self.span * SPAN.0));
        }
    }
}

/// Waits of one class of customers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClassWaits {
    /// How many waits were counted.
    pub n: u64,
    /// Their median.
    pub p50: Millis,
    /// Their 95th percentile.
    pub p95: Millis,
    /// Their 99th percentile.
    pub p99: Millis,
}

/// The last hour of one class of customers.
#[derive(Clone, Debug, Default)]
pub(super) struct ClassTally {
    spans: [Option<(u64, Histogram<u32>)>; SPANS],
}

impl ClassTally {
    /// Somebody who had asked for an agent left, after this wait.
    pub(super) fn take(&mut self, waited: Millis, at: Timestamp) {
        let span = at.0 / SPAN.0;
        let place = &mut self.spans[(span % SPANS as u64) as usize];
        if place.as_ref().is_none_or(|(other, _)| *other < span) {
            *place = Some((span, empty()));
        }
        if let Some((_, histogram)) = place.as_mut().filter(|(other, _)| *other == span) {
            histogram.saturating_record(waited.0);
        }
    }

    /// Whether anybody left within the window.
    pub(super) fn is_recent(&self, now: Timestamp) -> bool {
        self.spans.iter().flatten().any(|(span, _)| span + (SPANS as u64) > now.0 / SPAN.0)
    }

    /// Its percentiles, within a hundredth; none when nobody left.
    pub(super) fn waits(&self, now: Timestamp) -> Option<ClassWaits> {
        let newest = now.0 / SPAN.0;
        let mut all = empty();
        for (span, histogram) in self.spans.iter().flatten() {
            if *span <= newest && span + (SPANS as u64) > newest {
                all.add(histogram).expect("the bounds are equal");
            }
        }
        let at = |quantile| Millis(all.value_at_quantile(quantile));
        (!all.is_empty()).then(|| ClassWaits { n: all.len(), p50: at(0.5), p95: at(0.95), p99: at(0.99) })
    }
}

fn empty() -> Histogram<u32> {
    Histogram::new_with_bounds(1, DAY_MS, 2).expect("the bounds are valid")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_hour_slides_over_an_agents_time() {
        let minute = |n: u64| Timestamp(100 * WINDOW.0 + n * 60_000);
        let mut agent = AgentTally::new(minute(0));
        agent.turn(Turn::Ready, minute(0));
        agent.turn(Turn::Took, minute(15));
        agent.turn(Turn::Released, minute(45));
        let worked = agent.worked(minute(60));
        assert_eq!((worked.busy, worked.free, worked.idle_gap), (Millis(1_800_000), Millis(1_800_000), Millis(900_000)));
        // The first quarter of an hour has gone; the spell that began at 45 goes on.
        let later = agent.worked(minute(85));
        assert_eq!((later.busy, later.free, later.idle_gap), (Millis(1_500_000), Millis(2_400_000), Millis(2_400_000)));
        assert_eq!(agent.worked(minute(1_000)).busy, Millis(0));
        agent.turn(Turn::Released, minute(1_001));
        agent.turn(Turn::Away, minute(1_002));
        assert_eq!(agent.worked(minute(2_000)), Worked::default());
    }

    #[test]
    fn waits_of_a_class_are_those_of_the_last_hour() {
        let mut class = ClassTally::default();
        let start = Timestamp(50 * WINDOW.0);
        (1..=100).for_each(|n| class.take(Millis(n * 1_000), start));
        let waits = class.waits(start).expect("a hundred");
        assert_eq!(waits.n, 100);
        for (found, exact) in [(waits.p50, 50_000), (waits.p95, 95_000), (waits.p99, 99_000)] {
            assert!(found.0.abs_diff(exact) * 100 <= exact, "{found:?} for {exact}");
        }
        assert!(class.waits(start + WINDOW).is_none(), "an hour later");
        class.take(Millis(0), start + WINDOW);
        assert_eq!(class.waits(start + WINDOW).map(|waits| waits.n), Some(1));
    }
}
