//! A record kept by day, so that it can be drawn again: how uncertain a calibration is, carried into what is simulated from it.
//!
//! [`History`] takes contacts like a tally. [`History::drawn`] gives calibrations of records that might as well have been seen: of
//! each weekday's n days n − 1 are drawn with replacement (which gives the variance of a mean without bias; Efron 1982, ch. 6) and
//! everything is fitted anew, so that rates, handle times, patience and agents err together as they do. Days drawn twice hide busyness:
//! its variances are moved back to have the whole record's as their mean.
//!
//! A history needs room for every contact. It refuses to know what is simulated.

use super::arrivals::Busyness;
use super::contact::{AgentId, At, ClassId, DAY_MS, DayNumber, Ended, Names, Observed, Service};
use super::fit::{CalibrateError, Calibration, fitted};
use super::read::{ReadReport, Sink};
use super::scenario::{RecordedDay, ScenarioError, logged_day};
use super::states::{DayStates, States, at_work};
use super::stats::Estimate;
use super::tally::Tally;
use crate::kernel::sample::pick;
use crate::kernel::{Mrg32k3a, Purpose, Streams};
use crate::scenario::Scenario;
use std::collections::BTreeMap;

/// Streams of draws begin here, past those of the fits' own intervals.
const DRAWS: u64 = 1 << 20;

/// Contacts by day.
#[derive(Clone, Debug, Default)]
pub struct History {
    names: Names,
    days: BTreeMap<DayNumber, Vec<Observed>>,
    /// Abandoned contacts without a recorded wait, by day and position in it.
    without_wait: std::collections::BTreeSet<(DayNumber, usize)>,
    is_one_at_a_time: bool,
    states: States,
}

impl Sink for History {
    fn names(&mut self) -> &mut Names {
        &mut self.names
    }
    fn take(&mut self, contact: Observed) {
        self.days.entry(contact.asked.day()).or_default().push(contact);
    }
    fn take_without_wait(&mut self, contact: Observed) {
        let day = contact.asked.day();
        self.without_wait.insert((day, self.days.get(&day).map_or(0, Vec::len)));
        self.take(contact);
    }
    fn one_at_a_time(&mut self) {
        self.is_one_at_a_time = true;
    }
    fn available(&mut self, agent: AgentId, span: Service) {
        self.states.add(agent, span);
    }
}

impl History {
    /// The days, in order.
    pub fn days(&self) -> impl Iterator<Item = (DayNumber, &[Observed])> {
        self.days.iter().map(|(day, contacts)| (*day, contacts.as_slice()))
    }

    /// The record as it is, counted in intervals of so many seconds.
    pub fn tally(&self, interval_s: u32) -> Tally {
        self.counted(interval_s, self.days.keys().map(|day| (*day, *day)))
    }

    /// The days before `until`, counted in intervals of so many seconds.
    pub fn tally_before(&self, until: DayNumber, interval_s: u32) -> Tally {
        self.counted(interval_s, self.days.range(..until).map(|(day, _)| (*day, *day)))
    }

    /// Whether every contact of the day has a recorded wait.
    pub fn has_all_waits(&self, day: DayNumber) -> bool {
        self.without_wait.range((day, 0)..=(day, usize::MAX)).next().is_none()
    }

    /// As [`recorded_day`](super::scenario::recorded_day), with the shifts and breaks of an agent-state log where there is one.
    ///
    /// # Errors
    /// [`ScenarioError`].
    pub fn recorded_day(
        &self,
        day: DayNumber,
        fitted: &Calibration,
        policy: &str,
        streams: &Streams,
    ) -> Result<Scenario, ScenarioError> {
        let of = RecordedDay { day, contacts: self.days.get(&day).map_or(&[], Vec::as_slice), names: &self.names };
        logged_day(of, self.states.0.get(&day).unwrap_or(&DayStates::new()), fitted, policy, streams)
    }

    /// The names of the classes and agents.
    pub fn known_names(&self) -> &Names {
        &self.names
    }

    /// The calibration of the record, and `count` of records that might as well have been seen.
    ///
    /// # Errors
    /// [`CalibrateError`].
    pub fn drawn(&self, interval_s: u32, count: u64, streams: &Streams) -> Result<(Calibration, Vec<Calibration>), CalibrateError> {
        let whole = fitted(self.tally(interval_s), interval_s, ReadReport::default(), None)?;
        let draws = (0..count).map(|draw| {
            let mut stream = streams.for_(Purpose::Resampling, DRAWS + draw);
            fitted(self.counted(interval_s, self.draw(&mut stream)), interval_s, ReadReport::default(), None)
        });
        let mut draws: Vec<Calibration> = draws.collect::<Result<_, _>>()?;
        if let Some(busyness) = &whole.arrivals.busyness {
            recentre(busyness, &mut draws, |busyness| &mut busyness.day_variance);
            recentre(busyness, &mut draws, |busyness| &mut busyness.interval_variance);
        }
        Ok((whole, draws))
    }

    fn counted(&self, interval_s: u32, days: impl IntoIterator<Item = (DayNumber, DayNumber)>) -> Tally {
        let mut tally = Tally::new(interval_s);
        *tally.names() = self.names.clone();
        tally.is_one_at_a_time = self.is_one_at_a_time;
        for (day, as_day) in days {
            let by = (as_day.0 - day.0) * DAY_MS;
            for (agent, spans) in self.states.0.get(&day).into_iter().flatten() {
                spans
                    .iter()
                    .for_each(|(from, until)| tally.available(*agent, Service { from: At(from + by), until: At(until + by) }));
            }
            for (at, contact) in self.days.get(&day).into_iter().flatten().enumerate() {
                if self.without_wait.contains(&(day, at)) {
                    tally.take_without_wait(moved(contact, by));
                } else {
                    tally.take(moved(contact, by));
                }
            }
        }
        tally
    }

    /// Which day stands on which. Days drawn keep their order, so that what changes over the record still does.
    fn draw(&self, stream: &mut Mrg32k3a) -> Vec<(DayNumber, DayNumber)> {
        let mut drawn = Vec::with_capacity(self.days.len());
        for weekday in 0..7 {
            let days: Vec<DayNumber> = self.days.keys().copied().filter(|day| day.weekday() == weekday).collect();
            let places = if days.len() > 1 { &days[1..] } else { &days[..] };
            let mut picked: Vec<DayNumber> = places.iter().map(|_| days[pick(stream.next_u01(), days.len())]).collect();
            picked.sort_unstable();
            drawn.extend(picked.into_iter().zip(places.iter().copied()));
        }
        drawn.sort_unstable_by_key(|(_, place)| *place);
        drawn
    }
}

/// Whether the agents of a closed tally begin their breaks mostly when nobody waits; `None` with too few breaks or waits to tell.
pub fn breaks_follow_queue(tally: &Tally) -> Option<bool> {
    tally.presence.breaks_follow_queue()
}

/// A day's own arrivals with everything else from a calibration, and no group.
///
/// # Errors
/// [`ScenarioError`].
pub fn day_without_agents(
    of: RecordedDay<'_>,
    fitted: &Calibration,
    policy: &str,
    streams: &Streams,
) -> Result<Scenario, ScenarioError> {
    super::scenario::day_without_agents(of, fitted, policy, streams)
}

/// An agent's handle time over the mean of all; 1 for one who is not known.
pub fn handle_factor(name: &str, fitted: &Calibration) -> f64 {
    super::scenario::handle_factor(name, fitted)
}

/// These days, counted in intervals of so many seconds.
pub fn tally_within(log: &History, days: &[DayNumber], interval_s: u32) -> Tally {
    log.counted(interval_s, days.iter().map(|day| (*day, *day)))
}

/// When an agent was ready or on one of these services, by the agent-state log; `None` if that does not cover their day.
pub fn logged_work(log: &History, day: DayNumber, agent: AgentId, services: &[(Service, ClassId)]) -> Option<Vec<Service>> {
    at_work(log.states.0.get(&day)?, agent, services)
}

/// The same log, in which only the contacts of some classes asked for an agent.
pub fn only_classes(log: &History, is_kept: impl Fn(&str) -> bool, is_one_at_a_time: bool) -> History {
    let mut only = History { is_one_at_a_time, ..log.clone() };
    for contact in only.days.values_mut().flatten().filter(|contact| !is_kept(log.names.class_name(contact.class))) {
        *contact = Observed { ended: Ended::BeforeAsking, agent: None, ..*contact };
    }
    only
}

/// Makes the contacts of some agents ones that asked for none, and returns them as they were.
pub fn take_agents(log: &mut History, is_taken: impl Fn(&str) -> bool) -> Vec<Observed> {
    let names = &log.names;
    let theirs =
        log.days.values_mut().flatten().filter(|contact| contact.agent.is_some_and(|agent| is_taken(names.agent_name(agent))));
    theirs.map(|contact| std::mem::replace(contact, Observed { ended: Ended::BeforeAsking, agent: None, ..*contact })).collect()
}

/// Passes a log on to another sink, and keeps its latest days.
#[derive(Debug)]
pub struct Latest<S> {
    inner: S,
    kept: History,
    days_max: usize,
}

impl<S: Sink> Latest<S> {
    /// Keeps so many days that have contacts.
    pub fn new(inner: S, days_max: usize) -> Self {
        Self { inner, kept: History::default(), days_max }
    }

    /// The other sink, and the days that were kept.
    pub fn into_parts(mut self) -> (S, History) {
        self.kept.names = self.inner.names().clone();
        (self.inner, self.kept)
    }

    fn trim(&mut self) {
        if self.kept.days.len() > self.days_max
            && let Some((oldest, _)) = self.kept.days.pop_first()
        {
            self.kept.without_wait = self.kept.without_wait.split_off(&(DayNumber(oldest.0 + 1), 0));
        }
    }
}

impl<S: Sink> Sink for Latest<S> {
    fn names(&mut self) -> &mut Names {
        self.inner.names()
    }
    fn take(&mut self, contact: Observed) {
        self.inner.take(contact);
        self.kept.take(contact);
        self.trim();
    }
    fn take_without_wait(&mut self, contact: Observed) {
        self.inner.take_without_wait(contact);
        self.kept.take_without_wait(contact);
        self.trim();
    }
    fn one_at_a_time(&mut self) {
        self.inner.one_at_a_time();
        self.kept.one_at_a_time();
    }
    fn available(&mut self, agent: AgentId, span: Service) {
        self.inner.available(agent, span);
        self.kept.available(agent, span);
    }
}

/// Moves a variance of all draws so that their mean is the whole record's.
fn recentre(whole: &Busyness, draws: &mut [Calibration], of: fn(&mut Busyness) -> &mut Estimate) {
    let truth = of(&mut whole.clone()).value;
    let found: Vec<f64> =
        draws.iter().filter_map(|draw| draw.arrivals.busyness).map(|mut busyness| of(&mut busyness).value).collect();
    let off = truth - found.iter().sum::<f64>() / found.len().max(1) as f64;
    for draw in draws {
        let busyness = draw.arrivals.busyness.get_or_insert(*whole);
        let variance = of(busyness);
        variance.value = (variance.value + off).max(0.0);
    }
}

fn moved(contact: &Observed, by_ms: i64) -> Observed {
    let later = |at: At| At(at.0 + by_ms);
    let ended = match contact.ended {
        Ended::Served { waited_ms, service: Some(Service { from, until }) } => {
            Ended::Served { waited_ms, service: Some(Service { from: later(from), until: later(until) }) }
        }
        other => other,
    };
    Observed { asked: later(contact.asked), ended, ..*contact }
}
