//! How long a tenant's data is kept, and the removal of what is older.
//!
//! A body reads as expired from the moment it is too old. It is removed once its whole contact is, in small transactions.

use crate::erasure::under_key;
use crate::index::task;
use crate::rows::{Content, conversation_of, conversation_text};
use crate::search::row_id;
use crate::sql::{Db, params};
use crate::store::{progress, set_progress};
use crate::{Error, History, Shared};
use std::collections::BTreeSet;
use tidegate_model::output::Item;
use tidegate_model::port::ERASED;
use tidegate_model::{ContactId, ConversationId, Millis, TenantId, Timestamp};

/// Contacts in one transaction.
const BATCH: u64 = 256;

/// One tenant's retention. `None` keeps for ever.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Retention {
    /// The text of messages.
    pub messages: Option<Millis>,
    /// Attachments and whole e-mails.
    pub files: Option<Millis>,
    /// Recordings and voicemail.
    pub recordings: Option<Millis>,
    /// A conversation's key, from its last contact on.
    pub keys: Option<Millis>,
    /// Contacts, stays, segments, call records, agent states and former agents.
    pub records: Option<Millis>,
    /// The audit log.
    pub audit: Option<Millis>,
}

impl Retention {
    pub(crate) fn of(&self, content: Content) -> Option<Millis> {
        match content {
            Content::Text => self.messages,
            Content::File => self.files,
            Content::Recording => self.recordings,
        }
    }
}

impl Shared {
    /// What is older than this has expired; 0 if nothing does.
    pub fn cutoff(&self, tenant: TenantId, kept_for: impl FnOnce(&Retention) -> Option<Millis>) -> Timestamp {
        let retention = self.retention.read().get(&tenant).copied();
        retention.as_ref().and_then(kept_for).map_or(Timestamp(0), |time| self.host.retention_time(tenant).before(time))
    }

    pub fn expired_before(&self, tenant: TenantId, item: &Item) -> Timestamp {
        self.cutoff(tenant, |retention| retention.of(Content::of(item)?))
    }
}

/// Changes a tenant's retention. Reads follow at once, removal at the next [`History::expire`].
pub fn set_retention(history: &History, tenant: TenantId, retention: Retention) {
    let mut all = history.shared.retention.write();
    let before = if retention == Retention::default() { all.remove(&tenant) } else { all.insert(tenant, retention) };
    if before.unwrap_or_default() != retention {
        history.shared.retention_changes.lock().push(tenant);
    }
}

/// The tenants whose retention has changed since the last call.
pub fn take_retention_changes(history: &History) -> Vec<TenantId> {
    std::mem::take(&mut history.shared.retention_changes.lock())
}

/// The next contacts that ended after `after` and before `before`, each with its end.
fn ended(
    db: &mut Db,
    tenant: TenantId,
    after: (Timestamp, u64),
    before: Timestamp,
) -> Result<Vec<(Timestamp, ContactId, ConversationId)>, Error> {
    let sql = "SELECT ended_ms, id, conversation FROM contact WHERE tenant = ?1 AND (ended_ms, id) > (?2, ?3) AND ended_ms < ?4
               ORDER BY ended_ms, id LIMIT ?5";
    let read = |row: &dyn crate::sql::Row| (Timestamp(row.int(0)), ContactId(row.int(1)), conversation_of(row.text(2)));
    db.all(sql, params![tenant.0, after.0, after.1, before, BATCH], read)
}

impl History {
    /// What is older than this has expired; 0 if nothing does.
    pub fn cutoff(&self, tenant: TenantId, kept_for: impl FnOnce(&Retention) -> Option<Millis>) -> Timestamp {
        self.shared.cutoff(tenant, kept_for)
    }

    /// Removes some of what has expired, and says whether there may be more. Call it only while the history is caught up. Blocking.
    ///
    /// # Errors
    /// The database cannot be written.
    pub fn expire(&self, tenant: TenantId) -> Result<bool, Error> {
        if !self.shared.holds(tenant)? {
            return Ok(false);
        }
        let mut has_more = false;
        for content in [Content::Text, Content::File, Content::Recording] {
            let before = self.cutoff(tenant, |retention| retention.of(content));
            has_more |= before.0 > 0 && self.shared.write(tenant, |db| self.expire_bodies(db, tenant, content, before))?;
        }
        let before = self.cutoff(tenant, |retention| retention.records);
        Ok(has_more | (before.0 > 0 && self.shared.write(tenant, |db| expire_records(db, tenant, before))?))
    }

    fn expire_bodies(&self, db: &mut Db, tenant: TenantId, content: Content, before: Timestamp) -> Result<bool, Error> {
        let after = progress(db, tenant, content.slug())?;
        let found = ended(db, tenant, after, before)?;
        let sql =
            "UPDATE item SET body = ?4 WHERE tenant = ?1 AND contact = ?2 AND content = ?3 AND length(body) > 1 AND at_ms < ?5";
        // The first covers the items of no contact. An item may be later than its contact's end, and expires with it.
        let mut sets = vec![params![tenant.0, 0_u64, content.slug(), ERASED, before]];
        sets.extend(
            found.iter().map(|(_, contact, _)| params![tenant.0, contact.0, content.slug(), ERASED, i64::MAX.cast_unsigned()]),
        );
        db.run_all(sql, &sets)?;
        let mut contacts: Vec<_> = found.iter().map(|(_, contact, conversation)| (*contact, *conversation)).collect();
        contacts.sort_unstable();
        self.shared.index(db, tenant, if content == Content::Recording { &[] } else { &contacts })?;
        if content != Content::Recording && (found.len() as u64) < BATCH {
            crate::index::enqueue_expired(db, tenant, content.slug(), before)?;
        }
        found.last().map_or(Ok(()), |(at, contact, _)| set_progress(db, tenant, content.slug(), (*at, contact.0)))?;
        Ok(found.len() as u64 == BATCH)
    }

    /// Those of the conversations that have no contact or ticket that is open or ended at or after `since`. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn idle_since(
        &self,
        tenant: TenantId,
        conversations: &[ConversationId],
        since: Timestamp,
    ) -> Result<Vec<ConversationId>, Error> {
        let sets: Vec<_> = conversations.iter().map(|conversation| params![tenant.0, conversation_text(*conversation)]).collect();
        let mut is_idle = vec![true; sets.len()];
        self.read(|db| {
            db.each(&under_key(db.dialect()), &sets, &mut |place, row| {
                is_idle[place] &= row.time(2).is_some_and(|ended| ended < since)
            })
        })?;
        Ok(conversations.iter().zip(is_idle).filter(|(_, is_idle)| *is_idle).map(|(conversation, _)| *conversation).collect())
    }
}

fn expire_records(db: &mut Db, tenant: TenantId, before: Timestamp) -> Result<bool, Error> {
    let found = ended(db, tenant, (Timestamp(0), 0), before)?;
    // Their rows in the index's queue are also locks, which are taken in this order.
    let queued: BTreeSet<_> = found.iter().map(|(_, contact, _)| task(contact.0)).collect();
    let queued: Vec<_> = queued.into_iter().map(|task| params![tenant.0, task]).collect();
    db.run_all("DELETE FROM progress WHERE tenant = ?1 AND task = ?2", &queued)?;
    let sets: Vec<_> = found.iter().map(|(_, contact, _)| params![tenant.0, contact.0, row_id(tenant, contact.0)]).collect();
    for (table, column) in
        [("item", "contact"), ("segment", "contact"), ("stay", "contact"), ("finding", "contact"), ("contact", "id")]
    {
        db.run_all(&format!("DELETE FROM {table} WHERE tenant = ?1 AND {column} = ?2"), &sets)?;
    }
    db.run_all("DELETE FROM search WHERE rowid = ?3", &sets)?;
    db.run("DELETE FROM item WHERE tenant = ?1 AND contact = 0 AND at_ms < ?2", params![tenant.0, before])?;
    // Agents' states go as far as the contacts have come, so that no transaction is long.
    let has_more = found.len() as u64 == BATCH;
    let reached = found.last().filter(|_| has_more).map_or(before, |(at, ..)| *at);
    db.run("DELETE FROM agent_state WHERE tenant = ?1 AND since_ms < ?2 AND until_ms <= ?2", params![tenant.0, reached])?;
    // An invitation that nobody accepted has no contact.
    db.run("DELETE FROM segment WHERE tenant = ?1 AND contact = 0 AND released_ms + 0 < ?2", params![tenant.0, reached])?;
    expire_former_agents(db, tenant, reached)?;
    sum_up_hours(db, tenant, reached)?;
    Ok(has_more | crate::calls::expire(db, tenant, reached)?)
}

/// Removes those who left before every remaining record. A seat's latest one stays: it tells when the next agent's time began.
fn expire_former_agents(db: &mut Db, tenant: TenantId, before: Timestamp) -> Result<(), Error> {
    let oldest = db.int("SELECT began_ms FROM contact WHERE tenant = ?1 ORDER BY began_ms LIMIT 1", params![tenant.0])?;
    let sql = "DELETE FROM former_agent WHERE tenant = ?1 AND removed_ms < ?2 AND EXISTS
               (SELECT 1 FROM former_agent f WHERE f.tenant = ?1 AND f.seat = former_agent.seat AND f.removals > former_agent.removals)";
    db.run(sql, params![tenant.0, oldest.map_or(before, |at| before.min(Timestamp(at)))])
}

/// The wall needs only the totals and the first hour of each count, so older hours become one row.
fn sum_up_hours(db: &mut Db, tenant: TenantId, before: Timestamp) -> Result<(), Error> {
    let sql = "SELECT min(hour_ms), kind, id, reason, CAST(sum(total) AS BIGINT) FROM hourly
               WHERE tenant = ?1 AND hour_ms < ?2 GROUP BY kind, id, reason";
    let read = |row: &dyn crate::sql::Row| params![tenant.0, row.int(0), row.text(1), row.int(2), row.int(3), row.int(4)];
    let sums = db.all(sql, params![tenant.0, before], read)?;
    db.run("DELETE FROM hourly WHERE tenant = ?1 AND hour_ms < ?2", params![tenant.0, before])?;
    db.run_all("INSERT INTO hourly VALUES (?1, ?2, ?3, ?4, ?5, ?6)", &sums)
}
