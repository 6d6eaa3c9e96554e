//! [`Edge`]: a node that holds sockets and no data.
//!
//! Web chat and desks run here, on ports that lead to each tenant's shard, with the settings that the mirror copies. `routes` has
//! the few requests that are about this node. All others are passed on whole.

mod routes;

use crate::channels::{Accounts, Registry, Sockets};
use crate::cluster;
use crate::config::{self, Checked, Environment};
use crate::forwarding::{self, Forwarder};
use crate::listener::{self, Screen};
use crate::mirror::{Mirror, Routed};
use crate::server::{Error, ReloadError, table as admins_table};
use crate::shards::Shards;
use anyhow::{Context, anyhow};
use futures_util::future::BoxFuture;
use parking_lot::RwLock;
use routes::Own;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tidegate_channels::auth::system_clock;
use tidegate_channels::{Handle, Key, KeyRing, NameTable, TokenAuthority};
use tidegate_feature::{Job, JobMonitor, JobRunner};
use tidegate_model::Millis;
use tidegate_router::admission::Admission;
use tidegate_router::gauge::Gauges;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

/// How long clients are asked to stay away when other nodes are there for them.
const MOVE_AFTER: Millis = Millis(100);
/// An edge that has reached no data node for so long sends its clients to other nodes. A restart of a shard takes less.
const CUT_OFF_AFTER: Duration = Duration::from_secs(30);
/// The time between two looks at that.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// A running edge.
pub struct Edge {
    own: Arc<Own>,
    address: SocketAddr,
    listening: Arc<listener::Admission>,
    sockets: Arc<Handle>,
    forwarder: Arc<Forwarder>,
    /// The file, the environment of the start, and the configuration in force.
    configured: (PathBuf, Environment, Checked),
    jobs: JobRunner,
    link: cluster::Link,
    stop: oneshot::Sender<()>,
    server: JoinHandle<std::io::Result<()>>,
}

impl Edge {
    /// Whether a configuration makes this node an edge.
    pub fn is_configured(checked: &Checked) -> bool {
        checked.cluster.as_ref().is_some_and(|membership| membership.is_edge())
    }

    /// Starts on the configuration that was read from `file`, and returns once it listens. `listen` overrides the file's address.
    #[inline(never)]
    pub fn start(
        checked: Checked,
        file: PathBuf,
        environment: Environment,
        listen: Option<String>,
    ) -> BoxFuture<'static, Result<Self, Error>> {
        Box::pin(async move { Ok(Self::assemble(checked, file, environment, listen).await?) })
    }

    async fn assemble(checked: Checked, file: PathBuf, environment: Environment, listen: Option<String>) -> anyhow::Result<Self> {
        let membership = checked.cluster.as_ref().filter(|membership| membership.is_edge()).context("this node is not an edge")?;
        listener::raise_open_file_limit();
        let monitor = JobMonitor::new(crate::system::wall_ms);
        let (shards, link) = crate::shards::start_edge(membership, &monitor).await?;
        let gauges = Gauges::new();
        monitor.export(&gauges);
        let admission = Admission::start(checked.admission.clone(), tokio::runtime::Handle::current(), &gauges)
            .context("admission control did not start")?;
        let routed = Routed::start(&shards, None, &admission, checked.files.file_bytes, &gauges);
        let (copies, names) = (Arc::clone(&routed.copies), NameTable::new(Vec::<String>::new()));
        let mut authority = TokenAuthority::new(KeyRing::new(vec![Key::new("k1", membership.secret.clone())])?, system_clock());
        authority.follow_secrets(link.carrier.secrets.signing());
        let authority = Arc::new(copies.judge_tokens(authority));
        let sockets = Sockets::new(&Accounts::default(), routed.ports(), authority, Arc::clone(&names), |config| {
            routed.attach(config);
            checked.web.apply(config);
            checked.desk.apply(config);
        })?;
        let (routes, handle) = sockets.start_alone();
        let handle = Arc::new(handle);
        export(&handle, &gauges);
        let mirror = Mirror::new(routed, &sockets, names);
        let listening = listener::Admission::start(checked.http.clone())?;
        listening.export(&gauges);
        let forwarder = forwarding::start(Arc::clone(&shards), &gauges);
        let (screen, inboxes) = (Screen::new(Arc::clone(&admission), sockets.inboxes()), sockets.inboxes());
        let (checks, is_draining, was_ready, drain_wanted) = Default::default();
        let admins = RwLock::new(admins_table(&checked.tokens)?);
        let own = Arc::new(Own { shards, copies, mirror, admission, gauges, admins, checks, is_draining, was_ready, drain_wanted });
        let pages = tidegate_console::routes_framed_by(move |inbox| inboxes.origins(inbox));
        let routes = forwarder.or_any_shard(routes.merge(pages).merge(routes::router(&own, &link)));
        let listen = listen.unwrap_or_else(|| checked.listen.clone());
        let listener = listener::bind(&listen).await.with_context(|| format!("cannot listen on {listen}; is it in use?"))?;
        let address = listener.local_addr().context("the listener has no address")?;
        let jobs = JobRunner::new(&monitor);
        own.mirror.start(&jobs);
        let state = (Arc::clone(&own.shards), Arc::clone(&handle));
        jobs.start(Job::new("edge-shedding", state, |(shards, sockets)| shed_while_cut_off(shards, sockets)));
        let (stop, stopped) = oneshot::channel();
        let shutdown = async {
            let _ = stopped.await;
        };
        let passing = Some(Arc::clone(&forwarder));
        let server =
            tokio::spawn(listener::serve_with(listener, Arc::clone(&listening), Some(screen), routes, passing, Box::pin(shutdown)));
        let configured = (file, environment, checked);
        Ok(Self { own, address, listening, sockets: handle, forwarder, configured, jobs, link, stop, server })
    }

    /// Base address for clients.
    pub fn base(&self) -> String {
        format!("{}://{}", if listener::is_tls(&self.listening) { "https" } else { "http" }, self.address)
    }

    /// Fails `/readyz`, and goes on serving for `http.drain_delay_s`.
    pub async fn announce_drain(&self) {
        tidegate_listener::announce_drain(&self.listening).await;
    }

    /// Resolves when an operator asks for a drain over the API.
    pub async fn drain_requested(&self) {
        self.own.drain_wanted.notified().await;
    }

    /// Reads the configuration file again and applies what concerns an edge; says what was done. Tenants are the data nodes' matter.
    ///
    /// # Errors
    /// [`ReloadError::Refused`].
    pub async fn reload(&mut self, set_log_level: impl FnOnce(&str)) -> Result<String, ReloadError> {
        let (done, level) = self.apply_file().await.map_err(ReloadError::Refused)?;
        if let Some(level) = level {
            set_log_level(&level);
        }
        Ok(if done.is_empty() { "nothing has changed".to_owned() } else { done.join(", ") })
    }

    /// What has changed, and the log level if it is another.
    async fn apply_file(&mut self) -> anyhow::Result<(Vec<String>, Option<String>)> {
        let (path, environment) = (self.configured.0.clone(), self.configured.1.clone());
        let read = tokio::task::spawn_blocking(move || config::read_for(&path, &environment, &Registry::default()));
        let next = read.await.context("the configuration could not be read")??;
        let change = config::change(&self.configured.2, &next).map_err(|reasons| anyhow!(reasons.join("\n")))?;
        change.nodes.iter().try_for_each(|membership| self.own.shards.check_reload(&membership.layout))?;
        let admins = admins_table(&next.tokens)?;
        let mut done = listener::reload(&self.listening, &next.http).await?;
        if let Some(membership) = &next.cluster {
            done.extend(self.link.reload(membership, &change).await?);
        }
        *self.own.admins.write() = admins;
        self.sockets.set_desk_origins(&next.desk.origins);
        change.nodes.iter().for_each(|membership| self.own.shards.list_again(membership));
        let parts = [
            change.tokens.then(|| "administration tokens".to_owned()),
            change.desk_origins.then(|| "the origins of desks".to_owned()),
            change.nodes.map(|membership| format!("the list of {} nodes", membership.layout.nodes.len())),
            change.level.as_ref().map(|level| format!("log level {level:?}")),
        ];
        done.extend(parts.into_iter().flatten());
        self.configured.2 = next;
        Ok((done, change.level))
    }

    /// Goes down gracefully: clients are sent to other nodes, and the requests under way are answered.
    #[inline(never)]
    pub fn drain(self) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(async move {
            self.own.is_draining.store(true, Ordering::Relaxed);
            self.forwarder.begin_drain();
            self.sockets.drain(MOVE_AFTER).await;
            let _ = self.stop.send(());
            let served = self.server.await;
            self.jobs.stop().await;
            self.link.leave().await;
            Ok(served.context("the server panicked")?.context("the listener failed")?)
        })
    }
}

/// Adds the sockets' queues and counts to the metrics.
fn export(sockets: &Arc<Handle>, gauges: &Gauges) {
    for gauge in sockets.gauges() {
        let (name, sockets) = (gauge.name, Arc::downgrade(sockets));
        let used = move || sockets.upgrade()?.gauges().iter().find(|gauge| gauge.name == name).map(|gauge| gauge.used as u64);
        gauges.register(name, gauge.limit as u64, used);
    }
    let sockets = Arc::downgrade(sockets);
    let limited = move || sockets.upgrade().map_or(0, |sockets| sockets.sessions_limited());
    gauges.export("tidegate_web_sessions_limited_total", "Sessions refused by web.sessions_per_second", limited);
}

/// A load balancer does not move open sockets.
async fn shed_while_cut_off(shards: Arc<Shards>, sockets: Arc<Handle>) {
    let mut reached = Instant::now();
    loop {
        if shards.list().iter().flat_map(|shard| &shard.nodes).any(|node| shards.is_connected(*node)) {
            reached = Instant::now();
        }
        sockets.shed((reached.elapsed() >= CUT_OFF_AFTER).then_some(MOVE_AFTER));
        sleep(LOOK_EVERY).await;
    }
}
