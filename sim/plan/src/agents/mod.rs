//! How agents pause between calls, fitted to a call log or to agent states.
//!
//! An agent who is off a call is often not ready, least of all while nobody waits. [`Fit`] counts when agents return, and the
//! simulator then generates such pauses. [`AgentModel`] is the part that travels with a forecast to staffing and schedules.
//!
//! - `day`: shifts, gaps and queues of one day; `unqueued`: work that passes the queue; `rates`: the counts; `fit`: the rest.

mod day;
mod fit;
mod rates;
mod unqueued;

pub(crate) use fit::Fit;

use crate::backtest::interval::around_change;
use crate::backtest::{BacktestError, Options, Prediction, open_days};
use crate::staff::workload::FittedPool;
use crate::work::Work;
use rates::rounded;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tidegate_sim::calibrate::{Calibration, Ended, History};
use tidegate_sim::output::student::t_quantile;
use tidegate_sim::run::Crew;
use tidegate_sim::scenario::{Pauses, Span, Spread};

/// Agents' habits drift, so only so many of a log's latest days are fitted.
pub const FITTED_DAYS: i64 = 14;
/// The days of a call log to keep for a fit. The last may be cut short.
pub const KEPT_DAYS: usize = FITTED_DAYS as usize + 1;
/// With more of their time on other channels, agents' gaps between calls are work that is planned by itself, and no pauses.
const BLENDED_SHARE_MAX: f64 = 0.05;
/// Fixed, so that a page and a command fit the same model.
const SEED: u64 = 1;
/// A pause of this length may be a rostered break.
const BREAK_S: f64 = 600.0;
/// The thresholds at which the fitted days' service level is kept.
const THRESHOLDS_S: [f64; 7] = [0.0, 10.0, 20.0, 30.0, 60.0, 180.0, 600.0];
/// The contacts that are simulated to measure the model's error, and the error that stands in for too few days.
const CHECKED_CONTACTS: f64 = 100_000.0;
const UNKNOWN_MARGIN: f64 = 0.1;

/// What a log says about the agents of one queue, beyond the handle time.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AgentModel {
    /// The mean time between two contacts while customers wait: wrap-up that the log does not name.
    pub gap_s: f64,
    /// The standard deviation of handle times over their mean.
    pub handle_cv: f64,
    /// The pauses, which include the gap. `None` where too few customers waited to show them.
    pub pauses: Option<Pauses>,
    /// The share of the queue's contacts that never join it.
    pub unqueued: f64,
    /// The share of shift time in pauses that are as long as a break.
    long_share: f64,
    /// The service level of the fitted days at each of [`THRESHOLDS_S`].
    seen: [f64; THRESHOLDS_S.len()],
    /// By how much the simulated service level of nine fitted days in ten was off at most.
    margin: f64,
}

/// The latest weeks of a call log, fitted.
#[derive(Clone, Debug)]
pub struct FittedLog {
    /// Handle times and patience.
    pub calibration: Calibration,
    /// All queues' agents; `None` for chats.
    pub agents: Option<AgentModel>,
}

/// The work of a call log's queues, with calls and chats fitted apart. Mail is left out.
///
/// # Errors
/// [`BacktestError`].
pub fn logged_queues(
    log: &History,
    is_chat: impl Fn(&str) -> bool,
    is_mail: impl Fn(&str) -> bool,
    crew: &dyn Crew,
) -> Result<BTreeMap<String, Work>, BacktestError> {
    let mut work = BTreeMap::new();
    for are_chats in [false, true] {
        let is_kept = |queue: &str| !is_mail(queue) && is_chat(queue) == are_chats;
        let fitted = FittedLog::new(&tidegate_sim::calibrate::only_classes(log, is_kept, !are_chats), SEED, crew)?;
        let is_blended = blended_share(log, is_kept) > BLENDED_SHARE_MAX;
        let fitted = fitted.map(|fitted| FittedLog { agents: fitted.agents.filter(|_| !is_blended), ..fitted });
        work.extend(fitted.iter().flat_map(FittedLog::work).filter(|(queue, _)| is_kept(queue)));
    }
    Ok(work)
}

/// The time that the agents of some queues spent on other queues' contacts, over all that they spent on contacts on the same days.
fn blended_share(log: &History, is_own: impl Fn(&str) -> bool) -> f64 {
    let mut times_ms: BTreeMap<_, [u64; 2]> = BTreeMap::new();
    for (day, contact) in log.days().flat_map(|(day, contacts)| contacts.iter().map(move |contact| (day, contact))) {
        if let Some((agent, service)) = contact.agent.zip(contact.service()) {
            let is_other = !is_own(log.known_names().class_name(contact.class));
            times_ms.entry((day, agent)).or_default()[usize::from(is_other)] += service.until.since(service.from);
        }
    }
    let theirs = || times_ms.values().filter(|[own, _]| *own > 0);
    theirs().map(|[_, other]| other).sum::<u64>() as f64 / theirs().flatten().sum::<u64>().max(1) as f64
}

impl FittedLog {
    /// Fits the last [`FITTED_DAYS`]. `None` if nobody asked for an agent on them.
    ///
    /// # Errors
    /// [`BacktestError`].
    pub fn new(log: &History, seed: u64, crew: &dyn Crew) -> Result<Option<Self>, BacktestError> {
        let days = open_days(log);
        let Some(last) = days.last() else { return Ok(None) };
        let days = &days[days.partition_point(|day| day.0 <= last.0 - FITTED_DAYS)..];
        let mut options = Options { seed, ..Options::default() };
        let fit = match Fit::new(log, days, options.interval_s, seed, crew) {
            // The states may cover only earlier days.
            Err(BacktestError::UnrelatedStates) => return Ok(None),
            fit => fit?,
        };
        let calibration = &fit.calibration;
        let Some(presence) = calibration.presence.as_ref().filter(|_| calibration.slow_down.is_none()) else {
            return Ok(Some(Self { calibration: fit.calibration, agents: None }));
        };
        options.replications = (CHECKED_CONTACTS / calibration.asked as f64).clamp(1.0, 5.0) as u32;
        let checked = if fit.pauses.is_some() { Prediction::of(log, &fit, days, &options, crew)?.days } else { Vec::new() };
        let contacts: f64 = checked.iter().map(|day| day.offered as f64).sum();
        let squares = checked.iter().map(|day| day.offered as f64 * libm::pow(day.error().simulated.service_level, 2.0));
        let margin =
            (checked.len() >= 3).then(|| t_quantile(0.95, checked.len() as f64) * (squares.sum::<f64>() / contacts).sqrt());
        let asked = || days.iter().flat_map(|day| fit.contacts(*day)).filter(|contact| contact.asked_for_agent());
        let seen = THRESHOLDS_S.map(|within_s| {
            let is_in_time = |ended| matches!(ended, Ended::Served { waited_ms, .. } if waited_ms as f64 <= 1e3 * within_s);
            rounded(asked().filter(|contact| is_in_time(contact.ended)).count() as f64 / asked().count() as f64)
        });
        let agents = AgentModel {
            gap_s: rounded(presence.hidden_idle.as_ref().map_or(0.0, |gap| gap.mean_s.value)),
            handle_cv: 1.0,
            pauses: fit.anonymous.clone(),
            unqueued: 0.0,
            long_share: fit.long_share,
            seen,
            margin: rounded(margin.unwrap_or(UNKNOWN_MARGIN)),
        };
        Ok(Some(Self { calibration: fit.calibration, agents: Some(agents) }))
    }

    /// A whole log's arrivals with these weeks' handle times, patience and agents.
    pub fn over(&self, whole: &Calibration) -> Calibration {
        let mut fitted = whole.clone();
        if self.agents.as_ref().is_none_or(|agents| agents.pauses.is_none()) {
            return fitted;
        }
        let latest = &self.calibration;
        for class in &mut fitted.classes {
            let own = latest.classes.iter().find(|own| own.name == class.name);
            class.handle = own.and_then(|own| own.handle.clone()).or(class.handle.take());
            if let Some(own) = own.filter(|own| own.patience.is_some()) {
                class.patience.clone_from(&own.patience);
                class.patience_by_standing.clone_from(&own.patience_by_standing);
            }
        }
        fitted.patience = latest.patience.clone().filter(|_| FittedPool::new(latest).patience_s.is_some()).or(fitted.patience);
        fitted.agents.clone_from(&latest.agents);
        fitted.unseen = latest.unseen;
        fitted.presence.iter_mut().zip(&latest.presence).for_each(|(whole, own)| whole.hidden_idle.clone_from(&own.hidden_idle));
        fitted
    }

    /// The work of each queue that the weeks had.
    pub fn work(&self) -> BTreeMap<String, Work> {
        let pool = FittedPool::new(&self.calibration);
        let of_class = |class: &tidegate_sim::calibrate::FittedClass| {
            let own_s = class.patience.as_ref().map(|patience| patience.mean_if_exponential_s);
            let agents = self.agents.clone().map(|mut agents| {
                let shares = agents.pauses.as_mut().map(|pauses| std::mem::take(&mut pauses.unqueued)).unwrap_or_default();
                agents.unqueued = shares.get(&class.name).copied().unwrap_or(0.0);
                agents.handle_cv = rounded(class.handle.as_ref().map_or(1.0, |handle| handle.scv.sqrt()).clamp(0.1, 3.0));
                agents
            });
            let work = Work {
                chats_at_once: u16::try_from(pool.slow_down.len()).ok().filter(|chats| *chats > 1),
                patience_s: own_s.or(pool.patience_s).map(|mean_s| rounded(mean_s.clamp(1.0, 86_400.0))),
                agents,
                ..Work::default()
            };
            (class.name.clone(), work)
        };
        self.calibration.classes.iter().map(of_class).collect()
    }
}

impl AgentModel {
    /// Whether every value is in range.
    pub fn is_valid(&self) -> bool {
        let shares = [self.unqueued, self.long_share, self.margin].into_iter().chain(self.seen);
        shares.into_iter().all(|share| (0.0..=1.0).contains(&share))
            && (0.0..=86_400.0).contains(&self.gap_s)
            && (0.1..=3.0).contains(&self.handle_cv)
            && self.pauses.as_ref().is_none_or(|pauses| pauses.is_valid() && pauses.group.is_empty() && pauses.after.is_empty())
    }

    /// Handle times with this mean.
    pub fn handle(&self, mean: Span) -> Spread {
        Spread::LogNormal { mean, cv: self.handle_cv }
    }

    /// The gap as a wrap-up, where no pauses include it.
    pub fn wrap_up(&self) -> Option<Spread> {
        Span::from_seconds(self.gap_s).filter(|_| self.pauses.is_none() && self.gap_s > 0.0).map(|value| Spread::Constant { value })
    }

    /// The pauses beside rostered breaks of up to half an hour, which take this share of shift time. The log had such breaks too, so
    /// as much time is taken out of its long pauses.
    pub fn pauses_beside(&self, break_share: f64) -> Option<Pauses> {
        let mut pauses = self.pauses.clone()?;
        let removed = (break_share / self.long_share).min(0.95);
        if self.long_share <= 0.0 || removed <= 0.0 {
            return Some(pauses);
        }
        let steps = pauses.until_s.partition_point(|end_s| *end_s < BREAK_S) + 1;
        if pauses.until_s.get(steps - 1).is_none_or(|end_s| *end_s > BREAK_S) {
            pauses.until_s.insert(steps - 1, BREAK_S);
            pauses.waiting.insert(steps - 1, pauses.waiting[steps - 1]);
            pauses.idle.insert(steps - 1, pauses.idle[steps - 1]);
        }
        let lengths_s: Vec<f64> =
            std::iter::once(&0.0).chain(&pauses.until_s).zip(&pauses.until_s).map(|(from, until)| until - from).collect();
        for rates in [&mut pauses.waiting, &mut pauses.idle] {
            let long = libm::exp(-rates.iter().zip(&lengths_s).take(steps).map(|(rate, length_s)| rate * length_s).sum::<f64>());
            let mut away = 1.0;
            for (rate, length_s) in rates.iter_mut().zip(&lengths_s).take(steps).filter(|_| long > 1e-9) {
                let later = away * libm::exp(-*rate * length_s);
                *rate = libm::log((away - removed * long) / (later - removed * long)) / length_s;
                away = later;
            }
        }
        rates::keep_in_range(&mut pauses);
        Some(pauses)
    }

    /// How far below and above a simulated service level that of a real week may lie, nine times in ten.
    pub fn margins(&self, service_level: f64, within_s: f64) -> [f64; 2] {
        let above = THRESHOLDS_S.partition_point(|threshold_s| *threshold_s <= within_s).clamp(1, THRESHOLDS_S.len() - 1);
        let part = ((within_s - THRESHOLDS_S[above - 1]) / (THRESHOLDS_S[above] - THRESHOLDS_S[above - 1])).min(1.0);
        let seen = self.seen[above - 1] + part * (self.seen[above] - self.seen[above - 1]);
        [-1.0, 1.0].map(|side| around_change(self.margin, service_level - seen, side))
    }
}
