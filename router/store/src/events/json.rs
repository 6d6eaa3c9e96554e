//! Events as CloudEvents 1.0 in JSON: the one rendering that streams and webhooks share.
//!
//! Envelope: `specversion`, `id` (the event's number), `source` (`/v1/tenants/{t}`), `type` (`tidegate.contact.ended.v1`),
//! `subject` (`conversations/{hex}` where there is one), `time` (log time, RFC 3339), `datacontenttype`, `data`, and the
//! extensions `sequence` (sorts as text as the log does) and `tenant`. In `data`: ids of 64 bits are decimal text,
//! conversations hexadecimal, as everywhere in the API; times end in `_ms` and are log time in milliseconds since the epoch.
//! A name that no active policy has held since the start is `#` and its symbol. docs/reference/protocol.md has the table.

use super::fact::{Event, Fact};
use serde_json::{Map, Value, json};
use std::collections::HashMap;
use tidegate_core::policy::WholePolicy;
use tidegate_model::file::FileFacts;
use tidegate_model::output::{Presence, Rescind};
use tidegate_model::record::{ContactRecord, DecisionRecord, Face, built_in_reasons};
use tidegate_model::{ConversationId, Timestamp};

/// Texts of names by symbol; a symbol means the same under every policy, so names are only ever added.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Names(HashMap<u64, String>);

impl Names {
    /// Learns every name of a policy.
    pub fn learn(&mut self, policy: &WholePolicy) {
        let queues = policy.queues.iter().map(|queue| &queue.name);
        let classes = policy.classes.iter().map(|class| &class.name);
        let reasons = policy.refusals.iter().map(|refusal| &refusal.reason);
        let steps = policy.queues.iter().flat_map(|queue| &queue.steps).map(|step| &step.name);
        for name in queues.chain(steps).chain(classes).chain(reasons).chain(&policy.skills) {
            self.0.entry(tidegate_model::name::symbol(name)).or_insert_with(|| name.clone());
        }
        self.0.extend(built_in_reasons().map(|reason| (tidegate_model::name::symbol(reason), reason.to_owned())));
    }

    /// Learns what the rules of a review are called.
    pub fn learn_rules<'a>(&mut self, names: impl Iterator<Item = &'a String>) {
        for name in names {
            self.0.entry(tidegate_model::name::symbol(name)).or_insert_with(|| name.clone());
        }
    }

    /// A name's text, when a policy that was learned has it.
    #[must_use]
    pub fn text(&self, symbol: u64) -> Option<&str> {
        self.0.get(&symbol).map(String::as_str)
    }

    fn of(&self, symbol: u64) -> Value {
        match self.0.get(&symbol) {
            _ if symbol == 0 => Value::Null,
            Some(name) => json!(name),
            None => json!(format!("#{symbol:016x}")),
        }
    }
}

/// The body of a message event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Body {
    /// Not asked for.
    Withheld,
    /// The text.
    Text(String),
    /// The file's facts; its bytes are fetched over the channels' own routes.
    File(FileFacts),
    /// Asked for, and nobody's to read any more: the customer was erased.
    Erased,
    /// Asked for, and no longer kept.
    Gone,
}

/// An event in its envelope. O(size of the event).
#[must_use]
pub fn cloud_event(event: &Event, names: &Names, body: &Body) -> Value {
    let mut out = Map::new();
    let mut put = |name: &str, value: Value| drop(out.insert(name.to_owned(), value));
    put("specversion", json!("1.0"));
    put("id", json!(event.no.to_string()));
    put("source", json!(format!("/v1/tenants/{}", event.tenant.0)));
    put("type", json!(format!("tidegate.{}.v1", event.fact.name())));
    if let Some(conversation) = event.fact.conversation() {
        put("subject", json!(format!("conversations/{:x}", conversation.0)));
    }
    put("time", json!(rfc3339(event.at)));
    put("datacontenttype", json!("application/json"));
    put("sequence", json!(format!("{:020}.{:010}", event.no.seq.0, event.no.index)));
    put("tenant", json!(event.tenant.0.to_string()));
    put("data", data(event, names, body));
    Value::Object(out)
}

fn data(event: &Event, names: &Names, body: &Body) -> Value {
    let mut data = match event.fact {
        Fact::ConversationOpened { account, .. } | Fact::ConversationClosed { account, .. } => json!({ "account": account.0 }),
        Fact::ContactBegan { n, contact, .. } => json!({ "contact": id(contact.0), "n": n }),
        Fact::ContactQueued { n, queue, .. } => json!({ "n": n, "queue": names.of(queue.0) }),
        Fact::ContactOffered { contact, seat, offer, queue, waiting_since, deadline, .. } => json!({
            "contact": id(contact.0), "seat": id(seat.0), "offer": id(offer.0), "queue": names.of(queue.0),
            "waiting_since_ms": waiting_since.0, "deadline_ms": deadline.0,
        }),
        Fact::OfferWithdrawn { contact, seat, offer, why, .. } => json!({
            "contact": id(contact.0), "seat": id(seat.0), "offer": id(offer.0), "why": withdrawn(why),
        }),
        Fact::OfferTaken { contact, seat, offer, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "offer": id(offer.0), "why": "taken" })
        }
        Fact::ContactAssigned { contact, seat, claim, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "claim": id(claim.0) })
        }
        Fact::ContactTransferred { n, .. } => json!({ "n": n }),
        Fact::ConversationFlagged { n, rule, gravity, shows, .. } => json!({
            "n": n, "rule": names.of(rule.0), "severity": gravity.slug(), "messages": shown(shows),
        }),
        Fact::ContactExplained { n, of, about, .. } => json!({ "n": n, "of": of, "about": about.slug() }),
        Fact::ContactHandedOverFor { n, why, .. } => json!({ "n": n, "why": why.slug() }),
        Fact::ContactHandedOver { n, why, .. } => json!({ "n": n, "why": why.slug() }),
        Fact::ContactEnded(record) => ended(&record, names),
        Fact::MessageFromCustomer { n, .. } => message(n, body),
        Fact::MessageFromAgent { n, seat, .. } => {
            let mut data = message(n, body);
            data["seat"] = id(seat.0);
            data
        }
        Fact::PresenceChanged { seat, presence } => {
            let (word, reason) = match presence {
                Presence::SignedOut => ("signed_out", Value::Null),
                Presence::Ready => ("ready", Value::Null),
                Presence::Paused { reason } => ("paused", names.of(reason.0)),
                Presence::NotResponding => ("not_responding", Value::Null),
            };
            json!({ "seat": id(seat.0), "presence": word, "reason": reason })
        }
        Fact::WrapUp { contact, seat, claim, until, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "claim": id(claim.0), "until_ms": until.0 })
        }
        Fact::ClaimReleased { contact, seat, claim, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "claim": id(claim.0) })
        }
        Fact::PolicyActivated { hash, steps_remapped } => {
            let hash = data_encoding::HEXLOWER.encode(&hash[..]);
            json!({ "hash": hash, "steps_remapped": steps_remapped })
        }
        Fact::ContactPoisoned { contact } => json!({ "contact": id(contact.0) }),
        Fact::Decision(record) => decision(&record, names),
        Fact::ContactEscalated { contact, queue, step, name, .. } => {
            json!({ "contact": id(contact.0), "queue": names.of(queue.0), "step": step, "step_name": names.of(name) })
        }
        Fact::ContactUpdated { contact, queue, class, .. } => {
            json!({ "contact": id(contact.0), "queue": names.of(queue.0), "class": names.of(class.0) })
        }
        Fact::OfferDeclined { contact, seat, offer, reason, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "offer": id(offer.0), "reason": names.of(reason.0) })
        }
        Fact::Disposition { contact, seat, claim, code, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "claim": id(claim.0), "code": names.of(code.0) })
        }
        Fact::ContactOpened { contact, direction, reopens, .. } => {
            json!({ "contact": id(contact.0), "direction": direction.slug(), "reopens": some(reopens.0) })
        }
        Fact::ContactPending { n, seat, until, .. } => json!({ "n": n, "seat": id(seat.0), "snoozed_until_ms": ms(until) }),
        Fact::ContactWoken { n, why, since, .. } => json!({ "n": n, "why": why.slug(), "waiting_since_ms": since.0 }),
        Fact::ContactScheduled { contact, queue, starts_at, .. } => {
            json!({ "contact": id(contact.0), "queue": names.of(queue.0), "starts_at_ms": starts_at.0 })
        }
        Fact::ContactRequeued { contact, seat, claim, why, .. } => {
            json!({ "contact": id(contact.0), "seat": id(seat.0), "claim": id(claim.0), "why": why.slug() })
        }
        Fact::SeatRestored { seat, gap } => json!({ "seat": id(seat.0), "outage_ms": gap.0 }),
        Fact::Customer { customer, .. } => json!({ "customer_id": (!customer.is_none()).then(|| format!("{:016x}", customer.0)) }),
        Fact::Ping => json!({}),
    };
    if let (Some(conversation), Some(data)) = (event.fact.conversation(), data.as_object_mut()) {
        data.insert("conversation".to_owned(), hex(conversation));
        data.insert("conversation_id".to_owned(), json!(format!("{:032x}", conversation.0)));
    }
    data
}

fn message(n: u32, body: &Body) -> Value {
    match body {
        Body::Withheld => json!({ "n": n }),
        Body::Text(text) => json!({ "n": n, "text": text }),
        Body::File(file) => json!({ "n": n, "file": {
            "file": file.hash.to_string(), "name": file.name, "media_type": file.media_type, "bytes": file.bytes,
        } }),
        Body::Erased => json!({ "n": n, "text": null, "erased": true }),
        Body::Gone => json!({ "n": n, "text": null }),
    }
}

fn ended(record: &ContactRecord, names: &Names) -> Value {
    let reason = names.of(record.exit.reason().0);
    json!({
        "contact": id(record.contact.0), "account": record.account.0, "customer": some(record.customer.0),
        "customer_id": (!record.customer.is_none()).then(|| format!("{:016x}", record.customer.0)),
        "queue": names.of(record.queue.0), "class": names.of(record.class.0), "exit": record.exit.slug(), "reason": reason,
        "seat": some(record.seat.0), "offers": record.offers, "segments": record.segments,
        "began_ms": record.began_at.0, "requested_ms": ms(record.requested_at), "offered_ms": ms(record.offered_at),
        "assigned_ms": ms(record.assigned_at), "ended_ms": record.ended_at.0,
        // From the customer's first event or a task's start time, never from the queue: transfers do not start it again.
        "wait_ms": record.assigned_at.unwrap_or(record.ended_at).0.saturating_sub(record.began_at.0),
    })
}

fn decision(record: &DecisionRecord, names: &Names) -> Value {
    let terms = record.terms;
    json!({
        "contact": id(record.contact.0), "seat": id(record.seat.0), "offer": id(record.offer.0),
        "queue": names.of(record.queue.0), "step": record.step, "candidates": record.candidates,
        "face": match record.face { Face::SelectAgent => "select_agent", Face::SelectContact => "select_contact", Face::Picked => "picked", Face::Assigned => "assigned" },
        // Milliseconds of virtual wait shifted left by 16: up to 62 bits, hence text.
        "score_q16": terms.score().to_string(),
        "terms_q16": {
            "base": terms.base.to_string(), "queue": terms.queue.to_string(), "wait": terms.wait.to_string(),
            "idle": terms.idle.to_string(), "cost": terms.cost.to_string(), "affinity": terms.affinity.to_string(),
            "overdue": terms.overdue.to_string(),
        },
        "runner_up": record.runner_up.map(|other| json!({ "id": id(other.id), "score_q16": other.score.to_string() })),
        "excluded": record.passed.excluded, "ineligible": record.passed.ineligible, "version": record.version,
    })
}

/// Numbers of messages, without the places that none takes.
pub fn shown(shows: [u32; 2]) -> Vec<u32> {
    shows.into_iter().filter(|n| *n > 0).collect()
}

fn id(id: u64) -> Value {
    json!(id.to_string())
}

fn some(number: u64) -> Value {
    if number == 0 { Value::Null } else { id(number) }
}

fn ms(at: Option<Timestamp>) -> Value {
    at.map_or(Value::Null, |at| json!(at.0))
}

fn hex(conversation: ConversationId) -> Value {
    json!(format!("{:x}", conversation.0))
}

const fn withdrawn(why: Rescind) -> &'static str {
    match why {
        Rescind::CustomerLeft => "customer_left",
        Rescind::Expired => "expired",
        Rescind::TimedOut => "timed_out",
        Rescind::SeatGone => "seat_gone",
        Rescind::Declined => "declined",
    }
}

/// RFC 3339 in UTC. The form has no room for years past 9999, so those show as its last millisecond.
fn rfc3339(at: Timestamp) -> String {
    let since = jiff::SignedDuration::from_millis(at.0.min(253_402_300_799_999) as i64);
    format!("{:.3}Z", jiff::civil::date(1970, 1, 1).at(0, 0, 0, 0).saturating_add(since))
}

#[cfg(test)]
mod tests {
    use super::rfc3339;
    use tidegate_model::Timestamp;

    #[test]
    fn dates_are_civil() {
        for (ms, text) in [
            (0, "1970-01-01T00:00:00.000Z"),
            (951_782_400_001, "2000-02-29T00:00:00.001Z"),
            (1_709_251_199_999, "2024-02-29T23:59:59.999Z"),
            (1_709_251_200_000, "2024-03-01T00:00:00.000Z"),
            (4_107_542_399_000, "2100-02-28T23:59:59.000Z"),
            (4_107_542_400_000, "2100-03-01T00:00:00.000Z"),
            (253_402_300_799_999, "9999-12-31T23:59:59.999Z"),
            (u64::MAX, "9999-12-31T23:59:59.999Z"),
        ] {
            assert_eq!(rfc3339(Timestamp(ms)), text, "{ms}");
        }
    }
}
