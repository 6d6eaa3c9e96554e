//! Keeps the [`Sum`]s of each block of consecutive contacts, by five minutes, so that a report need not read their rows.
//!
//! Triggers empty a block's sums in the transaction that changes one of its contacts, whoever writes. A report reads the rows of such
//! a block, until [`sum_contacts`] has summed it again.

use crate::responses::OpeningHours;
use crate::sql::{Db, Dialect, params};
use crate::sum::{Sum, WHOLE, columns};
use crate::{Error, History};
use serde::{Deserialize, Serialize};
use std::ops::Range;
use std::time::{Duration, Instant};
use tidegate_model::TenantId;

/// Contact numbers in a block. The triggers have the same number.
pub(crate) const BLOCK: u64 = 256;
/// The shortest interval of a report. It divides the others, and the offsets of time zones.
const INTERVAL_MS: u64 = 300_000;
/// Blocks in one transaction.
const BATCH: usize = 256;
/// After this time, each further tenant gets one transaction.
const ROUND: Duration = Duration::from_secs(1);
/// Contacts that are in no sum, because their counts depend on their transcripts.
pub(crate) const IS_OUTBOUND_CALL: &str = "direction = 'outbound' AND is_call <> 0";
/// The blocks that are to be summed. A tenant's last one is still filling.
const DUE: &str =
    "FROM contact_sum s WHERE length(sums) = 0 AND block < (SELECT max(block) FROM contact_sum WHERE tenant = s.tenant)";

#[derive(Default, Serialize, Deserialize)]
struct Block {
    has_outbound_calls: bool,
    sums: Vec<Sum>,
}

/// The numbers of the contacts that were in no sum.
#[derive(Default)]
pub(crate) struct Rest {
    pub all: Vec<Range<u64>>,
    /// Here only outbound calls are left.
    pub outbound_calls: Vec<Range<u64>>,
    /// Here the reader has left out some sums.
    pub partly_counted: Vec<Range<u64>>,
}

/// What a reader has counted of a block's sums.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Counted {
    Nothing,
    Part,
    All,
}

impl Block {
    fn add(&mut self, mut contact: Sum) {
        contact.coarsen();
        let interval = |sum: &Sum| sum.began[0].0 / INTERVAL_MS;
        let mut latest = self.sums.iter_mut().rev().take_while(|sum| interval(sum) == interval(&contact));
        match latest.find(|sum| sum.kind == contact.kind) {
            Some(sum) => sum.add(contact),
            None => self.sums.push(contact),
        }
    }
}

fn extend(ranges: &mut Vec<Range<u64>>, more: Range<u64>) {
    match ranges.last_mut() {
        Some(last) if last.end == more.start => last.end = more.end,
        _ => ranges.extend((!more.is_empty()).then_some(more)),
    }
}

/// Offers `take` the sums of each block within `ids`.
pub(crate) fn read(db: &mut Db, tenant: TenantId, ids: Range<u64>, mut take: impl FnMut(&[Sum]) -> Counted) -> Result<Rest, Error> {
    let mut rest = Rest::default();
    let mut next = ids.start;
    let sql = "SELECT block, sums FROM contact_sum WHERE tenant = ?1 AND block >= ?2 AND block < ?3 ORDER BY block";
    db.scan(sql, params![tenant.0, ids.start.div_ceil(BLOCK), ids.end / BLOCK], |row| {
        let Ok(block) = postcard::from_bytes::<Block>(row.blob(1)) else { return };
        let counted = take(&block.sums);
        if counted == Counted::Nothing {
            return;
        }
        let first = row.int(0) * BLOCK;
        extend(&mut rest.all, next..first);
        next = first + BLOCK;
        if block.has_outbound_calls {
            extend(&mut rest.outbound_calls, first..next);
        }
        if counted == Counted::Part {
            extend(&mut rest.partly_counted, first..next);
        }
    })?;
    extend(&mut rest.all, next..ids.end);
    Ok(rest)
}

/// Sums, for a short time, the blocks of these tenants whose contacts have changed. Blocking.
///
/// # Errors
/// The database cannot be written.
pub fn sum_contacts(history: &History, tenants: &[TenantId]) -> Result<(), Error> {
    let until = Instant::now() + ROUND;
    let due = history.read(|db| db.all(&format!("SELECT DISTINCT tenant {DUE}"), params![], |row| TenantId(row.int(0) as u32)))?;
    for tenant in due.into_iter().filter(|tenant| tenants.contains(tenant)) {
        while history.shared.write(tenant, |db| sum_some(db, tenant))? && Instant::now() < until {}
    }
    Ok(())
}

/// Takes the oldest blocks, which are the least likely to change again. Says whether there may be more.
fn sum_some(db: &mut Db, tenant: TenantId) -> Result<bool, Error> {
    // The triggers lock the same rows. So another node's change is either committed before the contacts are read, or empties the
    // sums afterwards.
    let lock = if db.dialect() == Dialect::Postgres { "FOR UPDATE SKIP LOCKED" } else { "" };
    let sql = format!("SELECT block {DUE} AND tenant = ?1 ORDER BY block LIMIT {BATCH} {lock}");
    let numbers = db.all(&sql, params![tenant.0], |row| row.int(0))?;
    let mut blocks: Vec<Option<Block>> = numbers.iter().map(|_| None).collect();
    let sql = format!(
        "SELECT {}, CASE WHEN {IS_OUTBOUND_CALL} THEN id END FROM contact WHERE tenant = ?1 AND id >= ?2 AND id < ?3 ORDER BY id",
        columns(WHOLE, "assigned_ms")
    );
    let ranges: Vec<_> = numbers.iter().map(|number| params![tenant.0, number * BLOCK, (number + 1) * BLOCK]).collect();
    let always_open = OpeningHours::default();
    db.each(&sql, &ranges, &mut |place, row| {
        let block = blocks[place].get_or_insert_default();
        if row.optional(29).is_some() {
            block.has_outbound_calls = true;
        } else if let Some(contact) = Sum::read(row, &always_open, false) {
            block.add(contact);
        }
    })?;
    let mut summed = Vec::new();
    let mut emptied = Vec::new();
    for (number, block) in numbers.iter().zip(blocks) {
        match block.map(|block| postcard::to_vec(&block)).transpose().map_err(std::io::Error::other)? {
            Some(bytes) => summed.push(params![tenant.0, *number, bytes.as_slice()]),
            None => emptied.push(params![tenant.0, *number]),
        }
    }
    db.run_all("UPDATE contact_sum SET sums = ?3 WHERE tenant = ?1 AND block = ?2", &summed)?;
    db.run_all("DELETE FROM contact_sum WHERE tenant = ?1 AND block = ?2", &emptied)?;
    Ok(numbers.len() == BATCH)
}
