//! Staffing for work that can wait, such as e-mail and tickets.
//!
//! Time is counted in opening hours: what arrives while the team is closed is there when it opens. The work is spread as evenly as
//! the threshold allows, and the simulator then finds the smallest margin on top that meets the target. Later turns go before new
//! contacts, so their work follows the answers before them and is not spread.

use super::input::INTERVALS_MAX;
use super::search::{Found, overall, play, ratio};
use super::workload::{Row, Turns, Workload};
use super::{Deferred, Options, Requirement, SIMULATED_CONTACTS_MAX, Simulation, StaffError};
use crate::opening::STEP_S;
use tidegate_sim::run::Crew;

/// The longest interval of the result.
const INTERVAL_MAX_S: i64 = 1_800;
/// The contacts that one try simulates by default, and the range of its replications.
const BUDGET: f64 = 5e5;
const REPLICATIONS: (f64, f64) = (24.0, 200.0);
/// The margins that are tried: the first, each so much larger than the one before, and how many.
const MARGINS: (f64, f64, i32) = (0.01, 1.3, 30);

/// The open intervals of each queue, with what arrived since the one before and their share of the backlog.
pub(super) fn open_rows(rows: &[Row], deferred: &Deferred) -> Result<Vec<Row>, StaffError> {
    if deferred.open.is_none() && rows.iter().any(|row| row.interval_s >= 86_400) {
        return Err(StaffError::NoOpeningHours);
    }
    let all: f64 = rows.iter().map(|row| row.offered).sum();
    let fits = |step_s: i64| {
        rows.iter().all(|row| i64::from(row.interval_s) % step_s == 0 && row.local_s() % step_s == 0)
            && deferred.open.as_ref().is_none_or(|open| open.fits(step_s))
    };
    let step_s = [INTERVAL_MAX_S, STEP_S, 300].into_iter().find(|step_s| fits(*step_s)).unwrap_or(60);
    let mut open = Vec::new();
    for queue in rows.chunk_by(|a, b| a.queue == b.queue) {
        let first = open.len();
        add_open(queue, deferred, step_s, &mut open)?;
        let (own, offered) = (&mut open[first..], queue.iter().map(|row| row.offered).sum::<f64>());
        if offered > 0.0 {
            let aht_s = queue.iter().map(|row| row.offered * row.aht_s).sum::<f64>() / offered;
            let days = own.chunk_by(|a, b| a.day() == b.day()).take(deferred.backlog_days.map_or(usize::MAX, usize::from));
            let count: usize = days.map(<[Row]>::len).sum();
            own[..count].iter_mut().for_each(|row| add(row, deferred.backlog * offered / all / count as f64, aht_s));
        }
    }
    Ok(open)
}

fn add(row: &mut Row, contacts: f64, aht_s: f64) {
    if contacts > 0.0 {
        row.aht_s = (row.offered * row.aht_s + contacts * aht_s) / (row.offered + contacts);
        row.offered += contacts;
    }
}

fn add_open(queue: &[Row], deferred: &Deferred, step_s: i64, open: &mut Vec<Row>) -> Result<(), StaffError> {
    let (first, last) = (&queue[0], &queue[queue.len() - 1]);
    let (from_s, until_s) = match deferred.open {
        // Whole days, because the team may be open before the first contact and after the last.
        Some(_) => (
            first.start_s - first.local_s().rem_euclid(86_400),
            last.end_s() + (-last.local_s() - i64::from(last.interval_s)).rem_euclid(86_400),
        ),
        None => (first.start_s, last.end_s()),
    };
    if (until_s - from_s) / step_s > INTERVALS_MAX as i64 {
        return Err(StaffError::TooManyIntervals);
    }
    let (begins, mut waiting) = (open.len(), Row { offered: 0.0, ..first.clone() });
    for start_s in (from_s..until_s).step_by(step_s as usize) {
        let source = &queue[queue.partition_point(|row| row.start_s <= start_s).saturating_sub(1)];
        let is_listed = (source.start_s..source.end_s()).contains(&start_s);
        if is_listed {
            add(&mut waiting, source.offered * step_s as f64 / f64::from(source.interval_s), source.aht_s);
        }
        let row = Row { start_s, interval_s: step_s as u32, offered: waiting.offered, aht_s: waiting.aht_s, ..source.clone() };
        if deferred.open.as_ref().map_or(is_listed, |open| open.contains(row.local_s())) {
            open.push(row);
            waiting.offered = 0.0;
        }
    }
    // The period is taken to repeat, so what arrives after the last closing is there at the first opening.
    let opening = open.get_mut(begins).ok_or_else(|| StaffError::NeverOpen { queue: first.queue.clone() })?;
    add(opening, waiting.offered, waiting.aht_s);
    if open.len() > INTERVALS_MAX { Err(StaffError::TooManyIntervals) } else { Ok(()) }
}

/// The agents who are busy in each interval if a queue's work is done as evenly as possible: not before it arrives, at most
/// `wait` intervals later, and all of it by the end. This is the taut string between the two cumulative curves.
fn levelled(queue: &[Row], wait: usize) -> Vec<f64> {
    let mut arrived = vec![0.0];
    queue.iter().for_each(|row| arrived.push(arrived[arrived.len() - 1] + row.offered * row.aht_s / f64::from(row.interval_s)));
    let due = |at: usize| arrived[if at == queue.len() { at } else { at.saturating_sub(wait) }];
    let (mut busy, mut done) = (Vec::new(), 0.0);
    while busy.len() < queue.len() {
        let from = busy.len();
        // The lowest and the highest constant rate that stays between the curves, each with the point that sets it.
        let (mut low, mut high, mut bend) = ((f64::MIN, from), (f64::MAX, from), None);
        for (at, arrived) in arrived.iter().enumerate().skip(from + 1) {
            let [least, most] = [due(at), *arrived].map(|work| (work - done) / (at - from) as f64);
            bend = if least > high.0 { Some(high) } else { (most < low.0).then_some(low) };
            if bend.is_some() {
                break;
            }
            (low, high) = (if least >= low.0 { (least, at) } else { low }, if most <= high.0 { (most, at) } else { high });
        }
        let (rate, until) = bend.unwrap_or(low);
        busy.resize(until, rate.max(0.0));
        done += rate * (until - from) as f64;
    }
    busy
}

/// Moves the later turns' share of a queue's work to when the customers reply: an exponential time after each answer, with what
/// falls after the end of the period at its start.
fn with_replies(busy: Vec<f64>, turns: Option<&Turns>, interval_s: u32) -> Vec<f64> {
    let Some(turns) = turns else { return busy };
    let stays = libm::exp(-1e3 * f64::from(interval_s) / turns.reply_after.mean_ms());
    let step = |level: f64, answered: &f64| stays * level + (1.0 - stays) * answered;
    let mut turn: Vec<f64> = busy.iter().map(|busy| busy / turns.mean).collect();
    let mut all = turn.clone();
    for before in 1..turns.mean.ceil() as u32 {
        let share = (turns.mean - f64::from(before)).min(1.0);
        // The level that the period both begins and ends with.
        let mut level = turn.iter().fold(0.0, step) / (1.0 - libm::pow(stays, turn.len() as f64));
        for (turn, all) in turn.iter_mut().zip(&mut all) {
            level = step(level, turn);
            *turn = level;
            *all += share * level;
        }
    }
    all
}

pub(super) fn run(workload: &Workload, options: &Options, crew: &dyn Crew) -> Result<Found, StaffError> {
    // Each turn is simulated as a contact is, and the warm-up at most doubles them.
    let turns = workload.turns.as_ref();
    let contacts = workload.rows.iter().map(|row| row.offered).sum::<f64>() * turns.map_or(1.0, |turns| 2.0 * turns.mean);
    let replications = options.replications.map_or((BUDGET / contacts).clamp(REPLICATIONS.0, REPLICATIONS.1) as u64, u64::from);
    if contacts * replications as f64 * 8.0 > SIMULATED_CONTACTS_MAX {
        return Err(StaffError::TooManyContacts { contacts, replications });
    }
    // Half the threshold absorbs chance.
    let wait = |queue: &[Row]| (options.within_s / 2.0 / f64::from(queue[0].interval_s)) as usize;
    let queues = || workload.rows.chunk_by(|a, b| a.queue == b.queue);
    let busy: Vec<f64> =
        queues().flat_map(|queue| with_replies(levelled(queue, wait(queue)), turns, queue[0].interval_s)).collect();
    let agents_at = |margins: &[i32]| -> Vec<u32> {
        let each = queues()
            .zip(margins)
            .flat_map(|(queue, step)| std::iter::repeat_n(MARGINS.0 * libm::pow(MARGINS.1, f64::from(*step)), queue.len()));
        let least = 1.0 / options.max_occupancy.unwrap_or(1.0);
        busy.iter().zip(each).map(|(busy, margin)| ((busy * least.max(1.0 + margin) - 1e-9).ceil() as u32).max(1)).collect()
    };
    // Each queue bisects its own margin, on the same customers.
    let (mut too_low, mut enough) = (vec![-1; queues().count()], vec![MARGINS.2; queues().count()]);
    while too_low.iter().zip(&enough).any(|(too_low, enough)| enough - too_low > 1) {
        let tried: Vec<i32> = too_low.iter().zip(&enough).map(|(too_low, enough)| (too_low + enough + 1) / 2).collect();
        let sums = play(workload, &agents_at(&tried), options.seed, 0, replications, crew)?;
        let mut rest = sums.as_slice();
        for (at, queue) in queues().enumerate() {
            let (own, later) = rest.split_at(queue.len());
            // The slack keeps the target when the plan meets other customers.
            let meets = overall(own).is_none_or(|level| 1.0 - level <= 0.85 * (1.0 - options.service_level));
            *(if meets { &mut enough[at] } else { &mut too_low[at] }) = tried[at];
            rest = later;
        }
    }
    let agents = agents_at(&enough);
    let sums = play(workload, &agents, options.seed, 1, replications, crew)?;
    let requirements = agents.iter().zip(&sums).map(|(agents, sums)| {
        let service_level = if sums.served_within.y > 0 { ratio(&sums.served_within) } else { 1.0 };
        let (wait_s, occupancy) = (ratio(&sums.wait_ms) / 1_000.0, ratio(&sums.busy_ms).min(1.0));
        Requirement { agents: *agents, service_level, occupancy, mean_wait_s: wait_s, asa_s: wait_s, ..Requirement::IDLE }
    });
    let simulation = Simulation { replications, unsettled_intervals: 0 };
    Ok(Found { requirements: requirements.collect(), simulation, erlang_c_level: None, erlang_a_level: None, margin_hours: 0.0 })
}
