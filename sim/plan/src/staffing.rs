//! Agents by group and interval, and the scenario that they make.
//!
//! A requirement may be fractional; people are whole. What a fraction means is said by whoever asks for it, never here.

use tidegate_sim::scenario::{Scenario, Span, Staffing as Rostered};

/// Agents at work between two moments by a scenario's own staffing, on average: breaks count as away, absences do not.
pub(crate) fn at_work(staffing: &Rostered, from_ms: f64, until_ms: f64) -> f64 {
    let common = |from: f64, until: f64| (until.min(until_ms) - from.max(from_ms)).max(0.0);
    let mut agents_ms = f64::from(staffing.agents.unwrap_or(0)) * (until_ms - from_ms);
    if let (Some(counts), Some(every)) = (&staffing.by_interval, staffing.grid) {
        for (i, agents) in counts.iter().enumerate() {
            // Whoever is there in the last interval stays.
            let until = if i + 1 == counts.len() { f64::INFINITY } else { (i + 1) as f64 * every.ms() };
            agents_ms += f64::from(*agents) * common(i as f64 * every.ms(), until);
        }
    }
    for shift in &staffing.shift {
        let from = shift.from.ms();
        agents_ms += f64::from(shift.agents) * common(from, from + shift.lasts.ms() - shift.hand_over.ms());
        for pause in &shift.pauses {
            for agent in 0..shift.agents {
                let begins = from + pause.after.ms() + pause.stagger.ms() * f64::from(agent) / f64::from(shift.agents);
                agents_ms -= common(begins, begins + pause.lasts.ms());
            }
        }
    }
    agents_ms.max(0.0) / (until_ms - from_ms)
}

/// Agents by group (in the scenario's order) and by interval.
#[derive(Clone, Debug, PartialEq)]
pub struct Staffing<N> {
    /// Length of an interval.
    pub interval: Span,
    /// `agents[group][interval]`.
    pub agents: Vec<Vec<N>>,
}

impl Staffing<u32> {
    /// The scenario with exactly these agents there, whatever it said before: no shifts, no breaks, no absence.
    ///
    /// # Panics
    /// When the number of groups differs.
    pub fn on(&self, scenario: &Scenario) -> Scenario {
        assert_eq!(self.agents.len(), scenario.group.len(), "the staffing belongs to another scenario");
        let mut staffed = scenario.clone();
        for (group, agents) in staffed.group.iter_mut().zip(&self.agents) {
            group.staffing = Rostered { by_interval: Some(agents.clone()), grid: Some(self.interval), ..Rostered::default() };
            group.shrinkage.clear();
        }
        staffed
    }
}
