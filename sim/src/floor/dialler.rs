//! One campaign in a run: its list, its calling hours, the draws of each attempt, and its counts.

use super::setup::{Factors, Setup, SetupError, sampler};
use crate::kernel::sample::Uniform as _;
use crate::kernel::{EntryId, Stream};
use crate::scenario::campaign::{Campaign, Mode};
use crate::scenario::{Span, Spread};
use crate::workload::{Sampler, whole_ms};
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use tidegate_core::{PacedCalls, Pacer};
use tidegate_model::QueueName;
use tidegate_model::campaign::{AttemptResult, Pacing};

/// The entity of the first campaign's stream of fates.
pub(super) const CAMPAIGNS: usize = 1 << 22;

/// What a campaign did in one replication, warm-up and cool-down included.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignOutcome {
    /// Attempts begun.
    pub attempts: u64,
    /// Calls that a person answered.
    pub answered: u64,
    /// Those that reached an agent.
    pub connected: u64,
    /// Those that found no agent in time.
    pub abandoned: u64,
    /// Busy lines.
    pub busy: u64,
    /// Calls that rang out.
    pub no_answer: u64,
    /// Answering machines.
    pub machine: u64,
    /// Numbers that do not exist.
    pub invalid: u64,
    /// Rows with a final result.
    pub rows_done: u64,
    /// Agents' time on its finished calls.
    pub handled_ms: u64,
    /// Its agents' time at work, within its hours and until it finished.
    pub staffed_ms: u64,
    /// The part of that time with any contact, inbound too.
    pub busy_ms: u64,
    /// When the last row got its final result.
    pub finished_ms: Option<u64>,
}

/// A campaign's distributions, ready to draw from.
#[derive(Clone, Debug)]
pub(super) struct CampaignSetup {
    answers: Option<Factors>,
    /// Until the answer; preview; message; talk; wrap-up.
    times: [Option<Sampler>; 5],
}

/// All that is drawn for an attempt.
#[derive(Clone, Copy, Debug)]
pub(super) struct Fate {
    /// `None` if a person answers.
    pub failure: Option<AttemptResult>,
    pub transfers: bool,
    pub preview_ms: u64,
    /// Detection included.
    pub ring_ms: u64,
    pub message_ms: u64,
    pub talk_ms: f64,
    pub wrap_up_ms: u64,
}

pub(super) struct Dialler<'s> {
    pub campaign: &'s Campaign,
    pub pacer: Pacer,
    pub calls: PacedCalls,
    pub outcome: CampaignOutcome,
    /// By group: whether its agents take these calls.
    pub groups: Vec<bool>,
    /// While it runs: its groups' staffed and busy time when it began to.
    pub running_from: Option<[u64; 2]>,
    /// The number of its latest call.
    pub latest: u64,
    /// The entry that has it look again, and its time.
    pub wake: (EntryId, u64),
    setup: &'s CampaignSetup,
    stream: Stream,
    length_ms: u64,
    /// How often a predictive pacer is asked while nothing happens.
    tick_ms: u64,
    in_progress: u32,
    rows_begun: u64,
    /// When each is due, and its attempts so far.
    retries: BinaryHeap<Reverse<(u64, u8)>>,
    next_call_ms: f64,
}

impl CampaignSetup {
    pub(super) fn new((i, campaign): (usize, &Campaign)) -> Result<Self, SetupError> {
        let time =
            |field: &str, time: Option<&Spread>| time.map(|time| sampler(format!("campaign[{i}].{field}"), time)).transpose();
        let times = [
            time("answer_after", Some(&campaign.answer_after))?,
            time("preview", campaign.preview.as_ref())?,
            time("message", campaign.message.as_ref())?,
            time("talk", Some(&campaign.talk))?,
            time("wrap_up", campaign.wrap_up.as_ref())?,
        ];
        Ok(Self { answers: campaign.answers_profile.as_ref().map(Factors::new), times })
    }
}

impl<'s> Dialler<'s> {
    pub(super) fn new(setup: &'s Setup, at: usize, stream: Stream) -> Self {
        let campaign = &setup.scenario.campaigns[at];
        let cap_ppm = if campaign.mode == Mode::Predictive { (campaign.abandon_cap * 1e6).round() as u32 } else { 0 };
        let groups = setup.groups.iter().map(|group| {
            campaign.admits(&setup.policy, |skill, level| {
                group.profile.skills.iter().any(|own| own.skill == skill && own.level >= level)
            })
        });
        Self {
            campaign,
            pacer: Pacer::default(),
            calls: PacedCalls { queue: QueueName::of(&campaign.queue), cap_ppm, ..PacedCalls::default() },
            outcome: CampaignOutcome::default(),
            groups: groups.collect(),
            running_from: None,
            latest: 0,
            wake: (EntryId::NONE, u64::MAX),
            setup: &setup.campaigns[at],
            stream,
            length_ms: setup.length_ms,
            tick_ms: whole_ms(campaign.talk.mean_ms() / 100.0).max(100),
            in_progress: 0,
            rows_begun: 0,
            retries: BinaryHeap::new(),
            next_call_ms: 0.0,
        }
    }

    /// The present or next period of calling; `None` once there is no more to do.
    pub(super) fn window(&self, now: u64) -> Option<std::ops::Range<u64>> {
        let hours = &self.campaign.hours;
        let period = |at: usize| hours.get(at).map(|period| (period.from.whole_ms(), period.lasts.whole_ms()));
        let over = hours.partition_point(|period| period.from.whole_ms() + period.lasts.whole_ms() <= now);
        let (from, lasts) = if hours.is_empty() { (0, self.length_ms) } else { period(over)? };
        (from.max(now) < self.length_ms && self.outcome.finished_ms.is_none()).then(|| from..self.length_ms.min(from + lasts))
    }

    /// From when the list and the limits allow another attempt.
    fn allowed_from(&self) -> u64 {
        let has_new_row = self.campaign.rows.is_none_or(|rows| self.rows_begun < rows.into());
        let row_due = if has_new_row { 0 } else { self.retries.peek().map_or(u64::MAX, |Reverse((due, _))| *due) };
        let is_full = self.in_progress >= self.campaign.calls_max.unwrap_or(Pacing::default().concurrent_max);
        if is_full { u64::MAX } else { row_due.max(self.next_call_ms as u64) }
    }

    /// Whether the group's agents have its calls to make, and so do not step away.
    pub(super) fn keeps_at_desk(&self, group: usize) -> bool {
        self.running_from.is_some()
            && self.groups[group]
            && (self.campaign.mode != Mode::Agentless || self.campaign.transfers > 0.0)
    }

    pub(super) fn may_dial(&self, now: u64) -> bool {
        self.running_from.is_some() && self.allowed_from() <= now
    }

    /// When time alone may next change anything.
    pub(super) fn next_look(&self, now: u64) -> Option<u64> {
        let window = self.window(now)?;
        Some(match self.allowed_from() {
            _ if now < window.start => window.start,
            from if from > now => from.min(window.end),
            // A prediction changes with the ages of the calls.
            _ if self.campaign.mode == Mode::Predictive && self.in_progress > 0 => (now + self.tick_ms).min(window.end),
            _ => window.end,
        })
    }

    /// Takes a row, a due retry first. Returns which of its attempts this is.
    pub(super) fn begin(&mut self, now: u64) -> u8 {
        self.in_progress += 1;
        self.outcome.attempts += 1;
        self.next_call_ms = self.campaign.calls_per_second.map_or(0.0, |rate| self.next_call_ms.max(now as f64) + 1_000.0 / rate);
        if let Some(&Reverse((_, attempts))) = self.retries.peek().filter(|Reverse((due, _))| *due <= now) {
            self.retries.pop();
            return attempts + 1;
        }
        self.rows_begun += 1;
        1
    }

    /// Every attempt makes all draws, so that two modes meet the same people.
    pub(super) fn draw(&mut self, now: u64) -> Fate {
        let campaign = self.campaign;
        let [person, other, transfer] = [(); 3].map(|()| self.stream.next_u01());
        let [answer, preview, message, talk_ms, wrap_up] =
            self.setup.times.each_ref().map(|time| time.as_ref().map_or(0.0, |time| time.sample(&mut self.stream)));
        let is_person = person < campaign.answers * self.setup.answers.as_ref().map_or(1.0, |factors| factors.at(now));
        let rings_out = (Some(AttemptResult::NoAnswer), campaign.ring_time.ms());
        let answered = |failure, detection: Span| {
            if answer > campaign.ring_time.ms() { rings_out } else { (failure, answer + detection.ms()) }
        };
        let (failure, ring) = match other * (1.0 - campaign.answers) {
            _ if is_person => answered(None, campaign.detection),
            share if share < campaign.busy => (Some(AttemptResult::Busy), campaign.fails_after.ms()),
            share if share < campaign.busy + campaign.invalid => (Some(AttemptResult::Invalid), campaign.fails_after.ms()),
            share if share < campaign.busy + campaign.invalid + campaign.machine => {
                answered(Some(AttemptResult::Machine), campaign.machine_detection.unwrap_or(campaign.detection))
            }
            _ => rings_out,
        };
        // An attempt that took no time would stop the clock.
        let [preview_ms, ring_ms, message_ms, wrap_up_ms] = [preview, ring.max(1.0), message, wrap_up].map(whole_ms);
        Fate { failure, transfers: transfer < campaign.transfers, preview_ms, ring_ms, message_ms, talk_ms, wrap_up_ms }
    }

    /// Counts a row's attempt as over, and plans its next one.
    pub(super) fn end(&mut self, attempt: u8, failure: Option<AttemptResult>, now: u64) {
        self.in_progress -= 1;
        let (outcome, after) = (&mut self.outcome, self.campaign.retry_after);
        let retry = failure.and_then(|failure| {
            let (count, after) = match failure {
                AttemptResult::Busy => (&mut outcome.busy, after.busy),
                AttemptResult::Machine => (&mut outcome.machine, after.machine),
                AttemptResult::Abandoned => (&mut outcome.abandoned, after.abandoned),
                AttemptResult::Invalid => (&mut outcome.invalid, None),
                _ => (&mut outcome.no_answer, after.no_answer),
            };
            *count += 1;
            after.filter(|_| attempt < self.campaign.attempts_max)
        });
        match retry {
            Some(after) => self.retries.push(Reverse((now + after.whole_ms(), attempt))),
            None => outcome.rows_done += 1,
        }
        outcome.finished_ms = (self.campaign.rows.map(u64::from) == Some(outcome.rows_done)).then_some(now);
    }
}
