//! The steps Data, Forecast and Staffing, and the forecast versions that schedules are made from.
//!
//! A history is always a file (`data`), also when a node supplies it, and is read as the command line reads it (`reading`).
//! `make` forecasts it and stores a version (`versions`). [`shared`] is the part that the commands run too.

mod accuracy;
mod backtest;
mod bounded;
mod data;
mod demand;
mod describe;
mod doubts;
mod events;
mod holidays;
mod levels;
mod make;
mod node;
mod overrides;
mod own;
mod reading;
pub mod shared;
mod staffing;
mod targets;
mod versions;
mod view;

pub(crate) use demand::{Demand, QueueDemand};
pub(crate) use targets::{Targets, targets};
pub(crate) use versions::{Forecast, load, load_described, successor};

use crate::operation::Operation;
use crate::time::Day;
use tidegate_sim::calibrate::DayNumber;

const EPOCH: Day = Day(jiff::civil::date(1970, 1, 1));

pub(crate) fn operations() -> Vec<Operation> {
    let lists = [
        data::operations(),
        events::operations(),
        make::operations(),
        versions::operations(),
        view::operations(),
        accuracy::operations(),
        backtest::operations(),
        levels::operations(),
        targets::operations(),
        staffing::operations(),
    ];
    lists.into_iter().flatten().collect()
}

fn number_of(day: Day) -> DayNumber {
    DayNumber(EPOCH.days_until(day).into())
}

fn day_of(number: DayNumber) -> Day {
    EPOCH.plus(number.0 as i32)
}

/// To hundredths, for a page.
fn rounded(value: f64) -> f64 {
    (value * 100.0).round() / 100.0
}

/// A mean weighted by contacts, such as an AHT. `None` without contacts.
fn weighted(pairs: impl Iterator<Item = (f64, f64)>) -> Option<f64> {
    let (contacts, sum) = pairs.fold((0.0, 0.0), |(all, sum), (contacts, value)| (all + contacts, sum + contacts * value));
    (contacts > 0.0).then(|| rounded(sum / contacts))
}

/// An option of a command line. A value that looks like an option is joined to its flag.
fn option(flag: &str, value: impl ToString) -> Vec<String> {
    let value = value.to_string();
    if value.starts_with('-') { vec![format!("--{flag}={value}")] } else { vec![format!("--{flag}"), value] }
}

#[cfg(test)]
pub(crate) use tests::sample;

#[cfg(test)]
mod tests;
