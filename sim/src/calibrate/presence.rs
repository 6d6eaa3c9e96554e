//! Agents' presence, read off their services: from the first to the end of the last, gaps that cannot be idleness as breaks, and
//! the time they were away although somebody waited whom they could have served.
//!
//! A gap between two services is a break when as many contacts asked in it, of classes that this agent serves, as agents were
//! there: whoever is there and idle has had his turn by then, if the longest idle is next. A long gap in a quiet night is
//! idleness.
//!
//! A record of contacts has no sign-ins. An agent sits idle before the first service and after the last, and around each break;
//! since when and until when, the turns of the others say ([`shifts`]).
//!
//! Hidden idle time is how long an agent stays away after a service although somebody waits whom the agent could serve: pick-up,
//! notes, a short pause. It is seen from the end of a service as long as somebody waits who waited then; who had nobody to serve
//! may have left the desk, which is another matter ([`away`](super::away)).
//!
//! Where an agent-state log covers an agent's day, the shift and its breaks are read from it, and any other gap is no break.

use super::away::{Looks, SteppingAway};
use super::contact::{AgentId, At, ClassId, DAY_MS, DayNumber, Service};
use super::idle::{HiddenIdle, Idle, Seen};
use super::states::{DayStates, at_work};
use super::stats::{Estimate, mean_and_variance};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// A gap between services up to this is never a break: two minutes.
pub const SHORTEST_BREAK_MS: u64 = 2 * 60_000;
/// A service may begin so much after the wait is over, or before the contact asked: clocks of a record differ.
pub(super) const PICK_UP_MS: i64 = 2_000;
/// Services of a class in a day without which an agent is not taken to serve it.
pub const MIN_SKILL_SERVICES: usize = 3;
/// Returns without which a class's own hidden idle times are not told.
pub const MIN_RETURNS: u64 = 200;

/// Breaks follow the queue if they begin this many times as often when nobody waits.
const TIMED_BREAKS_RATIO: f64 = 2.0;
/// That is judged only if chance would begin so many breaks while somebody waits, and this share of all contacts leads to one.
const MIN_BREAKS: (f64, f64) = (20.0, 0.005);

/// One day of contacts, as far as presence needs it.
#[derive(Clone, Debug, Default)]
pub struct DayServices {
    /// Services by agent.
    pub services: BTreeMap<AgentId, Vec<(Service, ClassId)>>,
    /// Waits by class: from, until.
    pub waits: BTreeMap<ClassId, Vec<(i64, i64)>>,
    /// When contacts asked, by class.
    pub asked: BTreeMap<ClassId, Vec<i64>>,
}

/// One agent's day.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Shift {
    /// Who.
    pub agent: AgentId,
    /// From when until when the agent was there, by the turns of the others.
    pub present: Service,
    /// Breaks between, ascending.
    pub breaks: Vec<Service>,
    /// Classes served.
    pub skills: Vec<ClassId>,
    /// Services given.
    pub services: u64,
}

/// Presence over all days.
#[derive(Clone, Debug, Default)]
pub struct Presence {
    interval_ms: u64,
    /// Milliseconds present by day and interval.
    by_day: BTreeMap<DayNumber, Vec<u64>>,
    agents: BTreeMap<AgentId, AgentDays>,
    idle: Idle,
    /// The same by the class of the service that ended.
    idle_after: BTreeMap<ClassId, Idle>,
    looks: Looks,
    spans_ms: Vec<f64>,
    break_ms: f64,
    present_ms: f64,
    busy_ms: f64,
    /// Agents' days that an agent-state log covers.
    logged_shifts: u64,
    /// Gaps between two services and the breaks among them: those that began with nobody waiting, and the others.
    gaps: [(u64, u64); 2],
}

#[derive(Clone, Debug, Default)]
struct AgentDays {
    days: u64,
    services: u64,
    skills: BTreeMap<ClassId, u64>,
}

/// What presence says.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct FittedPresence {
    /// Agents seen.
    pub agents: u64,
    /// From first service to end of last, in hours, a day and agent.
    pub span_h: Estimate,
    /// Share of that span spent in breaks.
    pub break_share: f64,
    /// Share of presence (breaks taken off) spent serving: a lower bound of occupancy.
    pub serving_share: f64,
    /// Agents present, by weekday and interval.
    pub staffing: Vec<WeekdayStaffing>,
    /// Time away between services although somebody waited.
    pub hidden_idle: Option<HiddenIdle>,
    /// Leaving the desk when there was nothing to do.
    pub steps_away: Option<SteppingAway>,
}

/// A weekday's presence.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct WeekdayStaffing {
    /// 0 for Monday to 6 for Sunday.
    pub weekday: usize,
    /// Days it rests on.
    pub days: u64,
    /// Mean agents present in each interval.
    pub mean: Vec<f64>,
}

/// Shifts of one day. O(services · agents).
pub fn shifts(day: &DayServices) -> Vec<Shift> {
    let floor = Floor::of(day);
    let mut turns = Turns::default();
    let mut shifts: Vec<(Shift, ClassId, Vec<ClassId>)> = Vec::new();
    for (agent, services) in &day.services {
        let mut spans = services.clone();
        spans.sort_unstable_by_key(|(span, class)| (span.from, span.until, *class));
        let Some((first, first_class)) = spans.first().map(|(span, class)| (span.from, *class)) else { continue };
        let skills = often(services);
        let mut busy_until = first;
        let (mut breaks, mut after) = (Vec::new(), Vec::new());
        for (number, (span, class)) in spans.iter().enumerate() {
            // Services of one agent overlap now and then, so the end reached so far counts.
            if span.from > busy_until && floor.is_break(&skills, busy_until, span.from) {
                breaks.push(Service { from: busy_until, until: span.from });
                after.push(*class);
            } else if number > 0 {
                turns.0.entry(*class).or_default().push((span.from, busy_until.min(span.from)));
            }
            busy_until = busy_until.max(span.until);
        }
        let skills: BTreeSet<ClassId> = services.iter().map(|(_, class)| *class).collect();
        let shift = Shift {
            agent: *agent,
            present: Service { from: first, until: busy_until },
            breaks,
            skills: skills.into_iter().collect(),
            services: services.len() as u64,
        };
        shifts.push((shift, first_class, after));
    }
    turns.0.values_mut().for_each(|turns| turns.sort_unstable());
    let sat_idle = |(mut shift, first, after): (Shift, ClassId, Vec<ClassId>)| {
        let skills = often(&day.services[&shift.agent]);
        let ready = |class, at| turns.ready(class, at);
        let gone = |at| turns.gone(&skills, at);
        shift.present = Service { from: ready(first, shift.present.from), until: gone(shift.present.until) };
        for (pause, class) in shift.breaks.iter_mut().zip(after) {
            pause.until = ready(class, pause.until).max(pause.from);
            pause.from = gone(pause.from).min(pause.until);
        }
        shift
    };
    shifts.into_iter().map(sat_idle).collect()
}

/// The first time from `at` on at which somebody waited.
fn next_wait(waiting: &[(i64, i64)], at: At) -> Option<At> {
    waiting.get(waiting.partition_point(|(_, until)| *until <= at.0 + PICK_UP_MS)).map(|(from, _)| At(*from).max(at))
}

/// As [`shifts`], but read from `states` for the agents whom they cover; and how many those are.
pub(super) fn logged_shifts(day: &DayServices, states: &DayStates) -> (Vec<Shift>, u64) {
    let mut shifts = shifts(day);
    let mut logged = 0;
    for shift in &mut shifts {
        let Some(spans) = at_work(states, shift.agent, &day.services[&shift.agent]) else { continue };
        shift.present = Service { from: spans[0].from, until: spans[spans.len() - 1].until };
        shift.breaks = spans.windows(2).map(|pair| Service { from: pair[0].until, until: pair[1].from }).collect();
        logged += 1;
    }
    (shifts, logged)
}

/// By class, services of agents who were there before: when each began, and since when its agent had been idle.
#[derive(Default)]
struct Turns(BTreeMap<ClassId, Vec<(At, At)>>);

impl Turns {
    /// Since when an agent was there who comes into sight by a service at `from`. The longest idle is next, so whoever was taken
    /// just before had been idle for longer and whoever was taken just after for less: the middle between them.
    fn ready(&self, class: ClassId, from: At) -> At {
        let Some(turns) = self.0.get(&class) else { return from };
        let next = turns.partition_point(|(taken, _)| *taken < from);
        let (Some(before), Some(after)) = (next.checked_sub(1).and_then(|at| turns.get(at)), turns.get(next)) else { return from };
        let (longer, less) = (before.1.min(from), after.1.min(from));
        middle(longer, less)
    }

    /// Until when an agent was there whose last service before he went out of sight ended at `from`. He had left when somebody
    /// was taken who had been idle for less: the middle between that and his service. Who was never passed over was there as long
    /// as others were taken.
    fn gone(&self, skills: &BTreeSet<ClassId>, from: At) -> At {
        let mut passed_over = None;
        let mut last = from;
        for turns in skills.iter().filter_map(|class| self.0.get(class)) {
            let later = &turns[turns.partition_point(|(taken, _)| *taken <= from)..];
            let passed = later.iter().find(|(_, idle)| *idle > from).map(|(taken, _)| *taken);
            passed_over = passed.into_iter().chain(passed_over).min();
            last = last.max(later.last().map_or(from, |(taken, _)| *taken));
        }
        passed_over.map_or(last, |passed_over| middle(from, passed_over))
    }
}

fn middle(one: At, later: At) -> At {
    At(one.0 + (later.0 - one.0) / 2)
}

/// Classes that were served often enough not to be exceptions; all, when none was.
pub(super) fn often(services: &[(Service, ClassId)]) -> BTreeSet<ClassId> {
    let mut skills: BTreeMap<ClassId, usize> = BTreeMap::new();
    for (_, class) in services {
        *skills.entry(*class).or_default() += 1;
    }
    let least = skills.values().max().map_or(1, |most| MIN_SKILL_SERVICES.min(*most));
    skills.into_iter().filter(|(_, count)| *count >= least).map(|(class, _)| class).collect()
}

/// Who was there, and when contacts asked.
struct Floor {
    present: Vec<(At, At)>,
    asked: BTreeMap<ClassId, Vec<i64>>,
}

impl Floor {
    fn of(day: &DayServices) -> Self {
        let span = |services: &Vec<(Service, ClassId)>| {
            let from = services.iter().map(|(service, _)| service.from).min()?;
            Some((from, services.iter().map(|(service, _)| service.until).max()?))
        };
        let mut asked = day.asked.clone();
        for moments in asked.values_mut() {
            moments.sort_unstable();
        }
        Self { present: day.services.values().filter_map(span).collect(), asked }
    }

    /// Whether a gap of an agent with these skills cannot be idleness.
    fn is_break(&self, skills: &BTreeSet<ClassId>, from: At, until: At) -> bool {
        if until.since(from) <= SHORTEST_BREAK_MS {
            return false;
        }
        let within = |moments: &Vec<i64>| moments.partition_point(|at| *at < until.0) - moments.partition_point(|at| *at <= from.0);
        let came: usize = skills.iter().filter_map(|class| self.asked.get(class)).map(within).sum();
        let there = self.present.iter().filter(|(begin, end)| *begin <= from && from < *end).count();
        came >= there.max(1)
    }
}

impl Presence {
    /// Counts presence in intervals of so many seconds.
    pub fn by_interval(interval_s: u32) -> Self {
        Self { interval_ms: u64::from(interval_s) * 1_000, ..Self::default() }
    }

    /// Of agents' days, how many an agent-state log covers, and how many there are.
    pub fn logged_shifts(&self) -> (u64, u64) {
        (self.logged_shifts, self.spans_ms.len() as u64)
    }

    /// Whether agents begin their breaks mostly when nobody waits; `None` with too few breaks or waits to tell.
    pub(super) fn breaks_follow_queue(&self) -> Option<bool> {
        let [quiet, queued] = self.gaps.map(|(gaps, breaks)| (gaps as f64, breaks as f64));
        let share = (quiet.1 + queued.1) / (quiet.0 + queued.0).max(1.0);
        (share * queued.0 >= MIN_BREAKS.0 && share >= MIN_BREAKS.1)
            .then_some(quiet.1 * queued.0 > TIMED_BREAKS_RATIO * queued.1 * quiet.0)
    }

    /// Adds a day. O(services log services + waits log waits).
    pub(super) fn add(&mut self, day: DayNumber, services: &DayServices, states: &DayStates) {
        let intervals = (DAY_MS as u64).div_ceil(self.interval_ms) as usize;
        let midnight = day.midnight();
        let mut present = vec![0_u64; intervals];
        let (shifts, logged) = logged_shifts(services, states);
        self.logged_shifts += logged;
        self.looks.add(services, &shifts);
        self.hidden(services, &shifts);
        for shift in shifts {
            let pause: u64 = shift.breaks.iter().map(|pause| pause.length_ms()).sum();
            self.spans_ms.push(shift.present.length_ms() as f64);
            self.break_ms += pause as f64;
            self.present_ms += (shift.present.length_ms() - pause) as f64;
            let begins = std::iter::once(shift.present.from).chain(shift.breaks.iter().map(|pause| pause.until));
            let ends = shift.breaks.iter().map(|pause| pause.from).chain(std::iter::once(shift.present.until));
            for (from, until) in begins.zip(ends) {
                spread(&mut present, from.since(midnight), until.since(midnight), self.interval_ms);
            }
            let days = self.agents.entry(shift.agent).or_default();
            days.days += 1;
            days.services += shift.services;
            for skill in shift.skills {
                *days.skills.entry(skill).or_default() += 1;
            }
        }
        self.by_day.insert(day, present);
    }

    fn hidden(&mut self, day: &DayServices, shifts: &[Shift]) {
        let waiting: BTreeMap<ClassId, Vec<(i64, i64)>> =
            day.waits.iter().map(|(class, spans)| (*class, joined(spans.clone()))).collect();
        for shift in shifts {
            let services = &day.services[&shift.agent];
            let has_break = |from: At, until: At| {
                shift.breaks.get(shift.breaks.partition_point(|pause| pause.from < from)).is_some_and(|pause| pause.until <= until)
            };
            let mut spans = services.clone();
            spans.sort_unstable_by_key(|(span, class)| (span.from, span.until, *class));
            let skills = often(services);
            let mine = joined(skills.iter().filter_map(|class| waiting.get(class)).flatten().copied().collect());
            let mut ended: Option<(At, ClassId)> = None;
            for (span, class) in spans {
                self.busy_ms += ended.map_or(span.length_ms(), |(ended, _)| span.until.since(span.from.max(ended))) as f64;
                if let Some((ended, _)) = ended.filter(|(ended, _)| span.from >= *ended) {
                    let (gaps, breaks) = &mut self.gaps[usize::from(next_wait(&mine, ended) == Some(ended))];
                    *gaps += 1;
                    *breaks += u64::from(has_break(ended, span.from));
                }
                if let Some((ended, after)) = ended
                    && span.from >= ended
                    && !has_break(ended, span.from)
                    && let Some(seen) = in_sight(&mine, ended, span.from)
                {
                    self.idle.see(seen);
                    self.idle_after.entry(after).or_default().see(seen);
                }
                if ended.is_none_or(|(ended, _)| span.until >= ended) {
                    ended = Some((span.until, class));
                }
            }
        }
    }

    /// Days on which an agent was there, services and classes served: days on which each was.
    pub fn agents(&self) -> impl Iterator<Item = (AgentId, u64, u64, &BTreeMap<ClassId, u64>)> {
        self.agents.iter().map(|(agent, days)| (*agent, days.days, days.services, &days.skills))
    }

    /// The fit; `None` when no row names an agent.
    pub fn fit(&self) -> Option<FittedPresence> {
        if self.agents.is_empty() {
            return None;
        }
        let (span, variance, n) = mean_and_variance(self.spans_ms.iter().map(|ms| ms / 3_600_000.0));
        let mut staffing = Vec::new();
        for weekday in 0..7 {
            let days: Vec<&Vec<u64>> = self.by_day.iter().filter(|(day, _)| day.weekday() == weekday).map(|(_, ms)| ms).collect();
            if let Some(first) = days.first() {
                let mean =
                    |at: usize| days.iter().map(|day| day[at] as f64).sum::<f64>() / (days.len() as f64 * self.interval_ms as f64);
                staffing.push(WeekdayStaffing { weekday, days: days.len() as u64, mean: (0..first.len()).map(mean).collect() });
            }
        }
        let hidden_idle = self.idle.fit();
        Some(FittedPresence {
            agents: self.agents.len() as u64,
            span_h: Estimate::non_negative(span, (variance / n.max(1) as f64).sqrt(), n),
            break_share: self.break_ms / (self.break_ms + self.present_ms).max(1.0),
            serving_share: self.busy_ms / self.present_ms.max(1.0),
            staffing,
            steps_away: self.looks.fit(hidden_idle.as_ref()),
            hidden_idle,
        })
    }

    /// Hidden idle times after a class's services; `None` below [`MIN_RETURNS`] returns.
    pub fn hidden_idle_after(&self, class: ClassId) -> Option<HiddenIdle> {
        self.idle_after.get(&class)?.fit().filter(|idle| idle.mean_s.n >= MIN_RETURNS)
    }
}

/// What is seen of an agent between two services: nothing unless somebody waited when the first ended.
fn in_sight(waiting: &[(i64, i64)], ended: At, back: At) -> Option<Seen> {
    let after_ms = back.since(ended);
    let first = waiting.partition_point(|(_, until)| *until <= ended.0);
    match waiting.get(first).filter(|(from, _)| *from <= ended.0) {
        Some((_, until)) if until + PICK_UP_MS < back.0 => Some(Seen::Lost { after_ms: At(*until).since(ended) }),
        Some(_) => Some(Seen::Back { after_ms }),
        None => (after_ms == 0).then_some(Seen::Back { after_ms }),
    }
}

/// Adds a span to the intervals it lies in; past the day's end it counts into the last.
fn spread(intervals: &mut [u64], from_ms: u64, until_ms: u64, interval_ms: u64) {
    let last = intervals.len() - 1;
    let mut at = from_ms;
    while at < until_ms {
        let index = (at / interval_ms) as usize;
        if index >= last {
            intervals[last] += until_ms.min(DAY_MS as u64).saturating_sub(at);
            return;
        }
        let end = ((index as u64 + 1) * interval_ms).min(until_ms);
        intervals[index] += end - at;
        at = end;
    }
}

/// Overlapping and touching spans made one.
pub(super) fn joined(mut spans: Vec<(i64, i64)>) -> Vec<(i64, i64)> {
    spans.sort_unstable();
    let mut joined: Vec<(i64, i64)> = Vec::new();
    for (from, until) in spans {
        match joined.last_mut() {
            Some((_, end)) if from <= *end => *end = until.max(*end),
            _ => joined.push((from, until)),
        }
    }
    joined
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(from_s: i64, until_s: i64) -> (Service, ClassId) {
        (Service { from: At(from_s * 1_000), until: At(until_s * 1_000) }, ClassId(0))
    }

    #[test]
    fn who_is_taken_between_two_others_had_been_idle_for_less_than_one_and_more_than_the_other() {
        let day = DayServices {
            services: [
                (AgentId(0), vec![service(0, 100), service(1_000, 1_100)]),
                (AgentId(1), vec![service(0, 300), service(1_060, 1_100)]),
                (AgentId(2), vec![service(1_030, 1_100)]),
                (AgentId(3), vec![service(1_090, 1_200)]),
            ]
            .into_iter()
            .collect(),
            ..DayServices::default()
        };
        let found = shifts(&day);
        // Taken after one who was idle from 100 s and before one who was from 300 s; nobody's turn came after the last.
        assert_eq!((found[2].present.from, found[3].present.from), (At(200_000), At(1_090_000)));
    }

    #[test]
    fn who_is_passed_over_has_left_since_his_last_service() {
        let day = DayServices {
            services: [
                (AgentId(0), vec![service(0, 100)]),
                (AgentId(1), vec![service(0, 50), service(300, 400)]),
                (AgentId(2), vec![service(0, 200), service(500, 600)]),
            ]
            .into_iter()
            .collect(),
            ..DayServices::default()
        };
        let until: Vec<At> = shifts(&day).iter().map(|shift| shift.present.until).collect();
        // The first is passed over at 500 s, not at 300 s; the second never is, and others are taken up to 500 s.
        assert_eq!(until, [At(300_000), At(500_000), At(600_000)]);
    }

    #[test]
    fn a_gap_in_which_his_turn_came_is_a_break_and_one_with_somebody_waiting_is_hidden_idle() {
        let services = vec![service(100, 200), service(210, 300), service(310, 400), service(400 + 1_801, 3_000)];
        let day = DayServices {
            services: [(AgentId(0), services)].into_iter().collect(),
            // Somebody waits from 150 to 215: through the first gap, not through the second.
            waits: [(ClassId(0), vec![(150_000, 180_000), (180_000, 215_000)])].into_iter().collect(),
            // One asks during the last gap and only one agent is there.
            asked: [(ClassId(0), vec![150_000, 180_000, 1_000_000])].into_iter().collect(),
        };
        let found = shifts(&day);
        assert_eq!(found[0].breaks, [Service { from: At(400_000), until: At(2_201_000) }]);
        let mut presence = Presence::by_interval(1_800);
        presence.add(DayNumber(0), &day, &DayStates::new());
        let fitted = presence.fit().expect("an agent");
        let idle = fitted.hidden_idle.expect("one gap");
        assert_eq!((idle.mean_s.value, idle.mean_s.n), (10.0, 1));
        // 300 s before the break in the first half hour, 799 s after it in the second.
        let present = &fitted.staffing[0].mean;
        assert!((present[0] - 300.0 / 1_800.0).abs() < 1e-9 && (present[1] - 799.0 / 1_800.0).abs() < 1e-9, "{present:?}");
        assert!((fitted.serving_share - (100.0 + 90.0 + 90.0 + 799.0) / (300.0 + 799.0)).abs() < 1e-9);
    }
}
