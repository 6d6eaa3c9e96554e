//! A planner's list of days that are unlike others: `ds, event`, what came and what is to come.
//!
//! Days of one name are one event; its effect is learnt from those that were, and given to those that will be. It refuses to know what a name means.

use super::core::Events;
use super::series::{SeriesError, moment};
use crate::calibrate::read::lines::{ByLine, numbered};
use std::io::Read;

/// Reads a list of events, one a day.
///
/// # Errors
/// [`SeriesError`].
pub fn read_events(bytes: impl Read, file: &str) -> Result<Events, SeriesError> {
    let failed = |source| SeriesError::Csv { file: file.to_owned(), source };
    let mut reader = csv::Reader::from_reader(ByLine::new(bytes));
    let header = reader.headers().map_err(failed)?.clone();
    let place = |column: &'static str| {
        let found = header.iter().position(|name| name.trim_start_matches('\u{feff}').trim() == column);
        found.ok_or_else(|| SeriesError::Column { file: file.to_owned(), column, expected: "ds, event" })
    };
    let (ds, event) = (place("ds")?, place("event")?);
    let mut events = Events::new();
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
        let day = moment(field(ds)).ok_or_else(|| bad("ds", field(ds), "a date, such as 2026-11-11"))?.day();
        if field(event).is_empty() {
            return Err(bad("event", "", "a name"));
        }
        if events.insert(day, field(event).to_owned()).is_some() {
            return Err(bad("ds", field(ds), "one event per day"));
        }
    }
    Ok(events)
}
