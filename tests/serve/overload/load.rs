//! A load generator. A contact is a session on a new connection, a WebSocket, three messages each way and the end.

use crate::support::node::PATIENCE;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tidegate_channels::client::{Begin, ClientError, DeskClient, DeskEvent, WebClient};
use tidegate_harness::http::Request;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// What customers met.
#[derive(Debug, Default)]
pub struct Tally {
    pub served: u64,
    pub refused: u64,
    pub failures: Vec<String>,
}

impl Tally {
    fn count(&mut self, result: Result<bool, String>) {
        match result {
            Ok(true) => self.served += 1,
            Ok(false) => self.refused += 1,
            Err(failure) => self.failures.push(failure),
        }
    }
}

/// A session's token, or `None` for a refusal. It is written out because the generator must be cheaper than the node.
pub async fn session(base: &str, inbox: &str) -> Result<Option<String>, String> {
    let body = format!(r#"{{"inbox":"{inbox}"}}"#);
    let request = Request::new("a", "POST", "/v1/web/sessions").close().body(body).to_bytes();
    let mut answer = String::with_capacity(1_024);
    let exchange = async {
        let mut stream = TcpStream::connect(base.trim_start_matches("http://")).await?;
        stream.write_all(&request).await?;
        stream.read_to_string(&mut answer).await
    };
    exchange.await.map_err(|error| format!("a session: {error}"))?;
    match (answer.get(9..12), answer.split_once(r#""token":""#)) {
        (Some("201"), Some((_, rest))) => Ok(rest.split('"').next().map(str::to_owned)),
        (Some("429" | "503"), _) if answer.contains("retry-after: ") => Ok(None),
        _ => Err(answer),
    }
}

/// True if the customer was served, false if refused.
async fn contact(base: String, inbox: &'static str) -> Result<bool, String> {
    let talk = async |token: String| {
        let mut page = WebClient::connect(&base, &token, 0).await?;
        page.begin(&Begin::default()).await?;
        for _ in 0..3 {
            page.send_text("Where is my parcel?").await?;
            page.wait_for("agent").await?;
        }
        page.wait_ended().await
    };
    let whole = async {
        let Some(token) = session(&base, inbox).await? else { return Ok(false) };
        let exit = talk(token).await.map_err(|error| error.to_string())?.exit;
        if exit == "served" { Ok(true) } else { Err(exit) }
    };
    timeout(PATIENCE, whole).await.map_err(|_| "no end".to_owned())?
}

/// Customers come at a fixed rate, whatever becomes of them. Returns when the last has gone.
pub async fn open_loop(bases: &[String], inbox: &'static str, per_second: f64, time: Duration) -> Tally {
    let (began, mut tally, mut customers) = (Instant::now(), Tally::default(), JoinSet::new());
    for (number, base) in (0..(per_second * time.as_secs_f64()) as u32).zip(bases.iter().cycle()) {
        sleep_until(began + Duration::from_secs_f64(f64::from(number) / per_second)).await;
        customers.spawn(contact(base.clone(), inbox));
        while let Some(result) = customers.try_join_next() {
            tally.count(result.expect("no panic"));
        }
    }
    customers.join_all().await.into_iter().for_each(|result| tally.count(result));
    tally
}

/// Keeps 48 customers going, which saturates a node without a growing queue.
pub async fn closed_loop(bases: &[String], time: Duration) -> Tally {
    let (until, mut tally, mut customers) = (Instant::now() + time, Tally::default(), JoinSet::new());
    for base in bases.iter().cycle().take_while(|_| Instant::now() < until) {
        if customers.len() == 48 {
            tally.count(customers.join_next().await.expect("a customer").expect("no panic"));
        }
        let customer = contact(base.clone(), "shop");
        customers.spawn(async move {
            let result = customer.await;
            if result == Ok(false) {
                // Paces: a loop that retried at once would spend the node's capacity on refusals.
                sleep(Duration::from_millis(100)).await;
            }
            result
        });
    }
    customers.join_all().await.into_iter().for_each(|result| tally.count(result));
    tally
}

/// What agents met.
#[derive(Default)]
pub struct Actions {
    /// From each action to its acknowledgement.
    pub took: Vec<Duration>,
    pub failures: Vec<String>,
}

/// Accepts every offer, answers every message, and ends a contact after its third answer.
pub async fn agent(mut desk: DeskClient, actions: Arc<Mutex<Actions>>) {
    let mut claims: BTreeMap<String, (String, u32)> = BTreeMap::new();
    let note = |began: Instant| actions.lock().expect("a lock").took.push(began.elapsed());
    let mut step = async || {
        let (event, began) = (desk.next_event().await?, Instant::now());
        match event {
            DeskEvent::Offered(offer) => desk.accept(&offer.offer).await.map(|_| note(began))?,
            DeskEvent::Assigned(claim) => drop(claims.insert(claim.conversation, (claim.claim, 0))),
            DeskEvent::Item(item) if item.kind == "customer" => {
                let (claim, answers) = claims.remove(&item.conversation).expect("a claim");
                desk.send_text(&claim, "It arrives tomorrow.").await.map(|_| note(began))?;
                if answers == 2 {
                    let began = Instant::now();
                    desk.end(&claim).await.map(|_| note(began))?;
                } else {
                    claims.insert(item.conversation, (claim, answers + 1));
                }
            }
            DeskEvent::Rescinded { why, .. } => {
                return Err(ClientError::Protocol { what: format!("an offer was rescinded: {why}") });
            }
            _ => {}
        }
        Ok(())
    };
    let error: ClientError = loop {
        if let Err(error) = step().await {
            break error;
        }
    };
    actions.lock().expect("a lock").failures.push(error.to_string());
}
