//! Erases a customer on a stopped standalone node, by the procedure of a running one.
//!
//! It starts what that procedure needs: the cell, the documents, the files and the features. Without a configuration it must not act
//! on one, so there is no listener, channel, job, history or event stream, and log time does not catch up with the clock. It writes no
//! snapshot and removes no log. The next start therefore reads the new entries as it would after a kill.

use super::{security, start_files, table};
use crate::channels::node::ThisNode;
use crate::features::{self, Extras};
use crate::system::wall_ms;
use crate::{backup, data_dir, deletion, history};
use anyhow::Context as _;
use futures_util::future::BoxFuture;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, OnceLock, Weak};
use tidegate_ai_agents::{Agents, Verdicts};
use tidegate_answers::NO_ANSWER;
use tidegate_channels::auth::system_clock;
use tidegate_channels::channel::Running;
use tidegate_channels::provider::Account;
use tidegate_channels::{Key, KeyRing, NameTable, TokenAuthority};
use tidegate_feature::{JobMonitor, JobRunner, Leader};
use tidegate_journal::RealDisk;
use tidegate_model::port::Blobs;
use tidegate_model::{AccountId, TenantId, Timestamp};
use tidegate_router::actors::OutboxKey;
use tidegate_router::audit::Actor;
use tidegate_router::blobs::{BlobLimits, FilesByCell};
use tidegate_router::cell::{CellConfig, Retain};
use tidegate_router::http::{Api, Erasure, Problem, Subject, Workplace, erase_customer};
use tidegate_router::keys::Keys;
use tidegate_router::log_time::{ClockSource, SystemClock};
use tidegate_router::node::{Cells, NodeConfig};
use tidegate_services::{Context, Features, Senders};

/// A node that runs only to erase.
pub struct StoppedNode {
    api: Api,
    audit: tidegate_router::audit::Audit,
    /// The API holds them weakly.
    _features: Arc<Features>,
    /// Why the history will not learn of a destroyed key.
    unnoted: Arc<OnceLock<String>>,
}

impl StoppedNode {
    /// Reads the log in `disk`, which is that of the data directory `dir`.
    pub fn open(dir: &Path, disk: RealDisk, keys: Keys) -> BoxFuture<'_, anyhow::Result<Self>> {
        Box::pin(open(dir, disk, keys))
    }

    /// Audits the erasure and carries it out. The inner error is the API's refusal.
    pub fn erase(
        &self,
        tenant: TenantId,
        subject: Subject,
        linked: bool,
    ) -> BoxFuture<'_, anyhow::Result<Result<Erasure, Problem>>> {
        Box::pin(async move {
            let actor = Actor { name: "command line".to_owned(), ..Actor::node() };
            let asked = self.audit.asked("customer.erase", actor, Some(tenant.0), &[]).context("the audit log")?;
            let erased = erase_customer(&self.api, tenant, subject, linked).await;
            let details = erased.as_ref().map(Erasure::audit_details).unwrap_or_default();
            asked.outcome(if erased.is_ok() { "done" } else { "failed" }, &details).context("the audit log")?;
            self.unnoted.get().map_or(Ok(erased), |error| Err(anyhow::anyhow!("{error}").context("the history's directory")))
        })
    }
}

async fn open(dir: &Path, disk: RealDisk, keys: Keys) -> anyhow::Result<StoppedNode> {
    backup::refuse_unfinished(dir)?;
    let secret = data_dir::secret::open(dir)?;
    let (_, audit) = security(dir, &secret)?;
    let documents = crate::records::open(dir, true)?;
    keys.know_deleted_tenants(deletion::is_deleted(&documents));
    let unnoted = note_erasures_for_the_history(dir, &keys);
    let cell = CellConfig { retain: Retain::All, source: Arc::new(WithoutDowntime(SystemClock::new())), ..CellConfig::default() };
    let mut node = NodeConfig::new("tidegate".to_owned(), cell, Vec::new());
    node.keys = Some(keys);
    node.live.withhold = Some(Arc::new(|_| true));
    backup::epoch::begin_epoch(dir, &documents, Default::default())?;
    backup::epoch::tell_of_restores(&mut node, data_dir::FIRST, &documents, None);
    let cells = Cells::from(tidegate_listener::start_cell(node, disk).await.context("the node did not start")?);
    let blobs: Arc<dyn Blobs> = Arc::new(FilesByCell::new(cells.clone(), start_files(&cells, BlobLimits::default(), dir).await?));

    let api = Api::new(cells.clone(), table(&[])?, Arc::default());
    api.attach_workplace(Workplace {
        documents: Arc::clone(&documents),
        authenticator: Arc::new(TokenAuthority::new(KeyRing::new(vec![Key::new("k1", secret.clone())])?, system_clock())),
        blobs: Arc::clone(&blobs),
        no_answer: &NO_ANSWER,
        sign_in: Default::default(),
        totp_key: data_dir::secret::users_key(&secret),
    });
    let monitor = JobMonitor::new(wall_ms);
    let names = NameTable::new(BTreeSet::<String>::new());
    let agents =
        Agents::new(&[], &|_| BTreeSet::new(), &documents, &names, Default::default(), false, &JobRunner::new(&monitor)).await;
    let verdicts = Verdicts::of_node(dir, &cells);
    verdicts.encrypt_old_drafts()?;
    let context = Context {
        history: history::Running::new(Default::default(), dir, &secret, 1, &monitor).history.clone(),
        api: api.clone(),
        leader: Leader::new(None),
        keeps: Arc::new(|_| true),
        senders: Arc::new(NoAccounts),
        forms: Arc::default(),
        caught_up: tokio::sync::watch::channel(true).1,
        public_url: None,
        epoch: backup::epoch::token_epoch(&documents),
        retention_clock: Arc::new(|| Timestamp(0)),
        cells,
        documents,
        blobs,
        names,
        monitor,
        secret,
    };
    let extras = Extras { agents: &agents, verdicts: &verdicts, reviews: &BTreeMap::new(), node: Weak::<ThisNode>::new() };
    let features = Arc::new(features::start(&context, extras)?.0);
    features::erase_through(&api, &features);
    Ok(StoppedNode { api, audit, _features: features, unnoted })
}

/// The node removes their search entries when it next starts. The result receives the first error.
fn note_erasures_for_the_history(dir: &Path, keys: &Keys) -> Arc<OnceLock<String>> {
    let history = dir.join(tidegate_history::DIRECTORY);
    let unnoted = Arc::new(OnceLock::new());
    let first_error = Arc::clone(&unnoted);
    keys.on_destroy(Arc::new(move |tenant, conversations| {
        if let Err(error) = tidegate_history::note_erasure(&history, tenant, conversations) {
            first_error.get_or_init(|| error.to_string());
        }
    }));
    unnoted
}

/// Log time continues from the last entry. How much downtime to believe is a setting.
struct WithoutDowntime(SystemClock);

impl ClockSource for WithoutDowntime {
    fn monotonic_ns(&self) -> u64 {
        self.0.monotonic_ns()
    }

    fn wall_ms(&self) -> u64 {
        0
    }
}

struct NoAccounts;

impl Senders for NoAccounts {
    fn get(&self, _: OutboxKey) -> Option<(Account, Arc<dyn Running>)> {
        None
    }

    fn find(&self, _: TenantId, _: AccountId) -> Option<(Account, Arc<dyn Running>)> {
        None
    }

    fn account_name(&self, _: TenantId, _: AccountId) -> Option<String> {
        None
    }
}
