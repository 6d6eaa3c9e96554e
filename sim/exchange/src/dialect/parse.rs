//! One row of any dialect becomes an [`IntervalRow`]: columns by their meaning, averages to totals, local times to moments.
//!
//! It complains by column; whoever brings the row knows the file and the place. It does not know whether rows overlap.

use super::headers::Columns;
use super::{Dialect, Role};
use crate::amount::{Amount, Average, NotAnAmount};
use crate::intake::Reading;
use crate::intervals::ALL;
use crate::moment::{self, Clock, Written, Zone};
use crate::order::Order;
use crate::problem::{Complaint, Fault, Problem};
use crate::row::{IntervalRow, Label, Measure};
use crate::table::cell::is_placeholder;
use crate::table::{DAY_FRACTION_MAX, Row, Table, commonest, dates, note};
use jiff::civil::{Date, DateTime};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use tidegate_model::spreadsheet::unguarded;

/// Longest interval: a day of 25 hours.
pub(crate) const LENGTH_MAX_S: u32 = 90_000;
const DAY_S: u32 = 86_400;

/// Reads the rows of one file.
pub(crate) struct Parser {
    dialect: Dialect,
    columns: Columns,
    clock: Clock,
    length_s: Option<u32>,
    /// If that length is only the usual step.
    steps: Option<super::steps::Steps>,
    is_for_planner: bool,
    /// For a planner: the zone to whose clock all times are converted.
    local: Option<Zone>,
    key: String,
    /// The last zone that a row named, and its rules if it is known.
    named: (String, Option<Zone>),
}

/// What a row says about its time, before it is put together.
#[derive(Default)]
struct Times {
    start: Option<Written>,
    end: Option<DateTime>,
    date: Option<Date>,
    period_ms: Option<u32>,
    named: bool,
    length_s: Option<u32>,
    daily: bool,
}

impl Times {
    fn start(&self) -> Option<Written> {
        self.start.or(self.date.zip(self.period_ms).map(|(date, ms)| Written::Local(dates::at(date, ms))))
    }
}

impl Parser {
    /// A parser for these columns. What the file leaves out is inferred from its first rows, and noted.
    pub fn new(
        table: &mut Table<'_>,
        dialect: Dialect,
        columns: Columns,
        reading: &Reading,
        wall_clock: bool,
    ) -> Result<Self, Fault> {
        let (clock, length_s) = (Clock::new(reading.zone.clone(), reading.hour), dialect.layout().length_s.or(reading.interval_s));
        let mut parser = Self {
            dialect,
            columns,
            clock,
            length_s,
            steps: None,
            is_for_planner: wall_clock,
            local: reading.zone.clone().filter(|_| wall_clock),
            key: String::new(),
            named: Default::default(),
        };
        if parser.columns.when.is_some_and(|when| !when.is_dated()) {
            if !wall_clock {
                return Err(table.header_fault("date", Problem::Header));
            }
            table.assume(note!(
                "no dates: the rows are one day, or one week if they name weekdays",
                "没有日期：各行视为同一天；注明星期时视为同一周"
            ));
        }
        match parser.column(|role| role == Role::Label(Label::Queue)) {
            Some(queue) => table.compare_spellings(queue),
            None => table.note(note!("no queue column: one queue, called “{}”", "没有队列列：视为一个队列，名为“{}”", ALL)),
        }
        let times: Vec<Times> = table.sample().filter_map(|row| parser.times(row).ok()).collect();
        let is_local = |times: &Times| matches!(times.start(), Some(Written::Local(_))) && !times.named;
        if wall_clock && parser.clock.zone.is_none() && times.iter().any(is_local) {
            parser.clock.zone = "+00:00".parse().ok();
        }
        let is_universal = |times: &Times| matches!(times.start(), Some(Written::Exact(moment)) if moment.offset_s == 0);
        if wall_clock && reading.zone.is_none() && times.iter().any(is_universal) {
            table.assume(note!(
                "times stay in UTC; --zone converts them to local time",
                "时间保持为 UTC；可用 --zone 转换为本地时间"
            ));
        }
        let is_length = |role| matches!(role, Role::LengthSeconds | Role::LengthMinutes | Role::LengthWord | Role::EndCompact);
        let lacks_length = parser.column(is_length).is_none() && times.iter().all(|times| times.length_s.is_none());
        if wall_clock && lacks_length && matches!(commonest_step_s(&times), (2.., step_s) if step_s >= 7 * i64::from(DAY_S)) {
            return Err(table.header_fault("interval_start", Problem::Coarse));
        }
        // A report may have longer intervals than the vendor's import takes.
        if let Some(fixed_s) = dialect.layout().length_s.filter(|_| wall_clock) {
            let longer_s = longer_step_s(&times, fixed_s).filter(|_| reading.interval_s.is_none());
            parser.length_s = reading.interval_s.or(longer_s).or(Some(fixed_s));
            if let Some(minutes) = longer_s.map(|seconds| seconds / 60) {
                table.assume(note!(
                    "intervals are {minutes} minutes long, the step between rows (see --interval)",
                    "时段长度为 {minutes} 分钟，即相邻行的间隔（见 --interval）"
                ));
            }
        }
        if parser.length_s.is_none() && lacks_length {
            parser.length_s = usual_step_s(&times);
            parser.steps = wall_clock.then(Default::default);
            if let Some(minutes) = parser.length_s.map(|seconds| seconds / 60) {
                table.note(note!(
                    "intervals are {minutes} minutes long, the usual step between rows (see --interval)",
                    "时段长度为 {minutes} 分钟，即相邻行最常见的间隔（见 --interval）"
                ));
            }
        }
        for (at, _) in parser.columns.roles.iter().filter(|(_, column)| column.role.total().is_some()) {
            let seconds = |row: &Row| row.duration(*at, 1.0, false).ok()?.parse::<f64>().ok();
            let is_scaled =
                |row: &&Row| parser.columns.vendor.is_some() && row.number(*at).is_ok_and(|number| number != seconds(row));
            // Typing 4:30 into a spreadsheet gives four and a half hours.
            let is_clock = |row: &&Row| {
                row.found(*at).matches(':').count() == 1 || row.found(*at).contains(':') && seconds(row) >= Some(3_600.0)
            };
            let example = table
                .sample()
                .find(|row| is_clock(row) || is_scaled(row))
                .and_then(|row| Some((row.found(*at).to_owned(), seconds(row)?)));
            if let Some((text, seconds)) = example {
                let name = table.names()[*at].text.clone();
                table.assume(note!("{name}: {text} is {seconds} seconds", "{name}：{text} 即 {seconds} 秒"));
            }
        }
        Ok(parser)
    }

    fn column(&self, is: impl Fn(Role) -> bool) -> Option<usize> {
        self.columns.roles.iter().find(|(_, column)| is(column.role)).map(|(at, _)| *at)
    }

    /// See [`Clock::came_once`].
    pub fn came_once(&self) -> Option<moment::Moment> {
        self.clock.came_once()
    }

    /// Reads `cells` into `row`, whose memory is used again.
    pub fn row(&mut self, cells: &Row, row: &mut IntervalRow) -> Result<(), Complaint> {
        row.clear();
        row.set_label(Label::Queue, ALL);
        let mut averages = Vec::new();
        for &(at, column) in &self.columns.roles {
            let wrong = |problem| Complaint::new(problem, column.name, cells.found(at)).at(at);
            // A count of none is blank or a dash. “NaN” or “#DIV/0!” is a count that was lost.
            let is_count = matches!(column.role, Role::Measure(_)) && !column.role.is_duration();
            let is_blank = || matches!(cells.raw(at), Ok("" | "-" | "--" | "—")) || !is_count && is_placeholder(cells.found(at));
            if self.columns.vendor.is_some() && is_blank() {
                match column.role {
                    Role::Measure(count) if is_count => row.set(count, Some(Amount::ZERO)),
                    _ if column.required => return Err(wrong(Problem::Missing)),
                    _ => {}
                }
                continue;
            }
            if let Some(measure) = column.role.total()
                && cells.raw(at) != Ok("")
            {
                averages.push((at, column, measure));
                continue;
            }
            if let (Role::Measure(count @ (Measure::Handled | Measure::Abandoned)), true) =
                (column.role, self.columns.are_outcomes_optional)
            {
                row.set(count, cells.decimal(at).ok().and_then(|number| Amount::parse(&number).ok()));
                continue;
            }
            let text = cells.raw(at).map_err(wrong)?;
            if text.is_empty() {
                if column.required {
                    return Err(wrong(Problem::Missing));
                }
                continue;
            }
            let amount = || {
                let number = if column.role.is_duration() { cells.duration(at, 1.0, false) } else { cells.decimal(at) };
                number.and_then(|number| Amount::parse(&number).map_err(problem_of)).map_err(wrong)
            };
            match column.role {
                Role::Label(Label::Channel) => {
                    let known = self.dialect.layout().channels;
                    if !known.is_empty() && !known.iter().any(|channel| channel.eq_ignore_ascii_case(text)) {
                        return Err(wrong(Problem::Word));
                    }
                    row.set_label(Label::Channel, &unguarded(text).to_lowercase());
                }
                Role::Label(label) => row.set_label(label, unguarded(text)),
                Role::Measure(measure) => row.set(measure, Some(amount()?)),
                Role::HandleTotal => row.set(Measure::Handle, Some(amount()?)),
                _ => {}
            }
        }
        if let Some(at) = self.columns.shrinkage {
            // A bare 30 can only be a percentage.
            let percent = || cells.number(at).ok().flatten().filter(|percent| (1.0..100.0).contains(percent));
            let share = cells.share(at).or_else(|_| percent().map(|percent| Some(percent / 100.0)).ok_or(()));
            let share = share.map_err(|()| Complaint::new(Problem::Share, "shrinkage", cells.found(at)).at(at))?;
            row.shrinkage = share.and_then(|share| Amount::from_f64(share).ok());
        }
        for (cv, at) in row.variation.iter_mut().zip(self.columns.variation) {
            let Some(at) = at else { continue };
            let number = cells.number(at).map_err(|fault| fault.problem);
            let amount = number.and_then(|number| number.map(Amount::from_f64).transpose().map_err(problem_of));
            *cv = amount.map_err(|problem| Complaint::new(problem, "", cells.found(at)).at(at))?;
        }
        for &(name, at) in self.columns.work.iter().filter(|(_, at)| !cells.found(*at).is_empty()) {
            let number = cells.number(at).ok().flatten().map(|number| number.to_string());
            row.work.push((name, number.unwrap_or_else(|| cells.found(at).to_owned())));
        }
        if self.is_for_planner {
            row.infer_handled();
        }
        Order::key(row, &mut self.key);
        let times = self.times(cells)?;
        self.interval(&times, row)?;
        if let Some(zone) = self.local.as_ref().filter(|_| row.interval_s < DAY_S - 3_600) {
            row.start = zone.at(row.start.utc_s);
        }
        if let Some(step_s) = self.steps.as_mut().and_then(|steps| steps.longer(&self.key, row)) {
            let found = format!("{} min, {} min", step_s / 60, row.interval_s / 60);
            return Err(Complaint::new(Problem::Steps, "interval_start", &found));
        }
        // Averages of an import are of the handled where it has them, of a forecast of all who come.
        for (at, column, measure) in averages {
            let wrong = |problem| Complaint::new(problem, column.name, cells.found(at)).at(at);
            // Reports print a dash or an error for the average of no contacts.
            if row.worked_on() == Some(Amount::ZERO)
                && (is_placeholder(cells.found(at)) || cells.raw(at) == Err(Problem::CellError))
            {
                continue;
            }
            let seconds = cells.duration(at, 1.0, false).map_err(wrong)?;
            let average = Average::parse(&seconds).map_err(|error| wrong(problem_of(error)))?;
            let is_tiny = seconds.parse::<f64>().is_ok_and(|seconds| seconds > 0.0 && seconds < DAY_FRACTION_MAX);
            if is_tiny && self.dialect == Dialect::Generic && matches!(measure, Measure::Handle | Measure::Talk) {
                return Err(wrong(Problem::DayFraction));
            }
            if row.amount(measure).is_some() {
                return Err(Complaint::new(Problem::Twice, measure.name(), &average.to_string()));
            }
            let of = row.worked_on().ok_or_else(|| Complaint::new(Problem::Missing, Measure::Offered.name(), ""))?;
            let total = average.total(of);
            row.set(measure, Some(total.ok_or_else(|| Complaint::new(Problem::Large, measure.name(), &average.to_string()))?));
        }
        Ok(())
    }

    /// Everything that a row says about its time.
    fn times(&mut self, cells: &Row) -> Result<Times, Complaint> {
        let wrong = |(at, problem)| Complaint::new(problem, "", cells.found(at)).at(at);
        let mut times = Times::default();
        if let Some(when) = self.columns.when {
            let (start, length_s) = when.read(cells).map_err(wrong)?;
            (times.start, times.length_s) = (Some(start), length_s);
        }
        for index in 0..self.columns.roles.len() {
            let (at, column) = self.columns.roles[index];
            if !cells.found(at).is_empty() {
                self.time(column.role, cells, at, &mut times).map_err(|problem| wrong((at, problem)))?;
            }
        }
        Ok(times)
    }

    /// A field that may say something about the row's time.
    fn time(&mut self, role: Role, cells: &Row, at: usize, times: &mut Times) -> Result<(), Problem> {
        let text = cells.found(at);
        match role {
            Role::StartPlain => times.start = Some(cells.stamp(at)?),
            Role::StartUniversal => {
                // The column says that it is universal time, with or without a Z.
                times.start = Some(Written::Exact(match cells.stamp(at)? {
                    Written::Exact(moment) => moment.universal(),
                    Written::Local(local) => dates::with_offset(local, 0),
                }));
            }
            Role::StartCompact => times.start = Some(Written::Local(moment::compact(text).ok_or(Problem::Moment)?)),
            Role::EndCompact => times.end = Some(moment::compact(text).ok_or(Problem::Moment)?),
            Role::Date => times.date = Some(moment::american(text).ok_or(Problem::Moment)?),
            Role::Period => times.period_ms = Some(cells.time_ms(at)?),
            Role::ZoneName => {
                if self.named.0 != text {
                    self.named = (text.to_owned(), text.parse().ok());
                }
                times.named = true;
            }
            Role::LengthSeconds | Role::LengthMinutes => {
                let seconds = cells.duration(at, if role == Role::LengthMinutes { 60.0 } else { 1.0 }, true).ok();
                let whole = seconds.and_then(|seconds| Amount::parse(&seconds).ok()).filter(|seconds| seconds.is_whole());
                times.length_s = Some(whole.and_then(|seconds| u32::try_from(seconds.floor()).ok()).ok_or(Problem::Length)?);
            }
            Role::LengthWord => match text.to_ascii_lowercase().as_str() {
                "15mins" => times.length_s = Some(900),
                "30mins" => times.length_s = Some(1_800),
                "daily" => times.daily = true,
                _ => return Err(Problem::Word),
            },
            _ => {}
        }
        Ok(())
    }

    /// Beginning and length of the row, of all that it says.
    fn interval(&mut self, times: &Times, row: &mut IntervalRow) -> Result<(), Complaint> {
        let written = times.start().ok_or_else(|| Complaint::new(Problem::Missing, "interval_start", ""))?;
        let found = match written {
            Written::Exact(moment) => moment.to_string(),
            Written::Local(local) => local.to_string(),
        };
        let at = self.columns.when.map(|when| when.column()).or_else(|| self.column(Role::begins));
        let wrong = |problem| Complaint { column: at, ..Complaint::new(problem, "interval_start", &found) };
        let own = self.named.1.clone().filter(|_| times.named).or_else(|| self.clock.zone.clone());
        row.start = self.clock.moment_in(own.as_ref(), written, &self.key).map_err(wrong)?;
        if row.start.utc_s % 60 != 0 {
            return Err(wrong(Problem::Minute));
        }
        let length = match (times.end, &own) {
            (Some(end), Some(zone)) => {
                let length = moment::seconds_until(zone, row.start, end).filter(|length| *length <= LENGTH_MAX_S);
                Some(length.ok_or_else(|| Complaint::new(Problem::End, "end", &end.to_string()))?)
            }
            _ if times.daily => Some(moment::day_s(own.as_ref(), row.start)),
            // A day on a local clock has 23 or 25 hours when daylight saving time starts or ends.
            _ if times.length_s.is_none() && self.length_s == Some(DAY_S) && matches!(written, Written::Local(_)) => {
                Some(moment::day_s(own.as_ref(), row.start))
            }
            _ => times.length_s.or(self.length_s),
        };
        let fits = |length: &u32| (60..=LENGTH_MAX_S).contains(length) && length.is_multiple_of(60);
        let told = length.map_or_else(String::new, |length| format!("{length} s"));
        row.interval_s = length.filter(fits).ok_or_else(|| Complaint::new(Problem::Length, "interval_s", &told))?;
        Ok(())
    }
}

/// The most frequent step between the rows' starts, the shortest among equals, if an interval can be that long.
fn usual_step_s(times: &[Times]) -> Option<u32> {
    let (_, step) = commonest_step_s(times);
    u32::try_from(step).ok().filter(|step| (60..=DAY_S).contains(step) && DAY_S.is_multiple_of(*step) && step.is_multiple_of(60))
}

/// How often that step occurs, and its length.
fn commonest_step_s(times: &[Times]) -> (usize, i64) {
    let seconds = |written| match written {
        Written::Exact(moment) => moment.utc_s,
        Written::Local(local) => dates::with_offset(local, 0).utc_s,
    };
    let starts: BTreeSet<i64> = times.iter().filter_map(Times::start).map(seconds).collect();
    let (count, Reverse(step)) = commonest(starts.iter().zip(starts.iter().skip(1)).map(|(one, next)| Reverse(next - one)));
    (count, step)
}

/// Half an hour or an hour, if that is above `fixed_s` and so many rows all keep it that chance cannot be the reason.
fn longer_step_s(times: &[Times], fixed_s: u32) -> Option<u32> {
    const STEPS_MIN: usize = 12;
    let (steps, step_s) = commonest_step_s(times);
    let minutes: BTreeSet<i64> =
        times.iter().filter_map(Times::start).map(|start| i64::from(start.clock().minute()) * 60 % step_s.max(1)).collect();
    let is_kept = steps >= STEPS_MIN && matches!(step_s, 1_800 | 3_600) && minutes.len() == 1;
    u32::try_from(step_s).ok().filter(|step_s| is_kept && *step_s > fixed_s)
}

impl Role {
    fn begins(self) -> bool {
        matches!(self, Self::Start | Self::StartUniversal | Self::StartCompact | Self::StartPlain | Self::Period)
    }
}

pub(crate) fn problem_of(error: NotAnAmount) -> Problem {
    match error {
        NotAnAmount::Number => Problem::Number,
        NotAnAmount::Negative => Problem::Negative,
        NotAnAmount::Large => Problem::Large,
    }
}
