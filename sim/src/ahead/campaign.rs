//! What one more outbound campaign does to the next hour, and how fast it dials.

use super::estimate::Model;
use super::variant::Variant;
use super::{CONTACTS_MAX, Forecast, ForecastError, LiveCampaign, Proposal, Question, RUNS_MIN, Snapshot, at_most};
use crate::floor::CampaignOutcome;
use crate::scenario::campaign::Campaign;
use tidegate_model::policy::AgentProfile;

/// The campaign in one run, with that run's answer rate and talk time.
#[derive(Clone, Debug)]
pub struct CampaignRun {
    /// With its list, for the effect on inbound contacts.
    pub listed: LiveCampaign,
    /// Without an end to its list, for its pace.
    pub endless: Option<LiveCampaign>,
}

/// How many ready agents may get a campaign's calls.
pub fn campaign_agents(snapshot: &Snapshot, campaign: &Campaign) -> usize {
    let serves = |agent: &&AgentProfile| {
        campaign.admits(&snapshot.policy, |skill, level| agent.skills.iter().any(|own| own.skill == skill && own.level >= level))
    };
    snapshot.agents.iter().filter(serves).count()
}

/// The hour with so many `agents` for the campaign, without it as `current` and with it as `proposed`; and what each endless campaign did.
///
/// # Errors
/// As [`forecast`](super::forecast), but a tenant without inbound traffic needs no history.
pub fn forecast_campaign(
    snapshot: &Snapshot,
    agents: usize,
    runs: &[CampaignRun],
    seed: u64,
    goes_on: &dyn Fn() -> bool,
) -> Result<(Forecast, Vec<CampaignOutcome>), ForecastError> {
    let (mut snapshot, campaign) = (snapshot.clone(), &runs.first().ok_or(ForecastError::Stopped)?.listed.campaign);
    // Added agents are copies, so there must be one who has the skills of the queue's first step.
    if campaign_agents(&snapshot, campaign) == 0 {
        let queue = snapshot.policy.base().queues.iter().find(|queue| queue.name == campaign.queue);
        let needs = queue.into_iter().flat_map(|queue| &queue.steps).find_map(|step| step.any_of.first());
        let skills = needs.map(|needs| needs.requires.clone()).unwrap_or_default();
        snapshot.agents.push(AgentProfile { name: String::new(), skills, units: 1, cost_ms: 0 });
    }
    let (snapshot, more) = (&snapshot, agents as i64 - campaign_agents(&snapshot, campaign) as i64);
    let base = Proposal { agents: [(campaign.queue.clone(), more)].into(), ..Proposal::default() };
    let question = Question { proposal: Some(base.clone()), seed, ..Question::default() };
    let model = Model::new(snapshot, &question.traffic)?;
    if !model.queues.is_empty() {
        model.check_history(snapshot)?;
    }
    at_most("open and expected contacts", model.expected_contacts() as usize, CONTACTS_MAX)?;
    let variant =
        |campaign: Option<&LiveCampaign>| Variant::new(snapshot, &model, &Proposal { campaign: campaign.cloned(), ..base.clone() });
    let (mut variants, mut played, mut paces) = ([variant(None)?, variant(None)?], Vec::new(), Vec::new());
    for (run, campaign) in (0..).zip(runs) {
        let drawn = model.draw(seed, run);
        let play = |variant: &mut Variant| variant.play(&model, &drawn, seed, run, goes_on);
        if !model.queues.is_empty() {
            variants[1] = variant(Some(&campaign.listed))?;
        }
        let Some(both) = variants.iter_mut().map(play).collect::<Option<Vec<_>>>() else { break };
        if let Some(endless) = &campaign.endless {
            let Some(mut alone) = play(&mut variant(Some(endless))?) else { break };
            paces.extend(alone.campaigns.pop());
        }
        played.push(both);
    }
    if played.len() < RUNS_MIN {
        return Err(ForecastError::Stopped);
    }
    Ok((Forecast::new(snapshot, &question, &model, &variants, &played), paces))
}
