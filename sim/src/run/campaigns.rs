//! The results of outbound campaigns, kept apart from inbound ones: [`CampaignRuns`] and its [`CampaignReport`]s.

use super::figure::Figure;
use crate::floor::CampaignOutcome;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Sums of squares of counts up to this cannot overflow, whatever a file says.
const COUNT_MAX: u64 = 1 << 50;

/// What each campaign did in each replication.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignRuns {
    /// The campaigns.
    pub names: Vec<String>,
    /// By the replication's number, in the order of `names`.
    pub replications: BTreeMap<u64, Vec<CampaignOutcome>>,
}

/// One campaign's means over replications. A range holds 95 % of single replications, or all of fewer than 79.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CampaignReport {
    /// The campaign.
    pub name: String,
    /// Attempts.
    pub attempts: Figure,
    /// Calls that a person answered.
    pub answered: Figure,
    /// Those that reached an agent.
    pub connected: Figure,
    /// Those that found no agent in time.
    pub abandoned: Figure,
    /// Rows with a final result.
    pub rows_done: Figure,
    /// Abandoned calls as a share of answered ones.
    pub abandonment: Figure,
    /// Its agents' occupancy while it runs, inbound work included.
    pub occupancy: Figure,
    /// The share of replications that finished the list.
    pub finished: Figure,
    /// When those did, in seconds from the start.
    pub finish_s: Figure,
    /// The abandonment of the worst replication.
    pub abandonment_max: Option<f64>,
    /// The range of `abandonment`.
    pub abandonment_range: Option<[f64; 2]>,
    /// The range of `occupancy`.
    pub occupancy_range: Option<[f64; 2]>,
    /// The range of `finish_s`.
    pub finish_range_s: Option<[f64; 2]>,
}

/// A numerator and a denominator.
type Reading = fn(&CampaignOutcome) -> (u64, u64);

impl CampaignRuns {
    /// Whether the scenario has no campaign.
    pub fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Adds other replications of the same run.
    pub fn merge(&mut self, other: Self) {
        if self.is_empty() {
            self.names = other.names;
        }
        self.replications.extend(other.replications);
    }

    /// A report for each campaign.
    pub fn reports(&self, antithetic: bool) -> Vec<CampaignReport> {
        (0..self.names.len()).map(|at| self.report(at, antithetic)).collect()
    }

    fn report(&self, at: usize, antithetic: bool) -> CampaignReport {
        let rows: Vec<_> = self.replications.iter().filter_map(|(number, row)| Some((*number, row.get(at)?))).collect();
        let figure = |of: Reading| {
            let add = |(x, y), (more, of): (u64, u64)| (x + more.min(COUNT_MAX), y + of.min(COUNT_MAX));
            let observations = rows.chunk_by(|one, next| antithetic && one.0 / 2 == next.0 / 2);
            Figure::ratio(observations.map(|rows| rows.iter().map(|row| of(row.1)).fold((0, 0), add)).filter(|sum| sum.1 > 0), 1.0)
        };
        let sorted = |of: Reading| {
            let mut values: Vec<f64> =
                rows.iter().map(|row| of(row.1)).filter(|(_, y)| *y > 0).map(|(x, y)| x as f64 / y as f64).collect();
            values.sort_by(f64::total_cmp);
            values
        };
        let range = |of: Reading| {
            let values = sorted(of);
            let outside = ((values.len() + 1) / 40).saturating_sub(1);
            Some([*values.get(outside)?, values[values.len() - 1 - outside]])
        };
        let abandonment: Reading = |row| (row.abandoned, row.answered);
        let occupancy: Reading = |row| (row.busy_ms, row.staffed_ms);
        let finish_s: Reading = |row| row.finished_ms.map_or((0, 0), |ms| (ms, 1_000));
        CampaignReport {
            name: self.names[at].clone(),
            attempts: figure(|row| (row.attempts, 1)),
            answered: figure(|row| (row.answered, 1)),
            connected: figure(|row| (row.connected, 1)),
            abandoned: figure(|row| (row.abandoned, 1)),
            rows_done: figure(|row| (row.rows_done, 1)),
            abandonment: figure(abandonment),
            occupancy: figure(occupancy),
            finished: figure(|row| (row.finished_ms.is_some().into(), 1)),
            finish_s: figure(finish_s),
            abandonment_max: sorted(abandonment).pop(),
            abandonment_range: range(abandonment),
            occupancy_range: range(occupancy),
            finish_range_s: range(finish_s),
        }
    }
}
