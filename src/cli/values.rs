//! Values as planners write them: `80/20`, `180` for seconds, and `30` for 30 %.

use crate::say::Lang;
use clap::builder::ArgPredicate;
use tidegate_exchange::table::PLAUSIBLE_HANDLE_S;
use tidegate_sim::erlang::units::{self, Goal, UnitError};

/// The options that take away the default of `--target`.
pub const OTHER_TARGETS: [(&str, ArgPredicate, Option<&str>); 2] =
    [("max_asa", ArgPredicate::IsPresent, None), ("max_abandon", ArgPredicate::IsPresent, None)];

fn is_bare(text: &str) -> bool {
    text.trim().parse::<f64>().is_ok_and(f64::is_finite)
}

/// A service level target. A threshold without a unit is in seconds.
pub fn target(text: &str) -> Result<Goal, UnitError> {
    match text.split_once('/') {
        Some((_, within)) if is_bare(within) => units::goal(&format!("{}s", text.trim())),
        _ => units::goal(text),
    }
}

/// A duration in seconds, which are the unit if it has none.
pub fn seconds(text: &str) -> Result<f64, UnitError> {
    if is_bare(text) { units::span(&format!("{}s", text.trim())) } else { units::span(text) }
}

/// A handle time or a patience. A bare number is in seconds.
#[derive(Clone, Copy, Debug)]
pub struct MeanTime {
    seconds: f64,
    has_unit: bool,
}

impl MeanTime {
    pub fn parse(text: &str) -> Result<Self, UnitError> {
        Ok(Self { seconds: seconds(text)?, has_unit: !is_bare(text) })
    }

    /// Warns if minutes or milliseconds are as likely to be meant.
    pub fn seconds_with_warning(self, flag: &str, lang: Lang) -> f64 {
        let Self { seconds, has_unit } = self;
        if !has_unit && seconds > 0.0 && !PLAUSIBLE_HANDLE_S.contains(&seconds) {
            let other = if seconds < *PLAUSIBLE_HANDLE_S.start() { "min" } else { "ms" };
            match lang {
                Lang::En => eprintln!("warning: {flag} is read as seconds; write the unit, as in {seconds}s or {seconds}{other}"),
                Lang::Zh => eprintln!("警告：{flag} 按秒读取；请写明单位，如 {seconds}s 或 {seconds}{other}"),
            }
        }
        seconds
    }
}

/// A share: `30%`, `0.3`, or `30`.
pub fn share(text: &str) -> Result<f64, UnitError> {
    match text.trim().parse::<f64>() {
        Ok(percent) if percent > 1.0 && percent <= 100.0 => Ok(percent / 100.0),
        _ => units::share(text),
    }
}

/// A share of scheduled time that leaves some of it for work.
pub fn shrinkage(text: &str) -> Result<f64, String> {
    let share = share(text).map_err(|error| error.to_string())?;
    if share <= 0.95 { Ok(share) } else { Err("write a shrinkage from 0% to 95%".into()) }
}

/// Hours of a week.
pub fn weekly_hours(text: &str) -> Result<f64, String> {
    let hours = text.trim().trim_end_matches('h').parse().ok().filter(|hours| (1.0..=168.0).contains(hours));
    hours.ok_or_else(|| "write hours a week from 1 to 168, such as 37.5".into())
}

/// A share that may well be 1 %, so that a bare `1` or `0.5` is not clear.
pub fn small_share(text: &str) -> Result<f64, String> {
    match text.trim().parse::<f64>() {
        Ok(number) if (0.5..=1.0).contains(&number) => Err(format!("write a percentage, as in {number}%")),
        _ => share(text).map_err(|error| error.to_string()),
    }
}
