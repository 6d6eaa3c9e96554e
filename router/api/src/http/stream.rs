//! The event stream: server-sent events with ids, resumed by `Last-Event-ID`.
//!
//! `GET /v1/tenants/{t}/events?types=contact.*,message.from_customer&conversation={hex}&after={id}`. Without a place it begins
//! now; `after=0` is the oldest kept. Each message's `id` is the event's, its `event` the kind, its `data` the CloudEvent.
//! A stream that has nothing to say sends, every 15 s, an `id` without data: a client that comes back resumes there. What
//! retention took from a reader is told as an event `gap` (`from`, `oldest`); an `after` that is gone at the start is 410,
//! which a browser that resumes by itself is spared. In a cluster every node gives the same events, and what it lacks it asks of
//! the others. At most one page is held for a reader, however slow.
//! It refuses to know how events are kept. Bodies of messages never stand here.

use super::checks;
use super::held_grant::HeldGrant;
use super::request::Asked;
use axum::extract::Path;
use axum::response::sse::{self, Sse};
use axum::response::{IntoResponse, Response};
use serde_json::json;
use std::collections::VecDeque;
use std::convert::Infallible;
use std::time::Duration;
use tidegate_http::Problem;
use tidegate_model::ids::{ConversationId, TenantId};
use tidegate_model::time::Millis;
use tidegate_node::node::{EVENT_STREAMS_MAX, News, NodeHandle};
use tidegate_store::events::{Body, Cursor, Event, EventNo, Fact, Filter, Gap, Names};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;

/// How long a stream is silent at most.
pub const HEARTBEAT: Duration = Duration::from_secs(15);
/// How long clients are asked to stay away when the node goes down, and when no stream is free.
const RETRY: Millis = Millis(1_000);

/// GET the stream.
pub(super) async fn read(Path(tenant): Path<String>, asked: Asked) -> Result<Response, Problem> {
    let (tenant, query) = match asked.read_at(&tenant, &["types", "conversation", "after"]) {
        Err(problem) if problem == checks::catching_up() => return Ok(come_back()),
        admitted => admitted?,
    };
    let types = query.value("types").unwrap_or_default();
    let filter = Filter::of(types.split(',').filter(|name| !name.is_empty()))
        .map_err(|error| Problem::parameter("types", error.to_string()))?;
    let conversation = query.value("conversation").map(checks::conversation).transpose()?;
    let resumed = asked.headers.get("last-event-id").map(|value| place("Last-Event-ID", value.to_str().unwrap_or_default()));
    let wanted = query.value("after").map(|text| place("after", text)).transpose()?;
    let node = asked.api.node(tenant).clone();
    let (Some(news), Some(newest), Some(floor)) = (node.news(tenant), node.newest_event(tenant), node.oldest_event(tenant)) else {
        return Err(Problem::not_found("no-events", "this node keeps no events: configure [events]"));
    };
    // A client that resumes by itself sends both: what it has seen last is the truth.
    let resumed = resumed.transpose()?;
    let after = resumed.or(wanted).unwrap_or(newest);
    let exists = if after > newest { node.comes_to(after, tenant).await } else { Ok(true) };
    let Ok(exists) = exists else { return Ok(come_back()) };
    if !exists {
        let detail = format!("the newest event here is {newest}; {after} belongs to another node or another log");
        return Err(Problem::parameter(if resumed.is_some() { "Last-Event-ID" } else { "after" }, detail));
    }
    let is_gone = resumed.is_none() && wanted.is_some_and(|wanted| wanted != EventNo::START && wanted < floor);
    if is_gone && !node.is_given_events_after(after, tenant).await {
        return Err(Problem::of("events-gone", format!("reload the current state, then resume with after={floor}"))
            .with("oldest", json!(floor.to_string())));
    }
    let Some(permit) = node.stream_place(tenant) else {
        return Err(Problem::of("busy", format!("a tenant may have {EVENT_STREAMS_MAX} streams at a node; close one")).after(RETRY));
    };
    // Whoever asks for the oldest has no place to have lost anything from. But other nodes may have older events than this one.
    let after = if after == EventNo::START && node.cluster().is_none() { floor } else { after };
    let mut names = Names::default();
    node.learn_names(tenant, &mut names).await;
    let stream = Stream {
        tenant,
        filter,
        conversation,
        cursor: Cursor::after(after),
        names,
        with_attributes: asked.api.shows_attributes(&asked.headers),
        news,
        ready: VecDeque::new(),
        beat: Instant::now() + HEARTBEAT,
        is_over: false,
        node,
        grant: HeldGrant::of(asked)?.at(tenant),
        _permit: permit,
    };
    let body = futures_util::stream::unfold(stream, |mut stream| async move {
        let next = stream.next().await?;
        Some((Ok::<_, Infallible>(next), stream))
    });
    Ok(Sse::new(body).into_response())
}

/// A stream that closes at once. A browser gives up for good on any status but 200.
fn come_back() -> Response {
    let close = sse::Event::default().event("close").data(json!({ "retry_after_ms": RETRY.0 }).to_string());
    Sse::new(futures_util::stream::iter([Ok::<_, Infallible>(close)])).into_response()
}

fn place(name: &str, text: &str) -> Result<EventNo, Problem> {
    text.parse().map_err(|error: tidegate_store::events::EventNoError| Problem::parameter(name, error.to_string()))
}

/// One reader.
struct Stream {
    node: NodeHandle,
    tenant: TenantId,
    filter: Filter,
    conversation: Option<ConversationId>,
    cursor: Cursor,
    names: Names,
    with_attributes: bool,
    news: News,
    /// Of one page; the next is read when it is empty.
    ready: VecDeque<sse::Event>,
    beat: Instant,
    is_over: bool,
    grant: HeldGrant,
    _permit: OwnedSemaphorePermit,
}

impl Stream {
    async fn next(&mut self) -> Option<sse::Event> {
        loop {
            if let (false, Err(problem)) = (self.is_over, self.grant.check()) {
                self.ready.clear();
                if problem.slug == "busy" {
                    // The tenant has moved to another shard, where the stream goes on.
                    self.end("close", json!({ "retry_after_ms": RETRY.0 }));
                } else {
                    self.end("error", problem.body());
                }
            }
            if let Some(event) = self.ready.pop_front() {
                self.beat = Instant::now() + HEARTBEAT;
                return Some(event);
            }
            if self.is_over {
                return None;
            }
            // Seen before the read, so that what comes during it wakes us.
            self.news.take();
            if self.node.events().is_none_or(tidegate_store::events::Events::is_closed) {
                self.end("close", json!({ "retry_after_ms": RETRY.0 }));
                continue;
            }
            match self.node.event_page(self.cursor, self.tenant).await {
                Ok((cursor, page)) => {
                    self.cursor = cursor;
                    for event in &page.events {
                        self.take(event).await;
                    }
                    if let Some(gap) = page.gap {
                        self.ready.push_back(gap_event(gap));
                    }
                    if page.more || !self.ready.is_empty() {
                        continue;
                    }
                }
                Err(error) => {
                    tracing::error!(tenant = self.tenant.0, error = tidegate_cell::cell::chain(&error), "events cannot be read");
                    self.end("error", Problem::internal("the event journal cannot be read; see the node's log").body());
                    continue;
                }
            }
            self.wait().await;
        }
    }

    /// Returns when there is news, a heartbeat is due or the grant has ended.
    async fn wait(&mut self) {
        while self.grant.check().is_ok() {
            tokio::select! {
                has_more = self.news.changed() => {
                    if !has_more {
                        // The tenant has left this shard.
                        self.end("close", json!({ "retry_after_ms": RETRY.0 }));
                    }
                    return;
                }
                () = tokio::time::sleep_until(self.beat) => {
                    return self.ready.push_back(sse::Event::default().id(self.cursor.position().to_string()).comment("here"));
                }
                () = tokio::time::sleep_until(self.grant.due) => {}
            }
        }
    }

    async fn take(&mut self, event: &Event) {
        if matches!(event.fact, Fact::PolicyActivated { .. }) {
            self.node.learn_names(self.tenant, &mut self.names).await;
        }
        let here = self.conversation.is_none_or(|only| event.fact.conversation() == Some(only));
        if !here || !self.filter.wants(&event.fact) {
            return;
        }
        let data = self.node.render_event(event, &self.names, &Body::Withheld, self.with_attributes).await.to_string();
        self.ready.push_back(sse::Event::default().id(event.no.to_string()).event(event.fact.name()).data(data));
    }

    fn end(&mut self, name: &str, data: serde_json::Value) {
        self.is_over = true;
        self.ready.push_back(sse::Event::default().event(name).data(data.to_string()));
    }
}

fn gap_event(gap: Gap) -> sse::Event {
    let data = json!({ "from": gap.from.to_string(), "oldest": gap.oldest.to_string() });
    sse::Event::default().id(gap.oldest.to_string()).event("gap").data(data.to_string())
}
