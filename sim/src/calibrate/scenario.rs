//! What was fitted, as a scenario that `simulate` runs.
//!
//! [`recorded_day`]: one recorded day's own arrivals and roster, everything else (patience, handle times, agents' factors, hidden
//! idle time) from a calibration on other days. It is how a calibration is judged: by days that it has not seen.
//!
//! A demand is a class and a standing, a group is an agent of the day. Priority is unknown for callers who did not wait in the
//! record but may wait here: theirs is drawn with the share that waiting callers of their class have. It refuses to know what
//! happened on the day beyond who came when, for what, and who was there.

use super::contact::{AgentId, ClassId, DAY_MS, DayNumber, Ended, Names, Observed, Service, Standing};
use super::fit::{Calibration, FittedClass};
use super::handle::{Family, Handle};
use super::idle::HiddenIdle;
use super::patience::Patience;
use super::presence::{self, DayServices, logged_shifts};
use super::states::{DayStates, at_work};
use crate::kernel::{Purpose, Streams};
use crate::scenario::{
    Arrivals, AtEnd, ClockTime, Demand, Group, Part, Pause, Profile, Scenario, Shift, Span, Spread, Staffing, StepsAway,
};
use std::collections::{BTreeMap, BTreeSet};
use thiserror::Error;

pub use super::ordinary::{ordinary_day, ordinary_week, planned_day};

/// The class of customers with a head start, in the policy.
pub const PRIORITY: &str = "priority";
/// The class of all others.
pub const REGULAR: &str = "regular";

/// The channel on which contacts slow each other down.
pub(super) const CHANNEL: &str = "shared";
/// Intervals of reports, in seconds.
const GRID_S: u32 = 1_800;
/// A class of less than this share of services is so rare that having given none says nothing.
const RARE: f64 = 0.02;
/// Share of the expected services below which those given were exceptions.
const EXCEPTION: f64 = 0.2;

/// Why there is no scenario.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ScenarioError {
    /// Nobody asked on that day.
    #[error("no contact asked for an agent on {day}")]
    Nobody {
        /// The date.
        day: String,
    },
    /// Nobody served.
    #[error("no row names an agent on {day}, so staffing cannot be estimated; add or map an agent column")]
    NoAgents {
        /// The date.
        day: String,
    },
    /// No ordinary day of that weekday.
    #[error("the data has no typical {weekday}; choose one of {known}")]
    NoSuchWeekday {
        /// The weekday asked for.
        weekday: &'static str,
        /// Those there are.
        known: String,
    },
    /// Nothing to draw handle times from.
    #[error("the data has no handle times; add or map a handle_s or ended column")]
    NoHandleTimes,
}

/// One recorded day.
#[derive(Clone, Copy, Debug)]
pub struct RecordedDay<'a> {
    /// Which.
    pub day: DayNumber,
    /// Its contacts.
    pub contacts: &'a [Observed],
    /// Their names.
    pub names: &'a Names,
}

/// A day's own arrivals and roster with everything else from a calibration; `policy` is the text by which it is routed, whose
/// queues and skills bear the classes' names. O(n log n).
///
/// # Errors
/// [`ScenarioError`].
pub fn recorded_day(of: RecordedDay<'_>, fitted: &Calibration, policy: &str, streams: &Streams) -> Result<Scenario, ScenarioError> {
    logged_day(of, &DayStates::new(), fitted, policy, streams)
}

pub(super) fn logged_day(
    of: RecordedDay<'_>,
    states: &DayStates,
    fitted: &Calibration,
    policy: &str,
    streams: &Streams,
) -> Result<Scenario, ScenarioError> {
    let Scenario { name, demand, .. } = day_without_agents(of, fitted, policy, streams)?;
    let midnight = of.day.midnight();
    let mut services = DayServices::default();
    for contact in of.contacts {
        if let (Some(agent), Some(service)) = (contact.agent, contact.service()) {
            services.services.entry(agent).or_default().push((service, contact.class));
        }
        if contact.ended == Ended::BeforeAsking {
            continue;
        }
        services.asked.entry(contact.class).or_default().push(contact.asked.0);
        if let Some(waited_ms @ 1..) = contact.waited_ms() {
            services.waits.entry(contact.class).or_default().push((contact.asked.0, contact.asked.later(waited_ms).0));
        }
    }
    if services.services.is_empty() {
        return Err(ScenarioError::NoAgents { day: of.day.date() });
    }
    let skills = skills(&services, &services.asked.keys().copied().collect());
    let steps_away = steps_away_of(fitted);
    let demands: Vec<String> = demand.iter().map(|demand| demand.name.clone()).collect();
    let group = logged_shifts(&services, states)
        .0
        .into_iter()
        .map(|shift| {
            let name = of.names.agent_name(shift.agent);
            let factor = self::handle_factor(name, fitted);
            // A factor that no digit of the file would show is left out.
            let told = (factor - 1.0).abs() > 1e-9;
            let handle_factor = demands.iter().filter(|_| told).map(|demand| (demand.clone(), factor)).collect();
            let from = shift.present.from.since(midnight);
            let until = shift.present.until.since(midnight).min(DAY_MS as u64);
            let own = &services.services[&shift.agent];
            let work_ms = at_work(states, shift.agent, own).map(|_| at_work_ms(&shift, own));
            let pause = |pause: &Service| {
                let early_ms = work_ms.map_or(0, |at_work_ms| overrun_ms(*pause, own, at_work_ms));
                let after_ms = pause.from.since(shift.present.from).saturating_sub(early_ms);
                let lasts_ms = pause.until.since(shift.present.from) - after_ms;
                Pause { after: span(after_ms as f64 / 1_000.0), lasts: span(lasts_ms as f64 / 1_000.0), stagger: Span::ZERO }
            };
            Group {
                name: name.to_owned(),
                skills: skills
                    .get(&shift.agent)
                    .into_iter()
                    .flatten()
                    .map(|class| (of.names.class_name(*class).to_owned(), 1))
                    .collect(),
                units: 1,
                cost: Span::ZERO,
                staffing: Staffing {
                    shift: vec![Shift {
                        from: span(from as f64 / 1_000.0),
                        lasts: span(until.saturating_sub(from).max(1_000) as f64 / 1_000.0),
                        agents: 1,
                        hand_over: Span::ZERO,
                        pauses: shift
                            .breaks
                            .iter()
                            .filter(|pause| pause.until.since(midnight) < DAY_MS as u64)
                            .map(pause)
                            .collect(),
                    }],
                    ..Staffing::default()
                },
                shrinkage: Vec::new(),
                accept: None,
                hidden_idle: None,
                steps_away: steps_away.clone(),
                handle_factor,
                handle_cv: 0.0,
                handle_factors: Vec::new(),
                learning: None,
            }
        })
        .collect();
    Ok(whole(&name, policy, demand, group))
}

/// A day's own arrivals with everything else from a calibration, and no group.
///
/// # Errors
/// [`ScenarioError`].
pub(super) fn day_without_agents(
    of: RecordedDay<'_>,
    fitted: &Calibration,
    policy: &str,
    streams: &Streams,
) -> Result<Scenario, ScenarioError> {
    let midnight = of.day.midnight();
    let mut asked: BTreeMap<(ClassId, bool), Vec<f64>> = BTreeMap::new();
    let high_shares = high_shares(of.contacts);
    for (place, contact) in of.contacts.iter().enumerate().filter(|(_, contact)| contact.asked_for_agent()) {
        let high = match contact.standing {
            Standing::High => true,
            Standing::Regular => false,
            Standing::Unknown => {
                let share = high_shares.get(&contact.class).copied().unwrap_or(0.0);
                contact.waited_ms() == Some(0) && streams.for_(Purpose::ContactKind, place as u64).next_u01() < share
            }
        };
        asked.entry((contact.class, high)).or_default().push(contact.asked.since(midnight) as f64 / 1_000.0);
    }
    if asked.is_empty() {
        return Err(ScenarioError::Nobody { day: of.day.date() });
    }
    let mut demand = Vec::new();
    for ((class, high), mut moments) in asked {
        moments.sort_by(f64::total_cmp);
        let mut one = demand_of(of.names.class_name(class), high, fitted)?;
        one.arrivals = Some(Arrivals { recorded: Some(moments.into_iter().map(span).collect()), ..Arrivals::default() });
        demand.push(one);
    }
    Ok(whole(&format!("{} as recorded", of.day.date()), policy, demand, Vec::new()))
}

/// How long before a break the simulated agent has to stop taking contacts, to be away for as long on average.
///
/// A real break began when a contact was over. A simulated one begins by the clock, and the contact runs on into it, at most
/// to its end.
fn overrun_ms(pause: Service, services: &[(Service, ClassId)], at_work_ms: f64) -> u64 {
    // The mean of what is left of a contact at a random time, up to a limit.
    let left_ms = |limit: f64| {
        let each = |ms: f64| ms.min(limit) * (ms - ms.min(limit) / 2.0);
        services.iter().map(|(service, _)| each(service.length_ms() as f64)).sum::<f64>() / at_work_ms
    };
    (0..8).fold(0.0, |overrun, _| left_ms(pause.length_ms() as f64 + overrun)) as u64
}

/// The agent's time at work, times the contacts that it had at once while it had any.
fn at_work_ms(shift: &presence::Shift, services: &[(Service, ClassId)]) -> f64 {
    let present_ms = shift.present.length_ms().saturating_sub(shift.breaks.iter().map(|pause| pause.length_ms()).sum());
    let busy = presence::joined(services.iter().map(|(service, _)| (service.from.0, service.until.0)).collect());
    let served_ms: u64 = services.iter().map(|(service, _)| service.length_ms()).sum();
    (present_ms as f64 * served_ms as f64 / busy.iter().map(|(from, until)| until - from).sum::<i64>().max(1) as f64).max(1.0)
}

/// What each agent can serve. Of an agent's services of the day, so many of a class were to be expected by its share of all; who
/// gave none, or less than a fifth of that, does not serve it, unless it is so rare that giving none says nothing. A class that
/// nobody is left to serve goes to everybody.
fn skills(services: &DayServices, wanted: &BTreeSet<ClassId>) -> BTreeMap<AgentId, BTreeSet<ClassId>> {
    let count = |services: &[(Service, ClassId)], class: ClassId| services.iter().filter(|(_, of)| *of == class).count() as f64;
    let all: f64 = services.services.values().map(|all| all.len() as f64).sum();
    let mut skills: BTreeMap<AgentId, BTreeSet<ClassId>> = BTreeMap::new();
    for class in wanted {
        let share = services.services.values().map(|of| count(of, *class)).sum::<f64>() / all.max(1.0);
        let serves = |of: &[(Service, ClassId)]| {
            let (expected, found) = (share * of.len() as f64, count(of, *class));
            share < RARE || found >= f64::max(1.0, EXCEPTION * expected)
        };
        let anybody = services.services.values().any(|of| serves(of));
        for (agent, of) in &services.services {
            if serves(of) || !anybody {
                skills.entry(*agent).or_default().insert(*class);
            }
        }
    }
    skills
}

/// A plain policy for what was fitted: a queue and a skill a class, longest idle agent first, the head start that was found.
pub fn policy_text(fitted: &Calibration) -> String {
    let quoted = |name: &str| toml::Value::String(name.to_owned()).to_string();
    let names: Vec<String> = fitted.classes.iter().map(|class| quoted(&class.name)).collect();
    let first = names.first().cloned().unwrap_or_default();
    let mut text = format!(
        "name = \"calibrated\"\nselection = \"longest-idle\"\ndefault_queue = {first}\ndefault_class = \"{REGULAR}\"\nskills = [{}]\n",
        names.join(", ")
    );
    text.push_str(&format!("\n[[class]]\nname = \"{REGULAR}\"\n"));
    if let Some(head) = &fitted.head_start {
        text.push_str(&format!("\n[[class]]\nname = \"{PRIORITY}\"\nhead_start = \"{:.0}s\"\n", head.seconds));
    }
    // A head start of a class is its queue's weight; weights begin at zero.
    let start = |class: &FittedClass| class.head_start.as_ref().map_or(0.0, |head| head.seconds);
    let least = fitted.classes.iter().map(start).fold(0.0, f64::min);
    for (class, name) in fitted.classes.iter().zip(names) {
        let weight = start(class) - least;
        text.push_str(&format!("\n[[queue]]\nname = {name}\nweight = \"{weight:.0}s\"\noffer_timeout = \"10min\"\nwrap_up = \"30min\"\n  [[queue.step]]\n  name = \"own\"\n  requires = {{ {name} = 1 }}\n"));
    }
    text
}

/// Share of high standing among callers who waited, by class.
fn high_shares(contacts: &[Observed]) -> BTreeMap<ClassId, f64> {
    let mut counts: BTreeMap<ClassId, (f64, f64)> = BTreeMap::new();
    for contact in contacts.iter().filter(|contact| contact.waited_ms().is_some_and(|ms| ms > 0)) {
        let cell = counts.entry(contact.class).or_default();
        cell.0 += f64::from(u8::from(contact.standing == Standing::High));
        cell.1 += 1.0;
    }
    counts.into_iter().map(|(class, (high, all))| (class, high / all)).collect()
}

/// A demand without its arrivals.
pub(super) fn demand_of(class: &str, high: bool, fitted: &Calibration) -> Result<Demand, ScenarioError> {
    let own = fitted.classes.iter().find(|fitted| fitted.name == class);
    let largest = || fitted.classes.iter().find_map(|class| class.handle.as_ref());
    let handle = own.and_then(|own| own.handle.as_ref()).or_else(largest).ok_or(ScenarioError::NoHandleTimes)?;
    let by_standing =
        own.and_then(|own| own.patience_by_standing.as_ref()).map(|both| if high { &both.high } else { &both.others });
    let patience = by_standing.or(own.and_then(|own: &FittedClass| own.patience.as_ref())).or(fitted.patience.as_ref());
    // Time away belongs to what was served: with the demand it can be its own.
    let all_idle = fitted.presence.as_ref().and_then(|presence| presence.hidden_idle.as_ref());
    let priority_known = fitted.head_start.is_some();
    Ok(Demand {
        name: if high { format!("{class} {PRIORITY}") } else { class.to_owned() },
        queue: Some(class.to_owned()),
        class: priority_known.then(|| if high { PRIORITY } else { REGULAR }.to_owned()),
        needs: BTreeMap::new(),
        weight: 1,
        channel: None,
        within: None,
        deadline: None,
        arrivals: None,
        patience: patience.and_then(patience_of),
        patience_profile: None,
        handle: seen(handle_of(handle), fitted),
        handle_profile: fitted.handle_by_hour.as_ref().map(|factors| Profile { grid: span(3_600.0), factors: factors.clone() }),
        wrap_up: own.and_then(|own| own.hidden_idle.as_ref()).or(all_idle).map(idle_of),
        redial: None,
        repeat: None,
        transfer: None,
        callback: None,
        turns: None,
        reply_after: None,
        email: false,
    })
}

/// The curve as a table; nobody gives up where nobody was seen to.
pub fn patience_of(patience: &Patience) -> Option<Spread> {
    let steps: Vec<&[f64; 2]> = patience.curve.iter().filter(|[at, _]| *at > 0.0).collect();
    (!steps.is_empty()).then(|| Spread::Table {
        at: steps.iter().map(|[at, _]| span(*at)).collect(),
        survival: steps.iter().map(|[_, survival]| *survival).collect(),
        rest: (patience.unknown_share > 0.0).then(|| span(patience.mean_if_exponential_s)),
    })
}

/// Handle times by the family that was found fit.
pub fn handle_of(handle: &Handle) -> Spread {
    let (mean, deviation) = (handle.mean_s.value, handle.log_deviation.value);
    match handle.used {
        Family::LogNormal => {
            let mean = libm::exp(handle.log_mean.value + deviation * deviation / 2.0);
            Spread::LogNormal { mean: span(mean), cv: libm::expm1(deviation * deviation).sqrt() }
        }
        Family::Gamma => Spread::Gamma { mean: span(mean), cv: 1.0 / handle.gamma_shape.value.sqrt() },
        Family::Empirical => Spread::Empirical { values: handle.points_s.iter().map(|s| span(*s)).collect() },
    }
}

/// Contacts that the record shows served by nobody who is named take none of the roster's time.
fn seen(handle: Spread, fitted: &Calibration) -> Spread {
    let unseen = fitted.unseen.value;
    // All of them, in a record without agents: then nothing is known of anybody's time.
    if !(unseen > 0.0 && unseen < 0.5) {
        return handle;
    }
    let nobody = Spread::Constant { value: span(0.001) };
    Spread::Mixture { part: vec![Part { share: 1.0 - unseen, spread: handle }, Part { share: unseen, spread: nobody }] }
}

pub(super) fn idle_of(idle: &HiddenIdle) -> Spread {
    Spread::Empirical { values: idle.points_s.iter().map(|s| span(*s)).collect() }
}

/// How often agents leave their desk, where the record shows that they do at all.
pub(super) fn steps_away_of(fitted: &Calibration) -> Option<StepsAway> {
    let found = fitted.presence.as_ref()?.steps_away.as_ref().filter(|found| found.share.ci95[0] > 0.0)?;
    let back_after = Spread::Empirical { values: found.back_points_s.iter().map(|s| span(*s)).collect() };
    Some(StepsAway { share: found.share.value, back_after })
}

/// An agent's factor over the mean of all, 1 for one who is not known.
pub(super) fn handle_factor(name: &str, fitted: &Calibration) -> f64 {
    let place = fitted.agents.as_ref().and_then(|agents| agents.names.iter().position(|known| known == name));
    place.map_or(1.0, |place| factors(fitted)[place])
}

/// Known agents' factors. Their geometric mean is 1; their arithmetic mean over services, which the classes' means already hold, is
/// divided out: whoever is quick serves more.
pub(super) fn factors(fitted: &Calibration) -> Vec<f64> {
    let all = || fitted.agents.iter().flat_map(|agents| &agents.factors.agents).map(|agent| agent.factor);
    let mean = all().map(|factor| factor.value * factor.n as f64).sum::<f64>() / all().map(|factor| factor.n as f64).sum::<f64>();
    all().map(|factor| factor.value / mean).collect()
}

pub(super) fn whole(name: &str, policy: &str, demand: Vec<Demand>, group: Vec<Group>) -> Scenario {
    Scenario {
        name: name.to_owned(),
        about: "fitted by calibrate; its JSON has the confidence interval of each value".to_owned(),
        policy: None,
        policy_text: Some(policy.to_owned()),
        length: span(86_400.0),
        start: ClockTime::default(),
        warm_up: Span::ZERO,
        cool_down: Span::ZERO,
        at_end: AtEnd::Finish,
        grid: span(f64::from(GRID_S)),
        within: span(20.0),
        replications: 30,
        seed: 1,
        demand,
        group,
        ai: Vec::new(),
        channel: Vec::new(),
        plan: None,
        peak_periods: Vec::new(),
        campaigns: Vec::new(),
        pauses: None,
        fairness: None,
    }
}

pub(super) fn span(seconds: f64) -> Span {
    // Fitted lengths are shorter than a span may be; a longer one becomes the longest.
    Span::from_seconds(seconds.max(0.0)).unwrap_or_else(|| Span::from_seconds(crate::scenario::SPAN_MAX_S).unwrap_or(Span::ZERO))
}
