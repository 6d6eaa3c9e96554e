//! Ordinary days that no record holds: fitted rates with their busyness, and a staffing.
//!
//! Rates, patience, handle times and agents are those of a calibration. Callers of high standing are a demand of their own, in the
//! share that they have among those who waited. The record's contacts hold those who came again; a scenario lets them come again
//! itself, so that many are taken off its rates. Idle time that no status shows comes after each contact and is no part of
//! occupancy; which of the known agents are on duty is drawn anew in each replication. It refuses to know any day that was.

use super::contact::WEEKDAYS;
use super::fit::{Calibration, FittedClass};
use super::scenario::{
    CHANNEL, PRIORITY, REGULAR, ScenarioError, demand_of, factors, idle_of, policy_text, span, steps_away_of, whole,
};
use crate::scenario::{Arrivals, Busyness, Channel, Group, Repeat, Scenario, Span, Spread, Staffing};
use std::collections::BTreeMap;

/// Busyness below this variance is none.
const LEAST_VARIANCE: f64 = 1e-4;
/// The share of a day's contacts that rounding may leave without an agent: the few around opening and closing time.
const UNSTAFFED_SHARE_MAX: f64 = 0.05;

/// An ordinary day of a weekday, with as many agents as were there on average.
///
/// # Errors
/// [`ScenarioError`].
pub fn ordinary_day(weekday: usize, fitted: &Calibration) -> Result<Scenario, ScenarioError> {
    planned(&[weekday], fitted, present(&[weekday], fitted)?, &format!("an ordinary {}", WEEKDAYS[weekday.min(6)])).map(legible)
}

/// An ordinary week from Monday on, with as many agents as were there on average.
///
/// # Errors
/// [`ScenarioError`], also when a weekday is missing.
pub fn ordinary_week(fitted: &Calibration) -> Result<Scenario, ScenarioError> {
    let week = [0, 1, 2, 3, 4, 5, 6];
    planned(&week, fitted, present(&week, fitted)?, "an ordinary week").map(legible)
}

/// Rates and profiles to the thousandth: people read them, and no record knows them better.
fn legible(mut scenario: Scenario) -> Scenario {
    for demand in &mut scenario.demand {
        let contacts = demand.arrivals.iter_mut().filter_map(|arrivals| arrivals.contacts.as_mut());
        let factors = demand.handle_profile.iter_mut().map(|profile| &mut profile.factors);
        contacts.chain(factors).flatten().for_each(|value| *value = libm::round(*value * 1_000.0) / 1_000.0);
    }
    scenario
}

/// An ordinary day of a weekday with the staffing that is planned for it: who plans a day knows it, a record of contacts does not.
///
/// # Errors
/// [`ScenarioError`].
pub fn planned_day(weekday: usize, fitted: &Calibration, staffing: Staffing) -> Result<Scenario, ScenarioError> {
    planned(&[weekday], fitted, staffing, &format!("an ordinary {}", WEEKDAYS[weekday.min(6)]))
}

/// Mean presence of these weekdays, one after the other.
fn present(weekdays: &[usize], fitted: &Calibration) -> Result<Staffing, ScenarioError> {
    let mut agents = Vec::new();
    for weekday in weekdays {
        let Some(presence) = &fitted.presence else { break };
        let known = presence.staffing.iter().find(|one| one.weekday == *weekday);
        let known = known.ok_or_else(|| ScenarioError::NoAgents { day: WEEKDAYS[(*weekday).min(6)].to_owned() })?;
        let rates = fitted.arrivals.rates.iter().find(|rates| rates.weekday == *weekday);
        agents.extend(whole_agents(&known.mean, rates.map_or(&[][..], |rates| &rates.mean[..])));
    }
    if agents.iter().all(|count| *count == 0) {
        agents = weekdays.iter().flat_map(|weekday| for_offered_load(*weekday, fitted)).collect();
    }
    let grid = Some(span(f64::from(fitted.arrivals.interval_s)));
    Ok(Staffing { by_interval: Some(agents), grid, ..Staffing::default() })
}

/// Rounds a day's mean presence. It is a lower bound, and at light load little more than the time spent on contacts, so there any
/// presence counts as one agent.
fn whole_agents(present: &[f64], contacts: &[f64]) -> Vec<u32> {
    let rounded_away = present.iter().zip(contacts).filter(|(mean, _)| **mean > 0.0 && **mean < 0.5);
    let is_light = rounded_away.map(|(_, contacts)| contacts).sum::<f64>() > UNSTAFFED_SHARE_MAX * contacts.iter().sum::<f64>();
    present.iter().map(|mean| (libm::round(*mean) as u32).max(u32::from(is_light && *mean > 0.0))).collect()
}

/// Staffing to start from where the log names no agents: each interval's offered load plus its square root.
fn for_offered_load(weekday: usize, fitted: &Calibration) -> Vec<u32> {
    let mut erlangs = vec![0.0; (86_400 / fitted.arrivals.interval_s.max(1)) as usize];
    let largest = fitted.classes.iter().find_map(|class| class.handle.as_ref());
    for class in &fitted.classes {
        let aht_s = class.handle.as_ref().or(largest).map_or(0.0, |handle| handle.mean_s.value);
        let rates = class.arrivals.rates.iter().filter(|rates| rates.weekday == weekday);
        for (load, contacts) in erlangs.iter_mut().zip(rates.flat_map(|rates| &rates.mean)) {
            *load += contacts * aht_s / f64::from(fitted.arrivals.interval_s);
        }
    }
    erlangs.into_iter().map(|load| libm::ceil(load + libm::sqrt(load)) as u32).collect()
}

fn planned(weekdays: &[usize], fitted: &Calibration, staffing: Staffing, name: &str) -> Result<Scenario, ScenarioError> {
    let known = || fitted.arrivals.rates.iter().map(|rates| WEEKDAYS[rates.weekday]).collect::<Vec<_>>().join(", ");
    let mut demand = Vec::new();
    for class in &fitted.classes {
        let mut contacts = Vec::new();
        for weekday in weekdays {
            let rates = class.arrivals.rates.iter().find(|rates| rates.weekday == *weekday);
            let missing = || ScenarioError::NoSuchWeekday { weekday: WEEKDAYS[(*weekday).min(6)], known: known() };
            contacts.extend_from_slice(&rates.ok_or_else(missing)?.mean);
        }
        if contacts.iter().sum::<f64>() <= 0.0 {
            continue;
        }
        let again = redial(fitted);
        let abandoned = class.patience.as_ref().or(fitted.patience.as_ref()).map_or(0.0, |patience| patience.abandoned.value);
        let first_time = 1.0 - again.as_ref().map_or(0.0, |again| again.share * abandoned);
        let high = fitted.head_start.as_ref().and(class.high_share).map_or(0.0, |share| share.value);
        for (is_high, share) in [(false, 1.0 - high), (true, high)] {
            if share <= 0.0 {
                continue;
            }
            let mut one = demand_of(&class.name, is_high, fitted)?;
            if let Some(profile) = &mut one.handle_profile {
                profile.factors = profile.factors.repeat(weekdays.len());
            }
            one.class = fitted.head_start.is_some().then(|| if is_high { PRIORITY } else { REGULAR }.to_owned());
            one.wrap_up = None;
            one.arrivals = Some(Arrivals {
                contacts: Some(contacts.iter().map(|mean| mean * share * first_time).collect()),
                grid: Some(span(f64::from(fitted.arrivals.interval_s))),
                busyness: busyness(fitted),
                ..Arrivals::default()
            });
            one.channel = fitted.slow_down.is_some().then(|| CHANNEL.to_owned());
            one.redial.clone_from(&again);
            demand.push(one);
        }
    }
    if demand.is_empty() {
        return Err(ScenarioError::NoSuchWeekday {
            weekday: WEEKDAYS[weekdays.first().map_or(0, |day| *day).min(6)],
            known: known(),
        });
    }
    let levels = fitted.slow_down.as_ref().map_or(1, |curve| curve.levels.len().max(1));
    let group = Group {
        name: "agents".to_owned(),
        skills: fitted.classes.iter().map(|class: &FittedClass| (class.name.clone(), 1)).collect(),
        units: u16::try_from(levels).unwrap_or(1),
        cost: Span::ZERO,
        staffing,
        shrinkage: Vec::new(),
        accept: None,
        hidden_idle: fitted.presence.as_ref().and_then(|presence| presence.hidden_idle.as_ref()).map(idle_of),
        steps_away: steps_away_of(fitted),
        handle_factor: BTreeMap::new(),
        handle_cv: 0.0,
        handle_factors: factors(fitted),
        learning: None,
    };
    let mut scenario = whole(name, &policy_text(fitted), demand, vec![group]);
    scenario.length = span(86_400.0 * weekdays.len() as f64);
    if let Some(curve) = &fitted.slow_down {
        let slow_down = curve.levels.iter().map(|level| level.slower.value).collect();
        scenario.channel = vec![Channel::new(CHANNEL, slow_down)];
    }
    Ok(scenario)
}

/// A factor an interval and one a day, as far as both were found.
fn busyness(fitted: &Calibration) -> Option<Busyness> {
    let all = fitted.arrivals.busyness.as_ref()?;
    let shape = |variance: f64| (variance > LEAST_VARIANCE).then(|| 1.0 / variance);
    let (day_shape, own) = (shape(all.day_variance.value), shape(all.interval_variance.value));
    let day = span(86_400.0);
    let one = Busyness { shape: 1.0, shared: Some("all".to_owned()), every: Some(day), correlation: 0.0, day_shape: None };
    match (own, day_shape) {
        (Some(shape), day_shape) => {
            let correlation = all.interval_correlation.value.clamp(0.0, 0.99);
            Some(Busyness { shape, every: Some(span(f64::from(fitted.arrivals.interval_s))), correlation, day_shape, ..one })
        }
        (None, Some(shape)) => Some(Busyness { shape, ..one }),
        (None, None) => None,
    }
}

fn redial(fitted: &Calibration) -> Option<Repeat> {
    let redial = fitted.redial.as_ref()?;
    let (share, time) = (redial.probability?.value, redial.time_constant_s?.value);
    (share > 0.0).then(|| Repeat { share, after: Spread::Exponential { mean: span(time) }, times_max: 3 })
}
