//! What the description of a week's queues adds to its scenario: patience, handle times, pauses and work that can wait.

use super::scenario::{span, span_ms};
use super::types::{Route, Schedule};
use crate::forecast::QueueDemand;
use std::ops::Range;
use tidegate_plan::AgentModel;
use tidegate_sim::forecast::ahead::busyness;
use tidegate_sim::scenario::{Arrivals, Channel, Demand, Pauses, Profile, Spread};

/// Without a patience, customers leave so long after the threshold: live ones, and those who can wait. Somebody who waited for ever
/// would be in no service level, and somebody who waited from closing to opening would swamp the mean wait.
const LIVE_WAIT_MAX_S: f64 = 1_800.0;
const WAIT_MAX_S: f64 = 3.0 * 86_400.0;
/// The channel of work that can wait.
const MAIL: &str = "one at a time";
/// The hours between one day's last shift and the next day's first.
const NIGHT_S: f64 = 16.0 * 3_600.0;
/// A break of this length splits a shift in a call log, so it is not among the fitted pauses.
const LONG_BREAK_MIN: u32 = 30;

impl Schedule {
    /// Each queue's agent model, where one applies.
    fn agent_models(&self) -> impl Iterator<Item = (&QueueDemand, &Route, &AgentModel)> {
        let queues = self.demand.queues.iter().zip(&self.routes);
        queues.filter_map(|(queue, route)| Some((queue, route, queue.work.paused_agents(self.targets.concurrency)?)))
    }

    /// That of the largest queue whose agents' pauses are known.
    pub(super) fn agent_model(&self) -> Option<&AgentModel> {
        let contacts = |queue: &QueueDemand| queue.offered.iter().sum::<f64>();
        let with_pauses = self.agent_models().filter(|(.., agents)| agents.pauses.is_some());
        with_pauses.max_by(|a, b| contacts(a.0).total_cmp(&contacts(b.0))).map(|(.., agents)| agents)
    }

    /// How agents pause beside the breaks of the shift types.
    pub(crate) fn pauses(&self) -> Option<Pauses> {
        let kinds = &self.settings.shift_types;
        let lengths = kinds.iter().flat_map(|kind| &kind.breaks).map(|window| window.length_min);
        let short_min: u32 = lengths.filter(|minutes| *minutes < LONG_BREAK_MIN).sum();
        let share = f64::from(short_min) / f64::from(kinds.iter().map(|kind| kind.length_min).sum::<u32>().max(1));
        let mut pauses = self.agent_model()?.pauses_beside(share)?;
        for (_, route, agents) in self.agent_models().filter(|(.., agents)| agents.pauses.is_some()) {
            pauses.after.push(route.queue.clone());
            pauses.unqueued.extend((agents.unqueued > 0.0).then(|| (route.queue.clone(), agents.unqueued)));
        }
        Some(pauses)
    }
}

/// An agent who is given several mails at once is no faster than with one after the other.
pub(super) fn channels(schedule: &Schedule) -> Vec<Channel> {
    let units = schedule.people.iter().chain(&schedule.numbered).map(|member| member.units).max().unwrap_or(1);
    let channel = Channel::new(MAIL, (1..=units).map(f64::from).collect());
    schedule.routes.iter().any(|route| route.can_wait).then_some(channel).into_iter().collect()
}

/// One queue's contacts in a range of the week's intervals.
pub(super) fn demand(schedule: &Schedule, name: String, queue: &QueueDemand, route: &Route, range: Range<usize>) -> Demand {
    let grid = span_ms(schedule.interval_ms());
    let mean = span((queue.aht_s.iter().sum::<f64>() / queue.aht_s.len() as f64).max(0.001));
    let factors = queue.aht_s[range.clone()].iter().map(|aht_s| aht_s / mean.seconds()).collect();
    let patience = match schedule.targets.patience_s.or(queue.work.patience_s).filter(|_| !route.can_wait) {
        Some(mean_s) => Spread::Exponential { mean: span(mean_s) },
        None => Spread::Constant { value: span(route.within_s + if route.can_wait { WAIT_MAX_S } else { LIVE_WAIT_MAX_S }) },
    };
    let mut contacts = queue.offered.clone();
    let mut backlog = 0.0;
    if route.can_wait {
        // Mail of the week's last hours is the next week's work, and this week begins with that of the week before.
        let carried_s = (route.within_s - NIGHT_S).max(route.within_s / 3.0);
        let first = contacts.len().saturating_sub((carried_s / grid.seconds()) as usize).max(contacts.len() / 2);
        backlog = queue.work.backlog.unwrap_or(0.0) + contacts[first..].iter_mut().map(std::mem::take).sum::<f64>();
    }
    let agents = queue.work.paused_agents(schedule.targets.concurrency);
    Demand {
        name,
        queue: Some(route.queue.clone()),
        class: None,
        needs: Default::default(),
        weight: route.weight,
        channel: route.can_wait.then(|| MAIL.to_owned()),
        within: Some(span(route.within_s)),
        deadline: None,
        arrivals: Some(Arrivals {
            backlog: if range.start == 0 { backlog.round() as u32 } else { 0 },
            contacts: Some(contacts[range].to_vec()),
            grid: Some(grid),
            busyness: busyness(queue.day_cv * queue.day_cv, queue.interval_cv * queue.interval_cv, grid),
            ..Arrivals::default()
        }),
        patience: Some(patience),
        patience_profile: None,
        handle: agents.map_or(Spread::Exponential { mean }, |agents| agents.handle(mean)),
        handle_profile: Some(Profile { grid, factors }),
        wrap_up: agents.and_then(AgentModel::wrap_up),
        redial: None,
        repeat: None,
        transfer: None,
        callback: None,
        turns: None,
        reply_after: None,
        email: false,
    }
}
