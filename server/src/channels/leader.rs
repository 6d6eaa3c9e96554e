//! Runs each channel where it belongs: on this node from start to drain, or while this node leads its accounts' cell.
//!
//! ```text
//! provider ─ callback ─ any node ─┬─ the account runs here: its channel ─ log
//!                                 └─ it does not: forwarded as it came ─ the leader's channel
//! ```
//!
//! A leader-only channel starts afresh in each term, and when a tenant with accounts comes or goes, so that it trusts no token,
//! cursor or count from before. Each account therefore has one token refresher and one poller in the whole cluster.

use super::desk::Desk;
use super::files::Files;
use super::web::Web;
use super::{Accounts, Kind, Registry, Sockets};
use crate::data_dir;
use anyhow::{Context, anyhow};
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Path as UrlPath, Request, State};
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::{HashMap, HashSet};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_channels::channel::{Channel, Host, Running, RunsOn, Started, Terms};
use tidegate_channels::provider::{Account, BUSY_PAUSE};
use tidegate_model::policy;
use tidegate_model::port::{BoxFuture, Delivery, Notes, Promise, PushAnswer, PushChannel};
use tidegate_router::actors::OutboxKey;
use tidegate_router::cluster::{Cluster, Passed, Reign};
use tidegate_router::node::{AccountStatus, Cells, NodeHandle};
use tidegate_router::notes::NoteFiles;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout_at};

/// Where a cell keeps what its accounts remember.
const NOTES: &str = "accounts";
/// Between two looks for a leader.
const PAUSE: Duration = Duration::from_millis(20);
/// Before a channel that did not start on the leader is tried again.
const RETRY: Duration = Duration::from_secs(5);
/// Longest answer to a callback.
const ANSWER_BYTES_MAX: usize = 64 << 10;

/// The channels of a node.
pub struct Channels {
    local: Arc<Group>,
    /// How many of the first channels in `local` are web, desk and files.
    socket_count: usize,
    cells: Vec<Arc<Cell>>,
    following: Vec<JoinHandle<()>>,
}

/// Channels that started together. They stop when it is dropped.
#[derive(Default)]
struct Group {
    running: Vec<Arc<dyn Running>>,
    /// Those with replies to send.
    accounts: HashMap<OutboxKey, (Account, Arc<dyn Running>)>,
    /// Those whose channel listens here, wherever they run.
    listening: HashMap<OutboxKey, (Account, Arc<dyn Running>)>,
}

/// One cell's view of the channels.
struct Cell {
    node: NodeHandle,
    local: Arc<Group>,
    /// The leader-only channels, while they run here.
    led: Mutex<Option<Arc<Group>>>,
    /// The accounts of all cells that send replies, by name.
    known: Arc<HashMap<String, (OutboxKey, Terms)>>,
}

/// Finds the channel of an account that runs on this node. It does not keep the channels alive.
#[derive(Clone)]
pub struct Senders(Vec<Weak<Cell>>);

impl Senders {
    /// Nothing for a web inbox, or while another node leads.
    pub fn get(&self, key: OutboxKey) -> Option<(Account, Arc<dyn Running>)> {
        self.0.iter().find_map(|cell| cell.upgrade()?.find(key))
    }
}

fn key(account: &Account) -> OutboxKey {
    OutboxKey { tenant: account.tenant, account: account.account }
}

/// The notes of this node's accounts. A cluster's can be written only in a leader term.
pub fn open_notes(cells: &Cells, dir: &Path) -> anyhow::Result<Arc<dyn Notes>> {
    for cluster in cells.all().iter().filter_map(NodeHandle::cluster) {
        cluster.open_notes(&data_dir::of(dir, cluster.cell()).join(NOTES))?;
    }
    Ok(match cells.first().cluster() {
        Some(cluster) => cluster.notes(None),
        None => Arc::new(NoteFiles::open(dir.join(NOTES)).context("cannot open the accounts directory")?),
    })
}

impl Channels {
    /// Starts the channels, and gives their HTTP routes.
    pub async fn start(
        mut registry: Registry,
        sockets: &Arc<Sockets>,
        accounts: Accounts,
        cells: &Cells,
        host: Host,
    ) -> anyhow::Result<(Router, Self)> {
        let runs_here = |kind: &Arc<dyn Kind>| kind.runs_on() == RunsOn::EveryNode || cells.first().cluster().is_none();
        let mut known = HashMap::new();
        for kind in registry.0.iter().filter(|kind| kind.delivery() == policy::Delivery::Push) {
            let own = accounts.0.iter().filter(|one| one.section == kind.section());
            known.extend(own.map(|one| (one.account.name.clone(), (key(&one.account), kind.terms(one, &host)))));
        }
        let mut group = Group::default();
        group.add(Web::SECTION, Kind::start(&Web(Some(Arc::clone(sockets))), &accounts, host.clone()).await, cells.first())?;
        group.add(Desk::SECTION, Channel::start(&Desk(Arc::clone(sockets)), Vec::new(), host.clone()).await, cells.first())?;
        group.add(Files::SECTION, Channel::start(&Files(Arc::clone(sockets)), Vec::new(), host.clone()).await, cells.first())?;
        let socket_count = group.running.len();
        registry.0.retain(|kind| kind.section() != Web::SECTION);
        let (local, led): (Vec<_>, Vec<_>) = registry.0.into_iter().partition(runs_here);
        let mut group = group.start(&local, &accounts, &host, cells.first()).await?;
        for kind in local.iter().chain(&led) {
            let Some(started) = kind.listen(&accounts, host.clone()).await else { continue };
            let listener = group.add(kind.section(), started, cells.first())?;
            let own = accounts.0.iter().filter(|one| one.section == kind.section());
            group.listening.extend(own.map(|one| (key(&one.account), (one.account.clone(), Arc::clone(&listener)))));
        }
        let (known, local) = (Arc::new(known), Arc::new(group));
        let all: Vec<_> = cells.all().iter().map(|node| Cell::open(node, &local, &known)).collect();
        let follow = |cell: &Arc<Cell>| {
            let cluster = cell.node.cluster()?.clone();
            Some(tokio::spawn(follow(Arc::downgrade(cell), cluster, led.clone(), accounts.clone(), host.clone())))
        };
        let following = all.iter().filter_map(follow).collect();
        let callbacks =
            Router::new().route("/v1/callbacks/{account}", any(callback)).with_state((cells.clone(), all.clone().into()));
        let routes = local.running.iter().fold(callbacks, |routes, channel| routes.merge(channel.routes()));
        Ok((routes, Self { local, socket_count, cells: all, following }))
    }

    pub fn listeners(&self) -> Vec<(&'static str, std::net::SocketAddr)> {
        self.local.running.iter().flat_map(|channel| channel.listeners()).collect()
    }

    pub fn senders(&self) -> Senders {
        Senders(self.cells.iter().map(Arc::downgrade).collect())
    }

    /// See [`Running::finish`].
    pub async fn finish(&self) {
        for channel in &self.local.running {
            channel.finish().await;
        }
    }

    /// Takes no more work, and waits for what is under way. Web, desk and files go last, and together.
    pub async fn drain(&self) {
        self.following.iter().for_each(JoinHandle::abort);
        let led: Vec<_> = self.cells.iter().filter_map(|cell| cell.led.lock().take()).collect();
        let (sockets, others) = self.local.running.split_at(self.socket_count);
        for channel in led.iter().flat_map(|group| group.running.iter().rev()).chain(others.iter().rev()) {
            channel.drain().await;
        }
        join_all(sockets.iter().map(|channel| channel.drain())).await;
    }
}

impl Group {
    async fn start(mut self, kinds: &[Arc<dyn Kind>], accounts: &Accounts, host: &Host, node: &NodeHandle) -> anyhow::Result<Self> {
        for kind in kinds {
            let own: Vec<_> = accounts.0.iter().filter(|one| one.section == kind.section()).collect();
            if own.is_empty() && kind.runs_on() == RunsOn::Leader {
                continue;
            }
            let channel = self.add(kind.section(), kind.start(accounts, host.clone()).await, node)?;
            let sending = own.iter().filter(|one| one.delivery == policy::Delivery::Push);
            self.accounts.extend(sending.map(|one| (key(&one.account), (one.account.clone(), Arc::clone(&channel)))));
            let reporting =
                own.iter().filter(|one| one.delivery == policy::Delivery::View && channel.health(&one.account).is_some());
            self.listening.extend(reporting.map(|one| (key(&one.account), (one.account.clone(), Arc::clone(&channel)))));
        }
        Ok(self)
    }

    fn add(&mut self, section: &str, started: Started, node: &NodeHandle) -> anyhow::Result<Arc<dyn Running>> {
        let started = started.map_err(|error| anyhow!(error));
        let channel: Arc<dyn Running> = started.with_context(|| format!("[[tenant.{section}]] did not start"))?.into();
        for gauge in channel.gauges() {
            // Weak: channels hold the node, so the node's gauges must not hold them.
            let (name, channel) = (gauge.name, Arc::downgrade(&channel));
            let used = move || channel.upgrade()?.gauges().iter().find(|g| g.name == name).map(|g| g.used as u64);
            node.gauges().register(name, gauge.limit as u64, used);
        }
        self.running.push(Arc::clone(&channel));
        Ok(channel)
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.running.iter().for_each(|channel| channel.stop());
    }
}

impl Cell {
    fn open(node: &NodeHandle, local: &Arc<Group>, known: &Arc<HashMap<String, (OutboxKey, Terms)>>) -> Arc<Self> {
        let cell = Arc::new(Self { node: node.clone(), local: Arc::clone(local), led: Mutex::default(), known: Arc::clone(known) });
        cell.admit();
        // Weak: these callbacks live as long as the node.
        let (answering, reported) = (Arc::downgrade(&cell), Arc::downgrade(&cell));
        node.report_accounts_with(move || reported.upgrade().map(|cell| cell.report()).unwrap_or_default());
        if let Some(cluster) = node.cluster() {
            cluster.answer_passed_with(move |passed| {
                let cell = answering.upgrade();
                Box::pin(async move { cell?.answer_passed(passed).await })
            });
        }
        cell
    }

    fn find(&self, key: OutboxKey) -> Option<(Account, Arc<dyn Running>)> {
        self.local.accounts.get(&key).cloned().or_else(|| self.led.lock().as_ref()?.accounts.get(&key).cloned())
    }

    /// The accounts of the tenants that this cell decides for.
    fn residents(&self) -> impl Iterator<Item = &(OutboxKey, Terms)> {
        let residents = self.node.residents();
        self.known.values().filter(move |(key, _)| residents.binary_search(&key.tenant).is_ok())
    }

    /// Connects those accounts to the cell's outbox.
    fn admit(self: &Arc<Self>) {
        for (key, terms) in self.residents() {
            self.node
                .live()
                .register_push(*key, Arc::new(Outbox { cell: Arc::downgrade(self), key: *key, promise: terms.promise }));
        }
    }

    fn report(&self) -> Vec<AccountStatus> {
        let status = |key: &OutboxKey| {
            let (account, channel) = self.find(*key).or_else(|| self.local.listening.get(key).cloned())?;
            let (found, mut status) =
                (channel.health(&account).unwrap_or_default(), AccountStatus::new(account.tenant, account.name));
            (status.is_failing, status.last_error) = (found.health.is_failing, found.health.last_error);
            (status.inbound, status.replies, status.fetch_age_s) = (found.inbound, found.replies, found.fetch_age_s);
            Some(status)
        };
        let tenants = self.node.residents();
        let listening = self.local.listening.keys().filter(|key| tenants.contains(&key.tenant));
        let keys: HashSet<_> = self.residents().map(|(key, _)| key).chain(listening).collect();
        let mut all: Vec<_> = keys.into_iter().filter_map(status).collect();
        all.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        all
    }

    /// Answers a callback here, if its account runs here to its end.
    async fn answer(&self, passed: &Passed) -> Option<Response> {
        let path = passed.line.1.split('?').next().unwrap_or_default();
        let (key, _) = self.known.get(path.rsplit('/').next()?)?;
        let (account, channel) = self.find(*key)?;
        let mut request = Request::builder().method(passed.line.0.as_str()).uri(&passed.line.1);
        for (name, value) in &passed.headers {
            request = request.header(name, value.as_slice());
        }
        let response = channel.callback(&account, request.body(Body::from(passed.body.clone())).ok()?).await;
        // What was not taken because the term ended is the next leader's.
        let is_over = self.find(*key).is_none_or(|(_, now)| !Arc::ptr_eq(&now, &channel));
        (response.status() != StatusCode::SERVICE_UNAVAILABLE || !is_over).then_some(response)
    }

    async fn answer_passed(&self, passed: Passed) -> Option<Passed> {
        let (head, body) = self.answer(&passed).await?.into_parts();
        let headers = head.headers.iter().map(|(name, value)| (name.to_string(), value.as_bytes().to_vec())).collect();
        let body = to_bytes(body, ANSWER_BYTES_MAX).await.ok()?.to_vec();
        Some(Passed { line: (head.status.as_u16().to_string(), String::new()), headers, body })
    }

    /// Has a callback answered by whoever leads now.
    async fn answered(&self, passed: &Passed, until: Instant) -> Option<Response> {
        match self.node.cluster().and_then(|cluster| Some((cluster, cluster.leader_elsewhere()?))) {
            Some((cluster, leader)) => cluster.pass_on(leader, passed, until).await.and_then(response),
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

/// Starts the leader-only channels with each term that this node leads, and stops them with it.
async fn follow(cell: Weak<Cell>, cluster: Cluster, kinds: Vec<Arc<dyn Kind>>, accounts: Accounts, mut host: Host) {
    let Some(node) = cell.upgrade().map(|cell| cell.node.clone()) else { return };
    host.ports.ingress = Arc::new(node.clone());
    let (mut reign, mut residents, mut has_failed) = (None, node.residents(), false);
    let mut runs: Option<(Reign, Vec<Account>)> = None;
    loop {
        tokio::select! {
            next = cluster.reign_after(reign) => reign = next,
            next = node.residents_after(&residents) => residents = next,
            () = sleep(RETRY), if has_failed => {}
        }
        let Some(cell) = cell.upgrade() else { return };
        cell.admit();
        let mut own = accounts.clone();
        own.0.retain(|one| {
            residents.binary_search(&one.account.tenant).is_ok() && kinds.iter().any(|kind| kind.section() == one.section)
        });
        let wanted = reign.map(|reign| (reign, own.0.iter().map(|one| one.account.clone()).collect()));
        if wanted == runs && !has_failed {
            continue;
        }
        (runs, *cell.led.lock(), has_failed) = (wanted, None, false);
        if reign.is_some() {
            host.ports.notes = cluster.notes(reign);
            let started = Group::default().start(&kinds, &own, &host, &node).await;
            has_failed = started.as_ref().inspect_err(|error| tracing::error!("{error:#}; will retry")).is_err();
            *cell.led.lock() = started.ok().map(Arc::new);
        }
    }
}

async fn callback(
    State((cells, all)): State<(Cells, Arc<[Arc<Cell>]>)>,
    UrlPath(name): UrlPath<String>,
    request: Request,
) -> Response {
    let Some((key, terms)) = all[0].known.get(&name) else { return StatusCode::NOT_FOUND.into_response() };
    if let Some((account, channel)) = all[0].local.accounts.get(key) {
        return channel.callback(account, request).await;
    }
    // A tenth is left for the way back.
    let until = Instant::now() + terms.callback_timeout * 9 / 10;
    let (head, body) = request.into_parts();
    let body = match timeout_at(until, to_bytes(body, terms.callback_bytes_max)).await {
        Ok(Ok(body)) => body.to_vec(),
        Ok(Err(_)) => return StatusCode::PAYLOAD_TOO_LARGE.into_response(),
        Err(_) => return StatusCode::REQUEST_TIMEOUT.into_response(),
    };
    let headers = head.headers.iter().map(|(name, value)| (name.to_string(), value.as_bytes().to_vec())).collect();
    let passed = Passed { line: (head.method.to_string(), head.uri.to_string()), headers, body };
    // For as long as its provider waits.
    loop {
        if let Some(answer) = all[cells.place_of(key.tenant)].answered(&passed, until).await {
            return answer;
        }
        if Instant::now() + PAUSE >= until {
            let again = [(header::RETRY_AFTER, HeaderValue::from_static("1"))];
            return (StatusCode::SERVICE_UNAVAILABLE, again).into_response();
        }
        sleep(PAUSE).await;
    }
}

/// One account as the outbox sees it, whoever leads.
struct Outbox {
    cell: Weak<Cell>,
    key: OutboxKey,
    promise: Promise,
}

impl PushChannel for Outbox {
    fn promise(&self) -> Promise {
        self.promise
    }

    fn deliver(&self, delivery: Delivery) -> BoxFuture<PushAnswer> {
        match self.cell.upgrade().and_then(|cell| cell.find(self.key)) {
            Some((account, channel)) => channel.send(&account, delivery),
            // The channel starts in a moment, or the lead has gone.
            None => Box::pin(std::future::ready(PushAnswer::Later { after: BUSY_PAUSE })),
        }
    }
}
