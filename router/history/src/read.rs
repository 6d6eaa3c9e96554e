//! Reads transcripts, files, names and the wall's counts.

use crate::keys::of_conversation;
use crate::people::FormerAgents;
use crate::rows::{CONTACT, Contact, Content, HOUR_MS, conversation_of, conversation_text, exit_of};
use crate::sql::{Db, Row, params};
use crate::{Error, History, Shared, workers};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;
use tidegate_model::annotation::Annotation;
use tidegate_model::file::{FileHash, FileRef};
use tidegate_model::name::symbol;
use tidegate_model::output::{Gravity, Item};
use tidegate_model::policy::Desk;
use tidegate_model::port::{ERASED, TranscriptItem};
use tidegate_model::record::{ContactRecord, Exit, built_in_reasons};
use tidegate_model::{AccountId, ContactId, ConversationId, QueueName, ReasonName, SeatId, TenantId, Timestamp};

/// An item of a later release is left out.
pub(crate) fn item_of(row: &dyn Row) -> Option<TranscriptItem> {
    let item = serde_json::from_str(row.text(2)).ok()?;
    Some(TranscriptItem { n: row.int(0) as u32, at: Timestamp(row.int(1)), item, body: row.blob(3).into() })
}

/// The text behind a tenant's numbers and symbols, as it last was.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Labels {
    /// Queues, classes, codes and rules.
    pub symbols: HashMap<u64, String>,
    /// Accounts.
    pub accounts: BTreeMap<AccountId, String>,
    /// The kind of channel of each configured account, such as `email`.
    pub channels: BTreeMap<AccountId, String>,
    /// The name of each seat's present agent, and whether it is an AI agent. A vacant seat has an empty name.
    pub agents: BTreeMap<SeatId, (String, bool)>,
    pub(crate) former: FormerAgents,
}

impl Labels {
    /// The codes of a policy's `[desk]` table and the built-in reasons of exits, none of which is in the log.
    pub fn of_desk(desk: &Desk) -> Self {
        let own = desk.queues.iter().filter_map(|queue| queue.wrap_up.as_ref()).flatten();
        let codes = own.chain(&desk.wrap_up).chain(&desk.pause).map(|code| (symbol(&code.code), code.code.clone()));
        let reasons = built_in_reasons().map(|reason| (symbol(reason), reason.to_owned()));
        Self { symbols: codes.chain(reasons).collect(), ..Self::default() }
    }
}

/// What had been counted of a tenant by some time.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct Totals {
    /// Ended contacts, with about when the first of them ended. Here and in `recent`, a time-out with an agent is
    /// [`Exit::CustomerLeft`], because it counts as answered.
    pub ended: Vec<(Timestamp, QueueName, Exit, u64)>,
    /// Wrap-ups by code; a code may be listed twice.
    pub dispositions: Vec<(ReasonName, u64)>,
    /// Findings, with the time of the last.
    pub findings: Vec<(ReasonName, Gravity, Timestamp, u64)>,
    /// The contacts that ended in the last one to two hours.
    pub recent: Vec<ContactRecord>,
}

impl Shared {
    /// An expired body reads as erased, even before it is removed.
    pub fn open(&self, tenant: TenantId, conversation: ConversationId, item: TranscriptItem) -> TranscriptItem {
        self.open_aged(tenant, conversation, item.at, item)
    }

    /// Opens `items[range]`. A task's data is as old as the end of its contact, which is among the later items unless it is open.
    pub(crate) fn open_all(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        items: &[TranscriptItem],
        range: Range<usize>,
    ) -> Vec<TranscriptItem> {
        let open = |place: usize| {
            let item = items[place].clone();
            let end = || items[place..].iter().find(|later| matches!(later.item, Item::Ended { .. } | Item::Began { .. }));
            let is_task_data = matches!(item.item, Item::TaskData { .. });
            let since = if is_task_data { end().map_or(Timestamp::NEVER, |end| end.at) } else { item.at };
            self.open_aged(tenant, conversation, since, item)
        };
        range.map(open).collect()
    }

    fn open_aged(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        since: Timestamp,
        mut item: TranscriptItem,
    ) -> TranscriptItem {
        if !item.body.is_empty() && !item.is_erased() {
            let has_expired = since < self.expired_before(tenant, &item.item);
            item.body =
                if has_expired { Arc::from(ERASED) } else { self.host.decrypt(tenant, conversation, &item.item, item.body) };
        }
        item
    }

    /// The newest reference and attributes of each contact, decrypted.
    pub fn task_data_of(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[(ContactId, ConversationId)],
    ) -> Result<Vec<Option<TranscriptItem>>, Error> {
        let newest = |(items, (_, conversation)): (Vec<TranscriptItem>, &(_, _))| {
            let place = items.iter().rposition(|item| matches!(item.item, Item::TaskData { .. }))?;
            self.open_all(tenant, *conversation, &items, place..place + 1).pop()
        };
        let only = r#"AND (item LIKE '%"TaskData"%' OR item LIKE '%"Ended"%')"#;
        Ok(encrypted_items(db, tenant, contacts, only)?.into_iter().zip(contacts).map(newest).collect())
    }

    /// The newest profile that each contact's conversation had before it, as it is stored. At most 32 contacts are looked back.
    pub(crate) fn earlier_profiles(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[(ContactId, ConversationId)],
    ) -> Result<Vec<Option<TranscriptItem>>, Error> {
        let sql = format!(
            "SELECT n, at_ms, item, body FROM (SELECT id FROM {} c WHERE id + 0 < ?3 ORDER BY id DESC LIMIT 32) c
             CROSS JOIN item i WHERE i.tenant = ?1 AND i.contact = c.id AND i.item = ?4
             UNION ALL SELECT n, at_ms, item, body FROM item WHERE tenant = ?1 AND contact = 0 AND conversation = ?2 AND item = ?4
             ORDER BY at_ms, n",
            of_conversation(db.dialect())
        );
        let profile = serde_json::to_string(&Item::Annotated { kind: Annotation::Profile }).unwrap_or_default();
        let sets: Vec<_> = contacts
            .iter()
            .map(|(contact, conversation)| params![tenant.0, conversation_text(*conversation), contact.0, &*profile])
            .collect();
        let mut found = vec![None; contacts.len()];
        db.bulk(&sql, &sets, &mut |place, row| found[place] = item_of(row)).map(|()| found)
    }

    /// What campaigns sent to each contact's customer since the contact before it, decrypted.
    pub(crate) fn campaign_messages(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[(ContactId, ConversationId)],
    ) -> Result<Vec<Vec<TranscriptItem>>, Error> {
        let before = format!("FROM {} c WHERE id + 0 < ?3", of_conversation(db.dialect()));
        let sql = format!(
            "SELECT n, at_ms, item, body FROM (SELECT id, ended_ms {before} ORDER BY id DESC LIMIT 1) c
             CROSS JOIN item i WHERE i.tenant = ?1 AND i.contact = c.id AND i.item = ?4 AND i.at_ms >= c.ended_ms
             UNION ALL SELECT n, at_ms, item, body FROM item
             WHERE tenant = ?1 AND contact = 0 AND conversation = ?2 AND item = ?4 AND NOT EXISTS (SELECT 1 {before})
             ORDER BY at_ms, n"
        );
        let sent = serde_json::to_string(&Item::Annotated { kind: Annotation::Campaign }).unwrap_or_default();
        let sets: Vec<_> = contacts
            .iter()
            .map(|(contact, conversation)| params![tenant.0, conversation_text(*conversation), contact.0, &*sent])
            .collect();
        let mut found = vec![Vec::new(); contacts.len()];
        db.bulk(&sql, &sets, &mut |place, row| {
            found[place].extend(item_of(row).map(|item| self.open(tenant, contacts[place].1, item)))
        })?;
        Ok(found)
    }

    /// The decrypted items of each contact.
    pub fn items_of(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[(ContactId, ConversationId)],
        bodies_only: bool,
    ) -> Result<Vec<Vec<TranscriptItem>>, Error> {
        // The end tells whether a task's data has expired.
        let only = if bodies_only { r#"AND (content <> '' OR item LIKE '%"Ended"%')"# } else { "" };
        self.items_where(db, tenant, contacts, only)
    }

    /// Those of the contacts whose newest body is erased or has expired.
    pub(crate) fn with_last_body_erased(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[(ContactId, ConversationId)],
    ) -> Result<BTreeSet<ContactId>, Error> {
        let sql = "SELECT n, at_ms, item, body FROM item WHERE tenant = ?1 AND contact = ?2 AND content <> ''
                   ORDER BY conversation DESC, at_ms DESC, n DESC LIMIT 1";
        let sets: Vec<_> = contacts.iter().map(|(contact, _)| params![tenant.0, contact.0]).collect();
        let mut found = Vec::new();
        db.bulk(sql, &sets, &mut |place, row| found.extend(item_of(row).map(|item| (contacts[place], item))))?;
        let erased = workers::map(&found, |((contact, conversation), item)| {
            self.open(tenant, *conversation, item.clone()).is_erased().then_some(*contact)
        });
        Ok(erased.into_iter().flatten().collect())
    }

    /// The decrypted items of each contact that meet the conditions in `only`.
    pub(crate) fn items_where(
        &self,
        db: &mut Db,
        tenant: TenantId,
        contacts: &[(ContactId, ConversationId)],
        only: &str,
    ) -> Result<Vec<Vec<TranscriptItem>>, Error> {
        let found = encrypted_items(db, tenant, contacts, only)?;
        let open = |(items, (_, conversation)): (Vec<_>, &(_, _))| self.open_all(tenant, *conversation, &items, 0..items.len());
        Ok(found.into_iter().zip(contacts).map(open).collect())
    }
}

/// The items of each contact that meet the conditions in `only`, as they are stored.
pub(crate) fn encrypted_items(
    db: &mut Db,
    tenant: TenantId,
    contacts: &[(ContactId, ConversationId)],
    only: &str,
) -> Result<Vec<Vec<TranscriptItem>>, Error> {
    let sql =
        format!("SELECT n, at_ms, item, body FROM item WHERE tenant = ?1 AND contact = ?2 {only} ORDER BY conversation, at_ms, n");
    let mut found = vec![Vec::new(); contacts.len()];
    let sets: Vec<_> = contacts.iter().map(|(contact, _)| params![tenant.0, contact.0]).collect();
    db.bulk(&sql, &sets, &mut |place, row| found[place].extend(item_of(row))).map(|()| found)
}

/// A conversation's items that meet a condition, as they are stored, oldest first.
fn stored_items(db: &mut Db, tenant: TenantId, conversation: ConversationId, only: &str) -> Result<Vec<TranscriptItem>, Error> {
    let contacts = of_conversation(db.dialect());
    let sql = format!(
        "SELECT n, at_ms, item, body FROM {contacts} c CROSS JOIN item i WHERE i.tenant = ?1 AND i.contact = c.id {only}
         UNION ALL SELECT n, at_ms, item, body FROM item WHERE tenant = ?1 AND contact = 0 AND conversation = ?2 {only}
         ORDER BY at_ms, n"
    );
    Ok(db.all(&sql, params![tenant.0, conversation_text(conversation)], item_of)?.into_iter().flatten().collect())
}

impl History {
    /// A conversation's items after number `after`, counted since its numbers last began at 1. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn transcript(
        &self,
        tenant: TenantId,
        conversation: ConversationId,
        after: u32,
        max: usize,
    ) -> Result<Vec<TranscriptItem>, Error> {
        let items = self.read(|db| stored_items(db, tenant, conversation, ""))?;
        let begins = items.windows(2).rposition(|pair| pair[1].n <= pair[0].n).map_or(0, |before| before + 1);
        let first = begins + items[begins..].partition_point(|item| item.n <= after);
        Ok(self.shared.open_all(tenant, conversation, &items, first..first.saturating_add(max).min(items.len())))
    }

    /// The number of a conversation's newest item; 0 if there is none. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn head(&self, tenant: TenantId, conversation: ConversationId) -> Result<u32, Error> {
        let sql = "SELECT n FROM item WHERE tenant = ?1 AND contact = ?3 AND conversation = ?2 ORDER BY at_ms DESC, n DESC LIMIT 1";
        self.read(|db| {
            let text = conversation_text(conversation);
            let last = format!("SELECT id FROM {} c ORDER BY id DESC LIMIT 1", of_conversation(db.dialect()));
            let contact = db.int(&last, params![tenant.0, &*text])?;
            Ok(db.int(sql, params![tenant.0, if contact.is_some() { "" } else { &*text }, contact.unwrap_or(0)])?.unwrap_or(0)
                as u32)
        })
    }

    /// The newest item of a conversation with this file; an erased one if it has expired. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn file(&self, tenant: TenantId, conversation: ConversationId, hash: FileHash) -> Result<Option<TranscriptItem>, Error> {
        let items = self.read(|db| stored_items(db, tenant, conversation, "AND content IN ('file', 'recording')"))?;
        let found = items.into_iter().rfind(|item| item.file().is_some_and(|file| file.hash == hash));
        Ok(found.map(|item| self.shared.open(tenant, conversation, item)))
    }

    /// Gives `take` every file that an item names, and whether that item has expired. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn files(&self, mut take: impl FnMut((TenantId, ConversationId, FileHash), bool)) -> Result<(), Error> {
        let sql = "SELECT i.tenant, COALESCE(c.conversation, i.conversation), i.at_ms, i.content, i.body
                   FROM item i LEFT JOIN contact c ON c.tenant = i.tenant AND c.id = i.contact WHERE i.content IN ('file', 'recording')";
        self.read(|db| {
            db.scan(sql, params![], |row| {
                let Ok(file) = FileRef::decode(row.blob(4), 0) else { return };
                let content = if row.text(3) == Content::File.slug() { Content::File } else { Content::Recording };
                let tenant = TenantId(row.int(0) as u32);
                let has_expired = row.int(2) < self.shared.cutoff(tenant, |retention| retention.of(content)).0;
                take((tenant, conversation_of(row.text(1)), file.hash), has_expired);
            })
        })
    }

    /// Bodies of this kind of item that are older than this have expired; 0 if they never do.
    pub fn expired_before(&self, tenant: TenantId, item: &Item) -> Timestamp {
        self.shared.expired_before(tenant, item)
    }

    /// A tenant's names. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn labels(&self, tenant: TenantId) -> Result<Labels, Error> {
        self.read(|db| {
            let mut labels = Labels { former: FormerAgents::read(db, tenant)?, ..Labels::default() };
            db.scan("SELECT kind, id, name FROM label WHERE tenant = ?1", params![tenant.0], |row| {
                let (id, name) = (row.int(1), row.text(2).to_owned());
                match row.text(0) {
                    "account" => labels.accounts.insert(AccountId(id as u32), name),
                    "channel" => labels.channels.insert(AccountId(id as u32), name),
                    _ => labels.symbols.insert(id, name),
                };
            })?;
            db.scan("SELECT id, name, is_ai FROM agent WHERE tenant = ?1", params![tenant.0], |row| {
                labels.agents.insert(SeatId(row.int(0)), (row.text(1).to_owned(), row.int(2) > 0));
            })?;
            Ok(labels)
        })
    }

    /// Stores names that the log does not hold, for the views; agents are ignored. Blocking.
    ///
    /// # Errors
    /// The database cannot be written.
    pub fn add_labels(&self, tenant: TenantId, labels: &Labels) -> Result<(), Error> {
        let mut all: Vec<_> = labels.symbols.iter().map(|(id, name)| ("symbol", *id, name.as_str())).collect();
        for (kind, names) in [("account", &labels.accounts), ("channel", &labels.channels)] {
            all.extend(names.iter().map(|(id, name)| (kind, id.0.into(), name.as_str())));
        }
        // In one order on every node, so that two transactions cannot wait for each other.
        all.sort_unstable();
        self.shared.write(tenant, |db| crate::store::write_labels(db, tenant, all.into_iter()))
    }

    /// What had been counted by `until`. Blocking.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn totals(&self, tenant: TenantId, until: Timestamp) -> Result<Totals, Error> {
        let range = params![tenant.0, (until.0 / HOUR_MS).saturating_sub(1) * HOUR_MS, until];
        self.read(|db| {
            let mut totals = Totals::default();
            let sql = "SELECT kind, id, reason, min(hour_ms), CAST(sum(total) AS BIGINT) FROM hourly
                       WHERE tenant = ?1 AND hour_ms < ?2 GROUP BY kind, id, reason";
            db.scan(sql, range.clone(), |row| match exit_of(row.text(0), row.int(2)) {
                Some(exit) => totals.ended.push((Timestamp(row.int(3)), QueueName(row.int(1)), exit, row.int(4))),
                None => totals.dispositions.push((ReasonName(row.int(1)), row.int(4))),
            })?;
            let sql = format!("SELECT {} FROM contact WHERE tenant = ?1 AND ended_ms BETWEEN ?2 AND ?3 AND direction <> 'outbound'", *CONTACT);
            db.scan(&sql, range.clone(), |row| {
                let contact = Contact::read(row);
                let requested_at = contact.requested_at.filter(|_| contact.ticket.is_none());
                let counted = |(record, exit)| ContactRecord { exit, requested_at, ..record };
                totals.recent.extend(contact.record().zip(contact.counted_exit()).map(counted));
            })?;
            totals.ended.extend(totals.recent.iter().map(|record| (record.ended_at, record.queue, record.exit, 1)));
            let sql = "SELECT disposition, count(*) FROM segment
                       WHERE tenant = ?1 AND released_ms BETWEEN ?2 AND ?3 AND disposition <> 0 GROUP BY disposition";
            db.scan(sql, range.clone(), |row| totals.dispositions.push((ReasonName(row.int(0)), row.int(1))))?;
            let sql = "SELECT rule, severity, max(at_ms), count(*) FROM finding WHERE tenant = ?1 AND at_ms <= ?3 GROUP BY rule, severity";
            db.scan(sql, range.clone(), |row| {
                let gravity = Gravity::ALL.into_iter().find(|gravity| gravity.slug() == row.text(1));
                totals.findings.extend(gravity.map(|gravity| (ReasonName(row.int(0)), gravity, Timestamp(row.int(2)), row.int(3))));
            })?;
            Ok(totals)
        })
    }
}
