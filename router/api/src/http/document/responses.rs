//! The schemas of tokens, audit records and webhooks.

use crate::http::shape::{Record, any_text, array, switch};
use utoipa::openapi::schema::ObjectBuilder;
use utoipa::openapi::{Ref, RefOr, Schema};

/// A response's media type and schema.
type Content = Option<(&'static str, RefOr<Schema>)>;

fn json(schema: RefOr<Schema>) -> Content {
    Some(("application/json", schema))
}

fn record() -> Record {
    Record::default()
}

fn token_fields() -> Record {
    record()
        .texts("id name role seat?")
        .integers("tenant? created_ms expires_ms last_used_ms? revoked_ms? rotating_until_ms?")
        .optional("created_by", any_text())
}

pub fn token() -> Content {
    json(token_fields().named("ApiToken"))
}

/// A replayed response has no secret.
pub fn token_with_secret() -> Content {
    json(token_fields().optional("token", any_text()).named("ApiTokenWithSecret"))
}

pub fn tokens() -> Content {
    json(record().with("tokens", array(token_fields().named("ApiToken"))).named("ApiTokenList"))
}

pub fn seat_token() -> Content {
    json(record().texts("seat token").integers("life_s").named("SeatToken"))
}

pub fn audit() -> Content {
    let row = record()
        .integers("n at_ms tenant? of?")
        .texts("action outcome prev hash")
        .with("actor", record().texts("name role token from").named("AuditActor"))
        .with("details", ObjectBuilder::new().additional_properties(Some(any_text())).build().into());
    json(record().with("records", array(row.named("AuditRecord"))).texts("next? head").named("AuditPage"))
}

pub fn sign_in_methods() -> Content {
    json(
        record()
            .texts("totp")
            .with("token password", switch())
            .with("oidc?", record().texts("start").inline())
            .named("SignInMethods"),
    )
}

pub fn health() -> Content {
    json(record().texts("status").named("Health"))
}

fn webhook_fields() -> Record {
    record()
        .texts("id url read pause? last_failure?")
        .with("types", array(any_text()))
        .with("include_bodies paused receiver_rests", switch())
        .with("secrets", array(record().texts("hint").integers("until_ms?").named("WebhookSecretHint")))
        .integers("created_ms pending in_flight dead_letters delivered attempts failures dead breaks gaps")
        .integers("lag_entries oldest_pending_ms?")
        .with("last_gap?", record().texts("from oldest").inline())
}

pub fn webhook() -> Content {
    json(webhook_fields().named("Webhook"))
}

pub fn webhook_with_secret() -> Content {
    json(webhook_fields().texts("secret").named("WebhookWithSecret"))
}

pub fn webhooks() -> Content {
    json(record().with("webhooks", array(webhook_fields().named("Webhook"))).named("WebhookList"))
}

pub fn ping() -> Content {
    json(record().with("delivered", switch()).texts("failure?").inline())
}

pub fn dead_letters() -> Content {
    let event = RefOr::Ref(Ref::from_schema_name("Event"));
    let letter = record().texts("id failure").integers("attempts first_ms last_ms").with("event", event);
    json(record().with("dead_letters", array(letter.named("DeadLetter"))).named("DeadLetterPage"))
}
