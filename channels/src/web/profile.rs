//! `POST /v1/web/profile`: a page says who its visitor is. Agents see it; it is stored like a message, and is not verified.

use super::frame::answer;
use super::machine::Admission;
use super::service::WebService;
use crate::chat_mail::ChatNote;
use crate::config::SHORT_BYTES_MAX;
use crate::ids;
use crate::json::Object;
use crate::problem;
use crate::request::{Reply, body, json};
use crate::shared::admit;
use axum::extract::{Request, State};
use axum::http::{HeaderMap, StatusCode};
use std::sync::Arc;
use tidegate_http::Problem;
use tidegate_model::annotation::{Annotation, Profile};
use tidegate_model::input::{Inbound, InboundAct};
use tidegate_model::port::CustomerGrant;

pub(crate) const EMAIL_BYTES_MAX: usize = 254;
pub(crate) const LANGUAGES: [&str; 2] = ["en", "zh"];
pub(crate) const ATTRIBUTES_MAX: usize = 16;
pub(crate) const VALUE_BYTES_MAX: usize = 128;

pub(crate) async fn profile(State(web): State<Arc<WebService>>, headers: HeaderMap, request: Request) -> Reply {
    let shared = &*web.shared;
    let Admission { grant, may_write } = admit(shared, &headers, None)?;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now())?;
    let (id, profile, language) = read(&body(request).await?)?;
    if !may_write {
        return Err(Problem::of("verified-only", "this inbox requires a signed identity"));
    }
    web.sign_ins.check(shared, &grant).await?;
    let CustomerGrant { tenant, account, conversation, customer } = grant;
    if !profile.email.is_empty() && web.mails_replies(tenant, account) {
        let note = ChatNote::Reachable { account: account.0, customer: customer.0, language };
        note.log(&*shared.ingress, &grant, id.as_bytes()).await.map_err(|error| problem::of_port(&error))?;
    }
    let text = profile.text();
    let (event, act) =
        (ids::event(account, conversation, &id), InboundAct::Annotate { kind: Annotation::Profile, body: text.as_bytes() });
    let outcome = shared.ingress.accept(tenant, Inbound { account, conversation, event, customer, known_n: 0, act });
    let outcome = outcome.await.map_err(|error| problem::of_port(&error))?;
    if !profile.name.is_empty() {
        shared.ingress.introduce(tenant, conversation, &profile.name);
    }
    Ok(json(StatusCode::OK, &answer(&id, outcome, None)?))
}

fn read(bytes: &[u8]) -> Result<(String, Profile, Option<String>), Problem> {
    let (mut object, mut profile) = (Object::parse(bytes)?, Profile::default());
    let id = object.text("client_msg_id", SHORT_BYTES_MAX)?.into_owned();
    let line = |field: &'static str, text: &str| {
        if text.chars().any(char::is_control) {
            return Err(Problem::field(field, format!("{field} must have no control characters")));
        }
        Ok(text.trim().to_owned())
    };
    profile.name = line("name", &object.opt_text("name", SHORT_BYTES_MAX)?.unwrap_or_default())?;
    profile.email = line("email", &object.opt_text("email", EMAIL_BYTES_MAX)?.unwrap_or_default())?;
    for (key, value) in object.text_pairs("attributes", ATTRIBUTES_MAX, (SHORT_BYTES_MAX, VALUE_BYTES_MAX))? {
        profile.attributes.insert(line("attributes", &key)?, line("attributes", &value)?);
    }
    let language = object.opt_text("language", SHORT_BYTES_MAX)?.map(String::from);
    if language.as_deref().is_some_and(|language| !LANGUAGES.contains(&language)) {
        return Err(Problem::field("language", "language must be en or zh"));
    }
    object.finish().map(|()| (id, profile, language))
}
