//! A load generator for whole contacts. `load ADDRESS...` spreads its customers and agents over those servers.
//!
//! It reads a [`Command`] from each line of standard input, and answers each with a line of JSON, so that its caller can measure the
//! servers in between. Agents, open pages and returning visitors stay from one command to the next. Customers go to the inbox `shop`;
//! those of a quiet tenant go to `quiet`.

mod agent;
mod customer;
mod wire;

use agent::Actions;
use customer::{Customer, Gate, Inbox, Pattern};
use serde::Deserialize;
use serde_json::{Value, json};
use std::cell::Cell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::runtime::{Builder, Handle};
use tokio::sync::{Semaphore, watch};
use tokio::task::{JoinSet, LocalSet, spawn_blocking};
use tokio::time::{Instant, sleep, sleep_until, timeout_at};
use wire::Result;

/// A customer who starts later than this has the widget's files in the browser's cache. Behind nginx they hardly reach a node, but
/// they take most of the load's core.
const BEHIND: Duration = Duration::from_millis(20);
/// A customer who starts later than this is not offered: the generator is the limit.
const LATE: Duration = Duration::from_millis(100);
/// Likewise beyond so many customers at once, with two connections each.
const CUSTOMERS_MAX: usize = 8_000;
/// For the last customers to finish.
const PATIENCE: Duration = Duration::from_secs(60);
const OPENING_AT_ONCE: u32 = 32;

#[derive(Deserialize)]
struct Command {
    #[serde(flatten)]
    action: Action,
    #[serde(flatten)]
    pattern: Pattern,
    /// The quiet tenant's customers a second, during `arrive` and `rush`.
    #[serde(default)]
    quiet_rate: f64,
}

#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "snake_case")]
enum Action {
    /// Agents sign in and work from then on.
    Agents { tokens: Vec<String> },
    /// Open loop: so many customers a second, whatever becomes of them.
    Arrive { rate: f64, seconds: f64 },
    /// Closed loop: so many customers at a time.
    Saturate { customers: usize, seconds: f64 },
    /// Pages open and stay. They begin their contacts at once, or else in the next `rush`.
    Open { pages: u32, begin: bool },
    /// All open pages begin at once. Ends when the last is served, or after that time.
    Rush { seconds: f64 },
    /// Nothing new happens.
    Hold { seconds: f64 },
}

struct Load {
    addresses: Vec<SocketAddr>,
    turn: Cell<usize>,
    shop: Rc<Inbox>,
    quiet: Rc<Inbox>,
    /// Agents have a thread of their own, so that their latency does not include the customers' backlog here.
    desks: Handle,
    actions: Arc<Mutex<Actions>>,
    rush: watch::Sender<()>,
}

fn after(seconds: f64) -> Instant {
    Instant::now() + Duration::from_secs_f64(seconds)
}

/// Waits for all customers, and counts those who are still there at the deadline as failures.
async fn finish(inbox: &Inbox, customers: &mut JoinSet<bool>, deadline: Instant) {
    while let Ok(Some(result)) = timeout_at(deadline, customers.join_next()).await {
        result.expect("no panic");
    }
    if !customers.is_empty() {
        inbox.tally.borrow_mut().fail("no end".into(), customers.len() as u64);
        customers.shutdown().await;
    }
}

impl Load {
    fn address(&self) -> SocketAddr {
        self.addresses[self.turn.replace(self.turn.get() + 1) % self.addresses.len()]
    }

    async fn sign_in(&self, token: String) -> Result<()> {
        let address = self.address();
        let desk = self.desks.spawn(async move { agent::sign_in(address, &token).await }).await.expect("no panic")?;
        let actions = Arc::clone(&self.actions);
        self.desks.spawn(async move {
            let failure = agent::work(desk, &actions).await.err();
            actions.lock().expect("a lock").failures.extend(failure);
        });
        Ok(())
    }

    /// Returns how many were served by the time that arrivals stopped.
    async fn arrive(&self, inbox: &Rc<Inbox>, pattern: Pattern, rate: f64, is_over: impl Fn(Instant) -> bool) -> u64 {
        let (began, mut customers) = (Instant::now(), JoinSet::new());
        let times = (0..).take_while(|_| rate > 0.0).map(|number| began + Duration::from_secs_f64(f64::from(number) / rate));
        for due in times.take_while(|due| !is_over(*due)) {
            if due > Instant::now() {
                sleep_until(due).await;
            }
            while let Some(result) = customers.try_join_next() {
                result.expect("no panic");
            }
            let (inbox, address, is_full) = (Rc::clone(inbox), self.address(), customers.len() >= CUSTOMERS_MAX);
            customers.spawn_local(async move {
                if is_full || due.elapsed() > LATE {
                    inbox.tally.borrow_mut().not_offered += 1;
                    return false;
                }
                let mut customer = Customer::new(&inbox, address, pattern);
                if due.elapsed() > BEHIND {
                    customer.skip_files();
                }
                customer.visit(None).await
            });
        }
        let served = inbox.tally.borrow().served;
        finish(inbox, &mut customers, after(pattern.retry_s) + PATIENCE).await;
        served
    }

    async fn saturate(&self, pattern: Pattern, at_once: usize, until: Instant) -> u64 {
        let mut customers = JoinSet::new();
        while Instant::now() < until {
            while customers.len() < at_once {
                let customer = Customer::new(&self.shop, self.address(), pattern);
                customers.spawn_local(async move {
                    let is_served = customer.visit(None).await;
                    if !is_served {
                        // Coming back at once would spend the server's capacity on refusals.
                        sleep(Duration::from_millis(100)).await;
                    }
                    is_served
                });
            }
            if let Ok(Some(result)) = timeout_at(until, customers.join_next()).await {
                result.expect("no panic");
            }
        }
        let served = self.shop.tally.borrow().served;
        finish(&self.shop, &mut customers, after(pattern.retry_s) + PATIENCE).await;
        served
    }

    async fn open(&self, held: &mut JoinSet<bool>, mut pattern: Pattern, pages: u32, begin: bool) {
        // These customers never give up.
        pattern.retry_s = 86_400.0;
        let opening = Arc::new(Semaphore::new(OPENING_AT_ONCE as usize));
        for _ in 0..pages {
            let permit = Arc::clone(&opening).acquire_owned().await.expect("open");
            let gate = Gate { permit, begin: (!begin).then(|| self.rush.subscribe()) };
            held.spawn_local(Customer::new(&self.shop, self.address(), pattern).visit(Some(gate)));
        }
        drop(opening.acquire_many(OPENING_AT_ONCE).await);
    }

    async fn run(&self, held: &mut JoinSet<bool>, Command { action, pattern, quiet_rate }: Command) -> Result<Value> {
        if pattern.widget {
            self.shop.learn_files(self.addresses[0]).await?;
            self.quiet.learn_files(self.addresses[0]).await?;
        }
        let (began, mut in_time) = (Instant::now(), 0);
        match action {
            Action::Agents { tokens } => {
                for token in tokens {
                    self.sign_in(token).await?;
                }
            }
            Action::Arrive { rate, seconds } => {
                let end = after(seconds);
                let arrive = |inbox, rate| self.arrive(inbox, pattern, rate, move |due| due >= end);
                let (shop, quiet) = tokio::join!(arrive(&self.shop, rate), arrive(&self.quiet, quiet_rate));
                in_time = shop + quiet;
            }
            Action::Saturate { customers, seconds } => in_time = self.saturate(pattern, customers, after(seconds)).await,
            Action::Open { pages, begin } => self.open(held, pattern, pages, begin).await,
            Action::Rush { seconds } => {
                let is_over = Cell::new(false);
                self.rush.send_replace(());
                let rush = async {
                    finish(&self.shop, held, after(seconds)).await;
                    is_over.set(true);
                };
                tokio::join!(rush, self.arrive(&self.quiet, pattern, quiet_rate, |_| is_over.get()));
            }
            Action::Hold { seconds } => sleep_until(after(seconds)).await,
        }
        let Actions { mut took, failures } = std::mem::take(&mut *self.actions.lock().expect("a lock"));
        took.sort_unstable();
        let percentile = |percent: usize| took.get(took.len() * percent / 100).map_or(0.0, |time| time.as_secs_f64() * 1e3);
        Ok(json!({
            "seconds": began.elapsed().as_secs_f64(),
            "served_in_time": in_time,
            "shop": self.shop.tally.take(),
            "quiet": self.quiet.tally.take(),
            "agents": {"p50_ms": percentile(50), "p99_ms": percentile(99), "failures": failures},
        }))
    }
}

fn main() -> std::result::Result<(), Box<dyn std::error::Error>> {
    let addresses = std::env::args().skip(1).map(|address| address.parse()).collect::<std::result::Result<Vec<_>, _>>()?;
    if addresses.is_empty() {
        return Err("usage: load ADDRESS...".into());
    }
    let desks = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let load = Load {
        addresses,
        turn: Cell::new(0),
        shop: Inbox::new("shop"),
        quiet: Inbox::new("quiet"),
        desks: desks.handle().clone(),
        actions: Arc::default(),
        rush: watch::Sender::new(()),
    };
    LocalSet::new().block_on(&Builder::new_current_thread().enable_all().build()?, async {
        let mut held = JoinSet::new();
        while let Some(line) = spawn_blocking(|| std::io::stdin().lines().next()).await? {
            println!("{}", load.run(&mut held, serde_json::from_str(&line?)?).await?);
        }
        Ok(())
    })
}
