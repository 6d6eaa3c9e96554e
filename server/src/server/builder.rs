//! From a configuration to a running [`Server`].

use super::apply::FromFile;
use super::reload::{Reloader, SetLogLevel};
use super::{Error, Parts, Server};
use crate::channels::Registry;
use crate::config::{self, Checked, Environment};
use crate::data_dir::{self, inventory, secret};
use crate::{backup, cluster};
use anyhow::Context;
use futures_util::future::{BoxFuture, OptionFuture};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tidegate_channels::channel::Channel;
use tidegate_model::{CellId, Millis, TenantId};
use tidegate_router::actors::LiveConfig;
use tidegate_router::auth::Role;
use tidegate_router::cell::{CellConfig, PassageTap};
use tidegate_router::events::EventsConfig;
use tidegate_router::http::RateLimits;
use tidegate_router::log_time::{ClockSource, SystemClock};
use tidegate_router::node::NodeConfig;
use tidegate_router::webhook::WebhooksConfig;

/// The most time between two batches of a busy log. Nobody on a network notices it, and it saves most syncs and wake-ups.
const BATCH_SPACING: Duration = Duration::from_millis(4);
/// A conversation's actor stops after this long without an event, so that a waiting customer does not hold its memory.
const ACTOR_IDLE: Duration = Duration::from_millis(250);

/// Builds a [`Server`]. Only [`Self::config_file`] is required.
#[derive(Default)]
#[must_use]
pub struct Builder {
    registry: Registry,
    file: Option<PathBuf>,
    checked: Option<Checked>,
    environment: Environment,
    data_dir: Option<PathBuf>,
    listen: Option<String>,
    rates: RateLimits,
    tokens: Vec<(String, Role, String)>,
    set_log_level: Option<SetLogLevel>,
    clock: Option<Arc<dyn ClockSource>>,
    pub(crate) tap: Option<Arc<dyn PassageTap>>,
}

impl Builder {
    /// The configuration file, which [`Server::reload`] reads again.
    pub fn config_file(self, path: impl Into<PathBuf>) -> Self {
        Self { file: Some(path.into()), ..self }
    }

    /// A configuration that was read already.
    pub fn checked(self, checked: Checked) -> Self {
        Self { checked: Some(checked), ..self }
    }

    /// Variables that override the file, such as `TIDEGATE__LISTEN`. The server never reads the process's own.
    pub fn environment(self, environment: Environment) -> Self {
        Self { environment, ..self }
    }

    /// Adds a channel, and with it a section of the configuration.
    pub fn channel(self, channel: impl Channel) -> Self {
        Self { registry: self.registry.with(channel), ..self }
    }

    /// Overrides `data_dir`.
    pub fn data_dir(self, path: impl Into<PathBuf>) -> Self {
        Self { data_dir: Some(path.into()), ..self }
    }

    /// Overrides `listen`.
    pub fn listen(self, address: impl Into<String>) -> Self {
        Self { listen: Some(address.into()), ..self }
    }

    /// Another source of log time, so that tests need not wait for deadlines.
    pub fn clock(self, clock: Arc<dyn ClockSource>) -> Self {
        Self { clock: Some(clock), ..self }
    }

    /// Other rate limits for the API.
    pub fn rates(self, rates: RateLimits) -> Self {
        Self { rates, ..self }
    }

    /// Adds an administration token that the file does not name.
    pub fn admin_token(mut self, holder: impl Into<String>, role: Role, token: impl Into<String>) -> Self {
        self.tokens.push((holder.into(), role, token.into()));
        self
    }

    /// Called when a reload changes `log.level`. The server logs through `tracing` and installs no subscriber.
    pub fn on_log_level(self, set: impl Fn(&str) + Send + Sync + 'static) -> Self {
        Self { set_log_level: Some(Box::new(set)), ..self }
    }

    /// Starts the server on the current multi-threaded runtime; returns once it serves.
    ///
    /// # Errors
    /// Every fault of the configuration with its line, or what else failed.
    pub async fn start(self) -> Result<Server, Error> {
        self.start_boxed().await
    }

    #[inline(never)]
    fn start_boxed(self) -> BoxFuture<'static, Result<Server, Error>> {
        Box::pin(self.start_inner())
    }

    async fn start_inner(self) -> Result<Server, Error> {
        let Self { registry, file, environment, tokens, set_log_level, .. } = self;
        let checked = match self.checked {
            Some(checked) => checked,
            None => config::read_for(file.as_deref().context("no configuration file was given")?, &environment, &registry)?,
        };
        if checked.cluster.as_ref().is_some_and(config::Membership::is_edge) {
            return Err(anyhow::anyhow!("this node is an edge, which holds no data: start it with `tidegate serve`").into());
        }
        let dir = &self.data_dir.unwrap_or_else(|| checked.data_dir.clone());
        std::fs::create_dir_all(dir).with_context(|| format!("{} cannot be created", dir.display()))?;
        backup::refuse_unfinished(dir)?;
        if checked.cluster.is_none() {
            // Says so if this is a cluster node's directory, which has other files.
            cluster::log_directory(dir, false)?;
        }
        inventory::check(dir, checked.cluster.is_some())?;
        let shard = checked.cluster.as_ref().and_then(|own| own.shard).unwrap_or_default();
        backup::epoch::refuse_live_writer(dir, &checked.history, shard).await?;
        let (link, secret) = match &checked.cluster {
            Some(membership) => cluster::connect_data_node(membership, dir).await.map(|(link, key)| (Some(link), key))?,
            None => (None, secret::open(dir)?),
        };
        if let Some((membership, link)) = checked.cluster.as_ref().zip(link.as_ref()) {
            crate::growth::convert(dir, membership, link, &cell_of(&checked, dir, data_dir::FIRST, None).cell).await?;
        }
        let token_key = checked.cluster.is_none().then(|| secret::fingerprint(&secret));
        inventory::report(dir)?;
        let count = checked.cluster.as_ref().map_or(1, |cluster| cluster.cells);
        let tapped = |mut node: NodeConfig| {
            node.cell.passages.clone_from(&self.tap);
            node
        };
        let parts = Parts {
            listen: self.listen.unwrap_or_else(|| checked.listen.clone()),
            cells: (1..=count).map(|cell| tapped(cell_of(&checked, dir, CellId(cell), self.clock.as_ref()))).collect(),
            cluster: checked.cluster.clone(),
            sealed: true,
            registry: registry.clone(),
            accounts: checked.accounts.clone(),
            sockets: (checked.web, checked.desk.clone()),
            ai: checked.ai.clone(),
            reviews: checked.reviews.clone(),
            files: checked.files,
            secret,
            oidc: checked.oidc.clone(),
            sign_in: checked.sign_in,
            admins: checked.tokens.iter().chain(&tokens).cloned().collect(),
            rates: self.rates,
            http: checked.http.clone(),
            admission: checked.admission.clone(),
            history: checked.history.clone(),
            file: file.is_some().then(|| FromFile::of(&checked)),
        };
        let tables = super::FileTables {
            tools: checked.tools.clone(),
            tables: checked.tables.clone(),
            bounds: checked.bounds.clone(),
            storage: checked.storage.clone(),
            disk_share: crate::file_room::DiskShare::among(checked.tenants_without_file_quota(), dir),
            knowledge: checked.knowledge.clone(),
            forms: checked.forms.clone(),
        };
        let secrets = link.as_ref().map(|link| Arc::clone(&link.carrier.secrets));
        // An isolated node would wait for its majority for ever.
        let (mut server, _starting) = tokio::select! {
            server = Server::assemble_boxed(parts, link, dir, tables) => server?,
            Some(()) = OptionFuture::from(secrets.as_ref().map(|secrets| secrets.restart_needed())) => return Err(anyhow::Error::from(cluster::MustRestart).into()),
        };
        server.provisioner.follow(&checked);
        super::clock::warn_if_behind(&server.cells);
        server.resources.create_first_inbox(dir).await?;
        server.tracker = Some(inventory::Tracker::start(dir, token_key, &server.jobs)?);
        let reloader = |path| Reloader { path, environment, current: checked, drawn: tokens, registry, set_log_level }.into();
        server.reloader = file.map(reloader);
        Ok(server)
    }

    /// Has `tap` hear the outputs of every entry. Configured traces take its place.
    pub fn with_tap(mut self, tap: Arc<dyn PassageTap>) -> Builder {
        self.tap = Some(tap);
        self
    }
}

impl Server {
    /// The names of a tenant's web inboxes.
    pub fn inbox_names(&self, tenant: TenantId) -> Vec<String> {
        self.resources.inbox_names(tenant)
    }
}

/// What one cell is started with.
fn cell_of(checked: &Checked, dir: &Path, cell: CellId, clock: Option<&Arc<dyn ClockSource>>) -> NodeConfig {
    let dir = data_dir::of(dir, cell);
    let (tenants, prefault_bytes) = (super::provision::seeds(checked, cell), super::provision::prefault_bytes(checked, cell));
    let events = EventsConfig {
        retain_bytes: checked.events.retain_mib << 20,
        retain_for: Millis(checked.events.retain_days * 86_400_000),
        decisions: checked.events.decisions,
        ..EventsConfig::new(dir.join("events"))
    };
    let webhooks = WebhooksConfig { allow_inside: checked.webhooks.allow_inside, ..WebhooksConfig::new(dir.join("webhooks")) };
    let clock = clock.cloned().unwrap_or_else(|| Arc::new(SystemClock::new()));
    let cell = CellConfig {
        segment_bytes: checked.segment_bytes,
        retain: checked.retain,
        prefault_bytes,
        company: BATCH_SPACING,
        replicated_spacing: checked.cluster.as_ref().map(|cluster| cluster.batch_spacing),
        source: Arc::new(super::clock::Believed(clock, checked.max_downtime)),
        ..CellConfig::default()
    };
    NodeConfig {
        live: LiveConfig { idle_after: ACTOR_IDLE, ..LiveConfig::default() },
        policy_texts: Some(dir.join("policies")),
        events: Some(events),
        webhooks: Some(webhooks),
        traces: checked.traces.clone(),
        ..NodeConfig::new(name_of(checked), cell, tenants)
    }
}

/// The node's name in status and metrics.
fn name_of(checked: &Checked) -> String {
    checked.cluster.as_ref().map_or("tidegate", config::Membership::name).to_owned()
}
