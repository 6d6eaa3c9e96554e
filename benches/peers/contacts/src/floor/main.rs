//! The floor for a whole contact: a server that exchanges Tidegate's frames with customers and agents, and does nothing else.
//!
//! It is ordinary code: axum, serde, a task and a channel for each socket, and one lock. Every command is appended to a file, and what
//! it causes is sent after an fdatasync that all waiting commands share. Frames that are ready together leave in one write.
//! Agents get offers in turn. There is no authentication, encryption, queue, history or recovery.
//!
//! `floor FILE` prints the address that it listens on.

use axum::extract::State;
use axum::extract::ws::{Message, WebSocket, WebSocketUpgrade};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::serve::ListenerExt as _;
use axum::{Json, Router};
use futures_util::SinkExt as _;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::{Value, json};
use std::collections::HashMap;
use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;
use tokio::sync::{Notify, mpsc};

/// The same allocator as a node's.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// The log is filled with zeroes first, as a node's segments are, and then written round and round.
const LOG_BYTES: usize = 64 << 20;
/// Frames that may wait for one socket.
const OUTBOX_FRAMES: usize = 4_096;
const TOKEN_BYTES: usize = 252;

type Outbox = mpsc::Sender<String>;

/// Any frame of a customer or an agent.
#[derive(Deserialize)]
struct Frame<'a> {
    r#type: &'a str,
    #[serde(default, alias = "client_msg_id", alias = "command_id")]
    id: &'a str,
    #[serde(default, alias = "offer")]
    claim: &'a str,
    #[serde(default)]
    text: String,
    session: Option<IgnoredAny>,
}

#[derive(Deserialize)]
struct NewSession {
    inbox: String,
}

struct Contact {
    customer: Outbox,
    agent: Outbox,
    /// The number of the last item.
    n: u32,
    /// Items that the agent gets on accepting.
    backlog: Option<Vec<String>>,
}

#[derive(Default)]
struct Hub {
    agents: Vec<Outbox>,
    contacts: HashMap<u64, Contact>,
    last_contact: u64,
    /// Commands that are not on the disk yet, and the frames that wait for them.
    log: Vec<u8>,
    held: Vec<(Outbox, String)>,
}

#[derive(Default)]
struct Server {
    hub: Mutex<Hub>,
    appended: Notify,
}

fn now_ms() -> u128 {
    UNIX_EPOCH.elapsed().expect("a clock").as_millis()
}

fn session(inbox: &str) -> Value {
    let id = format!("{:032x}", now_ms());
    json!({"token": format!("{inbox:0>TOKEN_BYTES$}"), "conversation": id, "visitor": id, "verified": false, "expires_in_s": 3_600})
}

impl Hub {
    fn item(&mut self, id: u64, fields: &str) {
        let Some(contact) = self.contacts.get_mut(&id) else { return };
        contact.n += 1;
        let rest = format!(r#""n":{},"at":{},{fields}}}"#, contact.n, now_ms());
        self.held.push((contact.customer.clone(), format!(r#"{{"type":"item",{rest}"#)));
        let for_agent = format!(r#"{{"type":"item","conversation":"{id:032x}",{rest}"#);
        match &mut contact.backlog {
            Some(backlog) => backlog.push(for_agent),
            None => self.held.push((contact.agent.clone(), for_agent)),
        }
    }

    /// `own` is the contact of a customer's socket.
    fn command(&mut self, frame: &Frame<'_>, from: &Outbox, own: &mut u64) {
        let is_customer = matches!(frame.r#type, "begin" | "message");
        if frame.r#type == "begin" {
            self.last_contact += 1;
            *own = self.last_contact;
        }
        let id = if is_customer { *own } else { u64::from_str_radix(frame.claim, 16).unwrap_or(0) };
        let key = if is_customer { "client_msg_id" } else { "command_id" };
        self.held.push((from.clone(), format!(r#"{{"type":"ack","{key}":"{}","outcome":"done","contact":{id},"n":0}}"#, frame.id)));
        match frame.r#type {
            "presence" => self.agents.push(from.clone()),
            "begin" => {
                let agent = (id as usize).checked_rem(self.agents.len()).map(|at| self.agents[at].clone());
                // Without agents, the customer waits for ever.
                let Some(agent) = agent else { return };
                let (now, deadline) = (now_ms(), now_ms() + 20_000);
                let offer = format!(
                    r#"{{"type":"offered","offer":"{id:x}","contact":{id},"conversation":"{id:032x}","queue":"shop","waiting_since":{now},"deadline":{deadline},"now":{now},"timeout_ms":20000,"waited_ms":0,"channel":"shop","class":"regular","skills":{{}},"returned":false}}"#
                );
                self.held.push((agent.clone(), offer));
                self.contacts.insert(id, Contact { customer: from.clone(), agent, n: 0, backlog: Some(Vec::new()) });
                self.item(id, &format!(r#""kind":"began","contact":{id}"#));
                self.item(id, r#""kind":"queued","queue":"shop""#);
            }
            "accept" => {
                let assigned = format!(r#"{{"type":"assigned","claim":"{id:x}","contact":{id},"conversation":"{id:032x}"}}"#);
                let backlog = self.contacts.get_mut(&id).and_then(|contact| contact.backlog.take()).unwrap_or_default();
                self.held.extend([assigned].into_iter().chain(backlog).map(|text| (from.clone(), text)));
                self.item(id, r#""kind":"assigned","seat":"1""#);
            }
            "message" => self.item(id, &format!(r#""kind":"customer","text":{}"#, json!(frame.text))),
            "send" => self.item(id, &format!(r#""kind":"agent","seat":"1","text":{}"#, json!(frame.text))),
            "end" => {
                self.item(id, r#""kind":"ended","exit":"served""#);
                self.held.push((from.clone(), format!(r#"{{"type":"released","claim":"{id:x}"}}"#)));
                self.contacts.remove(&id);
            }
            _ => {}
        }
    }
}

impl Server {
    async fn serve(&self, mut socket: WebSocket) -> Option<()> {
        let (outbox, mut outgoing) = mpsc::channel::<String>(OUTBOX_FRAMES);
        let (mut ready, mut contact) = (Vec::new(), 0);
        loop {
            tokio::select! {
                _ = outgoing.recv_many(&mut ready, 64) => {
                    for text in ready.drain(..) {
                        socket.feed(Message::text(text)).await.ok()?;
                    }
                    socket.flush().await.ok()?;
                }
                message = socket.recv() => {
                    let Message::Text(text) = message?.ok()? else { continue };
                    let frame: Frame<'_> = serde_json::from_str(&text).ok()?;
                    if matches!(frame.r#type, "hello" | "sign_in") {
                        if frame.session.is_some() {
                            socket.feed(Message::text(format!(r#"{{"type":"session",{}"#, &session("").to_string()[1..]))).await.ok()?;
                        }
                        socket.send(Message::text(format!(r#"{{"type":"welcome","n":0,"at":{}}}"#, now_ms()))).await.ok()?;
                        continue;
                    }
                    let mut hub = self.hub.lock().expect("a lock");
                    hub.log.extend_from_slice(text.as_bytes());
                    hub.command(&frame, &outbox, &mut contact);
                    self.appended.notify_one();
                }
            }
        }
    }

    /// Group commit: one write and one fdatasync for all that came during the last.
    async fn commit(self: Arc<Self>, file: Arc<File>) {
        let mut offset = 0;
        loop {
            self.appended.notified().await;
            let (log, held) = {
                let mut hub = self.hub.lock().expect("a lock");
                (std::mem::take(&mut hub.log), std::mem::take(&mut hub.held))
            };
            if log.is_empty() {
                continue;
            }
            let (file, at) = (Arc::clone(&file), offset as u64);
            offset = (offset + log.len()) % LOG_BYTES;
            let sync = tokio::task::spawn_blocking(move || file.write_all_at(&log, at).and_then(|()| file.sync_data()));
            sync.await.expect("no panic").expect("the log is written");
            for (outbox, text) in held {
                // The socket may have closed.
                let _ = outbox.send(text).await;
            }
        }
    }
}

#[tokio::main]
async fn main() -> std::io::Result<()> {
    let file = File::create(std::env::args().nth(1).expect("usage: floor FILE"))?;
    (0..LOG_BYTES as u64).step_by(4_096).try_for_each(|at| file.write_all_at(&[0; 4_096], at))?;
    file.sync_all()?;
    let server = Arc::new(Server::default());
    tokio::spawn(Arc::clone(&server).commit(Arc::new(file)));

    let socket = get(async |State(server): State<Arc<Server>>, upgrade: WebSocketUpgrade| {
        upgrade.read_buffer_size(1_024).on_upgrade(async move |socket| server.serve(socket).await.unwrap_or_default())
    });
    let routes = Router::new()
        .route("/v1/web/sessions", post(async |Json(new): Json<NewSession>| (StatusCode::CREATED, Json(session(&new.inbox)))))
        .route("/v1/web/ws", socket.clone())
        .route("/v1/desk/ws", socket)
        .with_state(server);
    let listener = tokio::net::TcpSocket::new_v4()?;
    listener.bind(([127, 0, 0, 1], 0).into())?;
    println!("{}", listener.local_addr()?);
    let listener = listener.listen(4_096)?.tap_io(|stream| stream.set_nodelay(true).expect("TCP"));
    let accepting = axum::serve(listener, routes.into_make_service()).into_future();
    // On a worker, so that a new connection does not cross threads.
    tokio::spawn(accepting).await?
}
