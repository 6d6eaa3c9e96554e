//! [`Parts`]: what the runner needs of the server. [`Tenant`]: those parts for one tenant, with its clock and its log.

use super::metrics::Metrics;
use super::spool::Spool;
use crate::accounts::Accounts;
use crate::data::{Campaign, Data, State};
use crate::error::{Error, Result, text};
use crate::leader::Calls;
use crate::store::Store;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tidegate_channels::ids;
use tidegate_model::campaign::{Attempt, AttemptAct, CampaignAct, CampaignId, CampaignView};
use tidegate_model::input::{Inbound, Input};
use tidegate_model::output::Outcome;
use tidegate_model::port::{BoxFuture, PortError};
use tidegate_model::{AccountId, ConversationId, CustomerId, NodeId, TenantId, Timestamp};
use tidegate_router::node::{Cells, NodeHandle};
use tidegate_services::{LiveForms, OutreachRoute, Senders, no_leader};
use tokio::sync::RwLock;
use tokio::time::Instant;

/// How long attempts wait for the opt-outs that other nodes have kept: after an election, and after each that arrives.
const HANDOVER: Duration = Duration::from_secs(2);

pub(crate) struct Parts {
    pub(crate) store: Arc<Store>,
    pub(crate) leader: Calls,
    pub(crate) spool: Arc<Spool>,
    pub(crate) accounts: Arc<Accounts>,
    pub(crate) cells: Cells,
    pub(crate) senders: Arc<dyn Senders>,
    pub(crate) forms: Arc<LiveForms>,
    pub(crate) public_url: Option<String>,
    /// It changes with every restore from a backup.
    pub(crate) epoch: Arc<dyn Fn() -> u64 + Send + Sync>,
}

/// The state that all tenants of this node share.
pub(super) struct Process {
    pub(super) metrics: Metrics,
    pub(super) is_draining: AtomicBool,
    /// Read while a channel is starting an attempt, so that a drain can wait for it.
    pub(super) starting: RwLock<()>,
    /// In log time.
    pub(super) started_at: Timestamp,
    /// The newest term in which this node has led, and the time until which other nodes may still bring opt-outs.
    pub(super) handover: Mutex<(u64, Instant)>,
}

#[derive(Clone)]
pub(super) struct Tenant {
    pub(super) id: TenantId,
    pub(super) parts: Arc<Parts>,
    pub(super) process: Arc<Process>,
}

/// Where an attempt's steps are logged.
#[derive(Clone, Copy)]
pub(super) struct Thread {
    pub(super) account: AccountId,
    pub(super) conversation: ConversationId,
    pub(super) customer: CustomerId,
}

impl Thread {
    pub(super) const fn of(attempt: &Attempt) -> Self {
        Self { account: attempt.account, conversation: attempt.conversation, customer: CustomerId::NONE }
    }
}

impl Tenant {
    pub(super) fn node(&self) -> &NodeHandle {
        self.parts.cells.of(self.id)
    }

    pub(super) fn me(&self) -> NodeId {
        self.node().cluster().map_or(NodeId::NONE, |cluster| cluster.me())
    }

    pub(super) fn real_ms(&self, log_time: Timestamp) -> u64 {
        log_time.shifted(self.node().cell().clock_offset_ms()).0
    }

    pub(super) async fn data(&self) -> Result<Arc<Data>> {
        self.parts.store.read(self.id).await
    }

    /// Whether it was last started before a restore. The backup may lack attempts and opt-outs.
    pub(super) fn is_restored(&self, campaign: &Campaign) -> bool {
        matches!(campaign.state, State::Running | State::Paused) && campaign.epoch != (self.parts.epoch)()
    }

    pub(super) fn runs(&self, campaign: &Campaign) -> bool {
        campaign.state == State::Running && !self.is_restored(campaign)
    }

    pub(super) fn route(&self, account: AccountId) -> OutreachRoute {
        OutreachRoute::new(&*self.parts.senders, self.node().cluster(), self.id, account)
    }

    /// Waits until this node has applied all that is committed.
    pub(super) async fn catch_up(&self) -> Result<()> {
        tidegate_model::port::Ingress::catch_up(self.node(), self.id).await.map_err(busy)
    }

    /// The term in which a majority takes this node for the leader now.
    pub(super) async fn confirmed_term(&self) -> Result<u64> {
        let Some(cluster) = self.parts.cells.first().cluster() else { return self.parts.store.term(self.id) };
        cluster.confirmed_term().await.ok_or_else(no_leader)
    }

    /// Another cell's log would take the attempts of a deposed leader, which does not see the newest opt-outs.
    pub(super) async fn confirm_lead(&self) -> Result<()> {
        if self.parts.cells.place_of(self.id) == 0 { Ok(()) } else { self.confirmed_term().await.map(drop) }
    }

    /// Has attempts wait for more opt-outs.
    pub(super) fn expect_opt_outs(&self) {
        self.process.handover.lock().1 = Instant::now() + HANDOVER;
    }

    /// Whether opt-outs from a time without a leader may be missing from the store.
    pub(super) fn awaits_opt_outs(&self, term: u64) -> bool {
        if self.parts.cells.first().cluster().is_none() {
            return self.parts.spool.has_waiting(self.id);
        }
        let mut handover = self.process.handover.lock();
        if handover.0 < term {
            *handover = (term, Instant::now() + HANDOVER);
        }
        Instant::now() < handover.1 || self.parts.spool.has_waiting(self.id)
    }

    pub(super) async fn views(&self) -> Result<Vec<CampaignView>> {
        let now = self.node().cell().log_time();
        self.node().query(self.id, move |machine| tidegate_core::tenant::campaigns(machine, now)).await.map_err(busy)
    }

    /// None once it is settled.
    pub(super) async fn attempt(&self, conversation: ConversationId) -> Result<Option<Attempt>> {
        self.catch_up().await?;
        self.node().query(self.id, move |machine| tidegate_core::tenant::attempt(machine, conversation)).await.map_err(busy)
    }

    pub(super) async fn change(&self, campaign: u32, act: CampaignAct<'_>) -> Result<Outcome> {
        let input = act.input(CampaignId(campaign.into()));
        self.node().submit(self.id, &input).await.map_err(busy)
    }

    /// Submits a step at once. A step of the same name counts once.
    pub(super) fn step(&self, thread: Thread, name: &str, act: AttemptAct, data: &str) -> BoxFuture<Result<Outcome, PortError>> {
        let Thread { account, conversation, customer } = thread;
        let (event, act) = (ids::event(account, conversation, name), act.with_data(data.as_bytes()));
        self.node().submit(self.id, &Input::Inbound(Inbound { account, conversation, event, customer, known_n: 0, act }))
    }
}

/// The store's number of a campaign.
pub(super) const fn number(id: CampaignId) -> u32 {
    id.0 as u32
}

pub(super) fn busy(cause: impl std::fmt::Debug) -> Error {
    tracing::debug!(?cause, "campaigns wait for their tenant");
    Error::busy(text("The tenant is not available. Try again in a moment.", "租户暂时不可用，请稍后重试。"))
}
