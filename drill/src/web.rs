//! A customer in web chat: a session, a WebSocket, perhaps a bot first, then an agent or giving up.

use crate::Channel;
use crate::api::{ATTEMPT_MAX, PAUSE, RETRY_MAX};
use crate::customer::{Attempt, Customer, FOLLOW_UPS, refusal};
use crate::ledger::{Entry, is_served};
use serde_json::{Value, json};
use tidegate_channels::client::http::exchange;
use tidegate_channels::client::{ClientError, WebClient, WebEvent};
use tokio::time::{Instant, sleep, timeout, timeout_at};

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

impl Customer {
    /// Whether the problem was dealt with.
    pub async fn chat(&self) -> bool {
        let session = self.deliver(true, |turn| self.open_session(turn)).await;
        let Some((conversation, token)) = session else {
            self.count(false);
            return false;
        };
        self.run.register(&conversation, Entry::new(Channel::Web));
        let begun = self.begin(&token).await;
        self.count(begun.is_ok());
        let ended = match begun {
            Ok(client) => self.converse(client, &conversation).await,
            Err(error) => Err(error),
        };
        ended.unwrap_or_else(|error| {
            self.run.error("web", error);
            self.run.note(&conversation, |entry| entry.is_in_doubt = true);
            false
        })
    }

    async fn open_session(&self, turn: usize) -> Attempt<(String, String)> {
        let body = json!({ "inbox": self.run.target.site.account(Channel::Web, self.demand).name }).to_string();
        let (base, headers) = (&self.run.target.node(turn).base, [("content-type", "application/json")]);
        let Ok((head, body)) = exchange(base, "POST", "/v1/web/sessions", &headers, body.into()).await else {
            return Attempt::Lost;
        };
        let session: Value = serde_json::from_slice(&body).unwrap_or_default();
        match session["conversation"].as_str().zip(session["token"].as_str()) {
            Some((conversation, token)) => Attempt::Taken((conversation.to_owned(), token.to_owned())),
            None => refusal(head.status, &head.headers),
        }
    }

    fn request(&self, kind: &str) -> Value {
        let mut frame = json!({ "type": kind, "skills": self.kind().needs });
        self.kind().class.iter().for_each(|class| frame["class"] = json!(class));
        frame
    }

    async fn begin(&self, token: &str) -> Result<WebClient, String> {
        let connect = |turn| async move {
            match WebClient::among(&self.run.target.bases(turn), token, 0).await {
                Ok(client) => Attempt::Taken(client),
                Err(error @ ClientError::Refused { status: ..500, .. }) => Attempt::Failed(error.to_string()),
                Err(_) => Attempt::Lost,
            }
        };
        let mut client = self.deliver(false, connect).await.ok_or("no WebSocket")?;
        let mut frame = self.request("begin");
        frame["with"] = json!(if self.visit.ai.is_some() { "bot" } else { "queue" });
        self.submit(&mut client, frame).await?.map_err(|error| error.to_string())?;
        Ok(client)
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
            self.run.meter.lock().load.unanswered += 1;
            sleep(PAUSE).await;
        }
        Err("no acknowledgement".to_owned())
    }

    async fn write(&self, client: &mut WebClient, conversation: &str, text: &str) -> Result<(), String> {
        self.submit(client, json!({ "type": "message", "text": text })).await?.map_err(|error| error.to_string())?;
        self.run.note(conversation, |entry| entry.messages += 1);
        Ok(())
    }

    async fn converse(&self, mut client: WebClient, conversation: &str) -> Result<bool, String> {
        self.run.note(conversation, |entry| entry.contacts = 1);
        let (brief, is_contained) = (self.visit.brief, self.visit.is_contained());
        let (mut at, mut next) = match self.visit.ai {
            Some((lasts, _)) => (self.due + lasts, if is_contained { Next::Leave } else { Next::AskForAgent }),
            None => (self.gives_up(self.due), Next::Leave),
        };
        loop {
            match timeout_at(at, client.next_event()).await {
                Ok(Ok(WebEvent::Item(item))) if item.kind == "ended" => {
                    let was_served = is_served(&item.exit) || is_contained;
                    self.run.note(conversation, |entry| entry.exits.push(item.exit));
                    drop(timeout(ATTEMPT_MAX, client.close()).await);
                    return Ok(was_served);
                }
                Ok(Ok(WebEvent::Item(item))) if item.kind == "assigned" && matches!(next, Next::Leave | Next::AskForAgent) => {
                    (at, next) = (Instant::now(), Next::Write(0));
                }
                Ok(Ok(_)) => {}
                Ok(Err(_)) => {
                    client.cut();
                    sleep(PAUSE).await;
                }
                // A rejection of the first two means that the contact has moved on, which the next items show.
                Err(_) => match next {
                    Next::AskForAgent => {
                        drop(self.submit(&mut client, self.request("request_agent")).await?);
                        (at, next) = (self.gives_up(at), Next::Leave);
                    }
                    Next::Leave => {
                        drop(self.submit(&mut client, json!({ "type": "leave" })).await?);
                        (at, next) = (Instant::now() + RETRY_MAX, Next::Despair);
                    }
                    Next::Write(number) => {
                        let text = number.checked_sub(1).map_or_else(|| brief.word(), |at| FOLLOW_UPS[at].to_owned());
                        drop(client.typing().await);
                        self.write(&mut client, conversation, &text).await?;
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
