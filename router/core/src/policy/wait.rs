//! The rules of a wait: which lanes a request stands in, which step it enters, when its next change is due and what it is.
//!
//! Pure functions of a compiled policy and of what is known of one waiting contact. The tenant machine and the
//! [`crate::Distributor`] both decide by these, so that the twin's fast mode cannot drift from the router. They know neither
//! conversations nor tickets, and ask the market one thing only: whether a signed-in seat has the skills of a lane.

use super::plan::{ClassPlan, LenderPlan, QueuePlan, StepPlan, leaving_mark};
use super::{WholePolicy, capacity};
use alloc::vec::Vec;
use tidegate_matcher::market::{Clause, LaneId, LaneSpec, Market, Skill, Tier};
use tidegate_model::policy::{AI_SKILL, AsyncQueue, SkipIf, WAIT_CAP_MS, relaxed};
use tidegate_model::{Level, Millis, SkillName, Timestamp};

/// What the rules know of a waiting contact.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wait {
    /// Its seniority.
    pub(crate) requested_at: Timestamp,
    pub(crate) step_entered_at: Timestamp,
    /// Until when it waits for its preferred seat alone; [`Timestamp::NEVER`] for not at all.
    pub(crate) reserved_until: Timestamp,
    pub(crate) step: u8,
    pub(crate) overdue: bool,
    /// When it is overdue whatever its queue says: soon its customer can no longer be answered. [`Timestamp::NEVER`] for not at all.
    pub(crate) last_call: Timestamp,
    /// The customer is called back: no patience ends it.
    pub(crate) is_called_back: bool,
    /// It has had an assignee, so it is served however long that takes.
    pub(crate) is_woken: bool,
    /// The end of its own timeout, which replaces the queue's `gives_up_after`.
    pub(crate) times_out_at: Option<Timestamp>,
}

impl Wait {
    #[inline(always)]
    fn gives_up_at(&self, queue: &QueuePlan) -> Timestamp {
        if self.is_called_back || self.is_woken {
            return Timestamp::NEVER;
        }
        let by_queue = || queue.gives_up_after.map(|limit| queue.after(self.requested_at, limit));
        self.times_out_at.or_else(by_queue).unwrap_or(Timestamp::NEVER)
    }
}

/// How long a contact may wait before it is overdue because its customer can be answered for `answerable_for` only: until a sixth of that is
/// left, a shift of eight hours of the two days that WeChat gives.
pub(crate) const fn last_call(answerable_for: Millis) -> Millis {
    Millis(answerable_for.0 - answerable_for.0 / 6)
}

/// Until when a contact that wakes at `at` waits for its assignee alone. The wait counts the queue's opening hours only.
pub(crate) fn assignee_until(queue: &QueuePlan, policy: &WholePolicy, at: Timestamp, is_mail: bool) -> Timestamp {
    let usual = if is_mail { AsyncQueue::MAIL_WAIT } else { AsyncQueue::CHAT_WAIT };
    queue.after_open(policy, at, queue.asynchronous.and_then(|settings| settings.assignee_wait).unwrap_or(usual))
}

/// What has come due of a wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum WaitDue {
    GiveUp,
    FreeReservation,
    Overdue,
    NextStep(u8),
    Nothing,
}

/// The slope of a class at a step of this urgency, Q16; at least the smallest one. Total: a policy is judged by it before its values are
/// known to be in their bounds.
pub(crate) const fn slope(class_q16: i64, urgency_q16: i64) -> i64 {
    let slope = class_q16.saturating_mul(urgency_q16) >> 16;
    if slope < 1 { 1 } else { slope }
}

/// Fixed term (milliseconds) and slope (Q16) of the lanes of a queue, step by step. The score goes on without a jump where the
/// slope changes (but for the steps' own weights), if steps last as long as they say: a piecewise linear marginal cost of delay.
pub(crate) fn terms(queue: &QueuePlan, class: ClassPlan) -> Vec<(i64, i64)> {
    let mut elapsed = 0;
    let mut bend = 0;
    let mut before: Option<i64> = None;
    let term = |step: &StepPlan| {
        let slope = slope(class.slope_q16, step.urgency_q16);
        bend += before.map_or(0, |before| ((before - slope) * elapsed) >> 16);
        before = Some(slope);
        elapsed = (elapsed + step.lasts.map_or(0, |lasts| lasts.0 as i64)).min(WAIT_CAP_MS as i64);
        (queue.weight_ms + step.weight_ms + bend, slope)
    };
    queue.steps.iter().map(term).collect()
}

/// The lanes of a request, one pair a step: normal and overdue.
pub(crate) fn lane_specs(queue: &QueuePlan, class: ClassPlan, weight: u16, extra: &[(SkillName, Level)]) -> Vec<[LaneSpec; 2]> {
    let people = class.people_only.then_some(Skill { skill: SkillName::of(AI_SKILL), level: Level(1) });
    let leaving = queue.takes.map(|_| leaving_mark(queue.name));
    let full = queue.marked_as.map(|queue| capacity::refused(queue, weight));
    let also = |step: usize| {
        let so_far = || queue.steps[..=step].iter().map(|step| &step.relax);
        let left = |&(skill, level): &(SkillName, Level)| Some(Skill { skill, level: relaxed(so_far(), skill, level)? });
        let asked = extra.iter().filter(|(s, _)| !s.is_none()).filter_map(left).collect();
        Clause::new(asked, people.into_iter().chain(leaving).chain(full).collect())
    };
    let spec = |(i, (step, (queue_weight_ms, slope_q16))): (usize, (&StepPlan, (i64, i64)))| {
        let normal = LaneSpec {
            queue: queue.name,
            queue_weight_ms,
            step: i as u8,
            requires: step.need.and(&also(i)),
            slope_q16,
            weight,
            tier: Tier::Normal,
            prefers: step.prefers.clone(),
            spares: step.spares,
            share: queue.share,
        };
        // Whoever is overdue takes whom he can get.
        let overdue = LaneSpec { tier: Tier::Overdue, spares: 0, ..normal.clone() };
        [normal, overdue]
    };
    queue.steps.iter().zip(terms(queue, class)).enumerate().map(spec).collect()
}

/// Step `from`, or the first one behind it that is not passed over; the one before it when a queue that would lend its agents
/// cannot spare them now: the contact stays there for another of that step's spans.
#[inline(always)]
pub(crate) fn step_from(
    steps: &[StepPlan],
    lanes: &[[u16; 2]],
    market: &Market,
    from: u8,
    spares: impl Fn(&LenderPlan) -> bool,
) -> u8 {
    let last = steps.len() - 1;
    let mut step = usize::from(from).min(last);
    while step < last && steps[step].skip_if == SkipIf::NoSeat && !market.lane_has_seat(LaneId(lanes[step][0])) {
        step += 1;
    }
    let lent = steps[step].lender.as_ref().is_none_or(spares);
    (step - usize::from(!lent && step > 0)) as u8
}

/// How long the first in line of these lanes has waited.
pub(crate) fn oldest_wait<'a>(market: &Market, lanes: impl Iterator<Item = &'a [u16; 2]>, now: Timestamp) -> Millis {
    let first = lanes.flatten().filter_map(|lane| market.lane_oldest(LaneId(*lane))).min();
    first.map_or(Millis(0), |arrived| now.since(arrived))
}

/// When something of this wait changes by itself; [`Timestamp::NEVER`] for never.
#[inline(always)]
pub(crate) fn deadline(queue: &QueuePlan, wait: &Wait) -> Timestamp {
    let after = |span: Option<Millis>| span.map_or(Timestamp::NEVER, |s| queue.after(wait.requested_at, s));
    let overdue = if wait.overdue { Timestamp::NEVER } else { after(queue.overdue_after).min(wait.last_call) };
    let lasts = queue.steps[usize::from(wait.step)].lasts;
    let step_until = lasts.map_or(Timestamp::NEVER, |l| queue.after(wait.step_entered_at, l));
    overdue.min(wait.gives_up_at(queue)).min(step_until).min(wait.reserved_until)
}

/// What is due at `at`, the first thing first.
pub(crate) fn due(queue: &QueuePlan, wait: &Wait, at: Timestamp) -> WaitDue {
    let due = |after: Option<Millis>| after.is_some_and(|s| queue.after(wait.requested_at, s) <= at);
    let lasts = queue.steps[usize::from(wait.step)].lasts;
    if wait.gives_up_at(queue) <= at {
        WaitDue::GiveUp
    } else if wait.reserved_until <= at {
        WaitDue::FreeReservation
    } else if !wait.overdue && (due(queue.overdue_after) || wait.last_call <= at) {
        WaitDue::Overdue
    } else if lasts.is_some_and(|lasts| queue.after(wait.step_entered_at, lasts) <= at) {
        WaitDue::NextStep(wait.step + 1)
    } else {
        WaitDue::Nothing
    }
}
