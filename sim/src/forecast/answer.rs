//! Another engine's answer: a file of sample paths, of quantiles, or of one number a moment.
//!
//! `unique_id, ds, path_id, y` is preferred: a day that goes wrong goes wrong as a whole. `unique_id, ds, q05 … q95` has quantiles by name, and may
//! have a mean beside them as `y`. Moments are the centre's wall clock. It refuses to know how the engine came to it.

use super::accuracy::QUANTILES;
use super::series::{LONG, SeriesError, moment};
use crate::calibrate::contact::At;
use crate::calibrate::read::lines::{ByLine, numbered};
use crate::calibrate::stats::quantile;
use std::collections::BTreeMap;
use std::io::Read;
use tidegate_model::spreadsheet::unguarded;

/// What is said of one moment.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Said {
    /// One number, or one of each sample path, in their order.
    pub values: Vec<f64>,
    /// Quantiles as (share, value), by share.
    pub quantiles: Vec<(f64, f64)>,
}

/// What is said of one series.
pub type Moments = BTreeMap<At, Said>;

impl Said {
    /// What is expected: the number, the mean of the paths, else the median.
    pub fn mean(&self) -> f64 {
        if self.values.is_empty() {
            return self.at(0.5).or_else(|| self.quantiles.first().map(|(_, value)| *value)).unwrap_or(0.0);
        }
        self.values.iter().sum::<f64>() / self.values.len() as f64
    }

    /// The [`QUANTILES`], where it says so much: from two paths on, or from quantiles that reach as far.
    pub fn quantiles(&self) -> Option<[f64; 5]> {
        if self.quantiles.is_empty() && self.values.len() > 1 {
            let mut sorted = self.values.clone();
            sorted.sort_by(f64::total_cmp);
            return Some(QUANTILES.map(|share| quantile(&sorted, share)));
        }
        let all: Vec<f64> = QUANTILES.iter().map_while(|share| self.at(*share)).collect();
        all.try_into().ok()
    }

    /// The value at a share, linear between those that are said.
    fn at(&self, share: f64) -> Option<f64> {
        let above = self.quantiles.iter().position(|(known, _)| *known >= share)?;
        let (high, value) = self.quantiles[above];
        if high <= share {
            return Some(value);
        }
        let (low, below) = self.quantiles[above.checked_sub(1)?];
        Some(below + (value - below) * (share - low) / (high - low))
    }
}

/// Reads an answer, by series.
///
/// # Errors
/// [`SeriesError`].
pub fn read_answer(bytes: impl Read, file: &str) -> Result<BTreeMap<String, Moments>, SeriesError> {
    let failed = |source| SeriesError::Csv { file: file.to_owned(), source };
    let mut reader = csv::Reader::from_reader(ByLine::new(bytes));
    let header = reader.headers().map_err(failed)?.clone();
    let names: Vec<&str> = header.iter().map(|name| name.trim_start_matches('\u{feff}').trim()).collect();
    let place = |column: &'static str| names.iter().position(|name| *name == column);
    let known = |column| place(column).ok_or_else(|| SeriesError::Column { file: file.to_owned(), column, expected: LONG });
    let (id, ds) = (known("unique_id")?, known("ds")?);
    let mut quantiles: Vec<(f64, usize)> = names.iter().enumerate().filter_map(|(at, name)| Some((share(name)?, at))).collect();
    quantiles.sort_by(|a, b| a.0.total_cmp(&b.0));
    let y = if quantiles.is_empty() { Some(known("y")?) } else { place("y") };
    let mut answer: BTreeMap<String, Moments> = BTreeMap::new();
    for record in numbered(&mut reader) {
        let (line, record) = record.map_err(failed)?;
        let field = |place: usize| record.get(place).unwrap_or("").trim();
        let bad = |field, found: &str, expected| SeriesError::Row {
            file: file.to_owned(),
            line,
            field,
            found: found.chars().take(40).collect(),
            expected,
        };
        let number = |place: usize, name| {
            let value = field(place).parse().ok().filter(|y: &f64| y.is_finite() && *y >= 0.0);
            value.ok_or_else(|| bad(name, field(place), "a number of 0 or more"))
        };
        let at = moment(field(ds)).ok_or_else(|| bad("ds", field(ds), "a date or a timestamp, such as 2026-11-11 09:30:00"))?;
        let said = answer.entry(unguarded(field(id)).to_owned()).or_default().entry(at).or_default();
        if let Some(y) = y {
            said.values.push(number(y, "y")?);
        }
        if !quantiles.is_empty() {
            let row = quantiles.iter().map(|(share, place)| Ok((*share, number(*place, "quantile")?)));
            said.quantiles = row.collect::<Result<_, SeriesError>>()?;
        }
    }
    if answer.is_empty() {
        return Err(SeriesError::Empty { file: file.to_owned() });
    }
    Ok(answer)
}

/// The share that a column is named after: `q05`, `q5` and `q975` are 0.05, 0.5 and 0.975.
fn share(name: &str) -> Option<f64> {
    let digits = name.strip_prefix('q').filter(|digits| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()))?;
    format!("0.{digits}").parse().ok()
}
