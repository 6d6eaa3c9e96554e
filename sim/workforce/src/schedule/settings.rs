//! What a planner sets once for all weeks: shift types, working-time rules and people's terms. Times are on the wall clock.

use super::clock::{DAY_MIN, TimeOfDay};
use super::types::ActivityKind;
use crate::centre::PersonId;
use crate::context::Context;
use crate::error::{Error, Result, check_name, text};
use crate::time::Day;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::RangeInclusive;
use tidegate_handler::Stored;
use tidegate_model::limits::NAME_BYTES_MAX;
use tidegate_sim::scenario::{BREAKS_MAX, KINDS_MAX};
use utoipa::ToSchema;

/// There is one record.
pub(super) const KEY: &str = "settings";
const TERMS_MAX: usize = 5_000;
/// The longest list in one person's terms.
const LIST_MAX: usize = 52;
/// Shift types count in these steps, which bounds the solver's grid.
const STEP_MIN: u32 = 5;

/// Shift types, working-time rules and people's terms.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceScheduleSettings)]
pub(crate) struct Settings {
    pub shift_types: Vec<ShiftType>,
    pub rules: Rules,
    pub people: Vec<Terms>,
}

/// A kind of shift that may be worked on any day. Minutes are multiples of 5.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceShiftType)]
pub(crate) struct ShiftType {
    pub name: String,
    /// The earliest start.
    pub earliest: TimeOfDay,
    /// The latest start; past midnight if it is before the earliest.
    pub latest: TimeOfDay,
    /// The step between starts.
    pub every_min: u32,
    /// The length, including breaks.
    pub length_min: u32,
    /// The most people who may start it in a day.
    pub agents_max: Option<u32>,
    /// In order.
    pub breaks: Vec<BreakWindow>,
}

/// A break that starts between two times after the start of its shift.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceBreakWindow)]
pub(crate) struct BreakWindow {
    /// `break` or `meal`.
    pub kind: ActivityKind,
    pub earliest_min: u32,
    pub latest_min: u32,
    pub length_min: u32,
    pub is_paid: bool,
}

/// Working-time rules for everybody.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceRules)]
pub(crate) struct Rules {
    /// The least time between two shifts.
    pub rest_hours: f64,
    /// The most working days in a week. Below 7, nobody works more than six days in a row.
    pub shifts_a_week: u8,
    /// Whether a person starts at the same time through a week.
    pub same_start: bool,
    /// Whether everybody gets two days off in a row each week.
    pub days_off_together: bool,
    /// The share of shifts lost to unplanned absence. Null: the measured one, or else what Staffing's shrinkage has beside breaks.
    pub absence: Option<f64>,
}

/// One person's contract, availability and wishes. Weekdays count from 0, Monday.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceTerms)]
pub(crate) struct Terms {
    /// On a node, an agent's id. Otherwise 1 to 64 letters, digits and `._-`.
    pub person: PersonId,
    /// A node uses the agent's own name.
    pub name: String,
    /// Whether solving gives them shifts.
    pub is_scheduled: bool,
    /// The queues that they serve; empty for all. A node uses the agent's skills.
    #[serde(default)]
    pub queues: Vec<String>,
    /// The fewest paid hours a week.
    pub min_hours: Option<f64>,
    /// The most paid hours a week.
    pub max_hours: Option<f64>,
    /// A shift must lie within one of these; empty for any time.
    #[serde(default)]
    pub availability: Vec<Availability>,
    /// Leave that a planner has entered, in addition to approved requests.
    #[serde(default)]
    pub leave: Vec<LeaveDays>,
    #[serde(default)]
    pub preferred_shift_types: Vec<String>,
    #[serde(default)]
    pub preferred_days_off: Vec<u8>,
    pub rotation: Option<Rotation>,
}

/// Days on which a shift may start, and the hours within which it must lie.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceAvailability)]
pub(crate) struct Availability {
    pub weekdays: Vec<u8>,
    /// Null for the start of the day.
    pub from: Option<TimeOfDay>,
    /// Null for the end of the day; on the next day if it is before `from`.
    pub until: Option<TimeOfDay>,
}

/// Whole days of leave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceLeaveDays)]
pub(crate) struct LeaveDays {
    pub first: Day,
    pub last: Day,
}

/// Shift types that are worked for one week each, in turn.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WorkforceRotation)]
pub(crate) struct Rotation {
    pub shift_types: Vec<String>,
    /// Any day of a week that has the first of them.
    pub from: Day,
}

impl Stored for Settings {
    const KIND: &'static str = "schedule-settings";
    const COUNT_MAX: usize = 1;
}

impl Default for Rules {
    fn default() -> Self {
        Self { rest_hours: 11.0, shifts_a_week: 5, same_start: true, days_off_together: true, absence: None }
    }
}

impl Settings {
    /// The tenant's settings and their revision. Until they are saved there is one full-time shift that may start at any time.
    pub(super) fn load(cx: &Context) -> Result<(Self, u64)> {
        if let Some(stored) = cx.store.get::<Self>(KEY)? {
            return Ok((stored.value, stored.revision));
        }
        let window = |kind, earliest_min: u32, length_min| BreakWindow {
            kind,
            earliest_min,
            latest_min: earliest_min + 2 * length_min + 30,
            length_min,
            is_paid: kind == ActivityKind::Break,
        };
        let full_time = ShiftType {
            name: cx.say(text!("Full time", "全日班")),
            earliest: TimeOfDay(0),
            latest: TimeOfDay(DAY_MIN - 30),
            every_min: 30,
            length_min: 510,
            agents_max: None,
            breaks: vec![
                window(ActivityKind::Break, 90, 15),
                window(ActivityKind::Meal, 210, 30),
                window(ActivityKind::Break, 375, 15),
            ],
        };
        Ok((Self { shift_types: vec![full_time], ..Self::default() }, 0))
    }

    pub(crate) fn shift_type(&self, name: &str) -> Option<&ShiftType> {
        self.shift_types.iter().find(|kind| kind.name == name)
    }

    pub(crate) fn terms(&self, person: &PersonId) -> Option<&Terms> {
        self.people.iter().find(|terms| terms.person == *person)
    }

    /// Finds the first mistake. `at` is where the settings are in the request.
    pub(super) fn check(&self, at: &str) -> Result<()> {
        count(format!("{at}/shift_types"), self.shift_types.len(), 1..=KINDS_MAX)?;
        let mut names = BTreeSet::new();
        for (i, kind) in self.shift_types.iter().enumerate() {
            kind.check(&format!("{at}/shift_types/{i}"))?;
            if !names.insert(&kind.name) {
                let text = text!("Another shift type has this name.", "已有同名的班次类型。");
                return Err(Error::invalid(format!("{at}/shift_types/{i}/name"), text));
            }
        }
        self.rules.check(&format!("{at}/rules"))?;
        count(format!("{at}/people"), self.people.len(), 0..=TERMS_MAX)?;
        let mut ids = BTreeSet::new();
        for (i, terms) in self.people.iter().enumerate() {
            terms.check(&format!("{at}/people/{i}"), self)?;
            if !ids.insert(&terms.person) {
                let text = text!("This person is listed twice.", "此人重复出现。");
                return Err(Error::invalid(format!("{at}/people/{i}/person"), text));
            }
        }
        Ok(())
    }
}

impl ShiftType {
    /// Its possible starts.
    pub(super) fn starts(&self) -> impl Iterator<Item = TimeOfDay> {
        let later = (0..=self.earliest.until(self.latest)).step_by(self.every_min as usize);
        later.map(|later| TimeOfDay((self.earliest.0 + later) % DAY_MIN))
    }

    fn check(&self, at: &str) -> Result<()> {
        check_name(&format!("{at}/name"), &self.name, NAME_BYTES_MAX)?;
        if self.name.len() > NAME_BYTES_MAX {
            let text = text!("A name has at most {NAME_BYTES_MAX} bytes.", "名称最长 {NAME_BYTES_MAX} 字节（一个汉字占 3 字节）。");
            return Err(Error::invalid(format!("{at}/name"), text));
        }
        for (field, time) in [("earliest", self.earliest), ("latest", self.latest)] {
            if !time.0.is_multiple_of(STEP_MIN) {
                let text = text!("Enter a time in steps of {STEP_MIN} minutes.", "请输入以 {STEP_MIN} 分钟为单位的时间。");
                return Err(Error::invalid(format!("{at}/{field}"), text));
            }
        }
        minutes(format!("{at}/every_min"), self.every_min, STEP_MIN..=DAY_MIN)?;
        minutes(format!("{at}/length_min"), self.length_min, 30..=20 * 60)?;
        self.agents_max.map_or(Ok(()), |most| within(format!("{at}/agents_max"), most, 1..=100_000))?;
        count(format!("{at}/breaks"), self.breaks.len(), 0..=BREAKS_MAX)?;
        let mut free_from = STEP_MIN;
        for (i, window) in self.breaks.iter().enumerate() {
            let at = format!("{at}/breaks/{i}");
            if !matches!(window.kind, ActivityKind::Break | ActivityKind::Meal) {
                return Err(Error::invalid(format!("{at}/kind"), text!("Choose a break or a meal.", "请选择小休或用餐。")));
            }
            minutes(format!("{at}/length_min"), window.length_min, STEP_MIN..=self.length_min - 2 * STEP_MIN)?;
            let last = self.length_min - window.length_min - STEP_MIN;
            if free_from > last {
                let text =
                    text!("The shift has no room for this break after the one before.", "前一次休息之后，班次内已排不下这次休息。");
                return Err(Error::invalid(format!("{at}/earliest_min"), text));
            }
            minutes(format!("{at}/earliest_min"), window.earliest_min, free_from..=last)?;
            minutes(format!("{at}/latest_min"), window.latest_min, window.earliest_min..=last)?;
            free_from = window.latest_min + window.length_min;
        }
        Ok(())
    }
}

impl Rules {
    fn check(&self, at: &str) -> Result<()> {
        within(format!("{at}/rest_hours"), self.rest_hours, 0.0..=48.0)?;
        within(format!("{at}/shifts_a_week"), self.shifts_a_week, 1..=7)?;
        self.absence.map_or(Ok(()), |share| within(format!("{at}/absence"), share, 0.0..=0.9))
    }
}

impl Terms {
    /// The terms of somebody for whom nothing has been entered.
    pub(super) fn new(person: PersonId, name: String) -> Self {
        Self {
            person,
            name,
            is_scheduled: true,
            queues: Vec::new(),
            min_hours: None,
            max_hours: None,
            availability: Vec::new(),
            leave: Vec::new(),
            preferred_shift_types: Vec::new(),
            preferred_days_off: Vec::new(),
            rotation: None,
        }
    }

    fn check(&self, at: &str, settings: &Settings) -> Result<()> {
        let id = &self.person.0;
        if !(1..=64).contains(&id.len()) || !id.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._-".contains(&byte)) {
            let text = text!("An id has 1 to 64 letters, digits and ._-", "标识须由 1 到 64 个字母、数字或 ._- 组成");
            return Err(Error::invalid(format!("{at}/person"), text));
        }
        check_name(&format!("{at}/name"), &self.name, 256)?;
        count(format!("{at}/queues"), self.queues.len(), 0..=LIST_MAX)?;
        if let Some(i) = self.queues.iter().position(|queue| queue.len() > 1_024) {
            return Err(Error::invalid(format!("{at}/queues/{i}"), text!("This name is too long.", "名称过长。")));
        }
        let most = self.max_hours.unwrap_or(168.0);
        within(format!("{at}/max_hours"), most, 0.0..=168.0)?;
        let least = self.min_hours.unwrap_or(0.0);
        within(format!("{at}/min_hours"), least, 0.0..=168.0)?;
        if least > most {
            let text =
                text!("The least hours cannot be above the most hours, {most}.", "最少工时不能高于最多工时（{most} 小时）。");
            return Err(Error::invalid(format!("{at}/min_hours"), text));
        }
        count(format!("{at}/availability"), self.availability.len(), 0..=LIST_MAX)?;
        for (i, window) in self.availability.iter().enumerate() {
            weekdays(format!("{at}/availability/{i}/weekdays"), &window.weekdays, 1)?;
        }
        weekdays(format!("{at}/preferred_days_off"), &self.preferred_days_off, 0)?;
        count(format!("{at}/leave"), self.leave.len(), 0..=LIST_MAX)?;
        if let Some(i) = self.leave.iter().position(|leave| leave.last < leave.first) {
            let text = text!("The last day is before the first.", "结束日期早于开始日期。");
            return Err(Error::invalid(format!("{at}/leave/{i}/last"), text));
        }
        let rotation = self.rotation.as_ref().map(|rotation| ("rotation/shift_types", &rotation.shift_types, 1));
        for (field, names, least) in rotation.into_iter().chain([("preferred_shift_types", &self.preferred_shift_types, 0)]) {
            count(format!("{at}/{field}"), names.len(), least..=LIST_MAX)?;
            if let Some(i) = names.iter().position(|name| settings.shift_type(name).is_none()) {
                let (person, name) = (&self.name, names[i].chars().take(NAME_BYTES_MAX).collect::<String>());
                let text = text!(
                    "The terms of {person} name the shift type “{name}”, which does not exist.",
                    "{person} 的排班条件用到了不存在的班次类型“{name}”。"
                );
                return Err(Error::invalid(format!("{at}/{field}/{i}"), text));
            }
        }
        Ok(())
    }
}

fn within<T: PartialOrd + Display>(field: String, value: T, range: RangeInclusive<T>) -> Result<()> {
    let (least, most) = (range.start(), range.end());
    let text = || text!("Enter a number from {least} to {most}.", "请输入 {least} 到 {most} 之间的数。");
    if range.contains(&value) { Ok(()) } else { Err(Error::invalid(field, text())) }
}

fn minutes(field: String, value: u32, range: RangeInclusive<u32>) -> Result<()> {
    let (least, most) = (range.start(), range.end());
    let text = || {
        text!("Enter {least} to {most} minutes, in steps of {STEP_MIN}.", "请输入 {least} 到 {most} 分钟，且为 {STEP_MIN} 的倍数。")
    };
    if range.contains(&value) && value.is_multiple_of(STEP_MIN) { Ok(()) } else { Err(Error::invalid(field, text())) }
}

pub(super) fn count(field: String, found: usize, range: RangeInclusive<usize>) -> Result<()> {
    let (least, most) = (range.start(), range.end());
    let text = || text!("This list must have {least} to {most} entries.", "此列表须有 {least} 到 {most} 项。");
    if range.contains(&found) { Ok(()) } else { Err(Error::invalid(field, text())) }
}

fn weekdays(field: String, days: &[u8], least: usize) -> Result<()> {
    count(field.clone(), days.len(), least..=7)?;
    days.iter().enumerate().try_for_each(|(i, day)| within(format!("{field}/{i}"), *day, 0..=6))
}
