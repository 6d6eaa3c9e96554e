//! Connects the history to a node: its keys (`host`), old transcripts and files (`archive`), other nodes (`peers`) and the work that
//! is done from time to time (`upkeep`, `indexing`).

mod archive;
mod host;
mod indexing;
mod peers;
mod retention_clock;
mod upkeep;

use crate::channels::Accounts;
use crate::resources::Follower;
use crate::shards::{Directory, State};
use anyhow::Context;
use host::{Joined, NodeHost};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tidegate_feature::{JobMonitor, JobRunner};
use tidegate_history::{DIRECTORY, History, Host, Settings};
use tidegate_model::TenantId;
use tidegate_model::port::Blobs;
use tidegate_model::wire::ServiceId;
use tidegate_router::audit::Audit;
use tidegate_router::cluster::Transport;
use tidegate_router::keys::DestroyHook;
use tidegate_router::node::{Archive, Cells};
use tidegate_services::Features;

/// Whether a tenant is in this node's shard, by the shard's own logs; none while the node is catching up.
pub(crate) fn holds(cells: &Cells, tenant: TenantId) -> Option<bool> {
    let is_ready = cells.is_ready();
    let is_here = cells.all().iter().any(|node| node.has_tenant(tenant));
    (is_here || is_ready).then_some(is_here)
}

/// A node's history. Dropping it stops it in the background.
pub struct Running {
    pub history: History,
    host: Arc<NodeHost>,
    dir: PathBuf,
    directory: Option<Arc<Directory>>,
    account_names: Arc<upkeep::AccountNames>,
    jobs: JobRunner,
}

impl Running {
    /// Makes the history that the cells will be started with.
    pub fn new(settings: Settings, data_dir: &Path, secret: &[u8], cells: usize, monitor: &JobMonitor) -> Self {
        let (host, dir) = (Arc::new(NodeHost::new()), data_dir.join(DIRECTORY));
        let history = History::new(settings, dir.clone(), cells, secret, host.clone());
        Self { history, host, dir, directory: None, account_names: Arc::default(), jobs: JobRunner::new(monitor) }
    }

    /// Gives the time by which data may expire.
    pub(crate) fn retention_clock(&self) -> impl Fn() -> tidegate_model::Timestamp + Clone + use<> {
        let host = Arc::clone(&self.host);
        move || tidegate_model::Timestamp(host.trusted_ms.load(std::sync::atomic::Ordering::Relaxed).min(crate::system::wall_ms()))
    }

    /// Lets other shards use the same database. Call it before [`Self::start`].
    pub(crate) fn join_shard(&mut self, directory: Option<Arc<Directory>>) {
        self.directory.clone_from(&directory);
        let Some((shard, directory)) = directory.and_then(|directory| Some((directory.own()?, directory))) else { return };
        let host = Arc::clone(&self.host);
        let holds = move |tenant| if directory.is_sharded() { holds(&host.joined()?.cells, tenant) } else { Some(true) };
        tidegate_history::join_shard(&self.history, shard, Box::new(holds));
    }

    /// What gives reports the names of accounts.
    pub(crate) fn account_names(&self) -> Arc<dyn Follower> {
        self.account_names.clone()
    }

    /// Starts writing what the cells decide. Call it before their files are opened.
    pub fn start(
        &mut self,
        cells: &Cells,
        transport: Option<Arc<dyn Transport>>,
        accounts: &Accounts,
        caught_up: tokio::sync::watch::Receiver<bool>,
    ) -> anyhow::Result<()> {
        self.account_names.add(accounts);
        // The shared history has rows of tenants whose keys have left with them.
        for (keys, directory) in cells.all().iter().filter_map(|node| node.keys().zip(self.directory.clone())) {
            let is_away =
                move |tenant| !directory.is_local(tenant) || matches!(directory.locate(tenant).state, State::Moving { .. });
            keys.know_absent_tenants(is_away);
        }
        let history = &self.history;
        if let Some(transport) = &transport {
            transport.serve(ServiceId::History, Arc::new(peers::Lender::new(history.clone(), &self.dir)));
        }
        let trust = upkeep::trust_clock(Arc::clone(&self.host), cells.clone(), self.dir.parent().unwrap_or(&self.dir));
        self.host.join(Some(Joined { cells: cells.clone(), transport, caught_up }));
        cells.archive_in(
            &(Arc::new(archive::NodeArchive { history: history.clone(), host: self.host.clone() }) as Arc<dyn Archive>),
        );
        history.start(cells.all().iter().map(|node| node.cell().clone())).context("the history did not start")?;
        let export = |name, help, read: fn(&History, &NodeHost) -> u64| {
            let (history, host) = (history.clone(), self.host.clone());
            cells.first().gauges().export(name, help, move || read(&history, &host));
        };
        export("tidegate_history_lag_entries", "Log entries that are not in the history yet", |history, _| {
            history.lag(Default::default()).0
        });
        export("tidegate_history_lag_milliseconds", "The age of the oldest of those entries", |history, host| {
            history.lag(host.now(TenantId(0))).1.0
        });
        export("tidegate_history_errors_total", "Failed attempts to write the history", |history, _| history.errors());
        export(
            "tidegate_history_wal_bytes",
            "Size of SQLite's write-ahead log, which grows while a reader holds it",
            |history, _| {
                let tidegate_history::Database::Sqlite(path) = history.database() else { return 0 };
                let mut path = path.clone().into_os_string();
                path.push("-wal");
                std::fs::metadata(path).map_or(0, |file| file.len())
            },
        );
        upkeep::start(history.clone(), cells.clone(), Arc::clone(&self.account_names), &self.jobs);
        self.jobs.start(trust);
        self.jobs.start(indexing::job(history.clone(), cells.clone()));
        Ok(())
    }

    /// Starts removing what has expired.
    pub(crate) fn start_retention(&self, cells: &Cells, audit: Audit, features: Arc<Features>) {
        self.jobs.start(upkeep::retention_job(self.history.clone(), cells.clone(), audit, features));
    }

    /// Lets the search read stored e-mails from these files.
    pub fn read_mail_from(&self, blobs: &Arc<dyn Blobs>) {
        self.host.blobs.get_or_init(|| Arc::downgrade(blobs));
    }

    /// What removes the copies that no key protects when keys are destroyed: search entries, and names and addresses in memory.
    pub(crate) fn on_destroy(&self) -> DestroyHook {
        let (history, host) = (self.history.clone(), Arc::clone(&self.host));
        Arc::new(move |tenant, conversations| {
            // A tenant that has moved has left names in its former cells.
            for node in host.joined().iter().flat_map(|joined| joined.cells.all()) {
                conversations.iter().for_each(|conversation| node.live().introduce(tenant, *conversation, ""));
            }
            host.erase_in_channels.get().into_iter().for_each(|erase| erase(tenant, conversations));
            history.note_erasure(tenant, conversations);
        })
    }

    /// Has [`Self::on_destroy`] reach the channels of this host.
    pub(crate) fn erase_in(&self, channels: &tidegate_channels::channel::Host) {
        self.host.erase_in_channels.get_or_init(|| Arc::new(channels.address_eraser()));
    }

    /// What is left to do to stop it. It blocks.
    fn stopping(&mut self) -> impl FnOnce() + use<> {
        let (history, host) = (self.history.clone(), self.host.clone());
        history.close();
        move || {
            history.join();
            // The cells hold the history, so it must let go of them.
            host.join(None);
        }
    }

    /// Stores what the drained cells decided last, and closes the database.
    pub async fn stop(mut self) {
        self.jobs.stop().await;
        let _stopped = tokio::task::spawn_blocking(self.stopping()).await;
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if self.host.joined().is_some() {
            let _detached = std::thread::Builder::new().name("history".into()).spawn(self.stopping());
        }
    }
}
