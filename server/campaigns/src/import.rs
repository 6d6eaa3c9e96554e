//! Adds a list, as JSON or as a file, to a campaign or to the do-not-call list, and reports on it in an [`Import`].

use super::data::{BYTES_MAX, Data, ROWS_MAX, too_many_rows};
use super::do_not_call::{HELD_MAX, Source};
use super::error::{Error, ErrorKind, Language, Result, Text, text};
use super::operation::Request;
use super::row::{NewRow, Row};
use super::sheet::{Column, Reading};
use super::store::Store;
use serde::Serialize;
use std::sync::Arc;
use tidegate_services::internal::wall_ms;
use utoipa::ToSchema;

const ERRORS_MAX: usize = 100;
const SAMPLE_ROWS: usize = 5;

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
    invalid: usize,
    /// Added rows that have an address on the do-not-call list.
    do_not_call: usize,
    /// The first 100.
    errors: Vec<LineError>,
    columns: Vec<Column>,
    /// The first lines of a file that were left out as titles, totals or comments.
    skipped_lines: Vec<u64>,
    /// The first valid rows, as they were understood.
    sample: Vec<NewRow>,
}

#[derive(Serialize, ToSchema)]
#[schema(as = CampaignImportError)]
struct LineError {
    /// The line of a file, or the place in a JSON list, from 1.
    line: u64,
    message: String,
}

impl Import {
    /// Gives each row to `take`, which returns its faults.
    fn read(request: &Request, reading: &Reading, sent: Sent, mut take: impl FnMut(NewRow) -> Result<Vec<Text>>) -> Result<Self> {
        let mut import = Self { dry_run: request.optional("dry_run")?.unwrap_or(false), ..Self::default() };
        let mut lines = 0;
        let mut each = |line, row: Result<NewRow, Text>| {
            // A compressed file can hold any number.
            lines += 1;
            if lines > HELD_MAX {
                return Err(too_long());
            }
            row.map_or_else(|fault| Ok(vec![fault]), &mut take)?
                .iter()
                .for_each(|fault| import.refuse(line, fault, request.language));
            Ok(())
        };
        match sent {
            Sent::Rows(rows) => rows.into_iter().zip(1..).try_for_each(|(row, line)| each(line, Ok(row)))?,
            Sent::File(file) => (import.columns, import.skipped_lines) = reading.read(file, each)?,
        }
        Ok(import)
    }

    fn refuse(&mut self, line: u64, fault: &Text, language: Language) {
        self.invalid += 1;
        if self.errors.len() < ERRORS_MAX {
            self.errors.push(LineError { line, message: fault.get(language).to_owned() });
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

fn too_long() -> Error {
    let message = text(
        format!("A file can have {HELD_MAX} lines or addresses."),
        format!("每个文件最多 {HELD_MAX} 行或 {HELD_MAX} 个地址。"),
    );
    Error::new(ErrorKind::TooLarge, message)
}

fn reading(request: &Request) -> Result<Reading> {
    let (sheet, address_columns) = (request.optional("sheet")?, request.optional("address_columns")?);
    Ok(Reading { sheet, address_columns, consent: request.optional("consent")?, ..Reading::default() })
}

pub(super) async fn into_campaign(store: &Arc<Store>, request: Request, sent: Sent) -> Result<Import> {
    let (id, asked, now) = (request.required("campaign")?, request.clone(), wall_ms());
    let settings = Arc::clone(&store.read(request.tenant).await?.campaign(id)?.settings);
    let channel = settings.channel;
    let reading = Reading { channel: Some(channel), country: settings.country.clone(), ..reading(&request)? };
    let check = move |_: &Data| {
        let (mut rows, mut bytes, mut sample) = (Vec::<Row>::new(), 0, Vec::new());
        let import = Import::read(&asked, &reading, sent, |new| {
            let shown = (sample.len() < SAMPLE_ROWS).then(|| new.clone());
            let row = match new.checked(channel, reading.country.as_deref(), now) {
                Ok(row) => row,
                Err(fault) => return Ok(vec![fault]),
            };
            sample.extend(shown.map(|shown| NewRow { addresses: row.addresses.clone(), ..shown }));
            bytes += row.bytes();
            rows.push(row);
            if rows.len() > ROWS_MAX || bytes > BYTES_MAX { Err(too_many_rows()) } else { Ok(Vec::new()) }
        })?;
        Ok((Import { sample, ..import }, rows))
    };
    let (import, rows) = store.compute(request.tenant, check).await?;
    let add = move |import: &mut Import, data: &mut Data| {
        let listed: Vec<bool> = rows.iter().map(|row| row.addresses.iter().any(|address| data.is_listed(address))).collect();
        let campaign = data.campaign_mut(id)?;
        if campaign.settings.channel != channel {
            return Err(Error::stale());
        }
        for (number, is_listed) in campaign.append(rows)?.into_iter().zip(listed) {
            import.count(number.is_some());
            import.do_not_call += usize::from(number.is_some() && is_listed);
        }
        Ok(())
    };
    import.apply(store, &request, add).await
}

pub(super) async fn into_do_not_call(store: &Arc<Store>, request: Request, country: Option<String>, sent: Sent) -> Result<Import> {
    let (asked, reading, now) = (request.clone(), Reading { country, ..reading(&request)? }, wall_ms());
    let source = if matches!(sent, Sent::File(_)) { Source::Import } else { Source::Api };
    let check = move |_: &Data| {
        let mut addresses = Vec::new();
        // One wrong number must not keep a customer's others off the list.
        let import = Import::read(&asked, &reading, sent, |row| {
            let taken = row.addresses.iter().map(|written| reading.normalise(written).map(|address| addresses.push(address)));
            let faults = taken.filter_map(Result::err).collect();
            if addresses.len() > HELD_MAX { Err(too_long()) } else { Ok(faults) }
        })?;
        Ok((import, addresses))
    };
    let (import, addresses) = store.compute(request.tenant, check).await?;
    let add = move |import: &mut Import, data: &mut Data| {
        addresses.iter().try_for_each(|address| data.list(address, source, now).map(|is_new| import.count(is_new)))
    };
    import.apply(store, &request, add).await
}
