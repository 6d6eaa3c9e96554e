//! A customer in web chat, as the widget acts: the page, a WebSocket with its session, perhaps a bot first, then an agent or giving up.

use crate::api::{ATTEMPT_MAX, Attempt, PAUSE, RETRY_MAX, Setback};
use crate::browser::{BYTES_MAX, Visitor, fetch};
use crate::customer::{Customer, FOLLOW_UPS, Retries};
use crate::ledger::is_served;
use crate::meter::WebLoad;
use crate::{Channel, Widget};
use axum::http::HeaderMap;
use serde_json::{Value, json};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::client::{ClientError, ItemSeen, NewVisitor, WebClient, WebEvent};
use tidegate_channels::ids;
use tidegate_channels::provider::http::{Caller, post_json};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout, timeout_at};

/// The widget sends `ping` after this much silence.
const PING_AFTER: Duration = Duration::from_secs(12);
/// How often the old widget asks whether anybody is online, while its customer waits.
const POLL_EVERY: Duration = Duration::from_secs(15);

/// What the customer does next, unless something happens first.
#[derive(Clone, Copy)]
enum Next {
    AskForAgent,
    Leave,
    /// The message of this number to the agent.
    Write(usize),
    /// Only the end is left to wait for.
    Despair,
}

/// The chat page during one visit.
struct Tab<'a> {
    customer: &'a Customer,
    widget: Widget,
    /// Keeps the page's HTTP connections alive.
    http: Caller,
    /// The node in use.
    base: &'a str,
    is_loaded: bool,
    /// Empty until there is a session.
    token: String,
    is_connected: bool,
    /// Items up to this number belong to earlier contacts.
    seen: u32,
    ping_at: Instant,
    poll_at: Option<Instant>,
    /// The old widget's requests beside the WebSocket.
    requests: JoinSet<()>,
}

impl Customer {
    /// Whether the problem was dealt with.
    pub(crate) async fn chat(&self) -> bool {
        let mut tab = Tab::new(self);
        let (mut client, begins) = (None, tab.begin_frame());
        let (id, mut retries) = (self.name(), Retries::new(self, true));
        let is_admitted = loop {
            let Err(setback) = tab.begin(&mut client, retries.turn, &begins, &id).await else { break true };
            tab.is_connected &= matches!(setback, Setback::Refused(_));
            if !retries.wait(setback).await {
                break false;
            }
        };
        self.count(is_admitted);
        let Some(client) = client else { return false };
        let conversation = client.conversation().to_owned();
        let ended = match is_admitted {
            true => tab.converse(client.with_nodes(&self.run.target.bases(retries.turn)), &conversation).await.map_err(Some),
            false if retries.is_newcomer => Ok(false),
            false => Err(None),
        };
        while tab.requests.join_next().await.is_some() {}
        ended.unwrap_or_else(|error| {
            error.into_iter().for_each(|error| self.run.error("web", error));
            self.run.note(&conversation, |entry| entry.is_in_doubt = true);
            // Its contact may still be open.
            *self.browser.visitor.lock() = None;
            false
        })
    }

    /// Gives a returning visitor their cache and their id: that of a customer who has finished, or else one without a transcript.
    pub(crate) fn recall_last_visit(&self) {
        let (run, id) = (&self.run, format!("drill-{}", self.name()));
        run.pages.get(self.demand).into_iter().for_each(|page| self.browser.remember(page));
        let account = run.target.site.account(Channel::Web, self.demand).account;
        let conversation = format!("{:032x}", ids::conversation(account, &id, false).0);
        let finished = run.visitors.lock()[self.demand].pop_front();
        *self.browser.visitor.lock() = Some(finished.unwrap_or(Visitor { id, conversation, seen: 0 }));
        run.meter.lock().load.web.returning += 1;
    }
}

impl<'a> Tab<'a> {
    fn new(customer: &'a Customer) -> Self {
        let widget = customer.run.script.options.widget;
        Self {
            customer,
            widget,
            http: Caller::new(ATTEMPT_MAX),
            base: "",
            is_loaded: widget == Widget::None,
            token: String::new(),
            is_connected: false,
            seen: 0,
            ping_at: Instant::now() + PING_AFTER,
            poll_at: None,
            requests: JoinSet::new(),
        }
    }

    fn request(&self, kind: &str) -> Value {
        let demand = self.customer.kind();
        let mut frame = json!({ "type": kind, "skills": demand.needs });
        demand.class.iter().for_each(|class| frame["class"] = json!(class));
        frame
    }

    fn begin_frame(&self) -> Value {
        let mut frame = self.request("begin");
        frame["with"] = json!(if self.customer.visit.ai.is_some() { "bot" } else { "queue" });
        frame
    }

    /// One attempt to begin the contact. It goes on from where the last one stopped.
    async fn begin(&mut self, client: &mut Option<WebClient>, turn: usize, frame: &Value, id: &str) -> Attempt<()> {
        let customer = self.customer;
        if !self.is_connected {
            self.base = &customer.run.target.node(turn).base;
            timeout(ATTEMPT_MAX, self.connect(client)).await.unwrap_or(Err(Setback::Unanswered))?;
        }
        let client = client.as_mut().ok_or(Setback::Unanswered)?;
        // Only the pages of the rush are open before they are due.
        if Instant::now() < customer.due {
            while self.next_item(client, customer.due).await.map_err(|_| Setback::Unanswered)?.is_some() {}
            let mut meter = customer.run.meter.lock();
            meter.load.rush_pages_open += 1;
            meter.lag.record(customer.due.elapsed());
        }
        let answer = timeout(ATTEMPT_MAX, client.submit(frame.clone(), id)).await.map_err(|_| Setback::Lost)?;
        answer.map(drop).map_err(Setback::of_client)
    }

    async fn connect(&mut self, client: &mut Option<WebClient>) -> Attempt<()> {
        let Customer { run, browser, demand, .. } = self.customer;
        if !self.is_loaded {
            let mut counts = WebLoad::default();
            let loaded = browser.load(&run.pages[*demand], &self.http, self.base, run.script.options.speed, &mut counts).await;
            run.meter.lock().load.web.add_requests(&counts);
            loaded?;
            self.is_loaded = true;
        }
        if let Some(client) = client {
            client.move_to(self.base);
            client.resume().await.map_err(|error| Setback::of_client(error).before_contact())?;
        } else {
            let opened = client.insert(self.open().await.map_err(Setback::before_contact)?);
            run.register(opened.conversation(), Channel::Web);
        }
        self.is_connected = true;
        self.ask(&["hours", "availability", "call"]);
        Ok(())
    }

    /// A session and its WebSocket.
    async fn open(&mut self) -> Attempt<WebClient> {
        let Customer { run, browser, demand, .. } = self.customer;
        let (inbox, known) = (run.target.site.account(Channel::Web, *demand).name, browser.visitor.lock().clone());
        let new = NewVisitor { inbox, visitor: known.as_ref().map(|known| known.id.clone()), ..NewVisitor::default() };
        if self.widget == Widget::Current {
            let conversation = known.as_ref().map(|known| known.conversation.as_str());
            let client = WebClient::open(self.base, &new, conversation).await.map_err(Setback::of_client)?;
            run.meter.lock().load.web.sessions_in_hello += 1;
            self.keep_session(client.visitor(), client.conversation(), client.token());
            return Ok(client);
        }
        if self.token.is_empty() {
            self.post_session(&new).await?;
        }
        WebClient::connect(self.base, &self.token, 0).await.map_err(Setback::of_client)
    }

    async fn post_session(&mut self, new: &NewVisitor) -> Attempt<()> {
        let mut body = json!({ "inbox": new.inbox });
        new.visitor.iter().for_each(|visitor| body["visitor"] = json!(visitor));
        let request = post_json(&format!("{}/v1/web/sessions", self.base), &body);
        let request = request.map_err(|error| Setback::Failed(error.to_string()))?;
        // Without a page, nothing keeps the connection.
        let http = if self.widget == Widget::None { Caller::new(ATTEMPT_MAX) } else { self.http.clone() };
        let answer = http.call(request, BYTES_MAX).await.map_err(|_| Setback::Unanswered)?;
        let session: Value = serde_json::from_slice(&answer.body).unwrap_or_default();
        let [Some(id), Some(conversation), Some(token)] = ["visitor", "conversation", "token"].map(|key| session[key].as_str())
        else {
            return Err(Setback::of_response(&answer));
        };
        self.customer.run.meter.lock().load.web.sessions_by_post += 1;
        self.keep_session(id, conversation, token);
        Ok(())
    }

    fn keep_session(&mut self, id: &str, conversation: &str, token: &str) {
        let mut visitor = self.customer.browser.visitor.lock();
        self.seen = visitor.as_ref().filter(|known| known.conversation == conversation).map_or(0, |known| known.seen);
        *visitor = Some(Visitor { id: id.to_owned(), conversation: conversation.to_owned(), seen: self.seen });
        token.clone_into(&mut self.token);
    }

    /// Starts requests that only the old widget makes. It does not wait for them, and works without their answers.
    fn ask(&mut self, paths: &[&str]) {
        if self.widget != Widget::Old {
            return;
        }
        let mut headers = HeaderMap::new();
        if let Ok(bearer) = format!("Bearer {}", self.token).parse() {
            headers.insert("authorization", bearer);
        }
        let urls: Vec<_> = paths.iter().map(|path| format!("{}/v1/web/{path}", self.base)).collect();
        let (run, http) = (Arc::clone(&self.customer.run), self.http.clone());
        while self.requests.try_join_next().is_some() {}
        self.requests.spawn(async move {
            for url in urls {
                let is_answered = fetch(&http, &url, headers.clone()).await.is_ok();
                let counts = WebLoad { queries: is_answered.into(), failed: (!is_answered).into(), ..WebLoad::default() };
                run.meter.lock().load.web.add_requests(&counts);
            }
        });
    }

    /// The next item of this contact, unless `until` comes first. Meanwhile the page does what the widget does by itself.
    async fn next_item(&mut self, client: &mut WebClient, until: Instant) -> Result<Option<ItemSeen>, ClientError> {
        loop {
            let wake = until.min(self.ping_at).min(self.poll_at.unwrap_or(until));
            match timeout_at(wake, client.next_event()).await {
                Ok(event) => {
                    self.ping_at = Instant::now() + PING_AFTER;
                    if let WebEvent::Item(item) = event?
                        && item.n > self.seen
                    {
                        self.react(client, &item).await;
                        return Ok(Some(item));
                    }
                }
                Err(_) if wake == until => return Ok(None),
                Err(_) if wake == self.ping_at => {
                    self.ping_at = Instant::now() + PING_AFTER;
                    if self.widget != Widget::None {
                        client.send_raw(&json!({ "type": "ping" })).await?;
                    }
                }
                Err(_) => {
                    self.poll_at = Some(Instant::now() + POLL_EVERY);
                    self.ask(&["availability"]);
                }
            }
        }
    }

    /// What the old widget does about an item.
    async fn react(&mut self, client: &mut WebClient, item: &ItemSeen) {
        if self.widget != Widget::Old {
            return;
        }
        match item.kind.as_str() {
            "queued" | "ended" => {
                self.poll_at = Some(Instant::now() + POLL_EVERY);
                self.ask(&["hours", "availability"]);
            }
            "assigned" => {
                self.poll_at = None;
                self.ask(&[&format!("agent?n={}", item.n)]);
            }
            _ => {}
        }
        if item.n == client.newest() {
            drop(client.send_raw(&json!({ "type": "ack", "n": item.n })).await);
        }
    }

    /// Sends a frame under one id until the node takes or rejects it.
    async fn submit(&self, client: &mut WebClient, frame: Value) -> Result<Result<(), ClientError>, String> {
        let (id, until) = (client.fresh_id(), Instant::now() + RETRY_MAX);
        while Instant::now() < until {
            match timeout(ATTEMPT_MAX, client.submit(frame.clone(), &id)).await {
                Ok(Ok(_)) => return Ok(Ok(())),
                Ok(Err(error @ ClientError::Refused { status: ..500, .. })) => return Ok(Err(error)),
                _ => client.cut(),
            }
            self.customer.run.meter.lock().load.unanswered += 1;
            sleep(PAUSE).await;
        }
        Err("no acknowledgement".to_owned())
    }

    async fn converse(&mut self, mut client: WebClient, conversation: &str) -> Result<bool, String> {
        let (customer, began) = (self.customer, Instant::now());
        let (run, brief, is_contained) = (&customer.run, customer.visit.brief, customer.visit.is_contained());
        run.note(conversation, |entry| entry.contacts += 1);
        let (mut at, mut next) = match customer.visit.ai {
            Some((lasts, _)) => (began + lasts, if is_contained { Next::Leave } else { Next::AskForAgent }),
            None => (customer.gives_up(began), Next::Leave),
        };
        loop {
            match self.next_item(&mut client, at).await {
                Ok(Some(item)) if item.kind == "ended" => {
                    let was_served = is_served(&item.exit) || is_contained;
                    customer.browser.visitor.lock().iter_mut().for_each(|visitor| visitor.seen = item.n);
                    run.note(conversation, |entry| entry.exits.push(item.exit));
                    drop(timeout(ATTEMPT_MAX, client.close()).await);
                    return Ok(was_served);
                }
                Ok(Some(item)) if item.kind == "assigned" && matches!(next, Next::Leave | Next::AskForAgent) => {
                    (at, next) = (Instant::now(), Next::Write(0));
                }
                Ok(Some(_)) => {}
                Err(_) => {
                    client.cut();
                    sleep(PAUSE).await;
                }
                // A rejection of the first two means that the contact has moved on, which the next items show.
                Ok(None) => match next {
                    Next::AskForAgent => {
                        drop(self.submit(&mut client, self.request("request_agent")).await?);
                        (at, next) = (customer.gives_up(at), Next::Leave);
                    }
                    Next::Leave => {
                        drop(self.submit(&mut client, json!({ "type": "leave" })).await?);
                        (at, next) = (Instant::now() + RETRY_MAX, Next::Despair);
                    }
                    Next::Write(number) => {
                        let text = number.checked_sub(1).map_or_else(|| brief.word(), |at| FOLLOW_UPS[at].to_owned());
                        drop(client.typing().await);
                        let message = json!({ "type": "message", "text": text });
                        self.submit(&mut client, message).await?.map_err(|error| error.to_string())?;
                        run.note(conversation, |entry| entry.messages += 1);
                        (at, next) = if number < FOLLOW_UPS.len() {
                            (at + brief.work / 4, Next::Write(number + 1))
                        } else {
                            (Instant::now() + 10 * brief.work + 2 * RETRY_MAX, Next::Despair)
                        };
                    }
                    Next::Despair => return Err("the contact did not end".to_owned()),
                },
            }
        }
    }
}
