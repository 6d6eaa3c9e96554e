//! The long-range plan: weekly FTE from a daily forecast, and a hiring schedule that covers it.
//!
//! [`Workload`] staffs every interval of a day with Erlang C or A. [`plan`] adds the days of each week, and hires as late as
//! training and class sizes allow. Weeks a year away are not simulated: the forecast's error is far larger than the formula's.

mod fit;

pub use fit::{Assumptions, FitError, add_backlog};

use crate::OpeningHours;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::erlang::{Demand, ErlangError, Formula, Target, agents_for};
use tidegate_sim::forecast::aht::AhtModel;
use tidegate_sim::forecast::core::Events;
use tidegate_sim::forecast::holidays::weekday_like;
use tidegate_sim::forecast::long_range::LongRange;

/// Longest plan: 18 months.
pub const WEEKS_MAX: u16 = 79;
const WEEKS_A_MONTH: f64 = 365.2425 / 12.0 / 7.0;

/// One queue's contacts, and how they are staffed.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Workload {
    /// Contacts by day.
    pub volume: LongRange,
    /// Shares of the day by weekday and interval.
    pub shape: Vec<Vec<f64>>,
    /// Length of an interval.
    pub interval_s: f64,
    /// Average handle time, including wrap-up.
    pub aht_s: f64,
    /// It knows the AHT of events.
    handle_times: Option<AhtModel>,
    formula: Formula,
    targets: Vec<Target>,
    open: Option<OpeningHours>,
    backlog: Option<Backlog>,
    /// Agents by contacts in an interval, rounded to three digits, by its length and by the AHT: a plan has thousands of intervals,
    /// but few volumes.
    agents: BTreeMap<[u64; 3], u32>,
}

/// Contacts that were waiting when the plan began.
#[derive(Clone, Copy, Debug)]
struct Backlog {
    /// So many are handled in each week before `until`.
    weekly: f64,
    until: DayNumber,
}

/// The people, and how they come and go. Shares are between 0 and 1.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct Workforce {
    /// Trained FTE in the first week; `None` for exactly as many as that week needs.
    pub fte: Option<f64>,
    /// Paid hours of one FTE in a week.
    pub hours_per_week: f64,
    /// Share of paid time that is not available for contacts.
    pub shrinkage: f64,
    /// Share of agents, trainees included, who leave in a month.
    pub attrition_per_month: f64,
    /// Weeks between a hire's first day and their first contact.
    pub training_weeks: usize,
    /// A class can start in the first week, and then every so many weeks.
    pub class_every_weeks: usize,
    /// Most hires in one class.
    pub class_size_max: u32,
    /// Whether temporary staff cover the extra work of events, so that nobody is hired for it.
    pub temporary_for_events: bool,
}

/// One week of the plan.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[non_exhaustive]
pub struct Week {
    /// Its first day, as `2026-11-09`.
    pub start: String,
    /// Forecast contacts, with the week's share of a backlog.
    pub contacts: f64,
    /// Agent hours on contacts or waiting for them.
    pub agent_hours: f64,
    /// FTE needed, including shrinkage.
    pub required_fte: f64,
    /// Trained FTE on the payroll.
    pub available_fte: f64,
    /// Temporary FTE for events.
    pub temporary_fte: f64,
    /// FTE that are missing.
    pub shortfall_fte: f64,
    /// People who start training this week.
    pub hires: u32,
    /// People in training.
    pub in_training: f64,
    /// Trained FTE who leave at the end of the week.
    pub leavers: f64,
    /// Names of the week's events.
    pub events: Vec<String>,
}

impl Default for Workforce {
    fn default() -> Self {
        Self {
            fte: None,
            hours_per_week: 40.0,
            shrinkage: 0.0,
            attrition_per_month: 0.0,
            training_weeks: 0,
            class_every_weeks: 1,
            class_size_max: u32::MAX,
            temporary_for_events: false,
        }
    }
}

impl Workload {
    /// A queue whose every interval must meet `targets`.
    pub fn new(
        volume: LongRange,
        shape: Vec<Vec<f64>>,
        interval_s: f64,
        aht_s: f64,
        formula: Formula,
        targets: Vec<Target>,
    ) -> Self {
        Self {
            volume,
            shape,
            interval_s,
            aht_s,
            handle_times: None,
            formula,
            targets,
            open: None,
            backlog: None,
            agents: BTreeMap::new(),
        }
    }

    /// The contacts that are handled on a day, with those of the closed days before it and its share of the backlog.
    fn contacts(&self, day: DayNumber, events: &Events) -> f64 {
        let backlog = self.backlog.filter(|backlog| day < backlog.until).map_or(0.0, |backlog| backlog.weekly);
        let Some(open) = &self.open else {
            return self.volume.day(day, events) + backlog * self.volume.weekday[day.weekday()] / 7.0;
        };
        let open_s = |day: &DayNumber| open.seconds(day.weekday());
        if open_s(&day) <= 0.0 {
            return 0.0;
        }
        let closed = (1..7).map(|back| DayNumber(day.0 - back)).take_while(|day| open_s(day) <= 0.0);
        let week_s: f64 = (0..7).map(|weekday| open.seconds(weekday)).sum();
        closed.chain([day]).map(|day| self.volume.day(day, events)).sum::<f64>() + backlog * open_s(&day) / week_s
    }

    fn agent_hours(&mut self, day: DayNumber, events: &Events) -> Result<f64, ErlangError> {
        let (total, mut agents) = (self.contacts(day, events), 0);
        let interval_s = self.open.as_ref().map_or(self.interval_s, |open| open.seconds(day.weekday()));
        let event = self.handle_times.as_ref().filter(|_| events.contains_key(&day));
        let aht_s = self.aht_s * event.map_or(1.0, |model| model.event_factor(day));
        // An interval that has a contact less than once in a hundred days is outside opening hours.
        for contacts in self.shape[weekday_like(day, events)].iter().map(|share| share * total).filter(|contacts| *contacts >= 0.01)
        {
            let unit = libm::pow(10.0, libm::floor(libm::log10(contacts)) - 2.0);
            let contacts = (contacts / unit).round() * unit;
            let key = [contacts, interval_s, aht_s].map(f64::to_bits);
            agents += u64::from(match self.agents.get(&key) {
                Some(known) => *known,
                None => {
                    let need = agents_for(self.formula, Demand::new(contacts / interval_s, aht_s)?, &self.targets)?;
                    *self.agents.entry(key).or_insert(need.agents)
                }
            });
        }
        Ok(agents as f64 * interval_s / 3_600.0)
    }
}

/// Plans `weeks` weeks from the day `first`. Queues are staffed apart and added.
///
/// # Errors
/// A volume beyond the range of the formulas, or a target that no number of agents meets.
pub fn plan(
    queues: &mut [Workload],
    events: &Events,
    first: DayNumber,
    weeks: u16,
    workforce: &Workforce,
) -> Result<Vec<Week>, ErlangError> {
    let fte = |hours: f64| hours / (1.0 - workforce.shrinkage) / workforce.hours_per_week;
    let mut plan = Vec::new();
    for start in (0..i64::from(weeks)).map(|week| first.0 + 7 * week) {
        let mut week = Week { start: DayNumber(start).date(), ..Week::default() };
        let mut ordinary_hours = 0.0;
        for day in (start..start + 7).map(DayNumber) {
            for queue in queues.iter_mut() {
                week.contacts += queue.contacts(day, events);
                week.agent_hours += queue.agent_hours(day, events)?;
                ordinary_hours += queue.agent_hours(day, &Events::new())?;
            }
            week.events.extend(events.get(&day).filter(|name| !week.events.contains(name)).cloned());
        }
        week.required_fte = fte(week.agent_hours);
        if workforce.temporary_for_events {
            week.temporary_fte = fte(week.agent_hours - ordinary_hours).max(0.0);
        }
        plan.push(week);
    }
    hire(&mut plan, workforce);
    Ok(plan)
}

/// Fills in the supply. Each week's gap goes to the latest class that finishes in time and has room, then to earlier ones.
fn hire(plan: &mut [Week], workforce: &Workforce) {
    let stay = libm::pow(1.0 - workforce.attrition_per_month, 1.0 / WEEKS_A_MONTH);
    let left_after = |weeks: usize| libm::pow(stay, weeks as f64);
    let start = workforce.fte.unwrap_or_else(|| plan.first().map_or(0.0, |week| (week.required_fte - week.temporary_fte).ceil()));
    let trained = |week: usize| 0..(week + 1).saturating_sub(workforce.training_weeks);
    let left_of = |plan: &[Week], classes: std::ops::Range<usize>, week: usize| -> f64 {
        // An empty `sum` is -0, which files would show.
        classes.fold(0.0, |sum, class| sum + f64::from(plan[class].hires) * left_after(week - class))
    };
    let available = |plan: &[Week], week: usize| start * left_after(week) + left_of(plan, trained(week), week);
    for week in 0..plan.len() {
        for class in trained(week).rev().filter(|class| class.is_multiple_of(workforce.class_every_weeks.max(1))) {
            let gap = plan[week].required_fte - plan[week].temporary_fte - available(plan, week);
            let wanted = (gap / left_after(week - class) - 1e-9).ceil().max(0.0) as u32;
            plan[class].hires += wanted.min(workforce.class_size_max - plan[class].hires);
        }
    }
    for at in 0..plan.len() {
        let (available, in_training) = (available(plan, at), left_of(plan, trained(at).end..at + 1, at));
        let week = &mut plan[at];
        let gap = (week.required_fte - available).max(0.0);
        week.temporary_fte = week.temporary_fte.min(gap);
        week.shortfall_fte = Some(gap - week.temporary_fte).filter(|gap| *gap > 1e-6).unwrap_or(0.0);
        (week.available_fte, week.in_training, week.leavers) = (available, in_training, available * (1.0 - stay));
    }
}
