//! What each person may work: contract hours, availability and leave, and the table that they are read from.
//!
//! The table has one row per person; further rows of the same name add availability and leave. Cells arrive as text, whatever the
//! file's format.

use std::fmt;
use std::ops::RangeInclusive;
use thiserror::Error;
use tidegate_sim::scenario::{Moment, PEOPLE_MAX, Scenario};

/// The columns of a people table, each with the headers that it is known by.
pub const CONTRACT_COLUMNS: [&[&str]; 7] = [
    &["agent", "name", "姓名", "坐席"],
    &["group", "组", "技能组"],
    &["min_hours", "最少工时"],
    &["max_hours", "最多工时"],
    &["weekdays", "可排星期"],
    &["available", "可排时段"],
    &["leave", "休假"],
];

const WEEKDAYS: [(&str, &str); 7] = [
    ("monday", "一"),
    ("tuesday", "二"),
    ("wednesday", "三"),
    ("thursday", "四"),
    ("friday", "五"),
    ("saturday", "六"),
    ("sunday", "日"),
];
pub(crate) const LIST: [char; 5] = [',', ';', '，', '；', '、'];
pub(crate) const DATES_REMEDY: &str = "write dates such as 2026-03-04 or 2026-03-04..2026-03-06";
pub(crate) const FAULTS_MAX: usize = 20;

/// One person's terms.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Contract {
    /// The name.
    pub name: String,
    /// The name of the person's group.
    pub group: String,
    /// Fewest hours a week, without breaks. Leave counts towards them.
    pub min_hours: Option<f64>,
    /// Most hours a week, without breaks.
    pub max_hours: Option<f64>,
    /// A shift must lie within one of these. Empty: any time.
    pub availability: Vec<Availability>,
    /// Days of leave, counted from 1970-01-01.
    pub leave: Vec<RangeInclusive<i64>>,
}

/// Days of the week and a time of day at which somebody can work.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Availability {
    /// Days on which a shift may start, Monday first.
    pub weekdays: [bool; 7],
    /// Earliest start and latest end in minutes after midnight; an end before the start is on the next day. `None`: all day.
    pub hours: Option<(u64, u64)>,
}

impl Availability {
    /// These days, within these hours.
    pub fn new(weekdays: [bool; 7], hours: Option<(u64, u64)>) -> Self {
        Self { weekdays, hours }
    }
}

impl Contract {
    /// A person without restrictions.
    pub fn new(name: impl Into<String>, group: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            group: group.into(),
            min_hours: None,
            max_hours: None,
            availability: Vec::new(),
            leave: Vec::new(),
        }
    }

    /// Whether a shift may start on this weekday, 0 being Monday.
    pub(crate) fn works_on(&self, weekday: usize) -> bool {
        self.availability.is_empty() || self.availability.iter().any(|window| window.weekdays[weekday])
    }

    /// Whether the terms depend on the date.
    pub(crate) fn needs_dates(&self) -> bool {
        !self.leave.is_empty() || self.availability.iter().any(|window| window.weekdays.contains(&false))
    }
}

/// The first faults of a people table: line, column and what is wrong.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub struct ContractFaults {
    /// Each with its line, or 0 for the table as a whole.
    pub faults: Vec<(u64, String)>,
}

impl fmt::Display for ContractFaults {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = |(line, fault): &(u64, String)| if *line == 0 { fault.clone() } else { format!("row {line}: {fault}") };
        f.write_str(&self.faults.iter().map(line).collect::<Vec<_>>().join("\n"))
    }
}

/// Reads a people table: its header, and its rows with their line numbers.
///
/// # Errors
/// The first faults, each with a remedy.
pub fn read_contracts(
    scenario: &Scenario,
    header: &[String],
    rows: &[(u64, Vec<String>)],
) -> Result<Vec<Contract>, ContractFaults> {
    let whole = |fault: String| Err(ContractFaults { faults: vec![(0, fault)] });
    let is = |names: &[&str], head: &String| names.iter().any(|name| name.eq_ignore_ascii_case(head.trim()));
    if let Some(head) = header.iter().find(|head| !CONTRACT_COLUMNS.iter().any(|names| is(names, head))) {
        return whole(format!("unknown column {head:?} (use {})", CONTRACT_COLUMNS.map(|names| names[0]).join(", ")));
    }
    if rows.len() > PEOPLE_MAX {
        return whole(format!("more than {PEOPLE_MAX} rows (plan one site or team at a time)"));
    }
    let places = CONTRACT_COLUMNS.map(|names| header.iter().position(|head| is(names, head)));
    let (mut people, mut faults) = (Vec::new(), Vec::new());
    for (line, row) in rows {
        let cells = places.map(|place| place.and_then(|place| row.get(place)).map_or("", |cell| cell.trim()));
        if let Err((column, remedy)) = add(scenario, cells, &mut people) {
            let found: String = cells[column].chars().take(40).collect();
            faults.push((*line, format!("{}: found {found:?} ({remedy})", CONTRACT_COLUMNS[column][0])));
        }
    }
    faults.truncate(FAULTS_MAX);
    if faults.is_empty() { Ok(people) } else { Err(ContractFaults { faults }) }
}

/// Adds a row to its person; a fault is the column and a remedy.
fn add(scenario: &Scenario, cells: [&str; 7], people: &mut Vec<Contract>) -> Result<(), (usize, String)> {
    let wrong = |column: usize, remedy: &str| (column, remedy.to_owned());
    let [name, group, _, _, days, available, leave] = cells;
    if name.is_empty() || name.len() > 256 || name.chars().any(char::is_control) {
        return Err(wrong(0, "write the agent's name, in at most 256 bytes"));
    }
    let known = people.iter().position(|person| person.name == name);
    let groups: Vec<&str> = scenario.group.iter().map(|group| group.name.as_str()).collect();
    let mut person = match (known, group, groups.as_slice()) {
        (Some(at), ..) if group.is_empty() || group == people[at].group => people[at].clone(),
        (Some(_), ..) => return Err(wrong(1, "this agent is in another group on an earlier row; give each agent one group")),
        (None, "", [only]) => Contract::new(name, *only),
        (None, ..) if groups.contains(&group) => Contract::new(name, group),
        (None, ..) => return Err((1, format!("write one of {}", groups.join(", ")))),
    };
    for (column, limit) in [(2, &mut person.min_hours), (3, &mut person.max_hours)] {
        if !cells[column].is_empty() {
            let hours = hours(cells[column]).ok_or_else(|| wrong(column, "write hours a week from 0 to 168, such as 37.5"))?;
            if limit.replace(hours).is_some_and(|before| before.total_cmp(&hours).is_ne()) {
                return Err(wrong(column, "an earlier row has other hours for this agent; write them once"));
            }
        }
    }
    if person.min_hours.zip(person.max_hours).is_some_and(|(min, max)| min > max) {
        return Err(wrong(2, "min_hours is above max_hours; swap them"));
    }
    if !days.is_empty() || !available.is_empty() {
        let weekdays = weekdays(days).ok_or_else(|| wrong(4, "write days such as Mon-Fri or Mon, Wed, Sat"))?;
        for window in available.split(LIST).map(str::trim) {
            let read = || range(window, &["-"], minute_of_day).filter(|(from, until)| from != until);
            let hours = (!available.is_empty()).then(|| read().ok_or_else(|| wrong(5, "write times such as 08:00-18:00")));
            person.availability.push(Availability::new(weekdays, hours.transpose()?));
        }
    }
    person.leave.extend(dates(leave).ok_or_else(|| wrong(6, DATES_REMEDY))?);
    match known {
        Some(at) => people[at] = person,
        None => people.push(person),
    }
    Ok(())
}

/// A list of dates and ranges of dates.
pub(crate) fn dates(text: &str) -> Option<Vec<RangeInclusive<i64>>> {
    let spell = |spell| range(spell, &[" - "], day_number).filter(|(first, last)| first <= last).map(|(first, last)| first..=last);
    text.split(LIST).map(str::trim).filter(|spell| !spell.is_empty()).map(spell).collect()
}

/// `a..b`, `a to b` and the like, or one value as both ends.
pub(crate) fn range<T: Copy>(text: &str, dashes: &[&str], read: impl Fn(&str) -> Option<T>) -> Option<(T, T)> {
    let ends = ["..", " to ", "–", "~", "～", "至", "到"].iter().chain(dashes).find_map(|between| text.split_once(between));
    let (first, last) = ends.unwrap_or((text, text));
    Some((read(first.trim())?, read(last.trim())?))
}

pub(crate) fn weekdays(text: &str) -> Option<[bool; 7]> {
    let day = |name: &str| {
        let name = name.to_lowercase().replace('天', "日");
        let chinese = name.trim_start_matches("星期").trim_start_matches('周');
        WEEKDAYS.iter().position(|(english, number)| (name.len() >= 2 && english.starts_with(&name)) || chinese == *number)
    };
    let mut days = [text.is_empty(); 7];
    for part in text.split(LIST).map(str::trim).filter(|part| !part.is_empty()) {
        let each = |word| range(word, &["-"], day);
        let spans = each(part).map(|span| vec![span]).or_else(|| part.split_whitespace().map(each).collect())?;
        for (first, last) in spans {
            (0..=(last + 7 - first) % 7).for_each(|later| days[(first + later) % 7] = true);
        }
    }
    days.contains(&true).then_some(days)
}

/// `37:30` or `37:30:00` in minutes.
pub(crate) fn minutes(text: &str) -> Option<u64> {
    let mut parts = text.split([':', '：']).map(|part| part.parse::<u16>().ok().map(u64::from));
    let (hours, minutes) = (parts.next()??, parts.next()??);
    (minutes < 60 && parts.all(|seconds| seconds == Some(0))).then_some(60 * hours + minutes)
}

pub(crate) fn minute_of_day(text: &str) -> Option<u64> {
    minutes(text).filter(|minutes| *minutes <= 1_440)
}

fn hours(text: &str) -> Option<f64> {
    let hours = minutes(text).map(|minutes| minutes as f64 / 60.0).or_else(|| text.replace(',', ".").parse().ok());
    hours.filter(|hours| (0.0..=168.0).contains(hours))
}

/// Days from 1970-01-01 to a date with the year first. A spreadsheet's date cell has midnight behind it.
pub(crate) fn day_number(text: &str) -> Option<i64> {
    let parts = text.trim_end_matches(" 00:00:00").split(['-', '/']).map(|part| part.parse::<u16>().ok());
    let [year, month, day] = parts.collect::<Option<Vec<_>>>()?[..] else { return None };
    let midnight: Moment = format!("{year:04}-{month:02}-{day:02}T00:00Z").parse().ok()?;
    Some(midnight.unix_s() / 86_400)
}
