//! Runs each channel where it belongs: on this node from start to drain, or while this node leads its accounts' cell.
//!
//! ```text
//! provider ─ callback ─ any node ─┬─ the account runs here: its channel ─ log
//!                                 └─ it does not: forwarded as it came ─ the leader's channel
//! ```
//!
//! A leader-only channel starts afresh in each term, and an account when its tenant comes to the cell, so that it trusts no token,
//! cursor or count from before. Each account therefore has one token refresher and one poller in the whole cluster.

use super::desk::Desk;
use super::files::Files;
use super::group::{Failures, Group, Key, register};
use super::web::Web;
use super::{Accounts, Configured, Kind, Registry, Sockets};
use crate::data_dir;
use crate::file_room::FileRoom;
use anyhow::Context;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Path as UrlPath, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use futures_util::future::join_all;
use parking_lot::{Mutex, RwLock};
use std::any::Any;
use std::collections::{BTreeMap, HashMap, HashSet};
use std::path::Path;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tidegate_channels::channel::{Channel, Host, Running, RunsOn, Terms};
use tidegate_channels::provider::{Account, BUSY_PAUSE};
use tidegate_channels::{ProviderConfig, answer_file_link, is_file_link, kit};
use tidegate_email::{Email, send_account_mail};
use tidegate_feature::{Job, JobMonitor, JobRunner, Leader};
use tidegate_model::port::{BoxFuture, Delivery, Notes, Promise, PushAnswer, PushChannel, Undelivered};
use tidegate_model::{AccountId, TenantId, policy};
use tidegate_router::actors::OutboxKey;
use tidegate_router::cluster::{Cluster, Passed};
use tidegate_router::node::{AccountStatus, Cells, NodeHandle};
use tidegate_router::notes::NoteFiles;
use tidegate_services::{OUTREACH_TOPIC, Senders, answer_outreach};
use tokio::time::{Instant, sleep, timeout_at};
use tower::Service;

/// Where a cell keeps what its accounts remember.
const NOTES: &str = "accounts";
/// Between two looks for a leader.
const PAUSE: Duration = Duration::from_millis(20);
/// Before a channel that did not start on the leader is tried again.
const RETRY: Duration = Duration::from_secs(5);
/// Longest answer to a callback.
const ANSWER_BYTES_MAX: usize = 64 << 10;
/// The method of a forwarded invitation or password reset. Its path is the mailbox's public id.
const ACCOUNT_MAIL: &str = "SEND MAIL";
/// How long such a message may take, with the search for a leader.
const ACCOUNT_MAIL_WITHIN: Duration = Duration::from_secs(15);

/// The channels of a node.
pub struct Channels {
    shared: Arc<Shared>,
    /// Web, desk and files.
    sockets: Vec<Arc<dyn Running>>,
    cells: Vec<Arc<Cell>>,
    jobs: JobRunner,
}

/// What all cells have in common.
struct Shared {
    local: Group,
    kinds: Vec<Arc<dyn Kind>>,
    host: Host,
    file_room: Arc<FileRoom>,
    wanted: RwLock<Wanted>,
    /// Held while channels start or change; false after the drain has begun.
    is_open: tokio::sync::Mutex<bool>,
    /// Takes the messages of other nodes that are not for a channel.
    leader: Arc<Leader>,
}

/// The accounts of all cells, wherever they run.
#[derive(Default)]
struct Wanted {
    tenants: BTreeMap<TenantId, Accounts>,
    /// Those that send replies, by public id.
    senders: HashMap<String, (OutboxKey, Terms)>,
    /// Deleted ones, whose replies will never be sent.
    deleted: HashSet<OutboxKey>,
}

/// One cell's view of the channels.
struct Cell {
    node: NodeHandle,
    shared: Arc<Shared>,
    /// The leader-only channels, while they run here.
    led: Mutex<Option<Arc<Group>>>,
}

/// Finds the channel of an account that runs on this node. It does not keep the channels alive.
struct CellSenders(Vec<Weak<Cell>>);

impl Senders for CellSenders {
    fn get(&self, key: OutboxKey) -> Option<(Account, Arc<dyn Running>)> {
        self.0.iter().find_map(|cell| cell.upgrade()?.find(key))
    }

    fn find(&self, tenant: TenantId, account: AccountId) -> Option<(Account, Arc<dyn Running>)> {
        let (one, channel) = self.0.iter().find_map(|cell| cell.upgrade()?.find_any((tenant, account)))?;
        Some((one.account, channel))
    }

    fn account_name(&self, tenant: TenantId, account: AccountId) -> Option<String> {
        let accounts = self.0.first()?.upgrade()?.shared.accounts(&[tenant]);
        accounts.0.into_iter().find(|one| one.key() == (tenant, account)).map(|one| one.account.name)
    }

    fn is_chinese(&self, tenant: TenantId, account: AccountId) -> bool {
        let Some(cell) = self.0.first().and_then(|cell| cell.upgrade()) else { return false };
        let wanted = cell.shared.wanted.read();
        wanted.tenants.get(&tenant).is_some_and(|own| own.0.iter().any(|one| one.key() == (tenant, account) && one.is_chinese()))
    }
}

fn key(account: &Account) -> OutboxKey {
    OutboxKey { tenant: account.tenant, account: account.account }
}

fn sender((one, channel): (Configured, Arc<dyn Running>)) -> Option<(Account, Arc<dyn Running>)> {
    (one.delivery == policy::Delivery::Push).then_some((one.account, channel))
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
    /// Starts the channels, and gives the HTTP routes that never change.
    pub(crate) async fn start(
        registry: Registry,
        sockets: &Arc<Sockets>,
        accounts: Accounts,
        cells: &Cells,
        (host, file_room): (Host, Arc<FileRoom>),
        leader: Arc<Leader>,
        monitor: &JobMonitor,
    ) -> anyhow::Result<(Router, Self)> {
        let node = cells.first();
        let sockets = vec![
            register(Web::SECTION, Kind::start(&Web(Some(Arc::clone(sockets))), &accounts, host.clone()).await, node)?,
            register(Desk::SECTION, Channel::start(&Desk(Arc::clone(sockets)), Vec::new(), host.clone()).await, node)?,
            register(Files::SECTION, Channel::start(&Files(Arc::clone(sockets)), Vec::new(), host.clone()).await, node)?,
        ];
        let kinds: Vec<_> = registry.0.into_iter().filter(|kind| kind.section() != Web::SECTION).collect();
        let runs_here = |kind: &Arc<dyn Kind>| kind.runs_on() == RunsOn::EveryNode || node.cluster().is_none();
        let (here, led): (Vec<_>, Vec<_>) = kinds.iter().cloned().partition(runs_here);
        let mut local = Group::new(host.clone(), node.clone());
        for kind in &here {
            local.add(Arc::clone(kind), false, &accounts).await?;
        }
        for kind in here.iter().chain(&led) {
            local.add(Arc::clone(kind), true, &accounts).await?;
        }
        let shared = Arc::new(Shared { local, kinds, host, file_room, wanted: RwLock::default(), is_open: true.into(), leader });
        let mut tenants = BTreeMap::<_, Accounts>::new();
        accounts.0.into_iter().for_each(|one| tenants.entry(one.account.tenant).or_default().0.push(one));
        tenants.iter().for_each(|(tenant, accounts)| shared.want(*tenant, accounts));
        let all: Vec<_> = cells.all().iter().map(|node| Cell::open(node, &shared)).collect();
        let jobs = JobRunner::new(monitor);
        for cell in &all {
            let Some(cluster) = cell.node.cluster() else { continue };
            let state = (Arc::downgrade(cell), cluster.clone(), led.clone());
            let job = Job::new("leader-channels", state, |(cell, cluster, kinds)| follow(cell, cluster, kinds));
            jobs.start(job.instance(cluster.cell().0));
        }
        let callbacks =
            Router::new().route("/v1/callbacks/{account}", any(callback)).with_state((cells.clone(), all.clone().into()));
        let lasting = shared.local.parts.iter().filter(|part| part.is_live()).map(|part| part.routes());
        let reach = super::web::reach_callbacks(callbacks.clone());
        let routes =
            sockets.iter().map(|channel| channel.routes().layer(reach.clone())).chain(lasting).fold(callbacks, Router::merge);
        Ok((routes, Self { shared, sockets, cells: all, jobs }))
    }

    /// The routes of the channels that restart for a change, and then `rest`.
    pub(crate) fn routes_before(&self, rest: Router) -> Router {
        let shared = Arc::clone(&self.shared);
        let changing: Vec<_> = (0..shared.local.parts.len()).filter(|at| !shared.local.parts[*at].is_live()).collect();
        Router::new().fallback(move |request: Request| {
            let own = changing.iter().map(|at| shared.local.parts[*at].routes()).filter(Router::has_routes).reduce(Router::merge);
            own.map_or_else(|| rest.clone(), |own| own.fallback_service(rest.clone())).call(request)
        })
    }

    /// Makes these the accounts of a tenant. `deleted` are those that will not come back.
    pub(crate) async fn update(&self, tenant: TenantId, accounts: &Accounts, deleted: &[AccountId]) -> Failures {
        let is_open = self.shared.is_open.lock().await;
        if !*is_open {
            return Vec::new();
        }
        self.shared.want(tenant, accounts);
        self.shared.wanted.write().deleted.extend(deleted.iter().map(|account| OutboxKey { tenant, account: *account }));
        let mut failures = self.shared.local.update(tenant, accounts).await;
        for cell in &self.cells {
            let is_resident = cell.node.residents().binary_search(&tenant).is_ok();
            if is_resident {
                cell.admit(tenant);
            }
            let led = cell.led.lock().clone();
            if let Some(led) = led.filter(|_| is_resident || accounts.0.is_empty()) {
                failures.extend(led.update(tenant, accounts).await);
            }
        }
        failures
    }

    /// The mailboxes of all tenants, wherever they run.
    pub(super) fn mailboxes(&self) -> Vec<Configured> {
        let wanted = self.shared.wanted.read();
        wanted.tenants.values().flat_map(|own| &own.0).filter(|one| one.section == Email::SECTION).cloned().collect()
    }

    /// The name that a tenant's first web inbox with one shows to visitors.
    pub(super) fn brand_name(&self, tenant: TenantId) -> Option<String> {
        let wanted = self.shared.wanted.read();
        let mut inboxes = wanted.tenants.get(&tenant)?.0.iter().filter(|one| one.section == Web::SECTION);
        inboxes.find_map(|inbox| inbox.settings["face"]["display"]["en"].as_str().map(str::to_owned))
    }

    /// Has the leader of a tenant's cell send an invitation or a password reset, given as JSON.
    pub(super) fn send_account_mail(&self, tenant: TenantId, mailbox: &str, body: Vec<u8>) -> BoxFuture<Result<(), String>> {
        let cell = self.cells.iter().find(|cell| cell.node.residents().contains(&tenant)).cloned();
        let passed = Passed {
            line: (ACCOUNT_MAIL.to_owned(), self.shared.public_id(tenant, mailbox).unwrap_or_default()),
            headers: Vec::new(),
            body,
        };
        let until = Instant::now() + ACCOUNT_MAIL_WITHIN;
        let send = async move {
            let cell = cell?;
            // A leader that does not answer may have sent it, so it is passed on only once.
            loop {
                if let Some((cluster, leader)) = cell.node.cluster().and_then(|own| Some((own, own.leader_elsewhere()?))) {
                    return serde_json::from_slice::<Result<(), String>>(&cluster.pass_on(leader, &passed, until).await?.body).ok();
                }
                match cell.send_account_mail(&passed) {
                    Some(sending) => return Some(sending.await),
                    None => sleep(PAUSE).await,
                }
            }
        };
        let unconfirmed = || Err("the mailbox did not confirm the message in time".to_owned());
        Box::pin(async move { timeout_at(until, send).await.ok().flatten().unwrap_or_else(unconfirmed) })
    }

    pub fn listeners(&self) -> Vec<(&'static str, std::net::SocketAddr)> {
        self.shared.local.running().iter().flat_map(|channel| channel.listeners()).collect()
    }

    pub fn senders(&self) -> Arc<dyn Senders> {
        Arc::new(CellSenders(self.cells.iter().map(Arc::downgrade).collect()))
    }

    /// See [`Running::finish`].
    pub async fn finish(&self) {
        for channel in self.sockets.iter().cloned().chain(self.shared.local.running()) {
            channel.finish().await;
        }
    }

    /// Takes no more work, and waits for what is under way. Web, desk and files go last, and together.
    pub async fn drain(&self) {
        self.jobs.stop().await;
        *self.shared.is_open.lock().await = false;
        let led: Vec<_> = self.cells.iter().filter_map(|cell| cell.led.lock().take()).collect();
        let mut others = self.shared.local.running();
        led.iter().for_each(|group| others.extend(group.running()));
        for channel in others.iter().rev() {
            channel.drain().await;
        }
        join_all(self.sockets.iter().map(|channel| channel.drain())).await;
    }
}

impl Drop for Channels {
    fn drop(&mut self) {
        self.sockets.iter().for_each(|channel| channel.stop());
    }
}

impl Shared {
    fn want(&self, tenant: TenantId, accounts: &Accounts) {
        let terms = |one: &Configured| {
            let kind = self.kinds.iter().find(|kind| kind.section() == one.section && kind.delivery() == policy::Delivery::Push)?;
            Some((one.public_id().to_owned(), (key(&one.account), kind.terms(one, &self.host))))
        };
        let senders: Vec<_> = accounts.0.iter().filter_map(terms).collect();
        let mut wanted = self.wanted.write();
        for old in wanted.tenants.remove(&tenant).unwrap_or_default().0 {
            if wanted.senders.get(old.public_id()).is_some_and(|(own, _)| *own == key(&old.account)) {
                wanted.senders.remove(old.public_id());
            }
        }
        for (_, (key, _)) in &senders {
            wanted.deleted.remove(key);
        }
        wanted.senders.extend(senders);
        if !accounts.0.is_empty() {
            wanted.tenants.insert(tenant, accounts.clone());
        }
    }

    /// That of the account with this name that sends replies.
    fn public_id(&self, tenant: TenantId, name: &str) -> Option<String> {
        let wanted = self.wanted.read();
        let mut own = wanted.tenants.get(&tenant)?.0.iter().filter(|one| one.delivery == policy::Delivery::Push);
        own.find(|one| one.account.name == name).map(|one| one.public_id().to_owned())
    }

    /// Takes the opt-outs out of a callback that finds no leader, since its provider may not repeat it.
    fn keep_opt_outs(&self, key: OutboxKey, head: &Parts, body: &[u8]) {
        let Some(records) = self.host.node.as_ref().and_then(|node| node.campaigns()) else { return };
        let own = self.accounts(&[key.tenant]).0.into_iter().find(|one| one.account.account == key.account);
        let Some(config) = own.as_ref().and_then(|own| own.config.downcast_ref::<ProviderConfig>()) else { return };
        let query = head.uri.query().unwrap_or_default();
        let request =
            kit::Request { method: head.method.as_str(), query, headers: &head.headers, body, now_s: (self.host.ports.clock)() };
        for (address, by) in config.opt_outs(&request) {
            tokio::spawn(records.opt_out(key.tenant, address, by, None));
        }
    }

    fn known(&self, name: &str) -> Option<(OutboxKey, Terms)> {
        self.wanted.read().senders.get(name).copied()
    }

    fn accounts(&self, tenants: &[TenantId]) -> Accounts {
        let wanted = self.wanted.read();
        Accounts(tenants.iter().filter_map(|tenant| wanted.tenants.get(tenant)).flat_map(|own| own.0.iter().cloned()).collect())
    }
}

impl Cell {
    fn open(node: &NodeHandle, shared: &Arc<Shared>) -> Arc<Self> {
        let cell = Arc::new(Self { node: node.clone(), shared: Arc::clone(shared), led: Mutex::default() });
        node.residents().into_iter().for_each(|tenant| cell.admit(tenant));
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
        self.find_any((key.tenant, key.account)).and_then(sender)
    }

    /// Telephone lines too.
    fn find_any(&self, key: Key) -> Option<(Configured, Arc<dyn Running>)> {
        self.shared.local.find(key, false).or_else(|| self.led.lock().as_ref()?.find(key, false))
    }

    /// Connects a resident tenant's accounts to the cell's outbox.
    fn admit(self: &Arc<Self>, tenant: TenantId) {
        let accounts = self.shared.accounts(&[tenant]).0.into_iter().filter(|one| one.delivery == policy::Delivery::Push);
        let mut all: Vec<_> = accounts.filter_map(|one| self.shared.known(one.public_id())).collect();
        all.extend(self.shared.wanted.read().deleted.iter().filter(|key| key.tenant == tenant).map(|key| (*key, Terms::default())));
        for (key, terms) in all {
            self.node.live().register_push(key, Arc::new(Outbox { cell: Arc::downgrade(self), key, promise: terms.promise }));
        }
    }

    fn report(&self) -> Vec<AccountStatus> {
        let status = |one: Configured| {
            let (account, local) = (one.account, &self.shared.local);
            let listening = || local.find((account.tenant, account.account), true).map(|(_, channel)| channel);
            let found = match self.find(key(&account)).map(|(_, channel)| channel).or_else(listening) {
                Some(channel) => channel.health(&account).unwrap_or_default(),
                None => local.find((account.tenant, account.account), false)?.1.health(&account)?,
            };
            let mut status = AccountStatus::new(account.tenant, account.name);
            (status.is_failing, status.last_error) = (found.health.is_failing, found.health.last_error);
            (status.inbound, status.replies, status.fetch_age_s) = (found.inbound, found.replies, found.fetch_age_s);
            status.peers = found.peers;
            if one.config.downcast_ref().is_some_and(tidegate_voice::Config::stores_audio)
                && let Some((warning, at_s)) = self.shared.file_room.warning(account.tenant)
            {
                // Neither may hide the other.
                let both = status.last_error.take().map(|(error, at_s)| (format!("{error}. Also, {warning}"), at_s));
                status.last_error = both.or(Some((warning, at_s)));
            }
            Some(status)
        };
        let mut all: Vec<_> = self.shared.accounts(&self.node.residents()).0.into_iter().filter_map(status).collect();
        all.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        all
    }

    /// Starts the leader-only channels for a term.
    async fn lead(&self, kinds: &[Arc<dyn Kind>], host: Host, residents: &[TenantId]) -> anyhow::Result<Arc<Group>> {
        let (mut group, accounts) = (Group::new(host, self.node.clone()), self.shared.accounts(residents));
        for kind in kinds {
            group.add(Arc::clone(kind), false, &accounts).await?;
        }
        Ok(Arc::new(group))
    }

    /// Answers a callback here, if its account runs here to its end.
    async fn answer(&self, passed: &Passed) -> Option<Response> {
        let path = passed.line.1.split('?').next().unwrap_or_default();
        let (key, _) = self.shared.known(path.rsplit('/').next()?)?;
        let (account, channel) = self.find(key)?;
        let mut request = Request::builder().method(passed.line.0.as_str()).uri(&passed.line.1);
        for (name, value) in &passed.headers {
            request = request.header(name, value.as_slice());
        }
        let response = channel.callback(&account, request.body(Body::from(passed.body.clone())).ok()?).await;
        // What was not taken because the term ended is the next leader's.
        let is_over = self.find(key).is_none_or(|(_, now)| !Arc::ptr_eq(&now, &channel));
        (response.status() != StatusCode::SERVICE_UNAVAILABLE || !is_over).then_some(response)
    }

    /// None unless the mailbox runs here.
    fn send_account_mail(&self, passed: &Passed) -> Option<BoxFuture<Result<(), String>>> {
        let (account, _) = self.find(self.shared.known(&passed.line.1)?.0)?;
        let email = self.shared.kinds.iter().find_map(|kind| (&**kind as &dyn Any).downcast_ref::<Email>())?;
        send_account_mail(email, &account, serde_json::from_slice(&passed.body).ok()?)
    }

    async fn answer_passed(&self, passed: Passed) -> Option<Passed> {
        if passed.line.0 == ACCOUNT_MAIL {
            let sent = self.send_account_mail(&passed)?.await;
            return Some(Passed { body: serde_json::to_vec(&sent).ok()?, ..Passed::default() });
        }
        if passed.line.0 == OUTREACH_TOPIC {
            return answer_outreach(&passed, |key| self.find_any(key).map(|(one, channel)| (one.account, channel))).await;
        }
        if Leader::is_message(&passed) {
            return self.shared.leader.receive(passed).await;
        }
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

/// Stops a cell's leader-only channels when [`follow`] panics, since nothing would then stop them at the end of the term.
struct StopOnPanic(Weak<Cell>);

impl Drop for StopOnPanic {
    fn drop(&mut self) {
        if let Some(cell) = self.0.upgrade().filter(|_| std::thread::panicking()) {
            cell.led.lock().take().inspect(|led| led.stop());
        }
    }
}

/// Starts the leader-only channels with each term that this node leads, and stops them with it.
async fn follow(cell: Weak<Cell>, cluster: Cluster, kinds: Vec<Arc<dyn Kind>>) {
    let Some((node, mut host)) = cell.upgrade().map(|cell| (cell.node.clone(), cell.shared.host.clone())) else { return };
    let _stop_on_panic = StopOnPanic(cell.clone());
    host.ports.ingress = Arc::new(node.clone());
    // A node may lead at once after its start, with accounts that were changed or deleted while it was down.
    if let Some(this) = &host.node {
        this.caught_up().await;
    }
    let (mut reign, mut residents, mut has_failed) = (None, node.residents(), false);
    // Before the first look, a tenant may have come since the cell was opened.
    let mut known: Vec<TenantId> = Vec::new();
    loop {
        let before = reign;
        tokio::select! {
            next = cluster.reign_after(reign) => reign = next,
            next = node.residents_after(&known) => residents = next,
            () = sleep(RETRY), if has_failed => {}
        }
        let Some(cell) = cell.upgrade() else { return };
        if reign != before {
            cell.led.lock().take().inspect(|led| led.stop());
        }
        let _turn = cell.shared.is_open.lock().await;
        let missing = |from: &[TenantId], of: &[TenantId]| -> Vec<_> {
            of.iter().copied().filter(|tenant| from.binary_search(tenant).is_err()).collect()
        };
        let (mut came, left) = (missing(&known, &residents), missing(&residents, &known));
        known.clone_from(&residents);
        came.iter().for_each(|tenant| cell.admit(*tenant));
        if has_failed || reign != before {
            came.clone_from(&residents);
        }
        has_failed = false;
        let mut led = cell.led.lock().clone();
        if reign.is_some() && led.is_none() {
            host.ports.notes = cluster.notes(reign);
            let started = cell.lead(&kinds, host.clone(), &residents).await;
            has_failed = started.as_ref().inspect_err(|error| tracing::error!("{error:#}; will retry")).is_err();
            led = started.ok();
            cell.led.lock().clone_from(&led);
        }
        let Some(led) = led else { continue };
        for tenant in left {
            led.update(tenant, &Accounts::default()).await;
        }
        for tenant in came {
            for (account, cause) in led.update(tenant, &cell.shared.accounts(&[tenant])).await {
                tracing::error!("account \"{}\" did not start: {cause}; will retry", account.name);
                has_failed = true;
            }
        }
    }
}

async fn callback(
    State((cells, all)): State<(Cells, Arc<[Arc<Cell>]>)>,
    UrlPath(mut name): UrlPath<String>,
    mut request: Request,
) -> Response {
    if let Some(tenant) = request.extensions().get::<TenantId>() {
        name = all[0].shared.public_id(*tenant, &name).unwrap_or_default();
        let uri = format!("/v1/callbacks/{name}?{}", request.uri().query().unwrap_or_default());
        *request.uri_mut() = uri.parse().unwrap_or_default();
    }
    let Some((key, terms)) = all[0].shared.known(&name) else { return StatusCode::NOT_FOUND.into_response() };
    if is_file_link(request.uri()) {
        return answer_file_link(&all[0].shared.host, key.tenant, request.uri().clone()).await;
    }
    if let Some((account, channel)) = all[0].shared.local.find((key.tenant, key.account), false).and_then(sender) {
        return channel.callback(&account, request).await;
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
    let mut keep_opt_outs = Some(|| all[0].shared.keep_opt_outs(key, &head, &passed.body));
    // For as long as its provider waits.
    loop {
        if let Some(answer) = all[cells.place_of(key.tenant)].answered(&passed, until).await {
            return answer;
        }
        if let Some(keep) = keep_opt_outs.take() {
            keep();
        }
        // The account has gone if its tenant has moved to another shard, where the callback is then repeated.
        if Instant::now() + PAUSE >= until || all[0].shared.known(&name).is_none() {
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
        let cell = self.cell.upgrade();
        match cell.as_ref().and_then(|cell| cell.find(self.key)) {
            Some((account, channel)) => channel.send(&account, delivery),
            None if cell.is_some_and(|cell| cell.shared.wanted.read().deleted.contains(&self.key)) => {
                Box::pin(std::future::ready(PushAnswer::Refused(Undelivered::Refused)))
            }
            // The channel starts in a moment, or the lead has gone.
            None => Box::pin(std::future::ready(PushAnswer::Later { after: BUSY_PAUSE })),
        }
    }
}
