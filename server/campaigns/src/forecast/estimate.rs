//! How a campaign's attempts end and how long they take: the [`Estimate`], and the [`Behaviour`] that one run draws from it.

use super::answer::{Assumption, Source, Stated};
use crate::accounts::Throughput;
use crate::address::Channel;
use crate::data::Campaign;
use crate::row::{Attempt, Outcome, word};
use crate::rules::Effective;
use crate::schedule;
use crate::settings::{Mode, Settings};
use std::cmp::Reverse;
use tidegate_channels::OnMachine;
use tidegate_model::campaign::{CONNECT_WITHIN, Pacing};
use tidegate_sim::kernel::Mrg32k3a;
use tidegate_sim::kernel::sample::{normal_quantile, pick};
use tidegate_sim::scenario::{Span, Spread};

/// The latest attempts that are measured.
const RECENT_MAX: usize = 1_000;
/// With fewer attempts, or fewer answered calls, the guesses stay.
const ATTEMPTS_MIN: usize = 30;
const ANSWERED_MIN: usize = 10;
/// A guess is as uncertain as a measurement of so many.
const GUESS_WEIGHT: f64 = 10.0;
/// A longer time between two attempts was a pause, and says nothing of the pace.
const GAP_MS_MAX: u64 = 120_000;
/// Coefficient of variation of talk times.
const TALK_CV: f64 = 0.6;
const TALK_S: f64 = 150.0;
const FAILS_AFTER_MS: f64 = 2_000.0;
/// A line recognises a person by a short greeting and a pause, and a machine by its talking on.
const GREETING_S: f64 = 0.4;
const PAUSE_S: f64 = 0.6;
const MACHINE_S: f64 = 1.7;

pub(super) struct Estimate<'a> {
    pub(super) settings: &'a Settings,
    pub(super) rules: Effective,
    answer_percent: Assumption,
    handle_s: Assumption,
    preview_s: Assumption,
    transfer_percent: Assumption,
    per_minute: Assumption,
    at_once: u32,
    answer_after_s: f64,
    /// The time to recognise a person; 0 if the campaign does not listen for machines.
    detection_s: f64,
    answered: Vec<&'a Attempt>,
    /// The result and the duration of each attempt that reached nobody.
    failures: Vec<(Outcome, u64)>,
}

/// The rates of one run.
#[derive(Clone, Copy)]
pub(super) struct Behaviour<'a> {
    pub(super) of: &'a Estimate<'a>,
    answers: f64,
    handle_s: f64,
}

pub(super) fn seconds(seconds: f64) -> Span {
    Span::from_seconds(seconds).unwrap_or_default()
}

fn lasted_ms(attempt: &Attempt) -> u64 {
    attempt.ended_at.saturating_sub(attempt.started_at)
}

fn reached_somebody(attempt: &&Attempt) -> bool {
    use Outcome::{Abandoned, Completed, Connected, OptedOut, Partial, Sent};
    matches!(attempt.result, Connected | Completed | Partial | Abandoned | OptedOut | Sent)
}

fn mean(values: impl Iterator<Item = f64>, least: usize) -> Option<f64> {
    let (count, sum) = values.fold((0, 0.0), |(count, sum), value| (count + 1, sum + value));
    (count >= least).then(|| sum / count as f64)
}

/// Attempts a minute, from the latest first. Retries come when they are due, so only the time before a first attempt counts.
fn pace(recent: &[&Attempt]) -> Option<f64> {
    let gaps = recent.windows(2).filter(|pair| pair[0].number <= 1).map(|pair| pair[0].started_at - pair[1].started_at);
    mean(gaps.filter(|ms| *ms <= GAP_MS_MAX).map(|ms| ms as f64), ATTEMPTS_MIN).map(|gap_ms| 60_000.0 / gap_ms)
}

impl<'a> Estimate<'a> {
    pub(super) fn new(campaign: &'a Campaign, account: Throughput, stated: &Stated) -> Self {
        let (settings, rules) = (&*campaign.settings, campaign.rules());
        let mut recent: Vec<_> =
            campaign.rows().flat_map(|row| &row.attempts).filter(|attempt| schedule::counts(attempt.result)).collect();
        recent.sort_unstable_by_key(|attempt| Reverse(attempt.started_at));
        recent.truncate(if recent.len() < ATTEMPTS_MIN { 0 } else { RECENT_MAX });
        let (answered, failed): (Vec<_>, Vec<_>) = recent.iter().copied().partition(reached_somebody);
        let is_call = settings.channel == Channel::Voice;
        let or_guess = |measured: Option<f64>, guess| measured.map_or((guess, Source::Guessed), |value| (value, Source::Measured));
        let percent = |holds: bool| if holds { 100.0 } else { 0.0 };
        let answers = mean(recent.iter().map(|attempt| percent(reached_somebody(attempt))), ATTEMPTS_MIN);
        let transfers = mean(answered.iter().map(|attempt| percent(attempt.result == Outcome::Connected)), ANSWERED_MIN);
        let talks = answered.iter().filter(|attempt| (attempt.result == Outcome::Connected) == settings.needs_agents());
        let call_s = mean(talks.map(|attempt| lasted_ms(attempt) as f64 / 1_000.0), ANSWERED_MIN);
        // An attempt does not record when it was answered.
        let answer_after_s = call_s.map_or(12.0, |call_s| (call_s / 4.0).min(12.0)).min(f64::from(rules.ring_s) / 2.0);
        let detects = is_call && settings.mode != Mode::Preview && settings.call.on_machine != OnMachine::Connect;
        let detection_s = if detects { GREETING_S + PAUSE_S } else { 0.0 };
        let usual_s = match settings.mode {
            _ if !is_call => 1.0,
            Mode::Message => 30.0,
            Mode::Ai => 60.0,
            _ => TALK_S,
        };
        let limit = f64::from(rules.attempts_per_minute.min(account.per_minute.unwrap_or(u32::MAX)));
        let seen = pace(&recent).filter(|seen| *seen < limit && !settings.needs_agents() && !settings.is_continuous());
        let mut failures: Vec<_> = failed.into_iter().map(|attempt| (attempt.result, lasted_ms(attempt))).collect();
        if failures.is_empty() {
            failures.push((Outcome::NoAnswer, u64::from(rules.ring_s) * 1_000));
        }
        let of_calls = if is_call { *stated } else { Stated::default() };
        Self {
            answer_percent: Assumption::new(
                "answer_percent",
                of_calls.answer_percent,
                or_guess(answers, if is_call { 30.0 } else { 100.0 }),
            ),
            handle_s: Assumption::new(
                "handle_s",
                of_calls.handle_s,
                or_guess(call_s.map(|call_s| (call_s - answer_after_s - detection_s).max(0.1)), usual_s),
            ),
            preview_s: Assumption::new("preview_s", stated.preview_s, (15.0, Source::Guessed)),
            transfer_percent: Assumption::new("transfer_percent", stated.transfer_percent, or_guess(transfers, 5.0)),
            per_minute: Assumption::new(
                "attempts_per_minute",
                stated.attempts_per_minute,
                seen.map_or((limit, Source::Policy), |seen| (seen, Source::Measured)),
            ),
            at_once: Pacing::default().concurrent_max.min(account.at_once.unwrap_or(u32::MAX)),
            answer_after_s: if is_call { answer_after_s } else { 0.0 },
            detection_s,
            settings,
            rules,
            answered,
            failures,
        }
    }

    /// Those that apply to the campaign's mode.
    pub(super) fn assumptions(&self) -> Vec<Assumption> {
        let is_call = self.settings.channel == Channel::Voice;
        let all = [
            (self.answer_percent, is_call),
            (self.handle_s, is_call),
            (self.preview_s, is_call && self.settings.mode == Mode::Preview),
            (self.transfer_percent, is_call && !self.settings.needs_agents() && self.settings.queue.is_some()),
            (self.per_minute, true),
        ];
        all.into_iter().filter_map(|(assumption, applies)| applies.then_some(assumption)).collect()
    }

    /// How long an agent reads a row before its call.
    pub(super) fn reading_s(&self) -> f64 {
        if self.settings.mode == Mode::Preview { self.preview_s.value } else { 0.0 }
    }

    pub(super) fn expected(&'a self) -> Behaviour<'a> {
        Behaviour { of: self, answers: self.answer_percent.value / 100.0, handle_s: self.handle_s.value.max(0.1) }
    }

    /// Rates that the evidence allows. Stated ones are taken as certain.
    pub(super) fn draw(&'a self, stream: &mut Mrg32k3a) -> Behaviour<'a> {
        let Behaviour { answers, handle_s, .. } = self.expected();
        let mut error = |of: Assumption, count: usize, variance: f64| {
            let weight = match of.source {
                Source::Measured => count as f64,
                Source::Guessed => GUESS_WEIGHT,
                Source::Stated | Source::Policy => f64::INFINITY,
            };
            (normal_quantile(stream.next_u01()) * (variance / weight).sqrt()).exp()
        };
        // The error of a share is a factor on its odds.
        let variance = (answers * (1.0 - answers)).max(0.01).recip();
        let odds = answers * error(self.answer_percent, self.answered.len() + self.failures.len(), variance);
        Behaviour {
            of: self,
            answers: odds / (odds + 1.0 - answers),
            handle_s: handle_s * error(self.handle_s, self.answered.len(), 1.0),
        }
    }
}

impl Behaviour<'_> {
    /// One attempt's result, disposition and duration.
    pub(super) fn attempt(&self, stream: &mut Mrg32k3a) -> (Outcome, Option<String>, u64) {
        let (of, [person, which, length]) = (self.of, [(); 3].map(|()| stream.next_u01()));
        if person >= self.answers {
            let (result, lasts_ms) = of.failures[pick(which, of.failures.len())];
            return (result, None, lasts_ms);
        }
        let variance = if of.settings.needs_agents() { (TALK_CV * TALK_CV).ln_1p() } else { 0.0 };
        let lasts_s =
            of.answer_after_s + of.detection_s + self.handle_s * (normal_quantile(length) * variance.sqrt() - variance / 2.0).exp();
        let like = of.answered.get(pick(which, of.answered.len().max(1)));
        (
            like.map_or(Outcome::Connected, |like| like.result),
            like.and_then(|like| like.disposition.clone()),
            (lasts_s * 1_000.0) as u64,
        )
    }

    /// The mean duration of an attempt.
    pub(super) fn attempt_s(&self) -> f64 {
        let failure_s = mean(self.of.failures.iter().map(|(_, ms)| *ms as f64 / 1_000.0), 1).unwrap_or_default();
        self.answers * (self.of.answer_after_s + self.of.detection_s + self.handle_s) + (1.0 - self.answers) * failure_s
    }

    /// The pace that the limits allow.
    pub(super) fn per_second_max(&self) -> f64 {
        (self.of.per_minute.value / 60.0).min(f64::from(self.of.at_once) / self.attempt_s())
    }

    /// The campaign with so many rows in the simulator's terms; none if it takes no agent's time.
    pub(super) fn simulated(&self, rows: f64) -> Option<tidegate_sim::scenario::Campaign> {
        let Estimate { settings, rules, failures, answer_after_s, detection_s, .. } = self.of;
        // Of calls without agents, only the part that would ask for one is played.
        let (played, talk_s) =
            if settings.needs_agents() { (1.0, self.handle_s) } else { (self.of.transfer_percent.value / 100.0, TALK_S) };
        let queue = settings.queue.as_ref().filter(|_| settings.channel == Channel::Voice && played * rows > 0.0)?;
        let of = |results: &'static [Outcome]| failures.iter().filter(move |(result, _)| results.contains(result));
        let share = |results| (1.0 - self.answers) * of(results).count() as f64 / failures.len() as f64;
        let fails_after_ms =
            mean(of(&[Outcome::Busy, Outcome::Failed, Outcome::Invalid, Outcome::Rejected]).map(|(_, ms)| *ms as f64), 1);
        let [busy, no_answer, machine, abandoned] = [Outcome::Busy, Outcome::NoAnswer, Outcome::Machine, Outcome::Abandoned]
            .map(|result| rules.retry_after_s.get(&word(result)).map(|delay_s| seconds((*delay_s).into())));
        let around = |mean_s: f64| Spread::Uniform { min: seconds(mean_s / 3.0), max: seconds(mean_s * 5.0 / 3.0) };
        Some(tidegate_sim::scenario::Campaign {
            mode: match settings.mode {
                Mode::Preview => tidegate_sim::scenario::Mode::Preview,
                Mode::Progressive => tidegate_sim::scenario::Mode::Progressive,
                Mode::Predictive => tidegate_sim::scenario::Mode::Predictive,
                Mode::Ai | Mode::Message => tidegate_sim::scenario::Mode::Agentless,
            },
            rows: Some((rows * played).ceil() as u32),
            answers: self.answers,
            busy: share(&[Outcome::Busy, Outcome::Failed]),
            machine: share(&[Outcome::Machine, Outcome::MessageLeft]),
            invalid: share(&[Outcome::Invalid, Outcome::Rejected]),
            answer_after: around(*answer_after_s),
            ring_time: seconds(rules.ring_s.into()),
            fails_after: seconds(fails_after_ms.unwrap_or(FAILS_AFTER_MS) / 1_000.0),
            detection: seconds(*detection_s),
            machine_detection: (*detection_s > 0.0).then(|| seconds(MACHINE_S)),
            // The time runs from the end of the greeting.
            abandon_after: seconds(detection_s.min(GREETING_S) + CONNECT_WITHIN.0 as f64 / 1_000.0),
            preview: Some(around(self.of.reading_s())),
            message: (!settings.needs_agents()).then(|| around(self.handle_s)),
            transfers: if settings.needs_agents() { 0.0 } else { 1.0 },
            attempts_max: rules.attempts_max.min(rules.attempts_per_day) as u8,
            retry_after: tidegate_sim::scenario::Retries { busy, no_answer, machine, abandoned },
            calls_per_second: Some(self.per_second_max() * played),
            abandon_cap: rules.abandon_cap_percent / 100.0,
            ..tidegate_sim::scenario::Campaign::new(&settings.name, queue, Spread::LogNormal { mean: seconds(talk_s), cv: TALK_CV })
        })
    }
}
