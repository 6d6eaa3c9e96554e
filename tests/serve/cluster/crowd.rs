//! Many customers at all nodes at once, while leaders are killed and come back.
//!
//! Each writes one message after the other and gives none up: where its node has gone it connects to the next one, and sends the same message
//! again under the same id. In the end each has what it was told in its transcript, once and in order, at every node.

use super::stand::Stand;
use crate::serve::talk::{page_items, soon, told};
use crate::support::node::{Node, PATIENCE};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;
use tidegate_channels::client::{Begin, ClientError, WebClient};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

const CUSTOMERS: usize = 24;

/// Kills, by default and nightly.
fn rounds() -> u32 {
    if std::env::var("TIDEGATE_NIGHTLY").is_ok_and(|on| on == "1") { 20 } else { 2 }
}

/// Sends until it is answered, wherever that is. How often it had to move.
async fn insist(page: &mut WebClient, bases: &[String; 3], text: &str) -> (u32, usize) {
    let (id, frame) = (page.fresh_id(), json!({"type": "message", "text": text}));
    let mut moves = 0;
    loop {
        match timeout(Duration::from_secs(10), page.submit(frame.clone(), &id)).await {
            Ok(Ok(ack)) => return (ack.n, moves),
            // Paces: as it was asked to.
            Ok(Err(ClientError::Busy { retry_after })) => sleep(retry_after).await,
            Ok(Err(_)) | Err(_) => {
                moves += 1;
                page.move_to(&bases[moves % 3]);
                while !matches!(timeout(Duration::from_secs(5), page.resume()).await, Ok(Ok(()))) {
                    sleep(Duration::from_millis(20)).await;
                    moves += 1;
                    page.move_to(&bases[moves % 3]);
                }
            }
        }
    }
}

/// Customers who write until they are told to end.
pub struct Crowd {
    over: Arc<AtomicBool>,
    /// Messages that were acknowledged.
    said: Arc<AtomicUsize>,
    customers: Vec<JoinHandle<Customer>>,
}

/// His page, what was acknowledged, how often he had to move.
type Customer = (WebClient, Vec<(u32, String)>, usize);

impl Crowd {
    /// As many at each node.
    pub async fn begin(stand: &Stand) -> Self {
        Self::at([0, 1, 2].map(|at| stand.node(at)), "shop").await
    }

    /// The same at any three nodes, for any inbox.
    pub async fn at(nodes: [&Node; 3], inbox: &str) -> Self {
        let bases = Arc::new(nodes.map(Node::base));
        let (over, said) = (Arc::new(AtomicBool::new(false)), Arc::new(AtomicUsize::new(0)));
        let mut customers = Vec::new();
        for who in 0..CUSTOMERS {
            let mut page = nodes[who % 3].customer_of(inbox).await;
            soon("begin", page.begin(&Begin::default())).await;
            let (bases, over, said) = (Arc::clone(&bases), Arc::clone(&over), Arc::clone(&said));
            customers.push(tokio::spawn(async move {
                let (mut acknowledged, mut moves) = (Vec::new(), 0);
                while !over.load(Ordering::Acquire) {
                    let text = format!("{who} says {}", acknowledged.len());
                    let (n, moved) = insist(&mut page, &bases, &text).await;
                    acknowledged.push((n, text));
                    said.fetch_add(1, Ordering::AcqRel);
                    moves += moved;
                }
                (page, acknowledged, moves)
            }));
        }
        Self { over, said, customers }
    }

    /// Waits until some hundred messages more are acknowledged.
    pub async fn speaks(&self) {
        let wanted = self.said.load(Ordering::Acquire) + 100;
        let spoken = async {
            while self.said.load(Ordering::Acquire) < wanted {
                sleep(Duration::from_millis(5)).await;
            }
        };
        timeout(PATIENCE, spoken).await.expect("the crowd falls silent");
    }

    /// Ends it: every message that was acknowledged is there once and in order. How many there are, and how often customers moved.
    pub async fn ends(self, stand: &Stand) -> (usize, usize) {
        self.ends_at([0, 1, 2].map(|at| stand.node(at))).await
    }

    /// The same, reading at any three nodes.
    pub async fn ends_at(self, nodes: [&Node; 3]) -> (usize, usize) {
        self.over.store(true, Ordering::Release);
        let (mut messages, mut moved) = (0, 0);
        for one in self.customers {
            let (page, acknowledged, moves) = one.await.expect("it ends");
            (messages, moved) = (messages + acknowledged.len(), moved + moves);
            let last = acknowledged.last().expect("it spoke").0;
            let mut again = WebClient::connect(&nodes[messages % 3].base(), page.token(), 0).await.expect("a page");
            let items = page_items(&mut again, last).await;
            let said: Vec<_> =
                told(&items).into_iter().filter(|(_, kind, _)| *kind == "customer").map(|(n, _, text)| (n, text)).collect();
            let expected: Vec<_> = acknowledged.iter().map(|(n, text)| (*n, text.as_str())).collect();
            assert_eq!(said, expected);
        }
        (messages, moved)
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crowd_loses_nothing_while_leaders_die_and_come_back() {
    let mut stand = Stand::new();
    stand.leader();
    let crowd = Crowd::begin(&stand).await;
    for _ in 0..rounds() {
        let leader = tokio::task::block_in_place(|| stand.leader());
        stand.kill(leader);
        tokio::task::block_in_place(|| {
            stand.leader();
            stand.restart(leader);
            stand.until(leader, "the killed node to serve", |status| status["ready"] == true);
        });
    }
    let (messages, moved) = crowd.ends(&stand).await;
    println!("{messages} messages of {CUSTOMERS} customers over {} kills; they moved {moved} times", rounds());
    assert!(moved > 0, "somebody stood at a node that was killed");
}
