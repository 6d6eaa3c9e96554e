//! Accounts at providers, at work: on a node alone from its start to its end, among others where the cell is led.
//!
//! ```text
//! provider ─ callback ─ any node ─┬─ leads: its accounts ─ log
//!                                 └─ follows: passed on as it came ─ the leader's accounts
//! ```
//!
//! Each reign of a node opens its accounts anew, so that nothing is believed that was true before another one led: tokens, cursors, counts
//! of answers. They end with it, and when a tenant with accounts comes or goes. So an account has one refresher of its token and one puller in the whole cluster. It refuses to know any
//! provider's protocol.

use crate::home;
use crate::providers::ProviderConfig;
use anyhow::Context;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Path as UrlPath, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use std::cell::OnceCell;
use std::collections::{BTreeSet, HashMap};
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;
use tidegate_channels::auth::system_clock;
use tidegate_channels::provider::{self, BUSY_PAUSE, Outward, Ports, Provider};
use tidegate_channels::wechat::Bells;
use tidegate_model::port::{Blobs, BoxFuture, Delivery, Notes, Promise, PushAnswer, PushChannel};
use tidegate_model::{SeatId, TenantId};
use tidegate_router::cluster::{Cluster, Passed, Reign};
use tidegate_router::live::OutboxKey;
use tidegate_router::node::{AccountStatus, Cells, NodeHandle};
use tidegate_router::notes::NoteFiles;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

/// Where a cell keeps what its accounts remember.
const NOTES: &str = "accounts";
/// Between two looks for somebody who leads.
const PAUSE: Duration = Duration::from_millis(20);
/// Longest answer to a callback.
const ANSWER_BYTES_MAX: usize = 64 << 10;

/// The seats of AI agents.
type AiSeats = BTreeSet<(TenantId, SeatId)>;

/// See the module head.
pub enum Accounts {
    /// Of a node alone.
    Own(Arc<Working>),
    /// Of a node among others, for each cell.
    Shared(Vec<(Arc<Shared>, JoinHandle<()>)>),
}

/// Finds the sender of an account that runs on this node. It does not keep the accounts alive.
#[derive(Clone)]
pub struct Senders(Arc<dyn Fn(OutboxKey) -> Option<Arc<Outward>> + Send + Sync>);

impl Senders {
    /// The account's sender; nothing for a web inbox, or while another node leads.
    pub fn get(&self, key: OutboxKey) -> Option<Arc<Outward>> {
        (self.0)(key)
    }
}

impl Accounts {
    /// Opens them: their callbacks' routes, and their ways out in the node's outbox.
    pub fn open(
        configs: &[ProviderConfig],
        ai: &AiSeats,
        cells: &Cells,
        blobs: &Arc<dyn Blobs>,
        dir: &Path,
    ) -> anyhow::Result<(Router, Self)> {
        let node = cells.first();
        if node.cluster().is_some() {
            return Self::shared(configs, ai, cells, blobs, dir);
        }
        let notes = Arc::new(NoteFiles::open(dir.join(NOTES)).context("cannot open the accounts directory")?);
        let (callbacks, working) = Working::start(node, configs, ai, ports(node, Some(Arc::clone(blobs)), notes));
        for (key, way) in working.ways.iter() {
            node.live().register_push(*key, way.clone());
        }
        let working = Arc::new(working);
        let reported = Arc::downgrade(&working);
        node.report_accounts_with(move || reported.upgrade().map(|working| working.report()).unwrap_or_default());
        Ok((callbacks, Self::Own(working)))
    }

    /// Their senders, for messages that do not come from the outbox.
    pub fn senders(&self) -> Senders {
        match self {
            Self::Own(working) => {
                let working = Arc::downgrade(working);
                Senders(Arc::new(move |key| working.upgrade()?.ways.get(&key).cloned()))
            }
            Self::Shared(all) => {
                let all: Vec<_> = all.iter().map(|(shared, _)| Arc::downgrade(shared)).collect();
                Senders(Arc::new(move |key| {
                    all.iter().find_map(|shared| shared.upgrade()?.now().as_ref()?.ways.get(&key).cloned())
                }))
            }
        }
    }

    fn shared(
        configs: &[ProviderConfig],
        ai: &AiSeats,
        cells: &Cells,
        blobs: &Arc<dyn Blobs>,
        dir: &Path,
    ) -> anyhow::Result<(Router, Self)> {
        let (mut all, known) = (Vec::new(), OnceCell::new());
        for node in cells.all() {
            let Some(cluster) = node.cluster() else { continue };
            cluster.open_notes(&home::of(dir, cluster.cell()).join(NOTES))?;
            let known = known.get_or_init(|| Known::of(configs, &ports(node, None, cluster.notes(None))));
            all.push(Shared::open(Arc::clone(known), ai.clone(), node, cluster, Arc::clone(blobs)));
        }
        let answering = (cells.clone(), all.iter().map(|(shared, _)| Arc::clone(shared)).collect());
        Ok((Router::new().route("/v1/callbacks/{account}", any(callback)).with_state(answering), Self::Shared(all)))
    }

    /// Takes no more callbacks, and waits for those under way.
    pub async fn drain(&self) {
        match self {
            Self::Own(working) => working.handle.drain().await,
            Self::Shared(all) => {
                for (shared, following) in all {
                    following.abort();
                    let last = shared.now().take();
                    if let Some(working) = last {
                        working.handle.drain().await;
                    }
                }
            }
        }
    }
}

fn ports(node: &NodeHandle, blobs: Option<Arc<dyn Blobs>>, notes: Arc<dyn Notes>) -> Ports {
    Ports { ingress: Arc::new(node.clone()), blobs, notes, clock: system_clock() }
}

fn providers(configs: &[ProviderConfig], ai: &AiSeats, ports: &Ports) -> Vec<Arc<dyn Provider>> {
    let bells = Bells::default();
    let open = |config: &ProviderConfig| {
        let seats = ai.iter().filter(|(tenant, _)| *tenant == config.account().tenant).map(|(_, seat)| *seat).collect();
        config.clone().open(ports.clone(), &bells, seats)
    };
    configs.iter().map(open).collect()
}

fn key(provider: &dyn Provider) -> OutboxKey {
    OutboxKey { tenant: provider.account().tenant, account: provider.account().account }
}

/// Makes their queues part of the node's metrics, for as long as they work.
fn watch(node: &NodeHandle, handle: &Arc<provider::Handle>) {
    for gauge in handle.gauges() {
        let (name, handle) = (gauge.name, Arc::downgrade(handle));
        let used = move || handle.upgrade()?.gauges().iter().find(|g| g.name == name).map(|g| g.used as u64);
        node.gauges().register(name, gauge.limit as u64, used);
    }
}

/// The accounts of one cell of a node among others.
pub struct Shared {
    node: NodeHandle,
    cluster: Cluster,
    blobs: Arc<dyn Blobs>,
    /// The accounts of all cells, by their names.
    known: Arc<HashMap<String, Known>>,
    ai: AiSeats,
    now: Mutex<Option<Working>>,
}

/// What is known of an account without its working.
struct Known {
    config: ProviderConfig,
    key: OutboxKey,
    promise: Promise,
    patience: Duration,
    body_bytes_max: usize,
}

impl Known {
    fn of(configs: &[ProviderConfig], ports: &Ports) -> Arc<HashMap<String, Self>> {
        // None of these ever works: they say what an account promises.
        let known = configs.iter().cloned().zip(providers(configs, &AiSeats::new(), ports)).map(|(config, idle)| {
            let (key, promise, patience, body_bytes_max) = (key(&*idle), idle.promise(), idle.patience(), idle.body_bytes_max());
            (idle.account().name.clone(), Self { config, key, promise, patience, body_bytes_max })
        });
        Arc::new(known.collect())
    }
}

/// The accounts of one reign.
#[derive(Clone)]
pub struct Working {
    handle: Arc<provider::Handle>,
    ways: Arc<HashMap<OutboxKey, Arc<Outward>>>,
}

impl Working {
    /// Opens the accounts; also gives the routes of their callbacks.
    fn start(node: &NodeHandle, configs: &[ProviderConfig], ai: &AiSeats, ports: Ports) -> (Router, Self) {
        let providers = providers(configs, ai, &ports);
        let ways = providers.iter().map(|provider| (key(&**provider), Arc::new(Outward::new(Arc::clone(provider), ports.clone()))));
        let ways = Arc::new(ways.collect());
        let (callbacks, handle) = provider::serve(providers, ports);
        let handle = Arc::new(handle);
        watch(node, &handle);
        (callbacks, Self { handle, ways })
    }

    /// Health and counts of each account, by name.
    fn report(&self) -> Vec<AccountStatus> {
        let status = |way: &Arc<Outward>| {
            let account = way.provider().account();
            let health = way.provider().health().map(provider::Health::report).unwrap_or_default();
            let mut status = AccountStatus::new(account.tenant, &account.name);
            (status.is_failing, status.last_error) = (health.is_failing, health.last_error);
            (status.inbound, status.replies) = (self.handle.counters_of(&account.name), way.counts().into());
            status
        };
        let mut all: Vec<_> = self.ways.values().map(status).collect();
        all.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        all
    }
}

impl Shared {
    fn open(
        known: Arc<HashMap<String, Known>>,
        ai: AiSeats,
        node: &NodeHandle,
        cluster: &Cluster,
        blobs: Arc<dyn Blobs>,
    ) -> (Arc<Self>, JoinHandle<()>) {
        let shared = Arc::new(Self { node: node.clone(), cluster: cluster.clone(), blobs, known, ai, now: Mutex::default() });
        shared.admit(&node.residents());
        // Weak: the cluster is the node's, and lives as long as the node.
        let answering = Arc::downgrade(&shared);
        cluster.answer_passed_with(move |passed| {
            let shared = answering.upgrade();
            Box::pin(async move { shared?.answer_passed(passed).await })
        });
        let reported = Arc::downgrade(&shared);
        node.report_accounts_with(move || {
            let working = reported.upgrade().and_then(|shared| shared.now().clone());
            working.map(|working| working.report()).unwrap_or_default()
        });
        let following = tokio::spawn(follow(Arc::downgrade(&shared), node.clone(), cluster.clone()));
        (shared, following)
    }

    fn now(&self) -> MutexGuard<'_, Option<Working>> {
        self.now.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives the accounts of these tenants their ways out of this cell; their names, in order.
    fn admit(self: &Arc<Self>, residents: &[TenantId]) -> Vec<String> {
        let mut names = Vec::new();
        for (name, known) in self.known.iter().filter(|(_, known)| residents.binary_search(&known.key.tenant).is_ok()) {
            let way = Way { shared: Arc::downgrade(self), key: known.key, promise: known.promise };
            self.node.live().register_push(way.key, Arc::new(way));
            names.push(name.clone());
        }
        names.sort_unstable();
        names
    }

    /// Opens these accounts for a reign.
    fn begin(&self, reign: Reign, names: &[String]) -> Working {
        let configs: Vec<_> = names.iter().filter_map(|name| Some(self.known.get(name)?.config.clone())).collect();
        let ports = ports(&self.node, Some(Arc::clone(&self.blobs)), self.cluster.notes(Some(reign)));
        Working::start(&self.node, &configs, &self.ai, ports).1
    }

    /// Answers a callback here, if the accounts work here to its end.
    async fn answer(&self, passed: &Passed) -> Option<Response> {
        let working = self.now().clone()?;
        let path = passed.line.1.split('?').next().unwrap_or_default();
        let name = path.rsplit('/').next().unwrap_or_default().to_owned();
        // Its tenant may be on its way here.
        working.ways.get(&self.known.get(&name)?.key)?;
        let mut request = Request::builder().method(passed.line.0.as_str()).uri(&passed.line.1);
        for (name, value) in &passed.headers {
            request = request.header(name, value.as_slice());
        }
        let response = working.handle.answer(name, request.body(Body::from(passed.body.clone())).ok()?).await;
        // What was not taken because the reign ended is the next leader's.
        let is_over = response.status() == StatusCode::SERVICE_UNAVAILABLE && working.handle.is_stopped();
        (!is_over).then_some(response)
    }

    async fn answer_passed(&self, passed: Passed) -> Option<Passed> {
        let (head, body) = self.answer(&passed).await?.into_parts();
        let headers = head.headers.iter().map(|(name, value)| (name.to_string(), value.as_bytes().to_vec())).collect();
        let body = to_bytes(body, ANSWER_BYTES_MAX).await.ok()?.to_vec();
        Some(Passed { line: (head.status.as_u16().to_string(), String::new()), headers, body })
    }

    /// Has a callback answered by whoever leads now.
    async fn answered(&self, passed: &Passed, until: Instant) -> Option<Response> {
        match self.cluster.leader_elsewhere() {
            Some(leader) => self.cluster.pass_on(leader, passed, until).await.and_then(response),
            None => self.answer(passed).await,
        }
    }
}

fn response(passed: Passed) -> Option<Response> {
    let mut response = Response::builder().status(passed.line.0.parse::<u16>().ok()?);
    for (name, value) in &passed.headers {
        response = response.header(name, value.as_slice());
    }
    response.body(Body::from(passed.body)).ok()
}

/// Begins the accounts with each reign of this node, and ends them with it.
async fn follow(shared: Weak<Shared>, node: NodeHandle, cluster: Cluster) {
    let (mut reign, mut residents, mut works) = (None, node.residents(), None);
    loop {
        tokio::select! {
            next = cluster.reign_after(reign) => reign = next,
            next = node.residents_after(&residents) => residents = next,
        }
        let Some(shared) = shared.upgrade() else { return };
        let wanted = reign.zip(Some(shared.admit(&residents)).filter(|names| !names.is_empty()));
        if wanted == works {
            continue;
        }
        works = wanted;
        let begun = works.as_ref().map(|(reign, names)| shared.begin(*reign, names));
        let over = std::mem::replace(&mut *shared.now(), begun);
        if let Some(over) = over {
            over.handle.stop();
        }
    }
}

async fn callback(
    State((cells, all)): State<(Cells, Arc<[Arc<Shared>]>)>,
    UrlPath(name): UrlPath<String>,
    request: Request,
) -> Response {
    let Some(known) = all.first().and_then(|any| any.known.get(&name)) else { return StatusCode::NOT_FOUND.into_response() };
    // A tenth is left for the way back.
    let until = Instant::now() + known.patience * 9 / 10;
    let (head, body) = request.into_parts();
    let body = match timeout_at(until, to_bytes(body, known.body_bytes_max)).await {
        Ok(Ok(body)) => body.to_vec(),
        Ok(Err(_)) => return StatusCode::PAYLOAD_TOO_LARGE.into_response(),
        Err(_) => return StatusCode::REQUEST_TIMEOUT.into_response(),
    };
    let headers = head.headers.iter().map(|(name, value)| (name.to_string(), value.as_bytes().to_vec())).collect();
    let passed = Passed { line: (head.method.to_string(), head.uri.to_string()), headers, body };
    // For as long as its provider waits.
    loop {
        if let Some(answer) = all[cells.place_of(known.key.tenant)].answered(&passed, until).await {
            return answer;
        }
        if Instant::now() + PAUSE >= until {
            let again = [(header::RETRY_AFTER, HeaderValue::from_static("1"))];
            return (StatusCode::SERVICE_UNAVAILABLE, again).into_response();
        }
        sleep(PAUSE).await;
    }
}

/// The way out of one account, whoever's reign it is.
struct Way {
    shared: Weak<Shared>,
    key: OutboxKey,
    promise: Promise,
}

impl PushChannel for Way {
    fn promise(&self) -> Promise {
        self.promise
    }

    fn deliver(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        let working = self.shared.upgrade().and_then(|shared| shared.now().clone());
        match working.as_ref().and_then(|working| working.ways.get(&self.key)) {
            Some(way) => way.deliver(delivery),
            // The accounts open in a moment, or the lead has gone.
            None => Box::pin(std::future::ready(PushAnswer::Later { after: BUSY_PAUSE })),
        }
    }
}
