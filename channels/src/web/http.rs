//! HTTP of the web channel: sessions, posted acts, the long poll, the event stream, and the door of the WebSocket.
//!
//! Bodies are read by the same strict decoder as frames; errors are problem+json; the token comes as `Authorization: Bearer`
//! (an event stream may name it as `token=` in the query, because `EventSource` cannot set headers; nothing here logs a URL).
//! Numbers are the transcript's own: `after` on all three faces, `Last-Event-ID` on the event stream.

use crate::config::{Face, SHORT_BYTES_MAX, WebLimits};
use crate::gauges::bump;
use crate::item::{self, to_json};
use crate::json::Object;
use crate::problem::{self, clip};
use crate::recheck::Recheck;
use crate::request::{Reply, bearer, body, json, parameters};
use crate::shared::inboxes::LiveInbox;
use crate::shared::{Shared, admit};
use crate::socket::{self, Sse};
use crate::video::http::Caller;
use crate::web::frame::{Kind, StandingFrame, Submission, answer, submission};
use crate::web::hello;
use crate::web::machine::{Admission, Machine, standing_interval};
use crate::web::rim::{self, Bell};
use crate::web::service::{WebService, accept};
use crate::web::session::{self, find_inbox};
use axum::body::Body;
use axum::extract::{RawQuery, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::IntoResponse;
use axum::response::sse;
use axum::routing::MethodRouter;
use futures_util::stream;
use percent_encoding::percent_decode_str;
use serde::Serialize;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::port::{CustomerGrant, Egress, PortError, Standing, TranscriptItem};
use tidegate_model::{Millis, QueueName};
use tokio::time::{sleep_until, timeout_at};

/// `POST /v1/web/sessions`.
pub(crate) async fn open_session(State(web): State<Arc<WebService>>, headers: HeaderMap, request: Request) -> Reply {
    let shared = &*web.shared;
    let origin = shared.any_inbox_allows(&headers)?;
    let _slot = web.place()?;
    let bytes = body(request).await?;
    let named = Object::parse(&bytes).and_then(|mut object| Ok((object.text("inbox", SHORT_BYTES_MAX)?, object)));
    let mut session = session::open(&web, origin.as_deref(), named).await?;
    session.staffed = web.is_staffed(&session.grant, QueueName::NONE).await;
    Ok(json(StatusCode::CREATED, &session))
}

/// `GET /v1/web/conversations`.
pub(crate) async fn conversations(State(web): State<Arc<WebService>>, headers: HeaderMap) -> Reply {
    let shared = &*web.shared;
    let Admission { grant, .. } = admit(shared, &headers, None)?;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now())?;
    let others = web.sign_ins.others(shared, &grant, None).await.map_err(|error| problem::of_port(&error))?;
    Ok(json(StatusCode::OK, &serde_json::json!({ "others": others })))
}

/// `POST /v1/web/begin`, `request_agent`, `messages`, `leave`, `call_back` and `answer`: the route of one kind of act.
pub(crate) fn act(kind: Kind) -> MethodRouter<Arc<WebService>> {
    axum::routing::post(move |State(web): State<Arc<WebService>>, headers, request| async move {
        post(&web, &headers, kind, request).await
    })
}

async fn post(web: &WebService, headers: &HeaderMap, kind: Kind, request: Request) -> Reply {
    let shared = &*web.shared;
    let admission = admit(shared, headers, None)?;
    let slot = web.place()?;
    // A drain waits for posts, too.
    let drain = web.drain.subscribe();
    shared.rates.take(&admission.grant, shared.now()).inspect_err(|_| bump(&shared.counters.frames_limited))?;
    let bytes = body(request).await?;
    bump(&shared.counters.frames_in);
    let decoded = Object::parse(&bytes).and_then(|object| submission(kind, object).map_err(|bad| *bad.problem));
    let submission = decoded.inspect_err(|_| bump(&shared.counters.frames_refused))?;
    if !admission.may_write {
        return Err(Problem::of("verified-only", "this inbox requires a signed identity"));
    }
    web.allows(&admission.grant, &submission.act)?;
    web.sign_ins.check(shared, &admission.grant).await?;
    let result = decide(shared, &admission.grant, submission).await;
    drop((slot, drain));
    result
}

async fn decide(shared: &Shared, grant: &CustomerGrant, submission: Submission) -> Reply {
    let id = submission.client_msg_id.clone();
    let outcome = accept(shared, grant, submission).await.map_err(|error| {
        if matches!(error, PortError::Busy { .. }) {
            bump(&shared.counters.ports_busy);
        }
        problem::of_port(&error)
    })?;
    let frame = answer(&id, outcome, shared.config.names.rule_of(outcome).as_deref())?;
    Ok(json(StatusCode::OK, &frame))
}

/// `POST /v1/web/video`.
pub(crate) async fn video(State(web): State<Arc<WebService>>, headers: HeaderMap, request: Request) -> Reply {
    let shared = &*web.shared;
    let Admission { grant, may_write } = admit(shared, &headers, None)?;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now())?;
    let bytes = body(request).await?;
    if !may_write {
        return Err(Problem::of("verified-only", "this inbox requires a signed identity"));
    }
    web.sign_ins.check(shared, &grant).await?;
    Caller { tenant: grant.tenant, conversation: grant.conversation, seat: None }.answer(shared, Object::parse(&bytes)?).await
}

/// `POST /v1/web/typing`.
pub(crate) async fn typing(State(web): State<Arc<WebService>>, headers: HeaderMap, request: Request) -> Reply {
    let shared = &*web.shared;
    let Admission { grant, may_write } = admit(shared, &headers, None)?;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now()).inspect_err(|_| bump(&shared.counters.frames_limited))?;
    Object::parse(&body(request).await?)?.finish()?;
    if may_write {
        bump(&shared.counters.typing_in);
        shared.ingress.typing(grant.tenant, grant.conversation);
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// The inbox of a query that has only `inbox`.
pub(super) fn named_inbox(shared: &Shared, headers: &HeaderMap, query: Option<&str>) -> Result<Arc<LiveInbox>, Problem> {
    let origin = shared.any_inbox_allows(headers)?;
    let name = query.and_then(|query| unescape(query.strip_prefix("inbox=")?)).filter(|name| name.len() <= SHORT_BYTES_MAX);
    let name = name.ok_or_else(|| Problem::parameter("inbox", "inbox is missing: add ?inbox=NAME"))?;
    find_inbox(shared, &name, origin.as_deref())
}

/// `GET /v1/web/inbox?inbox=name`: what a page needs before it opens a conversation. No token.
pub(crate) async fn inbox(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(raw): RawQuery) -> Reply {
    let shared = &*web.shared;
    let live = named_inbox(shared, &headers, raw.as_deref())?;
    let (inbox, email_replies) = (&live.inbox, live.mails_replies);
    let (verified_only, file_bytes_max) = (inbox.verified_only, shared.file_bytes_max());
    let brand = &live.brand;
    let made = InboxMade {
        inbox: &inbox.name,
        verified_only,
        face: &inbox.face,
        file_bytes_max,
        email_replies,
        video: live.video.is_some(),
        email_transcripts: brand.transcript_mailbox.is_some(),
        agent_names: brand.hides_agents.then_some(false),
        color: brand.color.as_deref(),
        theme: brand.theme.as_deref(),
        position: brand.position.as_deref(),
        logo: brand.logo.as_ref().map(|logo| logo.path(&inbox.name)),
    };
    let headers = [("content-type", "application/json"), ("cache-control", "max-age=60"), ("vary", "origin")];
    Ok((StatusCode::OK, headers, to_json(&made)).into_response())
}

#[derive(Serialize)]
struct InboxMade<'a> {
    inbox: &'a str,
    verified_only: bool,
    #[serde(flatten)]
    face: &'a Face,
    file_bytes_max: u64,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    email_replies: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    email_transcripts: bool,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    video: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    agent_names: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    color: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    theme: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    position: Option<&'a str>,
    #[serde(skip_serializing_if = "Option::is_none")]
    logo: Option<String>,
}

/// `GET /v1/web/logo?inbox=name&v=version`. No token.
pub(crate) async fn logo(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(raw): RawQuery) -> Reply {
    let origin = web.shared.any_inbox_allows(&headers)?;
    let (mut name, mut version) = (None, "");
    for (key, value) in parameters(raw.as_deref()) {
        match key {
            "inbox" => name = unescape(value),
            "v" => version = value,
            other => return Err(problem::unknown_parameter(other, "inbox, v")),
        }
    }
    let name = name.ok_or_else(|| Problem::parameter("inbox", "inbox is missing: add ?inbox=NAME"))?;
    let live = find_inbox(&web.shared, &name, origin.as_deref())?;
    let logo = live.brand.logo.as_ref().ok_or_else(|| Problem::of("unknown-file", "this inbox has no logo"))?;
    let keep = if version == logo.version { "max-age=31536000, immutable" } else { "max-age=60" };
    let headers = [("content-type", logo.media_type.as_str()), ("x-content-type-options", "nosniff"), ("cache-control", keep)];
    Ok((headers, logo.bytes.clone()).into_response())
}

/// The text of one query value: percent signs and plus signs undone; nothing when it is none.
pub(super) fn unescape(value: &str) -> Option<String> {
    let is_escape = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    let is_one_value = !value.contains('&') && value.split('%').skip(1).all(is_escape);
    percent_decode_str(&value.replace('+', " ")).decode_utf8().ok().filter(|_| is_one_value).map(String::from)
}

/// `after`, `wait_s` and `token` of a query.
#[derive(Default)]
struct Query {
    after: u32,
    wait: Millis,
    token: Option<String>,
}

fn query(raw: Option<&str>, limits: &WebLimits, with_token: bool) -> Result<Query, Problem> {
    let mut query = Query::default();
    for (name, value) in parameters(raw) {
        let number = |most: u64| match value.parse::<u64>() {
            Ok(number) if number <= most && !value.starts_with('+') => Ok(number),
            _ => Err(Problem::parameter(name, format!("{} must be a whole number from 0 to {most}", clip(name)))),
        };
        match name {
            "after" => query.after = number(u64::from(u32::MAX))? as u32,
            "wait_s" if !with_token => query.wait = Millis(number(limits.poll.0.div_ceil(1_000))? * 1_000),
            // A token has no characters that a query escapes.
            "token" if with_token => query.token = Some(value.to_owned()),
            other => return Err(problem::unknown_parameter(other, if with_token { "after, token" } else { "after, wait_s" })),
        }
    }
    Ok(query)
}

/// `GET /v1/web/transcript?after=n&wait_s=s`.
pub(crate) async fn transcript(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(raw): RawQuery) -> Reply {
    let shared = &*web.shared;
    let Admission { grant, .. } = admit(shared, &headers, None)?;
    let query = query(raw.as_deref(), &shared.config.web, false)?;
    let _slot = web.place()?;
    shared.rates.take(&grant, shared.now()).inspect_err(|_| bump(&shared.counters.frames_limited))?;
    let mut drain = web.drain.subscribe();
    let bell = Arc::new(Bell::default());
    let _watch = shared.ingress.watch(grant.tenant, grant.conversation, Arc::clone(&bell) as Arc<dyn Egress>);
    let until = shared.instant(shared.now() + query.wait);
    let mut items = page(shared, &grant, query.after, shared.config.web.page).await?;
    let last_seen = || rim::resume_page(shared, &grant, query.after - 1, 1);
    if items.is_empty() && query.after > 0 && last_seen().await.map_err(|error| problem::of_port(&error))?.is_empty() {
        let detail = format!("item {} is not in this conversation: retry with after=0", query.after);
        return Err(Problem::of("resume-ahead", detail).at("after"));
    }
    let before = shared.ingress.standing(grant.tenant, grant.conversation);
    let interval = standing_interval(before.as_ref());
    let mut look_at = shared.instant(shared.now() + interval);
    while items.is_empty() {
        tokio::select! {
            n = timeout_at(until.min(look_at), bell.rung()) => match n {
                Ok(n) if n <= query.after => continue,
                Ok(_) => items = page(shared, &grant, query.after, shared.config.web.page).await?,
                Err(_) if until <= look_at => break,
                Err(_) => {
                    look_at += Duration::from_millis(interval.0);
                    let at = before.map(|standing| standing.at).unwrap_or_default();
                    let now = shared.ingress.standing(grant.tenant, grant.conversation);
                    if now.map(|standing| Standing { at, ..standing }) != before {
                        break;
                    }
                    continue;
                }
            },
            _ = drain.changed() => break,
        }
        if items.is_empty() {
            // A wake ran ahead of the index: look again a little later, or at the end.
            sleep_until(until.min(shared.instant(shared.now() + Millis(50)))).await;
            items = page(shared, &grant, query.after, shared.config.web.page).await?;
        }
    }
    // The token may have expired during the wait.
    admit(shared, &headers, None)?;
    web.sign_ins.check(shared, &grant).await?;
    let mut text = format!("{{\"conversation\":\"{}\",\"items\":[", item::conversation_text(grant.conversation));
    let mut n = query.after;
    let mut items = items.into_iter();
    for _ in 0..shared.config.web.page {
        let Some(found) = item::next_after(n, &mut items) else { break };
        if n > query.after {
            text.push(',');
        }
        n = found.n;
        text.push_str(&item::frame(grant.tenant, &found, None, &shared.config.names));
        bump(&shared.counters.items_out);
    }
    let standing = shared.ingress.standing(grant.tenant, grant.conversation);
    let standing = standing.map(|standing| to_json(&StandingFrame::new(&standing, &shared.config.names)));
    text.push_str(&format!("],\"n\":{n},\"standing\":{}}}", standing.as_deref().unwrap_or("null")));
    Ok((StatusCode::OK, [("content-type", "application/json"), ("cache-control", "no-store")], text).into_response())
}

async fn page(shared: &Shared, grant: &CustomerGrant, after: u32, max: usize) -> Result<Vec<TranscriptItem>, Problem> {
    match shared.ingress.transcript(grant.tenant, grant.conversation, after, max).await {
        Ok(items) => Ok(items),
        Err(PortError::Unknown) => Ok(Vec::new()),
        Err(error) => Err(problem::of_port(&error)),
    }
}

/// `GET /v1/web/events`.
pub(crate) async fn events(State(web): State<Arc<WebService>>, headers: HeaderMap, RawQuery(raw): RawQuery) -> Reply {
    let shared = &*web.shared;
    let mut query = query(raw.as_deref(), &shared.config.web, true)?;
    let admission = admit(shared, &headers, query.token.as_deref())?;
    let origin = shared.any_inbox_allows(&headers)?;
    if let Some(last) = headers.get("last-event-id") {
        let number = last.to_str().ok().and_then(|text| text.parse().ok());
        query.after = number.ok_or_else(|| Problem::parameter("Last-Event-ID", "Last-Event-ID must be the number of an item"))?;
    }
    let slot = web.place()?;
    let mut machine = Machine::new(shared.config.web, Arc::clone(&shared.config.names), shared.now(), shared.wall());
    machine.on_admitted(admission, query.after);
    let (pipe, body) = Sse::new();
    let recheck = Recheck::of(shared, bearer(&headers).or(query.token.as_deref()).unwrap_or_default());
    tokio::spawn(rim::serve(Arc::clone(&web), pipe, machine, origin, recheck, slot));
    let body = stream::unfold(body, |mut body| async { body.recv().await.map(|event| (Ok::<_, Infallible>(event), body)) });
    let keep = sse::KeepAlive::new().interval(Duration::from_secs(15)).text("");
    let mut response = sse::Sse::new(body).keep_alive(keep).into_response();
    response.headers_mut().insert("cache-control", axum::http::HeaderValue::from_static("no-store"));
    Ok(response)
}

/// `GET /v1/web/ws`.
pub(crate) async fn websocket(State(web): State<Arc<WebService>>, request: Request<Body>) -> Reply {
    let origin = web.shared.any_inbox_allows(request.headers())?;
    let inbox = parameters(request.uri().query()).find(|(name, _)| *name == "inbox");
    if let Some(inbox) = inbox.map(|(_, inbox)| unescape(inbox).unwrap_or_default()) {
        let slot = web.place();
        return Ok(socket::upgrade(request, move |ws| hello::serve(web, ws, inbox, origin, slot)));
    }
    let slot = web.place()?;
    Ok(socket::upgrade(request, move |ws| async move {
        let shared = &*web.shared;
        let machine = Machine::new(shared.config.web, Arc::clone(&shared.config.names), shared.now(), shared.wall());
        // In a task of its own, so that a waiting customer does not hold the memory of the upgrade.
        tokio::spawn(rim::serve(web, ws, machine, origin, Recheck::default(), slot));
    }))
}
