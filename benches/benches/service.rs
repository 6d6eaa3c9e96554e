//! CPU for each served contact over the wire: a node beside a thin server with Redis or PostgreSQL behind it.
//!
//! The same story on both sides: a customer begins over a WebSocket, an agent is offered it, accepts and ends. Forty customers at a time, who
//! come [`VISITS`] times each and were connected before, and twenty agents; what is counted is the processor time of the servers and of the
//! stores behind them, not the clients'. A node sends the agent the whole conversation each time, so that a customer who comes back for ever
//! (`SERVICE_VISITS`) measures little else.
//! `benches/peers/run-service` starts and stops the servers and says which durability each line has.

use futures_util::{SinkExt as _, StreamExt as _};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tidegate_benches::{load, process_cpu_ns, variable};
use tidegate_channels::client::{Ack, Begin, ClientError, DeskClient, DeskEvent, NewVisitor, WebClient, open_session};
use tokio::net::TcpStream;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::{MaybeTlsStream, WebSocketStream, connect_async_with_config};

const CUSTOMERS: u64 = 40;
const AGENTS: u64 = 20;
/// Contacts of one customer.
const VISITS: u64 = 5;
/// From one contact to the next, for every server alike: CPU a contact falls as more come together, and a node's desks take no more than 1,000 a
/// second.
const APART: Duration = Duration::from_micros(1_250);

/// A new customer's page.
async fn our_page(base: &str) -> WebClient {
    let new = NewVisitor { inbox: "shop".into(), ..NewVisitor::default() };
    let session = loop {
        match open_session(base, &new).await {
            Err(ClientError::Busy { retry_after }) => tokio::time::sleep(retry_after).await,
            session => break session.expect("a session"),
        }
    };
    WebClient::connect(base, &session.token, 0).await.expect("a page")
}

/// One contact after the other: `begin`, then whatever comes until it has ended.
async fn our_customer(page: &mut WebClient) {
    page.begin(&Begin::default()).await.expect("begun");
    page.wait_for("ended").await.expect("ended");
}

/// Whether a desk was faster than a person may be (50 frames a second) and has waited as it was told: then it asks again.
async fn rests(answer: Result<Ack, ClientError>) -> bool {
    let Err(ClientError::Busy { retry_after }) = answer else {
        answer.expect("taken");
        return false;
    };
    tokio::time::sleep(retry_after).await;
    true
}

async fn our_agent(base: String, token: String, served: Arc<AtomicU64>, all: u64) {
    let mut desk = DeskClient::sign_in(&base, &token).await.expect("signed in");
    desk.ready().await.expect("ready");
    while served.load(Ordering::Relaxed) < all {
        match desk.next_event().await.expect("an event") {
            DeskEvent::Offered(offer) => while rests(desk.accept(&offer.offer).await).await {},
            DeskEvent::Assigned(claim) => {
                while rests(desk.end(&claim.claim).await).await {}
                served.fetch_add(1, Ordering::Relaxed);
            }
            _ => {}
        }
    }
}

/// A connection to the thin server.
struct Thin(WebSocketStream<MaybeTlsStream<TcpStream>>);

impl Thin {
    async fn connect(address: &str) -> Self {
        Self(connect_async_with_config(format!("ws://{address}/"), None, true).await.expect("connected").0)
    }

    async fn send(&mut self, frame: Value) {
        self.0.send(Message::text(frame.to_string())).await.expect("sent");
    }

    async fn next(&mut self) -> Value {
        loop {
            if let Message::Text(text) = self.0.next().await.expect("a frame").expect("a whole one") {
                return serde_json::from_str(&text).expect("JSON");
            }
        }
    }
}

async fn thin_customer(wire: &mut Thin, contact: u64) {
    wire.send(json!({"type": "begin", "id": contact, "contact": contact})).await;
    while wire.next().await["type"] != "ended" {}
}

/// A customer who is connected.
enum Customer {
    Ours(Box<WebClient>),
    Thin(Box<Thin>, u64),
}

impl Customer {
    async fn contact(&mut self) {
        match self {
            Self::Ours(page) => our_customer(page).await,
            Self::Thin(wire, contact) => thin_customer(wire, *contact).await,
        }
    }
}

async fn thin_agent(base: String, agent: u64, served: Arc<AtomicU64>, all: u64) {
    let mut wire = Thin::connect(&base).await;
    wire.send(json!({"type": "ready", "id": 0, "agent": agent})).await;
    while served.load(Ordering::Relaxed) < all {
        let frame = wire.next().await;
        if frame["type"] != "offered" {
            continue;
        }
        for act in ["accept", "end"] {
            wire.send(json!({"type": act, "id": act, "agent": agent, "contact": frame["contact"]})).await;
        }
        served.fetch_add(1, Ordering::Relaxed);
    }
}

#[tokio::main]
async fn main() {
    let name = std::env::var("SERVICE_NAME").unwrap_or_else(|_| "tidegate".into());
    let Ok(base) = std::env::var("SERVICE_URL") else {
        return println!("service: SKIPPED: benches/peers/run-service starts the servers and names them in SERVICE_URL");
    };
    let pids: Vec<u32> = std::env::var("SERVICE_PIDS").unwrap_or_default().split(' ').filter_map(|pid| pid.parse().ok()).collect();
    let tokens: Vec<String> = std::env::var("SERVICE_TOKENS").unwrap_or_default().split(' ').map(str::to_owned).collect();
    let (rounds, visits) = (variable("SERVICE_ROUNDS", 50), variable("SERVICE_VISITS", VISITS));
    let (served, all) = (Arc::new(AtomicU64::new(0)), CUSTOMERS * rounds);
    let cpu = || pids.iter().map(|pid| process_cpu_ns(*pid)).sum::<u64>();
    let mut agents = Vec::new();
    for agent in 0..AGENTS {
        agents.push(match tokens.get(agent as usize).filter(|token| !token.is_empty()) {
            Some(token) => tokio::spawn(our_agent(base.clone(), token.clone(), served.clone(), all)),
            None => tokio::spawn(thin_agent(base.clone(), agent, served.clone(), all)),
        });
    }
    let mut lanes = Vec::new();
    for lane in 0..CUSTOMERS {
        let mut customers = Vec::new();
        for customer in 0..rounds.div_ceil(visits) {
            customers.push(match tokens[0].is_empty() {
                false => Customer::Ours(Box::new(our_page(&base).await)),
                true => Customer::Thin(Box::new(Thin::connect(&base).await), customer * CUSTOMERS + lane),
            });
        }
        lanes.push(customers);
    }
    let (before, wall) = (cpu(), std::time::Instant::now());
    let mut customers = Vec::new();
    for (at, mut lane) in (0..).zip(lanes) {
        customers.push(tokio::spawn(async move {
            for contact in 0..rounds {
                tokio::time::sleep_until((wall + APART * (contact * CUSTOMERS + at) as u32).into()).await;
                lane[(contact / visits) as usize].contact().await;
            }
        }));
    }
    for customer in customers {
        customer.await.expect("a customer");
    }
    let (cpu, wall) = (cpu() - before, wall.elapsed().as_secs_f64());
    agents.iter().for_each(tokio::task::JoinHandle::abort);
    println!(
        "{name:<56} {:>8.1} us CPU a served contact  {:>7.0} contacts/s by the wall  (n {all}, load {})",
        cpu as f64 / all as f64 / 1e3,
        all as f64 / wall,
        load()
    );
}
