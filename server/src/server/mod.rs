//! A node with its channels on one listener: starts the parts in order, and drains them.
//!
//! One axum server carries customers and desks (`channels`) and administration, health and metrics (`router`). Tokens of
//! customers and agents come from one authority; administration has tokens of its own.
//!
//! The body of an `async fn` is compiled in each crate that awaits it, with that crate's optimisation. The large public ones therefore
//! go through a `_boxed` function, which keeps them here, with all that they spawn. The hot path starts in `tidegate-listener`.

mod apply;
mod builder;
mod clock;
pub(crate) mod provision;
mod record;
pub(crate) mod rehearsal;
mod reload;
pub(crate) mod stopped;

pub use builder::Builder;
pub use rehearsal::{Rehearsed, rehearse};
pub use reload::ReloadError;
pub use stopped::StoppedNode;

use crate::backup::epoch;
use crate::channels::web::Web;
use crate::channels::{self, Accounts, Channels, Registry};
use crate::cluster;
use crate::config::file::{DeskSettings, WebSettings};
use crate::config::{HttpSettings, Membership};
use crate::data_dir::{self, inventory::Tracker, keys};
use crate::features::{self, Extras};
use crate::file_room::{DiskShare, FileRoom};
use crate::forwarding::{self, Forwarder};
use crate::history;
use crate::limits::{Limits, classes_for_people};
use crate::listener::{self, Admission, Screen};
use crate::mirror::{DataNode, Local, Mirror, Routed, Source};
use crate::names::Names;
use crate::resources::{Catalogue, Closer, Declared, Follower, MailSignIns, Resources, Surrounding};
use crate::shards::{Directory, Shards};
use crate::system::{random, wall_ms};
use anyhow::Context;
use apply::FromFile;
use futures_util::future::BoxFuture;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use tidegate_ai_agents::{Agents, AiConfig, Verdicts};
use tidegate_answers::NO_ANSWER;
use tidegate_answers::form::Forms;
use tidegate_channels::auth::system_clock;
use tidegate_channels::channel::Host;
use tidegate_channels::provider::Ports;
use tidegate_channels::{Key, KeyRing, NameTable, TokenAuthority};
use tidegate_feature::{Job, JobMonitor, JobRunner, Leader};
use tidegate_journal::RealDisk;
use tidegate_model::port::{AgentGrant, Blobs};
use tidegate_model::{CellId, Millis, SeatId, TenantId};
use tidegate_router::admission::{self, AdmissionConfig};
use tidegate_router::audit::{Audit, AuditError};
use tidegate_router::auth::{AdminGrant, Admins, Provider, Role, Tokens};
use tidegate_router::blobs::{self, BlobLimits, Files, FilesByCell, Tree};
use tidegate_router::documents::Documents;
use tidegate_router::http::server_api;
use tidegate_router::http::{self, Security, SignIn};
use tidegate_router::node::{Cells, NodeConfig, TenantConfig};
use tidegate_services::Features;
use tidegate_tools::FileTools;
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinHandle;

/// How long clients are asked to stay away when other nodes are there for them.
const MOVE_AFTER: Millis = Millis(100);

/// Why a server did not start or stop cleanly. Its chain of causes says what to do.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
pub struct Error(#[from] anyhow::Error);

/// What a server is assembled from. [`Builder`] fills it from a configuration.
#[derive(Default)]
pub struct Parts {
    /// Address to listen on.
    pub listen: String,
    /// The node's cells, the first one first; one without a cluster.
    pub cells: Vec<NodeConfig>,
    /// Its place among others, if it has one.
    pub cluster: Option<Membership>,
    /// Whether what people say is stored under keys, which lie beside the log.
    pub sealed: bool,
    /// The kinds of channel.
    pub registry: Registry,
    /// Their accounts.
    pub accounts: Accounts,
    /// Limits of customers and desks.
    pub sockets: (WebSettings, DeskSettings),
    /// AI agents.
    pub ai: Vec<AiConfig>,
    /// Rules by which conversations are reviewed while they run, by tenant.
    pub reviews: BTreeMap<TenantId, String>,
    /// Files.
    pub files: BlobLimits,
    /// The key behind API tokens, the audit's chain and other stored data. A standalone node also signs with it.
    pub secret: Vec<u8>,
    /// Sign-in of people.
    pub oidc: Option<crate::config::SingleSignOn>,
    /// Sessions, passwords and one-time codes.
    pub sign_in: http::SignInRules,
    /// Administration tokens.
    pub admins: Vec<(String, Role, String)>,
    /// How fast the API may be used.
    pub rates: http::RateLimits,
    /// TLS, trusted proxies, connection limits and timeouts.
    pub http: HttpSettings,
    /// Admission control. By default it lists no tenant, and so refuses nobody.
    pub admission: AdmissionConfig,
    /// The history's database, and retention.
    pub history: tidegate_history::Settings,
    /// What comes from a configuration file; none for a built-in demonstration.
    pub file: Option<FromFile>,
}

/// The tenants and their resources as a configuration has them, what resources from the API may reach and share, and the bucket for files.
#[derive(Default)]
struct FileTables {
    tools: FileTools,
    tables: Vec<crate::config::file::Tenant>,
    bounds: crate::config::Bounds,
    storage: Option<crate::config::Storage>,
    disk_share: DiskShare,
    knowledge: BTreeMap<TenantId, Vec<Arc<tidegate_answers::Document>>>,
    forms: BTreeMap<TenantId, Forms>,
}

/// Connections wait in the listener's backlog until this is dropped, so that no client sees a half-started server.
struct Starting {
    _until_dropped: oneshot::Sender<()>,
}

/// A running server.
pub struct Server {
    /// The node's cells.
    pub cells: Cells,
    /// Signs and checks the tokens of customers and agents.
    pub authority: Arc<TokenAuthority>,
    address: SocketAddr,
    admission: Arc<Admission>,
    drain_wanted: Arc<Notify>,
    audit: Audit,
    reloader: Option<tokio::sync::Mutex<reload::Reloader>>,
    tracker: Option<Tracker>,
    api: http::Api,
    applier: Option<Arc<apply::Applier>>,
    /// Seat adoption, shedding and quotas hold it weakly.
    sockets: Arc<tidegate_channels::Handle>,
    channels: Arc<Channels>,
    resources: Arc<Resources>,
    features: Arc<Features>,
    closer: Arc<Closer>,
    ai: Arc<Agents>,
    history: history::Running,
    jobs: JobRunner,
    provisioner: Arc<provision::Provisioner>,
    /// None on a standalone node.
    shards: Option<Arc<Shards>>,
    forwarder: Option<Arc<Forwarder>>,
    /// The way to the other nodes; the last to go.
    wire: Option<cluster::Link>,
    stop: oneshot::Sender<()>,
    server: JoinHandle<std::io::Result<()>>,
}

impl Server {
    /// A builder with the built-in channels.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Starts node, channels and listener; returns once it serves.
    pub async fn assemble(mut parts: Parts, dir: &Path) -> anyhow::Result<Self> {
        let mut wire = None;
        if let Some(membership) = &parts.cluster {
            let (link, data_key) = cluster::connect_data_node(membership, dir).await?;
            (wire, parts.secret) = (Some(link), data_key);
        }
        Ok(Self::assemble_boxed(parts, wire, dir, FileTables::default()).await?.0)
    }

    #[inline(never)]
    fn assemble_boxed(
        parts: Parts,
        wire: Option<cluster::Link>,
        dir: &Path,
        tables: FileTables,
    ) -> BoxFuture<'_, anyhow::Result<(Self, Starting)>> {
        Box::pin(Self::assemble_inner(parts, wire, dir, tables))
    }

    async fn assemble_inner(
        parts: Parts,
        wire: Option<cluster::Link>,
        dir: &Path,
        FileTables { tools, tables, bounds, storage, disk_share, knowledge, forms }: FileTables,
    ) -> anyhow::Result<(Self, Starting)> {
        let Parts { listen, mut cells, cluster, ai, reviews, secret, file, .. } = parts;
        let monitor = JobMonitor::new(wall_ms);
        let jobs = JobRunner::new(&monitor);
        let mut followers: Vec<Arc<dyn Follower>> = Vec::new();
        let configured: Vec<TenantConfig> = cells.iter().flat_map(|cell| cell.tenants.clone()).collect();
        // First: the log holds a descriptor for each of its segments.
        listener::raise_open_file_limit();
        let names = NameTable::new(names_of(&configured));
        let ai_names = Arc::clone(&names);
        let documents = crate::records::open(dir, cluster.is_none())?;
        let directory = cluster.as_ref().map(|membership| Directory::open(membership, &documents, dir)).transpose()?;
        let shards = directory.clone().zip(wire.as_ref()).map(|(directory, link)| Shards::new(directory, &link.carrier, &monitor));
        if let Some((membership, link)) = cluster.as_ref().zip(wire.as_ref()) {
            epoch::refuse_live_members(dir, membership, link).await?;
        }
        if let Some(shards) = shards.as_ref().filter(|_| epoch::is_restored(dir)) {
            shards.catch_up().await;
        }
        epoch::begin_epoch(dir, &documents, cluster.as_ref().and_then(|own| own.shard).unwrap_or_default())?;
        epoch::take_over(dir)?;
        for (cell, node) in (1..).zip(&mut cells) {
            epoch::tell_of_restores(node, CellId(cell), &documents, directory.as_deref());
        }
        let epoch = epoch::token_epoch(&documents);
        let declared = Declared::new(&parts.accounts, &ai, &reviews, &tables, bounds).with_tools(&tools);
        let declared = declared.with_documents(&knowledge, &tables);
        let declared = declared.with_cards(&tables).with_forms(&forms, &tables);
        // Before any listener opens: a mail server or a carrier that is refused does not try again.
        let catalogue = Catalogue::open(&parts.registry, Arc::clone(&documents), &secret, declared, directory.clone());
        let forms = catalogue.live_forms();
        followers.push(forms.clone());
        let (accounts, machines) = (catalogue.accounts(), catalogue.ai_seats());
        let ai = provision::local_ai(ai, directory.as_deref());
        let for_people = |tenant| classes_for_people(tenant, &accounts);
        let leaves_asides = cells.iter().all(|cell| cell.events.is_some());
        let built_in = tidegate_ai_agents::BuiltInModel::of(dir);
        let ai = Agents::new(&ai, &for_people, &documents, &names, built_in, leaves_asides, &jobs).await;
        let guard = security(dir, &secret)?;
        let own_secret = secret.clone();
        let signing: cluster::Signing = match &wire {
            Some(link) => link.carrier.secrets.signing(),
            None => Arc::new(move || vec![own_secret.clone()]),
        };
        let log_dir = cluster::log_directory(dir, cluster.is_some())?;
        let mut history = history::Running::new(parts.history, dir, &secret, cells.len(), &monitor);
        history.join_shard(directory.clone());
        let naming = Names::new(Arc::clone(&names));
        let (catching_up, caught_up) = tokio::sync::watch::channel(cluster.is_none());
        for cell in &mut cells {
            cell.live.withhold = Some(Arc::new(crate::deletion::may_be_deleted(&documents, &caught_up)));
        }
        let cells =
            start_cells(cells, cluster.as_ref().zip(wire.as_ref()), parts.sealed, dir, &history, &naming, &documents).await?;
        let forwarder = shards.clone().map(|shards| forwarding::start(shards, cells.first().gauges()));
        monitor.export(cells.first().gauges());
        clock::follow_corrections(&cells, &jobs).await;
        let transport = wire.as_ref().map(|link| link.carrier.clone() as _);
        let verdicts = Verdicts::of_node(dir, &cells);
        history.start(&cells, transport.clone(), &accounts, caught_up.clone())?;
        followers.push(history.account_names());
        naming.start(&cells, &history.history, &jobs).await;
        let is_controlled = file.is_some() || !parts.admission.weights.is_empty();
        let control = admission::Admission::start(parts.admission, tokio::runtime::Handle::current(), cells.first().gauges())
            .context("admission control did not start")?;
        cells.admit_with(&control);
        let controlled = is_controlled.then(|| Arc::clone(&control));
        let mut authority = TokenAuthority::new(KeyRing::new(vec![Key::new("k1", secret.clone())])?, system_clock());
        authority.follow_secrets(Arc::clone(&signing));
        let authority = Arc::new(authority.with_epoch(Arc::clone(&epoch)));
        let file_room = Arc::new(FileRoom::new(dir, parts.files.tenant_bytes, disk_share, storage.is_some()));
        let files = start_files(&cells, BlobLimits { tenant_bytes: file_room.largest_default(), ..parts.files }, dir).await?;
        let notes = channels::open_notes(&cells, dir)?;
        crate::bucket::start(storage.as_ref(), &cells, &files, &documents, &jobs).await?;
        let blobs: Arc<dyn Blobs> = Arc::new(FilesByCell::new(cells.clone(), files.clone()));
        history.read_mail_from(&blobs);
        let workplace = http::Workplace {
            documents,
            authenticator: authority.clone(),
            blobs: blobs.clone(),
            no_answer: &NO_ANSWER,
            sign_in: parts.sign_in,
            totp_key: data_dir::secret::users_key(&secret),
        };
        tidegate_people::enforce_lifecycle(&cells, Arc::clone(&workplace.documents));
        tidegate_people::enforce_blocks(&cells, Arc::clone(&workplace.documents), workplace.totp_key);
        let ports = Ports { ingress: Arc::new(cells.clone()), blobs: Some(blobs.clone()), notes, clock: system_clock() };
        let signing_key = blake3::derive_key("tidegate channel signatures 1", &secret);
        let mut host = Host::new(ports, Arc::new(cells.clone()), authority.clone(), signing_key);
        host.set_names(Arc::clone(&names));
        history.erase_in(&host);
        host.ai_seats.clone_from(&machines);
        host.inboxes = accounts.of::<Web>().into_iter().map(|(inbox, _)| ((inbox.tenant, inbox.account), inbox.name)).collect();
        let campaign_records = Arc::new(std::sync::OnceLock::new());
        let node = channels::node::ThisNode {
            campaigns: Arc::clone(&campaign_records),
            cells: cells.clone(),
            directory: dir.to_owned(),
            answers: std::sync::OnceLock::new(),
            transport,
            caught_up: caught_up.clone(),
            other_shards: forwarder.clone().map(|forwarder| forwarder as _),
        };
        let node: Arc<dyn tidegate_channels::Node> = Arc::new(node);
        host.node = Some(Arc::clone(&node));
        let node = Arc::downgrade(&node);
        let (local, (web, desk)) =
            (Local { cells: cells.clone(), assistant: ai.assistant(Arc::clone(&verdicts)), blobs }, parts.sockets);
        let routed = shards
            .as_ref()
            .map(|shards| Routed::start(shards, Some(local.clone()), &control, local.blobs.largest(), cells.first().gauges()));
        let ports = routed.as_ref().map_or_else(|| (host.ports.ingress.clone(), host.seats.clone()), |routed| routed.ports());
        let sockets = channels::Sockets::new(&accounts, ports, authority.clone(), Arc::clone(&names), |config| {
            (config.assistant, config.blobs) = (Some(local.assistant), Some(local.blobs));
            routed.iter().for_each(|routed| routed.attach(config));
            web.apply(config);
            desk.apply(config);
        });
        let sockets = sockets.context("[[tenant.inbox]] did not start")?;
        let inboxes = sockets.inboxes();
        let screen = listener::screen_with_cells(Screen::new(control, sockets.inboxes()), cells.clone());
        let mirror = routed.map(|routed| Mirror::new(routed, &sockets, names));
        // In a cluster the mirror's source passes the inboxes on.
        if mirror.is_none() {
            followers.push(sockets.clone());
        }
        let (registry, chat_mail) = channels::chat_mail::connect(parts.registry, &accounts, &cells);
        followers.push(Arc::new(chat_mail));
        let catalogue = catalogue.running(&registry);
        let leader = Leader::new(cells.first().cluster());
        let (routes, channels) = Channels::start(
            registry,
            &sockets,
            accounts,
            &cells,
            (host.clone(), Arc::clone(&file_room)),
            Arc::clone(&leader),
            &monitor,
        )
        .await?;
        let channels = Arc::new(channels);
        let sockets = Arc::new(sockets.handle().context("the web channel did not start")?);
        for cell in cells.all() {
            let desks = Arc::downgrade(&sockets);
            cell.adopt_seats_with(move |tenant, seats| {
                if let Some(desks) = desks.upgrade() {
                    desks.adopt_seats(tenant, seats);
                }
            });
        }
        if let Some(cluster) = cells.first().cluster() {
            let doors = Arc::downgrade(&sockets);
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
            sockets.adopt_seats(tenant, &seats);
        }
        forms.export_metrics(&cells);
        let drain_wanted = Arc::new(Notify::new());
        let (tokens, audit) = guard;
        let mut guard = Security::new(tokens, audit.clone(), authority.clone());
        let tokens = Arc::downgrade(&guard.tokens);
        cells.first().gauges().export("tidegate_api_tokens_expiring", "API tokens that expire within two weeks", move || {
            tokens.upgrade().map_or(0, |tokens| tokens.count_expiring())
        });
        if let Some(shards) = &shards {
            shards.attach(&cells, guard.tokens.clone(), Arc::clone(&workplace.documents));
        }
        if let Some(oidc) = parts.oidc {
            let is_https = oidc.config.redirect.starts_with("https:");
            let callback = crate::config::sub_path(&oidc.config.redirect).unwrap_or_default();
            let sub_path = callback.trim_end_matches("/v1/auth/oidc/callback").to_owned();
            let provider = Provider::new(oidc.config)?.trust_unverified_email(oidc.trust_unverified_email);
            let provider = provider.all_memberships(oidc.all_memberships);
            guard.oidc = Some(SignIn::new(provider, &secret, is_https).under(sub_path));
        }
        let others = features::openapi;
        let api = server_api(cells.clone(), table(&parts.admins)?, drain_wanted.clone(), parts.rates, others, monitor.clone())
            .guarded(guard);
        let placed = directory.clone();
        let context = tidegate_services::Context {
            cells: cells.clone(),
            documents: Arc::clone(&workplace.documents),
            history: history.history.clone(),
            blobs: Arc::clone(&workplace.blobs),
            api: api.clone(),
            leader: Arc::clone(&leader),
            keeps: Arc::new(move |tenant| placed.as_ref().is_none_or(|directory| directory.keeps_documents_of(tenant))),
            senders: channels.senders(),
            forms,
            names: ai_names,
            monitor: monitor.clone(),
            caught_up: caught_up.clone(),
            secret: secret.clone(),
            public_url: parts.http.public_url.as_deref().map(|url| url.trim_end_matches('/').to_owned()),
            epoch: Arc::clone(&epoch),
            retention_clock: Arc::new(history.retention_clock()),
        };
        let (features, connections) =
            features::start(&context, Extras { agents: &ai, verdicts: &verdicts, reviews: &reviews, node })?;
        let features = Arc::new(features);
        features::erase_through(&api, &features);
        history.start_retention(&cells, audit.clone(), Arc::clone(&features));
        followers.extend(connections.followers);
        campaign_records.get_or_init(|| connections.campaigns.records());
        let api = api.forecasting(connections.forecaster);
        api.attach_history(history.history.clone());
        let documents = Arc::clone(&workplace.documents);
        tidegate_router::http::workplace::knowledge::attach(&api, ai.knowledge());
        crate::records::start(&cells, &documents, cluster::entropy()?);
        api.attach_workplace(workplace);
        tidegate_router::http::workplace::declared::follow_secrets(&api, Arc::clone(&signing), data_dir::secret::users_key);
        let bucket = storage.as_ref().map(crate::bucket::Settings::address);
        let backups =
            crate::backup::Online::start(&context, dir, shards.clone(), bucket.clone(), crate::moves::about_backup, &jobs);
        if let Some(shards) = &shards {
            crate::other_shards::attach(&api, shards, cells.first().gauges());
            crate::moves::start(shards, &cells, (&history.history, bucket), context.records(), &api, backups, &jobs);
        }
        let around = Surrounding {
            cells: cells.clone(),
            api: api.clone(),
            host,
            channels: channels.clone(),
            leader,
            shards: shards.clone(),
            ai: Arc::downgrade(&ai),
        };
        let resources = Resources::new(catalogue, around);
        crate::deletion::start(&api, history.history.clone(), Arc::clone(&features), dir, &jobs);
        followers.push(Arc::new(Limits {
            ai: Arc::downgrade(&ai),
            admission: controlled,
            files,
            file_room,
            sockets: Arc::downgrade(&sockets),
            api: api.clone(),
            history: history.history.clone(),
        }));
        if let Some(mirror) = mirror {
            let (security, caught_up) = (api.security().cloned(), caught_up.clone());
            let source = Source::start(&mirror, DataNode { cells: cells.clone(), documents, security, epoch, caught_up })?;
            // After the limits, which it sets again for a tenant that has left.
            followers.push(source.clone());
            jobs.start(source.job());
            mirror.start(&jobs);
        }
        let applier = match file {
            Some(file) => Some(apply::Applier::start(file, &cells, &api, directory.clone(), dir, &jobs).await),
            None => None,
        };
        let provisioner = provision::Provisioner::new(&cells, shards.clone());
        jobs.start(Job::new("provisioning", Arc::clone(&provisioner), provision::Provisioner::run));
        if let Some(applier) = &applier {
            let state = (Arc::clone(applier), provisioner.present());
            jobs.start(Job::new("configuration", state, |(applier, present)| applier.follow(present)));
        }
        ai.start(&cells, Arc::new(move |tenants| crate::ai::evidence::read(&log_dir, tenants)), &caught_up, &jobs);
        resources.start(followers, &jobs).await;
        ai.provide(connections.ai_services);
        features.start_jobs(&context, &jobs);
        let closer = Closer::open(&resources, wire.as_ref().map(|link| link.carrier.clone() as _), dir);
        if applier.is_some() {
            closer.follow(&configured).await;
            jobs.start(Job::new("account-closing", Arc::clone(&closer), Closer::run));
        }
        let state = (Arc::clone(&resources), catching_up);
        jobs.start(Job::new("resource-catch-up", state, |(resources, done)| resources.catch_up_after_start(done)));
        crate::backup::removals::repeat(&api, &context.documents, caught_up.clone(), &jobs).await;
        if let Some(shards) = &shards {
            shards.catch_up().await;
        }
        let listener = listener::bind(&listen).await.with_context(|| format!("cannot listen on {listen}; is it in use?"))?;
        let address = listener.local_addr().context("the listener has no address")?;
        let (stop, stopped) = oneshot::channel();
        // Paths of customers, desks and pages are tried first; everything else is administration's, its 404 included.
        let pages = tidegate_console::routes_framed_by(move |inbox| inboxes.origins(inbox));
        let administration = http::router(api.clone());
        let routes = match &wire {
            Some(link) => routes.route("/readyz", link.check_ready(axum::routing::any_service(administration.clone()))),
            None => routes,
        };
        let routes = provisioner.hold_at_start(routes.merge(pages).fallback_service(channels.routes_before(administration)));
        let routes = if applier.is_none() { tidegate_console::mark_as_demonstration(routes) } else { routes };
        let routes = match cells.first().cluster() {
            Some(cluster) => listener::after_catching_up(routes, cluster.clone(), caught_up),
            None => routes,
        };
        let data = dir.to_owned();
        let free = move || crate::backup::free(&data).unwrap_or(0);
        cells.first().gauges().export("tidegate_disk_free_bytes", "Free space on the disk of the data directory", free);
        let help = "Refused SIP calls, logins and connections that were for no line";
        cells.first().gauges().export("tidegate_voice_stray_refusals_total", help, tidegate_voice::stray_refusals);
        let admission = Admission::start(parts.http)?;
        admission.export(cells.first().gauges());
        let public_url = listener::public_url(&admission);
        let sign_ins = MailSignIns::new(&resources, audit.clone(), signing, public_url, (listener::is_tls(&admission), address));
        tidegate_router::http::attach_mail_sign_in(&api, Arc::new(sign_ins));
        api.attach_mailer(Arc::new(channels::account_mail::Mailboxes::new(&channels, public_url)));
        tidegate_router::http::notify_absent_agents(&api, &jobs);
        let limited = Arc::downgrade(&sockets);
        cells.first().gauges().export(
            "tidegate_web_sessions_limited_total",
            "Sessions refused by web.sessions_per_second",
            move || limited.upgrade().map_or(0, |sockets| sockets.sessions_limited()),
        );
        let shutdown = Box::pin(async {
            let _ = stopped.await;
        });
        let serve = listener::serve_with(listener, Arc::clone(&admission), Some(screen), routes, forwarder.clone(), shutdown);
        let (starting, started) = oneshot::channel();
        let server = tokio::spawn(async {
            let _dropped = started.await;
            serve.await
        });
        let assembled = Self {
            cells,
            authority,
            address,
            admission,
            drain_wanted,
            audit,
            api,
            applier,
            reloader: None,
            tracker: None,
            sockets,
            channels,
            resources,
            features,
            closer,
            ai,
            history,
            jobs,
            provisioner,
            shards,
            forwarder,
            wire,
            stop,
            server,
        };
        Ok((assembled, Starting { _until_dropped: starting }))
    }

    /// Resolves when an operator asks for a drain over the API, or when the node must be started again. [`Self::drain`] then says why.
    pub async fn drain_requested(&self) {
        let Some(link) = &self.wire else { return self.drain_wanted.notified().await };
        tokio::select! {
            () = self.drain_wanted.notified() => {}
            () = link.carrier.secrets.restart_needed() => {}
        }
    }

    /// Base address for clients.
    pub fn base(&self) -> String {
        format!("{}://{}", if listener::is_tls(&self.admission) { "https" } else { "http" }, self.address)
    }

    /// Base address for people: `http.public_url`, or else [`Self::base`].
    pub fn public_url(&self) -> String {
        listener::public_url(&self.admission).map_or_else(|| self.base(), str::to_owned)
    }

    /// The address of the first listener that a channel opened for a protocol, such as `smtp`.
    pub fn listener(&self, protocol: &str) -> Option<SocketAddr> {
        self.channels.listeners().into_iter().find_map(|(own, address)| (own == protocol).then_some(address))
    }

    /// A link by which somebody becomes the first administrator; none if there is one already, or single sign-on is configured. It
    /// works once, while this server runs, and a later call replaces it.
    pub fn first_admin_link(&self) -> Option<String> {
        self.api.security().filter(|security| security.oidc.is_none())?;
        Some(format!("{}/sign-in/#invitation={}&first=1", self.public_url(), self.api.invite_first_administrator()?))
    }

    /// An agent's token, good for a day.
    pub fn agent_token(&self, tenant: TenantId, seat: SeatId) -> Result<String, Error> {
        let token = self.authority.mint_agent(&AgentGrant { tenant, seat }, 86_400);
        token.map_err(|error| anyhow::anyhow!("an agent's token could not be signed: {error:?}").into())
    }

    /// Refuses new calls and waits for those in progress, for at most their `drain_s`. Meanwhile `/readyz` fails, and requests are
    /// served for at least `http.drain_delay_s`. It waits only once, so dropping the future lets [`Self::drain`] stop at once.
    pub async fn finish_calls(&self) {
        let calls = async {
            self.features.pause().await;
            self.channels.finish().await;
        };
        tokio::join!(tidegate_listener::announce_drain(&self.admission), calls);
    }

    /// Goes down gracefully: calls finish, clients are told, what was taken is decided and answered, a snapshot is written.
    pub async fn drain(self) -> Result<(), Error> {
        self.drain_boxed().await
    }

    #[inline(never)]
    fn drain_boxed(self) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin(self.drain_inner())
    }

    async fn drain_inner(self) -> Result<(), Error> {
        self.finish_calls().await;
        self.features.finish().await;
        self.resources.stop().await;
        self.jobs.stop().await;
        self.ai.stop().await;
        if let Some(forwarder) = &self.forwarder {
            forwarder.finish_hosting().await;
        }
        self.cells.begin_drain();
        self.channels.drain().await;
        let _ = self.stop.send(());
        let drained = self.cells.drain().await;
        self.history.stop().await;
        if let Some(forwarder) = &self.forwarder {
            forwarder.drain().await;
        }
        let restart = self.wire.as_ref().map_or(Ok(()), |link| link.carrier.secrets.check_restart());
        if let Some(wire) = self.wire {
            wire.leave().await;
        }
        let served = self.server.await;
        if let Some(tracker) = self.tracker {
            tracker.refresh().await;
        }
        restart.map_err(anyhow::Error::from)?;
        served.context("the server panicked")?.context("the listener failed")?;
        drained.context("the node could not drain")?;
        Ok(())
    }
}

/// Starts the cells, each in its directory.
async fn start_cells(
    configs: Vec<NodeConfig>,
    membership: Option<(&Membership, &cluster::Link)>,
    sealed: bool,
    dir: &Path,
    history: &history::Running,
    names: &Arc<Names>,
    documents: &Arc<Documents>,
) -> anyhow::Result<Cells> {
    let mut cells = Vec::new();
    for ((cell, mut config), follower) in (1..).map(CellId).zip(configs).zip(history.history.followers()) {
        let home = data_dir::of(dir, cell);
        std::fs::create_dir_all(&home).with_context(|| format!("{} cannot be created", home.display()))?;
        let log = cluster::log_directory(&home, membership.is_some())?;
        let disk = RealDisk::open(&log).with_context(|| format!("{} cannot be used for the log", log.display()))?;
        let keys = sealed.then(|| keys::open(&home, membership.is_some())).transpose().context("the node did not start")?;
        if let Some(keys) = &keys {
            keys.on_destroy(history.on_destroy());
            keys.know_deleted_tenants(crate::deletion::is_deleted(documents));
        }
        config.keys = keys;
        config.cell.follower = Some(names.before(follower));
        cells.push((config, disk));
    }
    if let Some((membership, link)) = membership {
        return cluster::join(membership, link, cells, dir).await;
    }
    let Ok([(config, disk)]) = <[_; 1]>::try_from(cells) else { anyhow::bail!("a standalone node has one cell") };
    let node = tidegate_listener::start_cell(config, disk).await.context("the node did not start")?;
    Ok(node.into())
}

async fn start_files(cells: &Cells, limits: BlobLimits, dir: &Path) -> anyhow::Result<Vec<Files>> {
    let mut files = Vec::new();
    for (cell, node) in (1..).map(CellId).zip(cells.all()) {
        let tree = Tree::open(data_dir::of(dir, cell).join("blobs")).context("the attachment directory")?;
        files.push(Files::start(tree, limits, blobs::wall_clock(), node).await.context("files")?);
    }
    Ok(files)
}

/// API tokens and the audit of a data directory. A broken audit stops the start: nothing is done unrecorded.
fn security(dir: &Path, secret: &[u8]) -> anyhow::Result<(Tokens, Audit)> {
    let tokens = Tokens::open(&dir.join("tokens.json"), secret, wall_ms).context("API tokens")?;
    let audit = Audit::open(&dir.join("audit"), tidegate_router::audit::key(secret), wall_ms).map_err(|error| {
        let is_foreign = matches!(&error, AuditError::Broken { .. });
        let other_secret = "token.key (in a cluster, secret_file) may not be the one that wrote the audit log";
        anyhow::Error::new(error).context(if is_foreign { other_secret } else { "the audit log" })
    })?;
    Ok((tokens, audit))
}

/// The table of administrators' tokens, under a key of its own.
pub(crate) fn table(admins: &[(String, Role, String)]) -> anyhow::Result<Admins> {
    let mut table = Admins::new(random()?);
    for (name, role, token) in admins {
        table.add(token, AdminGrant::of_node(name.clone(), *role))?;
    }
    Ok(table)
}

fn signed_in(machine: &tidegate_core::Tenant) -> Vec<SeatId> {
    let seats = machine.seats().into_iter().filter(|seat| seat.presence != tidegate_model::output::Presence::SignedOut);
    // An agent without a desk has lost no connection, and needs no lease.
    seats.map(|seat| seat.seat).filter(|seat| !machine.is_deskless(*seat)).collect()
}

/// Names that people read in transcripts and offers.
fn names_of(tenants: &[TenantConfig]) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for text in tenants.iter().filter_map(|tenant| tenant.policy.as_ref()) {
        if let Ok(policy) = tidegate_core::policy::WholePolicy::parse(&text.file, &text.text) {
            names.extend(policy.queues.iter().map(|q| q.name.clone()));
            names.extend(policy.classes.iter().map(|c| c.name.clone()));
            names.extend(policy.refusals.iter().map(|r| r.reason.clone()));
            names.extend(policy.skills.iter().cloned());
        }
    }
    names
}

/// Whether a node that runs or has failed to start got its cluster's data key too late, and so must be started again.
pub fn must_restart(node: Result<&Server, &Error>) -> bool {
    match node {
        Ok(server) => server.wire.as_ref().is_some_and(|link| link.carrier.secrets.check_restart().is_err()),
        Err(error) => error.0.is::<cluster::MustRestart>(),
    }
}
