//! The history: a SQL read model of contacts, segments, agent states and messages, in SQLite or PostgreSQL.
//!
//! Make a [`History`], give each cell its [`History::followers`] before it starts, and then call [`History::start`]. One thread for
//! each cell writes what was decided, exactly once and off the deciding path. Reports, search and old transcripts read from it.
//!
//! This crate is internal: embedders use `tidegate-server`.

#![forbid(unsafe_code)]

mod backfill;
mod blocks;
mod calls;
mod change;
mod clock;
mod erasure;
mod fold;
#[cfg(test)]
mod fold_tests;
#[cfg(test)]
mod growth_tests;
mod heartbeat;
mod inbox;
mod index;
mod keys;
mod migrate;
mod password;
#[cfg(test)]
mod peak_tests;
mod people;
mod periods;
mod planning;
mod pressure;
mod projector;
mod read;
mod report;
mod responses;
mod retention;
mod rewind;
mod rollback;
mod rows;
mod search;
mod senders;
mod shards;
mod spill;
mod sql;
mod stays;
mod store;
mod sum;
mod tenant;
mod timeline;
mod traffic;
mod trial;
mod upgrade;
mod words;
mod workers;

pub use blocks::sum_contacts;
pub use calls::{CallKey, CallSearch, PastCall, list_calls};
pub use erasure::{note_erasure, note_unknown_erasures};
pub use fold::STATES;
pub use heartbeat::has_live_writer;
pub use index::{first_address, first_sender, index_backlog, index_for_search, tenants_to_index};
pub use migrate::{Migration, MigrationError, migrate};
pub use password::{follow_password_file, is_same_database, password_in};
pub use periods::{Interval, boundaries};
pub use planning::recent_stays;
pub use planning::{AgentPeriod, Demand, FinishedStay, agent_periods, complete_since, demand, finished_stays, in_use_since};
pub use pressure::{catch_up_if_near, is_under_pressure};
pub use projector::Cursor;
pub use read::{Labels, Totals};
pub use report::{Metrics, Report, ReportQuery, Subject, connect_rate, set_mail_targets, set_opening_hours};
pub use responses::response_report;
pub use responses::{Durations, Grouping, OpeningHours, Resolution, ResponseMetrics, Story, Tags, contact_stories, open_stories};
pub use retention::{Retention, set_retention, take_retention_changes};
pub use rewind::{note_restore, note_start, rewind, rewind_for_import};
pub use rows::{ALL_OUTCOMES, Contact, OUTCOMES, Segment};
pub use search::{Counted, Found, Search, narrow_search};
pub use senders::{chat_sender, conversations_with_mail_from};
pub use shards::{HoldsTenant, contacts_begun_since, database_id, has_stored, is_foreign, join_shard, others_whole_since};
pub use stays::{Levels, StayMetrics, levels_at, stay_report};
pub use tenant::{conversations_after, remove_tenants};
pub use timeline::Timeline;
pub use traffic::{ReadyMinutes, SlotTraffic, StaySample, TrafficScope, ready_minutes, slot_traffic, traffic_scope};
pub use trial::{Inspection, Tables, inspect};
pub use words::PartQuery;

use inbox::Inbox;
use parking_lot::Mutex;
use sql::{Db, Pool};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};
use tidegate_cell::cell::{CellHandle, Follower};
use tidegate_model::output::Item;
use tidegate_model::{CellId, ConversationId, Millis, Seq, TenantId, Timestamp};

/// The history's directory within a data directory.
pub const DIRECTORY: &str = "history";
/// The SQLite database within that.
pub const FILE: &str = "history.sqlite";
/// How long a reader waits for what has been decided to be stored.
const CATCH_UP: Duration = Duration::from_secs(2);

/// Why the history cannot do something.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The database or the log failed. It is tried again.
    #[error("{0}")]
    Unavailable(String),
    /// The database refuses us in a way that waiting does not cure. It is tried again all the same.
    #[error("{0}")]
    Misconfigured(String),
    /// The database holds entries that this log does not.
    #[error(
        "it belongs to another log, or is newer than this node's restored one; stop the node. After a restore, run \
         `tidegate history rewind`; otherwise give the node its own database"
    )]
    Foreign,
    /// The cursor is not where a writer left it.
    #[error("another node writes the same cell's rows")]
    Overtaken,
    /// A query that cannot be answered as it is.
    #[error("{field}: {what}")]
    Invalid {
        /// The parameter to change.
        field: &'static str,
        /// What is wrong with it.
        what: String,
    },
}

impl Error {
    fn stopping() -> Self {
        Self::Unavailable("the node is stopping".into())
    }
}

impl From<std::io::Error> for Error {
    fn from(error: std::io::Error) -> Self {
        Self::Unavailable(error.to_string())
    }
}

/// Where the history is kept.
#[derive(Clone, PartialEq, Eq)]
pub enum Database {
    /// A file of this node's own.
    Sqlite(PathBuf),
    /// A server that all nodes of a cluster share.
    Postgres {
        /// It may hold the password.
        url: String,
        /// It goes before one in the URL.
        password: Option<String>,
        /// The certificates to trust; without it, the system's.
        ca_file: Option<PathBuf>,
    },
}

impl Database {
    /// A server, if the URL is valid.
    ///
    /// # Errors
    /// What is wrong with it, without repeating it.
    pub fn postgres(url: String, password: Option<String>, ca_file: Option<PathBuf>) -> Result<Self, Error> {
        sql::parse_url(&url).map(|_| Self::Postgres { url, password, ca_file })
    }
}

impl std::fmt::Display for Database {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Sqlite(path) => path.display().fmt(f),
            Self::Postgres { .. } => f.write_str("PostgreSQL"),
        }
    }
}

impl std::fmt::Debug for Database {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        std::fmt::Display::fmt(self, f)
    }
}

/// Writes a consistent copy of a SQLite history, which may be in use, to a new file. Blocking.
///
/// # Errors
/// Either file's.
pub fn copy_file(from: &Path, to: &Path) -> Result<(), Error> {
    sql::copy(from, to)
}

/// What came of asking the other nodes for their database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerCopy {
    /// It is in the file.
    Done,
    /// A node that may have it did not answer, or is still catching up.
    Later,
    /// A node has it, and could not give it this time.
    Failed,
    /// None has it.
    Nowhere,
}

/// What the history needs of its node. All of it is called where blocking is allowed, except [`Self::now`].
pub trait Host: Send + Sync + 'static {
    /// A tenant's log time.
    fn now(&self, tenant: TenantId) -> Timestamp;

    /// The time by which a tenant's data expires.
    fn retention_time(&self, tenant: TenantId) -> Timestamp {
        self.now(tenant)
    }

    /// False while a cluster node is still fetching its keys.
    fn has_keys(&self) -> bool;

    /// Waits, for a few seconds at most, until this node has applied what the cells' leaders have.
    fn catch_up(&self) {}

    /// Whether the node is overloaded or nearly so. Search indexing is then put off.
    fn is_overloaded(&self) -> bool {
        false
    }

    /// A body as it was written; [`ERASED`](tidegate_model::port::ERASED) if its key is destroyed.
    fn decrypt(&self, tenant: TenantId, conversation: ConversationId, item: &Item, body: Arc<[u8]>) -> Arc<[u8]>;

    /// The name, or else the address, in `From` of the stored e-mail that an [`Item::Mail`] names; in `To` if an agent sent it.
    fn mail_sender(&self, tenant: TenantId, item: &tidegate_model::port::TranscriptItem) -> Option<String> {
        let _ = (tenant, item);
        None
    }

    /// The address alone.
    fn mail_address(&self, tenant: TenantId, item: &tidegate_model::port::TranscriptItem) -> Option<String> {
        let _ = (tenant, item);
        None
    }

    /// What is searched of the stored e-mail that an [`Item::Mail`] names, and the customer ids of its senders; none if it cannot be
    /// read just now. For a note of the e-mail channel, the ids of the addresses that it names.
    fn mail_text(
        &self,
        tenant: TenantId,
        item: &tidegate_model::port::TranscriptItem,
    ) -> Option<(String, Vec<tidegate_model::CustomerId>)> {
        let _ = (tenant, item);
        Some((String::new(), Vec::new()))
    }

    /// Fetches into `to` the database of a node whose cursor for `cell` has reached `seq` and lacks nothing since `since`.
    fn fetch_copy(&self, cell: CellId, seq: Seq, since: Timestamp, to: &Path) -> PeerCopy;
}

/// A node's history. Cheap to clone.
#[derive(Clone)]
pub struct History {
    shared: Arc<Shared>,
}

struct Shared {
    pool: Pool,
    dir: PathBuf,
    host: Arc<dyn Host>,
    search_key: [u8; 32],
    retention: parking_lot::RwLock<BTreeMap<TenantId, Retention>>,
    retention_changes: Mutex<Vec<TenantId>>,
    /// Cell 1 first.
    inboxes: Vec<Arc<Inbox>>,
    /// The cell that has last written each tenant's rows on this node.
    writing_cells: Mutex<BTreeMap<TenantId, CellId>>,
    shard: OnceLock<(tidegate_model::ShardId, shards::HoldsTenant)>,
    others_since_ms: AtomicU64,
    threads: Mutex<Vec<JoinHandle<()>>>,
    errors: AtomicU64,
    overload: pressure::Overload,
    is_foreign: AtomicBool,
    /// Set from when the database is found to have lost erasures until they are applied again.
    lacks_erasures: AtomicBool,
    /// How often the database has been replaced by another node's.
    copies: AtomicU64,
    copying: Mutex<()>,
    noting: Mutex<()>,
    purging: Mutex<()>,
}

/// What a history is made of.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Settings {
    /// Without one, [`FILE`] in the history's directory.
    pub database: Option<Database>,
    /// The PostgreSQL schema of its tables, which is created if need be. Without one, the user's `search_path` decides.
    pub schema: Option<String>,
    /// A tenant that is not listed keeps everything.
    pub retention: BTreeMap<TenantId, Retention>,
    password_file: Option<PathBuf>,
}

impl History {
    /// A history for so many cells, with its files in `dir`. `secret` keys the search index. It connects when it first needs to.
    pub fn new(settings: Settings, dir: PathBuf, cells: usize, secret: &[u8], host: Arc<dyn Host>) -> Self {
        let shared = Shared {
            pool: Pool::new(settings.database.unwrap_or_else(|| Database::Sqlite(dir.join(FILE))), settings.schema)
                .with_password_file(settings.password_file),
            inboxes: (0..cells).map(|_| Arc::new(Inbox::new(dir.clone()))).collect(),
            dir,
            host,
            search_key: blake3::derive_key("tidegate history search index 1", secret),
            retention: settings.retention.into(),
            retention_changes: Mutex::default(),
            writing_cells: Mutex::default(),
            shard: OnceLock::new(),
            others_since_ms: AtomicU64::new(0),
            threads: Mutex::default(),
            errors: AtomicU64::new(0),
            overload: pressure::Overload::default(),
            is_foreign: AtomicBool::new(false),
            lacks_erasures: AtomicBool::new(false),
            copies: AtomicU64::new(0),
            copying: Mutex::default(),
            noting: Mutex::default(),
            purging: Mutex::default(),
        };
        Self { shared: Arc::new(shared) }
    }

    /// What each cell is to be started with, cell 1 first.
    pub fn followers(&self) -> impl Iterator<Item = Arc<dyn Follower>> {
        self.shared.inboxes.iter().map(|inbox| Arc::clone(inbox) as Arc<dyn Follower>)
    }

    /// Starts writing what the cells decide. They stay alive until [`Self::close`].
    ///
    /// # Errors
    /// A thread could not be started.
    pub fn start(&self, cells: impl Iterator<Item = CellHandle>) -> std::io::Result<()> {
        for ((cell, handle), inbox) in (1..).map(CellId).zip(cells).zip(&self.shared.inboxes) {
            let projector = projector::Projector::new(Arc::clone(&self.shared), cell, handle, Arc::clone(inbox));
            self.shared.threads.lock().push(std::thread::Builder::new().name("history".into()).spawn(|| projector.run())?);
        }
        Ok(())
    }

    /// Tells the writers to store what is waiting and end. It does not wait for them.
    pub fn close(&self) {
        self.shared.inboxes.iter().for_each(|inbox| inbox.close());
    }

    /// As [`Self::close`], and waits until the database is closed. Blocking.
    pub fn join(&self) {
        self.close();
        std::mem::take(&mut *self.shared.threads.lock()).into_iter().for_each(|thread| drop(thread.join()));
        let _nothing_to_replace = self.shared.pool.close(None);
    }

    /// Where it is kept.
    pub fn database(&self) -> &Database {
        self.shared.pool.database()
    }

    /// Each cell's cursor, cell 1 first; none until it has been read.
    pub fn cursors(&self) -> Vec<Option<Cursor>> {
        self.shared.inboxes.iter().map(|inbox| inbox.cursor()).collect()
    }

    /// Waits briefly until everything that this node has decided by now is stored, and says whether it is. Blocking.
    pub fn catch_up(&self) -> bool {
        let began = Instant::now();
        self.shared.notice_rollback();
        self.shared.inboxes.iter().filter(|inbox| !inbox.catch_up(CATCH_UP.saturating_sub(began.elapsed()))).count() == 0
            && !self.shared.lacks_erasures.load(Ordering::Acquire)
    }

    /// The entries that are not stored, and the age of the oldest at the log time `now`.
    pub fn lag(&self, now: Timestamp) -> (u64, Millis) {
        self.shared.inboxes.iter().map(|inbox| inbox.lag(now)).fold((0, Millis(0)), |all, one| (all.0 + one.0, all.1.max(one.1)))
    }

    /// Failed attempts to write.
    pub fn errors(&self) -> u64 {
        self.shared.errors.load(Ordering::Relaxed)
    }

    fn read<T>(&self, work: impl FnMut(&mut Db) -> Result<T, Error>) -> Result<T, Error> {
        self.shared.check()?;
        self.shared.pool.read(work)
    }
}

impl Shared {
    fn is_server(&self) -> bool {
        matches!(self.pool.database(), Database::Postgres { .. })
    }

    fn check(&self) -> Result<(), Error> {
        if self.is_foreign.load(Ordering::Acquire) {
            return Err(Error::Foreign);
        }
        if self.inboxes.iter().any(|inbox| inbox.is_closed()) { Err(Error::stopping()) } else { Ok(()) }
    }

    /// A transaction of anything but a projector. It takes turns with the tenant's projector, so the two cannot deadlock.
    fn write<T>(&self, tenant: TenantId, work: impl FnOnce(&mut Db) -> Result<T, Error>) -> Result<T, Error> {
        self.check()?;
        let cell = self.writing_cells.lock().get(&tenant).copied();
        self.pool.write(cell.unwrap_or(CellId(1)), work)
    }

    /// Replaces the database by another node's that reaches `seq`, unless it was replaced more than `copies` times by now.
    fn copy_from_peer(&self, cell: CellId, copies: u64, own: Cursor, seq: Seq) -> Result<PeerCopy, Error> {
        let (_copying, incoming) = (self.copying.lock(), self.dir.join("incoming.new"));
        if self.copies.load(Ordering::Acquire) != copies {
            return Ok(PeerCopy::Done);
        }
        let copy = self.host.fetch_copy(cell, seq, if own.seq.0 == 0 { Timestamp(u64::MAX) } else { own.since }, &incoming);
        if copy == PeerCopy::Done {
            let _purging = self.purging.lock();
            note_unknown_erasures(&self.dir)?;
            self.pool.close(Some(&incoming))?;
            self.copies.fetch_add(1, Ordering::AcqRel);
            tracing::info!("the history was copied from another node");
        }
        Ok(copy)
    }
}
