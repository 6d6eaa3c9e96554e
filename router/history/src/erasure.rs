//! Removes erased customers' bodies and search entries.
//!
//! Destroying a key has made the bodies unreadable already. The conversations are noted in a file, so that the rows go even if the
//! database is down or the node stops. Each line has a tenant and a conversation, or [`EVERYBODY`].

use crate::keys::of_conversation;
use crate::read::item_of;
use crate::rows::{conversation_of, conversation_text};
use crate::sql::{Db, Dialect, params};
use crate::store::forget_customers;
use crate::{Error, History, Shared};
use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use tidegate_model::port::ERASED;
use tidegate_model::{ContactId, ConversationId, TenantId};

/// New notes.
const NOTED: &str = "erased";
/// The notes that are being worked off.
const TAKEN: &str = "erasing";
/// The line that has every contact checked.
const EVERYBODY: &str = "*";
/// Contacts or conversations in one transaction.
const BATCH: usize = 256;

fn append(dir: &Path, lines: &str) -> io::Result<()> {
    fs::create_dir_all(dir)?;
    let mut file = OpenOptions::new().append(true).create(true).mode(0o600).open(dir.join(NOTED))?;
    // A crash may have left half a line.
    file.write_all(format!("\n{lines}").as_bytes())?;
    file.sync_data()?;
    File::open(dir)?.sync_all()
}

/// Notes, in the history directory of a stopped node, that these conversations' keys are destroyed.
///
/// # Errors
/// The disk's.
pub fn note_erasure(dir: &Path, tenant: TenantId, conversations: &[ConversationId]) -> io::Result<()> {
    append(
        dir,
        &conversations.iter().fold(String::new(), |lines, id| lines + &format!("{} {}\n", tenant.0, conversation_text(*id))),
    )
}

/// Has every contact checked against the keys, because the database may be older than they are.
///
/// # Errors
/// The disk's.
pub fn note_unknown_erasures(dir: &Path) -> io::Result<()> {
    append(dir, EVERYBODY)
}

/// Selects the contacts that the key of the conversation `?2` encrypts: its own, and its tickets with their notes.
pub(crate) fn under_key(dialect: Dialect) -> String {
    let select = "SELECT id, conversation, ended_ms FROM";
    let own = of_conversation(dialect);
    format!("{select} {own} c UNION ALL {select} contact WHERE tenant = ?1 AND ticket_from = ?2 AND ticket_from <> ''")
}

impl Shared {
    /// Overwrites the bodies whose key is destroyed, and indexes their contacts again.
    fn purge(&self, db: &mut Db, tenant: TenantId, contacts: &[(ContactId, ConversationId)]) -> Result<(), Error> {
        let own = |(contact, conversation): &(ContactId, _)| {
            if contact.is_none() { conversation_text(*conversation) } else { String::new() }
        };
        let sets: Vec<_> = contacts.iter().map(|place| params![tenant.0, place.0.0, own(place)]).collect();
        let sql =
            "SELECT n, at_ms, item, body FROM item WHERE tenant = ?1 AND contact = ?2 AND conversation = ?3 AND length(body) > 1";
        let mut found = Vec::new();
        db.each(sql, &sets, &mut |place, row| found.extend(item_of(row).map(|item| (contacts[place], item))))?;
        found.retain(|((_, conversation), item)| {
            *self.host.decrypt(tenant, *conversation, &item.item, item.body.clone()) == *ERASED
        });
        let sets: Vec<_> =
            found.iter().map(|(place, item)| params![tenant.0, place.0.0, own(place), item.at, item.n, ERASED]).collect();
        db.run_all(
            "UPDATE item SET body = ?6 WHERE tenant = ?1 AND contact = ?2 AND conversation = ?3 AND at_ms = ?4 AND n = ?5",
            &sets,
        )?;
        let mut changed: Vec<_> = found.into_iter().map(|(place, _)| place).filter(|(contact, _)| !contact.is_none()).collect();
        changed.sort_unstable();
        changed.dedup();
        // FTS5 would otherwise keep the old entries, behind a mark, until it next merges.
        let is_marked = db.dialect() == Dialect::Sqlite && !changed.is_empty();
        let secure =
            |db: &mut Db, is_on: u8| db.script(&format!("INSERT INTO search (search, rank) VALUES ('secure-delete', {is_on})"));
        if is_marked {
            secure(db, 1)?;
        }
        let erased = self.index(db, tenant, &changed)?;
        forget_customers(db, tenant, erased.into_iter())?;
        if is_marked { secure(db, 0) } else { Ok(()) }
    }
}

impl History {
    /// Notes durably that these conversations' keys are destroyed. It does not touch the database.
    pub fn note_erasure(&self, tenant: TenantId, conversations: &[ConversationId]) {
        let _noting = self.shared.noting.lock();
        if let Err(error) = note_erasure(&self.shared.dir, tenant, conversations) {
            tracing::error!(%error, "an erasure could not be noted, so its search entries stay in the history; check the disk");
        }
    }

    /// Works off the noted erasures. Blocking.
    ///
    /// # Errors
    /// The database cannot be written; the notes stay.
    pub fn purge_erased(&self) -> Result<(), Error> {
        let (noted, taken) = (self.shared.dir.join(NOTED), self.shared.dir.join(TAKEN));
        let _purging = self
            .shared
            .purging
            .try_lock_for(crate::CATCH_UP)
            .ok_or_else(|| Error::Unavailable("an earlier erasure is still being applied".into()))?;
        while self.shared.host.has_keys() && (taken.exists() || noted.exists()) {
            if !taken.exists() {
                let _noting = self.shared.noting.lock();
                fs::rename(&noted, &taken)?;
            }
            // The erased customer's last entries may still be on their way to this node, and from there to the database.
            self.shared.host.catch_up();
            self.catch_up();
            let text = String::from_utf8_lossy(&fs::read(&taken)?).into_owned();
            let parse = |line: &str| {
                line.split_once(' ').and_then(|(tenant, id)| Some((TenantId(tenant.parse().ok()?), conversation_of(id))))
            };
            let named: Vec<_> = text.lines().filter_map(parse).collect();
            for some in named.chunk_by(|a, b| a.0 == b.0).flat_map(|same| same.chunks(BATCH)) {
                if !self.shared.holds(some[0].0)? {
                    continue;
                }
                self.shared.write(some[0].0, |db| {
                    let mut contacts: Vec<_> = some.iter().map(|(_, conversation)| (ContactId::NONE, *conversation)).collect();
                    let sets: Vec<_> = some.iter().map(|(tenant, id)| params![tenant.0, conversation_text(*id)]).collect();
                    db.each(&under_key(db.dialect()), &sets, &mut |_, row| {
                        contacts.push((ContactId(row.int(0)), conversation_of(row.text(1))))
                    })?;
                    self.shared.purge(db, some[0].0, &contacts)?;
                    // This covers the contacts without any body. One with a body that can be read came after the erasure.
                    let bodies = self.shared.items_of(db, some[0].0, &contacts, true)?;
                    let bare = contacts.iter().zip(bodies).filter(|(_, bodies)| bodies.iter().all(|body| body.is_erased()));
                    forget_customers(db, some[0].0, bare.map(|((contact, _), _)| *contact))
                })?;
            }
            let is_complete = text.lines().any(|line| line == EVERYBODY);
            if is_complete {
                self.purge_all()?;
            }
            self.shared.count_erasures(is_complete)?;
            // The write-ahead log still has the old pages. A long report may keep it from being emptied; it is then overwritten later.
            self.shared.pool.with_writer(|db| {
                if db.dialect() == Dialect::Sqlite { db.script("PRAGMA wal_checkpoint(TRUNCATE)") } else { Ok(()) }
            })?;
            fs::remove_file(&taken)?;
        }
        Ok(())
    }

    /// Checks every contact of this shard's tenants.
    fn purge_all(&self) -> Result<(), Error> {
        let next = "SELECT tenant FROM contact WHERE tenant > ?1 ORDER BY tenant LIMIT 1";
        let sql = format!("SELECT id, conversation FROM contact WHERE tenant = ?1 AND id > ?2 ORDER BY id LIMIT {BATCH}");
        let mut tenant = TenantId(0);
        while let Some(found) = self.shared.write(tenant, |db| db.int(next, params![tenant.0]))? {
            tenant = TenantId(found as u32);
            let mut after = Some(ContactId(0));
            while let Some(contact) = after
                && self.shared.holds(tenant)?
            {
                after = self.shared.write(tenant, |db| {
                    let read = |row: &dyn crate::sql::Row| (ContactId(row.int(0)), conversation_of(row.text(1)));
                    let found = db.all(&sql, params![tenant.0, contact.0], read)?;
                    self.shared.purge(db, tenant, &found)?;
                    Ok(found.last().map(|(contact, _)| *contact))
                })?;
            }
        }
        Ok(())
    }
}
