//! Proposals: adjustments of one kind, with their simulated effect on the rest of the day.

use super::adjustment::{ADJUSTMENTS_MAX, Adjusted, Adjustment, Kind, lacking};
use super::applied::Log;
use super::search;
use super::today::{Assumptions, Published, Today, admits};
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, text};
use crate::jobs::{Job, Progress};
use crate::operation::Request;
use crate::schedule::{self, Evaluation, Member, Schedule, Service, Shift};
use crate::time::HOUR_MS;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use tidegate_model::policy::Queue;
use utoipa::ToSchema;

/// A smaller change of a share is not worth a proposal.
const SHARE_MIN: f64 = 0.01;
/// How many of the queues that miss the target get a proposal of skills, and how many peak plans are tried.
const QUEUES_MAX: usize = 2;
const PEAK_PLANS_MAX: usize = 4;

/// Adjustments and their simulated effect. Both simulations meet the same customers.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkforceProposal)]
pub(super) struct Proposal {
    kind: Kind,
    /// The state of the day that it was made for.
    stamp: String,
    adjustments: Vec<Adjustment>,
    /// A sentence for each adjustment.
    lines: Vec<String>,
    /// Weekly rules that it breaks, such as somebody's maximum hours.
    warnings: Vec<String>,
    /// The paid hours that it adds.
    paid_hours: f64,
    /// Whether the caller's role may apply it.
    may_apply: bool,
    /// The rest of the day as it is.
    before: Evaluation,
    /// The same with the adjustments.
    after: Evaluation,
}

/// Adjustments to simulate.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceEffectRequest)]
pub(super) struct EffectRequest {
    #[serde(default)]
    assumptions: Assumptions,
    /// The day's `stamp`. If the day has changed since, the answer is 409.
    stamp: String,
    adjustments: Vec<Adjustment>,
}

/// The day without any adjustment, to compare with.
struct Baseline<'a> {
    cx: &'a Context,
    progress: &'a Progress,
    today: Today,
    stamp: String,
    evaluation: Evaluation,
}

pub(super) fn effect(cx: &Context, _: &Request, body: EffectRequest) -> Result<Proposal> {
    let assumptions = body.assumptions.checked(|text| Error::invalid("/assumptions/percent", text))?;
    let (published, log) = (Published::require(cx)?, Log::load(cx)?);
    log.check(&published, &body.stamp)?;
    let crew = cx.crew();
    Baseline::new(cx, &crew, published, &log, assumptions)?.simulate(body.adjustments)
}

pub(super) fn start(cx: &Context, _: &Request, assumptions: Assumptions) -> Result<Job> {
    let assumptions = assumptions.checked(|text| Error::invalid("/percent", text))?;
    let (published, log) = (Published::require(cx)?, Log::load(cx)?);
    cx.spawn("day-proposals", move |cx, progress| {
        progress.stage(text!("Simulating the rest of the day", "正在仿真今天余下的时段"));
        let proposals = Baseline::new(cx, progress, published, &log, assumptions)?.proposals(&log)?;
        Ok(BTreeMap::from([("proposals", proposals)]))
    })
}

impl Proposal {
    fn change(&self, of: fn(&Service) -> Option<f64>) -> f64 {
        of(&self.after.total).zip(of(&self.before.total)).map_or(0.0, |(after, before)| after - before)
    }

    fn gain(&self) -> f64 {
        self.change(|service| service.service_level)
    }

    /// In an overload the service level is near zero either way, and a callback lowers only abandonment.
    fn helps(&self) -> bool {
        let is_quicker = self.change(|service| service.wait_s) <= -0.1 * self.before.total.wait_s.unwrap_or(0.0).max(100.0);
        // Moving breaks costs nothing.
        let gain_min = if self.kind == Kind::Breaks { SHARE_MIN / 4.0 } else { SHARE_MIN };
        self.gain() >= gain_min
            || self.change(|service| service.abandonment) <= -SHARE_MIN
            || (is_quicker && self.gain() > -SHARE_MIN)
    }
}

impl<'a> Baseline<'a> {
    fn new(cx: &'a Context, progress: &'a Progress, published: Published, log: &Log, assumptions: Assumptions) -> Result<Self> {
        let (stamp, today) = (log.stamp(&published), Today::new(cx, published, assumptions)?);
        let evaluation = schedule::evaluate(&today.expected, &today.published.scope(), progress)?;
        Ok(Self { cx, progress, today, stamp, evaluation })
    }

    fn simulate(&self, adjustments: Vec<Adjustment>) -> Result<Proposal> {
        let (cx, published) = (self.cx, &self.today.published);
        let mut adjusted = Adjusted::new(cx, published, &published.schedule, &adjustments)?;
        let warnings = adjusted.warnings(&published.schedule)?.into_iter().map(|breach| cx.say(breach.text)).collect();
        let paid_ms = |schedule: &Schedule| schedule.shifts.iter().map(Shift::paid_ms).sum::<i64>();
        let paid_hours = (paid_ms(&adjusted.schedule) - paid_ms(&published.schedule)) as f64 / HOUR_MS as f64;
        adjusted.schedule.demand.clone_from(&self.today.expected.demand);
        adjusted.schedule.leave.clone_from(&self.today.expected.leave);
        Ok(Proposal {
            kind: adjusted.kind,
            stamp: self.stamp.clone(),
            adjustments,
            warnings,
            paid_hours,
            may_apply: !adjusted.kind.changes_routing() || cx.centre()?.may_act(),
            before: self.evaluation.clone(),
            after: schedule::evaluate(&adjusted.schedule, &adjusted.scope, self.progress)?,
            lines: adjusted.lines.into_iter().map(|line| cx.say(line)).collect(),
        })
    }

    fn misses_target(&self, service: &Service) -> bool {
        service.service_level.is_some_and(|level| level < self.evaluation.target)
    }

    /// The queues that miss the target, over the day or in some interval by far. The one with most late contacts comes first.
    fn strained(&self) -> Vec<&Queue> {
        let published = &self.today.published;
        let mut queues: Vec<_> =
            published.strains(&self.evaluation).filter(|own| own.misses_target || !own.weak.is_empty()).collect();
        queues.sort_by(|one, other| other.late.total_cmp(&one.late));
        queues.iter().filter_map(|own| published.queue(&own.name)).collect()
    }

    /// Those that help, with the best first. There are none while every interval and queue meets the target.
    fn proposals(&self, log: &Log) -> Result<Vec<Proposal>> {
        let strained = self.strained();
        let late = self.evaluation.intervals.iter().rfind(|interval| self.misses_target(&interval.service));
        let mut found = Vec::new();
        if late.is_none() && strained.is_empty() {
            return Ok(found);
        }
        let weak = self.today.published.strains(&self.evaluation).flat_map(|own| own.weak);
        let far_below: Vec<i64> = weak.map(|(start_ms, _)| start_ms).collect();
        let stages = [
            (Kind::Breaks, text!("Trying break moves", "正在尝试调整休息时间")),
            (Kind::Overtime, text!("Trying overtime", "正在尝试加班")),
            (Kind::ExtraShifts, text!("Trying extra shifts", "正在尝试临时班次")),
            (Kind::Skills, text!("Trying skill changes", "正在尝试调整技能")),
            (Kind::PeakPlan, text!("Trying peak plans", "正在尝试预案")),
        ];
        let (published, total) = (&self.today.published, stages.len() as u64);
        for (done, (kind, stage)) in (0..).zip(stages) {
            self.progress.stage(stage);
            self.progress.set(done, total);
            match kind {
                Kind::Skills => {
                    for queue in strained.iter().take(QUEUES_MAX).filter(|_| !published.schedule.is_policy_outdated) {
                        found.extend(self.skills(queue)?);
                    }
                }
                Kind::PeakPlan => {
                    let until_ms = late.map_or(i64::MAX, |last| last.start_ms + published.interval_ms());
                    found.extend(self.peak_plans(until_ms.min(published.end_ms))?);
                }
                _ => {
                    let people = self.people(kind, &strained, log);
                    let chosen = search::choose(self.cx, &self.today, kind, &people, &far_below, self.progress)?;
                    found.extend((!chosen.is_empty()).then(|| self.simulate(chosen)).transpose()?);
                }
            }
        }
        found.retain(Proposal::helps);
        found.sort_by(|one, other| other.gain().total_cmp(&one.gain()));
        Ok(found)
    }

    /// Nothing is proposed for somebody who has not come, even while they are still expected.
    fn reachable(&self) -> impl Iterator<Item = &Member> {
        self.today.published.schedule.people.iter().filter(|member| !member.is_gone && !self.today.missing.contains_key(&member.id))
    }

    /// Those who can serve a strained queue. Those with the fewest hours come first.
    fn people(&self, kind: Kind, strained: &[&Queue], log: &Log) -> Vec<&Member> {
        let schedule = &self.today.published.schedule;
        let mut paid_ms: BTreeMap<&PersonId, i64> = BTreeMap::new();
        schedule.shifts.iter().for_each(|shift| *paid_ms.entry(&shift.person).or_default() += shift.paid_ms());
        let serves = |member: &Member| strained.iter().flat_map(|queue| &queue.steps).any(|step| admits(step, &member.skills));
        let working_longer = log.working_longer(&self.today.published);
        let people = self.reachable().filter(|member| strained.is_empty() || serves(member));
        let mut people: Vec<&Member> =
            people.filter(|member| kind == Kind::Breaks || !working_longer.contains(&member.id)).collect();
        people.sort_by_key(|member| paid_ms.get(&member.id).copied());
        people
    }

    /// The smallest of a few teams that brings most of what the best one brings.
    fn skills(&self, queue: &Queue) -> Result<Option<Proposal>> {
        let (published, Some(step)) = (&self.today.published, queue.steps.first()) else { return Ok(None) };
        let mut left_ms: BTreeMap<PersonId, i64> = BTreeMap::new();
        for shift in self.today.expected.worked().into_iter().filter(|shift| shift.overlaps(published.now_ms, published.end_ms)) {
            *left_ms.entry(shift.person).or_default() += shift.end_ms.min(published.end_ms) - shift.start_ms.max(published.now_ms);
        }
        let people = self.reachable().filter(|member| left_ms.contains_key(&member.id));
        let mut people: Vec<&Member> = people.filter(|member| lacking(member, step).is_some()).collect();
        people.sort_by_key(|member| Reverse(left_ms[&member.id]));
        let mut sizes = [8, 3, 1].map(|part| people.len().div_ceil(part).min(ADJUSTMENTS_MAX)).to_vec();
        sizes.dedup();
        let adjustment = |member: &&Member| Adjustment::Skills { person: member.id.clone(), queue: queue.name.clone() };
        let teams =
            sizes.into_iter().filter(|size| *size > 0).map(|size| self.simulate(people[..size].iter().map(adjustment).collect()));
        let mut tried = teams.collect::<Result<Vec<_>>>()?;
        tried.retain(Proposal::helps);
        let best = tried.iter().map(Proposal::gain).fold(f64::MIN, f64::max);
        Ok(tried.into_iter().find(|team| team.gain() >= best - 0.2 * best.abs()))
    }

    fn peak_plans(&self, until_ms: i64) -> Result<Vec<Proposal>> {
        let published = &self.today.published;
        let plans = published.policy.policy.peak_plans.iter().filter(|plan| {
            let is_off = published.policy.peak_plans_until_ms.get(&plan.name).is_none_or(|on_ms| *on_ms < until_ms);
            let is_relevant = published.queue_names().any(|name| plan.rules.iter().any(|rule| rule.queue == name));
            is_off && is_relevant && published.can_simulate(&plan.name)
        });
        let adjustments = plans.take(PEAK_PLANS_MAX).map(|plan| Adjustment::PeakPlan { name: plan.name.clone(), until_ms });
        adjustments.map(|adjustment| self.simulate(vec![adjustment])).collect()
    }
}
