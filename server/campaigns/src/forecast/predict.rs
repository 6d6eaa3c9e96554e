//! One campaign's forecast. The simulator gives its pace and its effect on inbound contacts, and its rows then give the finish time.

use super::answer::{Answer, Assumption, Finish, Inbound, Range, Source, Stated, Unknown};
use super::estimate::{Behaviour, Estimate};
use super::pace::{Backlog, Pace};
use super::sample::{Sample, YEAR_MS};
use crate::accounts::Throughput;
use crate::data::{Campaign, Data};
use crate::error::{Error, Result, text};
use crate::row::Row;
use crate::settings::Mode;
use tidegate_core::Pacer;
use tidegate_sim::ahead::{
    ForecastError, HORIZON_MS, LiveCampaign, PlayCampaigns, Snapshot, campaign_agents, campaign_queues, forecast_campaign,
};
use tidegate_sim::kernel::Mrg32k3a;

/// Fixed, so that two forecasts differ only by what they were asked.
const SEED: u64 = 1;

/// The second least and the second greatest of so many runs are a 90 % interval.
const RUNS: usize = 39;
/// The pace is measured for the duration of so many attempts, and at most for the hour.
const PACED_ATTEMPTS: f64 = 100.0;

/// A campaign as it is now.
pub(super) struct Subject<'a> {
    pub(super) data: &'a Data,
    pub(super) campaign: &'a Campaign,
    pub(super) pacer: Pacer,
    pub(super) throughput: Throughput,
}

impl Subject<'_> {
    fn open_rows(&self) -> Vec<&Row> {
        self.campaign.rows().filter(|row| row.is_pending()).collect()
    }

    /// What it will ask of agents in the next hour, if anything.
    pub(super) fn next_hour(self, now_ms: u64) -> Option<LiveCampaign> {
        let estimate = Estimate::new(self.campaign, self.throughput, &Stated::default());
        let sample = Sample::new(&self.open_rows(), self.data, &mut Mrg32k3a::from_seed(SEED));
        let campaign = estimate.expected().simulated(sample.due(&estimate.rules, now_ms, now_ms + HORIZON_MS))?;
        let hours = sample.hours(&estimate.rules, now_ms);
        (!hours.is_empty())
            .then_some(LiveCampaign { campaign: tidegate_sim::scenario::Campaign { hours, ..campaign }, pacer: self.pacer })
    }

    /// The attempts that come due in a period, if they need agents.
    fn backlog(&self, period: (u64, u64)) -> Option<Backlog> {
        let (estimate, stream) =
            (Estimate::new(self.campaign, self.throughput, &Stated::default()), &mut Mrg32k3a::from_seed(SEED));
        let attempts = Sample::new(&self.open_rows(), self.data, stream).attempts(&estimate.expected(), period, stream);
        // Without agents, only a part of the attempts is played.
        let live = self.run(&estimate.expected(), attempts)?;
        Some(Backlog { attempts: live.campaign.rows?.into(), live })
    }

    /// The other campaigns that may call in this one's first hour, and have some of its agents.
    fn rivals(&self, snapshot: &Snapshot, own: &LiveCampaign, others: &[Self]) -> Vec<Backlog> {
        let (now_ms, queues) = (snapshot.now.0, campaign_queues(snapshot, &own.campaign));
        let opens = |of: &Self, from_ms| {
            Sample::new(&of.open_rows(), of.data, &mut Mrg32k3a::from_seed(SEED)).first_due(&of.campaign.rules(), from_ms)
        };
        let from_ms = opens(self, now_ms).unwrap_or(now_ms);
        let sharing =
            others.iter().filter(|other| other.campaign.settings.queue.as_ref().is_some_and(|queue| queues.contains(queue)));
        let calling = sharing.filter(|other| opens(other, from_ms).is_some_and(|at| at < from_ms + HORIZON_MS));
        calling.filter_map(|other| other.backlog((now_ms, now_ms + YEAR_MS))).collect()
    }

    pub(super) fn predict(
        &self,
        snapshot: Snapshot,
        others: &[Self],
        stated: &Stated,
        goes_on: &dyn Fn() -> bool,
    ) -> Result<Answer> {
        let (open, now_ms, stream) = (self.open_rows(), snapshot.now.0, &mut Mrg32k3a::from_seed(SEED));
        let estimate = Estimate::new(self.campaign, self.throughput, stated);
        let mut answer = Answer { open_rows: open.len() as u32, assumptions: estimate.assumptions(), ..Answer::default() };
        let callable = Sample::new(&open, self.data, stream).due(&estimate.rules, now_ms, u64::MAX);
        if callable <= 0.0 {
            return Ok(Answer { finish_unknown: Some(Unknown::NoRows), inbound_unknown: Some(Unknown::NoRows), ..answer });
        }
        let behaviours: Vec<_> = (0..RUNS).map(|_| estimate.draw(stream)).collect();
        let runs: Vec<_> = behaviours.iter().filter_map(|behaviour| self.run(behaviour, callable)).collect();
        let attempts =
            Sample::new(&open, self.data, stream).attempts(&estimate.expected(), (now_ms, now_ms + YEAR_MS), stream).max(callable);
        let rivals = runs.first().map(|own| self.rivals(&snapshot, own, others)).unwrap_or_default();
        let steady = |behaviour: &Behaviour<'_>| Pace::steady(behaviour.per_second_max());
        let measure = |run: usize, play: &mut PlayCampaigns<'_>| {
            if !estimate.settings.needs_agents() {
                return Ok(Some(steady(&behaviours[run])));
            }
            Pace::measure(&Backlog { live: runs[run].clone(), attempts }, rivals.clone(), paced_s(&behaviours[run]), play)
        };
        let mut paces = blend(snapshot, &runs, stated, goes_on, measure, &mut answer)?;
        if !estimate.settings.needs_agents() {
            paces = behaviours.iter().map(steady).collect();
        }
        if paces.iter().all(|pace| pace.takes_s(attempts).is_infinite()) {
            return Ok(Answer {
                finish_unknown: Some(if paces.is_empty() { Unknown::NoAgents } else { Unknown::NoFreeAgents }),
                ..answer
            });
        }
        let answered = paces
            .iter()
            .map(|pace| pace.outcome)
            .filter(|outcome| outcome.answered > 0 && estimate.settings.mode == Mode::Predictive);
        answer.abandonment = Range::of(answered.map(|outcome| outcome.abandoned as f64 / outcome.answered as f64));
        answer.attempts_per_hour = Range::of(paces.iter().map(|pace| (attempts / pace.takes_s(attempts) * 3_600.0).round()));
        let ends = paces.iter().zip(&behaviours).map(|(pace, behaviour)| {
            Sample::new(&open, self.data, stream).finish(behaviour, pace, self.throughput.per_day, (now_ms, u64::MAX), stream)
        });
        let ends: Vec<_> = ends.enumerate().take_while(|(run, _)| *run < RUNS / 2 || goes_on()).map(|(_, end)| end).collect();
        answer.attempts = Range::of(ends.iter().flatten().map(|(_, attempts)| *attempts));
        let time = |ms: f64| ms.is_finite().then_some(ms.round() as u64);
        answer.finish = Range::of(ends.iter().map(|end| end.map_or(f64::INFINITY, |(ms, _)| ms as f64)))
            .and_then(|range| Some(Finish { low: time(range.low)?, median: time(range.median), high: time(range.high) }));
        answer.finish_unknown = answer.finish.is_none().then_some(Unknown::TooFar);
        Ok(answer)
    }

    fn run(&self, behaviour: &Behaviour<'_>, rows: f64) -> Option<LiveCampaign> {
        Some(LiveCampaign { campaign: behaviour.simulated(rows)?, pacer: self.pacer.clone() })
    }
}

fn paced_s(behaviour: &Behaviour<'_>) -> f64 {
    let attempt_s = (behaviour.attempt_s() + behaviour.of.reading_s()).max(behaviour.per_second_max().recip());
    (PACED_ATTEMPTS * attempt_s).min(HORIZON_MS as f64 / 1_000.0)
}

/// Plays the runs beside inbound traffic, and adds the effect on that to the answer.
fn blend(
    snapshot: Snapshot,
    runs: &[LiveCampaign],
    stated: &Stated,
    goes_on: &dyn Fn() -> bool,
    measure: impl Fn(usize, &mut PlayCampaigns<'_>) -> std::result::Result<Option<Pace>, ForecastError>,
    answer: &mut Answer,
) -> Result<Vec<Pace>> {
    let Some(campaign) = runs.first().map(|run| &run.campaign) else {
        answer.inbound_unknown = Some(Unknown::UsesNoAgents);
        return Ok(Vec::new());
    };
    // The pace stands for all calling hours, so the next hour's changes of shift must not enter it.
    let (mut snapshot, queue) = (Snapshot { shifts: Vec::new(), scheduled: None, ..snapshot }, &campaign.queue);
    if snapshot.policy.queues.iter().all(|known| known.name != *queue) {
        return Err(Error::refused(text(
            "The campaign's queue no longer exists. Choose another.",
            "此外呼任务的技能组已不存在，请另选一个。",
        )));
    }
    let ready = campaign_agents(&snapshot, campaign);
    let agents = Assumption::new("agents", stated.agents, (ready as f64, Source::Measured));
    // The reserve of every queue that these agents serve holds them back.
    let served = campaign_queues(&snapshot, campaign);
    let largest =
        served.iter().filter_map(|name| snapshot.policy.queue(name)).map(|queue| queue.outbound_reserve).max().unwrap_or(0);
    let reserve = Assumption::new("outbound_reserve", stated.outbound_reserve, (largest.into(), Source::Policy));
    answer.assumptions.extend([agents, reserve]);
    if ready == 0 && stated.agents.is_none() {
        answer.inbound_unknown = Some(Unknown::NoAgents);
        return Ok(Vec::new());
    }
    if let Some(stated) = stated.outbound_reserve {
        for name in &served {
            let Some(settings) = snapshot.policy.queue_mut(name) else { continue };
            let kept = settings.outbound_reserve;
            let is_replaced = if largest == 0 { name == queue } else { kept == largest };
            settings.outbound_reserve = if is_replaced { stated } else { kept.min(stated) };
        }
    }
    let play = |snapshot: &Snapshot| forecast_campaign(snapshot, agents.value as usize, runs, SEED, goes_on, &measure);
    let (played, missing) = match play(&snapshot) {
        Err(ForecastError::TooLittleHistory(_)) => (play(&Snapshot { queues: Vec::new(), ..snapshot }), Unknown::TooLittleHistory),
        played => (played, Unknown::NoTraffic),
    };
    let (hour, paces) = played.map_err(|error| match error {
        ForecastError::Stopped => Error::busy(text(
            "The forecast took too long. Try again later, or with fewer agents.",
            "预测用时过长，请稍后重试或减少坐席数。",
        )),
        ForecastError::TooLarge { .. } => Error::limit(text(error.to_string(), "坐席或会话过多，无法预测。")),
        ForecastError::Question { field: "/proposal/agents", problem } => {
            Error::invalid("/agents", text(problem, "无法减少这么多坐席。"))
        }
        _ => Error::internal(error),
    })?;
    if hour.basis.queues.is_empty() {
        answer.inbound_unknown = Some(missing);
    } else {
        answer.inbound = Some(Inbound::of(&hour)?);
    }
    Ok(paces)
}
