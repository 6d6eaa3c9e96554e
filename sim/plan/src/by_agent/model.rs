//! A period as a [`Problem`] of numbers: every possible shift on a grid of slots, and what each person may work beside their kept shifts.

use super::period::{Agent, DAY, Period};
use super::problem::{BARRED, FIRST_DAY, Problem, Shape, Start, Terms, Window};
use super::terms::Assignment;
use crate::roster::rules::Stint;
use crate::roster::{Contract, RosterError};
use crate::shifts::{BEGINNINGS_MAX, ShiftsError, divisor, every, hour, minutes};
use crate::solve::SolveError;
use std::collections::BTreeSet;
use tidegate_sim::scenario::{BreakRule, PEOPLE_MAX};

/// Most slots: a week of single minutes, or any period on a grid of five.
const SLOTS_MAX: i64 = 12_000;
/// Most people times possible shifts.
const CHOICES_MAX: usize = 20_000_000;
/// Beyond this price of a missing or surplus agent, pay would be lost in rounding.
const PRICE_MAX: f64 = 1e4;
/// The rest of a night is a shift of its own only if it lasts so long.
const CARRIED_LEAST_MIN: i64 = 120;

/// The problem, and what it takes to read its solution.
pub(super) struct Model<'a> {
    pub(super) problem: Problem,
    pub(super) slot_min: i64,
    /// The people of the problem's terms.
    pub(super) agents: Vec<Agent<'a>>,
    /// Slots after the period's end that only its last shifts can reach. They need what its first slots need.
    pub(super) overhang: usize,
}

/// A possible shift, in elapsed minutes.
#[derive(Clone, Copy)]
struct Offer {
    kind: usize,
    /// Its start on the wall clock, and in elapsed minutes, before it is cut to the period.
    wall: i64,
    begins: i64,
    from: i64,
    until: i64,
}

fn refused(error: ShiftsError) -> SolveError {
    RosterError::Shifts(error).into()
}

impl<'a> Model<'a> {
    pub(super) fn new(period: &'a Period<'a>) -> Result<Self, SolveError> {
        let (offers, overhang_min) = offers(period)?;
        let slot_min = slot_min(period, &offers)?;
        let hours: Vec<f64> = period.scenario.group.iter().map(|group| hour(period.plan, group)).collect();
        let dearest = hours.iter().copied().fold(f64::MIN_POSITIVE, f64::max);
        let end = offers.iter().map(|offer| offer.until).fold(period.length + overhang_min, i64::max);
        let mut problem = Problem {
            slots: (end / slot_min) as usize,
            slots_an_hour: 60.0 / slot_min as f64,
            days: period.days(),
            starts: Vec::new(),
            clocks: offers.iter().map(|offer| offer.wall.rem_euclid(DAY) as u32).collect::<BTreeSet<_>>().into_iter().collect(),
            lengths: Vec::new(),
            shapes: Vec::new(),
            room: room(period),
            rest: period.rules.rest.div_ceil(slot_min as u64) as usize,
            in_seven_days: period.rules.shifts_a_week.map_or(7, |most| most.min(7) as u32),
            costs: hours.iter().map(|hour| hour / dearest).collect(),
            under: period.plan.cover.under.min(PRICE_MAX),
            over: period.plan.cover.over.min(PRICE_MAX),
            people: Vec::new(),
            people_max: PEOPLE_MAX,
        };
        let stints: Vec<Stint> = offers.iter().map(|offer| add_start(&mut problem, period, offer, slot_min)).collect();
        let mut agents = period.agents(&period.rostering.kept);
        let named = agents.len();
        for (g, group) in period.scenario.group.iter().enumerate() {
            if !period.plan.people.names.contains_key(&group.name) {
                let contract = Contract::new("", &group.name);
                agents.push(Agent { contract, group: g, pattern: &period.rostering.everybody, shifts: Vec::new() });
            }
        }
        if agents.len() * offers.len() > CHOICES_MAX {
            let found = format!("{} people times {} possible shifts", agents.len(), offers.len());
            return Err(SolveError::Options(format!("{found} is above {CHOICES_MAX} (increase `every`, or plan fewer days)")));
        }
        problem.people = agents.iter().enumerate().map(|(at, agent)| terms(period, agent, at >= named, &offers, &stints)).collect();
        Ok(Self { problem, slot_min, agents, overhang: (overhang_min / slot_min) as usize })
    }

    /// By slot: how many of these groups are on the queues in these shifts.
    pub(super) fn on_queue(&self, shifts: &[Assignment], groups: &[usize]) -> Vec<i32> {
        let mut agents = vec![0; self.problem.slots];
        for shift in shifts.iter().filter(|shift| groups.contains(&shift.group)) {
            let slots = (shift.from_min / self.slot_min).max(0)..(shift.until_min() / self.slot_min + 1).min(agents.len() as i64);
            slots
                .filter(|slot| shift.is_on_queue(slot * self.slot_min + self.slot_min / 2))
                .for_each(|slot| agents[slot as usize] += 1);
        }
        agents
    }

    /// By slot: whether one of these groups has a shift type that reaches it.
    pub(super) fn reached(&self, period: &Period<'_>, groups: &[usize]) -> Vec<bool> {
        let mut reached = vec![false; self.problem.slots];
        for start in &self.problem.starts {
            if groups.iter().any(|group| period.is_for(start.kind, *group)) {
                reached[start.from..start.until].fill(true);
            }
        }
        reached
    }
}

/// Every possible shift in order of their days, and the minutes at the period's start that only an earlier shift reaches.
fn offers(period: &Period<'_>) -> Result<(Vec<Offer>, i64), SolveError> {
    let (length, whole_days) = (period.length, period.rules.length as i64 % DAY == 0);
    let (mut offers, mut nights) = (Vec::new(), Vec::new());
    for (kind, rule) in period.kinds.iter().enumerate() {
        let (earliest, lasts) = (minutes(rule.earliest) as i64, minutes(rule.lasts) as i64);
        let latest = rule.latest.map_or(earliest + DAY - 1, |latest| minutes(latest) as i64);
        // A workbook's shifts without breaks are cut to the period.
        let is_cut = !period.options.shifts.is_empty() && rule.pauses.is_empty();
        let clocks = (earliest..=latest).step_by(every(rule, period.plan.interval(period.scenario)) as usize);
        for (day, at) in clocks.flat_map(|at| (-2..period.days() as i64).map(move |day| (day, at))) {
            let Some(begins) = period.clock.elapsed(day * DAY + at).filter(|begins| (1 - lasts..length).contains(begins)) else {
                continue;
            };
            let offer = Offer { kind, wall: day * DAY + at, begins, from: begins.max(0), until: begins + lasts };
            let crosses_days = whole_days && (rule.latest.is_some() || at == earliest);
            match (begins < 0, offer.until > length) {
                (true, _) if crosses_days => nights.push(offer),
                (false, false) => offers.push(offer),
                (false, true) if crosses_days => offers.push(offer),
                _ if is_cut => offers.push(Offer { until: offer.until.min(length), ..offer }),
                _ => {}
            }
        }
        if offers.len() > BEGINNINGS_MAX {
            return Err(refused(ShiftsError::TooMany));
        }
    }
    let first = offers.iter().map(|offer| offer.from).min().ok_or_else(|| refused(ShiftsError::NoKind))?;
    let overhang = nights.iter().map(|night| night.until).max().unwrap_or(0).min(first);
    // Unless an earlier shift is kept, somebody works the rest of the night: the shortest rest of each type that closes the gap.
    if overhang > 0 && !period.rostering.kept.iter().any(|shift| shift.from_min < 0 && shift.until_min() > 0) {
        nights.retain(|night| night.until >= CARRIED_LEAST_MIN);
        nights.sort_by_key(|night| (night.kind, night.until < overhang, night.until.abs_diff(overhang)));
        nights.dedup_by_key(|night| night.kind);
        offers.extend(nights);
    }
    offers.sort_by_key(|offer| (offer.wall, offer.kind));
    Ok((offers, overhang))
}

/// The longest slot on whose grid every shift, break and interval lies.
fn slot_min(period: &Period<'_>, offers: &[Offer]) -> Result<i64, SolveError> {
    let interval = period.plan.interval(period.scenario);
    if minutes(interval) == 0 || !interval.whole_ms().is_multiple_of(60_000) {
        return Err(refused(ShiftsError::NoMinutes { interval_s: interval.seconds() }));
    }
    let breaks = period.kinds.iter().flat_map(|kind| &kind.pauses).flat_map(|pause| [pause.earliest, pause.latest(), pause.lasts]);
    let ends = offers.iter().flat_map(|offer| [offer.begins, offer.until]).chain([period.length]).map(i64::unsigned_abs);
    let slot_min = breaks.map(minutes).chain(ends).fold(minutes(interval), divisor) as i64;
    match period.length / slot_min {
        slots if slots > SLOTS_MAX => Err(SolveError::Options(format!(
            "plan.shift: the shift lengths, start times and breaks need a grid of {slot_min} min, which makes {slots} slots; the limit is {SLOTS_MAX} (use multiples of 5min)"
        ))),
        _ => Ok(slot_min),
    }
}

/// By shift type and day: how many may start it beside the kept shifts.
fn room(period: &Period<'_>) -> Vec<Vec<i64>> {
    let mut room: Vec<Vec<i64>> =
        period.kinds.iter().map(|kind| vec![kind.agents_max.unwrap_or(u32::MAX).into(); period.days()]).collect();
    for shift in period.rostering.kept.iter().filter(|shift| period.has(shift)) {
        let kind = period.fitting(shift).find(|kind| period.is_for(*kind, shift.group));
        if let Some(room) = kind.and_then(|kind| room[kind].get_mut(period.day(shift) as usize)) {
            *room = (*room - 1).max(0);
        }
    }
    room
}

/// An item's place in a list, to which it is added if it is new.
fn place<T: PartialEq>(list: &mut Vec<T>, item: T) -> usize {
    list.iter().position(|known| *known == item).unwrap_or_else(|| {
        list.push(item);
        list.len() - 1
    })
}

/// Adds an offer to the problem's starts, and gives it on the wall clock.
fn add_start(problem: &mut Problem, period: &Period<'_>, offer: &Offer, slot_min: i64) -> Stint {
    let (lasts, cut) = ((offer.until - offer.from) as u64, (offer.from - offer.begins) as u64);
    let slots = |minutes: u64| (minutes / slot_min as u64) as usize;
    let pauses: Vec<&BreakRule> = period.kinds[offer.kind].pauses.iter().filter(|pause| minutes(pause.earliest) > cut).collect();
    let worked = lasts - pauses.iter().map(|pause| minutes(pause.lasts)).sum::<u64>();
    let paid = worked + pauses.iter().filter(|pause| pause.paid).map(|pause| minutes(pause.lasts)).sum::<u64>();
    let counted = if period.rostering.counts_paid_breaks { paid } else { worked };
    let window = |pause: &&BreakRule| {
        let shape = Shape { lasts: slots(minutes(pause.lasts)), leeway: slots(minutes(pause.latest()) - minutes(pause.earliest)) };
        Window { earliest: slots(minutes(pause.earliest) - cut), shape: place(&mut problem.shapes, shape) }
    };
    let (breaks, stint) = (pauses.iter().map(window).collect(), period.stint(offer.from, lasts, worked));
    let start = Start {
        kind: offer.kind,
        day: ((offer.wall.max(0) / DAY) as usize).min(problem.days - 1),
        clock: problem.clocks.partition_point(|clock| i64::from(*clock) < offer.wall.rem_euclid(DAY)),
        from: slots(offer.from as u64),
        until: slots(offer.until as u64),
        paid: slots(paid),
        length: place(&mut problem.lengths, counted as u32),
        breaks,
        is_night: period.rules.is_night(&stint),
        is_weekend: period.rules.is_weekend(&stint),
    };
    problem.starts.push(start);
    stint
}

fn terms(period: &Period<'_>, agent: &Agent<'_>, is_unnamed: bool, offers: &[Offer], stints: &[Stint]) -> Terms {
    let (pattern, rest) = (agent.pattern, period.rules.rest as i64);
    // Each kept shift with its day, and its start time if that binds the week.
    let start = |shift: &Assignment| (!period.is_carried(shift)).then(|| period.clock.wall(shift.from_min).rem_euclid(DAY));
    let kept: Vec<_> = agent.shifts.iter().map(|shift| (*shift, period.day(shift), start(shift))).collect();
    let misses = |(offer, stint): (&Offer, &Stint)| {
        let day = offer.wall.max(0) / DAY;
        let clashes = kept.iter().any(|(shift, kept_day, start)| {
            let apart = start.filter(|_| kept_day.div_euclid(7) == day / 7).map(|start| start.abs_diff(offer.wall.rem_euclid(DAY)));
            *kept_day == day
                || shift.from_min < offer.until + rest && offer.from < shift.until_min() + rest
                || apart.zip(pattern.same_start_min).is_some_and(|(apart, most)| apart > most)
        });
        if clashes || period.bar(agent, &[offer.kind], stint).is_some() {
            BARRED
        } else {
            period.misses(pattern, &[offer.kind], stint)
        }
    };
    let of_week = |week: u64| {
        let worked = period.in_week(agent, week).iter().map(|shift| period.counted_min(shift)).sum::<u64>() as f64;
        let most = agent.contract.max_hours.map_or(f64::from(u16::MAX), |hours| 60.0 * hours);
        ((60.0 * period.due(agent, week) - worked - 1e-6).ceil() as u32, (most - worked + 1e-6) as u32)
    };
    let bits = kept.iter().map(|(_, day, _)| day + FIRST_DAY as i64).filter(|bit| (0..64).contains(bit));
    Terms {
        group: agent.group,
        is_unnamed,
        same_start: pattern.same_start_min.map(|minutes| minutes.min(DAY as u64) as u32),
        days_off_together: pattern.days_off_together,
        max_days: pattern.max_days.map_or(7, u32::from),
        size: agent.contract.max_hours.map_or(1.0, |hours| (hours / 40.0).clamp(0.05, 1.0)),
        kept_days: bits.fold(0, |days, bit| days | (1 << bit)),
        minutes: period.rules.weeks().map(of_week).collect(),
        misses: offers.iter().zip(stints).map(misses).collect(),
    }
}
