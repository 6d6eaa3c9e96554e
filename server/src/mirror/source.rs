//! [`Source`] is a data node's side of the mirror: it keeps its own tenants' settings, and answers the nodes outside its shard.

use super::messages::{Changes, FileAnswer, Holder, Lifecycle, Lines, Position, Request, Settings, rank};
use super::{Mirror, POLL_FOR};
use crate::resources::{Follower, InForce};
use crate::shards::State;
use parking_lot::Mutex;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use tidegate_channels::desk::{Draft, Judged, Said, Verdict};
use tidegate_channels::{InboxCopy, NamesCopy};
use tidegate_feature::Job;
use tidegate_model::port::{BlobError, BoxFuture, FileHash, FileOwner, Ingress, Uploader};
use tidegate_model::wire::{self, Refused, Service, ServiceId};
use tidegate_model::{NodeId, TenantId};
use tidegate_router::documents::Documents;
use tidegate_router::http::Security;
use tidegate_router::node::Cells;
use tokio::sync::{Notify, watch};

/// An answer takes no further tenant once it has this many bytes.
const PAGE_BYTES: usize = 256 << 10;

/// The parts of a data node that the answers come from.
pub(crate) struct DataNode {
    pub(crate) cells: Cells,
    pub(crate) documents: Arc<Documents>,
    pub(crate) security: Option<Arc<Security>>,
    /// Reads the epoch of desk tokens.
    pub(crate) epoch: Arc<dyn Fn() -> u64 + Send + Sync>,
    /// True once the changes that the node missed while it was down are in force.
    pub(crate) caught_up: watch::Receiver<bool>,
}

pub(crate) struct Source {
    mirror: Arc<Mirror>,
    node: DataNode,
    /// A random number for this run of the node.
    process: u64,
    tenants: Mutex<BTreeMap<TenantId, Own>>,
    /// The newest version. It changes only while `tenants` is locked.
    version: watch::Sender<u64>,
}

#[derive(Default)]
struct Own {
    version: u64,
    /// See [`Source::state`]; as of that version.
    state: Option<TenantState>,
    /// What its resources say. The rest is read when it is asked for.
    settings: Settings,
}

/// A tenant's rank, lifecycle and region.
type TenantState = (u64, Lifecycle, Option<String>);

/// Weak, because the transport outlives the node. Waiting polls end with the source.
struct Answers(Weak<Source>);

impl Source {
    pub(crate) fn start(mirror: &Arc<Mirror>, node: DataNode) -> anyhow::Result<Arc<Self>> {
        let (process, version) = (crate::cluster::entropy()?.max(1), watch::Sender::new(0));
        let source = Arc::new(Self { mirror: Arc::clone(mirror), node, process, tenants: Mutex::default(), version });
        mirror.shards.serve(ServiceId::Sockets, Arc::new(Answers(Arc::downgrade(&source))));
        Ok(source)
    }

    /// Follows the names, the directory and suspensions. The resources call [`Follower::update`].
    pub(crate) fn job(self: Arc<Self>) -> Job {
        let written = Arc::new((Mutex::new(BTreeSet::new()), Notify::new()));
        let watched = Arc::downgrade(&written);
        self.node.documents.watch(move |tenant, _| {
            if let Some(written) = watched.upgrade() {
                written.0.lock().insert(tenant);
                written.1.notify_one();
            }
        });
        Job::new("mirror-source", (self, written), |(source, written)| source.run(written))
    }

    async fn run(self: Arc<Self>, written: Arc<(Mutex<BTreeSet<TenantId>>, Notify)>) {
        let mut directory = self.mirror.shards.changes();
        let (mut changed, mut epoch) = (self.outdated(None), (self.node.epoch)());
        loop {
            let now = (self.node.epoch)();
            if std::mem::replace(&mut epoch, now) != now {
                let _tenants = self.tenants.lock();
                self.version.send_modify(|version| *version += 1);
            }
            for tenant in changed {
                self.mirror.settle(tenant);
                self.publish(tenant, None);
            }
            changed = tokio::select! {
                changed = NamesCopy::changed_tenants(&self.mirror.names) => changed,
                Ok(()) = directory.changed() => self.outdated(None),
                () = written.1.notified() => {
                    let among = std::mem::take(&mut *written.0.lock());
                    self.outdated(Some(among))
                }
            };
        }
    }

    /// None while the directory has the tenant elsewhere.
    fn state(&self, tenant: TenantId) -> Option<TenantState> {
        let entry = self.mirror.shards.locate(tenant);
        let is_here = Some(entry.shard) == self.mirror.shards.own() && entry.state != State::Deleted;
        is_here.then(|| (rank(&entry), Lifecycle::of(&self.node.cells.check_active(tenant)), entry.region.clone()))
    }

    /// The tenants whose state has changed since their last version, among some or among all.
    fn outdated(&self, among: Option<BTreeSet<TenantId>>) -> BTreeSet<TenantId> {
        let mut tenants = among.unwrap_or_else(|| self.tenants.lock().keys().copied().collect());
        tenants.retain(|tenant| {
            let known = self.tenants.lock().get(tenant).map(|own| own.state.clone());
            known.is_some_and(|known| known != self.state(*tenant))
        });
        tenants
    }

    fn publish(&self, tenant: TenantId, settings: Option<Settings>) {
        let mut tenants = self.tenants.lock();
        let own = tenants.entry(tenant).or_default();
        own.state = self.state(tenant);
        self.version.send_modify(|version| *version += 1);
        own.version = *self.version.borrow();
        if let Some(settings) = settings {
            own.settings = settings;
        }
    }

    fn is_current(&self) -> bool {
        *self.node.caught_up.borrow() && self.node.cells.first().is_ready()
    }

    fn changes(&self, from: NodeId, position: Position) -> Changes {
        let after = if position.process == self.process { position.version } else { 0 };
        let (mut changed, newest) = {
            let tenants = self.tenants.lock();
            let changed = tenants.iter().filter(|(_, own)| own.version > after).map(|(tenant, own)| (own.version, *tenant));
            (changed.collect::<Vec<_>>(), *self.version.borrow())
        };
        changed.sort_unstable();
        let region = self.mirror.shards.node(from).and_then(|node| node.region);
        let position = Position { process: self.process, version: newest };
        let (mut changes, mut bytes) =
            (Changes { position, is_complete: true, epoch: (self.node.epoch)(), tenants: Vec::new() }, 0);
        for (version, tenant) in changed {
            let Some(settings) = self.export(tenant, region.as_deref()) else { continue };
            bytes += serde_json::to_vec(&settings).map_or(0, |text| text.len());
            changes.tenants.push((tenant, settings));
            if bytes >= PAGE_BYTES {
                (changes.position.version, changes.is_complete) = (version, false);
                break;
            }
        }
        changes
    }

    /// None for a tenant that is elsewhere, or whose own inboxes have not replaced the copies yet.
    fn export(&self, tenant: TenantId, region: Option<&str>) -> Option<Settings> {
        let _changing = self.mirror.changing.lock();
        if !self.mirror.holds(tenant) || self.mirror.has_copied_inboxes(tenant) {
            return None;
        }
        let (rank, lifecycle, home) = self.state(tenant)?;
        let own = self.tenants.lock().get(&tenant)?.settings.clone();
        if home.is_none_or(|home| Some(home.as_str()) == region) {
            return Some(Settings { rank, lifecycle, names: NamesCopy::new(&self.mirror.names, tenant), ..own });
        }
        let mut settings = Settings { rank, ..Settings::default() };
        settings.accounts.inboxes = own.accounts.inboxes.into_iter().map(InboxCopy::for_another_region).collect();
        Some(settings)
    }
}

impl Follower for Source {
    fn update<'a>(&'a self, tenant: TenantId, now: &'a InForce) -> futures_util::future::BoxFuture<'a, ()> {
        // Until it is published, or an arrived tenant could be exported without its inboxes.
        let _changing = self.mirror.changing.lock();
        let settings = self.mirror.serve_own(tenant, &now.accounts).map(|accounts| Settings {
            accounts,
            admission: crate::limits::admission_share(now),
            sessions_per_second: now.quotas.as_ref().and_then(|quotas| quotas.web_sessions_per_second),
            has_assistant: !now.ai.is_empty() || !now.documents.is_empty(),
            ..Settings::default()
        });
        // A tenant that has left takes its secrets along.
        self.publish(tenant, Some(settings.unwrap_or_default()));
        Box::pin(std::future::ready(()))
    }
}

impl Service for Answers {
    fn serve(&self, from: NodeId, request: wire::Request) -> BoxFuture<Result<Vec<u8>, Refused>> {
        let source = self.0.clone();
        Box::pin(async move {
            let request = serde_json::from_slice(&request.body).map_err(|error| Refused::Invalid(error.to_string()))?;
            answer(source, from, request).await
        })
    }
}

fn encoded(answer: &impl Serialize) -> Result<Vec<u8>, Refused> {
    serde_json::to_vec(answer).map_err(|error| Refused::Invalid(error.to_string()))
}

fn said(lines: Lines) -> Vec<Said> {
    lines.into_iter().map(|(by_customer, text)| Said { by_customer, text }).collect()
}

/// Holds the source only between waits.
async fn answer(source: Weak<Source>, from: NodeId, request: Request) -> Result<Vec<u8>, Refused> {
    let current = || Some(source.upgrade().ok_or(Refused::Closing)?).filter(|source| source.is_current()).ok_or(Refused::Busy);
    let local = |tenant| {
        let source = source.upgrade().ok_or(Refused::Closing)?;
        source.mirror.routed.local.clone().filter(|_| source.mirror.holds(tenant)).ok_or(Refused::Busy)
    };
    let security = || current()?.node.security.clone().ok_or(Refused::Unknown);
    match request {
        Request::Changes(position) => {
            let (mut version, process) = current().map(|source| (source.version.subscribe(), source.process))?;
            if position.process == process {
                let _ = tokio::time::timeout(POLL_FOR, version.wait_for(|newest| *newest > position.version)).await;
            }
            encoded(&current()?.changes(from, position))
        }
        Request::Hint { tenant, question, before } => {
            let hint = local(tenant)?.assistant.hint(tenant, &question, said(before));
            encoded(&hint.await.map(|hint| (hint.draft.map(|draft| (draft.text, draft.source)), hint.alert)))
        }
        Request::Summary { tenant, said: lines } => {
            let summary = local(tenant)?.assistant.summary(tenant, said(lines));
            encoded(&summary.await)
        }
        Request::Judged { tenant, seat, conversation, n, draft: (text, origin), verdict, sent } => {
            let verdict = [Verdict::Sent, Verdict::Changed, Verdict::Dismissed].into_iter().find(|known| known.slug() == verdict);
            let (draft, verdict) = (Draft { text, source: origin }, verdict.ok_or(Refused::Unknown)?);
            local(tenant)?.assistant.judged(Judged { tenant, seat, conversation, n, draft, verdict, sent });
            encoded(&())
        }
        Request::File { tenant, conversation, seat, hash } => {
            let owner = FileOwner { tenant, conversation, by: seat.map_or(Uploader::Customer, Uploader::Seat) };
            let granted = local(tenant)?.blobs.granted(owner, FileHash(hash));
            encoded(&match granted.await {
                Ok(facts) => FileAnswer::Found { bytes: facts.bytes, media_type: facts.media_type, name: facts.name },
                Err(BlobError::Unknown) => FileAnswer::Unknown,
                Err(BlobError::Damaged) => FileAnswer::Damaged,
                Err(_) => FileAnswer::Busy,
            })
        }
        Request::Holder { token } => encoded(&security()?.tokens.check(&token).map(|grant| Holder {
            name: grant.name,
            role: grant.role.word().to_owned(),
            tenant: grant.tenant,
            id: grant.token,
        })),
        Request::Drain(actor) => {
            let (security, edge) = (security()?, current()?.mirror.shards.node(from).ok_or(Refused::Unknown)?.name);
            let record = move || security.audit.note("node.drain", actor, None, "done", &[("name", edge)]).is_ok();
            encoded(&tokio::task::spawn_blocking(record).await.unwrap_or(false))
        }
    }
}
