//! [`Data`]: a tenant's campaigns, rows and do-not-call list in the leader's memory.
//!
//! A clone shares everything with its original, and a change copies only the pages that it touches. So readers need no lock, and the
//! store finds what to write by comparing pointers.

use super::do_not_call::{List, Source};
use super::error::{Error, Result, text};
use super::row::{Outcome, Row, Status};
use super::rules::{Effective, Register};
use super::settings::Settings;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashSet};
use std::sync::Arc;
use tidegate_router::events::EventNo;
use utoipa::ToSchema;

/// A tenant's limits.
pub(crate) const CAMPAIGNS_MAX: usize = 200;
pub(crate) const ROWS_MAX: usize = 500_000;
pub(crate) const BYTES_MAX: usize = 256 << 20;
/// It is part of the stored form.
const PAGE_ROWS: u32 = 256;

/// One stored record: rows by their numbers.
pub(crate) type Page = BTreeMap<u32, Arc<Row>>;

#[derive(Clone, Default)]
pub(crate) struct Data {
    pub(crate) last_id: u32,
    pub(crate) campaigns: BTreeMap<u32, Arc<Campaign>>,
    pub(crate) do_not_call: List,
    /// The addresses that have opted out in the change under way.
    pub(crate) opted_out: Vec<String>,
}

/// `stopped` is final. A `finished` campaign has no row left, and is `paused` again when it gets more.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = CampaignState)]
pub(crate) enum State {
    #[default]
    Draft,
    Running,
    Paused,
    Stopped,
    Finished,
}

/// They include rows that were erased or have expired.
#[derive(Clone, Debug, Default, Serialize, Deserialize, ToSchema)]
#[schema(as = CampaignCounts)]
pub(crate) struct Counts {
    pub(crate) rows: u32,
    pub(crate) pending: u32,
    pub(crate) done: u32,
    pub(crate) expired: u32,
    pub(crate) attempts: u32,
    /// Rows by their final result.
    #[schema(value_type = BTreeMap<String, u32>)]
    pub(crate) results: BTreeMap<Outcome, u32>,
    /// Attempts by their result.
    #[schema(value_type = BTreeMap<String, u32>)]
    pub(crate) attempt_results: BTreeMap<Outcome, u32>,
}

/// Its JSON is stored, so a new field needs a default.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Campaign {
    pub(crate) id: u32,
    /// Of its settings.
    pub(crate) revision: u64,
    pub(crate) state: State,
    pub(crate) settings: Arc<Settings>,
    pub(crate) register: Register,
    pub(crate) created_at: u64,
    pub(crate) started_at: Option<u64>,
    pub(crate) ended_at: Option<u64>,
    /// The last event that its triggers have seen.
    pub(crate) events_after: Option<EventNo>,
    /// The node's epoch at its last start. A restore begins another.
    pub(crate) epoch: u64,
    /// The cause in the run of delivery reports that has paused it, until it runs again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) paused_for: Option<String>,
    counts: Counts,
    bytes: usize,
    #[serde(skip)]
    pub(crate) pages: BTreeMap<u32, Arc<Page>>,
    /// The key of its rows is lost, so it can only be deleted.
    #[serde(skip)]
    pub(crate) is_unreadable: bool,
    /// The rows and bytes of the tenant's other campaigns, during a change.
    #[serde(skip)]
    others: (usize, usize),
}

fn unknown(id: u32) -> Error {
    Error::not_found(text(format!("There is no campaign {id}."), format!("外呼任务 {id} 不存在。")))
}

pub(crate) fn unreadable() -> Error {
    Error::refused(text(
        "The key of this campaign's rows is missing. Restore the keys, or delete the campaign.",
        "此外呼任务名单的密钥已丢失。请恢复密钥，或删除该任务。",
    ))
}

pub(crate) fn too_many_rows() -> Error {
    let mib = BYTES_MAX >> 20;
    Error::limit(text(
        format!("A tenant's campaigns can hold {ROWS_MAX} rows and {mib} MiB. Nothing was added. Delete old campaigns first."),
        format!("每个租户的外呼名单最多 {ROWS_MAX} 行、{mib} MiB，本次未添加任何内容。请先删除旧的外呼任务。"),
    ))
}

impl Data {
    /// Those that can be read, oldest first.
    pub(crate) fn campaigns(&self) -> impl Iterator<Item = &Campaign> {
        self.campaigns.values().map(|campaign| &**campaign).filter(|campaign| !campaign.is_unreadable)
    }

    pub(crate) fn campaign(&self, id: u32) -> Result<&Campaign> {
        self.campaigns.get(&id).map(|campaign| &**campaign).ok_or_else(|| unknown(id))
    }

    pub(crate) fn campaign_mut(&mut self, id: u32) -> Result<&mut Campaign> {
        if self.campaign(id)?.is_unreadable {
            return Err(unreadable());
        }
        let (rows, bytes) = self.held();
        let campaign = Arc::make_mut(self.campaigns.get_mut(&id).ok_or_else(|| unknown(id))?);
        campaign.others = (rows - campaign.rows_held(), bytes - campaign.bytes);
        Ok(campaign)
    }

    /// The rows and bytes that count towards the limits.
    pub(crate) fn held(&self) -> (usize, usize) {
        self.campaigns().fold((0, 0), |(rows, bytes), campaign| (rows + campaign.rows_held(), bytes + campaign.bytes))
    }

    pub(crate) fn create(&mut self, settings: Settings, now_ms: u64) -> Result<&Campaign> {
        if self.campaigns.len() >= CAMPAIGNS_MAX {
            return Err(Error::limit(text(
                format!("A tenant can have {CAMPAIGNS_MAX} campaigns. Delete an old one first."),
                format!("每个租户最多 {CAMPAIGNS_MAX} 个外呼任务，请先删除旧任务。"),
            )));
        }
        self.last_id += 1;
        let campaign =
            Campaign { id: self.last_id, revision: 1, settings: settings.into(), created_at: now_ms, ..Campaign::default() };
        Ok(self.campaigns.entry(self.last_id).or_insert(campaign.into()))
    }

    /// Only an entry with the scope `all`.
    pub(crate) fn listing(&self, address: &str) -> Option<Source> {
        self.do_not_call.stops(address, false).map(|(source, _)| source)
    }

    pub(crate) fn is_listed(&self, address: &str) -> bool {
        self.listing(address).is_some()
    }

    /// Puts an address on the do-not-call list, and returns whether it is new there.
    pub(crate) fn list(&mut self, address: &str, source: Source, now_ms: u64) -> Result<bool> {
        let is_new = self.do_not_call.add(address, source, now_ms)?;
        if is_new && !matches!(source, Source::Api | Source::Import) {
            self.opted_out.push(address.to_owned());
        }
        Ok(is_new)
    }

    pub(crate) fn unlist(&mut self, address: &str) {
        self.do_not_call.remove(address);
        self.unsuppress(address);
    }

    /// Whether mail to it has bounced for good.
    pub(crate) fn is_suppressed(&self, address: &str) -> bool {
        matches!(self.do_not_call.entry(&bounce_key(address)), Ok(Some(_)))
    }

    pub(crate) fn suppress(&mut self, address: &str, now_ms: u64) -> Result<()> {
        self.do_not_call.add(&bounce_key(address), Source::OptOut, now_ms).map(drop)
    }

    pub(crate) fn unsuppress(&mut self, address: &str) {
        self.do_not_call.remove(&bounce_key(address));
    }
}

/// A bounce is nobody's wish, so it has an entry apart from its address. Taking it back can then undo no opt-out.
fn bounce_key(address: &str) -> String {
    format!("bounced {address}")
}

impl Counts {
    /// Adds a row, or with -1 takes it away.
    fn count(&mut self, row: &Row, sign: i32) {
        let step = |count: &mut u32| *count = count.saturating_add_signed(sign);
        step(&mut self.rows);
        step(if row.is_pending() { &mut self.pending } else { &mut self.done });
        row.result.iter().for_each(|result| step(self.results.entry(*result).or_default()));
        for attempt in &row.attempts {
            step(&mut self.attempts);
            step(self.attempt_results.entry(attempt.result).or_default());
        }
        self.results.retain(|_, count| *count > 0);
        self.attempt_results.retain(|_, count| *count > 0);
    }
}

/// The entries of `new` that `old` lacks or has another version of.
pub(crate) fn changed<'a, T>(
    new: &'a BTreeMap<u32, Arc<T>>,
    old: Option<&'a BTreeMap<u32, Arc<T>>>,
) -> impl Iterator<Item = (u32, &'a T, Option<&'a T>)> {
    new.iter().filter_map(move |(number, new)| {
        let old = old.and_then(|old| old.get(number));
        old.is_none_or(|old| !Arc::ptr_eq(old, new)).then(|| (*number, &**new, old.map(|old| &**old)))
    })
}

impl Campaign {
    pub(crate) fn rules(&self) -> Effective {
        let mut rules = self.settings.rules.effective();
        rules.register = self.register;
        rules
    }

    pub(crate) fn counts(&self) -> &Counts {
        &self.counts
    }

    fn rows_held(&self) -> usize {
        (self.counts.rows - self.counts.expired) as usize
    }

    pub(crate) fn row(&self, number: u32) -> Option<&Row> {
        self.pages.get(&(number / PAGE_ROWS))?.get(&number).map(|row| &**row)
    }

    pub(crate) fn rows(&self) -> impl Iterator<Item = &Row> {
        self.pages.values().flat_map(|page| page.values()).map(|row| &**row)
    }

    /// The rows that are new or have changed.
    pub(crate) fn changed_since<'a>(&'a self, older: &'a Self) -> impl Iterator<Item = &'a Row> {
        changed(&self.pages, Some(&older.pages)).flat_map(|(_, new, old)| changed(new, old)).map(|(_, row, _)| row)
    }

    fn put(&mut self, row: Row) {
        self.counts.count(&row, 1);
        self.bytes += row.bytes();
        if let Some(before) = Arc::make_mut(self.pages.entry(row.number / PAGE_ROWS).or_default()).insert(row.number, row.into()) {
            self.counts.count(&before, -1);
            self.bytes = self.bytes.saturating_sub(before.bytes());
        }
    }

    /// Changes a row, unless it has expired. An erased row stays erased.
    pub(crate) fn update(&mut self, number: u32, change: impl FnOnce(&mut Row)) {
        let Some(before) = self.row(number) else { return };
        let mut row = before.clone();
        change(&mut row);
        if before.status == Status::Erased {
            row.erase(before.ended_at.unwrap_or_default());
        }
        if row != *before {
            self.put(row);
        }
    }

    /// Adds checked rows: all that are no duplicates, or none. Returns their numbers.
    ///
    /// A refusal of consent counts even in a duplicate. It ends every pending row with its key or one of its addresses.
    pub(crate) fn append(&mut self, rows: Vec<Row>) -> Result<Vec<Option<u32>>> {
        if self.state == State::Stopped {
            return Err(Error::refused(text("A stopped campaign takes no more rows.", "已停止的外呼任务不能再添加名单。")));
        }
        let mut unseen: HashSet<&str> = rows.iter().filter_map(Row::identity).collect();
        if !unseen.is_empty() {
            self.rows().filter_map(Row::identity).for_each(|identity| _ = unseen.remove(identity));
        }
        let is_new: Vec<bool> = rows.iter().map(|row| row.identity().is_some_and(|identity| unseen.remove(identity))).collect();
        let sizes: Vec<usize> = rows.iter().zip(&is_new).filter(|(_, is_new)| **is_new).map(|(row, _)| row.bytes()).collect();
        let (count, bytes) = (self.rows_held() + sizes.len(), self.bytes + sizes.iter().sum::<usize>());
        if !sizes.is_empty() && (self.others.0 + count > ROWS_MAX || self.others.1 + bytes > BYTES_MAX) {
            return Err(too_many_rows());
        }
        let refusals: Vec<Row> = rows.iter().filter(|row| row.result == Some(Outcome::NoConsent)).cloned().collect();
        let mut put = |row| {
            self.put(Row { number: self.counts.rows + 1, ..row });
            self.counts.rows
        };
        let numbers = rows.into_iter().zip(is_new).map(|(row, is_new)| is_new.then(|| put(row))).collect();
        self.withdraw_consent(&refusals);
        self.unfinish();
        Ok(numbers)
    }

    /// Pauses a finished campaign that has rows again.
    pub(crate) fn unfinish(&mut self) {
        if self.state == State::Finished && self.counts.pending > 0 {
            (self.state, self.ended_at) = (State::Paused, None);
        }
    }

    fn withdraw_consent(&mut self, refusals: &[Row]) {
        let Some(now_ms) = refusals.first().map(|row| row.added_at) else { return };
        let refused: HashSet<&String> = refusals.iter().flat_map(|row| row.addresses.iter().chain(&row.key)).collect();
        let is_refused = |row: &&Row| row.is_pending() && row.addresses.iter().chain(&row.key).any(|name| refused.contains(name));
        for number in self.rows().filter(is_refused).map(|row| row.number).collect::<Vec<_>>() {
            self.update(number, |row| {
                // The record stays as the ground for attempts that were made.
                row.consent.take_if(|_| row.attempts.is_empty());
                row.finish(Outcome::NoConsent, now_ms);
            });
        }
    }

    /// Removes a row that has its result. It stays in the counts.
    pub(crate) fn expire(&mut self, number: u32) {
        let Some(page) = self.pages.get_mut(&(number / PAGE_ROWS)) else { return };
        if let Some(row) = Arc::make_mut(page).remove(&number) {
            self.counts.expired += 1;
            self.bytes = self.bytes.saturating_sub(row.bytes());
        }
        if page.is_empty() {
            self.pages.remove(&(number / PAGE_ROWS));
        }
    }

    /// Ends a running campaign that has no row left.
    pub(crate) fn finish(&mut self, now_ms: u64) {
        if self.state == State::Running && self.counts.pending == 0 {
            (self.state, self.ended_at) = (State::Finished, Some(now_ms));
        }
    }
}
