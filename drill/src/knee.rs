//! The search for the knee: the load doubles until the node no longer keeps up, and the last gap is then halved twice.

use crate::Report;
use serde::Serialize;

/// The first step, as a multiple of the scenario's peak.
const FIRST: f64 = 0.125;
/// A node keeps up while it admits this share of customers within a second, and answers agents this fast.
const PROMPT_SHARE: f64 = 0.99;
const AGENTS_P99_MS: f64 = 250.0;
/// The search ends when the steps around the knee are this close.
const GAP: f64 = 1.2;

/// One step of the search.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Step {
    /// The load as a multiple of the scenario's peak.
    pub factor: f64,
    /// Arrivals in a real second.
    pub offered_per_s: f64,
    /// Those admitted within a second.
    pub goodput_per_s: f64,
    /// Whether the node kept up.
    pub kept_up: bool,
    /// The step's whole result.
    pub report: Report,
}

/// The steps so far, by rising load.
#[derive(Clone, Debug, Default, Serialize)]
#[non_exhaustive]
pub struct Knee {
    /// The highest load at which the node kept up, once it has failed at a higher one.
    pub knee_per_s: Option<f64>,
    /// The saturation curve.
    pub steps: Vec<Step>,
}

impl Knee {
    /// The next step's multiple of the peak; none when the search is over.
    pub fn next_factor(&self) -> Option<f64> {
        next(&self.steps.iter().map(|step| (step.factor, step.kept_up)).collect::<Vec<_>>())
    }

    /// Adds a step's result.
    pub fn add(&mut self, factor: f64, report: Report) {
        let (offered, prompt) = (report.load.total.offered as f64, report.load.total.prompt as f64);
        let kept_up = prompt >= PROMPT_SHARE * offered && report.load.agents.p99_ms <= AGENTS_P99_MS;
        let (offered_per_s, goodput_per_s) = (offered / report.length_s, prompt / report.length_s);
        let at = self.steps.partition_point(|step| step.factor < factor);
        self.steps.insert(at, Step { factor, offered_per_s, goodput_per_s, kept_up, report });
        let failed = self.steps.iter().position(|step| !step.kept_up);
        self.knee_per_s = failed.and_then(|at| at.checked_sub(1)).map(|at| self.steps[at].offered_per_s);
    }
}

fn next(steps: &[(f64, bool)]) -> Option<f64> {
    let Some(failed) = steps.iter().position(|(_, kept_up)| !kept_up) else {
        return Some(steps.last().map_or(FIRST, |(factor, _)| 2.0 * factor));
    };
    let (low, high) = (steps[failed.checked_sub(1)?].0, steps[failed].0);
    (high / low > GAP).then(|| (low * high).sqrt())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_search_brackets_any_capacity_within_a_fifth() {
        for capacity in [0.13, 1.0, 2.9, 47.0] {
            let mut steps = Vec::new();
            while let Some(factor) = next(&steps) {
                steps.push((factor, factor <= capacity));
                steps.sort_by(|a, b| a.0.total_cmp(&b.0));
            }
            let (knee, _) = steps.iter().rfind(|(_, kept_up)| *kept_up).expect("a knee");
            assert!((capacity / GAP..=capacity).contains(knee), "{capacity}: {steps:?}");
        }
        assert_eq!(next(&[(FIRST, false)]), None);
    }
}
