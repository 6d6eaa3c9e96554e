//! The search index, and the queries for contacts.
//!
//! The index holds keyed hashes of each ended contact's words. It only proposes candidates: each is decrypted and checked, so a hash
//! collision, an erased customer or an expired message never gives a result.

use crate::rows::{CONTACT, Contact, SEGMENT, Segment, conversation_text, customer_text};
use crate::sql::{Db, Dialect, Value, params};
use crate::words::{self, Term};
use crate::{Error, History, Shared};
use serde_json::Value as Json;
use std::ops::Range;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::Exit;
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, QueueName, SeatId, TenantId, Timestamp};

/// Candidates that one search checks before it returns what it has.
const CHECKED_MAX: usize = 2_000;
/// The contacts of a tenant are numbered below this in the index.
const CONTACTS_MAX: u64 = 1 << 32;

/// Which contacts are wanted. Every part that is given must hold.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Search {
    /// Words that all occur in its messages.
    pub text: Option<String>,
    /// It began at or after this.
    pub from: Option<Timestamp>,
    /// It began before this.
    pub to: Option<Timestamp>,
    /// Its customer.
    pub customer: Option<CustomerId>,
    /// Its conversation.
    pub conversation: Option<ConversationId>,
    /// It has ended, and has this reference.
    pub reference: Option<String>,
    /// An agent who accepted it.
    pub agent: Option<SeatId>,
    /// When that agent had their seat.
    #[doc(hidden)]
    pub tenure: Option<Range<Timestamp>>,
    /// Its last queue.
    pub queue: Option<QueueName>,
    /// One of these accounts.
    pub accounts: Option<Vec<AccountId>>,
    /// How it ended; any refusal matches any other.
    pub outcome: Option<Exit>,
    /// Its number is within this range.
    pub ids: Option<Range<u64>>,
    /// How many to return.
    pub max: usize,
    /// Whether to return their transcripts.
    pub with_items: bool,
}

/// A contact that was found.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Found {
    /// Its record.
    pub contact: Contact,
    /// Its offers and claims, in order.
    pub segments: Vec<Segment>,
    /// The number of the message that matches best, and its text around the match.
    pub snippet: Option<(u32, String)>,
    /// The item with its newest reference and attributes.
    pub data: Option<TranscriptItem>,
    /// Its transcript, if that was asked for.
    pub items: Vec<TranscriptItem>,
}

pub(crate) fn row_id(tenant: TenantId, contact: u64) -> u64 {
    u64::from(tenant.0) << 32 | contact.min(CONTACTS_MAX - 1)
}

/// The text of an item that a search looks at.
fn text_of(item: &TranscriptItem) -> Option<String> {
    match item.item {
        _ if item.body.is_empty() || item.is_erased() => None,
        Item::Address | Item::Mail { .. } | Item::Recording { .. } => None,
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

fn values_of(json: &Json) -> String {
    match json {
        Json::String(text) => format!("{text} "),
        Json::Number(number) => format!("{number} "),
        Json::Array(values) => values.iter().map(values_of).collect(),
        Json::Object(members) => members.values().map(values_of).collect(),
        Json::Null | Json::Bool(_) => String::new(),
    }
}

fn reference_of(item: &TranscriptItem) -> Option<String> {
    let Item::TaskData { .. } = item.item else { return None };
    serde_json::from_slice::<Json>(&item.body).ok()?["reference"].as_str().map(str::to_owned)
}

/// A whole reference as one term, which no word can equal.
fn reference_term(reference: &str) -> Term {
    Term::Word(format!("={reference}"))
}

/// The numbers of the contacts that began within a range of time. After a clock was set back, others lie between them.
pub(crate) fn ids_within(
    db: &mut Db,
    tenant: TenantId,
    from: Option<Timestamp>,
    to: Option<Timestamp>,
) -> Result<Range<u64>, Error> {
    let end = db.int("SELECT max(id) FROM contact WHERE tenant = ?1", params![tenant.0])?.map_or(0, |last| last + 1);
    if db.int("SELECT tenant FROM clock WHERE tenant = ?1", params![tenant.0])?.is_some() {
        let sql = "SELECT COALESCE(min(id + 0), 0), COALESCE(max(id + 0) + 1, 0) FROM contact WHERE tenant = ?1 AND began_ms >= ?2 AND began_ms < ?3";
        let range = params![tenant.0, from.unwrap_or_default(), to.map_or(i64::MAX.cast_unsigned(), |to| to.0)];
        return Ok(db.all(sql, range, |row| row.int(0)..row.int(1))?.pop().unwrap_or_default());
    }
    let mut first_from = |at: Timestamp| {
        let sql = "SELECT id FROM contact WHERE tenant = ?1 AND began_ms >= ?2 ORDER BY began_ms, id LIMIT 1";
        db.int(sql, params![tenant.0, at]).map(|first| first.unwrap_or(end))
    };
    Ok(from.map_or(Ok(0), &mut first_from)?..to.map_or(Ok(end), &mut first_from)?)
}

/// The condition that `time` is not null, and within a range if one is given.
pub(crate) fn within(time: &str, range: Option<&Range<Timestamp>>) -> String {
    range.map_or_else(|| format!("{time} IS NOT NULL"), |range| format!("{time} BETWEEN {} AND {}", range.start.0, range.end.0 - 1))
}

/// Conditions with their parameters. `?1` is the tenant.
pub(crate) struct Conditions {
    pub sql: String,
    pub params: Vec<Value>,
}

impl Conditions {
    pub fn new(tenant: TenantId) -> Self {
        Self { sql: "tenant = ?1".into(), params: params![tenant.0] }
    }

    /// Adds a condition in which `{}` stands for the value, if there is one.
    pub fn and(&mut self, condition: &str, value: Option<impl Into<Value>>) -> &mut Self {
        if let Some(value) = value {
            self.params.push(value.into());
            self.sql += &format!(" AND {}", condition.replace("{}", &format!("?{}", self.params.len())));
        }
        self
    }

    pub fn queue_and_accounts(&mut self, queue: Option<QueueName>, accounts: Option<&[AccountId]>) -> &mut Self {
        if let Some(accounts) = accounts {
            self.sql +=
                &format!(" AND account IN (-1{})", accounts.iter().fold(String::new(), |list, id| format!("{list}, {}", id.0)));
        }
        self.and("queue = {}", queue.map(|queue| queue.0))
    }
}

impl Shared {
    fn search_key(&self, tenant: TenantId) -> [u8; 32] {
        *blake3::keyed_hash(&self.search_key, &tenant.0.to_le_bytes()).as_bytes()
    }

    /// Indexes what can be read of these contacts now, in place of what was indexed before. Returns those whose bodies are all
    /// erased or expired.
    pub fn index(&self, db: &mut Db, tenant: TenantId, contacts: &[(ContactId, ConversationId)]) -> Result<Vec<ContactId>, Error> {
        let mut erased = Vec::new();
        let (key, mut documents, mut empty) = (self.search_key(tenant), Vec::new(), Vec::new());
        for ((contact, _), items) in contacts.iter().zip(self.items_of(db, tenant, contacts, true)?) {
            erased.extend((!items.is_empty() && items.iter().all(TranscriptItem::is_erased)).then_some(*contact));
            let mut terms: Vec<_> = items.iter().filter_map(text_of).flat_map(|text| words::terms(&text)).collect();
            terms.extend(items.iter().filter_map(reference_of).map(|reference| (0, reference_term(&reference))));
            match words::hashed(&key, terms.iter().map(|(_, term)| term), true) {
                tokens if tokens.is_empty() => empty.push(params![row_id(tenant, contact.0)]),
                tokens => documents.push(params![row_id(tenant, contact.0), tokens]),
            }
        }
        db.run_all("DELETE FROM search WHERE rowid = ?1", &empty)?;
        let sql = match db.dialect() {
            Dialect::Sqlite => "INSERT OR REPLACE INTO search (rowid, tokens) VALUES (?1, ?2)",
            Dialect::Postgres => {
                "INSERT INTO search VALUES (?1, string_to_array(?2, ' ')::integer[]) ON CONFLICT (rowid) DO UPDATE SET tokens = excluded.tokens"
            }
        };
        db.run_all(sql, &documents).map(|()| erased)
    }

    /// The newest contacts within `ids` that meet the conditions and may hold the terms.
    fn candidates(
        &self,
        db: &mut Db,
        tenant: TenantId,
        search: &Search,
        terms: &[Term],
        ids: &Range<u64>,
    ) -> Result<Vec<Contact>, Error> {
        let (mut wanted, accepted) = (Conditions::new(tenant), within("s.accepted_ms", search.tenure.as_ref()));
        wanted
            .and("customer = {} AND customer <> ''", search.customer.map(customer_text))
            .and("conversation = {}", search.conversation.map(conversation_text))
            .and("began_ms + 0 >= {}", search.from)
            .and("began_ms + 0 < {}", search.to)
            .and("outcome = {}", search.outcome.map(Exit::slug))
            .queue_and_accounts(search.queue, search.accounts.as_deref())
            .and(
                &format!(
                    "EXISTS (SELECT 1 FROM segment s WHERE s.tenant = ?1 AND s.contact = c.id AND s.agent = {{}} AND {accepted})"
                ),
                search.agent.map(|agent| agent.0),
            );
        let (from, order, range) = if terms.is_empty() {
            ("contact c", "id", ids.clone())
        } else {
            let holds =
                if db.dialect() == Dialect::Sqlite { "search MATCH {}" } else { "tokens @> string_to_array({}, ' ')::integer[]" };
            wanted.and(holds, Some(words::hashed(&self.search_key(tenant), terms.iter(), false)));
            wanted.and("id = search.rowid - {}", Some(row_id(tenant, 0)));
            ("search CROSS JOIN contact c", "search.rowid", row_id(tenant, ids.start)..row_id(tenant, ids.end))
        };
        wanted.and(&format!("{order} >= {{}}"), Some(range.start)).and(&format!("{order} < {{}}"), Some(range.end));
        wanted.params.push((search.max as u64).into());
        let sql =
            format!("SELECT {} FROM {from} WHERE {} ORDER BY {order} DESC LIMIT ?{}", *CONTACT, wanted.sql, wanted.params.len());
        db.all(&sql, wanted.params, Contact::read)
    }
}

impl History {
    /// Contacts, newest first, and the number below which the next page begins. Blocking.
    ///
    /// A page may be short or empty and still have a next one.
    ///
    /// # Errors
    /// The database cannot be read, or the text has no word.
    pub fn search(&self, tenant: TenantId, search: &Search) -> Result<(Vec<Found>, Option<ContactId>), Error> {
        let terms: Vec<Term> = search.text.iter().flat_map(|text| words::terms(text)).map(|(_, term)| term).collect();
        if search.text.is_some() && terms.is_empty() {
            return Err(Error::Invalid { field: "q", what: "expected at least one word".into() });
        }
        let indexed: Vec<Term> = terms.iter().cloned().chain(search.reference.as_deref().map(reference_term)).collect();
        self.read(|db| {
            let mut ids = ids_within(db, tenant, search.from, search.to)?;
            ids = search.ids.as_ref().map_or(ids.clone(), |only| ids.start.max(only.start).min(ids.end)..ids.end.min(only.end));
            let (mut found, mut checked, mut is_last) = (Vec::new(), 0, false);
            while !is_last && found.len() < search.max && checked < CHECKED_MAX {
                let candidates = self.shared.candidates(db, tenant, search, &indexed, &ids)?;
                (is_last, checked) = (candidates.len() < search.max, checked + candidates.len());
                let places: Vec<_> = candidates.iter().map(|contact| (contact.id, contact.conversation)).collect();
                let needs_items = search.with_items || !terms.is_empty();
                let mut items =
                    self.shared.items_of(db, tenant, if needs_items { &places } else { &[] }, !search.with_items)?.into_iter();
                let data = self.shared.task_data_of(db, tenant, &places)?;
                for (contact, data) in candidates.into_iter().zip(data) {
                    if found.len() == search.max {
                        is_last = false;
                        break;
                    }
                    ids.end = contact.id.0;
                    let items = items.next().unwrap_or_default();
                    let texts = items.iter().filter(|_| !terms.is_empty()).filter_map(|item| Some((item.n, text_of(item)?)));
                    let (numbers, texts): (Vec<u32>, Vec<String>) = texts.unzip();
                    let snippet = words::best_match(&texts, &terms).map(|(place, text)| (numbers[place], text));
                    let has_reference = search.reference.is_none() || search.reference == data.as_ref().and_then(reference_of);
                    if has_reference && (terms.is_empty() || snippet.is_some()) {
                        found.push(Found {
                            contact,
                            segments: Vec::new(),
                            snippet,
                            data,
                            items: if search.with_items { items } else { Vec::new() },
                        });
                    }
                }
            }
            let sql = format!("SELECT {SEGMENT} FROM segment WHERE tenant = ?1 AND contact = ?2");
            let sets: Vec<_> = found.iter().map(|found| params![tenant.0, found.contact.id.0]).collect();
            db.each(&sql, &sets, &mut |place, row| found[place].segments.push(Segment::read(row)))?;
            found.iter_mut().for_each(|found| found.segments.sort_by_key(|segment| (segment.offered_at, segment.id)));
            Ok((found, (!is_last).then_some(ContactId(ids.end))))
        })
    }
}
