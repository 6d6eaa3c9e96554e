//! A roster as the grid that is pinned to a wall: one row for each person, one column for each day.

use super::words::Name;
use super::writer::{Cell, Sheet};
use crate::problem::Language;
use jiff::civil::{Date, DateTime};

const WEEKDAYS: [Name; 7] = [
    Name("Mon", "周一"),
    Name("Tue", "周二"),
    Name("Wed", "周三"),
    Name("Thu", "周四"),
    Name("Fri", "周五"),
    Name("Sat", "周六"),
    Name("Sun", "周日"),
];

/// One person's row.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct GridRow {
    /// The person's name.
    pub name: String,
    /// Their group or skills.
    pub group: String,
    /// Start and end of each shift, in local time. A shift stands under the day on which it starts.
    pub shifts: Vec<(DateTime, DateTime)>,
    /// The days on which they are on leave.
    pub leave: Vec<Date>,
    /// Their paid hours.
    pub hours: f64,
}

/// The grid of the days from `first` to `last`, both included.
pub fn grid(name: &str, first: Date, last: Date, people: &[GridRow], language: Language) -> Sheet {
    let days: Vec<Date> = first.series(jiff::Span::new().days(1)).take_while(|day| *day <= last).collect();
    let say = |name: Name| name.say(language).to_owned();
    let mut head = vec![say(Name("agent", "坐席")), say(Name("group", "组"))];
    head.extend(days.iter().map(|day| format!("{} {day}", say(WEEKDAYS[day.weekday().to_monday_zero_offset() as usize]))));
    head.push(say(Name("paid hours", "计薪工时")));
    let row = |person: &GridRow| {
        let cell = |day: &Date| {
            let shifts = person.shifts.iter().filter(|(from, _)| from.date() == *day).map(|(from, until)| {
                let next_day = if until.date() > *day { " +1" } else { "" };
                format!("{}–{}{next_day}", from.strftime("%H:%M"), until.strftime("%H:%M"))
            });
            let parts: Vec<String> = shifts.chain(person.leave.contains(day).then(|| say(Name("leave", "休假")))).collect();
            if parts.is_empty() { Cell::Empty } else { Cell::Text(parts.join(", ")) }
        };
        let names = [Cell::text(&person.name), Cell::text(&person.group)];
        names.into_iter().chain(days.iter().map(cell)).chain([Cell::Number(person.hours)]).collect()
    };
    Sheet { name: name.into(), head, rows: people.iter().map(row).collect(), is_grid: true, ..Sheet::default() }
}
