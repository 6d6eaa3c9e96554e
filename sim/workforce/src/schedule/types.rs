//! A week's [`Schedule`] and its [`Shift`]s. Every time is an instant; a shift belongs to the week in which it starts.

use super::settings::Settings;
use crate::centre::PersonId;
use crate::forecast::{Demand, Targets};
use crate::time::{Day, HOUR_MS, MINUTE_MS};
use jiff::tz::TimeZone;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use utoipa::ToSchema;

pub(super) const WEEK_DAYS: i32 = 7;
pub(super) const SHIFT_MAX_MS: i64 = 24 * HOUR_MS;

/// Why somebody on shift is off the queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = WorkforceActivityKind)]
pub(crate) enum ActivityKind {
    Break,
    Meal,
    Training,
    Meeting,
    Leave,
    Other,
}

/// A part of a shift that is spent off the queues.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceActivity)]
pub(crate) struct Activity {
    pub kind: ActivityKind,
    pub start_ms: i64,
    pub end_ms: i64,
    pub is_paid: bool,
}

/// One person's shift. It starts and ends with work on the queues.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[schema(as = WorkforceShift)]
pub(crate) struct Shift {
    /// Unique in its week. It stays through edits, solving and publishing.
    pub id: u32,
    pub person: PersonId,
    pub shift_type: String,
    pub start_ms: i64,
    pub end_ms: i64,
    /// In order.
    pub activities: Vec<Activity>,
    /// Whether solving the week again keeps it.
    pub is_locked: bool,
}

/// Somebody who can be given shifts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Member {
    pub id: PersonId,
    pub name: String,
    pub skills: BTreeMap<String, u8>,
    pub units: u16,
    pub cost_ms: i64,
    /// Removed or disabled since they were given shifts.
    pub is_gone: bool,
}

/// Approved time off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Leave {
    pub person: PersonId,
    pub from_ms: i64,
    pub until_ms: i64,
    /// The request that asked for it; empty if a planner entered it.
    pub request: String,
}

/// How one queue of the forecast is simulated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Route {
    /// Its name in the policy.
    pub queue: String,
    pub weight: u16,
    pub within_s: f64,
    pub service_level: f64,
    /// Whether its customers wait for as long as it takes, as with e-mail.
    pub can_wait: bool,
}

/// People who share no work with the others.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Pool {
    /// Each set of skills that they have.
    pub skills: BTreeSet<BTreeMap<String, u8>>,
    /// By interval.
    pub required: Vec<f64>,
}

/// Scheduled queue time that is lost without being planned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Losses {
    /// The share of shifts that are not worked.
    pub absence: f64,
    /// The share of the rest that is spent in pauses.
    pub pauses: f64,
    pub pause_mean_s: f64,
    pub is_measured: bool,
}

/// A week's draft, or its published version, with the forecast and the policy that it was made for.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Schedule {
    /// Its first day, which is also its id.
    pub week: Day,
    pub zone: String,
    /// How often the week has been published.
    pub version: u32,
    /// When the published version last changed.
    pub published_ms: Option<i64>,
    /// When it was first published. Agents could not follow it before.
    #[serde(default)]
    pub first_published_ms: Option<i64>,
    pub people: Vec<Member>,
    pub shifts: Vec<Shift>,
    pub next_id: u32,
    /// The id of the forecast, which may have been deleted since.
    pub forecast: String,
    pub demand: Demand,
    /// One for each queue of `demand`.
    pub routes: Vec<Route>,
    /// The forecast's queues that nobody can serve.
    pub left_out: Vec<String>,
    pub targets: Targets,
    /// Whether the target applies to all queues together.
    pub is_pooled: bool,
    pub losses: Losses,
    /// Agents needed on the queues, by interval of `demand`.
    pub required: Vec<f64>,
    /// The parts of `required`, if there are people who cannot help each other.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pools: Vec<Pool>,
    /// The routing policy's text.
    pub policy: String,
    /// Without named people: the kinds of agent of which the solver makes as many as it needs.
    pub numbered: Vec<Member>,
    /// The arguments of the command that solved the week.
    pub solved_with: Vec<String>,
    /// The key of that command's files.
    pub inputs: String,
    /// The days that people have off because a colleague took their shift.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub given_away: BTreeSet<(PersonId, Day)>,
    /// In a draft: the days on which a change of the published week has replaced the planner's own.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub overruled: BTreeSet<(PersonId, Day)>,

    // Filled on loading.
    #[serde(skip)]
    pub revision: u64,
    #[serde(skip)]
    pub is_draft: bool,
    #[serde(skip)]
    pub now_ms: i64,
    /// Whether the active policy lacks one of the queues, so that the stored policy and skills are used.
    #[serde(skip)]
    pub is_policy_outdated: bool,
    #[serde(skip)]
    pub leave: Vec<Leave>,
    #[serde(skip)]
    pub settings: Settings,
    /// The shifts of the seven days before and after.
    #[serde(skip)]
    pub neighbours: Vec<Shift>,
}

impl Shift {
    /// The times on the queues, in order.
    pub(crate) fn on_queue(&self) -> Vec<(i64, i64)> {
        let starts = std::iter::once(self.start_ms).chain(self.activities.iter().map(|activity| activity.end_ms));
        let ends = self.activities.iter().map(|activity| activity.start_ms).chain([self.end_ms]);
        starts.zip(ends).filter(|(from, until)| from < until).collect()
    }

    pub(crate) fn paid_ms(&self) -> i64 {
        let unpaid = self.activities.iter().filter(|activity| !activity.is_paid);
        self.end_ms - self.start_ms - unpaid.map(|activity| activity.end_ms - activity.start_ms).sum::<i64>()
    }

    pub(crate) fn overlaps(&self, from_ms: i64, until_ms: i64) -> bool {
        self.start_ms < until_ms && from_ms < self.end_ms
    }

    /// Whether an agent would see no difference.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        (self.start_ms, self.end_ms, &self.shift_type, &self.activities)
            == (other.start_ms, other.end_ms, &other.shift_type, &other.activities)
    }

    /// What remains of it beside its person's leave: an end is trimmed, and leave in the middle becomes an activity.
    pub(super) fn without(&self, leave: &[Leave]) -> Option<Self> {
        let mut shift = self.clone();
        for leave in leave.iter().filter(|leave| leave.person == self.person && self.overlaps(leave.from_ms, leave.until_ms)) {
            let before =
                shift.activities.iter().map(|activity| Activity { end_ms: activity.end_ms.min(leave.from_ms), ..*activity });
            let after =
                shift.activities.iter().map(|activity| Activity { start_ms: activity.start_ms.max(leave.until_ms), ..*activity });
            let (start_ms, end_ms) = (leave.from_ms.max(shift.start_ms), leave.until_ms.min(shift.end_ms));
            let off = Activity { kind: ActivityKind::Leave, start_ms, end_ms, is_paid: false };
            shift.activities = before.chain([off]).chain(after).filter(|activity| activity.start_ms < activity.end_ms).collect();
            let work = shift.on_queue();
            shift.trim(work.first()?.0, work.last()?.1);
        }
        Some(shift)
    }

    /// Sets its start and end, and drops the activities that do not lie between them.
    pub(super) fn trim(&mut self, start_ms: i64, end_ms: i64) {
        (self.start_ms, self.end_ms) = (start_ms, end_ms);
        self.activities.retain(|activity| start_ms < activity.start_ms && activity.end_ms < end_ms);
    }
}

impl Losses {
    /// The share of scheduled queue time that is worked.
    pub(crate) fn presence(self) -> f64 {
        (1.0 - self.absence) * (1.0 - self.pauses)
    }
}

impl Schedule {
    pub(crate) fn time_zone(&self) -> TimeZone {
        zone_named(&self.zone)
    }

    pub(crate) fn start_ms(&self) -> i64 {
        self.demand.start_ms
    }

    pub(crate) fn end_ms(&self) -> i64 {
        self.week.plus(WEEK_DAYS).start_ms(&self.time_zone())
    }

    /// A person's skills as people know them. In `tidegate planner` these are the names of their queues.
    pub(crate) fn skill_names(&self, member: &Member, is_node: bool) -> Vec<String> {
        let queues = self.demand.queues.iter().zip(&self.routes).filter(|(_, route)| member.skills.contains_key(&route.queue));
        if is_node { member.skills.keys().cloned().collect() } else { queues.map(|(of, _)| of.name.clone()).collect() }
    }

    /// The service level target and its threshold: those that all queues have, or else the saved ones.
    pub(crate) fn target(&self) -> (f64, f64) {
        let mut own = self.routes.iter().map(|route| (route.service_level, route.within_s));
        let first = own.next().filter(|first| own.all(|other| other == *first));
        first.unwrap_or((self.targets.service_level, self.targets.within_s))
    }

    /// Whether it was published and is over.
    pub(super) fn is_history(&self) -> bool {
        self.version > 0 && self.end_ms() <= self.now_ms
    }

    pub(super) fn interval_ms(&self) -> i64 {
        i64::from(self.demand.interval_s) * 1_000
    }

    pub(super) fn intervals(&self) -> usize {
        self.demand.queues.first().map_or(0, |queue| queue.offered.len())
    }

    pub(super) fn days(&self) -> impl Iterator<Item = Day> {
        (0..WEEK_DAYS).map(|day| self.week.plus(day))
    }

    pub(crate) fn member(&self, id: &PersonId) -> Option<&Member> {
        self.people.iter().find(|member| member.id == *id)
    }

    pub(crate) fn shift(&self, id: u32) -> Option<&Shift> {
        self.shifts.iter().find(|shift| shift.id == id)
    }

    pub(crate) fn shift_mut(&mut self, id: u32) -> Option<&mut Shift> {
        self.shifts.iter_mut().find(|shift| shift.id == id)
    }

    /// Adds a shift under a new id, and returns that.
    pub(crate) fn add(&mut self, shift: Shift) -> u32 {
        let id = self.next_id;
        self.next_id += 1;
        self.shifts.push(Shift { id, ..shift });
        id
    }

    /// The shifts as they will be worked, with those of the week before that reach into this one.
    pub(crate) fn worked(&self) -> Vec<Shift> {
        let (from_ms, until_ms) = (self.start_ms(), self.end_ms());
        self.worked_around().into_iter().filter(|shift| shift.overlaps(from_ms, until_ms)).collect()
    }

    /// The same for all shifts of this week and its neighbours.
    pub(super) fn worked_around(&self) -> Vec<Shift> {
        self.neighbours.iter().chain(&self.shifts).filter_map(|shift| self.as_worked(shift)).collect()
    }

    /// A shift less leave and, if its person is gone, less what is still to come.
    pub(super) fn as_worked(&self, shift: &Shift) -> Option<Shift> {
        let is_gone = self.people.iter().any(|member| member.is_gone && member.id == shift.person);
        let worked = shift.without(&self.leave)?;
        if !is_gone {
            return Some(worked);
        }
        let from_ms = self.now_ms.max(worked.start_ms) / MINUTE_MS * MINUTE_MS;
        worked.without(&[Leave { person: worked.person.clone(), from_ms, until_ms: i64::MAX, request: String::new() }])
    }
}

/// A stored zone, which was checked before it was stored.
pub(super) fn zone_named(name: &str) -> TimeZone {
    tidegate_sim::calendar::zone(name).unwrap_or(TimeZone::UTC)
}

pub(super) fn hours(ms: i64) -> f64 {
    ms as f64 / HOUR_MS as f64
}
