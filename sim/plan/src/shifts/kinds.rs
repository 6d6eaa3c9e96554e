//! Every beginning that the rules allow, on a grid of slots: the longest span that all their moments and the requirement share.
//!
//! A scenario of one day or of whole weeks repeats: a shift that runs past its end continues at its start.
//!
//! It knows neither groups nor how many are needed.

use super::ShiftsError;
use crate::roster::rules::{DAY_MIN, Stint, WEEK_MIN};
use crate::solve::Options;
use tidegate_sim::scenario::{Scenario, ShiftRule, Span};

/// Most slots: a week of five minutes each.
pub const SLOTS_MAX: u64 = 2_016;
/// Most beginnings of all kinds together.
pub const BEGINNINGS_MAX: usize = 20_000;

/// A break that begins so many slots into the shift, somewhere in a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Window {
    pub earliest: usize,
    pub latest: usize,
    pub lasts: usize,
    pub paid: bool,
}

/// A shift of one kind that begins in one slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Beginning {
    /// The rule's place in the plan.
    pub kind: usize,
    /// Which return of the rule's first day it is.
    pub day: usize,
    pub from: usize,
    pub lasts: usize,
    pub breaks: Vec<Window>,
}

/// See the module.
#[derive(Clone, Debug)]
pub(super) struct Slots {
    pub slot_min: u64,
    pub count: usize,
    /// Slots of one interval of the requirement.
    pub of_interval: usize,
    pub beginnings: Vec<Beginning>,
    /// Whether shifts wrap around the end.
    pub repeats: bool,
}

impl Beginning {
    /// Whether somebody who works it can be at work so many slots into it, breaks put where they do least harm.
    fn can_cover(&self, at: usize) -> bool {
        // A break is out of the way when it can end before the slot, or begin behind it.
        self.breaks.iter().all(|pause| pause.earliest + pause.lasts <= at || pause.latest > at)
    }

    /// Paid slots.
    pub(super) fn paid(&self) -> usize {
        self.lasts - self.breaks.iter().filter(|pause| !pause.paid).map(|pause| pause.lasts).sum::<usize>()
    }
}

pub(crate) fn minutes(span: Span) -> u64 {
    span.whole_ms() / 60_000
}

pub(crate) fn every(rule: &ShiftRule, interval: Span) -> u64 {
    minutes(rule.every.unwrap_or(interval)).max(1)
}

/// The kinds of shift: those of the options, or else the scenario's.
pub(crate) fn kinds<'a>(scenario: &'a Scenario, options: &'a Options) -> &'a [ShiftRule] {
    scenario.plan.as_ref().filter(|_| options.shifts.is_empty()).map_or(&options.shifts, |plan| &plan.shift)
}

/// Whether the roster repeats: the scenario lasts a day or whole weeks, and a start that a rule names runs past its end.
pub(crate) fn repeats(scenario: &Scenario, options: &Options) -> bool {
    let length = minutes(scenario.length);
    let overruns = |rule: &ShiftRule| minutes(rule.latest.unwrap_or(rule.earliest)) + minutes(rule.lasts) > DAY_MIN;
    (length == DAY_MIN || length.is_multiple_of(WEEK_MIN)) && kinds(scenario, options).iter().any(overruns)
}

/// Every allowed shift as (kind, day, start, length) in minutes; one more than [`BEGINNINGS_MAX`] at most.
fn starts(scenario: &Scenario, options: &Options, interval: Span) -> Vec<(usize, usize, u64, u64)> {
    let (length, repeats) = (minutes(scenario.length), repeats(scenario, options));
    let of_kind = |(kind, rule): (usize, &ShiftRule)| {
        let (earliest, lasts, step) = (minutes(rule.earliest), minutes(rule.lasts), every(rule, interval) as usize);
        let (named, cut) = (rule.latest.is_some(), !options.shifts.is_empty() && rule.pauses.is_empty() && !repeats);
        let latest = rule.latest.map_or(earliest + DAY_MIN - 1, minutes);
        // Days count from the one before the scenario, whose last shifts may reach into it.
        let days = u64::from(!cut)..=length.div_ceil(DAY_MIN);
        days.flat_map(move |day| (earliest..=latest).step_by(step).map(move |at| (day, at))).filter_map(move |(day, at)| {
            let (from, until) =
                ((at + day * DAY_MIN).saturating_sub(DAY_MIN), (at + day * DAY_MIN + lasts).saturating_sub(DAY_MIN));
            if cut {
                return (from < until.min(length)).then(|| (kind, day as usize, from, until.min(length) - from));
            }
            (until <= length || repeats && (named || at == earliest)).then(|| (kind, day as usize, from % length, lasts))
        })
    };
    kinds(scenario, options).iter().enumerate().flat_map(of_kind).take(BEGINNINGS_MAX + 1).collect()
}

/// By group and interval: whether the group's shifts reach all of it. `None` without shifts.
pub(crate) fn open(scenario: &Scenario, options: &Options, interval: Span) -> Option<Vec<Vec<bool>>> {
    let (kinds, length, step) = (kinds(scenario, options), minutes(scenario.length) as usize, minutes(interval) as usize);
    let starts = starts(scenario, options, interval);
    if starts.is_empty() || starts.len() > BEGINNINGS_MAX || step == 0 || !interval.whole_ms().is_multiple_of(60_000) {
        return None;
    }
    let of_group = |name: &String| {
        let mut reached = vec![false; length];
        for (.., from, lasts) in
            starts.iter().filter(|(kind, ..)| kinds[*kind].group.is_empty() || kinds[*kind].group.contains(name))
        {
            let (from, until) = (*from as usize, (from + lasts) as usize);
            reached[from..until.min(length)].fill(true);
            reached[..until.saturating_sub(length)].fill(true);
        }
        reached.chunks(step).map(|minutes| !minutes.contains(&false)).collect()
    };
    Some(scenario.group.iter().map(|group| of_group(&group.name)).collect())
}

impl Slots {
    pub(super) fn new(scenario: &Scenario, options: &Options, interval: Span) -> Result<Self, ShiftsError> {
        let (kinds, repeats) = (kinds(scenario, options), repeats(scenario, options));
        if kinds.is_empty() {
            return Err(ShiftsError::NoKind);
        }
        let (length, step) = (minutes(scenario.length), minutes(interval));
        if step == 0 || !interval.whole_ms().is_multiple_of(60_000) {
            return Err(ShiftsError::NoMinutes { interval_s: interval.seconds() });
        }
        // Beginnings return every day, so a day is a whole number of slots where there is a second one.
        let first = if length > DAY_MIN || repeats { divisor(step, DAY_MIN) } else { step };
        // So is the scenario, where shifts are cut to it.
        let first = if options.shifts.is_empty() { first } else { divisor(divisor(first, DAY_MIN), length) };
        let slot_min = kinds.iter().fold(first, |slot, rule| {
            let breaks = rule.pauses.iter().flat_map(|pause| [pause.earliest, pause.latest(), pause.lasts]).map(minutes);
            breaks.chain([minutes(rule.earliest), minutes(rule.lasts), every(rule, interval)]).fold(slot, divisor)
        });
        let count = length.div_ceil(slot_min);
        if count > SLOTS_MAX {
            return Err(ShiftsError::TooFine { slots: count, slot_min });
        }
        let slots = |span: Span| (minutes(span) / slot_min) as usize;
        let starts = starts(scenario, options, interval);
        if starts.len() > BEGINNINGS_MAX {
            return Err(ShiftsError::TooMany);
        }
        let beginnings = starts.into_iter().map(|(kind, day, from, lasts)| {
            let breaks = kinds[kind].pauses.iter().map(|pause| Window {
                earliest: slots(pause.earliest),
                latest: slots(pause.latest()),
                lasts: slots(pause.lasts),
                paid: pause.paid,
            });
            Beginning { kind, day, from: (from / slot_min) as usize, lasts: (lasts / slot_min) as usize, breaks: breaks.collect() }
        });
        let of_interval = (step / slot_min) as usize;
        Ok(Self { slot_min, count: count as usize, of_interval, beginnings: beginnings.collect(), repeats })
    }

    /// The slot that is so many into a shift.
    pub(super) fn at(&self, beginning: &Beginning, at: usize) -> usize {
        (beginning.from + at) % self.count
    }

    /// The slots of a shift.
    pub(super) fn of(&self, beginning: &Beginning) -> impl Iterator<Item = usize> {
        (0..beginning.lasts).map(|at| self.at(beginning, at))
    }

    /// Those in which its breaks allow somebody to be at work.
    pub(super) fn at_work(&self, beginning: &Beginning) -> impl Iterator<Item = usize> {
        (0..beginning.lasts).filter(|at| beginning.can_cover(*at)).map(|at| self.at(beginning, at))
    }

    /// How many slots `later` is after `slot`, around the end where the roster repeats.
    pub(super) fn after(&self, slot: usize, later: usize) -> Option<usize> {
        later.checked_sub(slot).or(self.repeats.then(|| later + self.count - slot))
    }

    pub(super) fn stint(&self, beginning: &Beginning) -> Stint {
        let worked = beginning.lasts - beginning.breaks.iter().map(|pause| pause.lasts).sum::<usize>();
        Stint {
            from: self.minute(beginning.from),
            until: self.minute(beginning.from + beginning.lasts),
            worked: self.minute(worked),
        }
    }

    /// Minutes after the scenario's start.
    pub(super) fn minute(&self, slot: usize) -> u64 {
        slot as u64 * self.slot_min
    }
}

/// Greatest common divisor; Euclid.
pub(crate) fn divisor(a: u64, b: u64) -> u64 {
    if b == 0 { a } else { divisor(b, a % b) }
}
