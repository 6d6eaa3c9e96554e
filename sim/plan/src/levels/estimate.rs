//! Each agent's handle time and resolution in each queue, shrunk where there is little data.
//!
//! A deviation from the queue's mean is the agent's own effect, plus one of the agent in that queue, plus chance. The two effects'
//! variances are fitted by maximum likelihood, and each estimate is its posterior mean (empirical Bayes). Agents are ranked by
//! resolutions per hour, as in de Véricourt and Zhou, Operations Research 53 (2005).

use super::outcomes::{Handled, Outcome};
use super::{AgentRow, Levels};
use std::collections::BTreeMap;
use tidegate_core::policy::LEVEL_MAX;

/// Longer handle times count as this quantile of their queue, so that one forgotten wrap-up makes nobody slow.
const LONGEST: f64 = 0.99;
/// The log-likelihood by which differences must beat none. Chance does that about once in 300 times.
const EVIDENCE_MIN: f64 = 4.8;
/// The standard deviation of both effects that barely shrinks.
const WIDE: f64 = 0.35;
/// One level, as a difference in the logarithm of resolutions per hour.
const LEVEL_STEP: f64 = 0.05;
/// With less than this share of the queue's resolution, speed earns nothing: it may come from hanging up.
const RESOLUTION_FLOOR: f64 = 0.9;

/// The totals of some contacts.
#[derive(Clone, Copy, Default)]
pub(super) struct Sums {
    pub contacts: f64,
    pub handed_over: f64,
    waits_s: f64,
    handles_s: f64,
    squares: f64,
    known: f64,
    resolved: f64,
}

/// A mean over that of its queue, less one, and the variance of that by chance.
#[derive(Clone, Copy)]
struct Deviation {
    value: f64,
    variance: f64,
}

/// The variances of an agent's own effect, and of their effect in one queue.
#[derive(Clone, Copy)]
struct Prior {
    agent: f64,
    pair: f64,
}

struct Estimate {
    contacts: f64,
    /// Both over their queue's.
    handle: f64,
    resolution: f64,
}

pub(super) struct Estimates<'a> {
    queues: BTreeMap<&'a str, Sums>,
    /// By agent and queue.
    agents: BTreeMap<&'a str, BTreeMap<&'a str, Estimate>>,
}

impl Sums {
    pub(super) fn of<'a>(contacts: impl IntoIterator<Item = &'a Handled<'a>>, longest_s: f64) -> Self {
        let mut sums = Self::default();
        contacts.into_iter().for_each(|contact| sums.add(contact, longest_s));
        sums
    }

    fn add(&mut self, contact: &Handled<'_>, longest_s: f64) {
        let handle_s = contact.handle_s.min(longest_s);
        self.contacts += 1.0;
        self.waits_s += contact.wait_s;
        self.handles_s += handle_s;
        self.squares += handle_s * handle_s;
        self.known += f64::from(contact.outcome != Outcome::Unknown);
        self.resolved += f64::from(contact.outcome == Outcome::Resolved);
        self.handed_over += f64::from(contact.outcome == Outcome::HandedOver);
    }

    pub(super) fn handle_s(&self) -> f64 {
        self.handles_s / self.contacts
    }

    pub(super) fn wait_s(&self) -> f64 {
        self.waits_s / self.contacts
    }

    pub(super) fn resolution(&self) -> Option<f64> {
        (self.known > 0.0).then(|| self.resolved / self.known)
    }

    /// The lower end of Wilson's 95 % interval.
    pub(super) fn resolution_at_least(&self) -> f64 {
        let z = 1.96;
        let spread = z * (self.resolved * (self.known - self.resolved) / self.known.max(1.0) + z * z / 4.0).sqrt();
        (self.resolved + z * z / 2.0 - spread) / (self.known + z * z)
    }

    fn handle_deviation(&self, queue: &Self) -> Option<Deviation> {
        let mean = Some(queue.handle_s()).filter(|mean| *mean > 0.0)?;
        let variance = (queue.squares / queue.contacts / (mean * mean) - 1.0).max(1e-4) / self.contacts;
        Some(Deviation { value: self.handle_s() / mean - 1.0, variance })
    }

    fn resolution_deviation(&self, queue: &Self) -> Option<Deviation> {
        // A few repeats among few contacts are far from normal, and would pass for a difference.
        let share = queue.resolution().filter(|share| *share > 0.0)?;
        let variance = (1.0 - share).max(1.0 / self.known) / share / self.known;
        Some(Deviation { value: self.resolution()? / share - 1.0, variance })
    }
}

impl Prior {
    /// The most likely one, or none of both effects if the data does not show any.
    fn fitted(agents: &[Vec<Option<Deviation>>]) -> Self {
        let none = Self { agent: 0.0, pair: 0.0 };
        let likelihood = |prior: Self| agents.iter().map(|own| prior.fit(own).1).sum::<f64>();
        let variances = || std::iter::once(0.0).chain((0..14).map(|step| 1e-4 * f64::from(1 << step)));
        let all = variances().flat_map(|agent| variances().map(move |pair| Self { agent, pair }));
        // With one queue for each agent the two cannot be told apart. The first of equals is the one without an effect of pairs.
        let best = all.map(|prior| (prior, likelihood(prior) - 1e-6 * prior.pair)).max_by(|a, b| a.1.total_cmp(&b.1));
        best.filter(|(_, best)| best - likelihood(none) > EVIDENCE_MIN).map_or(none, |(prior, _)| prior)
    }

    /// One agent's own effect, and the log-likelihood of their deviations.
    fn fit(self, own: &[Option<Deviation>]) -> (f64, f64) {
        let sum =
            |term: fn(f64, f64) -> f64| own.iter().flatten().map(|one| term(one.value, self.pair + one.variance)).sum::<f64>();
        let weighted = sum(|value, variance| value / variance);
        let inflation = 1.0 + self.agent * sum(|_, variance| 1.0 / variance);
        let effect = self.agent * weighted / inflation;
        (
            effect,
            -0.5 * (sum(|value, variance| libm::log(variance) + value * value / variance) + libm::log(inflation)
                - effect * weighted),
        )
    }

    /// One agent's ratios to their queues' means.
    fn shrink(self, own: &[Option<Deviation>]) -> impl Iterator<Item = f64> {
        let (effect, _) = self.fit(own);
        let in_queue = move |one: Deviation| (one.value - effect) * self.pair / (self.pair + one.variance);
        own.iter().map(move |one| (1.0 + effect + one.map_or(0.0, in_queue)).clamp(0.1, 10.0))
    }
}

impl Estimate {
    fn is_suspect(&self) -> bool {
        self.resolution < RESOLUTION_FLOOR
    }

    /// Resolutions per hour, over those of the queue.
    fn efficiency(&self) -> f64 {
        self.resolution / if self.is_suspect() { self.handle.max(1.0) } else { self.handle }
    }
}

impl<'a> Estimates<'a> {
    /// Shrunk as far as the data asks for. Without evidence of differences, all agents are alike.
    pub(super) fn learned(contacts: &[Handled<'a>]) -> Self {
        Self::new(contacts, Prior::fitted)
    }

    /// Barely shrunk, so that they can stand for the truth of these contacts' days.
    pub(super) fn measured(contacts: &[Handled<'a>]) -> Self {
        Self::new(contacts, |_| Prior { agent: WIDE * WIDE, pair: WIDE * WIDE })
    }

    fn new(contacts: &[Handled<'a>], prior_of: fn(&[Vec<Option<Deviation>>]) -> Prior) -> Self {
        let mut times: BTreeMap<&str, Vec<f64>> = BTreeMap::new();
        contacts.iter().for_each(|contact| times.entry(contact.queue).or_default().push(contact.handle_s));
        let longest = |(queue, mut own): (&'a str, Vec<f64>)| {
            let place = ((own.len() - 1) as f64 * LONGEST) as usize;
            (queue, *own.select_nth_unstable_by(place, f64::total_cmp).1)
        };
        let longest_s: BTreeMap<&str, f64> = times.into_iter().map(longest).collect();
        let mut queues: BTreeMap<&str, Sums> = BTreeMap::new();
        let mut sums: BTreeMap<&str, BTreeMap<&str, Sums>> = BTreeMap::new();
        for contact in contacts {
            let longest_s = longest_s[contact.queue];
            queues.entry(contact.queue).or_default().add(contact, longest_s);
            sums.entry(contact.agent).or_default().entry(contact.queue).or_default().add(contact, longest_s);
        }
        let [handles, resolutions] = [Sums::handle_deviation, Sums::resolution_deviation].map(|deviation| {
            let of_agent = |own: &BTreeMap<&str, Sums>| own.iter().map(|(queue, sums)| deviation(sums, &queues[queue])).collect();
            let deviations: Vec<Vec<Option<Deviation>>> = sums.values().map(of_agent).collect();
            let prior = prior_of(&deviations);
            Vec::from_iter(deviations.iter().flat_map(|own| prior.shrink(own)))
        });
        let mut agents: BTreeMap<&str, BTreeMap<&str, Estimate>> = BTreeMap::new();
        let pairs = sums.iter().flat_map(|(agent, own)| own.iter().map(move |(queue, sums)| (*agent, *queue, sums.contacts)));
        for ((agent, queue, contacts), (handle, resolution)) in pairs.zip(handles.into_iter().zip(resolutions)) {
            agents.entry(agent).or_default().insert(queue, Estimate { contacts, handle, resolution });
        }
        Self { queues, agents }
    }

    /// Each agent's time for one resolution in each queue, over that queue's. So a repeat is charged to the agent who caused it.
    pub(super) fn time_factors(&self) -> BTreeMap<(&'a str, &'a str), f64> {
        let pairs = || self.agents.iter().flat_map(|(agent, own)| own.iter().map(move |(queue, one)| (*agent, *queue, one)));
        let mut means: BTreeMap<&str, f64> = BTreeMap::new();
        for (_, queue, one) in pairs() {
            *means.entry(queue).or_default() += one.contacts / one.efficiency() / self.queues[queue].contacts;
        }
        pairs().map(|(agent, queue, one)| ((agent, queue), (1.0 / one.efficiency() / means[queue]).clamp(0.1, 10.0))).collect()
    }

    /// Levels up to `highest` by queue and agent, in which `overall_share` of an agent's strength in all queues counts.
    pub(super) fn levels(&self, overall_share: f64, highest: i8) -> BTreeMap<String, BTreeMap<String, i8>> {
        let mut levels: BTreeMap<String, BTreeMap<String, i8>> = BTreeMap::new();
        for (agent, own) in &self.agents {
            let contacts: f64 = own.values().map(|one| one.contacts).sum();
            let overall = own.values().map(|one| one.contacts * libm::log(one.efficiency())).sum::<f64>() / contacts;
            for (queue, one) in own {
                let steps = (libm::log(one.efficiency()) - (1.0 - overall_share) * overall) / LEVEL_STEP;
                let level = (steps.round() as i8).clamp(-LEVEL_MAX, if one.is_suspect() { 0 } else { highest });
                if level != 0 {
                    levels.entry((*queue).to_owned()).or_default().insert((*agent).to_owned(), level);
                }
            }
        }
        levels
    }

    /// By queue and agent.
    pub(super) fn rows(&self, levels: &Levels) -> Vec<AgentRow> {
        let of_queue = |(queue, sums): (&&'a str, &Sums)| {
            let own = self.agents.iter().filter_map(|(agent, own)| Some((*agent, own.get(queue)?)));
            Vec::from_iter(own.map(|(agent, one)| AgentRow {
                agent: agent.to_owned(),
                queue: (*queue).to_owned(),
                contacts: one.contacts as u64,
                handle_s: one.handle * sums.handle_s(),
                resolution: sums.resolution().map(|share| (share * one.resolution).min(1.0)),
                level: levels.of(queue, agent),
            }))
        };
        self.queues.iter().flat_map(of_queue).collect()
    }
}
