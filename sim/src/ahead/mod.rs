//! The look-ahead: a live tenant's next hour, as things are and under a proposal, with 90 % prediction intervals.
//!
//! [`forecast`] takes a [`Snapshot`] and a [`Question`]. Every run first draws arrival rates, handle times and patience from what the
//! history allows (`estimate`), and then plays the hour from the copied state (`variant`). So the spread of the runs holds both chance and
//! the error of the estimates (`summary`). All variants of a run meet the same customers. Where earlier days are `stored`, arrivals follow
//! their `pattern`, agents their `shifts`, and `durations` start from theirs.

mod campaign;
mod durations;
mod estimate;
mod pattern;
mod shifts;
mod stored;
mod summary;
mod variant;

pub use campaign::{PlayCampaigns, campaign_agents, campaign_queues, forecast_campaign};
pub use shifts::Member;
pub use stored::{SHIFT_TIMES, SLOT_MS, SLOTS, STORED_DAYS, Shift, Slot, Stored, same_time, shift_times, window_start};
pub use summary::{Basis, Figures, Forecast, Outlook, PlanOutlook, QueueBasis, QueueFigures, Range, Step};

use crate::scenario::campaign::Campaign;
use crate::scenario::pauses::Pauses;
use estimate::Model;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use thiserror::Error;
use tidegate_core::Pacer;
use tidegate_core::policy::WholePolicy;
use tidegate_model::policy::AgentProfile;
use tidegate_model::{ClassName, Timestamp};
use variant::Variant;

/// How far a forecast looks.
pub const HORIZON_MS: u64 = 3_600_000;
/// The distance between two points of a forecast's time series.
pub const STEP_MS: u64 = 300_000;
/// Most agents of a variant.
pub const AGENTS_MAX: usize = 20_000;
/// Most combinations of queue, class and weight.
pub const KINDS_MAX: usize = 256;
/// Most contacts of one run: those that are open and those that are expected.
pub const CONTACTS_MAX: usize = 300_000;
/// Fewest finished contacts that handle times are estimated from.
pub const HANDLED_MIN: usize = 30;
/// Shortest history that arrival rates are estimated from.
pub const OBSERVED_MS_MIN: u64 = 60_000;
/// The least and the greatest of 19 runs are a 90 % prediction interval.
const RUNS_MIN: usize = 19;
const RUNS_MAX: usize = 99;
/// With stored days the estimates are good enough for the chance in the runs themselves to matter.
const RUNS_MAX_LEARNT: usize = 199;
/// Contacts in all runs together, unless [`RUNS_MIN`] needs more.
const BUDGET: f64 = 3e6;

/// What a node knows of a tenant at one instant.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The real time, for opening hours and earlier days.
    pub now: Timestamp,
    /// For how long the node has watched the tenant.
    pub observed_ms: u64,
    /// The active policy.
    pub policy: WholePolicy,
    /// The peak plans that are on, each with the time that it has left.
    pub peak_plans_ms: BTreeMap<String, u64>,
    /// The people who are ready for contacts.
    pub agents: Vec<AgentProfile>,
    /// Recent times from an offer to its acceptance.
    pub accept_ms: Vec<u64>,
    /// The queues of the active policy.
    pub queues: Vec<QueueState>,
    /// The agents at this time one week ago, two weeks ago and so on. A week that is missing has none.
    pub shifts: Vec<Vec<Shift>>,
    /// The hour's working periods by the published schedule, which replace `shifts`. Each ready agent has one that starts at zero.
    pub scheduled: Option<Vec<Member>>,
    /// The outbound campaigns that are running.
    pub campaigns: Vec<LiveCampaign>,
    /// How the scheduled agents pause. Without a schedule only ready agents are counted, which allows for pauses already.
    pub pauses: Option<Pauses>,
}

/// An outbound campaign from now on.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LiveCampaign {
    /// Its hours count from now.
    pub campaign: Campaign,
    /// What its pacer has learnt.
    pub pacer: Pacer,
}

/// One queue's present and recent past.
#[derive(Clone, Debug, Default)]
pub struct QueueState {
    /// Its name.
    pub name: String,
    /// The threshold of its service level.
    pub within_ms: u64,
    /// Waits for an agent. One is complete if the customer abandoned.
    pub waits: History,
    /// Times from acceptance to the end of wrap-up.
    pub work: History,
    /// The kinds of recent contacts.
    pub mix: Vec<Kind>,
    /// Contacts that wait or are being handled.
    pub open: Vec<Open>,
    /// Its earlier days.
    pub stored: Stored,
}

/// Every duration that was under way at some time in the last `observed_ms`.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// How far back the list is complete.
    pub observed_ms: u64,
    /// In any order.
    pub spells: Vec<Spell>,
}

/// One observed duration.
#[derive(Clone, Copy, Debug)]
pub struct Spell {
    /// How long ago it began.
    pub began_ago_ms: u64,
    /// How long it lasted, or has lasted so far.
    pub lasted_ms: u64,
    /// Otherwise it is censored: the true duration is longer.
    pub is_complete: bool,
}

/// What matters of a contact besides its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Kind {
    /// Its priority class.
    pub class: ClassName,
    /// Units of an agent that it takes.
    pub weight: u16,
    /// False for work that nobody waits on the line for, such as an e-mail.
    pub can_abandon: bool,
}

/// An open contact.
#[derive(Clone, Copy, Debug)]
pub struct Open {
    /// Its kind.
    pub kind: Kind,
    /// How long it has waited, or has been with its agent.
    pub age_ms: u64,
    /// Its agent's index in [`Snapshot::agents`]; none while it waits.
    pub agent: Option<usize>,
}

/// What the caller expects and proposes.
#[derive(Clone, Debug, Default)]
pub struct Question {
    /// Applies to all variants.
    pub traffic: Traffic,
    /// The second variant.
    pub proposal: Option<Proposal>,
    /// Further variants, each with only this peak plan switched on for so long, or off for zero.
    pub compared_plans_ms: Vec<(String, u64)>,
    /// The same seed gives the same forecast.
    pub seed: u64,
}

/// Expected traffic. The estimated rates hold until `from_ms`.
#[derive(Clone, Debug)]
pub struct Traffic {
    /// When `factor` and `per_hour` begin to apply.
    pub from_ms: u64,
    /// Multiplies the estimated rate of the queues that `per_hour` does not name.
    pub factor: f64,
    /// Contacts an hour, by queue.
    pub per_hour: BTreeMap<String, f64>,
    /// Coefficient of variation of the hour's volume around the expected one, shared by all queues. By default it is
    /// a tenth, except for the rates that are learnt from earlier days, which have their own uncertainty.
    pub uncertainty: Option<f64>,
    /// Share of customers who accept a peak plan's offer of a callback or to leave a message.
    pub accepts: f64,
    /// Share that AI agents resolve of the contacts that a peak plan sends to them.
    pub ai_resolves: f64,
}

impl Default for Traffic {
    fn default() -> Self {
        Self { from_ms: 0, factor: 1.0, per_hour: BTreeMap::new(), uncertainty: None, accepts: 0.5, ai_resolves: 0.5 }
    }
}

/// Changes that take effect at once.
#[derive(Clone, Debug, Default)]
pub struct Proposal {
    /// Another policy.
    pub policy: Option<WholePolicy>,
    /// Agents more or fewer, by the queue that they serve.
    pub agents: BTreeMap<String, i64>,
    /// Peak plans to switch on for so long, or off for zero.
    pub peak_plans_ms: BTreeMap<String, u64>,
    /// A campaign to start.
    pub campaign: Option<LiveCampaign>,
}

/// Why there is no forecast.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum ForecastError {
    /// The node has seen too little.
    #[error("{0}")]
    TooLittleHistory(String),
    /// The question does not fit the tenant.
    #[error("{problem}")]
    Question {
        /// The part that is wrong, as a JSON pointer into the request.
        field: &'static str,
        /// What is wrong.
        problem: String,
    },
    /// A limit is exceeded.
    #[error("{found} {what}; a forecast takes at most {most}")]
    TooLarge {
        /// What was counted.
        what: &'static str,
        /// How many there are.
        found: usize,
        /// The limit.
        most: usize,
    },
    /// The caller stopped it before there were enough runs.
    #[error("the forecast was stopped before it had {RUNS_MIN} runs")]
    Stopped,
}

fn at_most(what: &'static str, found: usize, most: usize) -> Result<(), ForecastError> {
    if found > most { Err(ForecastError::TooLarge { what, found, most }) } else { Ok(()) }
}

fn unknown_queue(field: &'static str, name: &str, policy: &WholePolicy) -> ForecastError {
    unknown(field, "queue", name, policy.queues.iter().map(|queue| queue.name.as_str()))
}

fn unknown<'a>(field: &'static str, what: &str, name: &str, known: impl Iterator<Item = &'a str>) -> ForecastError {
    let remedy =
        tidegate_core::policy::nearest(name, known).map(|meant| format!("; did you mean \"{meant}\"?")).unwrap_or_default();
    ForecastError::Question { field, problem: format!("the policy has no {what} \"{name}\"{remedy}") }
}

/// Forecasts the next hour. `goes_on` is asked often; once it says no, the runs that are finished make the answer.
///
/// # Errors
/// [`ForecastError`]. All but `Stopped` come before the first run.
pub fn forecast(snapshot: &Snapshot, question: &Question, goes_on: &dyn Fn() -> bool) -> Result<Forecast, ForecastError> {
    let model = Model::new(snapshot, &question.traffic)?;
    let mut variants = vec![Variant::new(snapshot, &model, &Proposal::default())?];
    variants.extend(question.proposal.as_ref().map(|proposal| Variant::new(snapshot, &model, proposal)).transpose()?);
    for (name, lasts_ms) in &question.compared_plans_ms {
        let names = || snapshot.policy.peak_plans.iter().map(|plan| plan.name.as_str());
        if names().all(|known| known != name) {
            return Err(unknown("/compare_peak_plans", "peak plan", name, names()));
        }
        let alone = Proposal { peak_plans_ms: [(name.clone(), *lasts_ms)].into(), ..Proposal::default() };
        variants.push(Variant::new(snapshot, &model, &alone)?);
    }
    model.check_history(snapshot)?;
    let contacts = model.expected_contacts();
    at_most("open and expected contacts", contacts as usize, CONTACTS_MAX)?;
    // Every agent signs in anew in each run, and intervals are exact for one run less than a multiple of 20.
    let affordable = BUDGET / ((contacts + snapshot.agents.len() as f64 + 1.0) * variants.len() as f64);
    // A campaign keeps every agent busy, and its pacer looks at all of them for each call.
    let affordable =
        affordable.min(BUDGET / (snapshot.campaigns.len() * snapshot.agents.len().pow(2) * 10 * variants.len()) as f64);
    let most = if model.is_learnt() { RUNS_MAX_LEARNT } else { RUNS_MAX };
    let runs = (affordable as usize / 20 * 20).clamp(RUNS_MIN + 1, most + 1) - 1;
    let mut played = Vec::with_capacity(runs);
    for run in 0..runs as u64 {
        let drawn = model.draw(question.seed, run);
        let outcomes = variants.iter_mut().map(|variant| variant.play(&model, &drawn, question.seed, run, goes_on));
        let Some(outcomes) = outcomes.collect::<Option<Vec<_>>>() else { break };
        played.push(outcomes);
    }
    if played.len() < RUNS_MIN {
        return Err(ForecastError::Stopped);
    }
    Ok(Forecast::new(snapshot, question, &model, &variants, &played))
}
