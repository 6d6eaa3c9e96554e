//! The queries for contacts.
//!
//! The search index only proposes candidates: each is decrypted and checked, so a hash collision, an erased customer or an expired
//! message never gives a result.

pub(crate) use crate::index::row_id;

use crate::index::{reference_of, text_of};
use crate::keys::Key;
use crate::report::{FIRST_ACCEPTED, first_agent};
use crate::rows::{CONTACT, Contact, SEGMENT, Segment, conversation_text, customer_text};
use crate::sql::{Db, Dialect, Value, params};
use crate::words::{Query, Term, hashes_text, wanted_hashes};
use crate::{Error, History, Shared};
use std::ops::Range;
use tidegate_model::annotation::{self, Annotation};
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::record::{Direction, Exit};
use tidegate_model::{AccountId, ContactId, ConversationId, CustomerId, QueueName, SeatId, TenantId, Timestamp};

/// Candidates that one search checks before it returns what it has.
const CHECKED_MAX: usize = 2_000;
/// Reading one stored e-mail counts as so many candidates.
const MAIL_COST: usize = 10;
/// Clauses with alternatives that the index is asked for. Further ones are only checked.
const CHOICES_MAX: usize = 8;
const TAGS: Item = Item::Annotated { kind: Annotation::Tags };

/// A count of the reports. A search for it finds exactly the contacts that it counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Counted {
    /// `contacts` of the reports by queue and channel.
    Ended,
    /// Their `open`.
    Open,
    /// Their `tickets`.
    Tickets,
    /// Their `offered`.
    Offered,
    /// Their `answered`.
    Answered,
    /// Their `abandoned`.
    Abandoned,
    /// Their `missed`.
    Missed,
    /// Their `cancelled`.
    Cancelled,
    /// `contacts` of the reports of response times and tags.
    Begun,
    /// `handled` of an agent's row.
    Handled,
}

/// Narrows a search to what a report counts, and to contacts with a tag.
pub fn narrow_search(search: &mut Search, counted: Option<Counted>, tag: Option<String>) {
    (search.counted, search.tag) = (counted, tag);
}

/// Which contacts are wanted. Every part that is given must hold.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Search {
    /// Words that all occur in its messages. Call [`History::index_all`] first to find the newest ones.
    pub text: Option<String>,
    /// It began at or after this.
    pub from: Option<Timestamp>,
    /// It began before this.
    pub to: Option<Timestamp>,
    /// Its customer.
    pub customer: Option<CustomerId>,
    /// Its conversation.
    pub conversation: Option<ConversationId>,
    /// It has one of these customers, or one of these conversations.
    pub among: Option<(Vec<CustomerId>, Vec<ConversationId>)>,
    /// It has ended, and has this reference.
    pub reference: Option<String>,
    /// An agent who accepted it.
    pub agent: Option<SeatId>,
    /// When that agent had their seat.
    pub tenure: Option<Range<Timestamp>>,
    /// Contacts whose last queue is one of these match without that agent.
    pub team_queues: Vec<QueueName>,
    /// Its last queue.
    pub queue: Option<QueueName>,
    /// One of these accounts.
    pub accounts: Option<Vec<AccountId>>,
    /// How it ended; any refusal matches any other.
    pub outcome: Option<Exit>,
    /// Who began it.
    pub direction: Option<Direction>,
    /// Its number is within this range.
    pub ids: Option<Range<u64>>,
    /// How many to return.
    pub max: usize,
    /// Whether to return their transcripts.
    pub with_items: bool,
    pub(crate) counted: Option<Counted>,
    pub(crate) tag: Option<String>,
}

impl Search {
    /// The range in which its contacts began. An agent's contacts count by the time of their offer instead.
    fn began(&self) -> (Option<Timestamp>, Option<Timestamp>) {
        if self.counted == Some(Counted::Handled) { (None, self.to) } else { (self.from, self.to) }
    }

    /// Adds the filters by queue, account and agent as the report applies them, and the count's own condition.
    fn add_counted(&self, counted: Counted, wanted: &mut Conditions) {
        const ENDED: &str = "ticket_due_ms IS NULL AND ended_ms + 0 IS NOT NULL";
        const OFFERED: &str = "ticket_due_ms IS NULL AND ended_ms + 0 IS NOT NULL AND requested_ms IS NOT NULL";
        let (condition, more) = match counted {
            Counted::Ended => (ENDED, ""),
            Counted::Open => (
                "ticket_due_ms IS NULL AND ended_ms + 0 IS NULL",
                " AND NOT (direction = 'inbound' AND queue <> 0 AND requested_ms IS NULL AND assigned_ms IS NULL)",
            ),
            Counted::Tickets => ("ticket_due_ms IS NOT NULL", ""),
            Counted::Offered => (OFFERED, " AND outcome <> 'cancelled'"),
            Counted::Answered => (
                OFFERED,
                " AND (outcome IN ('served', 'customer_left') OR (outcome = 'timed_out' AND assigned_ms IS NOT NULL AND is_waiting = 0))",
            ),
            Counted::Abandoned => (OFFERED, " AND outcome = 'abandoned_waiting'"),
            Counted::Missed => (OFFERED, " AND outcome = 'missed'"),
            Counted::Cancelled => (ENDED, " AND outcome = 'cancelled'"),
            Counted::Begun => ("ticket_due_ms IS NULL", ""),
            Counted::Handled => ("direction <> 'outbound'", " AND id IN (SELECT contact FROM segment WHERE tenant = ?1"),
        };
        wanted.sql += &format!(" AND {condition}{more}");
        let is_wait = matches!(counted, Counted::Offered | Counted::Answered | Counted::Abandoned);
        let of_agent = if is_wait { first_agent("c") + " = {}" } else { "agent = {}".to_owned() };
        wanted.queue_and_accounts(self.queue, self.accounts.as_deref()).and(&of_agent, self.agent.map(|agent| agent.0));
        if self.tenure.is_some() {
            let accepted = "COALESCE((SELECT max(s.accepted_ms) FROM segment s
                                      WHERE s.tenant = ?1 AND s.contact = c.id AND s.agent = c.agent), began_ms)";
            let seated = match counted {
                Counted::Handled => "offered_ms",
                _ if is_wait => FIRST_ACCEPTED,
                _ => accepted,
            };
            wanted.sql += &format!(" AND {}", within(seated, self.tenure.as_ref()));
        }
        if counted == Counted::Handled {
            let range = self.from.unwrap_or_default()..self.to.unwrap_or(Timestamp(i64::MAX.cast_unsigned())).max(Timestamp(1));
            let [offered, first] = ["o.offered_ms", "min(offered_ms)"].map(|time| within(time, Some(&range)));
            wanted.sql += &format!(
                " AND contact IN (SELECT o.contact FROM segment o WHERE o.tenant = ?1 AND {offered})
                  AND role = '' AND accepted_ms IS NOT NULL GROUP BY contact, agent HAVING {first} AND count(released_ms) > 0)"
            );
        }
    }

    /// Whether the newest tags among a contact's items hold the wanted one.
    fn fits_tag(&self, items: &[TranscriptItem]) -> bool {
        let newest = || items.iter().rfind(|item| item.item == TAGS).filter(|item| !item.is_erased());
        let holds = |item: &TranscriptItem, tag: &String| {
            annotation::tags(&String::from_utf8_lossy(&item.body)).into_iter().any(|one| one == *tag)
        };
        self.tag.as_ref().is_none_or(|tag| newest().is_some_and(|item| holds(item, tag)))
    }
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
    /// Adds the condition that a contact's entry in the index has the hashes of every clause.
    fn ask_index(&self, dialect: Dialect, tenant: TenantId, clauses: &[Vec<Vec<Term>>], wanted: &mut Conditions) {
        let (plain, choices): (Vec<_>, Vec<_>) = clauses.iter().partition(|clause| clause.len() == 1);
        let plain = [plain.iter().flat_map(|clause| clause[0].iter().cloned()).collect::<Vec<_>>()];
        let all = choices.into_iter().take(CHOICES_MAX).map(Vec::as_slice).chain((!plain[0].is_empty()).then_some(&plain[..]));
        let key = self.search_key(tenant);
        let sets = all.map(|clause| clause.iter().map(|terms| hashes_text(&wanted_hashes(&key, terms))).collect::<Vec<_>>());
        if dialect == Dialect::Sqlite {
            let groups: Vec<_> = sets.map(|sets| format!("(({}))", sets.join(") OR ("))).collect();
            wanted.and("search MATCH {}", Some(groups.join(" AND ")));
            return;
        }
        for sets in sets {
            let mut any = Vec::new();
            for set in sets {
                wanted.params.push(set.into());
                any.push(format!("tokens @> string_to_array(?{}, ' ')::integer[]", wanted.params.len()));
            }
            wanted.sql += &format!(" AND ({})", any.join(" OR "));
        }
    }

    /// The snippet of a contact that meets the query. Its stored e-mails are read only if the logged text does not.
    fn snippet(
        &self,
        tenant: TenantId,
        query: &Query,
        items: &[TranscriptItem],
        profile: Option<&TranscriptItem>,
        checked: &mut usize,
    ) -> Option<(u32, String)> {
        let profile = profile.filter(|_| !items.iter().all(TranscriptItem::is_erased));
        let mut texts: Vec<_> = items.iter().chain(profile).filter_map(|item| Some((item.n, text_of(item)?))).collect();
        query.best_match(&texts).or_else(|| {
            let mails = Some(self.mails_of(tenant, items)).filter(|mails| !mails.is_empty())?;
            *checked += MAIL_COST * mails.len();
            texts.extend(mails.into_iter().rev().filter_map(|(item, _)| Some((item.n, self.mail_text(tenant, item)?.0))));
            query.best_match(&texts)
        })
    }

    /// The newest contacts within `ids` that meet the conditions and may meet the clauses.
    pub(crate) fn candidates(
        &self,
        db: &mut Db,
        tenant: TenantId,
        search: &Search,
        clauses: &[Vec<Vec<Term>>],
        ids: &Range<u64>,
    ) -> Result<Vec<Contact>, Error> {
        let (mut wanted, accepted) = (Conditions::new(tenant), within("s.accepted_ms", search.tenure.as_ref()));
        let dialect = db.dialect();
        if let Some((customers, conversations)) = &search.among {
            // The ids are hexadecimal, and the first of each list is nobody's.
            let quoted = |ids: Vec<String>| Vec::from_iter(["-".to_owned()].iter().chain(&ids).map(|id| format!("'{id}'")));
            wanted.sql += &format!(
                " AND id IN (SELECT id FROM {} a UNION SELECT id FROM {} b)",
                Key::Customer.contacts(dialect, &quoted(customers.iter().copied().map(customer_text).collect())),
                Key::Conversation.contacts(dialect, &quoted(conversations.iter().copied().map(conversation_text).collect())),
            );
        }
        wanted
            .and(&Key::Customer.condition(dialect, &["{}"]), search.customer.map(customer_text))
            .and(&Key::Conversation.condition(dialect, &["{}"]), search.conversation.map(conversation_text))
            .and("began_ms + 0 >= {}", search.began().0)
            .and("began_ms + 0 < {}", search.began().1)
            .and("outcome = {}", search.outcome.map(Exit::slug))
            .and("direction = {}", search.direction.map(Direction::slug))
            .and(
                "EXISTS (SELECT 1 FROM item i WHERE i.tenant = ?1 AND i.contact = c.id AND i.item = {})",
                search.tag.as_ref().and_then(|_| serde_json::to_string(&TAGS).ok()),
            );
        if let Some(counted) = search.counted {
            search.add_counted(counted, &mut wanted);
        } else {
            let mut of_team = String::new();
            for queue in search.team_queues.iter().filter(|_| search.agent.is_some()) {
                wanted.params.push(queue.0.into());
                of_team += &format!("queue = ?{} OR ", wanted.params.len());
            }
            wanted.queue_and_accounts(search.queue, search.accounts.as_deref()).and(
                &format!(
                    "({of_team}EXISTS (SELECT 1 FROM segment s WHERE s.tenant = ?1 AND s.contact = c.id AND s.agent = {{}} AND {accepted}))"
                ),
                search.agent.map(|agent| agent.0),
            );
        }
        if search.reference.is_some() {
            wanted.sql += " AND ended_ms + 0 IS NOT NULL";
        }
        let (from, order, range) = if clauses.is_empty() {
            ("contact c", "id", ids.clone())
        } else {
            self.ask_index(dialect, tenant, clauses, &mut wanted);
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
        let query = search.text.as_deref().map(Query::new);
        if query.as_ref().is_some_and(|query| query.clauses.is_empty()) {
            return Err(Error::Invalid { field: "q", what: "expected at least one word".into() });
        }
        if search.customer.is_some() || search.among.is_some() {
            // An erasure that another node carried out must not leave its contacts under the customer's id here.
            let _retried_in_the_background = self.purge_erased();
        }
        let reference = search.reference.as_deref().map(|reference| vec![vec![Term::reference(reference)]]);
        let indexed: Vec<_> = query.iter().flat_map(|query| query.clauses.iter().cloned()).chain(reference).collect();
        self.read(|db| {
            let mut ids = ids_within(db, tenant, search.began().0, search.began().1)?;
            ids = search.ids.as_ref().map_or(ids.clone(), |only| ids.start.max(only.start).min(ids.end)..ids.end.min(only.end));
            let (mut found, mut checked, mut is_last) = (Vec::new(), 0, false);
            while !is_last && found.len() < search.max && checked < CHECKED_MAX {
                let candidates = self.shared.candidates(db, tenant, search, &indexed, &ids)?;
                is_last = candidates.len() < search.max;
                let places: Vec<_> = candidates.iter().map(|contact| (contact.id, contact.conversation)).collect();
                let needs_items = search.with_items || query.is_some() || search.tag.is_some();
                let bodies_only = !search.with_items && search.tag.is_none();
                let mut items = self.shared.items_of(db, tenant, if needs_items { &places } else { &[] }, bodies_only)?.into_iter();
                // A contact that is read by itself begins with the messages that it replies to.
                let is_alone =
                    search.with_items && search.ids.as_ref().is_some_and(|only| only.end.saturating_sub(only.start) == 1);
                let mut sent = self.shared.campaign_messages(db, tenant, if is_alone { &places } else { &[] })?.into_iter();
                let data = self.shared.task_data_of(db, tenant, &places)?;
                let mut profiles =
                    self.shared.earlier_profiles(db, tenant, if query.is_some() { &places } else { &[] })?.into_iter();
                for (contact, data) in candidates.into_iter().zip(data) {
                    if found.len() == search.max || checked >= CHECKED_MAX {
                        is_last = false;
                        break;
                    }
                    (ids.end, checked) = (contact.id.0, checked + 1);
                    let items: Vec<_> = sent.next().into_iter().chain(items.next()).flatten().collect();
                    let profile = profiles.next().flatten().map(|item| self.shared.open(tenant, contact.conversation, item));
                    let snippet =
                        query.as_ref().and_then(|query| self.shared.snippet(tenant, query, &items, profile.as_ref(), &mut checked));
                    let has_reference = search.reference.is_none() || search.reference == data.as_ref().and_then(reference_of);
                    if has_reference && search.fits_tag(&items) && (query.is_none() || snippet.is_some()) {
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
