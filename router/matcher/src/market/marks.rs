//! What a freed seat compares of its lanes: one number each.
//!
//! The score of a lane's first contact grows by its slope, and everything else in it is settled when somebody else comes to stand
//! first. So a lane keeps that score as of one moment for all lanes, the epoch, in a column of its own: where slopes are alike (mostly)
//! comparing the column is comparing the scores, and a search of fifty lanes reads fifty numbers that lie near.
//!
//! It speaks while no contact has waited for longer than the score counts, and none is from the future; else [`Marks::ahead`] says so and
//! the search reckons each score by itself. It refuses to know what a seat adds: that is the same for every lane that it could outdo.

use super::lanes::LaneHead;
use super::select::{CAP_MS, Threshold, UNSCORED};
use crate::pages;
use alloc::vec::Vec;

/// Lanes that are compared together: a word has a bit for each.
pub(super) const TOGETHER: usize = 64;

/// Lanes that need little room.
const FEW: usize = 8;

/// A first contact that came so much later than the epoch begins a new one.
const EPOCH_MS: i64 = 1 << 30;

/// By lane.
#[derive(Clone, Debug, Default)]
pub(super) struct Marks {
    /// Scores at the epoch, without what the seat adds; [`UNSCORED`] where the first contact is not simply the candidate.
    values: Vec<i64>,
    slopes: Vec<u32>,
    weights: Vec<u16>,
    /// Slopes differ.
    sloped: bool,
    /// No lane takes more units.
    weight_most: u16,
    epoch: i64,
    /// Keys of the first contacts since the epoch began lie between these.
    from: i64,
    until: i64,
}

impl Marks {
    pub(super) fn reserve(&mut self, lanes: usize) {
        pages::reserve(&mut self.values, lanes);
        pages::reserve(&mut self.slopes, lanes);
        pages::reserve(&mut self.weights, lanes);
    }

    /// The lane `at` is a new one, or the next. O(lanes).
    pub(super) fn put(&mut self, at: usize, slope: u32, weight: u16) {
        if at == self.values.len() {
            self.values.push(UNSCORED);
            self.slopes.push(slope);
            self.weights.push(weight);
        }
        (self.values[at], self.slopes[at], self.weights[at]) = (UNSCORED, slope, weight);
        self.sloped = self.slopes.iter().any(|other| *other != slope);
        self.weight_most = self.weights.iter().copied().max().unwrap_or(0);
    }

    #[inline]
    pub(super) fn shut(&mut self, at: usize) {
        self.values[at] = UNSCORED;
    }

    /// Notes the first contact of an open lane. `false` when its time has left the epoch: see [`Self::begin`].
    #[inline]
    pub(super) fn open(&mut self, at: usize, head: &LaneHead) -> bool {
        self.from = self.from.min(head.key);
        self.until = self.until.max(head.key);
        // Beyond the cap the column says nothing, and nothing overflows.
        self.values[at] = head.fixed + i64::from(head.slope) * (self.epoch - head.key).clamp(-CAP_MS, CAP_MS);
        head.key - self.epoch <= EPOCH_MS
    }

    /// A new epoch: every open lane is to be noted again.
    pub(super) fn begin(&mut self, epoch: i64) {
        (self.epoch, self.from, self.until) = (epoch, epoch, epoch);
    }

    /// Milliseconds since the epoch, if the column speaks at this moment.
    #[inline]
    pub(super) fn ahead(&self, now_ms: i64) -> Option<i64> {
        (now_ms >= self.until && now_ms - self.from <= CAP_MS).then_some(now_ms - self.epoch)
    }

    /// Scores up to [`TOGETHER`] lanes for a seat of `free` units. Gives what has been noted so far, and a bit for each lane that may
    /// be first or second.
    #[inline]
    pub(super) fn score(&self, seen: Threshold, batch: &[u16], free: u16, ahead: i64) -> (Threshold, u64) {
        let Self { values, slopes, weights, .. } = self;
        if self.sloped || free < self.weight_most {
            scored(values, seen, batch, |l, value| {
                let is_open = value != UNSCORED && weights[l] <= free;
                if is_open { value + i64::from(slopes[l]) * ahead } else { UNSCORED }
            })
        } else {
            scored(values, seen, batch, |_, value| value)
        }
    }
}

/// Most seats serve few lanes, and room for 64 scores takes longer to make ready than these take to compare.
#[inline]
fn scored(values: &[i64], seen: Threshold, batch: &[u16], now: impl Fn(usize, i64) -> i64) -> (Threshold, u64) {
    if batch.len() <= FEW { leading::<FEW>(values, seen, batch, now) } else { leading::<TOGETHER>(values, seen, batch, now) }
}

/// A function of its own: the loops need the registers.
#[inline(never)]
fn leading<const ROOM: usize>(
    values: &[i64],
    mut seen: Threshold,
    batch: &[u16],
    now: impl Fn(usize, i64) -> i64,
) -> (Threshold, u64) {
    let mut scores = [UNSCORED; ROOM];
    for (score, &l) in scores.iter_mut().zip(batch) {
        *score = now(usize::from(l), values[usize::from(l)]);
        seen.note(*score);
    }
    (seen, seen.admitted(&scores[..batch.len().min(ROOM)]))
}

#[cfg(test)]
mod tests {
    use super::{CAP_MS, EPOCH_MS};
    use crate::market::*;
    use proptest::prelude::*;
    use tidegate_model::{ContactId, Level, Millis, SkillName};

    proptest! {
        /// Epochs begin and end, contacts wait for longer than a wait counts, and come from the future: whoever the column lets
        /// through is the first and second of a full comparison.
        #[test]
        fn the_column_leads_to_the_best_two(
            slopes in prop::collection::vec(prop_oneof![Just(65_536_i64), 1_i64..1 << 20], 1..90),
            alike in any::<bool>(),
            steps in prop::collection::vec((0_u64..90, prop_oneof![0_u64..4, Just(EPOCH_MS as u64), Just(CAP_MS as u64)], 0_u64..3), 1..120),
        ) {
            let mut market = Market::new(MarketLimits { tickets: 200, seats: 1, lanes: 90, classes: 1 });
            let skills = [Skill { skill: SkillName(1), level: Level(1) }];
            let seat = market.seat_insert(SeatId(1), &skills, 2, 0);
            for (n, slope) in slopes.iter().enumerate() {
                let requires = if n % 3 == 0 { Vec::new() } else { skills.to_vec() };
                let mut spec = LaneSpec::new(QueueName(n as u64 + 1), requires);
                (spec.slope_q16, spec.weight) = (if alike { 65_536 } else { *slope }, if alike { 1 } else { 1 + (n % 3) as u16 });
                spec.tier = if n % 7 == 6 { Tier::Overdue } else { Tier::Normal };
                prop_assert!(market.lane(&spec).is_some());
            }
            let mut now = 1_000_000;
            market.seat_open(seat, Timestamp(now));
            for (n, (lane, later, ahead)) in steps.into_iter().enumerate() {
                now += later;
                let lane = LaneId((lane % slopes.len() as u64) as u16);
                let (contact, arrived) = (ContactId(n as u64 + 1), Timestamp(now + ahead / 2));
                market.ticket_insert(TicketSpec { contact, lane, arrived, head_start: Millis(0), excluded: Exclusions::NONE, reserved: None });
                let found = market.select_contact(seat, Timestamp(now)).choice;
                let bids = market.tickets_for(seat, Timestamp(now), 2);
                let want: Vec<_> = bids.first.iter().map(|bid| (market.ticket_contact(bid.ticket), bid.terms.score())).collect();
                let got: Option<Vec<_>> = found.map(|choice| {
                    let second = choice.runner_up.map(|other| (Some(ContactId(other.id)), other.score));
                    [(Some(choice.contact), choice.terms.score())].into_iter().chain(second).collect()
                });
                prop_assert_eq!(got.unwrap_or_default(), want);
                if let Some(choice) = found.filter(|_| n % 3 == 0) {
                    market.ticket_remove(choice.ticket);
                }
            }
        }
    }
}
