//! How fast a campaign dials: one stage after another, as the campaigns that share its agents end.

use super::estimate::seconds;
use tidegate_sim::ahead::{ForecastError, LiveCampaign, PlayCampaigns};
use tidegate_sim::floor::CampaignOutcome;
use tidegate_sim::scenario::{Campaign, Retries, Window};

/// Most stages beside other campaigns. Each costs a simulation, so several campaigns may end together.
const SHARED_MAX: usize = 3;

/// A campaign with the attempts that it has yet to make.
#[derive(Clone)]
pub(super) struct Backlog {
    pub(super) live: LiveCampaign,
    pub(super) attempts: f64,
}

/// A period with one pace.
#[derive(Clone, Copy)]
struct Stage {
    per_second: f64,
    /// Calling time, without nights and other waits.
    lasts_s: f64,
}

/// The stages in their order. The last one has no end.
pub(super) struct Pace {
    stages: Vec<Stage>,
    /// What the campaign did while its first stage was measured.
    pub(super) outcome: CampaignOutcome,
}

impl Pace {
    pub(super) fn steady(per_second: f64) -> Self {
        Self { stages: vec![Stage { per_second, lasts_s: f64::INFINITY }], outcome: CampaignOutcome::default() }
    }

    /// Plays each stage for `measured_s`, with lists that do not end.
    pub(super) fn measure(
        own: &Backlog,
        mut others: Vec<Backlog>,
        measured_s: f64,
        play: &mut PlayCampaigns<'_>,
    ) -> Result<Option<Self>, ForecastError> {
        let endless = |Backlog { live, .. }: &Backlog| {
            let hours = vec![Window { from: seconds(0.0), lasts: seconds(measured_s) }];
            let campaign =
                Campaign { rows: None, hours, attempts_max: 1, retry_after: Retries::default(), ..live.campaign.clone() };
            LiveCampaign { campaign, pacer: live.pacer.clone() }
        };
        let rate = |outcome: &CampaignOutcome| outcome.attempts as f64 / measured_s;
        let (mut stages, mut first, mut left) = (Vec::new(), None, own.attempts);
        loop {
            let Some(mut outcomes) = play(others.iter().chain([own]).map(endless).collect())? else { return Ok(None) };
            let played = outcomes.pop().unwrap_or_default();
            let (per_second, outcome) = (rate(&played), *first.get_or_insert(played));
            let mut ends: Vec<_> =
                others.into_iter().zip(&outcomes).map(|(other, did)| (other.attempts / rate(did), rate(did), other)).collect();
            ends.sort_by(|one, other| one.0.total_cmp(&other.0));
            let ending = ends.len().div_ceil(SHARED_MAX.saturating_sub(stages.len()).max(1));
            let ended = ends.drain(..ending).fold((0.0, 0.0), |sum, (_, rate, other)| (sum.0 + other.attempts, sum.1 + rate));
            let lasts_s = ended.0 / ended.1;
            left -= per_second * lasts_s;
            if !lasts_s.is_finite() || left <= 0.0 {
                stages.push(Stage { per_second, lasts_s: f64::INFINITY });
                return Ok(Some(Self { stages, outcome }));
            }
            stages.push(Stage { per_second, lasts_s });
            others = ends
                .into_iter()
                .map(|(_, rate, other)| Backlog { attempts: (other.attempts - rate * lasts_s).max(1.0), ..other })
                .collect();
        }
    }

    /// The calling time of the first so many attempts; infinite if they are never made.
    pub(super) fn takes_s(&self, mut attempts: f64) -> f64 {
        let mut taken_s = 0.0;
        for Stage { per_second, lasts_s } in &self.stages {
            if attempts > 0.0 {
                taken_s += lasts_s.min(attempts / per_second);
                attempts -= per_second * lasts_s;
            }
        }
        taken_s
    }
}
