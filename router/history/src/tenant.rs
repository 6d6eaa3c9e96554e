//! One tenant as a whole: listing its conversations for an export, and removing all of its rows.

use crate::index::{row_id, task};
use crate::keys::{Key, next_conversations};
use crate::rows::{CONTACT, Contact, conversation_of, conversation_text};
use crate::sql::{Db, Dialect, params};
use crate::{Error, History};
use tidegate_model::{ConversationId, TenantId};

/// Rows in one transaction, give or take those with the same key.
const BATCH: u64 = 4_096;
/// The tables that grow with traffic, each with the column that follows `tenant` in its primary key.
const LARGE: [(&str, &str); 9] = [
    ("contact", "id"),
    ("contact_sum", "block"),
    ("item", "contact"),
    ("segment", "contact"),
    ("stay", "contact"),
    ("finding", "contact"),
    ("call_record", "ended_ms"),
    ("agent_state", "since_ms"),
    ("hourly", "hour_ms"),
];
const SMALL: [&str; 5] = ["agent", "former_agent", "label", "clock", "progress"];

/// Up to `max` conversations with ids above `after`, in order, each with its contacts. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn conversations_after(
    history: &History,
    tenant: TenantId,
    after: ConversationId,
    max: u64,
) -> Result<Vec<(ConversationId, Vec<Contact>)>, Error> {
    // A conversation may have items and no contact.
    let of_items = "SELECT DISTINCT conversation FROM item WHERE tenant = ?1 AND contact = 0 AND conversation > ?2 ORDER BY conversation LIMIT ?3";
    history.read(|db| {
        let sql = format!(
            "SELECT * FROM ({}) a UNION SELECT * FROM ({of_items}) b ORDER BY 1 LIMIT ?3",
            next_conversations(db.dialect())
        );
        let read = |row: &dyn crate::sql::Row| (conversation_of(row.text(0)), Vec::new());
        let mut found = db.all(&sql, params![tenant.0, conversation_text(after), max], read)?;
        let sets: Vec<_> = found.iter().map(|(id, _)| params![tenant.0, conversation_text(*id)]).collect();
        let is_own = Key::Conversation.condition(db.dialect(), &["?2"]);
        let contacts = format!("SELECT {} FROM contact WHERE tenant = ?1 AND {is_own} ORDER BY id", *CONTACT);
        db.each(&contacts, &sets, &mut |place, row| found[place].1.push(Contact::read(row)))?;
        Ok(found)
    })
}

/// Removes every row of tenants whose deletion this node has applied. Blocking.
///
/// # Errors
/// The history is behind the log, or cannot be written. What was removed stays removed.
pub fn remove_tenants(history: &History, tenants: impl Iterator<Item = TenantId>) -> Result<(), Error> {
    // Otherwise their last entries would be written afterwards.
    if !history.catch_up() {
        return Err(Error::Unavailable("the history is behind the log".into()));
    }
    for tenant in tenants {
        while history.shared.write(tenant, |db| remove_some(db, tenant))? {}
    }
    // The write-ahead log still has the old pages.
    history
        .shared
        .pool
        .with_writer(|db| if db.dialect() == Dialect::Sqlite { db.script("PRAGMA wal_checkpoint(TRUNCATE)") } else { Ok(()) })
}

/// Says whether there may be more.
fn remove_some(db: &mut Db, tenant: TenantId) -> Result<bool, Error> {
    for (table, key) in LARGE {
        let last = format!("SELECT {key} FROM {table} WHERE tenant = ?1 ORDER BY {key} LIMIT 1 OFFSET {BATCH}");
        if let Some(last) = db.int(&last, params![tenant.0])? {
            if table == "contact" {
                // After a peak, the index's queue may be as long.
                db.run("DELETE FROM progress WHERE tenant = ?1 AND task > 'index' AND task <= ?2", params![tenant.0, task(last)])?;
            }
            return db
                .run(&format!("DELETE FROM {table} WHERE tenant = ?1 AND {key} <= ?2"), params![tenant.0, last])
                .map(|()| true);
        }
        db.run(&format!("DELETE FROM {table} WHERE tenant = ?1"), params![tenant.0])?;
    }
    SMALL.iter().try_for_each(|table| db.run(&format!("DELETE FROM {table} WHERE tenant = ?1"), params![tenant.0]))?;
    // Last, because only contacts that exist are indexed.
    let sql = "SELECT rowid FROM search WHERE rowid BETWEEN ?1 AND ?2 LIMIT ?3";
    let entries = db.all(sql, params![row_id(tenant, 0), row_id(tenant, u64::MAX), BATCH], |row| params![row.int(0)])?;
    if entries.is_empty() {
        return Ok(false);
    }
    // FTS5 would otherwise keep the old entries, behind a mark, until it next merges.
    let secure = |db: &mut Db, is_on: u8| match db.dialect() {
        Dialect::Sqlite => db.script(&format!("INSERT INTO search (search, rank) VALUES ('secure-delete', {is_on})")),
        Dialect::Postgres => Ok(()),
    };
    secure(db, 1)?;
    db.run_all("DELETE FROM search WHERE rowid = ?1", &entries)?;
    secure(db, 0).map(|()| true)
}
