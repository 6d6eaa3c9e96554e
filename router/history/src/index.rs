//! Writes the search index: for each contact, the keyed hashes of its words.
//!
//! A contact is indexed in the transaction that ends it. What would slow the projector down goes through a queue, which is a range of
//! rows in `progress`: open contacts, contacts with e-mails, whose stored files must be read, the contacts of earlier releases,
//! and all contacts while the node is under pressure. A row names a contact and holds no text, so whatever is erased or has expired by
//! its turn is never indexed.
//!
//! [`History::index_due`] works the queue off in the background, and [`index_for_search`] before a search if it is short.

use crate::read::encrypted_items;
use crate::rows::{conversation_of, upsert};
use crate::sql::{Db, Dialect, params};
use crate::words::{Hashes, Term, Text, hashes_text};
use crate::{Error, History, Shared, workers};
use serde_json::Value as Json;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use tidegate_model::annotation::Annotation;
use tidegate_model::file::FileHash;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{ContactId, ConversationId, CustomerId, Millis, TenantId, Timestamp};

/// The contacts of a tenant are numbered below this in the index.
const CONTACTS_MAX: u64 = 1 << 32;
/// An open contact is indexed in the background at most once in this time, however many messages it gets.
pub(crate) const OPEN_DELAY: Millis = Millis(60_000);
/// Queued contacts in one transaction. Under pressure, a round or a search does only one.
pub(crate) const BATCH: u64 = 128;
/// How long one round in the background, and one search, work on the queue.
const ROUND: Duration = Duration::from_millis(250);
const BEFORE_SEARCH: Duration = Duration::from_secs(2);
/// A search leaves a longer queue to the background.
pub(crate) const SEARCH_QUEUE_MAX: u64 = 16 * BATCH;
/// The newest e-mails of a contact that are read in full, and the part of each.
const MAILS_MAX: usize = 32;
const MAIL_BYTES_MAX: usize = 128 << 10;
/// A contact with so many hashes gets no more from e-mails.
const HASHES_MAX: usize = 50_000;
/// The task in `progress` for indexing earlier contacts again; those below its id remain. Rename it when the tokens change.
const REINDEX: &str = "search 3";
/// Adds a row to `progress`. One that is there keeps the earlier time, and is locked.
const ENQUEUE: &str = "INSERT INTO progress VALUES (?1, ?2, ?3, ?4) ON CONFLICT (tenant, task) DO UPDATE SET id = excluded.id,
                       at_ms = CASE WHEN excluded.at_ms < progress.at_ms THEN excluded.at_ms ELSE progress.at_ms END";

type Place = (ContactId, ConversationId);
/// The hashes of the e-mails that have been read: of each one's text, and of its senders.
type Mails = BTreeMap<FileHash, (Hashes, Hashes)>;

/// What indexing has found of one contact.
struct Indexed {
    /// All of its bodies are erased or have expired.
    is_erased: bool,
    /// Whether all of its bodies and e-mails were read.
    is_complete: bool,
    /// Its hashes as the database takes them, if they have changed.
    entry: Option<String>,
}

/// What working off the queue does while the node is under pressure.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pace {
    /// It stops after one batch.
    Yielding,
    /// It goes on.
    Full,
}

pub(crate) fn row_id(tenant: TenantId, contact: u64) -> u64 {
    u64::from(tenant.0) << 32 | contact.min(CONTACTS_MAX - 1)
}

/// A contact's row in the queue. Letters and digits alone sort alike under every collation.
pub(crate) fn task(contact: u64) -> String {
    format!("index{contact:010}")
}

/// The logged text of an item that a search looks at.
pub(crate) fn text_of(item: &TranscriptItem) -> Option<String> {
    match item.item {
        _ if item.body.is_empty() || item.is_erased() => None,
        Item::Address | Item::Mail { .. } | Item::Recording { .. } => None,
        Item::Annotated { kind: Annotation::Choices | Annotation::Verified | Annotation::VideoSignal } => None,
        Item::Annotated { kind: Annotation::AiAnswered | Annotation::AiUnanswered | Annotation::Fact } => None,
        crate::calls::RECORD => crate::calls::searchable(&item.body),
        Item::Annotated { kind } if kind.has_summary() => {
            let body: Json = serde_json::from_slice(&item.body).ok()?;
            let mut texts: Vec<_> = ["en", "zh"].into_iter().filter_map(|language| body["summary"][language].as_str()).collect();
            texts.dedup();
            (!texts.is_empty()).then(|| texts.join(" "))
        }
        // The names of attributes would match every contact.
        Item::Annotated { .. } => {
            let text = String::from_utf8_lossy(&item.body);
            Some(text.lines().filter_map(|line| line.rsplit('\t').next()).collect::<Vec<_>>().join(" "))
        }
        Item::TaskData { .. } => serde_json::from_slice(&item.body).ok().as_ref().map(values_of),
        _ if item.item.is_file() => item.file().map(|file| file.name.to_owned()),
        _ => Some(String::from_utf8_lossy(&item.body).into_owned()),
    }
}

/// Whether an item is a note of the e-mail channel, which may name an address.
pub(crate) fn is_mail_note(item: &TranscriptItem) -> bool {
    item.item == Item::Annotated { kind: Annotation::Mail }
}

/// Those of `tenants` for which [`History::index_due`] may have work, found with one query. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn tenants_to_index(history: &History, mut tenants: Vec<TenantId>) -> Result<Vec<TenantId>, Error> {
    let sql = "SELECT p.tenant FROM progress p WHERE p.task = ?1 AND p.id = 0 AND NOT EXISTS
               (SELECT 1 FROM progress q WHERE q.tenant = p.tenant AND q.task > 'index' AND q.task < ?2)";
    let mut idle = history.read(|db| db.all(sql, params![REINDEX, task(CONTACTS_MAX)], |row| row.int(0)))?;
    idle.sort_unstable();
    tenants.retain(|tenant| idle.binary_search(&tenant.0.into()).is_err());
    Ok(tenants)
}

/// How many contacts of these tenants are overdue for indexing. The time grows with their number. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn index_backlog(history: &History, tenants: &[TenantId]) -> Result<u64, Error> {
    let sql = "SELECT count(*) FROM progress WHERE tenant = ?1 AND task > 'index' AND task < ?2 AND at_ms <= ?3";
    let sets: Vec<_> =
        tenants.iter().map(|tenant| params![tenant.0, task(CONTACTS_MAX), history.shared.host.now(*tenant)]).collect();
    let mut count = 0;
    history.read(|db| db.each(sql, &sets, &mut |_, row| count += row.int(0)))?;
    Ok(count)
}

/// Brings the index up to date if that is little work. Otherwise it returns how many contacts a search may miss. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn index_for_search(history: &History, tenant: TenantId) -> Result<Option<u64>, Error> {
    let sql = "SELECT count(*) FROM progress WHERE tenant = ?1 AND task > 'index' AND task < ?2";
    let queued = || history.read(|db| Ok(db.int(sql, params![tenant.0, task(CONTACTS_MAX)])?.unwrap_or(0)));
    match queued()? {
        many if many > SEARCH_QUEUE_MAX => Ok(Some(many)),
        _ if history.index_all(tenant) => Ok(None),
        _ => queued().map(Some),
    }
}

/// Who sent the customer's first e-mail among a contact's items, or else to whom an agent's first went, unless it is erased or has
/// expired. Blocking.
pub fn first_sender(history: &History, tenant: TenantId, items: &[TranscriptItem]) -> Option<String> {
    history.shared.host.mail_sender(tenant, first_mail(items)?)
}

/// The same person's address. Blocking.
pub fn first_address(history: &History, tenant: TenantId, items: &[TranscriptItem]) -> Option<String> {
    history.shared.host.mail_address(tenant, first_mail(items)?)
}

fn first_mail(items: &[TranscriptItem]) -> Option<&TranscriptItem> {
    let is_letter = |pair: &&[TranscriptItem]| matches!(pair[0].item, Item::Mail { .. }) && pair[1].item == Item::FromCustomer;
    let is_sent = |pair: &&[TranscriptItem]| {
        matches!(pair[0].item, Item::Mail { seat, .. } if !seat.is_none()) && matches!(pair[1].item, Item::FromSeat { .. })
    };
    let pair = items.windows(2).find(is_letter).or_else(|| items.windows(2).find(is_sent));
    pair.filter(|pair| !pair.iter().any(TranscriptItem::is_erased))?.first()
}

fn values_of(json: &Json) -> String {
    match json {
        Json::String(text) => format!("{text} "),
        Json::Number(number) => format!("{number} "),
        Json::Array(values) => values.iter().map(values_of).collect(),
        Json::Object(members) => members.values().map(values_of).collect(),
        Json::Null | Json::Bool(_) => String::new(),
    }
}

pub(crate) fn reference_of(item: &TranscriptItem) -> Option<String> {
    let Item::TaskData { .. } = item.item else { return None };
    serde_json::from_slice::<Json>(&item.body).ok()?["reference"].as_str().map(str::to_owned)
}

pub(crate) fn enqueue(db: &mut Db, tenant: TenantId, contacts: impl Iterator<Item = u64>, due: Timestamp) -> Result<(), Error> {
    db.run_bulk(ENQUEUE, &contacts.map(|contact| params![tenant.0, task(contact), due, contact]).collect::<Vec<_>>())
}

/// Queues the open contacts that have a body from before `before`, so that its hashes leave the index.
pub(crate) fn enqueue_expired(db: &mut Db, tenant: TenantId, content: &str, before: Timestamp) -> Result<(), Error> {
    let sql = "SELECT id FROM contact c WHERE tenant = ?1 AND ended_ms IS NULL AND began_ms + 0 < ?3
               AND EXISTS (SELECT 1 FROM item i WHERE i.tenant = ?1 AND i.contact = c.id AND i.content = ?2 AND i.at_ms < ?3)";
    let contacts = BTreeSet::from_iter(db.all(sql, params![tenant.0, content, before], |row| row.int(0))?);
    enqueue(db, tenant, contacts.into_iter(), Timestamp(0))
}

/// What the index has of each contact.
fn stored_hashes(db: &mut Db, tenant: TenantId, contacts: &[Place]) -> Result<Vec<Hashes>, Error> {
    let tokens = if db.dialect() == Dialect::Sqlite { "tokens" } else { "array_to_string(tokens, ' ')" };
    let sets: Vec<_> = contacts.iter().map(|(contact, _)| params![row_id(tenant, contact.0)]).collect();
    let mut stored = vec![Hashes::new(); contacts.len()];
    db.bulk(&format!("SELECT {tokens} FROM search WHERE rowid = ?1"), &sets, &mut |place, row| {
        stored[place] = row.text(0).split(' ').filter_map(|hash| hash.parse().ok()).collect();
    })?;
    Ok(stored)
}

/// Writes the entries with these row ids. `replaces` says that some of them exist.
fn write_entries(db: &mut Db, entries: &[(u64, String)], replaces: bool) -> Result<(), Error> {
    // FTS5 would keep a replaced entry, behind a mark, until it next merges. A later erasure could not reach it there.
    let is_marked = replaces && db.dialect() == Dialect::Sqlite;
    let secure =
        |db: &mut Db, is_on: u8| db.script(&format!("INSERT INTO search (search, rank) VALUES ('secure-delete', {is_on})"));
    if is_marked {
        secure(db, 1)?;
    }
    let (empty, mut full): (Vec<_>, Vec<_>) = entries.iter().partition(|(_, hashes)| hashes.is_empty());
    // FTS5 writes out what it has gathered whenever a row id is lower than the one before.
    full.sort_unstable_by_key(|(id, _)| *id);
    // Contacts beyond `CONTACTS_MAX` share a row id, and a bulk statement cannot write a row twice.
    full.dedup_by_key(|(id, _)| *id);
    db.run_all("DELETE FROM search WHERE rowid = ?1", &empty.iter().map(|(id, _)| params![*id]).collect::<Vec<_>>())?;
    let sql = match db.dialect() {
        Dialect::Sqlite => "INSERT OR REPLACE INTO search (rowid, tokens) VALUES (?1, ?2)",
        Dialect::Postgres => {
            "INSERT INTO search VALUES (?1, string_to_array(?2, ' ')::integer[]) ON CONFLICT (rowid) DO UPDATE SET tokens = excluded.tokens"
        }
    };
    db.run_bulk(sql, &full.iter().map(|(id, hashes)| params![*id, hashes.as_str()]).collect::<Vec<_>>())?;
    if is_marked { secure(db, 0) } else { Ok(()) }
}

impl Shared {
    pub(crate) fn search_key(&self, tenant: TenantId) -> [u8; 32] {
        *blake3::keyed_hash(&self.search_key, &tenant.0.to_le_bytes()).as_bytes()
    }

    /// The e-mails among a contact's items that are searched in full, newest first. They drop out when messages or files expire.
    pub(crate) fn mails_of<'a>(&self, tenant: TenantId, items: &'a [TranscriptItem]) -> Vec<(&'a TranscriptItem, FileHash)> {
        let is_searched = |item: &&TranscriptItem| {
            matches!(item.item, Item::Mail { .. }) && item.at >= self.expired_before(tenant, &Item::FromCustomer)
        };
        items.iter().rev().filter(is_searched).filter_map(|item| Some((item, item.file()?.hash))).take(MAILS_MAX).collect()
    }

    /// What is searched of an e-mail, and its senders; none if it cannot be read just now.
    pub(crate) fn mail_text(&self, tenant: TenantId, item: &TranscriptItem) -> Option<(String, Vec<CustomerId>)> {
        let (mut text, senders) = self.host.mail_text(tenant, item)?;
        text.truncate(text.floor_char_boundary(MAIL_BYTES_MAX));
        Some((text, senders))
    }

    /// Brings the entries of these contacts up to what can be read of them now; one with e-mails is queued for that. Returns those
    /// whose bodies are all erased or expired.
    pub(crate) fn index(&self, db: &mut Db, tenant: TenantId, contacts: &[Place]) -> Result<Vec<ContactId>, Error> {
        self.index_with(db, tenant, contacts, &BTreeMap::new(), None)
    }

    /// As [`Self::index`], and queues the contacts in `queued`, each after its delay. With `mails`, it is the queue that is being worked off.
    pub(crate) fn index_with(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[Place],
        queued: &BTreeMap<ContactId, Millis>,
        mails: Option<&Mails>,
    ) -> Result<Vec<ContactId>, Error> {
        let (now, mut rows) = (self.host.now(tenant), queued.clone());
        // The shard that has the tenant's keys finds these contacts in the queue.
        let has_keys = self.holds(tenant) == Ok(true);
        // The rows in the queue are also locks: nodes that share a database take turns on a contact, and lock in one order.
        for (contact, _) in contacts {
            if db.dialect() == Dialect::Sqlite {
                rows.remove(contact);
            } else {
                rows.insert(*contact, if has_keys { OPEN_DELAY } else { Millis(0) });
            }
        }
        let rows = rows.into_iter().map(|(contact, delay)| params![tenant.0, task(contact.0), now + delay, contact.0]);
        db.run_bulk(ENQUEUE, &rows.collect::<Vec<_>>())?;
        if !has_keys {
            return Ok(Vec::new());
        }
        let (items, stored) = (encrypted_items(db, tenant, contacts, "AND content <> ''")?, stored_hashes(db, tenant, contacts)?);
        let profiles = self.earlier_profiles(db, tenant, contacts)?;
        let is_shared = self.is_server() && self.shard.get().is_some();
        let found = workers::map(&Vec::from_iter(0..contacts.len()), |&place| {
            let open = |item: &TranscriptItem| self.open(tenant, contacts[place].1, item.clone());
            let opened = self.open_all(tenant, contacts[place].1, &items[place], 0..items[place].len());
            let found = self.index_one(tenant, &opened, profiles[place].as_ref().map(open), &stored[place], mails);
            // The keys may have left with their tenant meanwhile. Its new shard then finds the contact in the queue.
            let lacks_key =
                || items[place].iter().zip(&opened).any(|(stored, read)| !stored.body.is_empty() && read.body.is_empty());
            Indexed { is_complete: found.is_complete && !(is_shared && lacks_key()), ..found }
        });
        let (mut erased, mut done, mut later, mut entries, mut replaces) = (Vec::new(), Vec::new(), Vec::new(), Vec::new(), false);
        for (((contact, _), found), stored) in contacts.iter().zip(found).zip(&stored) {
            erased.extend(found.is_erased.then_some(*contact));
            if found.is_complete {
                done.push(params![tenant.0, task(contact.0)]);
            } else {
                later.push(params![tenant.0, task(contact.0), if mails.is_some() { now + OPEN_DELAY } else { now }, contact.0]);
            }
            replaces |= found.entry.is_some() && !stored.is_empty();
            entries.extend(found.entry.map(|entry| (row_id(tenant, contact.0), entry)));
        }
        write_entries(db, &entries, replaces)?;
        db.run_bulk(&upsert("progress", "task", "task, at_ms, id"), &later)?;
        db.run_bulk("DELETE FROM progress WHERE tenant = ?1 AND task = ?2", &done).map(|()| erased)
    }

    /// Hashes one contact's decrypted items. It does not touch the database, so it runs on any thread.
    fn index_one(
        &self,
        tenant: TenantId,
        items: &[TranscriptItem],
        profile: Option<TranscriptItem>,
        stored: &Hashes,
        mails: Option<&Mails>,
    ) -> Indexed {
        let read: Vec<_> = self.mails_of(tenant, items).iter().map(|(_, hash)| mails?.get(hash)).collect();
        let is_erased = !items.is_empty() && items.iter().all(TranscriptItem::is_erased);
        let is_complete = read.iter().all(Option::is_some);
        if !is_complete && mails.is_none() {
            return Indexed { is_erased, is_complete, entry: None };
        }
        // Only erasure and expiry take hashes away, and not a key or a file that is out of reach for a moment.
        let starts_anew = items.is_empty() || items.iter().any(TranscriptItem::is_erased);
        let (key, mut hashes) = (self.search_key(tenant), if starts_anew { Hashes::new() } else { stored.clone() });
        // A follow-up is found by the name and address that the visitor gave earlier.
        let profile = profile.filter(|_| !items.iter().all(TranscriptItem::is_erased));
        items.iter().chain(&profile).filter_map(text_of).for_each(|text| Text::new(&text).hash(&key, &mut hashes));
        items.iter().filter_map(reference_of).for_each(|reference| Term::reference(&reference).hash(&key, true, &mut hashes));
        let notes = items.iter().filter(|item| is_mail_note(item)).filter_map(|note| self.mail_text(tenant, note));
        notes.flat_map(|(_, named)| named).for_each(|who| Term::sender(who).hash(&key, true, &mut hashes));
        for (text, senders) in read.into_iter().flatten() {
            hashes.extend(senders);
            if hashes.len() < HASHES_MAX {
                hashes.extend(text);
            }
        }
        Indexed { is_erased, is_complete, entry: (hashes != *stored).then(|| hashes_text(&hashes)) }
    }
}

impl History {
    /// Indexes everything that is queued, so that a search finds the newest messages. False if that takes too long or fails, or if the
    /// node is under pressure and more than a few contacts are queued. Blocking.
    pub fn index_all(&self, tenant: TenantId) -> bool {
        self.work_off(tenant, Timestamp(i64::MAX.cast_unsigned()), Instant::now() + BEFORE_SEARCH, Pace::Yielding) == Ok(true)
    }

    /// Does a short round of indexing: the queued contacts that are due, and then those that an earlier release indexed. Says
    /// whether that was all of them. Blocking.
    ///
    /// # Errors
    /// The database cannot be written.
    pub fn index_due(&self, tenant: TenantId) -> Result<bool, Error> {
        self.index_until(tenant, self.shared.host.now(tenant), Instant::now() + ROUND, Pace::Yielding)
    }

    /// Indexes the queued contacts that are due by `due`, and those of earlier releases. False if the time ran out.
    pub(crate) fn index_until(&self, tenant: TenantId, due: Timestamp, until: Instant, pace: Pace) -> Result<bool, Error> {
        while self.work_off(tenant, due, until, pace)? {
            if !self.enqueue_earlier(tenant)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Queues some of the contacts that were there when this release first ran, newest first. False if none are left.
    fn enqueue_earlier(&self, tenant: TenantId) -> Result<bool, Error> {
        let below =
            self.read(|db| db.int("SELECT id FROM progress WHERE tenant = ?1 AND task = ?2", params![tenant.0, REINDEX]))?;
        if below == Some(0) {
            return Ok(false);
        }
        self.shared.write(tenant, |db| {
            let sql = "SELECT id FROM contact WHERE tenant = ?1 AND id < ?2 ORDER BY id DESC LIMIT ?3";
            let contacts = db.all(sql, params![tenant.0, below.unwrap_or(CONTACTS_MAX), BATCH], |row| row.int(0))?;
            enqueue(db, tenant, contacts.iter().rev().copied(), Timestamp(0))?;
            db.run(ENQUEUE, params![tenant.0, REINDEX, 0_u64, contacts.last().copied().unwrap_or(0)]).map(|()| true)
        })
    }

    /// Goes once through the queued contacts that are due by `due`, newest first. False if the time ran out.
    fn work_off(&self, tenant: TenantId, due: Timestamp, until: Instant, pace: Pace) -> Result<bool, Error> {
        let sql = "SELECT p.id, c.conversation FROM progress p LEFT JOIN contact c ON c.tenant = ?1 AND c.id = p.id
                   WHERE p.tenant = ?1 AND p.task > 'index' AND p.task < ?2 AND p.at_ms <= ?3 ORDER BY p.task DESC LIMIT ?4";
        let (shared, key, mut below) = (&*self.shared, self.shared.search_key(tenant), CONTACTS_MAX);
        while Instant::now() < until && shared.host.has_keys() && shared.holds(tenant)? {
            let (contacts, items) = self.read(|db| {
                let place = |row: &dyn crate::sql::Row| (ContactId(row.int(0)), conversation_of(row.text(1)));
                let contacts = db.all(sql, params![tenant.0, task(below), due, BATCH], place)?;
                shared.items_where(db, tenant, &contacts, "AND content = 'file'").map(|items| (contacts, items))
            })?;
            if contacts.is_empty() {
                return Ok(true);
            }
            // Files are read outside any transaction, and a batch ends early when that takes long.
            let (mut mails, mut taken) = (Mails::new(), 0);
            while taken < contacts.len() && (taken == 0 || Instant::now() < until) {
                for (item, file) in shared.mails_of(tenant, &items[taken]) {
                    let Some((text, senders)) = shared.mail_text(tenant, item) else { continue };
                    let (of_text, of_senders) = mails.entry(file).or_default();
                    Text::new(&text).hash(&key, of_text);
                    senders.into_iter().for_each(|sender| Term::sender(sender).hash(&key, true, of_senders));
                }
                taken += 1;
            }
            shared.write(tenant, |db| shared.index_with(db, tenant, &contacts[..taken], &BTreeMap::new(), Some(&mails)))?;
            below = contacts[taken - 1].0.0;
            if pace == Pace::Yielding && taken as u64 == BATCH && shared.is_under_pressure() {
                break;
            }
        }
        Ok(false)
    }
}
