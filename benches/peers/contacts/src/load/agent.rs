//! An agent who accepts every offer, answers every message at once, and ends a contact after the third answer.

use crate::wire::{Connection, Result, field};
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;
use std::sync::Mutex;
use std::time::Duration;
use tokio::time::{Instant, sleep};

pub(crate) const ANSWERS: u32 = 3;

/// What agents met.
#[derive(Default)]
pub(crate) struct Actions {
    /// From each command to its acknowledgement.
    pub(crate) took: Vec<Duration>,
    pub(crate) failures: Vec<String>,
}

struct Chat {
    claim: String,
    contact: String,
    /// False while the items of a returning visitor's earlier contacts come.
    is_current: bool,
    answers: u32,
}

/// A command that waits for its acknowledgement.
struct Sent {
    id: String,
    frame: String,
    at: Instant,
}

pub(crate) async fn sign_in(address: SocketAddr, token: &str) -> Result<Connection> {
    let mut desk = Connection::open(address).await?;
    let status = desk.upgrade("/v1/desk/ws").await?.status;
    if status != 101 {
        return Err(format!("the desk's socket: status {status}"));
    }
    desk.send(&format!(r#"{{"type":"sign_in","token":"{token}"}}"#)).await?;
    desk.send(r#"{"type":"presence","state":"ready","command_id":"ready"}"#).await?;
    loop {
        let frame = desk.receive().await?;
        match field(&frame, "type") {
            "ack" => return Ok(desk),
            "error" | "busy" => return Err(frame),
            _ => {}
        }
    }
}

/// Works until the desk fails. Like a person, it gives one command at a time.
pub(crate) async fn work(mut desk: Connection, actions: &Mutex<Actions>) -> Result<()> {
    let (mut chats, mut commands) = (HashMap::<String, Chat>::new(), VecDeque::<String>::new());
    let (mut sent, mut count) = (None::<Sent>, 0);
    let fail = |what: String| actions.lock().expect("a lock").failures.push(what);
    loop {
        let frame = desk.receive().await?;
        let of = |name| field(&frame, name);
        match of("type") {
            "offered" => commands.push_back(format!(r#""type":"accept","offer":"{}""#, of("offer"))),
            "assigned" => {
                let chat = Chat { claim: of("claim").into(), contact: of("contact").into(), is_current: false, answers: 0 };
                chats.insert(of("conversation").into(), chat);
            }
            "item" => match (of("kind"), chats.get_mut(of("conversation"))) {
                ("began", Some(chat)) => chat.is_current = chat.contact == of("contact"),
                ("customer", Some(chat)) if chat.is_current => {
                    commands.push_back(format!(r#""type":"send","claim":"{}","text":"It arrives tomorrow.""#, chat.claim));
                    chat.answers += 1;
                    if chat.answers == ANSWERS {
                        commands.push_back(format!(r#""type":"end","claim":"{}""#, chat.claim));
                        chats.remove(of("conversation"));
                    }
                }
                _ => {}
            },
            "ack" => {
                if let Some(sent) = sent.take_if(|sent| sent.id == of("command_id")) {
                    actions.lock().expect("a lock").took.push(sent.at.elapsed());
                }
            }
            "busy" => {
                sleep(Duration::from_millis(of("retry_after_ms").parse().unwrap_or(0))).await;
                desk.send(&sent.as_ref().ok_or("busy without a command")?.frame).await?;
            }
            "error" => {
                fail(format!("error: {}", of("title")));
                sent = None;
            }
            "rescinded" => fail(format!("an offer was rescinded: {}", of("why"))),
            _ => {}
        }
        if sent.is_none()
            && let Some(command) = commands.pop_front()
        {
            count += 1;
            let (frame, at) = (format!(r#"{{{command},"command_id":"{count}"}}"#), Instant::now());
            desk.send(&frame).await?;
            sent = Some(Sent { id: count.to_string(), frame, at });
        }
    }
}
