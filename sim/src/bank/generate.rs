//! The demo's built-in week: a generated trace with the shape of the bank's 16 to 23 May 1999.
//!
//! Callers are drawn from the figures below, which were fitted to the bank's record and rounded. The simulator then routes them
//! to a roster under the demo's policy, and each contact record becomes one row. No row comes from the record.
//! `examples/bank-1999/generated-week.csv.gz` is a copy of [`generated_week`], and a test keeps the two equal.

use super::policy::{self, PHANTOM_TAG, PRIORITY_CLASS, REGULAR_CLASS};
use super::{Asking, Break, Course, DeskHabits, PlannedAgent, Script, Shift, Visit, WrapUp};
use crate::kernel::sample::{Uniform, normal_quantile, pick};
use crate::kernel::{Mrg32k3a, Purpose, Streams};
use crate::trace::{AgentName, Day, HEADER, ServiceType};
use crate::twin::bank::{Play, PlayError, place_of, play};
use tidegate_model::record::ContactRecord;
use tidegate_model::{CustomerId, SeatId, Timestamp};

const SEED: u64 = 1999;
const HOUR_MS: u64 = 3_600_000;
/// The centre opens at 07:00 and closes at midnight.
const OPENS: u64 = 7;
const OPEN_HOURS: usize = 17;
/// The last arrival and the last sign-out come before midnight, so that no time in a row belongs to the next day.
const LAST_ARRIVAL_MS: u64 = 24 * HOUR_MS - 300_000;
const LAST_SIGN_OUT_MS: u64 = 24 * HOUR_MS - 60_000;
const SHIFT_HOURS_MAX: u64 = 9;
/// Identified callers are drawn from this many customers.
const CUSTOMERS: usize = 3_000;
const PHANTOM_SHARE: f64 = 0.01;

/// One day of May 1999, for each hour from 07:00.
struct Profile {
    day: u8,
    /// Expected callers who ask for an agent, redials included.
    calls: [u16; OPEN_HOURS],
    agents: [u8; OPEN_HOURS],
    /// Hours of a surge, each with its mean handle time in seconds.
    surges: &'static [(u64, f64)],
}

/// Sunday to Sunday: four working days, a holiday from Thursday afternoon to Saturday evening, and the storm day.
const WEEK: [Profile; 8] = [
    Profile {
        day: 16,
        calls: [40, 70, 120, 165, 140, 135, 70, 150, 165, 175, 105, 85, 55, 50, 35, 30, 130],
        agents: [3, 7, 8, 9, 9, 10, 7, 11, 10, 10, 8, 7, 6, 5, 4, 4, 4],
        surges: &[],
    },
    Profile {
        day: 17,
        calls: [365, 65, 60, 55, 35, 25, 25, 15, 25, 25, 25, 25, 25, 25, 40, 35, 5],
        agents: [5, 5, 5, 4, 3, 3, 4, 3, 4, 4, 4, 4, 3, 4, 4, 4, 1],
        surges: &[(7, 35.0)],
    },
    Profile {
        day: 18,
        calls: [30, 95, 110, 145, 145, 150, 150, 140, 180, 165, 135, 115, 40, 50, 65, 45, 35],
        agents: [3, 6, 8, 8, 8, 8, 9, 7, 7, 8, 6, 6, 4, 5, 4, 4, 3],
        surges: &[],
    },
    Profile {
        day: 19,
        calls: [45, 80, 95, 115, 145, 95, 135, 120, 130, 80, 65, 75, 65, 60, 60, 40, 40],
        agents: [3, 6, 6, 7, 8, 8, 9, 9, 8, 7, 5, 5, 6, 6, 3, 3, 3],
        surges: &[],
    },
    Profile {
        day: 20,
        calls: [30, 85, 90, 70, 75, 70, 40, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0],
        agents: [4, 7, 9, 9, 9, 7, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0],
        surges: &[],
    },
    Profile { day: 21, calls: [0; OPEN_HOURS], agents: [0; OPEN_HOURS], surges: &[] },
    Profile {
        day: 22,
        calls: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 50, 40, 30],
        agents: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 3, 4, 4],
        surges: &[],
    },
    Profile {
        day: 23,
        calls: [45, 110, 105, 150, 120, 120, 170, 145, 135, 150, 145, 95, 55, 255, 365, 525, 35],
        agents: [3, 5, 6, 8, 7, 8, 12, 11, 9, 8, 7, 5, 6, 5, 3, 3, 1],
        surges: &[(20, 70.0), (21, 35.0), (22, 95.0), (23, 95.0)],
    },
];

/// A log-normal duration.
#[derive(Clone, Copy)]
struct LogNormal {
    mean_s: f64,
    /// The standard deviation divided by the mean.
    variation: f64,
}

/// Time in the voice response unit before asking for an agent, and before hanging up there.
const VRU: LogNormal = LogNormal { mean_s: 8.0, variation: 0.6 };
const VRU_ONLY: LogNormal = LogNormal { mean_s: 35.0, variation: 3.0 };
/// Time that an agent is away after a call although somebody waits: ordinarily, and in a surge.
const WRAP_UP: LogNormal = LogNormal { mean_s: 55.0, variation: 3.0 };
const SURGE_WRAP_UP: LogNormal = LogNormal { mean_s: 30.0, variation: 3.0 };
/// No drawn duration is longer; a longer wrap-up would be read back as a break.
const DURATION_MAX_S: f64 = 1_800.0;

/// Callers of one service type.
#[derive(Clone, Copy)]
struct Callers {
    kind: ServiceType,
    /// Their share of the calls in an ordinary hour.
    share: f64,
    handle: LogNormal,
    wrap_up: LogNormal,
    /// The mean of an exponential patience.
    patience_s: f64,
    /// The share who are identified; high-priority customers are among them.
    identified: f64,
    high_priority: f64,
}

const fn callers(kind: ServiceType, share: f64, handle: (f64, f64), patience_s: f64, identified: f64, high: f64) -> Callers {
    let handle = LogNormal { mean_s: handle.0, variation: handle.1 };
    Callers { kind, share, handle, wrap_up: WRAP_UP, patience_s, identified, high_priority: high }
}

const ORDINARY: [Callers; 6] = [
    callers(ServiceType::PS, 0.717, (200.0, 1.2), 370.0, 0.68, 0.45),
    callers(ServiceType::NW, 0.132, (120.0, 1.25), 220.0, 0.0, 0.0),
    callers(ServiceType::NE, 0.099, (315.0, 1.3), 760.0, 0.77, 0.64),
    callers(ServiceType::TT, 0.039, (110.0, 1.4), 250.0, 0.76, 0.41),
    callers(ServiceType::IN, 0.010, (390.0, 1.7), 320.0, 0.0, 0.0),
    callers(ServiceType::PE, 0.003, (390.0, 0.75), 690.0, 0.8, 0.4),
];

/// The generated week as CSV text, in the columns of [`HEADER`]. Every call returns the same bytes, on every machine.
///
/// # Errors
/// [`PlayError`] if the built-in policy is invalid.
pub fn generated_week() -> Result<String, PlayError> {
    let streams = Streams::seeded(SEED);
    let options = Play { habits: DeskHabits { accept_ms: 0, wrap_up: WrapUp::AsRecorded }, ..Play::default() };
    let mut text = format!("{HEADER}\n");
    for profile in &WEEK {
        let day = Day::new(1999, 5, profile.day).expect("a day of May");
        let visits = profile.visits(&mut streams.for_(Purpose::Arrivals, u64::from(profile.day)));
        let script = Script { origin: day, days: vec![(day, 0)], visits, shifts: profile.shifts() };
        let mut records = play(&script, options)?.tenant.contacts;
        records.sort_by_key(|record| place_of(record.conversation));
        for (visit, record) in script.visits.iter().zip(&records) {
            text.push_str(&row(day, visit, record, options.start));
        }
    }
    Ok(text)
}

impl Profile {
    /// The day's callers in order of arrival: a Poisson process whose rate changes by the hour.
    fn visits(&self, random: &mut Mrg32k3a) -> Vec<Visit> {
        let mut visits = Vec::new();
        // The line is silent from 02:00 to 06:00.
        for hour in (0..2).chain(6..24) {
            let asking = u64::checked_sub(hour, OPENS).map_or(0.0, |open| f64::from(self.calls[open as usize]));
            let surge = self.surges.iter().find(|(at, _)| *at == hour).map(|(_, handle_s)| *handle_s);
            // Some callers never leave the voice response unit, also while the centre is closed.
            let rate = asking * if surge.is_some() { 1.15 } else { 1.05 } + 1.0;
            let mut elapsed = random.next_exponential() / rate;
            while elapsed < 1.0 {
                let arrive_ms = hour * HOUR_MS + (elapsed * 3_600.0) as u64 * 1_000;
                if arrive_ms <= LAST_ARRIVAL_MS {
                    let callers = surge.map_or_else(|| Callers::ordinary(random), Callers::surge);
                    let asks = random.next_u01() < asking / rate;
                    visits.push(callers.visit(visits.len() as u32, arrive_ms, asks, random));
                }
                elapsed += random.next_exponential() / rate;
            }
        }
        visits
    }

    /// A roster with the profile's number of agents in each hour. Each position is covered by as few agents as the longest
    /// shift allows, and an hour in which the position is not needed is a break.
    fn shifts(&self) -> Vec<Shift> {
        let mut shifts = Vec::new();
        for position in 0..self.agents.into_iter().max().unwrap_or(0) {
            let needed: Vec<u64> = (OPENS..).zip(self.agents).filter(|(_, on)| *on > position).map(|(hour, _)| hour).collect();
            let mut rest = needed.as_slice();
            while let Some(first) = rest.first() {
                let (hours, later) = rest.split_at(rest.partition_point(|hour| *hour < first + SHIFT_HOURS_MAX));
                shifts.push(shift(SeatId(shifts.len() as u64 + 1), position, hours));
                rest = later;
            }
        }
        shifts
    }
}

fn shift(seat: SeatId, position: u8, hours: &[u64]) -> Shift {
    use ServiceType::{IN, NE, NW, PE, PS, TT};
    let gaps = hours.windows(2).filter(|pair| pair[1] > pair[0] + 1);
    let agent = PlannedAgent {
        name: AgentName::new(&agent_name(seat)).expect("a letter and digits"),
        sign_in_ms: hours[0] * HOUR_MS,
        sign_out_ms: LAST_SIGN_OUT_MS.min((hours[hours.len() - 1] + 1) * HOUR_MS),
        breaks: gaps.map(|pair| Break { from_ms: (pair[0] + 1) * HOUR_MS, until_ms: pair[1] * HOUR_MS }).collect(),
        skills: if position.is_multiple_of(2) { vec![PS, NE, NW, TT] } else { vec![PS, PE, IN, NW, TT] },
        services: 0,
    };
    let profile = policy::profile(&agent);
    Shift { day: 0, seat, profile, sign_in_ms: agent.sign_in_ms, breaks: agent.breaks, sign_out_ms: agent.sign_out_ms }
}

fn agent_name(seat: SeatId) -> String {
    format!("A{:02}", seat.0)
}

impl Callers {
    fn ordinary(random: &mut Mrg32k3a) -> Self {
        let mut left = random.next_u01();
        let found = ORDINARY.into_iter().find(|callers| {
            left -= callers.share;
            left < 0.0
        });
        found.unwrap_or(ORDINARY[0])
    }

    /// In a surge nearly all calls are regular ones: short, impatient and mostly unidentified.
    fn surge(handle_s: f64) -> Self {
        Self { wrap_up: SURGE_WRAP_UP, ..callers(ServiceType::PS, 1.0, (handle_s, 2.2), 60.0, 0.19, 0.07) }
    }

    fn visit(self, row: u32, arrive_ms: u64, asks: bool, random: &mut Mrg32k3a) -> Visit {
        let phantom = random.next_u01() < PHANTOM_SHARE;
        let course = if phantom {
            Course::Phantom
        } else if asks {
            let at_ms = arrive_ms + VRU.draw_ms(random);
            let gives_up_ms = at_ms + whole_seconds_ms(self.patience_s * random.next_exponential());
            Course::Asks { at_ms, gives_up_ms, handle_ms: self.handle.draw_ms(random), pause_ms: self.wrap_up.draw_ms(random) }
        } else {
            Course::LeavesBot { at_ms: arrive_ms + VRU_ONLY.draw_ms(random) }
        };
        // The bank identified only callers who asked for an agent.
        let rank = if asks { random.next_u01() } else { 1.0 };
        let customer =
            if rank < self.identified { CustomerId(pick(random.next_u01(), CUSTOMERS) as u64 + 1) } else { CustomerId::NONE };
        let class = if rank < self.high_priority { PRIORITY_CLASS } else { REGULAR_CLASS };
        let asking = Asking { queue: self.kind.code(), class, tag: phantom.then_some(PHANTOM_TAG) };
        Visit { day: 0, row, arrive_ms, course, asking, customer }
    }
}

impl LogNormal {
    fn draw_ms(self, random: &mut Mrg32k3a) -> u64 {
        let variance = libm::log1p(self.variation * self.variation);
        whole_seconds_ms(self.mean_s * libm::exp(libm::sqrt(variance) * normal_quantile(random.next_u01()) - variance / 2.0))
    }
}

/// A trace holds whole seconds, and a duration of 0 means that nothing happened.
fn whole_seconds_ms(seconds: f64) -> u64 {
    seconds.clamp(1.0, DURATION_MAX_S).round() as u64 * 1_000
}

/// One line of the trace.
fn row(day: Day, visit: &Visit, record: &ContactRecord, midnight: Timestamp) -> String {
    let seconds = |at: Timestamp| at.since(midnight).0 / 1_000;
    let (entry_s, end_s) = (seconds(record.began_at), seconds(record.ended_at));
    let vru_s = record.requested_at.map_or(end_s, seconds) - entry_s;
    let queue = match record.requested_at.map(seconds).map(|from_s| (from_s, record.assigned_at.map_or(end_s, seconds) - from_s)) {
        Some((from_s, wait_s)) if wait_s > 0 => format!("{from_s},{wait_s}"),
        _ => ",0".to_owned(),
    };
    let outcome = match (visit.course, record.assigned_at) {
        (Course::Asks { handle_ms, .. }, Some(at)) => {
            format!("AGENT,{},{},{}", seconds(at), handle_ms / 1_000, agent_name(record.seat))
        }
        (Course::Phantom, _) => "PHANTOM,,0,".to_owned(),
        _ => "HANG,,0,".to_owned(),
    };
    let priority = if visit.asking.class == PRIORITY_CLASS { 2 } else { u8::from(visit.customer != CustomerId::NONE) };
    format!("{day},{},{priority},{},{entry_s},{vru_s},{queue},{outcome}\n", visit.asking.queue, visit.customer.0)
}
