//! Adds a list, as JSON or as a file, to a campaign or to the do-not-call list, and reports on it in an [`Import`].

use super::address::{Channel, normalise};
use super::data::{BYTES_MAX, Campaign, Data, ROWS_MAX, too_many_rows};
use super::do_not_call::{ENTRIES_MAX, HELD_MAX, Source};
use super::error::{Error, ErrorKind, Language, Result, Text, text};
use super::operation::Request;
use super::row::{NewRow, Outcome, Row};
use super::sheet::{Column, Found, Mapping, Reading, Sheet};
use super::store::Store;
use serde::Serialize;
use std::collections::HashSet;
use std::sync::Arc;
use tidegate_services::wall_ms;
use tokio::task::spawn_blocking;
use utoipa::ToSchema;

const ERRORS_MAX: usize = 100;
const SAMPLE_ROWS: usize = 5;
/// Addresses that go onto the do-not-call list in one change.
const BATCH_SIZE: usize = 20_000;
const SHORT_LIST: usize = 20;

pub(super) enum Sent {
    Rows(Vec<NewRow>),
    File(Vec<u8>),
}

/// What became of a list. Valid rows are added even if others are not.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = CampaignImport)]
pub(super) struct Import {
    /// Nothing was changed.
    dry_run: bool,
    added: usize,
    /// Left out, because they were there already.
    duplicates: usize,
    /// Lines with an error, and those that are held until a column or a value is mapped.
    invalid: usize,
    /// Lines that the mapping leaves out.
    left_out: usize,
    /// Pending rows that a refusal of consent ends.
    withdrawn: usize,
    /// Added rows that have an address on the do-not-call list.
    do_not_call: usize,
    /// Addresses that the mapping puts on the do-not-call list.
    listed: usize,
    /// Rows with a refusal that holds for this campaign only, because their addresses are not on the do-not-call list.
    refused_only_here: usize,
    #[serde(skip)]
    to_list: Vec<String>,
    /// The first 100.
    errors: Vec<LineError>,
    /// The first 100 things to check, such as an address outside the columns of addresses.
    warnings: Vec<LineError>,
    warning_count: usize,
    columns: Vec<Column>,
    /// All of a workbook or an archive. A campaign reads one, and the do-not-call list all.
    sheets: Vec<Sheet>,
    /// The first lines of a file that were left out as titles, totals or comments.
    skipped_lines: Vec<u64>,
    /// The first valid rows, as they were understood.
    sample: Vec<NewRow>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = CampaignImportError)]
struct LineError {
    /// In a workbook or an archive.
    sheet: Option<String>,
    /// The line of a file, or the place in a JSON list, from 1.
    line: u64,
    message: String,
}

impl Import {
    /// Gives each row to `take`, which returns its faults.
    fn read(
        request: &Request,
        mut reading: Reading,
        sent: Sent,
        mut take: impl FnMut(u64, NewRow) -> Result<Vec<Text>>,
    ) -> Result<Self> {
        let mut import = Self { dry_run: request.optional("dry_run")?.unwrap_or(false), ..Self::default() };
        let mut lines = 0;
        let mut each = |sheet: &str, line: u64, found: Found| {
            // A compressed file can hold any number.
            lines += usize::from(!matches!(found, Found::Warning(_) | Found::DoNotCall(_)));
            if lines > HELD_MAX {
                return Err(too_long());
            }
            let note = |notes: &mut Vec<LineError>, message: &Text| {
                if notes.len() < ERRORS_MAX {
                    let sheet = (!sheet.is_empty()).then(|| sheet.to_owned());
                    notes.push(LineError { sheet, line, message: message.get(request.language).to_owned() });
                }
            };
            let mut faults = Vec::new();
            match found {
                Found::Row(row) => faults = take(line, row)?,
                Found::Fault(fault) => faults.push(fault),
                Found::Warning(warning) => {
                    import.warning_count += 1;
                    note(&mut import.warnings, &warning);
                }
                Found::LeftOut => import.left_out += 1,
                Found::DoNotCall(addresses) => import.to_list.extend(addresses),
            }
            import.invalid += faults.len();
            for fault in &faults {
                note(&mut import.errors, fault);
            }
            Ok(())
        };
        match sent {
            Sent::Rows(rows) => rows.into_iter().zip(1..).try_for_each(|(row, line)| each("", line, Found::Row(row)))?,
            Sent::File(mut file) => {
                reading.mapping = request.optional::<String>("mapping")?.map(|json| Mapping::read(&json, &mut file)).transpose()?;
                (import.columns, import.sheets) = reading.read(file, each)?;
                let first = import.sheets.iter().find(|sheet| sheet.is_read);
                import.skipped_lines = first.map(|sheet| sheet.skipped_lines.clone()).unwrap_or_default();
            }
        }
        Ok(import)
    }

    /// A duplicate may have had an address that the earlier row lacks.
    fn name_repeats(&mut self, campaign: &Campaign, lines: &[(u64, Vec<String>)], language: Language) {
        if self.duplicates == 0 {
            return;
        }
        let known: HashSet<&String> = campaign.rows().flat_map(|row| &row.addresses).collect();
        let sheet = self.sheets.first().map(|sheet| sheet.name.clone()).filter(|name| !name.is_empty());
        for (line, addresses) in lines {
            for address in addresses.iter().filter(|address| !known.contains(*address)) {
                self.warning_count += 1;
                if self.warnings.len() < ERRORS_MAX {
                    let en = format!("“{address}” was not taken, because another row has this key, customer or first address.");
                    let message = text(en, format!("“{address}”未被采用，因为已有唯一键、客户编号或第一个地址相同的行。"));
                    self.warnings.push(LineError { sheet: sheet.clone(), line: *line, message: message.get(language).to_owned() });
                }
            }
        }
    }

    fn count(&mut self, is_new: bool) {
        *if is_new { &mut self.added } else { &mut self.duplicates } += 1;
    }

    /// A dry run changes a copy.
    async fn apply(
        mut self,
        store: &Arc<Store>,
        request: &Request,
        change: impl FnOnce(&mut Self, &mut Data) -> Result<()> + Send + 'static,
    ) -> Result<Self> {
        if self.dry_run {
            return store.compute(request.tenant, move |data| change(&mut self, &mut data.clone()).map(|()| self)).await;
        }
        store.change(request.tenant, move |data| change(&mut self, data).map(|()| self)).await
    }
}

pub(super) fn too_long() -> Error {
    let message = text(
        format!("A file can have {HELD_MAX} lines or addresses, and 256 MiB when unpacked. Split it."),
        format!("每个文件最多 {HELD_MAX} 行或 {HELD_MAX} 个地址，解压后最多 256 MiB。请拆分文件。"),
    );
    Error::new(ErrorKind::TooLarge, message)
}

fn reading(request: &Request) -> Result<Reading> {
    let (sheet, address_columns) = (request.optional("sheet")?, request.optional("address_columns")?);
    Ok(Reading { sheet, address_columns, consent: request.optional("consent")?, ..Reading::default() })
}

/// Without keys, a customer has one row. A refusal always counts, and a wrong number can be corrected.
fn without_repeats(campaign: &Campaign, mut rows: Vec<Row>) -> Vec<Row> {
    fn customer(row: &Row) -> Option<&String> {
        row.customer.as_ref().filter(|_| {
            row.key.is_none() && matches!(row.result, None | Some(Outcome::Connected | Outcome::Completed | Outcome::Sent))
        })
    }
    let mut unseen: HashSet<String> = rows.iter().filter_map(customer).cloned().collect();
    if !unseen.is_empty() {
        campaign.rows().filter_map(customer).for_each(|known| _ = unseen.remove(known));
    }
    rows.retain(|row| customer(row).is_none_or(|own| unseen.remove(own)));
    rows
}

pub(super) async fn into_campaign(store: &Arc<Store>, request: Request, sent: Sent) -> Result<Import> {
    let (id, asked, now) = (request.required("campaign")?, request.clone(), wall_ms());
    let settings = Arc::clone(&store.read(request.tenant).await?.campaign(id)?.settings);
    let channel = settings.channel;
    let reading = Reading { channel: Some(channel), country: settings.country.clone(), ..reading(&request)? };
    let check = move |_: &Data| {
        let (mut rows, mut bytes, mut sample) = (Vec::<Row>::new(), 0, Vec::new());
        let mut lines = Vec::new();
        let import = Import::read(&asked, reading, sent, |line, new| {
            let shown = (sample.len() < SAMPLE_ROWS).then(|| new.clone());
            let row = match new.checked(channel, settings.country.as_deref(), now) {
                Ok(row) => row,
                Err(fault) => return Ok(vec![fault]),
            };
            sample.extend(shown.map(|shown| NewRow { addresses: row.addresses.clone(), zone: row.zone.clone(), ..shown }));
            bytes += row.bytes();
            lines.push((line, row.addresses.clone()));
            rows.push(row);
            if rows.len() > ROWS_MAX || bytes > BYTES_MAX { Err(too_many_rows()) } else { Ok(Vec::new()) }
        })?;
        Ok((Import { sample, ..import }, rows, lines))
    };
    let (import, rows, lines) = store.compute(request.tenant, check).await?;
    let language = request.language;
    let add = move |import: &mut Import, data: &mut Data| {
        for address in std::mem::take(&mut import.to_list) {
            import.listed += usize::from(data.list(&address, Source::Import, now)?);
        }
        let refusals = rows.iter().filter(|row| row.result == Some(Outcome::NoConsent));
        import.refused_only_here = refusals.filter(|row| !row.addresses.iter().all(|address| data.is_listed(address))).count();
        let sent = rows.len();
        let rows = without_repeats(data.campaign(id)?, rows);
        import.duplicates += sent - rows.len();
        let rules = data.campaign(id)?.rules();
        let is_listed = |row: &Row| row.addresses.iter().any(|to| data.do_not_call.stops(to, rules.heeds_register(row)).is_some());
        let kinds: Vec<_> = rows.iter().map(|row| (is_listed(row), row.is_pending())).collect();
        let refusals = rows.iter().filter(|row| row.result == Some(Outcome::NoConsent) && row.key.is_none());
        let refusers: HashSet<String> = refusals.filter_map(|row| row.customer.clone()).collect();
        let campaign = data.campaign_mut(id)?;
        if campaign.settings.channel != channel {
            return Err(Error::stale());
        }
        let mut pending = campaign.counts().pending as usize;
        for (number, (is_listed, is_pending)) in campaign.append(rows)?.into_iter().zip(kinds) {
            import.count(number.is_some());
            import.do_not_call += usize::from(number.is_some() && is_listed);
            pending += usize::from(number.is_some() && is_pending);
        }
        let has_refused = |row: &&Row| row.is_pending() && row.customer.as_ref().is_some_and(|own| refusers.contains(own));
        let rows = campaign.rows().take_while(|_| !refusers.is_empty());
        for number in rows.filter(has_refused).map(|row| row.number).collect::<Vec<_>>() {
            campaign.update(number, |row| row.finish(Outcome::NoConsent, now));
        }
        import.name_repeats(campaign, &lines, language);
        import.withdrawn = pending - campaign.counts().pending as usize;
        Ok(())
    };
    import.apply(store, &request, add).await
}

pub(super) async fn into_do_not_call(store: &Arc<Store>, request: Request, country: Option<String>, sent: Sent) -> Result<Import> {
    let asked = request.clone();
    let reading = Reading { country: country.clone(), ..reading(&request)? };
    let scope = request.choice("scope")?.unwrap_or_default();
    let now = wall_ms();
    let is_short = matches!(&sent, Sent::Rows(rows) if rows.len() <= SHORT_LIST);
    let source = if matches!(sent, Sent::File(_)) { Source::Import } else { Source::Api };
    let check = move |_: &Data| {
        let mut addresses = Vec::new();
        let import = Import::read(&asked, reading, sent, |_, row| {
            let read = |written: &String| normalise(Channel::of_address(written), written, country.as_deref());
            let taken = row.addresses.iter().map(|written| read(written).map(|address| addresses.push(address)));
            let faults = taken.filter_map(Result::err).collect();
            if addresses.len() > HELD_MAX { Err(too_long()) } else { Ok(faults) }
        })?;
        Ok((import, addresses))
    };
    // A few addresses do not wait for their turn behind a file.
    let (mut import, mut addresses) = if is_short {
        spawn_blocking(move || check(&Data::default())).await.map_err(Error::internal)??
    } else {
        store.compute(request.tenant, check).await?
    };
    // Other changes get in between two batches. A list that may not fit is added whole or not at all.
    let data = store.read(request.tenant).await?;
    let may_not_fit = data.do_not_call.len() + addresses.len() > ENTRIES_MAX;
    let batch_size = if import.dry_run || may_not_fit { usize::MAX } else { BATCH_SIZE };
    while !addresses.is_empty() {
        let batch = addresses.split_off(addresses.len().saturating_sub(batch_size));
        let add = move |import: &mut Import, data: &mut Data| {
            batch
                .iter()
                .try_for_each(|address| data.do_not_call.add_scoped(address, scope, source, now).map(|is_new| import.count(is_new)))
        };
        import = import.apply(store, &request, add).await?;
    }
    Ok(import)
}
