//! Pins a token to the values that an earlier release listed in its OpenAPI document.
//!
//! A generated client fails on a value that its closed lists lack. Three lists grew until 0.3, and none has since. Each is a [`List`]
//! here. A handler runs [`within`] its caller's [`Vocabulary`], which replaces or leaves out the later values.

use super::errors::to_problem;
use super::json::Fields;
use super::{Api, checks};
use axum::extract::Request;
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tidegate_feature::internal::kinds;
use tidegate_http::Problem;
use tidegate_model::TenantId;
use tidegate_model::port::BoxFuture;
use tidegate_store::documents::Document;
use tidegate_store::events::{Filter, PATTERNS_MAX};

/// A configured token has no id, so its pin is kept under this and its name.
pub(super) const CONFIGURED: &str = "config:";
/// Desk tokens are not stored, so those of a tenant share one pin, under this and its number.
pub(super) const DESK: &str = "desk:";
/// The only desk route of 0.2 with a list that grew. The desk's later routes keep all values, for our own desk page.
const DESK_SEARCH: &str = "/v1/desk/contacts";
/// Pins are the node's own documents, since any shard may manage any token.
const NODE: TenantId = TenantId(0);

/// The closed lists of one release.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Vocabulary {
    #[serde(rename = "0.1")]
    V0_1,
    #[serde(rename = "0.2")]
    V0_2,
    #[default]
    #[serde(rename = "0.3")]
    V0_3,
}

/// It is stored apart from its token, because earlier releases refuse a token with an unknown field.
#[derive(Clone, Serialize, Deserialize)]
struct Pin {
    vocabulary: Vocabulary,
}

impl Document for Pin {
    const KIND: u8 = kinds::TOKEN_VOCABULARY.number;
    /// One for each token, and tokens have their own limit.
    const COUNT_MAX: usize = usize::MAX;
}

/// The values that each release added to a closed list.
type List = &'static [(Vocabulary, &'static [&'static str])];

const ROW_KINDS: List = &[
    (Vocabulary::V0_2, &["mail", "sent", "call", "recording", "voicemail", "peak_offer", "profile", "tags", "task"]),
    (Vocabulary::V0_3, &["signed_in", "pending", "woken", "merged", "from_third_party", "to_third_party", "tool_call"]),
    (Vocabulary::V0_3, &["form", "picture", "campaign", "video", "call_record", "choices", "in_reply_to"]),
];
const CONTACT_STATES: List = &[(Vocabulary::V0_3, &["scheduled"])];
const EVENT_TYPES: List = &[
    (Vocabulary::V0_2, &["contact.escalated", "contact.updated", "contact.offer_declined", "claim.disposition"]),
    (Vocabulary::V0_3, &["contact.opened", "contact.pending", "contact.woken", "contact.scheduled", "contact.requeued"]),
    (Vocabulary::V0_3, &["seat.restored"]),
];

tokio::task_local! {
    static CALLER: Vocabulary;
}

impl Vocabulary {
    pub(super) const ALL: [(&'static str, Self); 3] = [("0.1", Self::V0_1), ("0.2", Self::V0_2), ("0.3", Self::V0_3)];

    /// That of the request being handled. A streamed body outlives its handler, and must keep a copy.
    pub(super) fn of_caller() -> Self {
        CALLER.try_with(|vocabulary| *vocabulary).unwrap_or_default()
    }

    pub(super) fn is_pinned(self) -> bool {
        self != Self::default()
    }

    fn has(self, list: List, value: &str) -> bool {
        !list.iter().any(|(since, added)| self < *since && added.contains(&value))
    }

    pub(super) fn has_event(self, name: &str) -> bool {
        self.has(EVENT_TYPES, name)
    }

    /// Drops the dead letters of later event types from a response that has any.
    pub(super) fn filter_dead_letters(self, body: &mut Value) {
        if let Some(Value::Array(letters)) = body.get_mut("dead_letters") {
            letters.retain(|letter| {
                let kind = letter["event"]["type"].as_str().unwrap_or_default();
                self.has_event(kind.trim_start_matches("tidegate.").trim_end_matches(".v1"))
            });
        }
    }

    /// A webhook's settings with `types` spelled out, if they would match a later type. Deliveries have no token to go by.
    /// None if the body stays as it is, which includes one that will be refused.
    pub(super) fn narrow_webhook(self, body: &[u8], is_new: bool) -> Option<Vec<u8>> {
        let given = Fields::read(body).ok()?.texts("types", PATTERNS_MAX, 1..=64).ok()?;
        let patterns = given.or_else(|| is_new.then(Vec::new))?;
        let filter = Filter::of(patterns.iter().map(String::as_str)).ok()?;
        let is_wanted = |name: &str| self.has_event(name) || patterns.iter().any(|pattern| pattern == name);
        if filter.names().all(is_wanted) {
            return None;
        }
        let types: BTreeSet<&str> = filter.names().filter(|name| is_wanted(name)).collect();
        let mut settings: Value = serde_json::from_slice(body).ok()?;
        settings.as_object_mut()?.insert("types".to_owned(), json!(types));
        Some(settings.to_string().into_bytes())
    }
}

impl Api {
    /// The vocabulary of a request's token.
    pub(super) fn vocabulary(&self, request: &Request) -> Vocabulary {
        let has_pins = self.inner.workplace.get().is_some_and(|workplace| workplace.documents.ever_had::<Pin>(NODE));
        has_pins.then(|| self.token_id(request)).flatten().map(|id| self.vocabulary_of(&id)).unwrap_or_default()
    }

    fn token_id(&self, request: &Request) -> Option<String> {
        let token = checks::bearer(request.headers())?;
        match self.holder(token) {
            Some(grant) if grant.token.is_empty() => Some(format!("{CONFIGURED}{}", grant.name)),
            Some(grant) => Some(grant.token),
            None if request.uri().path() == DESK_SEARCH => Some(format!("{DESK}{}", self.tenant_of_desk_token(token)?.0)),
            None => None,
        }
    }

    /// The vocabulary of the token with this id.
    pub(super) fn vocabulary_of(&self, id: &str) -> Vocabulary {
        let pin = self.inner.workplace.get().and_then(|workplace| workplace.documents.get::<Pin>(NODE, id));
        pin.map(|pin| pin.vocabulary).unwrap_or_default()
    }

    /// Stores a token's vocabulary on a majority of nodes.
    pub(super) async fn pin(&self, id: &str, vocabulary: Vocabulary) -> Result<(), Problem> {
        let pin = vocabulary.is_pinned().then_some(Pin { vocabulary });
        self.people().write_document(NODE, id, move |_| Ok(pin)).await.map_err(to_problem)
    }
}

/// Runs a handler for a caller with this vocabulary.
pub(super) fn within<T: 'static>(vocabulary: Vocabulary, handler: BoxFuture<T>) -> BoxFuture<T> {
    if vocabulary.is_pinned() { Box::pin(CALLER.scope(vocabulary, handler)) } else { handler }
}

/// Writes a transcript item's kind. The item stays, so that numbers have no gaps.
pub(super) fn row_kind<S: Serializer>(kind: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    listed(ROW_KINDS, "other", kind, serializer)
}

/// Writes a contact's state.
pub(super) fn contact_state<S: Serializer>(state: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    listed(CONTACT_STATES, "waiting", state, serializer)
}

fn listed<S: Serializer>(list: List, fallback: &str, value: &impl Serialize, serializer: S) -> Result<S::Ok, S::Error> {
    let vocabulary = Vocabulary::of_caller();
    if vocabulary.is_pinned() && json!(value).as_str().is_some_and(|word| !vocabulary.has(list, word)) {
        return serializer.serialize_str(fallback);
    }
    value.serialize(serializer)
}

/// The document's `x-vocabularies`: for each release, the values that its pinned tokens never get, by schema.
pub(super) fn withheld() -> Value {
    let of_release = |(name, vocabulary): (&str, Vocabulary)| {
        let later = |list: List| -> Vec<&str> {
            list.iter().flat_map(|(_, added)| added.iter().copied()).filter(|value| !vocabulary.has(list, value)).collect()
        };
        let events: Vec<_> = later(EVENT_TYPES).iter().map(|name| format!("tidegate.{name}.v1")).collect();
        (name.to_owned(), json!({ "RowKind": later(ROW_KINDS), "ContactState": later(CONTACT_STATES), "Event": events }))
    };
    Value::Object(Vocabulary::ALL.into_iter().map(of_release).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_pin_is_read() {
        let pin: Pin = serde_json::from_str(r#"{"vocabulary":"0.2"}"#).expect("a pin");
        assert!(pin.vocabulary == Vocabulary::V0_2);
        assert_eq!(Pin::KIND, 52);
    }

    #[test]
    fn dead_letters_of_later_types_are_left_out() {
        let letter = |kind: &str| json!({ "event": { "type": format!("tidegate.{kind}.v1") } });
        let mut page = json!({ "dead_letters": [letter("contact.opened"), letter("contact.ended")], "next": "7-1" });
        Vocabulary::V0_2.filter_dead_letters(&mut page);
        assert_eq!(page, json!({ "dead_letters": [letter("contact.ended")], "next": "7-1" }));
    }

    #[test]
    fn a_wildcard_loses_later_types_and_a_named_one_stays() {
        let narrowed = |body: &str| Vocabulary::V0_2.narrow_webhook(body.as_bytes(), false);
        let expected = br#"{"types":["contact.woken","seat.presence_changed"]}"#;
        assert_eq!(narrowed(r#"{"types":["seat.*","contact.woken"]}"#), Some(expected.to_vec()));
        assert_eq!(narrowed(r#"{"paused":true}"#), None);
    }
}
