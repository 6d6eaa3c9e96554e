//! The schemas of events, as streams and webhooks deliver them. The list of `Event` is closed, so later types have another.
//!
//! Values such as `why` and `exit` are plain strings, so that a generated client can read those that a later release adds.

use super::naming::pascal;
use crate::http::shape::{Record, any_text, array, one_of, or_null, switch, whole, words};
use serde_json::{Value, json};
use tidegate_store::events::EVENT_TYPES;
use utoipa::openapi::{RefOr, Schema};

/// The `data` of one type of event.
fn data(kind: &str) -> Option<Record> {
    let empty = Record::default;
    let conversation = || empty().texts("conversation conversation_id");
    let item = || conversation().integers("n");
    let task = || {
        let texts = ["contact", "reference", "external_id", "attributes_missing"].into_iter();
        let record = texts.fold(conversation(), |record, name| record.optional(name, any_text()));
        record.optional("attributes", empty().named("EventAttributes"))
    };
    let at_seat = || task().texts("contact seat");
    let message = || {
        let file = empty().texts("file name media_type").integers("bytes").named("EventFile");
        item().optional("text", or_null(any_text())).optional("file", file).optional("erased", switch())
    };
    Some(match kind {
        "conversation.opened" | "conversation.closed" => conversation().integers("account"),
        "conversation.flagged" => item().texts("rule? severity").with("messages", array(whole())),
        "contact.began" => task().integers("n").texts("contact"),
        "contact.opened" => task().texts("contact direction reopens?"),
        "contact.pending" => task().integers("n snoozed_until_ms?").texts("seat"),
        "contact.woken" => task().integers("n waiting_since_ms").texts("why"),
        "contact.scheduled" => task().texts("contact queue?").integers("starts_at_ms"),
        "contact.requeued" => at_seat().texts("claim why"),
        "seat.restored" => empty().texts("seat").integers("outage_ms"),
        "contact.queued" => task().integers("n").texts("queue?"),
        "contact.escalated" => task().texts("contact queue? step_name?").integers("step"),
        "contact.updated" => task().texts("contact queue? class?"),
        "contact.offer_declined" => at_seat().texts("offer reason?"),
        "contact.offered" => at_seat().texts("offer queue?").integers("waiting_since_ms deadline_ms"),
        "contact.offer_withdrawn" => at_seat().texts("offer why"),
        "contact.assigned" | "claim.released" => at_seat().texts("claim"),
        "contact.transferred" => task().integers("n"),
        "contact.handed_over" => task().integers("n").texts("why"),
        "contact.explained" => item().integers("of").texts("about"),
        "contact.ended" => task()
            .texts("contact customer? customer_id? queue? class? exit reason? seat?")
            .integers("account offers segments began_ms requested_ms? offered_ms? assigned_ms? ended_ms wait_ms"),
        "contact.poisoned" => empty().texts("contact"),
        "message.from_customer" => message(),
        "message.from_agent" => message().texts("seat"),
        "seat.presence_changed" => empty().texts("seat presence reason?"),
        "claim.disposition" => at_seat().texts("claim code?"),
        "claim.wrap_up" => at_seat().texts("claim").integers("until_ms"),
        "policy.activated" => empty().texts("hash").integers("steps_remapped"),
        "decision.made" => empty()
            .texts("contact seat offer queue? face score_q16")
            .integers("step candidates excluded ineligible version")
            .with("terms_q16", empty().texts("base queue wait idle cost affinity overdue").inline())
            .with("runner_up?", empty().texts("id score_q16").inline()),
        "webhook.ping" => empty(),
        _ => return None,
    })
}

fn envelope(kind: RefOr<Schema>) -> Record {
    Record::default()
        .texts("specversion id source time datacontenttype sequence tenant")
        .with("type", kind)
        .optional("subject", any_text())
}

/// Its `type` is an open list.
pub(super) fn customer_schema() -> RefOr<Schema> {
    let data = Record::default().texts("customer_id?").optional("conversation", any_text()).optional("conversation_id", any_text());
    envelope(any_text()).with("data", data.named("CustomerEventData")).named("CustomerEvent")
}

/// Any other event, told apart by `type`.
pub(super) fn schema() -> RefOr<Schema> {
    let event = |kind: &&str| {
        let envelope = envelope(words(&[&format!("tidegate.{kind}.v1")]));
        let name = pascal(kind);
        Some(envelope.with("data", data(kind)?.named(&format!("{name}Data"))).named(&format!("{name}Event")))
    };
    one_of(EVENT_TYPES.iter().filter_map(event).collect())
}

/// The document's `webhooks`: the request that a receiver gets.
pub(super) fn webhooks() -> Value {
    let headers = [
        ("webhook-id", "The same in every attempt; use it to drop duplicates."),
        ("webhook-timestamp", "Seconds since the Unix epoch."),
        ("webhook-signature", "Standard Webhooks signatures, separated by spaces."),
    ];
    let header =
        |(name, text)| json!({ "name": name, "in": "header", "required": true, "description": text, "schema": any_text() });
    let request = |schema: &str, summary: &str| {
        let content = json!({ "application/cloudevents+json": { "schema": { "$ref": format!("#/components/schemas/{schema}") } } });
        json!({ "post": {
            "operationId": format!("receive{schema}"), "tags": ["webhooks"], "summary": summary,
            "parameters": headers.map(header), "requestBody": { "required": true, "content": content },
            "responses": {
                "2XX": { "description": "The event is delivered." },
                "410": { "description": "The webhook is paused." },
                "default": { "description": "The delivery is retried." },
            },
        } })
    };
    json!({
        "event": request("Event", "Receive an event"),
        "customerEvent": request("CustomerEvent", "Receive an event about a customer, if `types` asks for those"),
    })
}
