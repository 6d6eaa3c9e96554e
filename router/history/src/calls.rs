//! Call records: writing, listing and expiry.
//!
//! A record's times and quality are a row of their own. Its numbers and Call-ID stay in the encrypted transcript item, so they are
//! erased with their conversation and expire with its messages.

use crate::fold::NewItem;
use crate::rows::{conversation_of, conversation_text};
use crate::sql::{Db, Row, Value, params, storable};
use crate::{Error, History, Shared};
use std::ops::Range;
use tidegate_model::annotation::Annotation;
use tidegate_model::output::Item;
use tidegate_model::port::TranscriptItem;
use tidegate_model::{AccountId, CallDirection, CallRecord, ContactId, ConversationId, QueueName, SeatId, TenantId, Timestamp};

pub(crate) const RECORD: Item = Item::Annotated { kind: Annotation::CallRecord };
/// Rows in one statement.
const BATCH: u64 = 2_048;

/// A record's place in the list: its end, its conversation and its item.
pub type CallKey = (Timestamp, ConversationId, u32);

/// Which calls to list. `None` selects all.
#[derive(Clone, Debug, Default)]
pub struct CallSearch {
    /// Those that ended at or after this time.
    pub from: Option<Timestamp>,
    /// Those that ended before this time.
    pub to: Option<Timestamp>,
    /// Those that follow this one in the list.
    pub after: Option<CallKey>,
    /// Their lines.
    pub accounts: Option<Vec<AccountId>>,
    /// The last queue of their contact.
    pub queue: Option<QueueName>,
    /// A seat that accepted their contact, and when.
    pub agent: Option<(SeatId, Range<Timestamp>)>,
    /// Their conversation.
    pub conversation: Option<ConversationId>,
    /// Their direction.
    pub direction: Option<CallDirection>,
    /// Their trunk.
    pub trunk: Option<String>,
    /// Their cause.
    pub cause: Option<String>,
    /// A part of either number.
    pub number: Option<String>,
    /// Their whole Call-ID.
    pub call_id: Option<String>,
    /// Calls on a page.
    pub max: usize,
    /// A page also ends once so many records have been compared with `number` and `call_id`.
    pub compared_max: usize,
}

/// A call in the history.
#[derive(Clone, Debug)]
pub struct PastCall {
    /// Its place.
    pub key: CallKey,
    /// None for a call that never became a contact.
    pub contact: ContactId,
    /// The contact's last queue.
    pub queue: QueueName,
    /// The contact's last agent; for an outside leg, the one who dialled it.
    pub agent: SeatId,
    /// What was logged; none if it could never be read.
    pub record: Option<CallRecord>,
    /// Why it lacks its numbers and its Call-ID: `expired`, `erased` or `unavailable`.
    pub numbers_missing: Option<&'static str>,
}

/// What a search of transcripts finds a record by.
pub(crate) fn searchable(body: &[u8]) -> Option<String> {
    let CallRecord { from, to, call_id, .. } = serde_json::from_slice(body).ok()?;
    Some([from, to, call_id].into_iter().flatten().collect::<Vec<_>>().join(" "))
}

/// Writes the records among a batch's items. One whose key is destroyed or out of reach gets a row without values.
pub(crate) fn write(shared: &Shared, db: &mut Db, tenant: TenantId, items: &[(&NewItem<'_>, ContactId)]) -> Result<(), Error> {
    let rows = items.iter().filter(|(new, _)| new.item == RECORD).map(|(new, contact)| {
        let body = shared.host.decrypt(tenant, new.conversation, &RECORD, new.body.into());
        let call: Option<CallRecord> = serde_json::from_slice(&body).ok();
        let (direction, duration_ms) = call.as_ref().map(|call| (call.direction.slug(), call.duration_ms)).unzip();
        let call = call.unwrap_or_default();
        let text = |text: Option<String>| storable(&text.unwrap_or_default());
        let mut row = params![tenant.0, new.at, conversation_text(new.conversation), new.n, contact.0, call.account];
        row.extend(params![direction.unwrap_or_default(), text(call.trunk), storable(&call.cause), call.sip_status.map(u64::from)]);
        row.extend(params![duration_ms, call.ring_ms, call.talk_ms, call.hold_ms]);
        row.extend(params![text(call.codec), call.packets_received, call.packets_lost, call.jitter_us]);
        row
    });
    db.insert_new("call_record", rows)
}

/// Removes some of the records that ended before a time, and says whether there may be more.
pub(crate) fn expire(db: &mut Db, tenant: TenantId, before: Timestamp) -> Result<bool, Error> {
    let sql = "SELECT ended_ms + 1 FROM call_record WHERE tenant = ?1 AND ended_ms < ?2 ORDER BY ended_ms LIMIT 1 OFFSET ?3";
    let reached = db.int(sql, params![tenant.0, before, BATCH])?;
    db.run("DELETE FROM call_record WHERE tenant = ?1 AND ended_ms < ?2", params![tenant.0, reached.unwrap_or(before.0)])?;
    Ok(reached.is_some())
}

/// Whether a number has these digits. In either, leading zeros may stand for the other's `+` or country code.
fn has_part(number: &str, part: &str) -> bool {
    const CODE_DIGITS_MAX: usize = 3;
    const NATIONAL_DIGITS_MIN: usize = 7;
    let [own, wanted] = [number, part].map(|text| text.trim_start_matches(['+', '0']));
    let follows_code =
        |long: &str, short: &str| short.len() >= NATIONAL_DIGITS_MIN && long.find(short).is_some_and(|at| at <= CODE_DIGITS_MAX);
    number.contains(part)
        || follows_code(own, wanted)
        || (!number.starts_with('+') && wanted.ends_with(own) && follows_code(wanted, own))
}

impl CallSearch {
    /// Selects the next rows, by all that is not encrypted.
    fn statement(&self, tenant: TenantId, after: Option<CallKey>, limit: u64) -> (String, Vec<Value>) {
        let mut sql = "SELECT r.ended_ms, r.conversation, r.n, r.contact, c.queue, c.agent, r.account, r.direction, r.trunk, r.cause,
              r.sip_status, r.duration_ms, r.ring_ms, r.talk_ms, r.hold_ms, r.codec, r.packets_received, r.packets_lost, r.jitter_us,
              (SELECT i.body FROM item i WHERE i.tenant = ?1 AND i.contact = r.contact AND i.at_ms = r.ended_ms AND i.n = r.n
               AND i.conversation = CASE WHEN r.contact = 0 THEN r.conversation ELSE '' END),
              COALESCE((SELECT i.item FROM item i WHERE r.direction = 'transfer' AND i.tenant = ?1 AND i.contact = c.id
                        AND i.n < r.n AND i.item LIKE '%OutsideDialled%' ORDER BY i.n DESC LIMIT 1), '')
            FROM call_record r LEFT JOIN contact c ON c.tenant = ?1 AND c.id = r.contact WHERE r.tenant = ?1"
            .to_owned();
        let mut values = params![tenant.0, limit];
        // Each `@` stands for the next value.
        let mut and = |condition: &str, given: Option<Vec<Value>>| {
            let Some(given) = given else { return };
            sql = format!("{sql} AND {condition}");
            for value in given {
                values.push(value);
                sql = sql.replacen('@', &format!("?{}", values.len()), 1);
            }
        };
        let time = |at: Timestamp| at.0.min(i64::MAX.cast_unsigned());
        and("r.ended_ms >= @", self.from.map(|at| params![at]));
        and("r.ended_ms < @", self.to.map(|at| params![at]));
        and("(r.ended_ms, r.conversation, r.n) < (@, @, @)", after.map(|(at, id, n)| params![time(at), conversation_text(id), n]));
        and("r.conversation = @", self.conversation.map(|id| params![conversation_text(id)]));
        and("r.direction = @", self.direction.map(|direction| params![direction.slug()]));
        and("r.trunk = @", self.trunk.as_deref().map(|name| params![storable(name)]));
        and("r.cause = @", self.cause.as_deref().map(|cause| params![storable(cause)]));
        and("c.queue = @", self.queue.map(|queue| params![queue.0]));
        and(
            "EXISTS (SELECT 1 FROM segment s WHERE s.tenant = ?1 AND s.contact = c.id AND s.agent = @
                     AND s.accepted_ms >= @ AND s.accepted_ms < @)",
            self.agent.as_ref().map(|(seat, tenure)| params![seat.0, time(tenure.start), time(tenure.end)]),
        );
        if let Some(accounts) = &self.accounts {
            let ids = accounts.iter().map(|account| account.0.into()).collect();
            and(&format!("r.account IN (-1{})", ", @".repeat(accounts.len())), Some(ids));
        }
        (sql + " ORDER BY r.ended_ms DESC, r.conversation DESC, r.n DESC LIMIT ?2", values)
    }

    fn matches(&self, call: &CallRecord) -> bool {
        let has_number = |part: &String| call.from.iter().chain(&call.to).any(|number| has_part(number, part));
        self.number.as_ref().is_none_or(has_number) && (self.call_id.is_none() || self.call_id == call.call_id)
    }
}

/// A row of [`CallSearch::statement`], with its item as it is stored.
fn read(row: &dyn Row) -> (PastCall, TranscriptItem) {
    let text = |column| Some(row.text(column).to_owned()).filter(|text| !text.is_empty());
    let record = CallRecord {
        account: row.int(6) as u32,
        direction: CallDirection::ALL.into_iter().find(|direction| direction.slug() == row.text(7)).unwrap_or_default(),
        trunk: text(8),
        cause: row.text(9).to_owned(),
        sip_status: row.optional(10).map(|status| status as u16),
        duration_ms: row.int(11),
        ring_ms: row.optional(12),
        talk_ms: row.optional(13),
        hold_ms: row.optional(14),
        codec: text(15),
        packets_received: row.optional(16),
        packets_lost: row.optional(17),
        jitter_us: row.optional(18),
        ..CallRecord::default()
    };
    let key @ (at, _, n) = (Timestamp(row.int(0)), conversation_of(row.text(1)), row.int(2) as u32);
    let (contact, queue) = (ContactId(row.int(3)), QueueName(row.int(4)));
    let agent = match serde_json::from_str(row.text(20)) {
        Ok(Item::Call { seat, .. }) => seat,
        _ => SeatId(row.int(5)),
    };
    let item = TranscriptItem { n, at, item: RECORD, body: row.blob(19).into() };
    (PastCall { key, contact, queue, agent, record: row.optional(11).map(|_| record), numbers_missing: None }, item)
}

/// A page of calls, the last to end first, and where the next page starts. Blocking.
///
/// # Errors
/// The database cannot be read.
pub fn list_calls(history: &History, tenant: TenantId, search: &CallSearch) -> Result<(Vec<PastCall>, Option<CallKey>), Error> {
    let limit = if search.number.is_some() || search.call_id.is_some() { BATCH } else { BATCH.min(search.max as u64 + 1) };
    let (mut found, mut after, mut compared) = (Vec::new(), search.after, 0);
    loop {
        let (sql, values) = search.statement(tenant, after, limit);
        let rows = history.read(|db| db.all(&sql, values.clone(), read))?;
        let is_last = (rows.len() as u64) < limit;
        for (mut call, item) in rows {
            let item = history.shared.open(tenant, call.key.1, item);
            match serde_json::from_slice(&item.body) {
                Ok(record) => call.record = Some(record),
                Err(_) if item.at < history.shared.expired_before(tenant, &RECORD) => call.numbers_missing = Some("expired"),
                Err(_) => call.numbers_missing = Some(if item.is_erased() { "erased" } else { "unavailable" }),
            }
            let is_match = search.matches(call.record.as_ref().unwrap_or(&CallRecord::default()));
            if (is_match && found.len() == search.max) || compared == search.compared_max {
                return Ok((found, after));
            }
            (after, compared) = (Some(call.key), compared + 1);
            found.extend(is_match.then_some(call));
        }
        if is_last {
            return Ok((found, None));
        }
    }
}
