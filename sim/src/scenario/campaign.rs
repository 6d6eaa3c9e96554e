//! The `[[campaign]]` tables of a scenario file: outbound calls, and what becomes of them.

use super::check::{AGENTS_MAX, Faults, INTERVALS_MAX, profile, spread};
use super::file::Profile;
use super::quantity::Span;
use super::spread::Spread;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_core::policy::WholePolicy;
use tidegate_model::campaign::{ATTEMPTS_MAX, CAMPAIGNS_MAX, CONNECT_WITHIN, Pacing};
use tidegate_model::policy::{SkipIf, Step};
use tidegate_model::{Level, Millis};

const KEY: &str = "campaign";

/// An outbound campaign.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Campaign {
    /// Its name in reports.
    pub name: String,
    /// The policy's queue whose agents take the calls.
    pub queue: String,
    /// How calls are paced. Default: progressive.
    #[serde(default)]
    pub mode: Mode,
    /// The length of the list. Default: unlimited.
    pub rows: Option<u32>,
    /// When calls may start, in ascending order. Default: throughout.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hours: Vec<Window>,
    /// Share of attempts that a person answers.
    pub answers: f64,
    /// Factors on `answers` by period. The other results keep their proportions.
    pub answers_profile: Option<Profile>,
    /// Share of attempts that find the line busy.
    #[serde(default)]
    pub busy: f64,
    /// Share of attempts that reach an answering machine.
    #[serde(default)]
    pub machine: f64,
    /// Share of attempts to a number that does not exist.
    #[serde(default)]
    pub invalid: f64,
    /// Time until a person or a machine answers. Default: uniform, 4s to 20s.
    #[serde(default = "answer_after")]
    pub answer_after: Spread,
    /// How long a call rings. Later answers are missed. Default: 25s.
    #[serde(default = "ring_time")]
    pub ring_time: Span,
    /// Time until a busy line or an invalid number is reported. Default: 2s.
    #[serde(default = "fails_after")]
    pub fails_after: Span,
    /// Time to recognise a person. It counts towards `abandon_after`.
    #[serde(default)]
    pub detection: Span,
    /// Time to recognise an answering machine. Default: `detection`.
    pub machine_detection: Option<Span>,
    /// Talk time with an agent.
    pub talk: Spread,
    /// Wrap-up time after a connected call.
    pub wrap_up: Option<Spread>,
    /// In preview mode, how long an agent reads a row before dialling.
    pub preview: Option<Spread>,
    /// In agentless mode, how long a person hears the recording or talks to the AI.
    pub message: Option<Spread>,
    /// In agentless mode, the share of people who then ask for an agent.
    #[serde(default)]
    pub transfers: f64,
    /// Most attempts for a row. Default: 1.
    #[serde(default = "once")]
    pub attempts_max: u8,
    /// When a row is tried again, by result.
    #[serde(default)]
    pub retry_after: Retries,
    /// Most calls started in a second, up to 1,000. Default: unlimited.
    pub calls_per_second: Option<f64>,
    /// Most attempts in progress at once. Default: 1,000.
    pub calls_max: Option<u32>,
    /// In predictive mode, the highest share of calls answered by a person that may be abandoned. Default: 0.03.
    #[serde(default = "abandon_cap")]
    pub abandon_cap: f64,
    /// An answered call is abandoned after this time without an agent. Default: 2s, as on a live node.
    #[serde(default = "abandon_after")]
    pub abandon_after: Span,
    /// The rule of threshold mode.
    pub threshold: Option<Threshold>,
}

/// How a campaign's calls are paced.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Mode {
    /// An agent reads the row, dials, and listens to the ringing.
    Preview,
    /// One call rings for each free agent.
    #[default]
    Progressive,
    /// More calls ring than agents are free, within the cap.
    Predictive,
    /// A recording or an AI speaks.
    Agentless,
    /// A fixed number of calls for each free agent, with no cap. It is for comparison: a live node has no such mode.
    Threshold,
}

/// A period in which calls may start.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Window {
    /// Start, measured from the start of the scenario.
    pub from: Span,
    /// Duration.
    pub lasts: Span,
}

/// The time until a row's next attempt. A result without one is final.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Retries {
    /// After a busy line.
    pub busy: Option<Span>,
    /// After no answer.
    pub no_answer: Option<Span>,
    /// After an answering machine.
    pub machine: Option<Span>,
    /// After an abandoned call.
    pub abandoned: Option<Span>,
}

/// Dials whenever any agent finishes a contact.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Threshold {
    /// Nothing is dialled unless so many agents are free, in all groups together.
    pub free_agents: u32,
    /// Calls to have ringing for each free agent of the campaign's queue.
    pub calls_per_agent: f64,
}

impl Campaign {
    /// A campaign with the defaults, in which a person answers 30 % of the attempts.
    pub fn new(name: &str, queue: &str, talk: Spread) -> Self {
        Self {
            name: name.into(),
            queue: queue.into(),
            mode: Mode::default(),
            rows: None,
            hours: Vec::new(),
            answers: 0.3,
            answers_profile: None,
            busy: 0.0,
            machine: 0.0,
            invalid: 0.0,
            answer_after: answer_after(),
            ring_time: ring_time(),
            fails_after: fails_after(),
            detection: Span::default(),
            machine_detection: None,
            talk,
            wrap_up: None,
            preview: None,
            message: None,
            transfers: 0.0,
            attempts_max: once(),
            retry_after: Retries::default(),
            calls_per_second: None,
            calls_max: None,
            abandon_cap: abandon_cap(),
            abandon_after: abandon_after(),
            threshold: None,
        }
    }

    /// Whether an agent with these skills may get its calls: at the queue's first step, or at one that skipping leads to.
    pub(crate) fn admits(&self, policy: &WholePolicy, has: impl Fn(&str, Level) -> bool) -> bool {
        let steps = policy.queue(&self.queue).into_iter().flat_map(|queue| &queue.steps);
        let decides = |step: &&Step| step.admits(&has) || step.skip_if == SkipIf::Never;
        steps.filter(|step| step.preferred_score.is_none()).find(decides).is_some_and(|step| step.admits(&has))
    }

    fn check(&self, at: &str, length: Span, faults: &mut Faults<'_>) {
        let path = |field: &str| format!("{at}.{field}");
        let results = [("answers", self.answers), ("busy", self.busy), ("machine", self.machine), ("invalid", self.invalid)];
        for (field, share) in results.into_iter().chain([("transfers", self.transfers), ("abandon_cap", self.abandon_cap)]) {
            faults.share(&path(field), share);
        }
        if results.iter().map(|(_, share)| share).sum::<f64>() > 1.0 + 1e-9 {
            faults.add(&path("answers"), "answers, busy, machine and invalid sum to more than 1", "write shares of all attempts");
        }
        self.answers_profile.iter().for_each(|factors| profile(&path("answers_profile"), factors, length, faults));
        spread(&path("answer_after"), &self.answer_after, false, faults);
        spread(&path("talk"), &self.talk, false, faults);
        for (field, time) in [("wrap_up", &self.wrap_up), ("preview", &self.preview), ("message", &self.message)] {
            time.iter().for_each(|time| spread(&path(field), time, false, faults));
        }
        faults.span_above_zero(&path("ring_time"), self.ring_time);
        if self.detection > self.abandon_after {
            faults.add(&path("detection"), "detection takes longer than abandon_after", "shorten it");
        }
        faults.count(&path("attempts_max"), self.attempts_max.into(), 1, u8::MAX.into());
        if self.attempts_max > 1 && self.retry_after == Retries::default() {
            faults.add(&path("attempts_max"), "has no effect without retry_after", "add retry_after = { no_answer = \"1h\" }");
        }
        faults.count(&path("rows"), self.rows.unwrap_or(1).into(), 1, u32::MAX.into());
        faults.count(&path("calls_max"), self.calls_max.unwrap_or(1).into(), 1, ATTEMPTS_MAX as u64);
        if let Some(rate) = self.calls_per_second.filter(|rate| !(0.001..=1_000.0).contains(rate)) {
            faults.add(&path("calls_per_second"), format!("{rate}; expected 0.001 to 1000"), "");
        }
        faults.count(&path("hours"), self.hours.len() as u64, 0, INTERVALS_MAX);
        if self.hours.windows(2).any(|pair| pair[0].from.ms() + pair[0].lasts.ms() > pair[1].from.ms()) {
            faults.add(&path("hours"), "the periods overlap or are out of order", "sort them");
        }
        for (field, is_set, mode, name) in [
            ("preview", self.preview.is_some(), Mode::Preview, "preview"),
            ("message", self.message.is_some(), Mode::Agentless, "agentless"),
            ("transfers", self.transfers > 0.0, Mode::Agentless, "agentless"),
            ("threshold", self.threshold.is_some(), Mode::Threshold, "threshold"),
        ] {
            if is_set && self.mode != mode {
                faults.add(&path(field), "has no effect in this mode", format!("remove it, or write mode = \"{name}\""));
            }
        }
        if let Some(rule) = self.threshold {
            faults.count(&path("threshold.free_agents"), rule.free_agents.into(), 0, AGENTS_MAX);
            faults.positive(&path("threshold.calls_per_agent"), rule.calls_per_agent);
        } else if self.mode == Mode::Threshold {
            faults.add(&path("mode"), "this mode needs a rule", "add threshold = { free_agents = 4, calls_per_agent = 2 }");
        }
    }
}

pub(super) fn check(campaigns: &[Campaign], length: Span, faults: &mut Faults<'_>) {
    faults.count(KEY, campaigns.len() as u64, 0, CAMPAIGNS_MAX as u64);
    faults.names(KEY, campaigns.iter().take(CAMPAIGNS_MAX).map(|campaign| &campaign.name));
    for (i, campaign) in campaigns.iter().enumerate().take(CAMPAIGNS_MAX) {
        campaign.check(&format!("{KEY}[{i}]"), length, faults);
    }
}

/// Checks that each campaign's queue exists and has agents.
pub(super) fn check_against(
    campaigns: &[Campaign],
    groups: &[super::groups::Group],
    policy: &WholePolicy,
    faults: &mut Faults<'_>,
) {
    let queues: Vec<String> = policy.queues.iter().map(|queue| queue.name.clone()).collect();
    for (i, campaign) in campaigns.iter().enumerate().take(CAMPAIGNS_MAX) {
        let field = format!("{KEY}[{i}].queue");
        let has_agents =
            groups.iter().any(|group| campaign.admits(policy, |skill, level| group.skills.get(skill) >= Some(&level.0)));
        if !queues.contains(&campaign.queue) {
            faults.unknown(&field, &campaign.queue, &queues);
        } else if !has_agents && (campaign.mode != Mode::Agentless || campaign.transfers > 0.0) {
            faults.add(&field, "no group has the skills of this queue's first step", "give a [[group]] those skills");
        }
    }
}

fn span(Millis(ms): Millis) -> Span {
    Span::from_seconds(ms as f64 / 1_000.0).unwrap_or_default()
}

fn answer_after() -> Spread {
    Spread::Uniform { min: span(Millis(4_000)), max: span(Millis(20_000)) }
}

fn ring_time() -> Span {
    span(Pacing::default().ring)
}

fn fails_after() -> Span {
    span(Millis(2_000))
}

fn once() -> u8 {
    1
}

fn abandon_cap() -> f64 {
    f64::from(Pacing::default().abandon_cap_ppm) / 1e6
}

fn abandon_after() -> Span {
    span(CONNECT_WITHIN)
}
