//! The rules that given shifts break. It checks a planner's edits, other tools' rosters, and the search's own result.

use super::period::{Agent, Bar, DAY, Period};
use super::terms::{Assignment, Rostering};
use crate::shifts::{clock, minutes};
use crate::solve::{Options, SolveError};
use std::collections::BTreeSet;
use tidegate_sim::scenario::Scenario;

/// A rule that a person's shifts break.
#[derive(Clone, Debug, PartialEq)]
pub struct Violation {
    /// The name.
    pub person: String,
    /// The start of the shift, or of the week for a weekly rule, in elapsed minutes after the scenario's start.
    pub at_min: i64,
    /// The rule.
    pub rule: Broken,
}

/// A broken rule.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Broken {
    /// The shift touches a day of leave.
    Leave,
    /// It lies outside the person's availability.
    Unavailable,
    /// It starts on a fixed day off.
    DayOff,
    /// The person may not work its type.
    ShiftType,
    /// The rotation has something else that week.
    Rotation,
    /// It overlaps another.
    Overlap,
    /// It is too close to another.
    Rest {
        /// The rest between them.
        minutes: u64,
        /// The minimum.
        least: u64,
    },
    /// Too many working days in seven.
    SevenDays {
        /// The limit.
        most: usize,
    },
    /// Too many working days in the week.
    MaxDays {
        /// The limit.
        most: usize,
    },
    /// Too many hours in the week.
    MaxHours {
        /// The week's hours.
        hours: f64,
        /// The limit.
        most: f64,
    },
    /// Too few hours in the week.
    MinHours {
        /// The week's hours.
        hours: f64,
        /// The minimum, less leave.
        least: f64,
    },
    /// The week's start times differ too much.
    SameStart,
    /// The week has no two consecutive days off.
    DaysOffTogether,
}

impl Broken {
    /// A name for programs.
    pub fn slug(&self) -> &'static str {
        match self {
            Self::Leave => "leave",
            Self::Unavailable => "unavailable",
            Self::DayOff => "day_off",
            Self::ShiftType => "shift_type",
            Self::Rotation => "rotation",
            Self::Overlap => "overlap",
            Self::Rest { .. } => "rest",
            Self::SevenDays { .. } => "seven_days",
            Self::MaxDays { .. } => "max_days",
            Self::MaxHours { .. } => "max_hours",
            Self::MinHours { .. } => "min_hours",
            Self::SameStart => "same_start",
            Self::DaysOffTogether => "days_off_together",
        }
    }

    /// Whether it concerns a week and not one shift.
    pub fn is_weekly(&self) -> bool {
        matches!(
            self,
            Self::MaxDays { .. } | Self::MaxHours { .. } | Self::MinHours { .. } | Self::SameStart | Self::DaysOffTogether
        )
    }

    /// What is wrong, in English and Chinese.
    pub fn words(&self) -> [String; 2] {
        let plain = |english: &str, chinese: &str| [english.to_owned(), chinese.to_owned()];
        let rounded = |hours: f64| (100.0 * hours).round() / 100.0;
        match *self {
            Self::Leave => plain("the shift is during leave", "班次在休假期间"),
            Self::Unavailable => plain("the shift is outside the agent's availability", "班次不在可排时间内"),
            Self::DayOff => plain("the shift is on a fixed day off", "班次排在固定休息日"),
            Self::ShiftType => plain("the agent may not work this shift type", "该坐席不能排此班次类型"),
            Self::Rotation => plain("the shift does not follow the rotation", "班次不符合轮班顺序"),
            Self::Overlap => plain("the shift overlaps another", "班次与另一班次重叠"),
            Self::Rest { minutes, least } => {
                let [rest, least] = [minutes, least].map(|minutes| rounded(minutes as f64 / 60.0));
                [
                    format!("{rest} hours of rest between shifts; the minimum is {least}"),
                    format!("两班之间仅休息 {rest} 小时，至少应为 {least} 小时"),
                ]
            }
            Self::SevenDays { most } => {
                [format!("more than {most} working days in seven"), format!("连续七天内工作超过 {most} 天")]
            }
            Self::MaxDays { most } => [format!("more than {most} working days in the week"), format!("本周工作超过 {most} 天")],
            Self::MaxHours { hours, most } => {
                let (hours, most) = (rounded(hours), rounded(most));
                [format!("{hours} hours in the week; the maximum is {most}"), format!("本周工时 {hours} 小时，最多为 {most} 小时")]
            }
            Self::MinHours { hours, least } => {
                let (hours, least) = (rounded(hours), rounded(least));
                [
                    format!("{hours} hours in the week; the minimum is {least}"),
                    format!("本周工时 {hours} 小时，至少应为 {least} 小时"),
                ]
            }
            Self::SameStart => plain("the week's shifts start at different times", "本周各班次的上班时间不一致"),
            Self::DaysOffTogether => plain("the week has no two consecutive days off", "本周没有连续两天休息"),
        }
    }
}

impl Violation {
    /// The person, the time and what is wrong, in English.
    pub fn sentence(&self, scenario: &Scenario) -> String {
        let [words, _] = self.rule.words();
        let week = if self.rule.is_weekly() { "week from " } else { "" };
        format!("{}, {week}{}: {words}", self.person, clock(scenario, self.at_min.max(0) as u64))
    }
}

/// The rules that these shifts break within the scenario's period. Shifts outside it count for rest and for days in a row.
///
/// # Errors
/// Options or patterns that do not fit the scenario.
pub fn violations(
    scenario: &Scenario,
    options: &Options,
    rostering: &Rostering,
    shifts: &[Assignment],
) -> Result<Vec<Violation>, SolveError> {
    Ok(Period::new(&options.apply(scenario)?, options, rostering)?.violations(shifts))
}

/// By group: the hours of the shifts that start in the scenario's period, as people's hours are counted.
///
/// # Errors
/// Options or patterns that do not fit the scenario.
pub fn counted_hours(
    scenario: &Scenario,
    options: &Options,
    rostering: &Rostering,
    shifts: &[Assignment],
) -> Result<Vec<f64>, SolveError> {
    let period = Period::new(scenario, options, rostering)?;
    let of_group = |group: usize| {
        let theirs = shifts.iter().filter(|shift| shift.group == group && period.has(shift));
        theirs.map(|shift| period.counted_min(shift)).sum::<u64>() as f64 / 60.0
    };
    Ok((0..scenario.group.len()).map(of_group).collect())
}

impl Period<'_> {
    pub(super) fn violations(&self, shifts: &[Assignment]) -> Vec<Violation> {
        let mut found = Vec::new();
        for agent in self.agents(shifts) {
            let days: BTreeSet<i64> = agent.shifts.iter().map(|shift| self.day(shift)).collect();
            let mut broken = self.of_shifts(&agent, &days);
            for week in self.rules.weeks() {
                let at = self.clock.elapsed(7 * DAY * week as i64).unwrap_or(7 * DAY * week as i64);
                broken.extend(self.of_week(&agent, &days, week).into_iter().map(|rule| (at, rule)));
            }
            found.extend(broken.into_iter().map(|(at_min, rule)| Violation { person: agent.contract.name.clone(), at_min, rule }));
        }
        found
    }

    fn of_shifts(&self, agent: &Agent<'_>, days: &BTreeSet<i64>) -> Vec<(i64, Broken)> {
        let inside = || agent.shifts.iter().filter(|shift| self.has(shift));
        let barred = inside().filter_map(|shift| {
            let rule = match self.bar(agent, &self.kinds_of(shift), &self.stint(shift.from_min, shift.lasts_min, 0))? {
                Bar::Leave => Broken::Leave,
                Bar::Unavailable => Broken::Unavailable,
                Bar::DayOff => Broken::DayOff,
                Bar::ShiftType => Broken::ShiftType,
                Bar::Rotation => Broken::Rotation,
            };
            Some((shift.from_min, rule))
        });
        let mut broken: Vec<_> = barred.collect();
        let least = minutes(self.plan.people.rest);
        for pair in agent.shifts.windows(2) {
            let Some(blamed) = pair.iter().rfind(|shift| self.has(shift)) else { continue };
            match u64::try_from(pair[1].from_min - pair[0].until_min()) {
                Err(_) => broken.push((blamed.from_min, Broken::Overlap)),
                Ok(minutes) if minutes < least => broken.push((blamed.from_min, Broken::Rest { minutes, least })),
                Ok(_) => {}
            }
        }
        if let Some(most) = self.rules.shifts_a_week {
            let crowded = days.iter().filter(|first| days.range(**first..**first + 7).count() > most);
            let mut last = crowded.filter_map(|first| inside().rfind(|shift| (*first..first + 7).contains(&self.day(shift))));
            broken.extend(last.next().map(|shift| (shift.from_min, Broken::SevenDays { most })));
        }
        broken
    }

    fn of_week(&self, agent: &Agent<'_>, days: &BTreeSet<i64>, week: u64) -> Vec<Broken> {
        let (pattern, shifts, first) = (agent.pattern, self.in_week(agent, week), 7 * week as i64);
        let hours = shifts.iter().map(|shift| self.counted_min(shift)).sum::<u64>() as f64 / 60.0;
        let starts = || shifts.iter().filter(|shift| !self.is_carried(shift)).map(|shift| self.clock.wall(shift.from_min) % DAY);
        let apart = starts().max().zip(starts().min()).map_or(0, |(latest, earliest)| latest.abs_diff(earliest));
        let is_whole = first + 7 <= self.days() as i64;
        let is_split = (first..first + 6).all(|day| days.contains(&day) || days.contains(&(day + 1)));
        let (least, worked) = (self.due(agent, week), days.range(first..first + 7).count());
        let rules = [
            pattern.max_days.map(usize::from).filter(|most| worked > *most).map(|most| Broken::MaxDays { most }),
            agent.contract.max_hours.filter(|most| hours > most + 1e-9).map(|most| Broken::MaxHours { hours, most }),
            (hours < least - 1e-9).then_some(Broken::MinHours { hours, least }),
            pattern.same_start_min.is_some_and(|most| apart > most).then_some(Broken::SameStart),
            (pattern.days_off_together && is_whole && is_split).then_some(Broken::DaysOffTogether),
        ];
        rules.into_iter().flatten().collect()
    }
}
