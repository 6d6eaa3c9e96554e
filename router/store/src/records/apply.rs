//! Applies one [`Batch`] in one transaction. The result depends only on the database and the batch, so every node gets the same.

use super::database::{BUSY_WAIT, COLUMNS, RecordDb, Tally, checksum, failed, position_in, revision_in, signed, unsigned};
use super::{Batch, NO_TENANT, OWN, Outcome, REVISIONS_PER_MS, Row, Step, log_key};
use rusqlite::{Connection, OptionalExtension, params};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;
use tidegate_model::TenantId;

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1_440 * MINUTE_MS;
/// How long a batch's id or part is kept for its writer's retries.
const RETRY_MS: u64 = 10 * MINUTE_MS;
/// How long a removal leaves its key, for a move that has copied the record already.
const TOMBSTONE_MS: u64 = 7 * DAY_MS;
/// Rows that one batch removes for their age, and by [`Step::Clear`].
const EXPIRED_MAX: u32 = 256;
const CLEARED_MAX: u32 = 20_000;
/// How long overwritten pages may wait for a reader. A backup reads for longer; they then go with a later batch.
const SCRUB_WAIT: Duration = Duration::from_millis(200);

pub(super) fn receipt_key(batch: u128) -> Vec<u8> {
    format!("receipt {batch:032x}").into_bytes()
}

fn part_key(batch: u128, number: u32) -> Vec<u8> {
    format!("part {batch:032x} {number}").into_bytes()
}

/// Why the steps of a batch ended early.
enum Stop {
    Refused(Outcome),
    Database(rusqlite::Error),
}

impl From<rusqlite::Error> for Stop {
    fn from(error: rusqlite::Error) -> Self {
        Self::Database(error)
    }
}

fn require(holds: bool) -> Result<(), Stop> {
    if holds { Ok(()) } else { Err(Stop::Refused(Outcome::Conflict)) }
}

/// A batch that is being applied.
struct Run<'a> {
    db: &'a Connection,
    batch: &'a Batch,
    /// The counts before it.
    tally: &'a Tally,
    revision: u64,
    /// By how many records each changed kind has grown.
    growth: BTreeMap<(TenantId, u8), i64>,
    has_removed: bool,
    /// Whether nothing is left of the tenant.
    has_cleared: bool,
}

impl Run<'_> {
    /// The revision of a record, or 0.
    fn revision_of(&self, tenant: TenantId, kind: u8, key: &[u8]) -> rusqlite::Result<u64> {
        let sql = "SELECT revision FROM record WHERE tenant = ?1 AND kind = ?2 AND key = ?3 AND length(body) IS NOT NULL";
        let found = self.db.prepare_cached(sql)?.query_row(params![tenant.0, kind, key], |row| unsigned(row, 0));
        Ok(found.optional()?.unwrap_or(0))
    }

    fn own(&self, key: &[u8]) -> rusqlite::Result<Option<Row>> {
        let sql = format!("SELECT {COLUMNS} FROM record WHERE tenant = 0 AND kind = 0 AND key = ?1");
        self.db.prepare_cached(&sql)?.query_row([key], super::database::row_of).optional()
    }

    fn keep_own(&self, key: Vec<u8>, body: Vec<u8>, expires_ms: u64) -> rusqlite::Result<()> {
        insert(self.db, NO_TENANT, &Row { expires_ms: Some(expires_ms), ..Row::new(OWN, key, Some(body)) }, self.revision)
    }

    fn write(&mut self, row: &Row) -> rusqlite::Result<()> {
        let tenant = self.batch.tenant;
        let existed = self.revision_of(tenant, row.kind, &row.key)? != 0;
        let revision = if row.revision == 0 { self.revision } else { row.revision };
        if row.body.is_some() {
            insert(self.db, tenant, row, revision)?;
        } else if existed {
            let expires_ms = Some(self.batch.at_ms + TOMBSTONE_MS);
            insert(self.db, tenant, &Row { expires_ms, ..Row::new(row.kind, row.key.clone(), None) }, revision)?;
            self.has_removed = true;
        } else {
            return Ok(());
        }
        self.revision = self.revision.max(revision);
        *self.growth.entry((tenant, row.kind)).or_default() += i64::from(row.body.is_some()) - i64::from(existed);
        Ok(())
    }

    /// Deletes the rows that a query selects, and returns how many there were.
    fn delete(&mut self, selection: &str, values: impl rusqlite::Params) -> rusqlite::Result<u32> {
        let sql = format!(
            "DELETE FROM record WHERE (tenant, kind, key) IN (SELECT tenant, kind, key FROM record WHERE {selection})
            RETURNING tenant, kind, length(body) IS NOT NULL"
        );
        let mut statement = self.db.prepare_cached(&sql)?;
        let mut count = 0;
        for deleted in
            statement.query_map(values, |row| Ok((TenantId(row.get(0)?), row.get::<_, u8>(1)?, row.get::<_, bool>(2)?)))?
        {
            let (tenant, kind, was_live) = deleted?;
            if kind != OWN && was_live {
                *self.growth.entry((tenant, kind)).or_default() -= 1;
            }
            count += 1;
        }
        Ok(count)
    }

    fn step(&mut self, step: &Step) -> Result<(), Stop> {
        let Batch { tenant, at_ms, id, .. } = *self.batch;
        match step {
            Step::Require { kind, key, revision } => require(self.revision_of(tenant, *kind, key)? == *revision)?,
            Step::Write(row) => self.write(row)?,
            Step::Limit { kind, count } => {
                let growth = self.growth.get(&(tenant, *kind)).copied().unwrap_or(0);
                let before = self.tally.get(&(tenant, *kind)).copied().unwrap_or(0);
                if growth > 0 && before.saturating_add_signed(growth) > *count {
                    return Err(Stop::Refused(Outcome::Full(*count)));
                }
            }
            Step::Fence { name, term } => {
                let key = format!("fence {name}").into_bytes();
                let term = term.to_be_bytes().to_vec();
                let passed = self.own(&key)?.and_then(|fence| fence.body).unwrap_or_default();
                require(passed <= term)?;
                if passed < term {
                    self.keep_own(key, term, at_ms + DAY_MS)?;
                }
            }
            Step::Clear => {
                let selection = format!("tenant = ?1 AND kind > {OWN} ORDER BY kind, key LIMIT {CLEARED_MAX}");
                self.has_cleared = self.delete(&selection, [tenant.0])? < CLEARED_MAX;
                self.has_removed = true;
            }
            Step::Part { batch, number, bytes } => self.keep_own(part_key(*batch, *number), bytes.clone(), at_ms + RETRY_MS)?,
            Step::Join { parts } => {
                let mut bytes = Vec::new();
                for key in (0..*parts).map(|number| part_key(id, number)) {
                    bytes.extend(self.own(&key)?.and_then(|part| part.body).ok_or(Stop::Refused(Outcome::Conflict))?);
                    self.delete("tenant = 0 AND kind = 0 AND key = ?1", [key])?;
                }
                let steps: Vec<Step> = postcard::from_bytes(&bytes).map_err(|_| Stop::Refused(Outcome::Conflict))?;
                steps.iter().try_for_each(|step| self.step(step))?;
            }
            Step::Lock { name, holder, until_ms } => {
                let key = format!("lock {name}").into_bytes();
                let holder = holder.to_be_bytes().to_vec();
                let is_free = |lock: Row| lock.expires_ms <= Some(at_ms) || lock.body.as_ref() == Some(&holder);
                require(self.own(&key)?.is_none_or(is_free))?;
                self.keep_own(key, holder, *until_ms)?;
            }
            Step::Scrub => self.has_removed = true,
        }
        Ok(())
    }

    fn all(&mut self, may_be_repeated: bool) -> Result<Outcome, Stop> {
        let batch = self.batch;
        if let Some(receipt) = self.own(&receipt_key(batch.id))? {
            return Ok(Outcome::Done(receipt.revision));
        }
        batch.steps.iter().try_for_each(|step| self.step(step))?;
        if may_be_repeated || !batch.answer.is_empty() {
            let kept_ms = if batch.answer.is_empty() { RETRY_MS } else { DAY_MS };
            self.keep_own(receipt_key(batch.id), batch.answer.clone(), batch.at_ms + kept_ms)?;
        }
        let selection = format!("expires_ms < ?1 ORDER BY expires_ms, tenant, kind, key LIMIT {EXPIRED_MAX}");
        self.delete(&selection, [signed(batch.at_ms)])?;
        self.db.prepare_cached("UPDATE state SET revision = ?1")?.execute([signed(self.revision)])?;
        let sql = "INSERT INTO tally VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET count = count + ?3";
        for ((tenant, kind), growth) in &self.growth {
            self.db.prepare_cached(sql)?.execute(params![tenant.0, kind, growth])?;
        }
        if self.has_cleared {
            self.db.prepare_cached("DELETE FROM tally WHERE tenant = ?1")?.execute([batch.tenant.0])?;
        }
        Ok(Outcome::Done(self.revision))
    }
}

pub(super) fn insert(db: &Connection, tenant: TenantId, row: &Row, revision: u64) -> rusqlite::Result<()> {
    let values =
        params![tenant.0, row.kind, row.key, signed(revision), row.rank, row.expires_ms.map(signed), row.body, checksum(row)];
    db.prepare_cached("INSERT OR REPLACE INTO record VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)")?.execute(values).map(drop)
}

/// Writes the write-ahead log into the database and empties it, so that neither has a page as it was before.
pub(super) fn scrub(db: &Connection) {
    let emptied = db.busy_timeout(SCRUB_WAIT).and_then(|()| db.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)"));
    if let Err(error) = db.busy_timeout(BUSY_WAIT).and(emptied) {
        tracing::warn!(%error, "removed records stay in the record store's write-ahead log until a later write");
    }
}

impl RecordDb {
    /// Applies a batch of a single node.
    ///
    /// # Errors
    /// Of the disk; nothing has changed then.
    pub fn apply(&self, batch: &Batch) -> io::Result<Outcome> {
        self.run(&mut self.writer.lock(), batch, None).map_err(failed)
    }

    /// Applies the entry of a cluster's log at `index`. None if it is in the database already, holds no batch, or was encrypted under
    /// a log key that has gone since; its writer then proposes it again.
    ///
    /// # Errors
    /// Of the disk, or the batch is of a newer release; nothing has changed then.
    pub fn apply_entry(&self, index: u64, command: Option<&log_key::Command>) -> io::Result<Option<Outcome>> {
        let mut db = self.writer.lock();
        if index <= position_in(&db, "main").map_err(failed)?.applied {
            return Ok(None);
        }
        let key = log_key::current(&db).map_err(failed)?;
        match command.map(|command| command.open(&key)).transpose()?.flatten() {
            Some(batch) => self.run(&mut db, &batch, Some(index)).map(Some),
            None => db.execute("UPDATE state SET applied = ?1", [signed(index)]).map(|_| None),
        }
        .map_err(failed)
    }

    fn run(&self, db: &mut Connection, batch: &Batch, index: Option<u64>) -> rusqlite::Result<Outcome> {
        let mut transaction = db.transaction_with_behavior(rusqlite::TransactionBehavior::Immediate)?;
        let last = revision_in(&transaction)?;
        let steps = transaction.savepoint()?;
        let tally = self.tally.read_recursive();
        let mut run = Run {
            db: &steps,
            batch,
            tally: &tally,
            revision: batch.at_ms.saturating_mul(REVISIONS_PER_MS).max(last + 1),
            growth: BTreeMap::new(),
            has_removed: false,
            has_cleared: false,
        };
        let result = run.all(index.is_some());
        let Run { mut growth, has_removed, has_cleared, .. } = run;
        drop(tally);
        let outcome = match result {
            Ok(outcome) => steps.commit().map(|()| outcome)?,
            Err(Stop::Refused(outcome)) => steps.finish().map(|()| outcome)?,
            Err(Stop::Database(error)) => return Err(error),
        };
        let is_done = matches!(outcome, Outcome::Done(_));
        if let Some(index) = index {
            transaction.prepare_cached("UPDATE state SET applied = ?1")?.execute([signed(index)])?;
        }
        let has_rotated = is_done && log_key::rotate(&transaction, batch.at_ms, has_removed)?;
        let revision = revision_in(&transaction)?;
        transaction.commit()?;
        self.watermark.write(revision);
        if has_rotated {
            scrub(db);
        }
        growth.retain(|_, _| is_done);
        self.announce(&growth, (is_done && has_cleared).then_some(batch.tenant));
        Ok(outcome)
    }

    fn announce(&self, growth: &BTreeMap<(TenantId, u8), i64>, cleared: Option<TenantId>) {
        let mut tally = self.tally.write();
        for (place, growth) in growth {
            let count = tally.entry(*place).or_default();
            *count = count.saturating_add_signed(*growth);
        }
        let mut changed: BTreeSet<_> = growth.keys().copied().collect();
        if let Some(tenant) = cleared {
            changed.extend(tally.extract_if((tenant, 0)..=(tenant, u8::MAX), |_, _| true).map(|(place, _)| place));
        }
        drop(tally);
        changed.into_iter().for_each(|(tenant, kind)| (self.changed)(tenant, kind));
    }
}
