//! What one more outbound campaign does to the next hour, and how fast it dials.

use super::estimate::Model;
use super::variant::Variant;
use super::{CONTACTS_MAX, Forecast, ForecastError, LiveCampaign, Proposal, Question, RUNS_MIN, Snapshot, at_most};
use crate::floor::CampaignOutcome;
use crate::scenario::campaign::Campaign;
use tidegate_model::policy::AgentProfile;

/// Plays one run's inbound traffic beside these campaigns and no others. `None` if it was stopped.
pub type PlayCampaigns<'a> = dyn FnMut(Vec<LiveCampaign>) -> Result<Option<Vec<CampaignOutcome>>, ForecastError> + 'a;

fn serves(snapshot: &Snapshot, campaign: &Campaign, agent: &AgentProfile) -> bool {
    campaign.admits(&snapshot.policy, |skill, level| agent.skills.iter().any(|own| own.skill == skill && own.level >= level))
}

/// If none of the campaign's agents is ready, one with the skills of its queue's first step.
fn stand_in(snapshot: &Snapshot, campaign: &Campaign) -> Option<AgentProfile> {
    let queue = snapshot.policy.queues.iter().find(|queue| queue.name == campaign.queue);
    let needs = queue.into_iter().flat_map(|queue| &queue.steps).find_map(|step| step.any_of.first());
    let skills = needs.map(|needs| needs.requires.clone()).unwrap_or_default();
    (campaign_agents(snapshot, campaign) == 0).then_some(AgentProfile { name: String::new(), skills, units: 1, cost_ms: 0 })
}

/// How many ready agents may get a campaign's calls.
pub fn campaign_agents(snapshot: &Snapshot, campaign: &Campaign) -> usize {
    snapshot.agents.iter().filter(|agent| serves(snapshot, campaign, agent)).count()
}

/// The queues that a campaign's agents serve, its own included.
pub fn campaign_queues(snapshot: &Snapshot, campaign: &Campaign) -> Vec<String> {
    let stand_in = stand_in(snapshot, campaign);
    let agents: Vec<_> = snapshot.agents.iter().chain(&stand_in).filter(|agent| serves(snapshot, campaign, agent)).collect();
    let is_served = |queue: &String| {
        let there = Campaign { queue: queue.clone(), ..campaign.clone() };
        *queue == campaign.queue || agents.iter().any(|agent| serves(snapshot, &there, agent))
    };
    snapshot.policy.queues.iter().map(|queue| queue.name.clone()).filter(is_served).collect()
}

/// The hour with so many `agents` for the campaign, without it as `current` and with it as `proposed`; and what `measure` found in
/// each run. `runs` has the campaign with each run's answer rate and talk time.
///
/// # Errors
/// As [`forecast`](super::forecast), but a tenant without inbound traffic needs no history.
pub fn forecast_campaign<T>(
    snapshot: &Snapshot,
    agents: usize,
    runs: &[LiveCampaign],
    seed: u64,
    goes_on: &dyn Fn() -> bool,
    measure: impl Fn(usize, &mut PlayCampaigns<'_>) -> Result<Option<T>, ForecastError>,
) -> Result<(Forecast, Vec<T>), ForecastError> {
    let (mut snapshot, campaign) = (snapshot.clone(), &runs.first().ok_or(ForecastError::Stopped)?.campaign);
    // Added agents are copies, so there must be one.
    snapshot.agents.extend(stand_in(&snapshot, campaign));
    let mut measured = snapshot.clone();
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
            variants[1] = variant(Some(campaign))?;
        }
        let Some(both) = variants.iter_mut().map(play).collect::<Option<Vec<_>>>() else { break };
        let mut play_only = |campaigns| {
            measured.campaigns = campaigns;
            Ok(play(&mut Variant::new(&measured, &model, &base)?).map(|played| played.campaigns))
        };
        let Some(pace) = measure(played.len(), &mut play_only)? else { break };
        paces.push(pace);
        played.push(both);
    }
    if played.len() < RUNS_MIN {
        return Err(ForecastError::Stopped);
    }
    Ok((Forecast::new(snapshot, &question, &model, &variants, &played), paces))
}
