//! An [`IntervalRow`] becomes a row of any dialect: totals to averages, moments to the zone's clock, whole contacts where those are asked.
//!
//! What the dialect has no column for is counted by name. What it cannot hold at all (another length, a local time that would be
//! read back as another) is refused. Rounding carries each remainder on to the queue's next interval, so a day's sum stays within
//! half a contact. It refuses to know where the fields go.

use super::{Column, Dialect, Role, generic_role};
use crate::amount::{Amount, Average};
use crate::moment::{self, Moment, Zone};
use crate::order::Order;
use crate::problem::{Complaint, Problem};
use crate::row::{IntervalRow, Label, Measure};
use std::collections::BTreeMap;
use std::fmt::Write;

/// Writes the fields of rows.
#[derive(Debug)]
pub(crate) struct Encoder {
    dialect: Dialect,
    columns: Vec<Column>,
    begun: bool,
    zone: Option<Zone>,
    round: bool,
    /// What rounding left over, plus a half.
    owed: BTreeMap<(String, Measure), Amount>,
    /// Rows whose field has no column, by field.
    pub left_out: BTreeMap<&'static str, u64>,
    key: String,
}

impl Encoder {
    /// An encoder; `names` are the columns of a dialect that leaves them open.
    pub fn new(dialect: Dialect, names: &[String], zone: Option<Zone>, round: bool) -> Result<Self, Complaint> {
        let layout = dialect.layout();
        if layout.local && zone.is_none() {
            return Err(Complaint::new(Problem::Zone, "", dialect.name()));
        }
        let mut columns = layout.columns.to_vec();
        if dialect == Dialect::Iex && !names.is_empty() {
            columns = Vec::new();
            for name in names {
                let own = layout.columns.iter().find(|column| column.name.eq_ignore_ascii_case(name)).copied();
                let role = own.map(|column| column.role).or_else(|| generic_role(name));
                let role = role.ok_or_else(|| Complaint::new(Problem::Header, "", name))?;
                let name = Measure::ALL.iter().map(|measure| measure.name()).find(|known| known.eq_ignore_ascii_case(name));
                let name = own.map(|column| column.name).or(name).unwrap_or("");
                columns.push(Column { name, role, required: false });
            }
        }
        let (begun, owed, left_out, key) = (false, BTreeMap::new(), BTreeMap::new(), String::new());
        Ok(Self { dialect, columns, begun, zone, round, owed, left_out, key })
    }

    /// The columns' names; complete once a row was encoded.
    pub fn names(&self) -> impl Iterator<Item = &'static str> + '_ {
        self.columns.iter().map(|column| column.name)
    }

    /// Writes a row's fields; `false` when this row has no place in the file.
    pub fn fields(&mut self, row: &IntervalRow, fields: &mut Vec<String>) -> Result<bool, Complaint> {
        let layout = self.dialect.layout();
        if !self.begun {
            self.begun = true;
            if self.dialect == Dialect::Forecast && row.label(Label::Path).is_empty() {
                self.columns.retain(|column| column.role != Role::Label(Label::Path));
            }
        }
        let refused = |problem, field, found: &dyn ToString| Err(Complaint::new(problem, field, &found.to_string()));
        if layout.length_s.is_some_and(|length| length != row.interval_s) {
            return refused(Problem::NotHeld, "interval_s", &row.interval_s);
        }
        let local = self.zone.as_ref().map_or(row.start, |zone| zone.at(row.start.utc_s));
        if self.dialect == Dialect::Forecast && self.zone.as_ref().is_some_and(|zone| zone.moments(local.clock()).1 == Some(local))
        {
            *self.left_out.entry("second hour").or_default() += 1;
            return Ok(false);
        }
        fields.resize_with(self.columns.len(), String::new);
        let Self { columns, key, owed, zone, .. } = self;
        Order::key(row, key);
        for (column, field) in columns.iter().zip(fields.iter_mut()) {
            field.clear();
            let mut put = |value: &dyn std::fmt::Display| write!(field, "{value}").unwrap_or_default();
            match column.role {
                Role::Label(Label::Queue) if self.dialect == Dialect::Forecast => {
                    let parts = [Label::Queue, Label::Channel, Label::Skills, Label::Language].map(|label| row.label(label));
                    put(&parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/"));
                }
                Role::Label(Label::Channel) if !layout.channels.is_empty() => {
                    let channel = row.label(Label::Channel);
                    match layout.channels.iter().find(|known| known.eq_ignore_ascii_case(channel)) {
                        Some(known) => put(known),
                        None => return refused(Problem::Word, Label::Channel.name(), &channel),
                    }
                }
                Role::Label(label) => put(&row.label(label)),
                Role::Measure(measure) => {
                    if let Some(amount) = row.amount(measure) {
                        let whole = !layout.whole || amount.is_whole();
                        if !whole && !self.round {
                            return refused(Problem::Fraction, measure.name(), &amount);
                        }
                        put(&if layout.whole && self.round { carried(owed, key, measure, amount) } else { amount });
                    }
                }
                Role::HandleTotal => row.handle().iter().for_each(|total| put(total)),
                Role::AverageHandle => {
                    if let Some((total, of)) = row.handle().zip(row.worked_on()) {
                        put(&Average::of(total, of));
                    }
                }
                Role::AverageTalk => {
                    if let Some((total, of)) = row.handle().zip(row.worked_on()) {
                        put(&Average::of(total.minus(row.amount(Measure::Wrap).unwrap_or_default()), of));
                    }
                }
                Role::AverageWrap => {
                    let wrap = row.amount(Measure::Wrap).unwrap_or_default();
                    put(&Average::of(wrap, row.worked_on().unwrap_or_default()));
                }
                // Only read: no layout has it.
                Role::AverageHold => {}
                Role::Start => put(&row.start),
                Role::StartUniversal => put(&row.start.universal()),
                Role::StartCompact => put(&compact(local)),
                Role::EndCompact => {
                    let end = zone.as_ref().map_or(local, |zone| zone.at(row.start.utc_s + i64::from(row.interval_s)));
                    let read = zone.as_ref().and_then(|zone| moment::seconds_until(zone, local, end.clock()));
                    if read != Some(row.interval_s) {
                        return refused(Problem::NotHeld, "interval_s", &row.interval_s);
                    }
                    put(&compact(end));
                }
                Role::StartPlain => put(&local.clock().strftime("%Y-%m-%d %H:%M:%S")),
                Role::Date => put(&local.clock().strftime("%m%d%Y")),
                Role::Period => put(&local.clock().strftime("%H:%M")),
                Role::ZoneName => zone.iter().for_each(|zone| put(zone)),
                Role::LengthSeconds => put(&row.interval_s),
                Role::LengthMinutes => put(&(row.interval_s / 60)),
                Role::LengthWord => match row.interval_s {
                    900 => put(&"15mins"),
                    1_800 => put(&"30mins"),
                    length if length == moment::day_s(zone.as_ref(), row.start) => put(&"daily"),
                    length => return refused(Problem::NotHeld, "interval_s", &length),
                },
            }
            if column.required && field.is_empty() {
                return refused(Problem::Missing, column.name, &"");
            }
        }
        // An optional last column is left away, not left empty, where there is no header.
        if !layout.header && fields.last().is_some_and(String::is_empty) {
            fields.pop();
        }
        self.count_left_out(row);
        Ok(true)
    }

    fn count_left_out(&mut self, row: &IntervalRow) {
        let held = |wanted: Role| self.columns.iter().any(|column| column.role == wanted);
        let handle = [Role::HandleTotal, Role::AverageHandle, Role::AverageTalk].into_iter().any(held);
        let (left_out, path) = (&mut self.left_out, self.dialect == Dialect::Forecast);
        for measure in Measure::ALL.iter().filter(|measure| row.amount(**measure).is_some()) {
            let part = matches!(measure, Measure::Handle | Measure::Talk | Measure::Hold | Measure::Wrap);
            if !(held(Role::Measure(*measure)) || part && handle) {
                *left_out.entry(measure.name()).or_default() += 1;
            }
        }
        for label in Label::ALL.iter().filter(|label| !row.label(**label).is_empty()) {
            // The long table's id is made of these.
            let joined = path && matches!(label, Label::Channel | Label::Skills | Label::Language);
            if !(joined || held(Role::Label(*label))) {
                *left_out.entry(label.name()).or_default() += 1;
            }
        }
    }
}

/// A whole number near the amount; what is over or short goes to the next interval of the same queue.
fn carried(owed: &mut BTreeMap<(String, Measure), Amount>, key: &str, measure: Measure, amount: Amount) -> Amount {
    let half = Amount::parse("0.5").unwrap_or_default();
    let owed = owed.entry((key.to_owned(), measure)).or_insert(half);
    let sum = amount.plus(*owed);
    let whole = Amount::whole(sum.floor()).unwrap_or(amount);
    *owed = sum.minus(whole);
    whole
}

fn compact(local: Moment) -> impl std::fmt::Display {
    local.clock().strftime("%Y%m%d %H:%M")
}
