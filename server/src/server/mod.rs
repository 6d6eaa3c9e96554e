//! A node with its channels on one listener: what `serve` and `demo` both start and stop.
//!
//! One axum server carries customers and desks (`channels`) and administration, health and metrics (`router`). Tokens of
//! customers and agents come from one authority; administration has tokens of its own.

mod apply;
mod record;

pub use apply::{Applied, FromFile};

use crate::accounts::Accounts;
use crate::ai::learning::{self, Pupil};
use crate::ai::{self, AiConfig, AiSeats, Beside};
use crate::cluster;
use crate::config::{HttpSettings, Membership};
use crate::hearing::Hearing;
use crate::home;
use crate::keys;
use crate::listener::{self, Admission};
use crate::providers::ProviderConfig;
use anyhow::Context;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tidegate_answers::dialogue::Mode;
use tidegate_channels as channels;
use tidegate_channels::{Config, Inbox, Key, KeyRing, MediaType, NameTable, TokenAuthority};
use tidegate_journal::RealDisk;
use tidegate_model::port::{AgentGrant, Blobs};
use tidegate_model::{CellId, Millis, SeatId, TenantId};
use tidegate_router::audit::{Audit, AuditError};
use tidegate_router::auth::{AdminGrant, Admins, Provider, Role, Tokens};
use tidegate_router::blobs::{self, BlobLimits, Files, FilesByCell, Tree};
use tidegate_router::http::{self, Security, SignIn};
use tidegate_router::node::{Cells, Node, NodeConfig, TenantConfig};
use tidegate_wire::NodeWire;
use tokio::net::TcpListener;
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;

/// How long clients are asked to stay away when the node goes down.
const RETRY_AFTER: Millis = Millis(1_000);
/// The same when other nodes are there for them.
const MOVE_AFTER: Millis = Millis(100);

/// What a floor is started with.
pub struct FloorConfig {
    /// Address to listen on.
    pub listen: String,
    /// The node's cells, the first one first; one without a cluster.
    pub cells: Vec<NodeConfig>,
    /// Its place among others, if it has one.
    pub cluster: Option<Membership>,
    /// Whether what people say is stored under keys, which lie beside the log.
    pub sealed: bool,
    /// Web inboxes.
    pub inboxes: Vec<Inbox>,
    /// Accounts at providers.
    pub providers: Vec<ProviderConfig>,
    /// AI agents.
    pub ai: Vec<AiConfig>,
    /// Rules by which conversations are reviewed while they run, by tenant.
    pub reviews: BTreeMap<TenantId, String>,
    /// Files.
    pub files: FileSettings,
    /// The node's secret, behind the tokens of customers and agents, API tokens and the audit's chain; the same after a
    /// restart keeps them valid.
    pub secret: Vec<u8>,
    /// Sign-in of people.
    pub oidc: Option<crate::config::SingleSignOn>,
    /// Administration tokens.
    pub admins: Vec<(String, Role, String)>,
    /// How fast the API may be used.
    pub rates: http::RateLimits,
    /// Connection limits and timeouts.
    pub http: HttpSettings,
    /// What comes from a configuration file; none for a built-in demonstration.
    pub file: Option<FromFile>,
    /// Lets channels adjust.
    pub tune: fn(&mut Config),
}

impl FloorConfig {
    /// The tenants of all cells.
    pub fn tenants(&self) -> impl Iterator<Item = &TenantConfig> {
        self.cells.iter().flat_map(|cell| &cell.tenants)
    }
}

/// What files are taken, and how many.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FileSettings {
    /// Limits of the store.
    pub limits: BlobLimits,
    /// Kinds by inbox, of those that have a list.
    pub by_inbox: BTreeMap<String, Vec<MediaType>>,
}

/// A running floor.
pub struct Floor {
    /// The node's cells.
    pub cells: Cells,
    /// Who mints tokens.
    pub authority: Arc<TokenAuthority>,
    /// Where it listens.
    pub address: SocketAddr,
    /// Notified when an operator asks for a drain.
    pub drain_wanted: Arc<Notify>,
    /// The audit of administrative acts.
    pub audit: Audit,
    api: http::Api,
    applier: Option<Arc<apply::Applier>>,
    channels: Arc<channels::Handle>,
    providers: Accounts,
    ai: AiSeats,
    hearing: Vec<Hearing>,
    learning: Option<JoinHandle<()>>,
    /// The way to the other nodes; the last to go.
    wire: Option<NodeWire>,
    stop: oneshot::Sender<()>,
    server: JoinHandle<std::io::Result<()>>,
}

impl Floor {
    /// Takes over another list of the cluster's nodes.
    ///
    /// # Errors
    /// An address that cannot be resolved; nothing has changed.
    pub async fn list(&self, membership: &Membership) -> anyhow::Result<()> {
        match &self.wire {
            Some(wire) => cluster::list(membership, wire, &self.cells).await,
            None => Ok(()),
        }
    }

    /// Starts node, channels and listener; returns once it serves.
    pub async fn start(config: FloorConfig, dir: &Path) -> anyhow::Result<Self> {
        let configured: Vec<TenantConfig> = config.tenants().cloned().collect();
        let FloorConfig {
            listen,
            cells,
            cluster,
            sealed,
            inboxes,
            providers,
            mut ai,
            reviews,
            files,
            secret,
            oidc,
            admins,
            rates,
            http: http_settings,
            file,
            tune,
        } = config;
        // First: the log holds a descriptor for each of its segments.
        listener::raise_open_file_limit();
        ai.iter_mut().for_each(|ai| ai.agent.leaves_asides = cells.iter().all(|cell| cell.events.is_some()));
        let pupils: Vec<Pupil> = ai.iter().filter_map(Pupil::of).collect();
        let machines: BTreeSet<_> = ai.iter().map(|ai| (ai.tenant, ai.seat)).collect();
        let names = NameTable::new(names_of(&configured));
        ai.iter().for_each(|ai| names.mark_ai(ai.tenant, ai.seat));
        let learnt = ai::learn(ai).await?;
        let guard = security(dir, &secret)?;
        let key = Key::new("k1", secret.clone());
        let log_dir = cluster::log_directory(dir, cluster.is_some())?;
        let (cells, wire) = start_cells(cells, cluster.as_ref(), sealed, dir).await?;
        let authority = Arc::new(TokenAuthority::new(KeyRing::new(vec![key])?, channels::auth::system_clock()));
        let mut config = Config::new(inboxes, authority.clone(), names);
        config.files.by_inbox = files.by_inbox;
        let blobs = start_files(&cells, files.limits, dir).await?;
        config.blobs = Some(Arc::clone(&blobs));
        config.channels = providers.iter().map(ProviderConfig::account).map(|a| ((a.tenant, a.account), a.name.clone())).collect();
        config.assistant = Beside::of(&learnt, dir)?;
        let (callbacks, providers) = Accounts::open(&providers, &machines, &cells, &blobs, dir)?;
        if let Some(file) = &file {
            file.web.apply(&mut config);
            file.desk.apply(&mut config);
        }
        tune(&mut config);
        let (customers, channels) =
            channels::router(config, Arc::new(cells.clone()), Arc::new(cells.clone()), authority.clone()).context("channels")?;
        let channels = Arc::new(channels);
        channels.allow(file.as_ref().map(|file| file.allow.clone()).unwrap_or_default());
        for gauge in channels.gauges() {
            // Weak: the channels hold the node, and the node's gauges must not hold the channels in turn.
            let (name, handle) = (gauge.name, Arc::downgrade(&channels));
            let used = move || handle.upgrade()?.gauges().iter().find(|g| g.name == name).map(|g| g.used as u64);
            cells.first().gauges().register(name, gauge.limit as u64, used);
        }
        for cell in cells.all() {
            let desks = Arc::downgrade(&channels);
            cell.adopt_seats_with(move |tenant, seats| {
                if let Some(desks) = desks.upgrade() {
                    desks.adopt_seats(tenant, seats);
                }
            });
        }
        if let Some(cluster) = cells.first().cluster() {
            let doors = Arc::downgrade(&channels);
            cluster.shed_with(move |sheds| {
                if let Some(doors) = doors.upgrade() {
                    doors.shed(sheds.then_some(MOVE_AFTER));
                }
            });
        }
        // In a cluster whoever leads does it, for the desks of all nodes.
        for tenant in cells.first().residents().into_iter().filter(|_| cluster.is_none()) {
            // Seats that were signed in before a restart: their leases run from now. AI agents keep theirs without one.
            let mut seats = cells.of(tenant).query(tenant, signed_in).await.unwrap_or_default();
            seats.retain(|seat| !machines.contains(&(tenant, *seat)));
            channels.adopt_seats(tenant, &seats);
        }
        let hear = |cell| Hearing::start(cell, reviews.clone(), machines.clone(), providers.senders());
        let hearing = cells.all().iter().filter_map(hear).collect();
        let drain_wanted = Arc::new(Notify::new());
        let (tokens, audit) = guard;
        let mut guard = Security::new(tokens, audit.clone(), authority.clone());
        if let Some(oidc) = oidc {
            let is_https = oidc.config.redirect.starts_with("https:");
            let provider = Provider::new(oidc.config)?.trust_unverified_email(oidc.trust_unverified_email);
            guard.oidc = Some(SignIn::new(provider, &secret, is_https));
        }
        let others = Some(channels::openapi());
        let api = http::Api::beside(cells.clone(), table(&admins)?, drain_wanted.clone(), rates, others).guarded(guard);
        let applier = match file {
            Some(file) => Some(apply::Applier::start(file, &cells, &api, dir).await),
            None => None,
        };
        let ai = AiSeats::start(learnt, &cells);
        let learning = learning::start(pupils, &cells, log_dir, ai.trusted());
        let listener = TcpListener::bind(&listen).await.with_context(|| format!("cannot listen on {listen}; is it in use?"))?;
        let address = listener.local_addr().context("the listener has no address")?;
        let (stop, stopped) = oneshot::channel();
        // Paths of customers, desks and pages are tried first; everything else is administration's, its 404 included.
        let routes = customers.merge(callbacks).merge(tidegate_console::routes()).fallback_service(http::router(api.clone()));
        let admission = Admission::start(http_settings)?;
        admission.export(cells.first().gauges());
        let shutdown = async {
            let _ = stopped.await;
        };
        let server = tokio::spawn(listener::serve(listener, admission, routes, shutdown));
        Ok(Self {
            cells,
            authority,
            address,
            drain_wanted,
            audit,
            api,
            applier,
            channels,
            providers,
            ai,
            hearing,
            learning,
            wire,
            stop,
            server,
        })
    }

    /// Base address for clients.
    pub fn base(&self) -> String {
        format!("http://{}", self.address)
    }

    /// An agent's token, good for a day.
    pub fn agent_token(&self, tenant: TenantId, seat: SeatId) -> anyhow::Result<String> {
        let token = self.authority.mint_agent(&AgentGrant { tenant, seat }, 86_400);
        token.map_err(|error| anyhow::anyhow!("an agent's token could not be signed: {error:?}"))
    }

    /// What an AI agent is trusted with from now on.
    pub fn trust(&self, tenant: TenantId, seat: SeatId, modes: BTreeMap<String, Mode>) {
        self.ai.trust(tenant, seat, modes);
    }

    /// Rules by which conversations are reviewed from now on, by tenant.
    pub fn review(&self, reviews: &BTreeMap<TenantId, String>) {
        for hearing in &self.hearing {
            hearing.review(reviews.clone());
        }
    }

    /// Other administration tokens from now on.
    pub fn replace_admins(&self, admins: &[(String, Role, String)]) -> anyhow::Result<()> {
        self.api.replace_admins(table(admins)?);
        Ok(())
    }

    /// Goes down gracefully: clients are told, what was taken is decided and answered, a snapshot is written.
    pub async fn drain(self) -> anyhow::Result<()> {
        if let Some(learning) = &self.learning {
            learning.abort();
        }
        self.ai.stop().await;
        for hearing in self.hearing {
            hearing.stop().await;
        }
        self.cells.begin_drain();
        self.providers.drain().await;
        self.channels.drain(RETRY_AFTER).await;
        let _ = self.stop.send(());
        let drained = self.cells.drain().await;
        if let Some(wire) = self.wire {
            wire.leave().await;
        }
        self.server.await.context("the server panicked")?.context("the listener failed")?;
        drained.context("the node could not drain")?;
        Ok(())
    }
}

/// Starts the cells, each in its directory; with the way to the other nodes, where there are any.
async fn start_cells(
    configs: Vec<NodeConfig>,
    membership: Option<&Membership>,
    sealed: bool,
    dir: &Path,
) -> anyhow::Result<(Cells, Option<NodeWire>)> {
    let mut cells = Vec::new();
    for (cell, mut config) in (1..).map(CellId).zip(configs) {
        let home = home::of(dir, cell);
        std::fs::create_dir_all(&home).with_context(|| format!("{} cannot be created", home.display()))?;
        let log = cluster::log_directory(&home, membership.is_some())?;
        let disk = RealDisk::open(&log).with_context(|| format!("{} cannot be used for the log", log.display()))?;
        config.keys = sealed.then(|| keys::open(&home, membership.is_some())).transpose().context("the node did not start")?;
        cells.push((config, disk));
    }
    if let Some(membership) = membership {
        return cluster::join(membership, cells, dir).await.map(|(cells, wire)| (cells, Some(wire)));
    }
    let Ok([(config, disk)]) = <[_; 1]>::try_from(cells) else { anyhow::bail!("a standalone node has one cell") };
    let node = Node::start(config, disk, &tokio::runtime::Handle::current()).await.context("the node did not start")?;
    Ok((node.into(), None))
}

async fn start_files(cells: &Cells, limits: BlobLimits, dir: &Path) -> anyhow::Result<Arc<dyn Blobs>> {
    let mut files = Vec::new();
    for (cell, node) in (1..).map(CellId).zip(cells.all()) {
        let tree = Tree::open(home::of(dir, cell).join("blobs")).context("the attachment directory")?;
        files.push(Files::start(tree, limits, blobs::wall_clock(), node).await.context("files")?);
    }
    Ok(Arc::new(FilesByCell::new(cells.clone(), files)))
}

/// API tokens and the audit of a data directory. A broken audit stops the start: nothing is done unrecorded.
fn security(dir: &Path, secret: &[u8]) -> anyhow::Result<(Tokens, Audit)> {
    let tokens = Tokens::open(&dir.join("tokens.json"), secret, wall_ms).context("API tokens")?;
    let audit = Audit::open(&dir.join("audit"), audit_key(secret), wall_ms).map_err(|error| {
        // When even the first record does not verify, the secret is the likelier cause.
        let is_first = matches!(&error, AuditError::Broken { broken, .. } if broken.what.starts_with("record 1 was modified"));
        let other_secret = "token.key (in a cluster, secret_file) may not be the one that wrote the audit log";
        anyhow::Error::new(error).context(if is_first { other_secret } else { "the audit log" })
    })?;
    Ok((tokens, audit))
}

/// The key of the audit's chain, from the node's secret.
pub fn audit_key(secret: &[u8]) -> [u8; 32] {
    tidegate_router::audit::key(secret)
}

/// Wall clock, in milliseconds since the Unix epoch.
pub fn wall_ms() -> u64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since.map_or(0, |span| u64::try_from(span.as_millis()).unwrap_or(u64::MAX))
}

/// The table of administrators' tokens, under a key of its own.
fn table(admins: &[(String, Role, String)]) -> anyhow::Result<Admins> {
    let mut table = Admins::new(random()?);
    for (name, role, token) in admins {
        table.add(token, AdminGrant::of_node(name.clone(), *role))?;
    }
    Ok(table)
}

fn signed_in(machine: &tidegate_core::Tenant) -> Vec<SeatId> {
    let seats = machine.seats().into_iter().filter(|seat| seat.presence != tidegate_model::output::Presence::SignedOut);
    seats.map(|seat| seat.seat).collect()
}

/// Names that people read in transcripts and offers.
fn names_of(tenants: &[TenantConfig]) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for text in tenants.iter().filter_map(|tenant| tenant.policy.as_ref()) {
        if let Ok(policy) = tidegate_core::policy::parse(&text.file, &text.text) {
            names.extend(policy.queues.iter().map(|q| q.name.clone()));
            names.extend(policy.classes.iter().map(|c| c.name.clone()));
            names.extend(policy.refusals.iter().map(|r| r.reason.clone()));
            names.extend(policy.skills);
        }
    }
    names
}

/// Bytes of the operating system's entropy.
pub fn random() -> anyhow::Result<[u8; 32]> {
    let mut bytes = [0; 32];
    getrandom::fill(&mut bytes).map_err(|error| anyhow::anyhow!("the system's random number generator failed: {error}"))?;
    Ok(bytes)
}

/// A random token, in hexadecimal.
pub fn random_token() -> anyhow::Result<String> {
    Ok(random()?.iter().map(|b| format!("{b:02x}")).collect())
}
