//! [`Solved`]: the agents of one pool, or of several, before shrinkage and totals.

use super::result::weeks;
use super::search::Found;
use super::workload::{Row, Workload};
use super::{Method, Options, Requirement, Simulation};

/// One pool's agents by every method, or those of several pools.
pub(super) struct Solved {
    pub rows: Vec<Row>,
    pub method: Method,
    pub erlang_c: Vec<Requirement>,
    pub erlang_a: Option<Vec<Requirement>>,
    pub found: Option<Found>,
    /// The contacts by which the simulated ones in time may be too many, and too few; `None` without an agent model.
    pub margins: Option<[f64; 2]>,
    pub patience_s: Option<f64>,
    pub concurrency: Option<u16>,
    pub weeks: f64,
    pub without_aht: usize,
}

impl Solved {
    pub(crate) fn new(
        workload: &Workload,
        options: &Options,
        method: Method,
        erlang_c: Vec<Requirement>,
        erlang_a: Option<Vec<Requirement>>,
        found: Option<Found>,
    ) -> Self {
        let rows = workload.rows.clone();
        let margins = workload.agents.as_ref().zip(found.as_ref()).map(|(agents, found)| {
            let offered: f64 = rows.iter().map(|row| row.offered).sum();
            let in_time: f64 = rows.iter().zip(&found.requirements).map(|(row, of)| row.offered * of.service_level).sum();
            agents.margins(in_time / offered, options.within_s).map(|margin| margin * offered)
        });
        Self {
            weeks: workload.weeks.unwrap_or_else(|| weeks(&rows)),
            rows,
            method,
            erlang_c,
            erlang_a,
            found,
            margins,
            patience_s: workload.patience_s,
            concurrency: u16::try_from(workload.slow_down.len()).ok(),
            without_aht: workload.without_aht,
        }
    }

    /// For work with a deadline beside other work: no formula applies to it, so each has the simulation's answer.
    pub(crate) fn without_formulas(mut self, keeps_simulation: bool) -> Self {
        if let Some(found) = &mut self.found {
            self.erlang_c.clone_from(&found.requirements);
            let in_time: f64 = self.rows.iter().zip(&self.erlang_c).map(|(row, of)| row.offered * of.service_level).sum();
            found.erlang_c_level = Some(in_time / self.rows.iter().map(|row| row.offered).sum::<f64>());
        }
        self.found.take_if(|_| !keeps_simulation);
        Self { method: if keeps_simulation { Method::Simulated } else { Method::ErlangC }, ..self }
    }

    /// Both pools, by the better of their methods. Where one has no patience, Erlang C stands in for its Erlang A.
    pub(crate) fn join(self, other: Self) -> Self {
        let parts = [&self, &other];
        let offered = parts.map(|part| part.rows.iter().map(|row| row.offered).sum::<f64>());
        let mean = |levels: [Option<f64>; 2]| Some((levels[0]? * offered[0] + levels[1]? * offered[1]) / (offered[0] + offered[1]));
        let has_a = parts.iter().any(|part| part.erlang_a.is_some());
        let found = self.found.as_ref().zip(other.found.as_ref()).map(|(one, two)| Found {
            requirements: [&one.requirements[..], &two.requirements].concat(),
            simulation: Simulation {
                replications: one.simulation.replications.min(two.simulation.replications),
                unsettled_intervals: one.simulation.unsettled_intervals + two.simulation.unsettled_intervals,
            },
            erlang_c_level: mean([one, two].map(|found| found.erlang_c_level)),
            erlang_a_level: mean([one, two].map(|found| found.erlang_a_level.or(found.erlang_c_level))),
            margin_hours: one.margin_hours + two.margin_hours,
        });
        let best = [Method::Simulated, Method::ErlangA].into_iter().find(|method| parts.iter().any(|part| part.method == *method));
        Self {
            rows: [&self.rows[..], &other.rows].concat(),
            method: best.unwrap_or(Method::ErlangC),
            erlang_c: [&self.erlang_c[..], &other.erlang_c].concat(),
            erlang_a: has_a.then(|| parts.map(|part| &part.erlang_a.as_ref().unwrap_or(&part.erlang_c)[..]).concat()),
            found,
            margins: parts.iter().filter_map(|part| part.margins).reduce(|one, two| [one[0] + two[0], one[1] + two[1]]),
            patience_s: self.patience_s.filter(|_| self.patience_s == other.patience_s),
            concurrency: self.concurrency.filter(|_| self.concurrency == other.concurrency),
            weeks: self.weeks.max(other.weeks),
            without_aht: self.without_aht + other.without_aht,
        }
    }
}
