//! Customers who come again and again, and agents who take whomever they are offered; more customers than there are places.
//!
//! All of them know every node, go on to the next when theirs closes the connection, and repeat what was not answered under its id. Each
//! writes down what he was told, and [`People::end`] gives that to the checker.

use super::Rig;
use super::checker::{self, History, Line};
use crate::serve::talk::{page_items, soon};
use crate::support::node::PATIENCE;
use std::collections::BTreeSet;
use std::time::Duration;
use tidegate_channels::client::auto::{self, AutoAnswer, Handling};
use tidegate_channels::client::{Begin, ClaimSeen, DeskClient, ItemSeen, OfferSeen, WebClient, WebEvent};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

const CUSTOMERS: usize = 12;
/// Of each agent of the example's configuration.
const UNITS: i32 = 3;

/// See the module head.
pub struct People {
    /// Contacts that were served, by customer.
    served: watch::Sender<[usize; CUSTOMERS]>,
    phase: watch::Sender<Phase>,
    customers: Vec<JoinHandle<(WebClient, History)>>,
    agents: Vec<JoinHandle<Agent>>,
}

#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Open,
    LastContacts,
    Closed,
}

struct Agent {
    seat: String,
    claims: BTreeSet<(u64, String)>,
}

/// The customer ends each contact.
const PATIENT: Handling =
    Handling { accept: true, ring: Duration::ZERO, talk: Duration::from_secs(3_600), wrap_up: Duration::ZERO };

impl AutoAnswer for Agent {
    fn offered(&mut self, _: &OfferSeen) -> Handling {
        PATIENT
    }

    fn found(&mut self, _: &ClaimSeen) -> Handling {
        PATIENT
    }

    fn assigned(&mut self, claim: &ClaimSeen) {
        self.claims.insert((claim.contact, self.seat.clone()));
    }
}

impl Rig {
    /// A new customer's page that begins at a node and knows the others.
    pub(super) async fn page(&self, at: usize) -> WebClient {
        let session = self.stand.node(at % 3).customer().await;
        soon("a page", WebClient::among(&self.bases(at), session.token(), 0)).await
    }

    /// The same for the desk of an agent of the configuration, ready.
    pub(super) async fn desk(&self, agent: usize, at: usize) -> DeskClient {
        let token = self.stand.node(at).line["agents"][agent]["token"].as_str().expect("a token");
        let mut desk = soon("a desk", DeskClient::among(&self.bases(at), token)).await;
        soon("ready", desk.ready()).await;
        desk
    }
}

impl People {
    /// As many at each node.
    pub async fn begin(rig: &Rig) -> Self {
        let (served, phase) = (watch::Sender::new([0; CUSTOMERS]), watch::Sender::new(Phase::Open));
        let (mut customers, mut agents) = (Vec::new(), Vec::new());
        for at in 0..3 {
            let (mut desk, mut phase) = (rig.desk(at, at).await, phase.subscribe());
            agents.push(tokio::spawn(async move {
                let mut agent = Agent { seat: desk.session().seat.clone(), claims: BTreeSet::new() };
                let closed = async { drop(phase.wait_for(|phase| *phase == Phase::Closed).await) };
                auto::serve(&mut desk, &mut agent, closed).await.expect("a desk finds a node");
                agent
            }));
        }
        for who in 0..CUSTOMERS {
            let (mut page, phase, served) = (rig.page(who).await, phase.subscribe(), served.clone());
            customers.push(tokio::spawn(async move {
                let mut history = History::default();
                while *phase.borrow() == Phase::Open {
                    visit(&mut page, if who < 4 { "sales" } else { "support" }, &mut history).await;
                    served.send_modify(|served| served[who] += 1);
                }
                (page, history)
            }));
        }
        Self { served, phase, customers, agents }
    }

    /// Waits until every customer has had a whole contact from now on, at whichever node he was.
    pub async fn all_are_served(&self) {
        let (before, mut served) = (*self.served.borrow(), self.served.subscribe());
        let all = served.wait_for(|now| now.iter().zip(before).all(|(now, before)| *now >= before + 2));
        assert!(timeout(PATIENCE, all).await.is_ok(), "some are not served: {before:?}, then {:?}", self.served);
    }

    /// Everybody finishes, and the histories are checked. All nodes must serve.
    pub async fn end(self, rig: &Rig) {
        self.phase.send_replace(Phase::LastContacts);
        let (mut histories, mut claims) = (Vec::new(), BTreeSet::new());
        for customer in self.customers {
            let (page, mut history) = customer.await.expect("he is served to the end");
            rig.converged();
            for base in rig.bases(0) {
                let mut again = soon("a page", WebClient::connect(&base, page.token(), 0)).await;
                history.told.push(page_items(&mut again, history.shown.len() as u32).await.into_iter().map(line).collect());
            }
            histories.push(history);
        }
        self.phase.send_replace(Phase::Closed);
        for agent in self.agents {
            claims.extend(agent.await.expect("he works to the end").claims);
        }
        assert_eq!(checker::faults(&histories, &claims, UNITS), [""; 0]);
        let messages: usize = histories.iter().map(|history| history.acknowledged.len()).sum();
        println!("{} contacts, {messages} acknowledged messages: no fault", self.served.borrow().iter().sum::<usize>());
    }
}

/// One contact: a message while he waits, one to the agent, and he leaves.
async fn visit(page: &mut WebClient, queue: &str, history: &mut History) {
    soon("begin", page.begin(&Begin { queue: Some(queue.into()), ..Begin::default() })).await;
    write(page, history).await;
    read(page, "assigned", history).await;
    write(page, history).await;
    soon("leave", page.leave()).await;
    read(page, "ended", history).await;
}

async fn write(page: &mut WebClient, history: &mut History) {
    // Paces: typing; a page may send twenty frames a second.
    sleep(Duration::from_millis(120)).await;
    let text = format!("message {}", history.acknowledged.len());
    history.acknowledged.push((soon("a message", page.send_text(&text)).await.n, text));
}

async fn read(page: &mut WebClient, until: &str, history: &mut History) {
    while history.shown.last().is_none_or(|last| last.kind != until) {
        if let WebEvent::Item(item) = soon(until, page.next_event()).await {
            history.shown.push(line(item));
        }
    }
}

fn line(item: ItemSeen) -> Line {
    Line { kind: item.kind, text: item.text, seat: item.seat, contact: item.contact, at_ms: item.at }
}
