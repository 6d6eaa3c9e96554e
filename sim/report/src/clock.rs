//! What the clock shows at a moment of a run, over midnights.
//!
//! Moments are seconds after the run's start. Days have dates if the scenario says when it begins, and numbers if not.

use crate::words::Words;
use tidegate_sim::calibrate::DayNumber;
use tidegate_sim::scenario::{ClockTime, Scenario};

const DAY_S: u64 = 86_400;
/// Steps between marks on an axis, in seconds.
const STEPS: [u64; 16] =
    [60, 120, 300, 600, 900, 1_800, 3_600, 7_200, 10_800, 21_600, 43_200, DAY_S, 2 * DAY_S, 7 * DAY_S, 14 * DAY_S, 28 * DAY_S];

/// The clock of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    start_s: u64,
    first_day: Option<DayNumber>,
}

impl Clock {
    /// It shows this at the start.
    pub fn starting(at: ClockTime) -> Self {
        Self { start_s: u64::from(at.seconds()), first_day: None }
    }

    /// The clock of a scenario, with dates if it has `plan.begins`.
    pub fn of(scenario: &Scenario) -> Self {
        let begins = scenario.plan.as_ref().and_then(|plan| plan.begins);
        Self { first_day: begins.map(|begins| DayNumber(begins.local_day())), ..Self::starting(scenario.start) }
    }

    /// The date then, as `2026-11-11`, if it is known.
    pub fn date(self, after_s: f64) -> Option<String> {
        self.first_day.map(|first| DayNumber(first.0 + self.day(after_s) as i64 - 1).date())
    }

    /// Hours and minutes, and seconds where there are some.
    pub fn time(self, after_s: f64) -> String {
        let at = self.shown_s(after_s);
        let (hours, minutes, seconds) = (at / 3_600 % 24, at / 60 % 60, at % 60);
        if seconds == 0 { format!("{hours:02}:{minutes:02}") } else { format!("{hours:02}:{minutes:02}:{seconds:02}") }
    }

    /// Which day it is then, the first is 1.
    pub fn day(self, after_s: f64) -> u64 {
        1 + self.shown_s(after_s) / DAY_S
    }

    /// The time with its date; without dates, with its day where that is not the first.
    pub fn moment(self, after_s: f64, words: &Words) -> String {
        if let Some(date) = self.date(after_s) {
            return format!("{date} {}", self.time(after_s));
        }
        match self.day(after_s) {
            1 => self.time(after_s),
            day => format!("{} {}", words.text("day", &[("n", &day.to_string())]), self.time(after_s)),
        }
    }

    /// Round moments from the start until `until_s`, at most `most`: seconds after the start.
    pub fn marks(self, until_s: f64, most: usize) -> Vec<f64> {
        let end = self.shown_s(until_s);
        let count = |step: u64| end / step - self.start_s.div_ceil(step) + 1;
        let step = STEPS.into_iter().find(|step| end / step < self.start_s.div_ceil(*step) || count(*step) <= most as u64);
        let step = step.unwrap_or(STEPS[STEPS.len() - 1]);
        let first = self.start_s.div_ceil(step) * step;
        (first..=end).step_by(step as usize).map(|at| (at - self.start_s) as f64).collect()
    }

    fn shown_s(self, after_s: f64) -> u64 {
        self.start_s + (after_s.max(0.0) + 0.5) as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::words::Language;

    fn clock(text: &str) -> Clock {
        Clock::starting(text.parse().expect("a time"))
    }

    #[test]
    fn midnight_is_crossed() {
        let (night, words) = (clock("22:00"), Words::new(Language::English));
        assert_eq!((night.time(7_199.0), night.day(7_199.0)), ("23:59:59".into(), 1));
        assert_eq!((night.time(7_200.0), night.day(7_200.0)), ("00:00".into(), 2));
        assert_eq!(night.moment(7_500.0, &words), "day 2 00:05");
        assert_eq!(night.moment(300.0, &words), "22:05");
    }

    #[test]
    fn known_dates_replace_day_numbers() {
        let night = Clock { first_day: DayNumber::of_date("2026-12-31"), ..clock("22:00") };
        assert_eq!(night.moment(7_500.0, &Words::new(Language::English)), "2027-01-01 00:05");
    }

    #[test]
    fn marks_are_round_and_few() {
        let times = |clock: Clock, until, most| clock.marks(until, most).into_iter().map(|at| clock.time(at)).collect::<Vec<_>>();
        assert_eq!(times(clock("22:00"), 14_400.0, 9).len(), 9);
        assert_eq!(times(clock("22:00"), 14_400.0, 5), ["22:00", "23:00", "00:00", "01:00", "02:00"]);
        assert_eq!(times(clock("08:30"), 7_200.0, 3), ["09:00", "10:00"]);
        assert!(times(clock("00:00"), 2_147_483.0, 8).len() <= 8);
        assert_eq!(times(clock("08:30"), 60.0, 5), ["08:30", "08:31"]);
    }
}
