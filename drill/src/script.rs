//! A scenario as a drill plays it: scaled, without what the drill cannot play, and with arrivals and rosters on the wall clock.
//!
//! Arrivals and rosters come from one replication of the simulator, so every shard computes the same [`Script`].

use crate::{Error, fields, peak_plans, policy};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::str::FromStr;
use std::time::Duration;
use tidegate_sim::floor::{Happened, Setup};
use tidegate_sim::scenario::{Arrivals, PeakPeriod, Rate, Scenario, Span, Staffing};

/// Bounds the memory of the ledger.
const CONTACTS_MAX: f64 = 5e6;
/// A desk's token lasts 12 hours.
const LENGTH_MAX: Duration = Duration::from_secs(9 * 3_600);
/// The pages of a rush open this far apart, and the last of them so long before it. A node counts a `begin` as a new arrival
/// only if its session is more than five seconds old.
const PAGES_APART: Duration = Duration::from_millis(2);
const PAGES_IDLE: Duration = Duration::from_secs(7);

/// How a customer reaches the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Channel {
    /// A session and a WebSocket.
    Web,
    /// Encrypted callbacks of an official account.
    Wechat,
    /// SMTP.
    Email,
    /// SIP and RTP.
    Voice,
}

impl Channel {
    pub(crate) const ALL: [Self; 4] = [Self::Web, Self::Wechat, Self::Email, Self::Voice];

    /// Its name in options and results.
    pub fn name(self) -> &'static str {
        ["web", "wechat", "email", "voice"][self as usize]
    }
}

/// The share of customers on each channel, read from a text such as `web=70,voice=30`.
#[derive(Clone, Copy, Debug)]
pub struct Mix([f64; 4]);

impl FromStr for Mix {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let expected = "write weights for web, wechat, email and voice, such as web=70,voice=30";
        let mut weights = [0.0; 4];
        for part in text.split(',') {
            let (name, weight) = part.split_once('=').unwrap_or((part, "1"));
            let channel = Channel::ALL.into_iter().find(|channel| channel.name() == name.trim()).ok_or(expected)?;
            weights[channel as usize] = weight.trim().parse::<u32>().map_err(|_| expected)?.into();
        }
        let sum: f64 = weights.iter().sum();
        if sum > 0.0 { Ok(Self(weights.map(|weight| weight / sum))) } else { Err(expected) }
    }
}

impl Mix {
    pub(crate) fn share(self, channel: Channel) -> f64 {
        self.0[channel as usize]
    }

    pub(crate) fn pick(self, mut uniform: f64) -> Channel {
        let found = Channel::ALL.into_iter().find(|channel| {
            uniform -= self.share(*channel);
            uniform < 0.0
        });
        found.unwrap_or(Channel::Web)
    }
}

/// Whose requests a web customer makes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Widget {
    /// The page's files, and a WebSocket that opens its own session. As [`Self::Old`] if the node is too old for that.
    Current,
    /// The page's files, a request for the session, a WebSocket, and requests for hours, availability and agents' names.
    Old,
    /// Only a request for the session and a WebSocket, as from an app.
    None,
}

/// How a scenario is played.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Options {
    /// Multiplier on arrivals and staffing.
    pub scale: f64,
    /// Scenario seconds in a real second.
    pub speed: f64,
    /// Shares of the channels.
    pub mix: Mix,
    /// Replaces the scenario's seed.
    pub seed: Option<u64>,
    /// This part, from 1, and the number of parts. The first plays the agents and every channel; the others play web chat.
    pub shard: (u64, u64),
    /// Whose requests web customers make.
    pub widget: Widget,
    /// The share of web customers who come with a visitor id and a warm cache, 0 to 1.
    pub returning: f64,
    /// Pages that are open beforehand and begin at once, on top of the scenario's arrivals. `scale` does not multiply them.
    pub rush: usize,
    /// When they begin, in scenario time since the start.
    pub rush_at: Duration,
}

impl Options {
    /// The whole drill on one machine, with the scenario's seed, the current widget, 30 % returning visitors and no rush.
    pub fn new(scale: f64, speed: f64, mix: Mix) -> Self {
        Self {
            scale,
            speed,
            mix,
            seed: None,
            shard: (1, 1),
            widget: Widget::Current,
            returning: 0.3,
            rush: 0,
            rush_at: Duration::ZERO,
        }
    }
}

/// One agent's group, and when they become ready (true) or pause.
#[derive(Debug)]
pub(crate) struct Shift {
    pub group: usize,
    pub changes: Vec<(Duration, bool)>,
}

/// What a drill plays. Durations are real time since its start.
#[derive(Debug)]
pub struct Script {
    pub(crate) options: Options,
    /// The scenario as it is played, for the prediction.
    pub(crate) setup: Setup,
    original_policy: String,
    pub(crate) policy: String,
    pub(crate) not_played: BTreeSet<&'static str>,
    /// First arrivals with their demands, in order, without the rush.
    pub(crate) arrivals: Vec<(Duration, usize)>,
    pub(crate) shifts: Vec<Shift>,
    /// The most contacts open at once if the node adds no delay.
    pub(crate) open_max: u64,
    /// The busiest stretch of one reporting interval, as positions in `arrivals`.
    busiest: std::ops::Range<usize>,
}

impl Script {
    /// The script of a scenario under a policy's text.
    ///
    /// # Errors
    /// The scenario is not valid once scaled, or is too large or too long.
    pub fn new(mut scenario: Scenario, original_policy: &str, options: Options) -> Result<Self, Error> {
        let mut not_played = fields::keep_played(&mut scenario)?;
        if options.rush > 0 && options.rush_at.as_secs_f64() >= scenario.length.seconds() {
            return Err(Error::Input("the scenario ends before the rush; choose an earlier --rush-at".into()));
        }
        scale(&mut scenario, options.scale, options.rush)?;
        scenario.seed = options.seed.unwrap_or(scenario.seed);
        let real = |ms: u64| Duration::from_secs_f64(ms as f64 / 1e3 / options.speed);
        if real(scenario.length.whole_ms()) > LENGTH_MAX {
            return Err(Error::Input("the drill would last more than 9 hours; raise --speed".into()));
        }
        let (policy, _) = policy::compressed(original_policy, options.speed)?;
        let (always_open, had_hours) = policy::compressed(original_policy, 1.0)?;
        not_played.extend(had_hours.then_some("hours"));
        let setup = |scenario: Scenario| {
            let name = scenario.name.clone();
            Setup::new(scenario, &name, "", "policy", &always_open).map_err(|error| Error::Input(error.to_string()))
        };
        let scenario = peak_plans::playable(&setup(scenario)?, &mut not_played);

        // Without AI agents and returning customers, each request for an agent is a first arrival.
        let mut first = Scenario { ai: Vec::new(), ..scenario.clone() };
        first.demand.iter_mut().for_each(|demand| (demand.redial, demand.repeat) = (None, None));
        let groups = scenario.group.iter().enumerate().flat_map(|(at, group)| std::iter::repeat_n(at, head_count(&group.staffing)));
        let mut shifts: Vec<_> = groups.map(|group| Shift { group, changes: Vec::new() }).collect();
        let (first, mut arrivals, mut open, mut open_max) = (setup(first)?, Vec::new(), 0_u64, 0);
        first.replicate_observed(scenario.seed, 0, &mut first.tallies(), &mut |happened| match happened {
            Happened::Asks { at_ms, demand, .. } => {
                arrivals.push((real(at_ms), demand as usize));
                open += 1;
                open_max = open_max.max(open);
            }
            Happened::HangsUp { .. } | Happened::Ends { .. } => open = open.saturating_sub(1),
            Happened::Opens { at_ms, agent } => shifts[agent as usize].changes.push((real(at_ms), true)),
            Happened::Shuts { at_ms, agent } => shifts[agent as usize].changes.push((real(at_ms), false)),
            _ => {}
        });
        let window = real(scenario.grid.whole_ms());
        let stretch = |from: usize| from..arrivals.partition_point(|(at, _)| *at <= arrivals[from].0 + window);
        let busiest = (0..arrivals.len()).map(stretch).max_by_key(ExactSizeIterator::len);
        let busiest = busiest.ok_or_else(|| Error::Input("no customer arrives at this scale; raise --scale".into()))?;
        let (setup, original_policy) = (setup(scenario)?, original_policy.to_owned());
        let mut script = Self { options, setup, original_policy, policy, not_played, arrivals, shifts, open_max, busiest };
        if !script.keeps_conversations() {
            script.not_played.insert("last_seat_within");
        }
        Ok(script)
    }

    /// The arrival rates and the staffing of the peak, held for `lasts` and multiplied by `factor`.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn held_at_peak(&self, lasts: Duration, factor: f64) -> Result<Self, Error> {
        let mut scenario = self.scenario().clone();
        let window_s = scenario.grid.seconds().min(scenario.length.seconds());
        for (at, demand) in scenario.demand.iter_mut().enumerate() {
            let count = self.arrivals[self.busiest.clone()].iter().filter(|(_, demand)| *demand == at).count();
            demand.arrivals = Some(Arrivals { rate: Rate::per_second(count.max(1) as f64 / window_s), ..Arrivals::default() });
            (demand.patience_profile, demand.handle_profile) = (None, None);
        }
        for (at, group) in scenario.group.iter_mut().enumerate() {
            let is_ready = |shift: &Shift| shift.changes.iter().rfind(|(at, _)| *at <= self.peak()).is_some_and(|last| last.1);
            let ready = self.shifts.iter().filter(|shift| shift.group == at && is_ready(shift)).count();
            group.staffing = Staffing { agents: Some(ready.max(1) as u32), ..Staffing::default() };
            group.shrinkage.clear();
        }
        scenario.ai.iter_mut().for_each(|pool| pool.outage.clear());
        scenario.length = Span::from_seconds((lasts.as_secs_f64() * self.options.speed).ceil()).unwrap_or(scenario.length);
        scenario.grid = scenario.length;
        // The plans that are on at the peak stay on.
        let mut plans = BTreeMap::new();
        for (_, plan, lasts) in peak_plans::switches(self).into_iter().filter(|(at, ..)| *at <= self.peak()) {
            plans.insert(plan, !lasts.is_zero());
        }
        let periods =
            plans.into_iter().filter(|(_, is_on)| *is_on).map(|(plan, _)| PeakPeriod::new(plan, Span::ZERO, scenario.length));
        scenario.peak_periods = periods.collect();
        let mut held = Self::new(scenario, &self.original_policy, Options { scale: factor, rush: 0, ..self.options })?;
        held.options.scale *= self.options.scale;
        held.not_played.clone_from(&self.not_played);
        Ok(held)
    }

    /// The scenario as it is played.
    pub fn scenario(&self) -> &Scenario {
        self.setup.scenario()
    }

    /// First arrivals, of all shards and with the rush.
    pub fn customers(&self) -> usize {
        self.arrivals.len() + self.options.rush
    }

    /// When a customer is first due, and their demand. The rush has the last numbers, and the demands of the busiest interval.
    pub(crate) fn arrival(&self, number: usize) -> (Duration, usize) {
        let Some(page) = number.checked_sub(self.arrivals.len()) else { return self.arrivals[number] };
        (self.options.rush_at.div_f64(self.options.speed), self.arrivals[self.busiest.start + page % self.busiest.len()].1)
    }

    /// How long before the rush one of its customers opens their page.
    pub(crate) fn open_before_rush(&self, number: usize) -> Duration {
        PAGES_IDLE + PAGES_APART * (self.customers() - number) as u32
    }

    /// How long before the start the first page of the rush opens.
    pub fn lead(&self) -> Duration {
        let first = self.arrivals.len();
        if self.options.rush == 0 { Duration::ZERO } else { self.open_before_rush(first).saturating_sub(self.arrival(first).0) }
    }

    /// Whether web customers come back to their conversations. Not if the node would then prefer their last agent, because the
    /// simulator does not.
    pub(crate) fn keeps_conversations(&self) -> bool {
        self.setup.policy().last_seat_within.0 == 0
    }

    /// Agents on the roster.
    pub fn agents(&self) -> usize {
        self.shifts.len()
    }

    /// How long customers arrive.
    pub fn length(&self) -> Duration {
        self.real(self.scenario().length.ms())
    }

    /// The middle of the busiest reporting interval.
    pub fn peak(&self) -> Duration {
        self.arrivals[self.busiest.start.midpoint(self.busiest.end)].0
    }

    /// First arrivals in a real second at the peak.
    pub fn peak_per_s(&self) -> f64 {
        self.busiest.len() as f64 / self.real(self.scenario().grid.ms()).min(self.length()).as_secs_f64()
    }

    /// Scenario milliseconds as real time; an endless span becomes longer than any drill.
    pub(crate) fn real(&self, ms: f64) -> Duration {
        Duration::from_secs_f64((ms / 1e3 / self.options.speed).clamp(0.0, 86_400.0))
    }

    /// Whether this shard plays the agents and the channels other than web chat.
    pub(crate) fn is_first_shard(&self) -> bool {
        self.options.shard.0 == 1
    }

    /// Whether this shard has customers on a channel.
    pub(crate) fn plays(&self, channel: Channel) -> bool {
        channel == Channel::Web || self.is_first_shard() && self.options.mix.share(channel) > 0.0
    }
}

fn head_count(staffing: &Staffing) -> usize {
    let by_interval = || staffing.by_interval.iter().flatten().copied().max();
    staffing.agents.or_else(by_interval).unwrap_or_else(|| staffing.shift.iter().map(|shift| shift.agents).sum()) as usize
}

fn scale(scenario: &mut Scenario, by: f64, rush: usize) -> Result<(), Error> {
    let (length_s, mut contacts) = (scenario.length.seconds(), 0.0);
    for arrivals in scenario.demand.iter().filter_map(|demand| demand.arrivals.as_ref()) {
        let usual = arrivals.rate.map_or(0.0, Rate::in_a_second) * length_s + arrivals.contacts.iter().flatten().sum::<f64>();
        let phases = arrivals.phase.iter().map(|one| one.contacts + usual * (one.factor - 1.0) * one.lasts.seconds() / length_s);
        contacts += usual + phases.sum::<f64>() + f64::from(arrivals.backlog) + arrivals.recorded.iter().flatten().count() as f64;
    }
    if contacts * by + rush as f64 > CONTACTS_MAX {
        return Err(Error::Input("the drill would have more than 5,000,000 customers; lower --scale".into()));
    }
    let whole = |count: u32| (f64::from(count) * by).round() as u32;
    for arrivals in scenario.demand.iter_mut().filter_map(|demand| demand.arrivals.as_mut()) {
        arrivals.rate = arrivals.rate.and_then(|rate| Rate::per_second(rate.in_a_second() * by));
        arrivals.contacts.iter_mut().flatten().for_each(|contacts| *contacts *= by);
        arrivals.phase.iter_mut().for_each(|phase| phase.contacts *= by);
        arrivals.backlog = whole(arrivals.backlog);
        if let Some(recorded) = &mut arrivals.recorded {
            let copies = |(at, n): (Span, u32)| std::iter::repeat_n(at, (whole(n + 1) - whole(n)) as usize);
            *recorded = take(recorded).into_iter().zip(0..).flat_map(copies).collect();
        }
    }
    for Staffing { agents, by_interval, shift, .. } in scenario.group.iter_mut().map(|group| &mut group.staffing) {
        let counts = agents.iter_mut().chain(by_interval.iter_mut().flatten()).chain(shift.iter_mut().map(|one| &mut one.agents));
        counts.filter(|count| **count > 0).for_each(|count| *count = whole(*count).max(1));
    }
    Ok(())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use tidegate_sim::scenario::parse;

    pub fn double_11(scale: f64) -> Result<Script, Error> {
        let scenario = parse("", include_str!("../assets/double-11.toml")).expect("valid");
        let policy = scenario.policy_text.clone().expect("a policy");
        Script::new(scenario, &policy, Options::new(scale, 120.0, "web".parse().expect("a mix")))
    }

    #[test]
    fn a_scaled_night_keeps_its_shape() {
        let script = double_11(0.1).expect("a script");
        // 15,600 orders, 480 priority customers and 1,530 refunds are expected at full scale; a standard deviation here is 42.
        assert!(script.customers().abs_diff(1_761) < 170, "{}", script.customers());
        assert_eq!((script.agents(), script.length()), (17 + 4, Duration::from_secs(120)));
        assert!((60..70).contains(&script.peak().as_secs()), "the peak is in the 20 minutes after midnight: {:?}", script.peak());
        assert!(script.not_played.contains("ai.tokens_per_minute"));

        let held = script.held_at_peak(Duration::from_secs(10), 4.0).expect("a script");
        let ratio = held.customers() as f64 / (10.0 * 4.0 * script.peak_per_s());
        assert!((0.85..1.15).contains(&ratio), "{ratio}");
        assert_eq!(held.agents(), 4 * 21);
    }

    #[test]
    fn too_many_customers_are_refused_before_they_are_simulated() {
        assert!(double_11(1_000.0).expect_err("too many").to_string().contains("lower --scale"));
    }
}
