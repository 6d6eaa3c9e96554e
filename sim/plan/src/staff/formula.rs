//! One interval in steady state: Erlang C without patience, Erlang A with it, and the chat model where agents take several contacts.

use super::workload::Row;
use super::{Options, Requirement};
use tidegate_sim::erlang::{
    AGENTS_MAX, Agents, CHAT_AGENTS_MAX, Demand, ErlangError, Patience, ServiceLevelKind, Slowdown, Waiting, chats,
};

/// The contacts that one pool of agents faces.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pool<'a> {
    pub per_second: f64,
    pub aht_s: f64,
    /// One factor for each chat that an agent may have; `[1.0]` for calls.
    pub slow_down: &'a [f64],
    pub patience_s: Option<f64>,
}

impl<'a> Pool<'a> {
    pub(super) fn of_row(row: &Row, slow_down: &'a [f64], patience_s: Option<f64>) -> Self {
        Self { per_second: row.offered / f64::from(row.interval_s), aht_s: row.aht_s, slow_down, patience_s }
    }

    /// With a pause after each contact, as part of its handle time.
    pub(super) fn with_pause(self, pause_s: f64) -> Self {
        Self { aht_s: self.aht_s + pause_s, ..self }
    }

    /// The agents who would be fully busy if nobody abandoned.
    pub(super) fn load(&self) -> f64 {
        self.per_second * self.aht_s * self.slow_down.last().unwrap_or(&1.0) / self.slow_down.len() as f64
    }

    /// The queue with this many agents; `None` if it grows without limit.
    pub(crate) fn with(&self, agents: f64) -> Result<Option<Waiting>, ErlangError> {
        let patience = self.patience_s.map_or(Patience::Endless, |mean| Patience::Exponential { mean });
        let solved = if self.slow_down.len() > 1 {
            let slowdown = Slowdown::new(self.aht_s, self.slow_down.to_vec())?;
            chats((agents.round() as u32).max(1), self.per_second, &slowdown, patience)
        } else {
            Waiting::new(Agents::new(agents)?, Demand::new(self.per_second, self.aht_s)?, patience)
        };
        match solved {
            Err(ErlangError::Unstable { .. }) => Ok(None),
            solved => solved.map(Some),
        }
    }

    /// The fewest agents who meet the targets.
    pub(super) fn required(&self, options: &Options) -> Result<Requirement, ErlangError> {
        if self.per_second <= 0.0 {
            return Ok(Requirement::IDLE);
        }
        let meets = |agents: u32| {
            let found = self.with(f64::from(agents))?.map(|queue| Requirement {
                agents,
                scheduled: agents,
                service_level: service_level(&queue, options.within_s),
                occupancy: queue.occupancy(),
                abandonment: queue.p_abandon(),
                mean_wait_s: queue.mean_wait(),
                asa_s: queue.mean_wait_of_served(),
            });
            Ok::<_, ErlangError>(found.filter(|found| options.are_met_by(found)))
        };
        let most = if self.slow_down.len() > 1 { CHAT_AGENTS_MAX } else { AGENTS_MAX as u32 };
        let (mut too_few, mut agents, mut step) = (0, (self.load() as u32).clamp(1, most), 1);
        let mut best = loop {
            match meets(agents)? {
                Some(found) => break found,
                None if agents == most => {
                    let (found, most, remedy) = (self.load(), f64::from(most), "check the units of the volume and the AHT");
                    return Err(ErlangError::OutOfRange { field: "offered load", found, least: 0.0, most, remedy });
                }
                None => (too_few, agents, step) = (agents, most.min(agents + step), step * 2),
            }
        };
        while best.agents - too_few > 1 {
            let middle = too_few.midpoint(best.agents);
            match meets(middle)? {
                Some(found) => best = found,
                None => too_few = middle,
            }
        }
        Ok(best)
    }
}

/// The share of offered contacts that are answered in time.
pub(crate) fn service_level(queue: &Waiting, within_s: f64) -> f64 {
    queue.service_level(ServiceLevelKind::ServedWithinOfOffered, within_s)
}
