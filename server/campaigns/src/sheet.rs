//! Reads a list of customers from a spreadsheet or a text file, and accounts for every sheet, line and address in it.

mod columns;
mod mapping;
mod parts;

pub(super) use columns::Column;
pub(super) use mapping::Mapping;

use super::address::{Channel, addresses_in, check_length, country_named, is_date, normalise, split_extension};
use super::consent_cells::ConsentCells;
use super::error::{Error, ErrorKind, Result, Text, shown, text};
use super::row::{NewRow, zone_name};
use mapping::Use;
use parts::{Fields, Parts, fields};
use serde::Serialize;
use std::collections::BTreeSet;
use tidegate_exchange::table::{Row, Table, displayed, header, multiline_fields, skipped_lines};
use tidegate_model::spreadsheet::unguarded_text;
use utoipa::ToSchema;

const COLUMNS_MAX: usize = 200;
/// Rows by which a column without a known header is judged.
const SAMPLE_ROWS: usize = 20;
const UNMAPPED_VALUES_MAX: usize = 100;
/// Compared in any case.
const EMPTY: [&str; 11] = ["", "-", "--", "—", "/", "n/a", "#n/a", "null", "none", "nan", "无"];

/// A sheet of a workbook, or a file of an archive.
#[derive(Serialize, ToSchema)]
#[schema(as = CampaignImportSheet)]
pub(super) struct Sheet {
    /// Empty for a plain file.
    pub(super) name: String,
    pub(super) is_read: bool,
    /// The first lines that were left out as titles, totals or comments.
    pub(super) skipped_lines: Vec<u64>,
}

/// What a line gives. It may give several.
pub(super) enum Found {
    Row(NewRow),
    Fault(Text),
    Warning(Text),
    /// The mapping leaves it out.
    LeftOut,
    /// The mapping puts these on the do-not-call list. Their row follows.
    DoNotCall(Vec<String>),
}

/// Takes what was found, with the number of its line.
type Each<'a> = &'a mut dyn FnMut(u64, Found) -> Result<()>;

#[derive(Default)]
pub(super) struct Reading {
    /// None for the do-not-call list, which takes addresses of every kind and nothing else.
    pub(super) channel: Option<Channel>,
    pub(super) country: Option<String>,
    pub(super) sheet: Option<String>,
    /// Their headers, separated by commas.
    pub(super) address_columns: Option<String>,
    /// The source of a consent that the file does not name.
    pub(super) consent: Option<String>,
    pub(super) mapping: Option<Mapping>,
}

/// How far one sheet is accounted for.
struct Progress {
    columns: Vec<Column>,
    /// What no column or error has accounted for yet.
    unread: Fields,
    /// The lines among those that are rows of the table.
    rows: BTreeSet<u64>,
}

/// One line, while its cells are read.
#[derive(Default)]
struct Draft {
    row: NewRow,
    faults: Vec<Text>,
    /// Values that need a meaning, each with its column's place in the file.
    unmapped: Vec<(usize, String)>,
    is_left_out: bool,
    is_do_not_call: bool,
}

fn is_filled(value: &str) -> bool {
    !EMPTY.iter().any(|empty| empty.eq_ignore_ascii_case(value))
}

/// What a form was given in place of a number, such as 0 or 999-999-9999.
fn is_placeholder(written: &str) -> bool {
    let digits: BTreeSet<char> = written.chars().filter(|c| c.is_alphanumeric()).collect();
    digits.len() <= 1 && digits.iter().all(char::is_ascii_digit)
}

impl Reading {
    /// Calls `each` with the name of a sheet, the number of a line and what it gives.
    pub(super) fn read(
        &self,
        file: Vec<u8>,
        mut each: impl FnMut(&str, u64, Found) -> Result<()>,
    ) -> Result<(Vec<Column>, Vec<Sheet>)> {
        let mut parts = Parts::open(file)?;
        let known = self.known_headers();
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        // Another sheet of a campaign's workbook may well list those who must not be called.
        let takes_one = self.channel.is_some() || self.sheet.is_some() || parts.names.len() == 1;
        let chosen = takes_one.then(|| parts.choose(self.sheet.as_deref(), &known)).transpose()?;
        let mut order: Vec<_> = parts.names.iter().cloned().enumerate().collect();
        order.sort_by_key(|(part, _)| Some(*part) != chosen);
        let mut columns: Vec<Column> = Vec::new();
        let mut sheets = Vec::new();
        let mut unusable = None;
        let mut has_rows = false;
        for (part, name) in order {
            let mut each = |line, found: Found| {
                has_rows |= matches!(found, Found::Row(_));
                each(&name, line, found)
            };
            let mut progress = Progress { columns: Vec::new(), unread: parts.fields(part)?, rows: BTreeSet::new() };
            let is_read = chosen.is_none_or(|chosen| chosen == part);
            let mut skipped = Vec::new();
            match is_read.then(|| parts.table(part, &known, self.channel.is_some())) {
                Some(Ok(mut table)) => {
                    let fault = self.read_table(&mut table, &mut progress, takes_one, &mut each)?;
                    unusable = unusable.or(fault);
                    skipped = skipped_lines(&table);
                }
                Some(Err(error)) if takes_one => return Err(error),
                Some(Err(error)) if !progress.unread.is_empty() => each(1, Found::Warning(error.text))?,
                _ => {}
            }
            self.account_for_rest(&progress, is_read, &mut skipped, &mut each)?;
            progress.columns.retain(|new| columns.iter().all(|column| column.name != new.name));
            columns.extend(progress.columns.into_iter().take(COLUMNS_MAX.saturating_sub(columns.len())));
            sheets.push(Sheet { name, is_read, skipped_lines: skipped });
        }
        match unusable.filter(|_| !has_rows) {
            // Whoever maps columns needs to see them.
            Some(fault) if self.mapping.is_some() => each("", 1, Found::Fault(fault))?,
            Some(fault) => return Err(Error::new(ErrorKind::Invalid, fault)),
            None => {}
        }
        Ok((columns, sheets))
    }

    /// Returns why its columns cannot be used, if so.
    fn read_table(&self, table: &mut Table<'_>, progress: &mut Progress, is_only: bool, each: Each<'_>) -> Result<Option<Text>> {
        let (line, mut names) = header(table);
        // In a bare list, the first address may have been taken for a header.
        let first = names.iter().any(|name| self.is_address(name)).then(|| std::mem::take(&mut names));
        let mut rows = std::iter::from_fn(|| table.next_row().transpose());
        let sample: Vec<Row> = rows.by_ref().take(SAMPLE_ROWS).collect::<Result<_, _>>()?;
        let cells = |row: &Row| (0..COLUMNS_MAX).map(|at| row.text(at).ok().flatten().unwrap_or_default().to_owned()).collect();
        progress.columns =
            self.columns(&names, &first.iter().cloned().chain(sample.iter().map(cells)).collect::<Vec<_>>(), is_only);
        if let Err(fault) = self.check_columns(&progress.columns) {
            return Ok(Some(fault));
        }
        let home = progress.columns.iter().find_map(|column| column.home.as_deref()).map(shown);
        if let Some((home, country)) = home.zip(self.country.as_deref()) {
            let en = format!("“{home}” was taken for the country {country}. If it is another, map the column and this value.");
            each(line.max(1), Found::Warning(text(en, format!("“{home}”已按国家 {country} 处理。如非该国，请映射此列及该值。"))))?;
        }
        let has_zones = progress.columns.iter().any(|column| column.is(Use::Zone));
        for column in progress.columns.iter().filter(|column| !has_zones && column.may_hold_zones()) {
            let name = shown(&column.name);
            let en = format!(
                "“{name}” may be the customer's time zone, but calling hours follow the number. To use it, map it to zone, and any offsets to zones."
            );
            each(
                line.max(1),
                Found::Warning(text(
                    en,
                    format!(
                        "“{name}”可能是客户的时区，但联系时段目前按号码判断。如需使用，请将该列映射为时区，并把其中的时差值映射为具体时区。"
                    ),
                )),
            )?;
        }
        if let Some(first) = &first {
            let cell = |at: usize| first.get(at).map(String::as_str);
            let draft = self.draft(&progress.columns, |column| Ok(cell(column.at)));
            self.hand_over(draft, line..=line, cell, progress, each)?;
        }
        let width = names.len().max(progress.columns.len());
        for row in sample.into_iter().map(Ok).chain(rows) {
            let row = row?;
            let cell = |column: &Column| {
                let stored = row.text(column.at).map_err(|fault| Error::from(fault).text)?;
                let is_shown = matches!(column.used_as, Some(Use::Attribute | Use::Customer | Use::Status | Use::AreaCode));
                Ok(displayed(&row, column.at).filter(|_| is_shown).or(stored))
            };
            let draft = match self.check_quotes(&row, width) {
                Ok(()) => self.draft(&progress.columns, cell),
                Err(fault) => Draft { faults: vec![fault], ..Draft::default() },
            };
            let breaks: usize = multiline_fields(&row).map(|field| field.matches('\n').count()).sum();
            let lines = row.line()..=row.line() + breaks as u64;
            self.hand_over(draft, lines, |at| row.text(at).ok().flatten(), progress, each)?;
        }
        Ok(None)
    }

    /// Passes a line on, and strikes off the cells that it accounts for.
    fn hand_over<'a>(
        &self,
        draft: Draft,
        lines: std::ops::RangeInclusive<u64>,
        cell: impl Fn(usize) -> Option<&'a str>,
        progress: &mut Progress,
        each: Each<'_>,
    ) -> Result<()> {
        let Draft { row, mut faults, unmapped, is_left_out, is_do_not_call } = draft;
        let is_campaign = self.channel.is_some();
        let used_columns = progress.columns.iter().filter(|column| column.is(Use::Address) || column.is_declared);
        let mut used: BTreeSet<String> = used_columns.filter_map(|column| cell(column.at)).flat_map(fields).collect();
        // Of several columns of ids, a row keeps one.
        used.extend(row.key.iter().chain(&row.customer).flat_map(|id| fields(id)));
        if row.addresses.is_empty() {
            used.clear();
        }
        // A refusal counts despite faults in other cells, because it also ends rows that were added earlier.
        let is_refusal = row.consent_refused && !row.addresses.is_empty();
        let is_named = is_campaign && !is_refusal && (is_left_out || !faults.is_empty());
        for line in lines.clone() {
            let Some(mut rest) = progress.unread.remove(&line) else { continue };
            rest.retain(|field| !is_named && !used.contains(field));
            if !rest.is_empty() {
                progress.unread.insert(line, rest);
                progress.rows.insert(line);
            }
        }
        let line = *lines.start();
        if is_named && is_left_out {
            return each(line, Found::LeftOut);
        }
        if is_named {
            for (at, value) in unmapped {
                let has_room = |column: &&mut Column| column.at == at && column.unmapped_values.len() < UNMAPPED_VALUES_MAX;
                if let Some(column) = progress.columns.iter_mut().find(has_room) {
                    column.unmapped_values.insert(value);
                }
            }
            return each(line, Found::Fault(faults.swap_remove(0)));
        }
        // One wrong number must not keep a customer's others off the do-not-call list.
        faults
            .into_iter()
            .try_for_each(|fault| each(line, if is_refusal { Found::Warning(fault) } else { Found::Fault(fault) }))?;
        if is_do_not_call && is_campaign {
            each(line, Found::DoNotCall(row.addresses.clone()))?;
        }
        each(line, Found::Row(row))
    }

    /// Names each address that is in no column of addresses. The do-not-call list takes one that stands alone outside the table.
    fn account_for_rest(&self, progress: &Progress, is_read: bool, skipped: &mut Vec<u64>, each: Each<'_>) -> Result<()> {
        let takes_more = is_read && self.channel.is_none() && self.address_columns.is_none();
        for (line, field) in progress.unread.iter().flat_map(|(line, rest)| rest.iter().map(move |field| (*line, field))) {
            let found = addresses_in(field, self.channel, self.country.as_deref());
            if takes_more && !found.is_empty() && !progress.rows.contains(&line) && self.is_address(field) {
                skipped.retain(|skipped| *skipped != line);
                each(line, Found::Row(NewRow { addresses: vec![field.clone()], ..NewRow::default() }))?;
                continue;
            }
            for address in found.iter().map(|address| shown(address)) {
                let warning = if is_read {
                    let en = format!("“{address}” was not taken, because it is not in a column of addresses.");
                    text(en, format!("“{address}”不在号码或地址列中，未被采用。"))
                } else {
                    text(format!("“{address}” is on a sheet that was not read."), format!("“{address}”所在的工作表未读取。"))
                };
                each(line, Found::Warning(warning))?;
            }
        }
        Ok(())
    }

    /// A stray quotation mark makes one field of all up to the next, which would show a customer the rows of others.
    fn check_quotes(&self, row: &Row, width: usize) -> Result<(), Text> {
        let holds_rows = |field: &str, separator: char| {
            let parts = || field.split([separator, '\n']).filter(|part| !part.trim().is_empty());
            field.matches(separator).count() + 1 >= width
                && (field.matches('"').count() % 2 == 1 || parts().any(|part| self.is_address(part)))
                && (width == 1 || !parts().all(|part| self.is_address(part)))
        };
        if !multiline_fields(row).any(|field| [',', ';', '\t', '|'].into_iter().any(|separator| holds_rows(field, separator))) {
            return Ok(());
        }
        let breaks: usize = multiline_fields(row).map(|field| field.matches('\n').count()).sum();
        let (first, last) = (row.line(), row.line() + breaks as u64);
        Err(text(
            format!("A quotation mark joins lines {first} to {last}, so they were left out. Close or remove it, or upload XLSX."),
            format!("引号把第 {first} 至 {last} 行连成了一行，这些行均未导入。请补上或删除该引号，或改用 XLSX。"),
        ))
    }

    fn normalise(&self, written: &str) -> Result<String, Text> {
        self.normalise_in(written, self.country.as_deref())
    }

    fn normalise_in(&self, written: &str, country: Option<&str>) -> Result<String, Text> {
        normalise(self.channel.unwrap_or_else(|| Channel::of_address(written)), written, country)
    }

    fn is_address(&self, written: &str) -> bool {
        // Any word could be an OpenID.
        (self.channel != Some(Channel::Wechat) || Channel::of_address(written) == Channel::Wechat)
            && !is_date(written)
            && self.normalise(written).is_ok()
    }

    /// A cell may hold several.
    fn addresses<'a>(&self, cell: &'a str) -> impl Iterator<Item = &'a str> {
        let parts: Vec<_> =
            cell.split([';', ',', '/', '|', '\n', '；', '，', '、']).map(str::trim).filter(|it| !it.is_empty()).collect();
        let are_several = parts.len() > 1 && self.normalise(cell).is_err() && parts.iter().any(|part| self.is_address(part));
        if are_several { parts } else { vec![cell] }.into_iter()
    }

    fn draft<'a>(&self, columns: &[Column], cell: impl Fn(&Column) -> Result<Option<&'a str>, Text>) -> Draft {
        let mut draft = Draft::default();
        let mut consent = ConsentCells::default();
        let mut filled_cells = Vec::new();
        for column in columns.iter().filter(|column| self.channel.is_some() || !column.is(Use::Ignore)) {
            let value = cell(column).and_then(|value| value.map(|value| column.checked(unguarded_text(value))).transpose());
            let value = match value {
                Ok(value) => value,
                Err(fault) => {
                    // A row of the wrong width has the same fault in every cell.
                    if !column.is(Use::Ignore) && !draft.faults.contains(&fault) {
                        draft.faults.push(fault);
                    }
                    continue;
                }
            };
            let filled = value.filter(|value| is_filled(value));
            let is_place = column.is(Use::Country) || column.is(Use::Zone);
            let judged = match value.and_then(|value| column.meaning(value)).filter(|_| !is_place) {
                Some(meaning) => consent.add_mapped(column.kind, &column.name, meaning),
                None => consent.add(column.kind, &column.name, filled),
            };
            if let Err(fault) = judged {
                draft.hold(column, filled, fault);
            }
            let Some(value) = value else { continue };
            filled_cells.extend(filled.map(|value| (column, value)));
            match column.used_as {
                Some(Use::Attribute | Use::Status | Use::Country | Use::AreaCode) if self.channel.is_some() => {
                    if column.is_name {
                        draft.row.attributes.entry("name".to_owned()).or_insert_with(|| value.to_owned());
                    }
                    draft.row.attributes.insert(column.name.clone(), value.to_owned());
                }
                Some(Use::Key) if filled.is_some() => draft.row.key = Some(value.to_owned()),
                Some(Use::Customer) if filled.is_some() => draft.row.customer = Some(value.to_owned()),
                _ => {}
            }
        }
        for (column, value) in filled_cells.iter().filter(|(column, _)| column.is(Use::Address)) {
            // Each number has the code on its left, if the file has several.
            let beside = |used_as| {
                let all = columns.iter().filter(|other| other.is(used_as));
                let nearest = all.min_by_key(|other| (other.at > column.at, other.at.abs_diff(column.at)))?;
                filled_cells.iter().find(|(other, _)| other.at == nearest.at).copied()
            };
            for written in self.addresses(value) {
                self.add_address(&mut draft, written, beside(Use::Country), beside(Use::AreaCode).map(|(_, area)| area));
            }
        }
        for (column, value) in filled_cells.iter().filter(|(column, _)| column.is(Use::Zone)) {
            match zone_name(column.meaning(value).unwrap_or(value), &draft.row.addresses) {
                Ok(zone) => draft.row.zone = Some(zone),
                Err(fault) => draft.hold(column, Some(value), fault),
            }
        }
        draft.row.consent = consent.record(self.consent.as_deref());
        draft.row.consent_refused = consent.is_refused;
        draft.is_left_out = consent.is_left_out;
        draft.is_do_not_call = consent.is_do_not_call;
        draft
    }

    fn add_address(&self, draft: &mut Draft, written: &str, country_cell: Option<(&Column, &str)>, area: Option<&str>) {
        let mut country = self.country.as_deref();
        if let Some((column, value)) = country_cell.filter(|(column, value)| column.home.as_deref() != Some(*value)) {
            country = country_named(column.meaning(value).unwrap_or(value));
            if country.is_none() && self.normalise_in(written, None).is_err() && !is_placeholder(written) {
                let name = shown(value);
                let en = format!("“{name}” is not a country code such as +44 or GB. Map it to one.");
                return draft.hold(column, Some(value), text(en, format!("“{name}”不是 +86 或 CN 这样的国家代码，请映射该值。")));
            }
        }
        let is_local = |area: &&str| {
            written.starts_with(|c| matches!(c, '1'..='9'))
                && !written.contains('@')
                && (!written.starts_with(area) || written.len() < 9)
        };
        let joined = area.filter(is_local).and_then(|area| self.normalise_in(&format!("{area} {written}"), country).ok());
        let address = joined.map_or_else(|| self.normalise_in(written, country), Ok);
        // WhatsApp keeps forms of numbers that the numbering plans have dropped.
        let is_exempt = self.channel == Some(Channel::Whatsapp);
        match address.and_then(|address| if is_exempt { Ok(address) } else { check_length(address, written) }) {
            Ok(address) => {
                if let Some((_, extension)) = split_extension(written).filter(|_| address.starts_with('+')) {
                    draft.row.attributes.entry("extension".to_owned()).or_insert_with(|| extension.to_owned());
                }
                draft.row.addresses.push(address);
            }
            Err(_) if is_placeholder(written) => {}
            Err(fault) => draft.faults.push(fault),
        }
    }
}

impl Draft {
    fn hold(&mut self, column: &Column, value: Option<&str>, fault: Text) {
        self.faults.push(fault);
        self.unmapped.extend(value.filter(|value| value.len() <= 1_000).map(|value| (column.at, value.to_owned())));
    }
}
