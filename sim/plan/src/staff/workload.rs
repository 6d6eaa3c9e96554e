//! The checked input: rows for the formulas, and the same contacts as scenarios for the simulator.
//!
//! A [`Block`] is a run of consecutive intervals with contacts. It starts empty, and the agents of its last interval stay until the
//! queue is empty, as they do at closing time.

use super::input::{DURATION_MAX_S, INTERVALS_MAX, SHRINKAGE, is_shrinkage};
use super::{Deferred, Interval, Options, StaffError, deferred, result};
use crate::agents::AgentModel;
use std::collections::BTreeMap;
use std::ops::Range;
use tidegate_core::policy::WholePolicy;
use tidegate_model::Millis;
use tidegate_model::policy::{AsyncQueue, Selection};
use tidegate_sim::calibrate::handle::Lengths;
use tidegate_sim::calibrate::scenario::planned_day;
use tidegate_sim::calibrate::{Calibration, DayNumber};
use tidegate_sim::floor::SetupError;
use tidegate_sim::forecast::ahead::busyness;
use tidegate_sim::scenario::{Channel, Profile, Scenario, Span, Spread, Staffing, parse};

const DAY_S: i64 = 86_400;
const CV_MAX: f64 = 3.0;
/// A scenario lasts at most 24 days, so longer runs are cut at their quietest interval between these two lengths.
const CUT_S: Range<i64> = 7 * DAY_S..21 * DAY_S;

/// The longest warm-up of a block with turns. Together they must fit a scenario.
const LEAD_MAX_S: f64 = 3.0 * DAY_S as f64;
/// The default time that a customer takes to reply.
const REPLY_AFTER_S: f64 = 7_200.0;
/// The demand and the queue of [`ONE_QUEUE`].
const CONTACTS: &str = "contacts";

/// One queue with exponential handle times. The mean is one second, so that the handle profile holds the AHT.
const ONE_QUEUE: &str = r#"
name = "staffing"
length = "1min"
policy_text = '''
name = "one queue"
default_queue = "contacts"
default_class = "all"
skills = ["contacts"]
[[class]]
name = "all"
[[queue]]
name = "contacts"
  [[queue.step]]
  name = "agents"
  requires = { contacts = 1 }
'''
[[demand]]
name = "contacts"
arrivals = { contacts = [1.0], grid = "1min" }
handle = { kind = "exponential", mean = "1s" }
[[group]]
name = "agents"
skills = { contacts = 1 }
staffing = { agents = 1 }
"#;

/// An [`Interval`] with every value settled.
#[derive(Clone, Debug)]
pub(super) struct Row {
    pub queue: String,
    pub start_s: i64,
    pub utc_offset_s: Option<i32>,
    pub interval_s: u32,
    pub offered: f64,
    pub aht_s: f64,
    pub shrinkage: f64,
    pub day_cv: f64,
    pub interval_cv: f64,
}

/// See the module.
pub(super) struct Block {
    pub rows: Range<usize>,
    /// Complete but for its staffing.
    pub scenario: Scenario,
    /// The scenario begins with so many of the block's last intervals, as a warm-up.
    pub lead: usize,
}

/// E-mail conversations of several turns.
#[derive(Clone, Debug)]
pub(super) struct Turns {
    /// Above 1.
    pub mean: f64,
    /// From an answer to the customer's next message.
    pub reply_after: Spread,
}

pub(super) struct Workload {
    /// By queue and time.
    pub rows: Vec<Row>,
    pub blocks: Vec<Block>,
    pub policy: WholePolicy,
    pub patience_s: Option<f64>,
    /// One factor for each chat that an agent may have; `[1.0]` for calls.
    pub slow_down: Vec<f64>,
    pub without_aht: usize,
    pub is_fitted: bool,
    /// The working weeks of the input, where the rows do not show them.
    pub weeks: Option<f64>,
    /// With turns, the rows have the AHT of a whole conversation, and the blocks that of one turn.
    pub turns: Option<Turns>,
    /// The model whose pauses are simulated. The rows' AHT includes its gap, and the blocks' does not.
    pub agents: Option<AgentModel>,
}

impl Row {
    fn checked(interval: &Interval, options: &Options) -> Result<Self, StaffError> {
        let row = Self {
            queue: interval.queue.clone(),
            start_s: interval.start_s,
            utc_offset_s: interval.utc_offset_s,
            interval_s: interval.interval_s,
            offered: interval.offered,
            aht_s: options.aht_s.or(interval.aht_s).unwrap_or(0.0),
            shrinkage: options.shrinkage.or(interval.shrinkage).unwrap_or(0.0),
            day_cv: interval.day_cv,
            interval_cv: interval.interval_cv,
        };
        let checks = [
            ("the start", row.start_s as f64, row.start_s.unsigned_abs() < 1 << 37, "seconds since 1970"),
            ("the length", row.interval_s.into(), (60..=86_400).contains(&row.interval_s), "60 to 86400 seconds"),
            ("the volume", row.offered, (0.0..=1e9).contains(&row.offered), "0 or more contacts"),
            ("the AHT", row.aht_s, (0.0..=DURATION_MAX_S).contains(&row.aht_s), "0 to 604800 seconds"),
            ("shrinkage", row.shrinkage, is_shrinkage(row.shrinkage), SHRINKAGE),
            ("day_cv", row.day_cv, (0.0..=CV_MAX).contains(&row.day_cv), "0 to 3"),
            ("interval_cv", row.interval_cv, (0.0..=CV_MAX).contains(&row.interval_cv), "0 to 3"),
        ];
        match checks.into_iter().find(|(_, _, is_valid, _)| !is_valid) {
            Some((field, found, _, expected)) => Err(StaffError::Value { interval: row.name(), field, found, expected }),
            None => Ok(row),
        }
    }

    pub fn end_s(&self) -> i64 {
        self.start_s + i64::from(self.interval_s)
    }

    pub fn local_s(&self) -> i64 {
        self.start_s.saturating_add(self.utc_offset_s.map_or(0, i64::from))
    }

    pub fn day(&self) -> DayNumber {
        DayNumber(self.local_s().div_euclid(DAY_S))
    }

    /// In ISO 8601.
    pub fn start(&self) -> String {
        let time = self.local_s().rem_euclid(DAY_S);
        let offset = self.utc_offset_s.map_or_else(String::new, |offset| {
            let minutes = offset.unsigned_abs() / 60;
            format!("{}{:02}:{:02}", if offset < 0 { '-' } else { '+' }, minutes / 60, minutes % 60)
        });
        format!("{}T{:02}:{:02}:{:02}{offset}", self.day().date(), time / 3_600, time / 60 % 60, time % 60)
    }

    /// For errors.
    pub fn name(&self) -> String {
        format!("{} {}", self.queue, self.start()).trim_start().to_owned()
    }
}

impl Workload {
    pub fn of_intervals(intervals: &[Interval], options: &Options, agents: Option<&AgentModel>) -> Result<Self, StaffError> {
        if intervals.len() > INTERVALS_MAX {
            return Err(StaffError::TooManyIntervals);
        }
        let mut rows = intervals.iter().map(|interval| Row::checked(interval, options)).collect::<Result<Vec<_>, _>>()?;
        rows.sort_by(|a, b| (&a.queue, a.start_s).cmp(&(&b.queue, b.start_s)));
        check_order(&rows)?;
        let without_aht = rows.chunk_by_mut(|a, b| a.queue == b.queue).map(fill_aht).sum::<Result<_, _>>()?;
        if options.pool {
            rows = pooled(&rows);
            check_order(&rows)?;
        }
        let workload = Self { without_aht, ..Self::of_rows(rows, options)? };
        Ok(match agents {
            Some(agents) => workload.with_agents(agents, options),
            None => workload,
        })
    }

    /// The same contacts, handled as the model says. An AHT among the options includes the gap already.
    fn with_agents(mut self, agents: &AgentModel, options: &Options) -> Self {
        let gap_s = options.aht_s.map_or(0.0, |aht_s| agents.gap_s.min(aht_s / 2.0));
        self.rows.iter_mut().filter(|row| row.offered > 0.0).for_each(|row| row.aht_s += agents.gap_s - gap_s);
        for demand in self.blocks.iter_mut().flat_map(|block| &mut block.scenario.demand) {
            demand.handle = agents.handle(span(1.0));
            demand.wrap_up = agents.wrap_up();
            demand.handle_profile.iter_mut().flat_map(|profile| &mut profile.factors).for_each(|aht_s| *aht_s -= gap_s);
        }
        let mut agents = agents.clone();
        agents.pauses.iter_mut().for_each(|pauses| pauses.unqueued = [(CONTACTS.to_owned(), agents.unqueued)].into());
        Self { agents: Some(agents).filter(|agents| agents.pauses.is_some()), ..self }
    }

    /// The part of the rows' AHT that is simulated as a pause.
    pub fn gap_s(&self) -> f64 {
        self.agents.as_ref().map_or(0.0, |agents| agents.gap_s)
    }

    /// The mean pause beyond that, while a customer waits.
    pub fn pause_s(&self) -> f64 {
        let pauses = self.agents.as_ref().and_then(|agents| agents.pauses.as_ref());
        pauses.map_or(0.0, |pauses| (pauses.mean_s(1) - self.gap_s()).max(0.0))
    }

    /// The same contacts on a clock that stands still while the team is closed.
    pub fn in_opening_hours(self, deferred: &Deferred, options: &Options) -> Result<Self, StaffError> {
        let rows = deferred::open_rows(&self.rows, deferred)?;
        // Without a trace of a contact, an interval would end its block.
        let consecutive = |(row, at): (&Row, i64)| Row {
            start_s: at * i64::from(row.interval_s),
            offered: row.offered.max(1e-9),
            aht_s: row.aht_s.max(1.0),
            ..row.clone()
        };
        // What waited for the opening arrives during its first interval, on average half of it too late.
        let early_s = rows.first().filter(|_| deferred.open.is_some()).map_or(0.0, |row| f64::from(row.interval_s) / 2.0);
        let options = Options { within_s: options.within_s - early_s, ..options.clone() };
        let workload = Self::of_rows(rows.iter().zip(0..).map(consecutive).collect(), &options)?;
        let workload = Self { rows, without_aht: self.without_aht, weeks: Some(result::weeks(&self.rows)), ..workload };
        Ok(workload.with_turns(deferred))
    }

    /// The same contacts as conversations of several turns, in an asynchronous queue.
    fn with_turns(mut self, deferred: &Deferred) -> Self {
        let Some(turns) = deferred.turns.filter(|turns| *turns > 1.0) else { return self };
        let reply_after = Spread::exponential_seconds(deferred.reply_after_s.unwrap_or(REPLY_AFTER_S).max(1.0));
        self.turns = Some(Turns { mean: turns, reply_after });
        let wait = deferred.assignee_wait_s.map(|seconds| Millis((seconds * 1e3) as u64));
        self.policy.queues[0].asynchronous = Some(AsyncQueue { assignee_wait: wait, ..AsyncQueue::default() });
        self.rows.iter_mut().for_each(|row| row.aht_s *= turns);
        self.blocks.iter_mut().for_each(Block::add_lead);
        self
    }

    fn of_rows(rows: Vec<Row>, options: &Options) -> Result<Self, StaffError> {
        let mut template = parse("staffing", ONE_QUEUE).map_err(SetupError::Scenario)?;
        let slow_down = options.factors().unwrap_or_else(|| vec![1.0]);
        apply(&mut template, options, &slow_down);
        let block = |range: Range<usize>| {
            let (mut scenario, own) = (template.clone(), &rows[range.clone()]);
            let grid = span(own[0].interval_s.into());
            let demand = &mut scenario.demand[0];
            let arrivals = demand.arrivals.get_or_insert_default();
            arrivals.contacts = Some(own.iter().map(|row| row.offered).collect());
            let variance = |cv: fn(&Row) -> f64| own.iter().map(|row| cv(row) * cv(row)).sum::<f64>() / own.len() as f64;
            arrivals.busyness = busyness(variance(|row| row.day_cv), variance(|row| row.interval_cv), grid);
            demand.handle_profile = Some(Profile { grid, factors: own.iter().map(|row| row.aht_s).collect() });
            Block::new(scenario, range, grid)
        };
        let blocks = runs(&rows, 0..rows.len()).into_iter().map(block).collect();
        Self::new(rows, blocks, options.patience_s, slow_down)
    }

    pub fn of_calibration(fitted: &Calibration, options: &Options, agents: Option<&AgentModel>) -> Result<Self, StaffError> {
        let agents = agents.filter(|agents| agents.pauses.is_some() && options.deferred.is_none());
        let fitted = &usable(fitted, options)?;
        let fit = FittedPool::new(fitted);
        let slow_down = options.factors().unwrap_or_else(|| fit.slow_down.clone());
        let interval_s = fitted.arrivals.interval_s;
        let grid = span(interval_s.into());
        let last = DayNumber::of_date(&fitted.until).unwrap_or(DayNumber(0));
        let (mut rows, mut blocks) = (Vec::new(), Vec::new());
        for day in (1..=7).map(|later| DayNumber(last.0 + later)) {
            let Some(rates) = fitted.arrivals.rates.iter().find(|rates| rates.weekday == day.weekday()) else { continue };
            let first = rows.len();
            let hour = |i: usize| i * interval_s as usize / 3_600;
            for (i, offered) in rates.mean.iter().enumerate() {
                let by_class = fitted.classes.iter().filter_map(|class| {
                    let rates = class.arrivals.rates.iter().find(|rates| rates.weekday == day.weekday())?;
                    Some((class.name.as_str(), rates.mean[i]))
                });
                let start_s = day.0 * DAY_S + i as i64 * i64::from(interval_s);
                let interval = Interval::new(start_s, interval_s, *offered, Some(fit.aht_s(by_class, hour(i))));
                rows.push(Row::checked(&interval, options)?);
            }
            let mut whole_day = planned_day(day.weekday(), fitted, Staffing::default())?;
            // The gap between two contacts while customers wait is unrecorded wrap-up: it counts towards AHT and occupancy.
            let gap = whole_day.group[0].hidden_idle.take().filter(|_| agents.is_none());
            whole_day.group[0].steps_away.take_if(|_| agents.is_some());
            whole_day.demand.iter_mut().for_each(|demand| demand.wrap_up.clone_from(&gap));
            apply(&mut whole_day, options, &slow_down);
            for range in runs(&rows, first..rows.len()) {
                let (mut scenario, own) = (whole_day.clone(), range.start - first..range.end - first);
                for demand in &mut scenario.demand {
                    let contacts = &mut demand.arrivals.get_or_insert_default().contacts;
                    *contacts = contacts.as_ref().map(|contacts| contacts[own.clone()].to_vec());
                    demand.handle_profile = Some(Profile { grid, factors: own.clone().map(|i| fit.factor(hour(i))).collect() });
                    if let Some(aht_s) = options.aht_s {
                        let aht_s = aht_s - agents.map_or(0.0, |agents| agents.gap_s.min(aht_s / 2.0));
                        (demand.handle, demand.handle_profile, demand.wrap_up) = (Spread::exponential_seconds(aht_s), None, None);
                    }
                }
                blocks.push(Block::new(scenario, range, grid));
            }
        }
        // The hours before opening and after closing are no part of the answer.
        let is_open: Vec<bool> = (0..rows.len()).map(|i| is_within_hours(&rows, i)).collect();
        for block in &mut blocks {
            let closed = is_open[..block.rows.start].iter().filter(|is_open| !**is_open).count();
            block.rows = block.rows.start - closed..block.rows.end - closed;
        }
        let rows = rows.into_iter().zip(is_open).filter_map(|(row, is_open)| is_open.then_some(row)).collect();
        Self::new(rows, blocks, options.patience_s.or(fit.patience_s), slow_down).map(|workload| Self {
            is_fitted: true,
            agents: agents.cloned(),
            ..workload
        })
    }

    fn new(rows: Vec<Row>, blocks: Vec<Block>, patience_s: Option<f64>, slow_down: Vec<f64>) -> Result<Self, StaffError> {
        let text = blocks.first().and_then(|block| block.scenario.policy_text.as_deref()).ok_or(StaffError::NoContacts)?;
        let policy = policy(text, &slow_down)?;
        Ok(Self {
            rows,
            blocks,
            policy,
            patience_s,
            slow_down,
            without_aht: 0,
            is_fitted: false,
            weeks: None,
            turns: None,
            agents: None,
        })
    }
}

impl Block {
    fn new(mut scenario: Scenario, rows: Range<usize>, grid: Span) -> Self {
        (scenario.grid, scenario.length) = (grid, span(grid.seconds() * rows.len() as f64));
        scenario.demand.iter_mut().flat_map(|demand| &mut demand.arrivals).for_each(|arrivals| arrivals.grid = Some(grid));
        Self { rows, scenario, lead: 0 }
    }

    /// The period is taken to repeat, so it begins with the replies to the answers at its end.
    fn add_lead(&mut self) {
        let grid_s = self.scenario.grid.seconds();
        self.lead = self.rows.len().min((LEAD_MAX_S / grid_s) as usize);
        self.scenario.length = span(grid_s * (self.lead + self.rows.len()) as f64);
        let demand = &mut self.scenario.demand[0];
        let contacts = demand.arrivals.as_mut().and_then(|arrivals| arrivals.contacts.as_mut());
        for values in contacts.into_iter().chain(demand.handle_profile.as_mut().map(|profile| &mut profile.factors)) {
            *values = with_lead(values.as_slice(), self.lead);
        }
    }
}

/// The last `lead` values, and then all.
pub(super) fn with_lead<T: Clone>(values: &[T], lead: usize) -> Vec<T> {
    [&values[values.len() - lead..], values].concat()
}

/// What the Erlang formulas can use of a calibration.
pub(crate) struct FittedPool<'a> {
    fitted: &'a Calibration,
    pub patience_s: Option<f64>,
    pub slow_down: Vec<f64>,
}

impl<'a> FittedPool<'a> {
    pub fn new(fitted: &'a Calibration) -> Self {
        let patience = fitted.patience.as_ref().filter(|patience| patience.hang_ups > 0);
        let patience_s = patience.map(|patience| patience.mean_if_exponential_s).filter(|mean| *mean > 0.0);
        let mut slow_down = vec![1.0];
        for level in fitted.slow_down.iter().flat_map(|curve| curve.levels.iter().skip(1)) {
            // The chat formula needs an agent with one more chat to finish no fewer of them.
            let below = slow_down.len() as f64;
            slow_down.push(level.slower.value.max(1.0).min(slow_down[slow_down.len() - 1] * (below + 0.999) / below));
        }
        Self { fitted, patience_s: patience_s.map(|mean| mean.min(DURATION_MAX_S)), slow_down }
    }

    fn factor(&self, hour: usize) -> f64 {
        self.fitted.handle_by_hour.as_ref().and_then(|factors| factors.get(hour).copied()).unwrap_or(1.0)
    }

    /// The AHT of a mix of classes at an hour of the day, including the unrecorded gap after each contact; 0 without contacts.
    pub fn aht_s<'n>(&self, volumes: impl Iterator<Item = (&'n str, f64)>, hour: usize) -> f64 {
        let classes = &self.fitted.classes;
        let mean_s = |name: &str| {
            let own = classes.iter().find(|class| class.name == name).and_then(|class| class.handle.as_ref());
            own.or_else(|| classes.iter().find_map(|class| class.handle.as_ref())).map_or(0.0, |handle| handle.mean_s.value)
        };
        let (work_s, volume) = volumes.fold((0.0, 0.0), |(work_s, all), (name, n)| (work_s + n * mean_s(name), all + n));
        let gap = self.fitted.presence.as_ref().and_then(|presence| presence.hidden_idle.as_ref());
        if volume > 0.0 { work_s / volume * self.factor(hour) + gap.map_or(0.0, |gap| gap.mean_s.value) } else { 0.0 }
    }
}

/// Lets agents take as many contacts at once as there are factors.
pub(crate) fn set_concurrency(scenario: &mut Scenario, slow_down: &[f64]) {
    let channel = (slow_down.len() > 1).then(|| Channel::new("chat", slow_down.to_vec()));
    scenario.demand.iter_mut().for_each(|demand| demand.channel = channel.as_ref().map(|channel| channel.name.clone()));
    scenario.group.iter_mut().for_each(|group| group.units = slow_down.len() as u16);
    scenario.channel = channel.into_iter().collect();
}

/// Reads a policy. Chats go to the agent who has the fewest, as the chat formula assumes.
pub(crate) fn policy(text: &str, slow_down: &[f64]) -> Result<WholePolicy, SetupError> {
    let mut policy = WholePolicy::parse("policy", text).map_err(SetupError::Policy)?;
    if slow_down.len() > 1 {
        policy.selection = Selection::LeastLoaded;
    }
    Ok(policy)
}

pub(crate) fn span(seconds: f64) -> Span {
    Span::from_seconds(seconds).expect("durations are checked, and blocks are cut")
}

/// Whether enough weekdays occur more than once to tell how volumes vary from day to day. With fewer, one unusual day would set
/// the variation of the whole week.
pub fn shows_daily_variation(fitted: &Calibration) -> bool {
    fitted.arrivals.rates.iter().map(|rates| rates.days.saturating_sub(1)).sum::<u64>() >= 4
}

/// The calibration without a variation that rests on too few days, and with the options' AHT if the log has none.
fn usable(fitted: &Calibration, options: &Options) -> Result<Calibration, StaffError> {
    let mut usable = fitted.clone();
    usable.arrivals.busyness.take_if(|_| !shows_daily_variation(fitted));
    if let Some(largest) = usable.classes.first_mut().filter(|_| fitted.classes.iter().all(|class| class.handle.is_none())) {
        let aht_ms = options.aht_s.ok_or_else(|| StaffError::NoHandleTime { queue: largest.name.clone() })? * 1e3;
        // A scenario needs some distribution to start from; the blocks replace it with an exponential one.
        let mut lengths = Lengths::default();
        [0.5, 1.0, 1.5].into_iter().for_each(|factor| lengths.add((aht_ms * factor) as u64 + 1, false));
        largest.handle = lengths.fit();
    }
    Ok(usable)
}

fn apply(scenario: &mut Scenario, options: &Options, slow_down: &[f64]) {
    scenario.within = span(options.within_s);
    if let Some(mean) = options.patience_s {
        scenario.demand.iter_mut().for_each(|demand| demand.patience = Some(Spread::exponential_seconds(mean)));
    }
    set_concurrency(scenario, slow_down);
}

fn check_order(rows: &[Row]) -> Result<(), StaffError> {
    match rows.windows(2).find(|pair| pair[0].queue == pair[1].queue && pair[1].start_s < pair[0].end_s()) {
        Some(pair) => Err(StaffError::Overlap { interval: pair[1].name() }),
        None => Ok(()),
    }
}

/// Gives the queue's average AHT to its intervals that have contacts but no AHT, and counts them.
fn fill_aht(queue: &mut [Row]) -> Result<usize, StaffError> {
    let known = || queue.iter().filter(|row| row.aht_s > 0.0);
    let mean_s = known().map(|row| row.offered * row.aht_s).sum::<f64>() / known().map(|row| row.offered).sum::<f64>();
    let mut filled = 0;
    for row in queue.iter_mut().filter(|row| row.offered > 0.0 && row.aht_s <= 0.0) {
        if !mean_s.is_finite() {
            return Err(StaffError::NoHandleTime { queue: row.queue.clone() });
        }
        (row.aht_s, filled) = (mean_s, filled + 1);
    }
    Ok(filled)
}

/// All queues as one: AHT is averaged by volume, and the rest by workload. So the queues are taken to be busy at the same times.
fn pooled(rows: &[Row]) -> Vec<Row> {
    let mut pooled: BTreeMap<(i64, u32), Row> = BTreeMap::new();
    for row in rows {
        let empty = || Row { queue: String::new(), offered: 0.0, ..row.clone() };
        let all = pooled.entry((row.start_s, row.interval_s)).or_insert_with(empty);
        let (before_s, more_s) = (all.offered * all.aht_s, row.offered * row.aht_s);
        if more_s > 0.0 {
            all.offered += row.offered;
            all.aht_s = (before_s + more_s) / all.offered;
            let mean = |before: f64, more: f64| (before * before_s + more * more_s) / (before_s + more_s);
            all.shrinkage = mean(all.shrinkage, row.shrinkage);
            (all.day_cv, all.interval_cv) = (mean(all.day_cv, row.day_cv), mean(all.interval_cv, row.interval_cv));
        }
    }
    pooled.into_values().collect()
}

/// Whether the day has contacts both at or before this interval and at or after it.
fn is_within_hours(rows: &[Row], i: usize) -> bool {
    let same_day = |row: &&Row| row.day() == rows[i].day();
    let has_contacts = |row: &Row| row.offered > 0.0;
    rows[..=i].iter().rev().take_while(same_day).any(has_contacts) && rows[i..].iter().take_while(same_day).any(has_contacts)
}

/// The runs of consecutive, equally long intervals of one queue that have contacts.
fn runs(rows: &[Row], within: Range<usize>) -> Vec<Range<usize>> {
    let follows = |a: &Row, b: &Row| {
        a.queue == b.queue && a.end_s() == b.start_s && a.interval_s == b.interval_s && a.offered > 0.0 && b.offered > 0.0
    };
    let (mut runs, mut from) = (Vec::new(), within.start);
    for run in rows[within].chunk_by(follows) {
        let until = from + run.len();
        let count = |seconds: i64| (seconds / i64::from(run[0].interval_s)) as usize;
        while until - from > count(CUT_S.end) {
            let candidates = from + count(CUT_S.start)..from + count(CUT_S.end);
            let cut = candidates.min_by(|a, b| rows[*a].offered.total_cmp(&rows[*b].offered)).unwrap_or(until);
            runs.push(from..cut);
            from = cut;
        }
        if run[0].offered > 0.0 {
            runs.push(from..until);
        }
        from = until;
    }
    runs
}
