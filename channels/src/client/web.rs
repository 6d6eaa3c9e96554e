//! A customer's page as a client: connect, begin, write, wait for an agent, leave, come back after a cut.
//!
//! It keeps what a real page keeps: the newest number it has, the acts that were not acknowledged, and nothing else. Items
//! that come while an answer is awaited are kept in order and given out by [`WebClient::next_event`].

use crate::client::http::{NewVisitor, download, upload};
use crate::client::nodes::{Link, Linked, client_methods};
use crate::client::{Ack, ClientError, FileSeen, busy, number, refused, text};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::{Value, json};
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

/// How a contact begins.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Begin {
    /// First with the account's bot (or VRU), else straight in a queue.
    pub with_bot: bool,
    /// The queue; the account's when absent.
    pub queue: Option<String>,
    /// The priority class.
    pub class: Option<String>,
    /// The seat that should have it (hexadecimal).
    pub preferred: Option<String>,
    /// Tags.
    pub tags: Vec<String>,
    /// Skills on top of the queue's.
    pub skills: Vec<(String, u8)>,
}

impl Begin {
    fn frame(&self, kind: &str) -> Value {
        let mut frame = json!({"type": kind});
        if kind == "begin" {
            frame["with"] = json!(if self.with_bot { "bot" } else { "queue" });
        }
        for (field, value) in [("queue", &self.queue), ("class", &self.class), ("preferred", &self.preferred)] {
            if let Some(value) = value {
                frame[field] = json!(value);
            }
        }
        if !self.tags.is_empty() {
            frame["tags"] = json!(self.tags);
        }
        if !self.skills.is_empty() {
            frame["skills"] = self.skills.iter().map(|(name, level)| (name.clone(), json!(level))).collect();
        }
        frame
    }
}

/// An item as the page sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ItemSeen {
    /// The conversation; empty on a customer's connection.
    pub conversation: String,
    /// Its number.
    pub n: u32,
    /// Log time.
    pub at: u64,
    /// `began`, `queued`, `customer`, `agent`, `assigned`, `transferred`, `ended`.
    pub kind: String,
    /// Text of messages.
    pub text: String,
    /// The seat, hexadecimal, where one is concerned.
    pub seat: String,
    /// Whether the seat is an AI agent's.
    pub ai: bool,
    /// The exit, when it ended.
    pub exit: String,
    /// The contact, when it began, and when the customer is asked about it.
    pub contact: u64,
    /// The file, of messages that are one.
    pub file: Option<Box<FileSeen>>,
}

impl ItemSeen {
    pub(crate) fn from(frame: &Value) -> Self {
        Self {
            conversation: text(frame, "conversation"),
            n: u32::try_from(number(frame, "n")).unwrap_or(0),
            at: number(frame, "at"),
            kind: text(frame, "kind"),
            text: text(frame, "text"),
            seat: text(frame, "seat"),
            ai: frame["ai"] == true,
            exit: text(frame, "exit"),
            contact: number(frame, "contact"),
            file: FileSeen::from(&frame["file"]).map(Box::new),
        }
    }
}

/// What comes to a page unasked.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum WebEvent {
    /// An item.
    Item(ItemSeen),
    /// The agent is writing.
    Typing {
        /// Which seat.
        seat: String,
    },
    /// The server is going down: come back after the pause.
    Bye(Duration),
}

/// Where the contact stands, as last told.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct StandingSeen {
    /// The queue.
    pub queue: String,
    /// Its place, from 1.
    pub position: u64,
    /// Contacts that wait.
    pub waiting: u64,
    /// Quantiles of the remaining wait, in milliseconds: median and nine tenths.
    pub wait_ms: Option<(u64, u64)>,
    /// Log time.
    pub at: u64,
}

/// A customer's page.
#[derive(Debug)]
pub struct WebClient {
    link: Link,
    events: VecDeque<WebEvent>,
    newest: u32,
    /// The newest number that was given out: a node that is behind tells some again.
    told: u32,
    conversation: String,
    standing: Option<StandingSeen>,
    standings: u64,
    /// Set when the session opens in the `hello`.
    new: Option<Box<NewVisitor>>,
    /// By seat.
    agent_names: BTreeMap<String, String>,
}

impl WebClient {
    client_methods!(WebEvent);

    /// Opens a session and connects in one request, as the widget does. `conversation` is a returning visitor's from last time:
    /// it lets an overloaded node decide early.
    ///
    /// # Errors
    /// [`ClientError`]: not reachable, refused, or busy.
    pub async fn open(base: &str, new: &NewVisitor, conversation: Option<&str>) -> Result<Self, ClientError> {
        let mut client = Self::new(Link::to(base, ""), 0);
        client.new = Some(Box::new(new.clone()));
        conversation.unwrap_or_default().clone_into(&mut client.conversation);
        client.resume().await?;
        Ok(client)
    }

    /// From now on it behaves as if it were made by [`Self::among`].
    #[must_use]
    pub fn with_nodes(mut self, bases: &[String]) -> Self {
        self.link.add_nodes(bases);
        self
    }

    /// After [`Self::open`]: the visitor id to keep; empty for verified visitors.
    pub fn visitor(&self) -> &str {
        &self.link.visitor
    }

    /// After [`Self::open`]: an agent's display name, once the server has told it.
    pub fn agent_name(&self, seat: &str) -> Option<&str> {
        self.agent_names.get(seat).map(String::as_str)
    }

    /// The socket's path and its first frame.
    fn hello(&self) -> (String, Value) {
        let mut hello = json!({"type": "hello", "after": self.newest});
        match &self.new {
            Some(new) if self.link.token.is_empty() => hello["session"] = new.fields(),
            _ => hello["token"] = json!(self.link.token),
        }
        let Some(new) = &self.new else { return ("/v1/web/ws".to_owned(), hello) };
        let path = format!("/v1/web/ws?inbox={}", utf8_percent_encode(&new.inbox, NON_ALPHANUMERIC));
        let resume = match self.conversation.as_str() {
            _ if new.identity.is_some() || !self.link.token.is_empty() => "any",
            "" if new.visitor.is_some() => "any",
            "" => return (path, hello),
            conversation => conversation,
        };
        (format!("{path}&resume={resume}"), hello)
    }

    /// Connects with a session's token; items after `after` follow.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn connect(base: &str, token: &str, after: u32) -> Result<Self, ClientError> {
        let mut client = Self::new(Link::to(base, token), after);
        client.resume().await?;
        client.told = client.newest;
        Ok(client)
    }

    /// As [`Self::connect`], to any of several nodes of a cluster. When the connection is lost it is made again at the next one, and an act
    /// that was not acknowledged, or was told to wait, is sent again under its id, for up to [`PATIENCE`](super::PATIENCE).
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn among(bases: &[String], token: &str, after: u32) -> Result<Self, ClientError> {
        let mut client = Self::new(Link::among(bases, token), after);
        client.come_back().await?;
        client.told = client.newest;
        Ok(client)
    }

    fn new(link: Link, after: u32) -> Self {
        Self {
            link,
            events: VecDeque::new(),
            newest: after,
            told: after,
            conversation: String::new(),
            standing: None,
            standings: 0,
            new: None,
            agent_names: BTreeMap::new(),
        }
    }

    /// The conversation's id.
    pub fn conversation(&self) -> &str {
        &self.conversation
    }

    /// The session's token, for another connection.
    pub fn token(&self) -> &str {
        &self.link.token
    }

    /// Where the contact stands, as last told; nothing when it does not wait.
    pub fn standing(&self) -> Option<&StandingSeen> {
        self.standing.as_ref()
    }

    /// Waits until a standing is told; events meanwhile are kept. May be cancelled.
    ///
    /// # Errors
    /// As [`Self::next_event`].
    pub async fn wait_standing(&mut self) -> Result<StandingSeen, ClientError> {
        let before = self.standings;
        while self.standings == before {
            let frame = self.link.wire()?.next().await?;
            self.keep(&frame)?;
        }
        Ok(self.standing.clone().unwrap_or_default())
    }

    /// Says that the customer is writing.
    ///
    /// # Errors
    /// A lost connection.
    pub async fn typing(&mut self) -> Result<(), ClientError> {
        self.send_raw(&json!({"type": "typing"})).await
    }

    /// Newest number that it has.
    pub fn newest(&self) -> u32 {
        self.newest
    }

    /// Closes with a close frame.
    pub async fn close(mut self) {
        if let Some(wire) = self.link.wire.take() {
            wire.close().await;
        }
    }

    /// A contact begins.
    ///
    /// # Errors
    /// [`ClientError::Refused`], [`ClientError::Busy`], or a lost connection.
    pub async fn begin(&mut self, begin: &Begin) -> Result<Ack, ClientError> {
        self.act(begin.frame("begin")).await
    }

    /// From the bot to an agent.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn request_agent(&mut self, begin: &Begin) -> Result<Ack, ClientError> {
        self.act(begin.frame("request_agent")).await
    }

    /// Writes a message.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn send_text(&mut self, text: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "message", "text": text})).await
    }

    /// Uploads a file for this conversation: durable when this returns, sent by [`Self::send_file`].
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn upload(&self, name: &str, media_type: &str, bytes: Vec<u8>) -> Result<FileSeen, ClientError> {
        upload(&self.link.base, &self.link.token, "/v1/web/files?", name, media_type, bytes).await
    }

    /// Sends a file that was uploaded.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn send_file(&mut self, file: &FileSeen) -> Result<Ack, ClientError> {
        self.act(file.frame("message")).await
    }

    /// Bytes of a file that stands in the conversation, by its address.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn download(&self, file: &str) -> Result<Vec<u8>, ClientError> {
        download(&self.link.base, &self.link.token, "/v1/web/files", file).await
    }

    /// Leaves.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn leave(&mut self) -> Result<Ack, ClientError> {
        self.act(json!({"type": "leave"})).await
    }

    /// Will not wait in line: called back when the turn comes, and not before so many milliseconds from now.
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn call_back(&mut self, after_ms: u64) -> Result<Ack, ClientError> {
        self.act(json!({"type": "call_back", "after_ms": after_ms})).await
    }

    /// Answers a question of a `survey` item: `solved` (0 or 1), `satisfied` (1 to 5) or `recommends` (0 to 10).
    ///
    /// # Errors
    /// As [`Self::begin`].
    pub async fn answer(&mut self, contact: u64, question: &str, value: u8) -> Result<Ack, ClientError> {
        self.act(json!({"type": "answer", "contact": contact, "question": question, "value": value})).await
    }

    /// Sends a frame under a fresh id.
    async fn act(&mut self, frame: Value) -> Result<Ack, ClientError> {
        let id = self.fresh_id();
        self.submit(frame, &id).await
    }

    /// Waits for an item of a kind; items before it are passed over. May be cancelled.
    ///
    /// # Errors
    /// As [`Self::next_event`]; a bye is [`ClientError::Busy`].
    pub async fn wait_for(&mut self, kind: &str) -> Result<ItemSeen, ClientError> {
        loop {
            match self.next_event().await? {
                WebEvent::Item(item) if item.kind == kind => return Ok(item),
                WebEvent::Item(_) | WebEvent::Typing { .. } => {}
                WebEvent::Bye(retry_after) => return Err(ClientError::Busy { retry_after }),
            }
        }
    }

    /// Waits until an agent has the contact. May be cancelled.
    ///
    /// # Errors
    /// As [`Self::wait_for`].
    pub async fn wait_assigned(&mut self) -> Result<ItemSeen, ClientError> {
        self.wait_for("assigned").await
    }

    /// Waits until the contact has ended. May be cancelled.
    ///
    /// # Errors
    /// As [`Self::wait_for`].
    pub async fn wait_ended(&mut self) -> Result<ItemSeen, ClientError> {
        self.wait_for("ended").await
    }
}

impl Linked for WebClient {
    const ID: &'static str = "client_msg_id";

    fn link(&mut self) -> &mut Link {
        &mut self.link
    }

    async fn greet(&mut self) -> Result<(), ClientError> {
        let (path, hello) = self.hello();
        // The welcome says from where it goes on.
        let welcome = self.link.open(&path, &hello, |problem| problem.ends_with("resume-ahead")).await?;
        self.newest = u32::try_from(number(&welcome, "n")).unwrap_or(0);
        self.conversation = text(&welcome, "conversation");
        Ok(())
    }

    fn keep(&mut self, frame: &Value) -> Result<(), ClientError> {
        match frame["type"].as_str() {
            Some("item") => {
                let item = ItemSeen::from(frame);
                if item.n != self.newest + 1 {
                    return Err(ClientError::Protocol { what: format!("item {} came after {}", item.n, self.newest) });
                }
                self.newest = item.n;
                if item.n <= self.told {
                    return Ok(());
                }
                self.told = item.n;
                if item.kind == "assigned" || item.kind == "ended" {
                    self.standing = None;
                }
                self.events.push_back(WebEvent::Item(item));
                Ok(())
            }
            Some("standing") => {
                let wait = &frame["wait_ms"];
                self.standings += 1;
                self.standing = Some(StandingSeen {
                    queue: text(frame, "queue"),
                    position: number(frame, "position"),
                    waiting: number(frame, "waiting"),
                    wait_ms: wait.is_object().then(|| (number(wait, "p50"), number(wait, "p90"))),
                    at: number(frame, "at"),
                });
                Ok(())
            }
            Some("agent") => {
                self.agent_names.insert(text(frame, "seat"), text(frame, "name"));
                Ok(())
            }
            Some("typing") => {
                self.events.push_back(WebEvent::Typing { seat: text(frame, "seat") });
                Ok(())
            }
            Some("bye") => {
                self.events.push_back(WebEvent::Bye(Duration::from_millis(number(frame, "retry_after_ms"))));
                Ok(())
            }
            Some("error") => Err(refused(&frame["problem"])),
            Some("busy") => Err(busy(frame)),
            _ => Ok(()),
        }
    }
}
