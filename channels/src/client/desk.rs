//! An agent's desk as a client: sign in, be ready, accept, write, end, wrap up, come back after a cut.
//!
//! It keeps the resume token and, for each conversation, the newest number it has, and sends both when it comes back.
//! [`crate::client::auto`] drives one as an auto-answering agent.

use crate::client::http::{download, upload};
use crate::client::nodes::{Link, Linked, client_methods};
use crate::client::web::ItemSeen;
use crate::client::{Ack, ClientError, FileSeen, busy, number, refused, text};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// What the welcome said.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DeskWelcome {
    /// The seat, hexadecimal.
    pub seat: String,
    /// Whether the seat's claims were waiting for this desk.
    pub resumed: bool,
    /// How long the seat outlives a cut.
    pub lease: Duration,
}

/// An offer as the desk sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OfferSeen {
    /// The offer, hexadecimal.
    pub offer: String,
    /// The contact.
    pub contact: u64,
    /// Its conversation.
    pub conversation: String,
    /// The queue, by name.
    pub queue: String,
    /// Log time at which the wait began.
    pub waiting_since: u64,
    /// Log time of expiry.
    pub deadline: u64,
    /// Log time when the offer was told: count down from `deadline - now`.
    pub now: u64,
    /// The channel's name; empty when not known.
    pub channel: String,
    /// The priority class; empty when not known.
    pub class: String,
    /// What the customer wants to be called; empty when not known.
    pub customer: String,
    /// The wait so far.
    pub waited_ms: u64,
    /// It was offered or assigned before.
    pub returned: bool,
    /// Answers that the customer's provider still takes, where it counts them.
    pub replies_left: Option<u64>,
}

/// A claim as the desk sees it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ClaimSeen {
    /// The claim, hexadecimal.
    pub claim: String,
    /// The contact.
    pub contact: u64,
    /// Its conversation.
    pub conversation: String,
    /// Log time at which its wrap-up ends, when in wrap-up.
    pub wrap_up_until: Option<u64>,
}

/// The seat as it stands.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Snapshot {
    /// `signed_out`, `ready`, `paused`, `not_responding`.
    pub presence: String,
    /// Open offers.
    pub offers: Vec<OfferSeen>,
    /// Claims.
    pub claims: Vec<ClaimSeen>,
}

/// Help beside a customer's message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct HintSeen {
    /// In which conversation.
    pub conversation: String,
    /// The message's number.
    pub n: u32,
    /// An answer that may be sent; empty for none.
    pub text: String,
    /// Where it comes from; empty for nowhere.
    pub source: String,
    /// What asks for care; empty for nothing.
    pub alert: String,
}

/// What comes to a desk unasked.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum DeskEvent {
    /// The seat as it stands: replaces everything believed before.
    Snapshot(Snapshot),
    /// Presence changed.
    Presence(String),
    /// An offer.
    Offered(OfferSeen),
    /// The offer is gone.
    Rescinded {
        /// Which.
        offer: String,
        /// Why.
        why: String,
    },
    /// The contact is this seat's.
    Assigned(ClaimSeen),
    /// The segment ended; wrap-up until the log time.
    WrapUp {
        /// Which claim.
        claim: String,
        /// Until when.
        until: u64,
    },
    /// The claim is over.
    Released {
        /// Which.
        claim: String,
    },
    /// An item of a conversation that the seat serves.
    Item(ItemSeen),
    /// A customer is writing.
    Typing {
        /// In which conversation.
        conversation: String,
    },
    /// Help beside a customer's message.
    Hint(HintSeen),
    /// A contact summed up, for its wrap-up.
    Summary {
        /// In which conversation.
        conversation: String,
        /// In some lines.
        text: String,
    },
    /// What the desk shows to choose from, as the protocol gives it.
    Catalogue(Value),
    /// The server is going down.
    Bye(Duration),
    /// A conversation that the agent keeps without a claim has changed.
    Assignment {
        /// Which.
        conversation: String,
    },
    /// The agent is away, or back.
    Away(bool),
    /// The list `mine` or `unassigned` should be read again; see [`DeskClient::watch_lists`].
    ListChanged(String),
}

/// An agent's desk.
#[derive(Debug)]
pub struct DeskClient {
    link: Link,
    events: VecDeque<DeskEvent>,
    resume: String,
    newest: BTreeMap<String, u32>,
    claims: BTreeMap<String, String>,
    anew: BTreeSet<String>,
    session: DeskWelcome,
}

impl DeskClient {
    client_methods!(DeskEvent);

    /// Signs in with an agent's token.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn sign_in(base: &str, token: &str) -> Result<Self, ClientError> {
        let mut client = Self::new(Link::to(base, token));
        client.resume().await?;
        Ok(client)
    }

    /// As [`Self::sign_in`], at any of several nodes of a cluster. When the connection is lost it is made again at the next one, and a
    /// command that was not acknowledged, or was told to wait, is sent again under its id, for up to [`PATIENCE`](super::PATIENCE). What was missed
    /// meanwhile is in the [`DeskEvent::Snapshot`] that follows.
    ///
    /// # Errors
    /// [`ClientError`].
    pub async fn among(bases: &[String], token: &str) -> Result<Self, ClientError> {
        let mut client = Self::new(Link::among(bases, token));
        client.come_back().await?;
        Ok(client)
    }

    fn new(link: Link) -> Self {
        Self {
            link,
            events: VecDeque::new(),
            resume: String::new(),
            newest: BTreeMap::new(),
            claims: BTreeMap::new(),
            anew: BTreeSet::new(),
            session: DeskWelcome::default(),
        }
    }

    /// What the last welcome said.
    pub fn session(&self) -> &DeskWelcome {
        &self.session
    }

    /// Newest number it has of a conversation.
    pub fn newest(&self, conversation: &str) -> u32 {
        self.newest.get(conversation).copied().unwrap_or(0)
    }

    /// Ready for contacts.
    ///
    /// # Errors
    /// [`ClientError::Refused`], [`ClientError::Busy`], or a lost connection.
    pub async fn ready(&mut self) -> Result<Ack, ClientError> {
        self.act(json!({"type": "presence", "state": "ready"})).await
    }

    /// No new contacts.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn pause(&mut self, reason: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "presence", "state": "paused", "reason": reason})).await
    }

    /// Takes an offer; `Assigned` follows as an event.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn accept(&mut self, offer: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "accept", "offer": offer})).await
    }

    /// Says that the agent is writing.
    ///
    /// # Errors
    /// A lost connection.
    pub async fn typing(&mut self, claim: &str) -> Result<(), ClientError> {
        self.send_raw(&json!({"type": "typing", "claim": claim})).await
    }

    /// Refuses an offer.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn decline(&mut self, offer: &str, reason: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "decline", "offer": offer, "reason": reason})).await
    }

    /// Writes to the customer.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn send_text(&mut self, claim: &str, text: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "send", "claim": claim, "text": text})).await
    }

    /// Writes to the customer with the draft for message `n` in hand, as it was or corrected.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn send_drafted(&mut self, claim: &str, n: u32, text: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "send", "claim": claim, "text": text, "draft": n})).await
    }

    /// The draft for message `n` is not wanted.
    ///
    /// # Errors
    /// A lost connection.
    pub async fn dismiss(&mut self, claim: &str, n: u32) -> Result<(), ClientError> {
        self.send_raw(&json!({"type": "dismiss", "claim": claim, "n": n})).await
    }

    /// Uploads a file for a claim's conversation: durable when this returns, sent by [`Self::send_file`].
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn upload(&self, claim: &str, name: &str, media_type: &str, bytes: Vec<u8>) -> Result<FileSeen, ClientError> {
        let path = format!("/v1/desk/files?claim={claim}&");
        upload(&self.link.base, &self.link.token, &path, name, media_type, bytes).await
    }

    /// Sends a file that was uploaded.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn send_file(&mut self, claim: &str, file: &FileSeen) -> Result<Ack, ClientError> {
        let mut frame = file.frame("send");
        frame["claim"] = json!(claim);
        self.act(frame).await
    }

    /// Bytes of a file that stands in a conversation of the seat's claims, by its address.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn download(&self, file: &str) -> Result<Vec<u8>, ClientError> {
        download(&self.link.base, &self.link.token, "/v1/desk/files", file).await
    }

    /// Ends the segment.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn end(&mut self, claim: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "end", "claim": claim})).await
    }

    /// Ends the wrap-up.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn wrap_up(&mut self, claim: &str, code: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "wrap_up", "claim": claim, "code": code})).await
    }

    /// Hands the contact to a queue.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn transfer_to_queue(&mut self, claim: &str, queue: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "transfer", "claim": claim, "to": {"queue": queue}})).await
    }

    /// Hands the contact to a seat (hexadecimal).
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn transfer_to_seat(&mut self, claim: &str, seat: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "transfer", "claim": claim, "to": {"seat": seat}})).await
    }

    /// Keeps a conversation without a claim, until the customer writes or the duration has passed.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn snooze(&mut self, claim: &str, duration: Option<Duration>) -> Result<Ack, ClientError> {
        let for_ms = duration.map(|duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX));
        self.act(json!({"type": "snooze", "claim": claim, "for_ms": for_ms})).await
    }

    /// Resumes a contact that the agent keeps, or reopens their ended one; `Assigned` follows as an event.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn take(&mut self, conversation: &str, contact: u64) -> Result<Ack, ClientError> {
        self.act(json!({"type": "take", "conversation": conversation, "contact": contact})).await
    }

    /// Takes a waiting contact out of turn; `Assigned` follows as an event.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn pick(&mut self, conversation: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "pick", "conversation": conversation})).await
    }

    /// Ends a contact as `spam` or `no_reply_needed`.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn close_as(&mut self, claim: &str, reason: &str) -> Result<Ack, ClientError> {
        self.act(json!({"type": "close", "claim": claim, "reason": reason})).await
    }

    /// While an agent is away, their conversations wake for anyone.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn away(&mut self, is_away: bool) -> Result<Ack, ClientError> {
        self.act(json!({"type": "away", "away": is_away})).await
    }

    /// Asks for [`DeskEvent::ListChanged`] for as long as this connection lasts.
    ///
    /// # Errors
    /// A lost connection.
    pub async fn watch_lists(&mut self) -> Result<(), ClientError> {
        self.send_raw(&json!({"type": "watch_lists"})).await
    }

    /// A page of the list `mine` or `unassigned`, as the JSON text that the API gives. `cursor` is the previous page's `next_cursor`.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn list(&self, list: &str, cursor: Option<&str>) -> Result<String, ClientError> {
        let cursor = cursor.map(|cursor| format!("&cursor={cursor}")).unwrap_or_default();
        self.read(&format!("conversations?list={list}{cursor}")).await.map(|page| page.to_string())
    }

    /// Up to 100 items after a number, of a conversation whose assignee the agent is.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn transcript(&self, conversation: &str, after: u32) -> Result<Vec<ItemSeen>, ClientError> {
        let page = self.read(&format!("history?conversation={conversation}&of={conversation}&after={after}")).await?;
        Ok(page["items"].as_array().into_iter().flatten().map(ItemSeen::from).collect())
    }

    async fn read(&self, path: &str) -> Result<Value, ClientError> {
        let bytes = download(&self.link.base, &self.link.token, "/v1/desk", path).await?;
        serde_json::from_slice(&bytes).map_err(|error| ClientError::Protocol { what: error.to_string() })
    }

    /// Goes home.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn sign_out(mut self) -> Result<Ack, ClientError> {
        let ack = self.act(json!({"type": "sign_out"})).await?;
        if let Some(wire) = self.link.wire.take() {
            wire.close().await;
        }
        Ok(ack)
    }

    /// A command under a fresh id.
    ///
    /// # Errors
    /// As [`Self::ready`].
    pub async fn act(&mut self, frame: Value) -> Result<Ack, ClientError> {
        let id = self.fresh_id();
        self.submit(frame, &id).await
    }
}

impl Linked for DeskClient {
    const ID: &'static str = "command_id";

    fn link(&mut self) -> &mut Link {
        &mut self.link
    }

    async fn greet(&mut self) -> Result<(), ClientError> {
        let mut hello = json!({"type": "sign_in", "token": self.link.token});
        if !self.resume.is_empty() {
            hello["resume"] = json!(self.resume);
            // Those of its claims; the protocol takes 64.
            let served: BTreeSet<&String> = self.claims.values().collect();
            let known = self.newest.iter().filter(|(name, _)| served.contains(name)).take(64);
            hello["after"] = known.map(|(name, n)| (name.clone(), json!(n))).collect();
        }
        let welcome = self.link.open("/v1/desk/ws", &hello, |_| false).await?;
        self.resume = text(&welcome, "resume");
        self.session = DeskWelcome {
            seat: text(&welcome, "seat"),
            resumed: welcome["resumed"] == true,
            lease: Duration::from_secs(number(&welcome, "lease_s")),
        };
        Ok(())
    }

    fn keep(&mut self, frame: &Value) -> Result<(), ClientError> {
        let event = match frame["type"].as_str() {
            Some("snapshot") => {
                let list = |field: &str| frame[field].as_array().cloned().unwrap_or_default();
                let snapshot = Snapshot {
                    presence: text(frame, "presence"),
                    offers: list("offers").iter().map(offer).collect(),
                    claims: list("claims").iter().map(claim).collect(),
                };
                let served = snapshot.claims.iter().map(|claim| (claim.claim.clone(), claim.conversation.clone()));
                self.claims = served.collect();
                DeskEvent::Snapshot(snapshot)
            }
            Some("presence") => DeskEvent::Presence(text(frame, "presence")),
            Some("offered") => DeskEvent::Offered(offer(frame)),
            Some("rescinded") => DeskEvent::Rescinded { offer: text(frame, "offer"), why: text(frame, "why") },
            Some("assigned") => {
                let claim = claim(frame);
                if self.newest.len() > 1_024 {
                    let served: BTreeSet<&String> = self.claims.values().collect();
                    self.newest.retain(|name, _| served.contains(name));
                }
                // A new claim tells the conversation from its beginning, unless it is being told already.
                self.anew.insert(claim.conversation.clone());
                self.claims.insert(claim.claim.clone(), claim.conversation.clone());
                DeskEvent::Assigned(claim)
            }
            Some("wrap_up") => DeskEvent::WrapUp { claim: text(frame, "claim"), until: number(frame, "until") },
            Some("released") => {
                let claim = text(frame, "claim");
                self.claims.remove(&claim);
                DeskEvent::Released { claim }
            }
            Some("item") => {
                let item = ItemSeen::from(frame);
                let newest = self.newest.entry(item.conversation.clone()).or_default();
                let anew = self.anew.remove(&item.conversation);
                if self.link.several() && !anew && item.n <= *newest {
                    // By a node that was behind.
                    return Ok(());
                }
                if item.n != *newest + 1 && !(anew && item.n == 1) {
                    return Err(ClientError::Protocol { what: format!("item {} came after {newest}", item.n) });
                }
                *newest = item.n;
                DeskEvent::Item(item)
            }
            Some("hint") => DeskEvent::Hint(HintSeen {
                conversation: text(frame, "conversation"),
                n: u32::try_from(number(frame, "n")).unwrap_or(0),
                text: text(frame, "text"),
                source: text(frame, "source"),
                alert: text(frame, "alert"),
            }),
            Some("summary") => DeskEvent::Summary { conversation: text(frame, "conversation"), text: text(frame, "text") },
            Some("typing") => DeskEvent::Typing { conversation: text(frame, "conversation") },
            Some("catalogue") => DeskEvent::Catalogue(frame.clone()),
            Some("assignment") => DeskEvent::Assignment { conversation: text(frame, "conversation") },
            Some("away") => DeskEvent::Away(frame["away"] == true),
            Some("list_changed") => DeskEvent::ListChanged(text(frame, "list")),
            Some("replaced") => return Err(ClientError::Replaced),
            Some("bye") => DeskEvent::Bye(Duration::from_millis(number(frame, "retry_after_ms"))),
            Some("error") => return Err(refused(&frame["problem"])),
            Some("busy") => {
                return Err(busy(frame));
            }
            _ => return Ok(()),
        };
        self.events.push_back(event);
        Ok(())
    }
}

fn offer(frame: &Value) -> OfferSeen {
    OfferSeen {
        offer: text(frame, "offer"),
        contact: number(frame, "contact"),
        conversation: text(frame, "conversation"),
        queue: text(frame, "queue"),
        waiting_since: number(frame, "waiting_since"),
        deadline: number(frame, "deadline"),
        now: number(frame, "now"),
        channel: text(frame, "channel"),
        class: text(frame, "class"),
        customer: text(frame, "customer"),
        waited_ms: number(frame, "waited_ms"),
        returned: frame["returned"] == true,
        replies_left: frame["replies"]["left"].as_u64(),
    }
}

fn claim(frame: &Value) -> ClaimSeen {
    ClaimSeen {
        claim: text(frame, "claim"),
        contact: number(frame, "contact"),
        conversation: text(frame, "conversation"),
        wrap_up_until: frame["wrap_up_until"].as_u64(),
    }
}
